import type { Reporter, TestCase, TestModule } from 'vitest/node';

/** Returns the reason that `skipWithout` has recorded, or null if the test was skipped otherwise. */
const describeMissingPrograms = (test: TestCase) => test.meta().missingPrograms?.join(', ') ?? null;

/**
 * Prints a machine-readable summary line. It fails the run if a test was skipped for any other
 * reason than a missing program.
 */
export default class SummaryReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const tests = modules.flatMap((module) => [...module.children.allTests()]);
    const testsIn = (...states: string[]) =>
      tests.filter((test) => states.includes(test.result().state));
    const skipReasons = testsIn('skipped', 'pending').map(describeMissingPrograms);

    for (const programs of new Set(skipReasons)) {
      const count = skipReasons.filter((reason) => reason === programs).length;
      const cause = programs === null ? 'unexpectedly' : `because PATH has no ${programs}`;
      console.log(`${count} skipped ${cause}`);
    }
    if (skipReasons.includes(null)) process.exitCode = 1;

    const [passed, failed] = [testsIn('passed').length, testsIn('failed').length];
    console.log(`\n${passed} passed, ${failed} failed, ${skipReasons.length} skipped`);
  }
}
