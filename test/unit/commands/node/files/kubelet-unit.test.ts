import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { findKubeletKubeconfig } from '../../../../../src/commands/node/files/kubelet-unit.ts';
import { temporaryFolder } from '../../../../support/cli/process.ts';

/** Writes the files, in which `@` stands for their root folder, and searches the folders `etc` and `lib`. */
function findKubeconfig(files: Readonly<Record<string, string>>): string | null {
  const root = temporaryFolder();
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
    writeFileSync(path.join(root, name), text.replaceAll('@', root));
  }
  return findKubeletKubeconfig('kubelet.service', [`${root}/etc`, `${root}/lib`]);
}

const UNIT = '[Service]\nEnvironmentFile=-@/options\nExecStart=/opt/bin/kubelet $KUBELET_OPTS\n';
const dropIn = (file: string) => `[Service]\nEnvironment="KUBELET_OPTS=--kubeconfig=${file}"\n`;

it.each([
  [
    'an environment file with continuation lines',
    {
      'lib/kubelet.service': UNIT,
      options: '\nKUBELET_OPTS="--v=4 \\\n--kubeconfig=/cfg/a \\\n--bootstrap-kubeconfig=/cfg/b"\n',
    },
  ],
  [
    'a quoted value that spans lines without backslashes',
    { 'lib/kubelet.service': UNIT, options: 'KUBELET_OPTS="--v=4\n  --kubeconfig /cfg/a\n"\n' },
  ],
  [
    'ExecStart, relative to the working directory',
    {
      'etc/kubelet.service':
        '[Service]\nWorkingDirectory=/cfg\nExecStart=/opt/bin/kubelet \\\n  --kubeconfig=a \\\n  --v=2\n',
      'lib/kubelet.service': '[Service]\nExecStart=/opt/bin/kubelet --kubeconfig=/cfg/b\n',
    },
  ],
  [
    "the last drop-in, where an administrator's file hides a vendor's file of the same name",
    {
      'lib/kubelet.service': UNIT,
      'etc/kubelet.service.d/10.conf': dropIn('/cfg/b'),
      'etc/kubelet.service.d/20.conf': dropIn('/cfg/a'),
      'lib/kubelet.service.d/20.conf': dropIn('/cfg/c'),
    },
  ],
])('finds the kubeconfig in %s', (_, files) => {
  expect(findKubeconfig(files)).toBe('/cfg/a');
});

it.each([
  ['there is no unit', {}],
  ['the environment file is missing', { 'lib/kubelet.service': UNIT }],
  ['the drop-ins cannot be listed', { 'lib/kubelet.service': UNIT, 'etc/kubelet.service.d': '' }],
  ['a variable is undefined', { 'lib/kubelet.service': 'ExecStart=kubelet --kubeconfig=$FILE' }],
])('finds no kubeconfig if %s', (_, files) => {
  expect(findKubeconfig(files)).toBeNull();
});
