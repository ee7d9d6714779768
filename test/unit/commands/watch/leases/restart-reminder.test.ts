import { expect, it } from 'vitest';
import { RestartReminder } from '../../../../../src/commands/watch/leases/restart-reminder.ts';
import { decodeSnapshot, type Snapshot } from '../../../../../src/core/flannel/snapshot.ts';
import type { EtcdRead } from '../../../../../src/core/model/state.ts';
import { buildObservedEtcd, buildSnapshot, node } from '../../../snapshots.ts';

const { snapshot } = buildSnapshot({ leases: [node(21)] });

function buildRead(changes: Partial<Snapshot>, at = 'etcd'): EtcdRead {
  const value = buildObservedEtcd(decodeSnapshot({ ...snapshot, ...changes }));
  return { state: 'read', at, value };
}

const RESTORED = buildRead({ revision: '900' });

it.each([
  ['a new connection finds a lower revision', true, [RESTORED]],
  ['the revision then passes the earlier one', true, [RESTORED, buildRead({ revision: '2000' })]],
  ['the restored leases have expired', false, [RESTORED, buildRead({ leases: [] })]],
  ['the site file names another etcd', false, [buildRead({ revision: '900' }, 'other etcd')]],
  [
    'an emptied etcd gets its config before any flanneld has written a lease',
    false,
    [
      buildRead({ revision: '1', config: null, leases: [] }),
      buildRead({ revision: '2', leases: [] }),
      buildRead({ revision: '3' }),
    ],
  ],
])('says whether to restart flanneld if %s: %s', (_, isAdvised, reads) => {
  const reminder = new RestartReminder();
  const conditions = [buildRead({}), ...reads].map((read) => reminder.update(read));
  expect(conditions.at(-1)).toHaveLength(isAdvised ? 1 : 0);
});
