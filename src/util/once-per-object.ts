/** Returns a function that computes a value once for each object, and retains the value while the object exists. The object must not change. */
export function oncePerObject<Input extends object, Result extends object>(
  compute: (input: Input) => Result,
): (input: Input) => Result {
  const resultByInput = new WeakMap<Input, Result>();
  return (input) => {
    const result = resultByInput.get(input) ?? compute(input);
    resultByInput.set(input, result);
    return result;
  };
}
