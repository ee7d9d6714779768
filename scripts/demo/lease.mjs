import { cpSync } from 'node:fs';
import path from 'node:path';
import { root } from '../lib/root.mjs';
import { createCommandRunner, printComment } from './terminal.mjs';

/** Runs the README's example, which adds a BIG-IP's lease to flannel's network in etcd. */
export async function showLease(folder) {
  cpSync(path.join(root, 'examples/quick-start'), folder, { recursive: true });
  const run = createCommandRunner(folder);

  printComment(
    'Part 1: Add a BIG-IP to flannel on etcd. A file replaces etcd in this demo.',
    "The site file, examples/quick-start/flannel-bigip.yaml, lets flannel give the BIG-IP's subnet",
    'to a node. validate finds that mistake, and --fix corrects a copy of the file.',
  );
  await run('validate --fix');

  printComment("apply writes flannel's network config, and a lease that never expires.");
  await run('apply --yes');

  printComment("The BIG-IP's lease is now next to those of the nodes.");
  await run('list');
}
