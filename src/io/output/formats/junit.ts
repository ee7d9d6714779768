import { formatXmlAttributes } from './xml.ts';

/** The result of a test case. JUnit has no warnings, so `warn` counts as passed. */
export type TestOutcome = 'pass' | 'warn' | 'fail' | 'skip';

/** Formats the attributes of a `<testsuite>` element from the outcomes of its test cases. */
export function formatTestSuiteAttributes(name: string, outcomes: readonly TestOutcome[]): string {
  const count = (wanted: TestOutcome) => outcomes.filter((outcome) => outcome === wanted).length;
  return formatXmlAttributes({
    name,
    tests: outcomes.length,
    failures: count('fail'),
    errors: 0,
    skipped: count('skip'),
  });
}
