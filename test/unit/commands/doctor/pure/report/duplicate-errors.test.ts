import { expect, it } from 'vitest';
import { findCause } from '../../../../../../src/commands/doctor/pure/causes/causes.ts';
import { BREAKS_ALL_PATHS } from '../../../../../../src/commands/doctor/pure/findings.ts';
import { liveError } from '../../../../../../src/core/model/finding.ts';
import { collectFindings } from '../observations.ts';

it.each([
  ['the same object in other words is a symptom', 'node-1', 'Reworded', 'nodes-lease'],
  ['another object in the same words is a separate failure', 'node-2', 'Broken', undefined],
])('an error about %s', (_, object, message, causeId) => {
  const details = { impact: BREAKS_ALL_PATHS };
  const [first, second] = collectFindings((report) => {
    report.planFinding('nodes-lease', liveError('gateway-shared', 'node-1', 'Broken'), details);
    report.planFinding('bigip-routes', liveError('gateway-shared', object, message), details);
  });
  if (first?.kind !== 'problem' || !second) throw new Error('Both errors must be reported.');

  const cause = findCause(second, second.causedBy, [{ finding: first, nodes: null }]);
  expect(cause?.finding.id).toBe(causeId);
});
