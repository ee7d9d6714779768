import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { root } from '../lib/root.mjs';
import { createCommandRunner, credentialsFor, printCommand, printComment } from './terminal.mjs';

/** Creates the VXLAN tunnel on a simulated BIG-IP, and then the lease that has the tunnel's MAC address. */
export async function showTunnel(folder, device) {
  const siteFile = readFileSync(path.join(root, 'examples/site.yaml'), 'utf8')
    .replace(/^(?:#.*)?\n| +#.*/gm, '')
    .replace('http://127.0.0.1:2379', '"file:store.json"')
    .replace(/vtepMAC: .*/, 'vtepMAC: device\n    cis: false')
    .concat(`    management: { url: "${device.url}", ca: ca.pem }`);
  writeFileSync(path.join(folder, 'flannel-bigip.yaml'), `${siteFile}\n`);
  copyFileSync(path.join(root, 'examples/quick-start/store.json'), path.join(folder, 'store.json'));
  copyFileSync(device.ca, path.join(folder, 'ca.pem'));
  const run = createCommandRunner(folder, credentialsFor(device));

  printComment(
    "Part 3: With access to the BIG-IP's REST API, apply also creates the VXLAN tunnel.",
  );
  printCommand('cat flannel-bigip.yaml');
  console.log(siteFile);

  printComment('apply creates the tunnel first, because the lease needs its MAC address.');
  await run('apply --yes');

  printComment('diff finds no drift, and exits with status 0.');
  await run('diff');
}
