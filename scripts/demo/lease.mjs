import { copyFileSync } from 'node:fs';
import path from 'node:path';
import { root } from '../lib/root.mjs';
import { createCommandRunner, printComment } from './terminal.mjs';

/** Adds a BIG-IP's lease to flannel's network in etcd. */
export async function showLease(folder) {
  copyFileSync(path.join(root, 'examples/quick-start/store.json'), path.join(folder, 'store.json'));
  const run = createCommandRunner(folder);

  printComment(
    'Part 1: Add a BIG-IP to flannel on etcd. A file replaces etcd in this demo.',
    "flannel could give the BIG-IP's subnet to a node, so add narrows the allocation range.",
    'It then writes a lease that never expires.',
  );
  await run('add 10.244.100.0/24 --public-ip 10.1.10.245 --vtep-mac 00:0c:29:2e:db:2e --yes');

  printComment("The BIG-IP's lease is now next to those of the nodes.");
  await run('list');
}
