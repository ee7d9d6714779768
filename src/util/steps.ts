/** A long calculation without I/O, as a generator. Each `yield` ends a step, after which the caller may do more urgent work. */
export type Steps<Result> = Generator<void, Result, void>;

/** Runs all steps without a pause. */
export function runAllSteps<Result>(steps: Steps<Result>): Result {
  let step = steps.next();
  while (!step.done) step = steps.next();
  return step.value;
}
