import type { Reporter, TestCase, TestModule, TestSpecification } from 'vitest/node';

/** Returns null if the test was skipped without a recorded reason. */
const getSkipReason = (test: TestCase) => test.meta().skipReason ?? null;

/** Vitest reports the tests that `-t NAME` or `FILE:LINE` leaves out as skipped. */
const hasTestFilter = ({ project, testLines = [] }: TestSpecification) =>
  project.globalConfig.testNamePattern !== undefined || testLines.length > 0;

/**
 * Prints a machine-readable summary line. It fails the run if a test was skipped for any other
 * reason than a missing program or permission, unless the command line selects single tests.
 */
export default class SummaryReporter implements Reporter {
  private isFiltered = false;

  onTestRunStart(specifications: readonly TestSpecification[]): void {
    this.isFiltered = specifications.some(hasTestFilter);
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    const tests = modules.flatMap((module) => [...module.children.allTests()]);
    const testsIn = (...states: string[]) =>
      tests.filter((test) => states.includes(test.result().state));
    const skipReasons = testsIn('skipped', 'pending').map(getSkipReason);

    const defaultCause = this.isFiltered ? 'in a filtered run' : 'unexpectedly';
    for (const skipReason of new Set(skipReasons)) {
      const count = skipReasons.filter((reason) => reason === skipReason).length;
      const cause = skipReason === null ? defaultCause : `because ${skipReason}`;
      console.log(`${count} skipped ${cause}`);
    }
    if (skipReasons.includes(null) && !this.isFiltered) process.exitCode = 1;

    const [passed, failed] = [testsIn('passed').length, testsIn('failed').length];
    if (this.isFiltered && passed + failed === 0) {
      console.log('The filter selects no test that can run.');
      process.exitCode = 1;
    }
    console.log(`\n${passed} passed, ${failed} failed, ${skipReasons.length} skipped`);
  }
}
