import { expect, it } from 'vitest';
import { createEtcdBackup, parseEtcdBackup } from '../../../src/files/backup-document.ts';
import { buildSnapshot, node, RESERVATION, reservation } from '../snapshots.ts';

it.each(['', '..', 'a//b', '../config'])(
  'a backup can be restored although the store has the key subnets/%s',
  (name) => {
    const { snapshot } = buildSnapshot({ leases: [node(12), reservation(name, RESERVATION)] });

    const backup = createEtcdBackup(snapshot, 'etcd v3', new Date(0));

    const { leases } = parseEtcdBackup(JSON.stringify(backup), 'backup.json');
    expect(leases.map(({ key }) => key)).toEqual([snapshot.leases[0]?.key]);
  },
);
