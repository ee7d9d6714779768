import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { findFlanneldFile } from '../../../../src/io/files/flanneld-environment.ts';
import { temporaryFolder } from '../../../support/cli/process.ts';

const ENDPOINTS = 'FLANNELD_ETCD_ENDPOINTS=http://a:2379\n';
const OTHER = 'FLANNELD_ETCD_ENDPOINTS=http://b:2379\n';

it.each([
  ['the first place', { sysconfig: ENDPOINTS, default: OTHER }, 'sysconfig'],
  ['the second where the first has no file', { default: ENDPOINTS }, 'default'],
  [
    'the second where the first names no endpoints',
    { sysconfig: 'A=1', default: ENDPOINTS },
    'default',
  ],
  ['nowhere where none names endpoints', { sysconfig: 'A=1' }, null],
])("flanneld's environment file is taken from %s", (_, files, wanted) => {
  const folder = temporaryFolder(files);
  const places = ['sysconfig', 'default'].map((name) => path.join(folder, name));

  const flanneldFile = findFlanneldFile(undefined, folder, places);

  const settings = { endpoints: 'http://a:2379' };
  expect(flanneldFile).toEqual(wanted && { file: path.join(folder, wanted), settings });
});

it('a unit is read with its drop-ins and its environment files', () => {
  const folder = temporaryFolder({
    'flanneld.service': '[Service]\nExecStart=flanneld -etcd-endpoints=http://old:1\n',
    variables: 'FLANNEL_OPTIONS="-etcd-endpoints=http://a:2379"\n',
  });
  mkdirSync(path.join(folder, 'flanneld.service.d'));
  const dropIn = `[Service]\nEnvironmentFile=-${folder}/variables\nEnvironmentFile=-/not/there\nExecStart=\nExecStart=flanneld $FLANNEL_OPTIONS\n`;
  writeFileSync(path.join(folder, 'flanneld.service.d', '10-etcd.conf'), dropIn);

  const flanneldFile = findFlanneldFile('flanneld.service', folder);

  expect(flanneldFile?.settings).toEqual({ endpoints: 'http://a:2379' });
});
