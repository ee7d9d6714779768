import { expect, it } from 'vitest';
import {
  describeAnnotateResult,
  describeUnitResult,
} from '../../../../../src/core/plan/host/unit-results.ts';

const NEVER_STARTED = {
  SubState: 'dead',
  Result: 'success',
  ExecMainCode: '0',
  ExecMainStatus: '0',
  ExecMainStartTimestampMonotonic: '0',
};
const started = (time: number, properties: Record<string, string> = {}) => ({
  ...NEVER_STARTED,
  ExecMainCode: '1',
  ExecMainStartTimestampMonotonic: String(time),
  ...properties,
});
const FAILED = { SubState: 'failed', Result: 'exit-code', ExecMainStatus: '1' };

it.each([
  ['could not be read', undefined, 'unknown'],
  ['was read only in part', { Result: 'success' }, 'unknown'],
  ['has never started', NEVER_STARTED, 'not run'],
  ['has finished', started(5), 'success'],
  ['has finished, and remains active', started(5, { SubState: 'exited' }), 'success'],
  ['is still starting', started(5, { SubState: 'start', ExecMainCode: '0' }), 'running'],
  ['was stopped by a signal', started(5, { ExecMainCode: '2', ExecMainStatus: '15' }), 'stopped'],
  ['has failed', started(5, FAILED), 'exit-code'],
  ['has failed, and was reset', started(5, { ExecMainStatus: '1' }), 'exit-code'],
  ['has timed out', started(5, { Result: 'timeout' }), 'timeout'],
])('describes a unit that %s', (_, unit, result) => {
  expect(describeUnitResult(unit)).toBe(result);
});

it.each([
  ['a later retry has succeeded', started(9), 'success'],
  ['only an earlier retry has succeeded', started(2), 'exit-code'],
  ['the retry is running', started(9, { SubState: 'running', ExecMainCode: '0' }), 'exit-code'],
  ['the retry has failed too', started(9, FAILED), 'exit-code'],
  ['no retry has started', NEVER_STARTED, 'exit-code'],
])('describes a failed annotate unit if %s', (_, retry, result) => {
  expect(describeAnnotateResult(started(5, FAILED), retry)).toBe(result);
});
