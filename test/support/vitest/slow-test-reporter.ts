import type { Reporter, TestCase, TestModule } from 'vitest/node';

const MAX_SHARE_OF_TIME_LIMIT = 0.25;

/** Names the tests that may time out on a slower machine. It never fails the run, because durations depend on the machine's load. */
export default class SlowTestReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const tests = modules.flatMap((module) => [...module.children.allTests()]);
    const lines = tests.flatMap(describeIfSlow);
    if (lines.length === 0) return;
    console.log(
      ['These tests used more than a quarter of their time limit:', ...lines].join('\n  '),
    );
  }
}

function describeIfSlow(test: TestCase): string[] {
  const durationMs = test.diagnostic()?.duration ?? 0;
  const limitMs = test.options.timeout;
  if (!limitMs || durationMs <= limitMs * MAX_SHARE_OF_TIME_LIMIT) return [];

  const usage = `${(durationMs / 1000).toFixed(1)} of ${limitMs / 1000} s`;
  return [`${usage}: ${test.module.relativeModuleId} > ${test.fullName}`];
}
