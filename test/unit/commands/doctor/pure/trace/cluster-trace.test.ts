import { expect, it } from 'vitest';
import {
  type ClusterTrace,
  decideClusterVerdict,
} from '../../../../../../src/commands/doctor/pure/trace/cluster/cluster-trace.ts';
import {
  evaluateProbe,
  type ProbeAttempt,
} from '../../../../../../src/commands/doctor/pure/trace/probe/probe-result.ts';

const ADDRESS = { address: '192.0.2.80', port: 443 };
const PROBE = {
  ...ADDRESS,
  target: 'https://www.example.com/',
  virtualServer: null,
  routeDomain: 0,
  request: {
    ...ADDRESS,
    scheme: 'https',
    host: 'www.example.com',
    path: '/',
    isHostInvented: true,
  },
  count: 1,
  skippedBecause: null,
} as const;

function buildTrace(hopStatus: string, plannedProbe: object = PROBE) {
  return {
    subject: { kind: 'service', names: ['shop/web'] },
    backends: [{ hops: [{ status: hopStatus, text: 'No pod is ready' }] }],
    plannedProbes: [plannedProbe],
  } as unknown as ClusterTrace;
}

function decide(attempts: Omit<ProbeAttempt, 'milliseconds'>[], hopStatus = 'pass') {
  const trace = buildTrace(hopStatus);
  const probe = { ...PROBE, skippedBecause: attempts.length > 0 ? null : 'it uses UDP' };
  const timedAttempts = attempts.map((attempt) => ({ ...attempt, milliseconds: 1 }));
  return decideClusterVerdict(trace, [evaluateProbe(probe, timedAttempts)]);
}

it.each([
  ['an answer', [{ outcome: 'answered', httpStatus: 200 }], true],
  ['a 4xx status, which only warns', [{ outcome: 'answered', httpStatus: 404 }], true],
  ['a 5xx status', [{ outcome: 'answered', httpStatus: 503 }], false],
  ['no connection', [{ outcome: 'not-connected' }], false],
  ['a failure that only warns', [{ outcome: 'reset' }], false],
  ['a connection without a request', [{ outcome: 'connected' }], false],
  ['a skipped probe', [], false],
] as const)('a trace without a BIG-IP, after %s', (_, attempts, ok) => {
  expect(decide([...attempts]).ok).toBe(ok);
});

it('an answer clears no broken hop', () => {
  expect(decide([{ outcome: 'answered', httpStatus: 200 }], 'fail')).toEqual({
    ok: false,
    message: 'Service shop/web has a broken hop. No pod is ready.',
  });
});

it.each([
  ['would send a request', PROBE, 'Add --probe, or pass --file'],
  ['would only open a connection', { ...PROBE, request: null }, 'answered. Pass --file'],
])('offers --probe only if it can verify the trace: it %s', (_, probe, fix) => {
  const trace = buildTrace('pass', probe);
  expect(decideClusterVerdict(trace, undefined).message).toContain(fix);
});
