const IS_NODE_20 = process.versions.node.startsWith('20.');

/** Most code in a test runs too briefly to repay its optimization. V8's flags change between releases, so only Node.js 20 gets them. */
export const LATE_OPTIMIZATION_OPTIONS: readonly string[] = IS_NODE_20
  ? ['--interrupt-budget=1000000', '--liftoff-only']
  : [];

/** These options save about a fifth of a command's CPU time. They need more memory, so a test of memory use must not pass them. */
export const SHORT_PROCESS_OPTIONS: readonly string[] = [
  ...LATE_OPTIMIZATION_OPTIONS,
  '--min-semi-space-size=16',
];
