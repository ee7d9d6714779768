import type { Check, CheckStatus } from '../../../doctor/check.ts';

const STATUSES_WORST_FIRST: readonly CheckStatus[] = ['fail', 'warn', 'skip', 'pass'];

/** Each status has a symbol, so that it can be recognized without relying on colour. */
export const STATUS_SYMBOLS: Readonly<Record<CheckStatus, string>> = {
  pass: '✓',
  warn: '!',
  fail: '✗',
  skip: '–',
};

export const STATUS_LABELS: Readonly<Record<CheckStatus, string>> = {
  pass: 'passed',
  warn: 'warning',
  fail: 'failed',
  skip: 'not checked',
};

/** Returns the most severe status among the checks, or null if the list is empty. */
export function findWorstStatus(checks: readonly Pick<Check, 'status'>[]): CheckStatus | null {
  return (
    STATUSES_WORST_FIRST.find((status) => checks.some((check) => check.status === status)) ?? null
  );
}
