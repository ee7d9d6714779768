import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { detectCniConfig } from '../../../../src/providers/host/cni-config.ts';
import { temporaryFolder } from '../../../support/cli/process.ts';

function createFolder(...fileNames: string[]): string {
  const folder = temporaryFolder();
  for (const name of fileNames) writeFileSync(path.join(folder, name), '{}');
  return folder;
}

/** Permissions do not stop root, but a link to itself does. */
function createUnreadableFolder(): string {
  const link = path.join(temporaryFolder(), 'net.d');
  symlinkSync(link, link);
  return link;
}

it.each(['10-flannel.conflist', '10-flannel.conf', '10-flannel.json'])(
  'finds %s in any folder, even if another is unreadable',
  async (name) => {
    const folders = [createFolder(), createUnreadableFolder(), createFolder(name)];
    expect(await detectCniConfig(folders)).toBe(true);
  },
);

it('finds no config in a missing folder, or among files that runtimes ignore', async () => {
  const folder = createFolder('10-flannel.conflist.bak', 'calico-kubeconfig');
  mkdirSync(path.join(folder, 'multus.d'));
  expect(await detectCniConfig([folder, path.join(folder, 'missing')])).toBe(false);
});

it('cannot tell if a folder is unreadable, and no other has a config', async () => {
  expect(await detectCniConfig([createFolder(), createUnreadableFolder()])).toBeUndefined();
});
