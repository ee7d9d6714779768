import type { Check } from './check.ts';

/** Records when each check began to fail or warn. The key is the check id followed by the names of the affected BIG-IPs or nodes. */
export type ProblemStartTimes = ReadonlyMap<string, Date>;

function formatProblemKey({ id, subjects }: Check): string {
  return [id, ...subjects].join(' ');
}

/**
 * Records when each failure or warning first appeared, and forgets those that are resolved. A check
 * that is temporarily skipped retains its start time.
 */
export function updateProblemStartTimes(
  previous: ProblemStartTimes,
  checks: readonly Check[],
  currentTime: Date,
): ProblemStartTimes {
  const skippedIds = new Set(checks.filter(({ status }) => status === 'skip').map(({ id }) => id));
  const retained = [...previous].filter(([key]) =>
    skippedIds.has(key.split(' ', 1)[0] as Check['id']),
  );

  const startTimes = new Map(retained);
  for (const check of checks) {
    if (check.status !== 'fail' && check.status !== 'warn') continue;
    startTimes.set(formatProblemKey(check), getProblemStartTime(previous, check) ?? currentTime);
  }
  return startTimes;
}

/** Returns when a check began to fail or warn, or undefined if it has no recorded problem. */
export function getProblemStartTime(startTimes: ProblemStartTimes, check: Check): Date | undefined {
  return startTimes.get(formatProblemKey(check));
}
