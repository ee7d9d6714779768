import { describe, expect, it } from 'vitest';
import type { Change } from '../../../src/core/model/change.ts';
import { CliError, EXIT, formatErrorWithFix } from '../../../src/core/model/errors.ts';
import type { ObservedState } from '../../../src/core/model/state.ts';
import { buildLeaseRemoval } from '../../../src/core/plan/etcd/key-changes.ts';
import {
  combineRejectionsAndReadError,
  summarizeReadFailures,
  summarizeWriteFailures,
} from '../../../src/engine/failures.ts';
import { NO_PROVIDERS, type ProviderAccess } from '../../../src/engine/providers.ts';
import { buildSnapshot, node, PREFIX } from '../snapshots.ts';

const refusals = (count: number) =>
  Array.from({ length: count }, (_, n) => ({
    place: n % 2 ? 'etcd' : 'bigip-1',
    why: `Error ${n}.`,
  }));
const unread = new CliError('Failed to read the Nodes.', {
  exit: EXIT.failed,
  fix: 'Pass --only etcd.',
});

describe('the error for a plan that cannot be fully applied', () => {
  it.each([
    ['nothing if all is well', [], null, null],
    ['a read error', [], unread, 'Failed to read the Nodes. Pass --only etcd.'],
    [
      'the rejected providers and the reasons',
      refusals(2),
      null,
      'Cannot apply the plan to bigip-1, etcd, so nothing was changed there. Error 0. Error 1.',
    ],
    [
      'only the first five of thousands of reasons',
      refusals(3_000).slice(1),
      null,
      'Cannot apply the plan to etcd, bigip-1, so nothing was changed there. Error 1. Error 2. Error 3. Error 4. Error 5. The plan has 2994 more errors.',
    ],
    [
      'both a rejection and a read error',
      refusals(1),
      unread,
      'Cannot apply the plan to bigip-1, so nothing was changed there. Error 0. Failed to read the Nodes. Pass --only etcd.',
    ],
  ])('reports %s', (_, refused, notRead, expected) => {
    const problem = combineRejectionsAndReadError(refused, notRead);
    expect(problem && formatErrorWithFix(problem)).toBe(expected);
  });
});

it.each([
  ['a list of Nodes', true, EXIT.failed],
  ['a kubeconfig', false, EXIT.invalid],
])(
  'exits with the same status as earlier releases if %s is missing and a BIG-IP was read',
  (_, isFile, exit) => {
    const error = new CliError('nodes.json does not exist', { exit: EXIT.invalid });
    const skipped = { state: 'skipped', why: '' };
    const nodes = { state: 'failed', at: 'nodes.json', why: error };
    const bigips = new Map([['bigip-1', { state: 'read', at: 'https://10.1.1.245', value: {} }]]);
    const observed = { etcd: skipped, host: skipped, nodes, bigips } as unknown as ObservedState;
    const access = {
      ...NO_PROVIDERS,
      nodes: { provider: { isFile }, role: 'read' },
    } as unknown as ProviderAccess;
    expect(summarizeReadFailures(observed, access)?.exit).toBe(exit);
  },
);

it('does not suggest excluding an unreachable BIG-IP that a lease depends on', () => {
  const error = new CliError('bigip-1 does not answer');
  const failed = { state: 'failed', at: 'https://10.1.1.245', why: error };
  const etcd = { state: 'read', at: 'etcd', value: {} };
  const skipped = { state: 'skipped', why: '' };
  const bigips = new Map([['bigip-1', failed]]);
  const observed = { etcd, host: skipped, nodes: skipped, bigips } as unknown as ObservedState;
  const waiting = { needs: ['bigip-1'] } as unknown as Change;
  const fixes = [[], [waiting]].map(
    (changes) => summarizeReadFailures(observed, NO_PROVIDERS, changes)?.fix,
  );
  expect(fixes.map(String)).toEqual([
    'To continue without bigip-1, pass --only etcd.',
    'Run the command again when bigip-1 can be read.',
  ]);
});

describe('the error for incomplete writes', () => {
  const snapshot = buildSnapshot({ leases: [node(1), node(2), node(3)] });
  const [first, second] = snapshot.leases.map((lease) => buildLeaseRemoval(lease, snapshot)) as [
    ReturnType<typeof buildLeaseRemoval>,
    ReturnType<typeof buildLeaseRemoval>,
  ];
  const done = { change: first, status: 'done' } as const;
  const error = new CliError('etcd is unreachable.', { exit: EXIT.failed });
  const summarize = (
    ...[written, isInterrupted = false, backups = []]: [
      Parameters<typeof summarizeWriteFailures>[0]['written'],
      boolean?,
      string[]?,
    ]
  ) => {
    const backupFiles = backups.map((file) => ({ place: 'etcd', file }));
    const problem = summarizeWriteFailures({ written, backups: backupFiles, isInterrupted }, 3);
    return problem && [problem.exit, formatErrorWithFix(problem)];
  };
  const again = '. Run the same command again to continue.';

  it('lists the applied changes and the backup file', () => {
    expect(
      summarize([done, { change: second, status: 'failed', error }], false, ['/b.json']),
    ).toEqual([
      EXIT.failed,
      `etcd is unreachable. 1 of 3 changes was applied (${PREFIX}/subnets/10.244.1.0-24). The previous values are backed up in /b.json${again}`,
    ]);
    expect(summarize([{ change: first, status: 'failed', error }])).toEqual([
      EXIT.failed,
      `etcd is unreachable. Nothing was changed${again}`,
    ]);
    expect(summarize([done], true)).toEqual([
      EXIT.interrupted,
      `Interrupted. 1 of 3 changes was applied (${PREFIX}/subnets/10.244.1.0-24)${again}`,
    ]);
  });

  it('names the write whose response was lost', () => {
    expect(summarize([{ change: first, status: 'unknown', error }])).toEqual([
      EXIT.failed,
      `etcd is unreachable. The write to ${PREFIX}/subnets/10.244.1.0-24 may or may not have been applied. Nothing else was changed${again}`,
    ]);
  });
});
