import { dequal as isDeepEqual } from 'dequal';

/** Returns a function that computes a value once for each object, and retains the value while the object exists. The object must not change. */
export function oncePerObject<Input extends object, Result>(
  compute: (input: Input) => Result,
): (input: Input) => Result {
  const resultByInput = new WeakMap<Input, Result>();
  return (input) => resultByInput.getOrInsertComputed(input, compute);
}

/** Works like `oncePerObject` for a value that also depends on settings, such as the site. Settings are compared by value, and must have few variants. */
export function oncePerObjectAndSettings<Input extends object, Settings, Result>(
  compute: (input: Input, settings: Settings) => Result,
): (input: Input, settings: Settings) => Result {
  const entriesByInput = new WeakMap<Input, readonly { settings: Settings; result: Result }[]>();
  return (input, settings) => {
    const entries = entriesByInput.get(input) ?? [];
    const known = entries.find((entry) => isDeepEqual(entry.settings, settings));
    if (known) return known.result;

    const result = compute(input, settings);
    // Unlike `push`, `concat` reserves no spare room, which would add up over thousands of Nodes.
    entriesByInput.set(input, entries.concat({ settings, result }));
    return result;
  };
}
