import type { Check, CheckStatus } from '../../pure/check.ts';
import type { DisplayedStatus } from '../displayed-status.ts';

const STATUSES_WORST_FIRST: readonly CheckStatus[] = ['fail', 'warn', 'skip', 'pass'];

/** Each status has a symbol, so that it can be recognized without relying on colour. */
export const STATUS_SYMBOLS: Readonly<Record<DisplayedStatus, string>> = {
  pass: '✓',
  warn: '!',
  fail: '✗',
  inconclusive: '?',
  skip: '–',
};

export const STATUS_LABELS: Readonly<Record<DisplayedStatus, string>> = {
  pass: 'passed',
  warn: 'warning',
  fail: 'failed',
  inconclusive: 'inconclusive',
  skip: 'not checked',
};

/** Returns the most severe status among the checks, or null if the list is empty. */
export function findWorstStatus(checks: readonly Pick<Check, 'status'>[]): CheckStatus | null {
  return (
    STATUSES_WORST_FIRST.find((status) => checks.some((check) => check.status === status)) ?? null
  );
}
