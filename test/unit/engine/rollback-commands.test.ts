import { expect, it } from 'vitest';
import type { Change } from '../../../src/core/model/change.ts';
import { buildLeaseRemoval } from '../../../src/core/plan/etcd/key-changes.ts';
import { planEtcdRestore } from '../../../src/core/plan/rollback/etcd/file-restore.ts';
import { isRevertible } from '../../../src/engine/rollback-commands.ts';
import {
  buildEtcdOnlyState,
  buildObservedEtcd,
  buildSite,
  buildSnapshot,
  node,
  planKeys,
  RESERVATION,
  reservation,
} from '../snapshots.ts';

const before = buildSnapshot({
  config: { Network: '10.244.0.0/16', Backend: { Type: 'vxlan' } },
  leases: [node(20), reservation('by-hand', '{}'), reservation('10.244.7.0-24', RESERVATION)],
});
const buildRemoval = (name: string) => {
  const lease = before.leases.find((lease) => lease.name === name);
  if (lease === undefined) throw new Error(`no lease ${name}`);
  return buildLeaseRemoval(lease, before, null);
};
const without = (lost: string) => ({
  ...before,
  leases: before.leases.filter(({ name }) => name !== lost),
});

it.each<[string, readonly Change[], boolean[]]>([
  [
    'a narrowed range and a new lease',
    planKeys(buildSite(), buildObservedEtcd(before)).changes,
    [true, true],
  ],
  ['a removed reservation', [buildRemoval('10.244.7.0-24')], [true]],
  ['a removed lease of a node', [buildRemoval('10.244.20.0-24')], [true]],
  [
    'a restored reservation',
    planEtcdRestore(before, without('10.244.7.0-24'), false).changes,
    [true],
  ],
  [
    'a restored lease of a node, which would stay',
    planEtcdRestore(before, without('10.244.20.0-24'), true).changes,
    [false],
  ],
  ['a removed key that flannel cannot read', [buildRemoval('by-hand')], [false]],
])('tells whether a rollback reverts %s', (_, changes, expected) => {
  const created = new Set(
    changes.filter(({ action }) => action === 'create').map(({ object }) => object),
  );
  const leases = before.leases.filter(({ object }) => !created.has(object));
  const observed = buildEtcdOnlyState({ ...before, leases });
  expect(changes.map((change) => isRevertible(change, observed))).toEqual(expected);
});

it('offers to roll back the lease of a new network, but not its config', () => {
  const empty = buildSnapshot({ config: null });
  const { changes } = planKeys(buildSite(), buildObservedEtcd(empty));
  expect(
    changes.map((change) => [change.kind, isRevertible(change, buildEtcdOnlyState(empty))]),
  ).toEqual([
    ['config', false],
    ['lease', true],
  ]);
});
