import { defineConfig } from 'vitest/config';
import { QUICK_INTEGRATION_TESTS } from './test/support/vitest/quick-tests.ts';
import { SlowFirstSequencer } from './test/support/vitest/slow-first-sequencer.ts';

const QUICK_TESTS = ['test/unit/**/*.test.ts', ...QUICK_INTEGRATION_TESTS];

const WORKER_NODE_OPTIONS = [
  // The cost of starting a child process grows with the worker's heap, which V8 collects sooner under a limit.
  '--max-old-space-size=1024',
];

export default defineConfig(({ mode }) => ({
  test: {
    include: mode === 'quick' ? QUICK_TESTS : ['test/**/*.test.ts'],
    globalSetup: ['test/support/vitest/global-setup.ts'],
    setupFiles: [
      'test/support/vitest/default-seed.ts',
      'test/support/vitest/to-end-with.ts',
      'test/support/network/fast-key-exchange.ts',
    ],
    reporters: [
      'default',
      './test/support/vitest/slow-test-reporter.ts',
      './test/support/vitest/summary-reporter.ts',
      './test/support/vitest/duration-recorder.ts',
    ],
    sequence: { sequencer: SlowFirstSequencer },
    // This only ends a test that hangs. With four workers on two busy cores, a test of 10 seconds can take a minute.
    testTimeout: 180_000,
    hookTimeout: 180_000,
    // As many as there are cores. `npm test -- --all` takes more, because many of its tests wait for servers.
    maxWorkers: 2,
    execArgv: WORKER_NODE_OPTIONS,
    // Loading the program again for each file would take half of the time of the unit tests.
    isolate: false,
    // What is built is loaded as it is.
    server: { deps: { external: [/\/dist\//] } },
    allowOnly: false,
  },
}));
