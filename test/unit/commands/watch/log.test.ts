import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { formatAdviceWithFlags } from '../../../../src/cli/suggested-command.ts';
import { ConditionTracker, createWatchLogger } from '../../../../src/commands/watch/log.ts';
import { type Advice, advise, citeCommand } from '../../../../src/core/model/advice.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

const TIME = '2026-03-01T08:35:19.000Z';

function logCondition(format: 'text' | 'json'): string {
  const stream = new PassThrough({ encoding: 'utf8' });
  const clock = new FakeClock(new Date(TIME));
  const formatAdvice = (advice: Advice) => formatAdviceWithFlags(advice, { file: 's.yaml' });
  const log = createWatchLogger(stream, format, clock, formatAdvice);
  new ConditionTracker(log, clock, formatAdvice).update('reporter', [
    {
      about: 'routes',
      message: 'Failed to reconcile the routes',
      reason: 'The tunnel is missing.',
      fix: advise`Run ${citeCommand('apply')}, and then:\n  tmsh save sys config`,
      logFields: { source: 'bigip-1' },
    },
  ]);
  return stream.read();
}

it('logs a condition as one line of text, with the cause and the fix in quoted fields', () => {
  expect(logCondition('text')).toBe(
    `${TIME} error Failed to reconcile the routes source=bigip-1 reason="The tunnel is missing." fix="Run \`flannel-bigip apply --file s.yaml\`, and then:\\n  tmsh save sys config"\n`,
  );
});

it('logs a condition as one line of JSON, with the cause and the fix in fields', () => {
  const [line = '', ...rest] = logCondition('json').split('\n');

  expect(rest).toEqual(['']);
  expect(JSON.parse(line)).toEqual({
    level: 'error',
    time: TIME,
    msg: 'Failed to reconcile the routes',
    source: 'bigip-1',
    reason: 'The tunnel is missing.',
    fix: 'Run `flannel-bigip apply --file s.yaml`, and then:\n  tmsh save sys config',
  });
});
