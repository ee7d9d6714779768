// Decides what `node service status` reports as the result of each systemd unit in the current boot.

/** A unit's properties, as `systemctl show` prints them. */
export type UnitProperties = Readonly<Partial<Record<string, string>>>;

export const RESULT_PROPERTIES = [
  'ActiveState',
  'SubState',
  'Result',
  'ExecMainCode',
  'ExecMainStatus',
  'ExecMainStartTimestampMonotonic',
] as const;

/** The value of `ExecMainCode` for a process that has exited by itself (`CLD_EXITED`). */
const EXITED = '1';

/** The results that are no failure. All other results are systemd's words for one, such as `exit-code` and `timeout`. */
const NON_FAILURES = ['success', 'running', 'stopped', 'not run', 'unknown'];

/** systemd's own `Result` is `success` until a unit fails, even if the unit does not exist, has never run, or was stopped. */
export function describeUnitResult(unit: UnitProperties | undefined): string {
  if (!unit?.['Result']) return 'unknown';
  if (unit['Result'] !== 'success') return unit['Result'];
  if (getStartTime(unit) === 0) return 'not run';
  if (['start', 'running'].includes(unit['SubState'] ?? '')) return 'running';
  if (!unit['ExecMainCode'] || !unit['ExecMainStatus']) return 'unknown';
  if (unit['ExecMainCode'] !== EXITED) return 'stopped';
  // `systemctl reset-failed` clears `Result`, but keeps the exit status.
  return unit['ExecMainStatus'] === '0' ? 'success' : 'exit-code';
}

/** Returns the result of the unit that annotates the Node. It is a success if a later retry has done that unit's work. */
export function describeAnnotateResult(
  annotate: UnitProperties | undefined,
  retry: UnitProperties | undefined,
): string {
  const result = describeUnitResult(annotate);
  const hasLaterSuccess =
    describeUnitResult(retry) === 'success' && getStartTime(retry) > getStartTime(annotate);
  return hasLaterSuccess && result !== 'not run' ? 'success' : result;
}

export function isFailedResult(result: string): boolean {
  return !NON_FAILURES.includes(result);
}

function getStartTime(unit: UnitProperties | undefined): number {
  return Number(unit?.['ExecMainStartTimestampMonotonic']);
}
