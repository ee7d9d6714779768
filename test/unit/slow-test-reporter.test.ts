import { expect, it, onTestFinished, vi } from 'vitest';
import type { TestModule } from 'vitest/node';
import SlowTestReporter from '../support/vitest/slow-test-reporter.ts';

it('names only the tests that used more than a quarter of their own time limit', () => {
  const log = vi.spyOn(console, 'log').mockImplementation(() => undefined);
  onTestFinished(() => log.mockRestore());
  const tests = [60_000, 120_000].map((timeout) => ({
    fullName: 'converges',
    module: { relativeModuleId: 'a.test.ts' },
    options: { timeout },
    diagnostic: () => ({ duration: 16_000 }),
  }));
  const module = { children: { allTests: () => tests } } as unknown as TestModule;

  new SlowTestReporter().onTestRunEnd([module]);

  expect(log).toHaveBeenCalledExactlyOnceWith(
    'These tests used more than a quarter of their time limit:\n  16.0 of 60 s: a.test.ts > converges',
  );
});
