import { expect, it } from 'vitest';
import {
  createEtcdBackup,
  parseBackupFile,
  parseEtcdBackup,
} from '../../../../src/io/files/backup-document.ts';
import { buildSnapshot, node, RESERVATION, reservation } from '../../snapshots.ts';

it.each(['', '..', 'a//b', '../config'])(
  'a backup can be restored although the store has the key subnets/%s',
  (name) => {
    const { snapshot } = buildSnapshot({ leases: [node(12), reservation(name, RESERVATION)] });

    const backup = createEtcdBackup(snapshot, 'etcd v3', new Date(0));

    const { leases } = parseEtcdBackup(JSON.stringify(backup), 'backup.json');
    expect(leases.map(({ key }) => key)).toEqual([snapshot.leases[0]?.key]);
  },
);

it.each([null, 'site-a', { site: 1, command: 'apply', run: '1' }, { site: 'site-a' }])(
  'rejects a backup with the origin %j',
  (origin) => {
    const createdAt = new Date(0).toISOString();
    const ofBigip = { kind: 'ReplacedObjects', createdAt, place: 'bigip-1', objects: [] };
    const ofEtcd = createEtcdBackup(buildSnapshot({}).snapshot, 'etcd v3', new Date(0));
    for (const backup of [ofBigip, ofEtcd]) {
      expect(() => parseBackupFile(JSON.stringify({ ...backup, origin }), 'b.json')).toThrow(
        /^b\.json is not a valid backup: .*origin/,
      );
    }
  },
);
