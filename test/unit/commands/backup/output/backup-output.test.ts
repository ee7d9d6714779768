import { describe, expect, it } from 'vitest';
import { formatBackupList } from '../../../../../src/commands/backup/output/backups.ts';
import { createEtcdBackup } from '../../../../../src/io/files/backup-document.ts';
import { PLAIN } from '../../../io/output/plain.ts';
import { BIGIP_KEY, buildSnapshot, node, RESERVATION, reservation } from '../../../snapshots.ts';

const FOLDER = '/var/lib/站点/backups';
const backup = createEtcdBackup(
  buildSnapshot({ leases: [node(1), reservation(BIGIP_KEY, RESERVATION)] }).snapshot,
  'etcd v3 at https://10.1.10.151:2379',
  new Date('2026-11-28T13:16:22.123Z'),
  new Map(),
);
const objects = {
  apiVersion: 'flannel-bigip/v1',
  kind: 'ReplacedObjects',
  createdAt: '2026-11-28T13:16:21.000Z',
  place: 'bigip-1',
  at: 'https://10.1.1.245',
  objects: [{ object: '/Common/fl-tunnel', before: {} }],
} as const;
const backupFiles = [
  { file: `${FOLDER}/2026-11-28T13-16-21.000Z-bigip-1.json`, size: 1, backup: objects },
  { file: `${FOLDER}/2026-11-28T13-16-22.123Z-12345.json`, size: 1, backup },
  { file: `${FOLDER}/2026-11-28T13-17-01.004Z-12399.json`, size: 1, backup: null },
];
const shown = (width: number | null) =>
  formatBackupList(backupFiles, FOLDER, { ...PLAIN, width }).split('\n');

describe('the table of backups', () => {
  it('shows full timestamps and paths if the output is not a terminal', () => {
    const rows = shown(null).map((line) => line.split(/ {2,}/).join(' | '));
    expect(rows).toEqual([
      'CREATED | STORE | CONFIG | RESERVATIONS | NODES | FILE | SITE | COMMAND | RUN',
      `2026-11-28T13:16:21.000Z | bigip-1 at https://10.1.1.245 | - | - | - | ${FOLDER}/2026-11-28T13-16-21.000Z-bigip-1.json | - | - | -`,
      `2026-11-28T13:16:22.123Z | etcd v3 at https://10.1.10.151:2379 | yes | 1 | 1 | ${FOLDER}/2026-11-28T13-16-22.123Z-12345.json | - | - | -`,
      `- | Unreadable | - | - | - | ${FOLDER}/2026-11-28T13-17-01.004Z-12399.json | - | - | -`,
    ]);
  });

  it('keeps the run, the site and the command on 80 columns', () => {
    const origin = { site: 'site-a', command: 'apply', run: '9f3c21ab' };
    const file = `${FOLDER}/2026-11-28T13-16-21.000Z-bigip-1.json`;
    const stored = [{ file, size: 1, backup: { ...objects, origin } }];
    expect(formatBackupList(stored, FOLDER, { ...PLAIN, width: 80 }).split('\n', 2)).toEqual([
      'FILE                                   SITE    COMMAND  RUN',
      '2026-11-28T13-16-21.000Z-bigip-1.json  site-a  apply    9f3c21ab',
    ]);
  });

  it.each([
    [
      80,
      [
        'CREATED            STORE                   FILE',
        '2026-11-28 13:16Z  bigip-1 at https://...  2026-11-28T13-16-21.000Z-bigip-1.json',
        '2026-11-28 13:16Z  etcd v3 at https://...  2026-11-28T13-16-22.123Z-12345.json',
        '-                  Unreadable              2026-11-28T13-17-01.004Z-12399.json',
      ],
    ],
    [
      60,
      [
        'CREATED       2026-11-28 13:16Z',
        'STORE         bigip-1 at https://10.1.1.245',
        'CONFIG        -',
        'RESERVATIONS  -',
        'NODES         -',
        'FILE          2026-11-28T13-16-21.000Z-bigip-1.json',
        '',
        'CREATED       2026-11-28 13:16Z',
        'STORE         etcd v3 at https://10.1.10.151:2379',
        'CONFIG        yes',
        'RESERVATIONS  1',
        'NODES         1',
        'FILE          2026-11-28T13-16-22.123Z-12345.json',
        '',
        'CREATED       -',
        'STORE         Unreadable',
        'CONFIG        -',
        'RESERVATIONS  -',
        'NODES         -',
        'FILE          2026-11-28T13-17-01.004Z-12399.json',
      ],
    ],
  ])(
    'keeps file names distinguishable on %i columns, and prints the folder once',
    (width, lines) => {
      expect(shown(width)).toEqual([...lines, '', `3 backups in ${FOLDER}`]);
    },
  );

  it('reports an empty folder', () => {
    expect(formatBackupList([], FOLDER, PLAIN)).toBe(`No backups found in ${FOLDER}`);
  });
});
