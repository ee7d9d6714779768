import { describe, expect, it } from 'vitest';
import type { StoredBackup } from '../../../../src/core/model/backup.ts';
import { selectOutdatedBackups } from '../../../../src/core/plan/backup-retention.ts';

/** Builds a backup from `SECOND TARGET [COMMAND RUN]`, which is also its file name. */
function buildBackup(file: string): StoredBackup {
  const [second, place = '', command, run = ''] = file.split(' ');
  const backup = {
    apiVersion: 'flannel-bigip/v1',
    kind: 'ReplacedObjects',
    createdAt: new Date(Number(second) * 1000).toISOString(),
    ...(command === undefined ? {} : { origin: { site: 'site-a', command, run } }),
    place,
    at: `https://${place}`,
    objects: [],
  } as const;
  return { file, size: 1, backup };
}

function listDeleted(files: readonly string[], keep: number, maxAgeMs: number | null = null) {
  const now = new Date(10_000_000);
  return selectOutdatedBackups(files.map(buildBackup), { keep, maxAgeMs }, now).map(
    ({ file }) => file,
  );
}

describe('backups that record their run', () => {
  it('are kept together, even if the run was slow and overlapped another', () => {
    const files = [
      '1 a apply r1',
      '2 b apply r1',
      '3 a apply r2',
      '4 c remove r3',
      '5000 b apply r2',
    ];
    expect(listDeleted(files, 1)).toEqual(['1 a apply r1', '2 b apply r1', '4 c remove r3']);
    expect(listDeleted(files, 4)).toEqual([]);
    expect(listDeleted(files, 0)).toEqual(files);
  });

  it('are not pushed out by those of watch, whose backups of an HA pair also stay together', () => {
    const files = [
      '1 a apply r1',
      '10 a watch r2',
      '30 b watch r2',
      '35 a watch r3',
      '55 b watch r3',
    ];
    expect(listDeleted(files, 1)).toEqual(['10 a watch r2', '30 b watch r2']);
  });

  it('are as old as the last backup of their run', () => {
    const files = ['1 a apply r1', '8990 a apply r2', '9010 b apply r2'];
    expect(listDeleted(files, 0, 1_000_000)).toEqual(['1 a apply r1']);
  });
});

describe('backups without a run ID', () => {
  it.each([
    ['two runs on an HA pair', ['1 a', '2 b'], ['60 a', '61 b']],
    ['a run on one unit before a run on both', ['1 b'], ['60 a', '61 b']],
    ['a run on both units before a run on one', ['1 a', '2 b'], ['60 a']],
    ['two runs on different units, an hour apart', ['1 a'], ['3600 b']],
  ])('are grouped correctly for %s', (_, older, newer) => {
    expect(listDeleted([...older, ...newer], 1)).toEqual(older);
  });
});

it('neither deletes nor counts an unreadable file', () => {
  const stored = [buildBackup('1 a apply r1'), { file: 'corrupt', size: 1, backup: null }];
  expect(selectOutdatedBackups(stored, { keep: 1, maxAgeMs: null }, new Date())).toEqual([]);
});
