import { expect, it } from 'vitest';
import type { Change } from '../../../src/core/model/change.ts';
import { buildLeaseRemoval } from '../../../src/core/plan/etcd/key-changes.ts';
import { planEtcdRestore } from '../../../src/core/plan/etcd/restore.ts';
import { buildRollbackCommands } from '../../../src/engine/rollback-commands.ts';
import {
  BIGIP_KEY,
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

it.each<[string, readonly Change[], string[]]>([
  [
    'a new BIG-IP in etcd, whose lease restore would keep',
    planKeys(buildSite(), buildObservedEtcd(before)).changes,
    ['restore kept.json', `remove ${BIGIP_KEY}`],
  ],
  ['a removed reservation', [buildRemoval('10.244.7.0-24')], ['restore kept.json']],
  [
    'a removed lease of a node',
    [buildRemoval('10.244.20.0-24')],
    ['restore kept.json --include-nodes'],
  ],
  [
    'a new network, which would stay',
    planKeys(buildSite(), buildObservedEtcd(buildSnapshot({ config: null }))).changes,
    [],
  ],
  [
    'a restored reservation',
    planEtcdRestore(before, without('10.244.7.0-24'), false).changes,
    ['remove 10.244.7.0-24'],
  ],
  [
    'a restored lease of a node, which would stay',
    planEtcdRestore(before, without('10.244.20.0-24'), true).changes,
    [],
  ],
  ['a removed key that flannel cannot read', [buildRemoval('by-hand')], []],
])('builds the rollback commands for %s', (_, changes, words) => {
  const written = changes.map((change) => ({ change, status: 'done' as const }));
  const backups = [{ place: 'etcd', file: '/backups/kept.json' }];
  const nameOf = (file: string) => file.replace('/backups/', '');
  expect(buildRollbackCommands({ written, backups }, buildEtcdOnlyState(before), nameOf)).toEqual(
    words,
  );
});
