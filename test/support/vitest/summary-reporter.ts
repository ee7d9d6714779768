import type { Reporter, TestCase, TestModule } from 'vitest/node';

/** Returns null if the test was skipped without a recorded reason. */
const getSkipReason = (test: TestCase) => test.meta().skipReason ?? null;

/**
 * Prints a machine-readable summary line. It fails the run if a test was skipped for any other
 * reason than a missing program or permission.
 */
export default class SummaryReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const tests = modules.flatMap((module) => [...module.children.allTests()]);
    const testsIn = (...states: string[]) =>
      tests.filter((test) => states.includes(test.result().state));
    const skipReasons = testsIn('skipped', 'pending').map(getSkipReason);

    for (const skipReason of new Set(skipReasons)) {
      const count = skipReasons.filter((reason) => reason === skipReason).length;
      const cause = skipReason === null ? 'unexpectedly' : `because ${skipReason}`;
      console.log(`${count} skipped ${cause}`);
    }
    if (skipReasons.includes(null)) process.exitCode = 1;

    const [passed, failed] = [testsIn('passed').length, testsIn('failed').length];
    console.log(`\n${passed} passed, ${failed} failed, ${skipReasons.length} skipped`);
  }
}
