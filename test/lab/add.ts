import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { pingInEachState } from './doctor-ping.ts';
import { BIGIP_LEASE_KEY, type EtcdLab } from './lab.ts';
import { LAB_POD_NETWORK } from './site.ts';
import { REQUEST_TIMEOUT_FLAG } from './time-limits.ts';

/** A config as an administrator wrote it, with spaces and a key that flannel ignores. Its range includes the BIG-IP's subnet. */
const WIDE_CONFIG = `{ "Network": "${LAB_POD_NETWORK}", "Owner": "platform", "Backend": { "Type": "vxlan" } }`;

/** Starts from a cluster that does not know the BIG-IP, runs `add` and `doctor ping` on a node, and then runs the rollback command that `add` printed. */
export async function addAndRollBack(lab: EtcdLab) {
  const { etcd } = lab;
  await etcd.remove(BIGIP_LEASE_KEY);
  await etcd.put('config', WIDE_CONFIG, 'for-ever');

  const folderWithoutSiteFile = path.join(lab.folder, 'empty');
  mkdirSync(folderWithoutSiteFile);
  const run = (command: string) =>
    lab.runOnNode(lab.node, `cd ${folderWithoutSiteFile} && ${command}`);
  const observe = async () => {
    await lab.settle();
    return { keys: await etcd.store.all(), flows: await lab.testFlows() };
  };

  const before = await observe();
  const tlsFlags = `--cacert ${etcd.tls?.ca} --cert ${etcd.tls?.client.cert} --key ${etcd.tls?.client.key}`;
  const etcdFlags = `--endpoints ${etcd.url} ${tlsFlags} ${REQUEST_TIMEOUT_FLAG}`;
  const add = await run(
    `flannel-bigip add 10.244.100.0/24 --public-ip 10.1.10.245 --vtep-mac ${lab.tunnelMac} ${etcdFlags} --yes`,
  );
  const afterAdd = await observe();
  const pings = await pingInEachState(lab, (flags = '') =>
    run(`flannel-bigip doctor ping ${lab.selfIP} ${etcdFlags} ${flags}`),
  );

  const [rollbackCommand = ''] = /flannel-bigip restore .*/.exec(add.stdout) ?? [];
  const rollback = await run(`${rollbackCommand} --yes`);
  return {
    before,
    add,
    afterAdd,
    pings,
    rollbackCommand,
    rollback,
    afterRollback: await observe(),
  };
}
