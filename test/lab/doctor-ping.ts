import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { BIGIP_LEASE_KEY, type EtcdLab } from './lab.ts';
import { startPinging } from './ping.ts';
import type { ShellResult } from './shell.ts';
import { REQUEST_TIMEOUT_FLAG } from './time-limits.ts';

export const MISTYPED_MAC = '00:50:56:00:00:01';

type Ping = (flags?: string) => Promise<ShellResult>;

/** Runs `doctor ping` against a working BIG-IP and against silent ones, and then restores the lab. */
export async function pingInEachState(lab: EtcdLab, pingWithoutSiteFile: Ping) {
  const ping: Ping = async (flags) => {
    await lab.settle();
    return pingWithoutSiteFile(flags);
  };
  const withCisEntries = await ping();

  const addedLease = (await lab.etcd.leases()).get(path.basename(BIGIP_LEASE_KEY))?.value ?? '';
  await lab.etcd.put(BIGIP_LEASE_KEY, addedLease.replace(lab.tunnelMac, MISTYPED_MAC), 'for-ever');
  const withMistypedMac = await ping();
  await lab.etcd.put(BIGIP_LEASE_KEY, addedLease, 'for-ever');

  lab.cis.uninstall();
  const withoutEntries = await ping();
  const stopPodTraffic = await startPinging({
    from: lab.nodes[1].podNamespace,
    to: lab.node.podIP,
  });
  const onBusyNode = await ping();
  await stopPodTraffic();
  lab.cis.restart();

  const withArpEntriesOnly = await pingWithoutAutoLastHop(lab, ping);
  return { withCisEntries, withMistypedMac, withoutEntries, onBusyNode, ...withArpEntriesOnly };
}

/** Pings a BIG-IP that replies only to the addresses for which it has an ARP entry. */
async function pingWithoutAutoLastHop(lab: EtcdLab, ping: Ping) {
  const { node, cis } = lab;
  await lab.vtep.setAutoLastHop(false);
  const withoutAutoLastHop = await ping();
  const asJson = await ping('-o json');
  const { url, tls } = lab.etcd;
  const pingWithSiteFile = () =>
    lab.runOnNode(
      node,
      `flannel-bigip doctor ping --endpoints ${url} --cacert ${tls?.ca} --cert ${tls?.client.cert} --key ${tls?.client.key} ${REQUEST_TIMEOUT_FLAG}`,
    );
  const withSiteFile = await pingWithSiteFile();
  lab.writeSite({ mode: 'pod-routes' });
  const withPodRoutes = await pingWithSiteFile();
  lab.writeSite();

  // A second pod replaces the first one as the pool member on this node.
  await node.addPod();
  const { name, ip } = node.newPod ?? { name: '', ip: '' };
  const podProcess = spawn('ip', ['netns', 'exec', name, 'sh', '-c', 'echo; exec sleep infinity']);
  await once(podProcess.stdout, 'data');
  const { pods } = cis;
  cis.publish(pods.map((pod) => (pod.ip === node.podIP ? { ...pod, ip } : pod)));
  const withOtherPoolMember = await ping();

  podProcess.kill();
  node.newPod = null;
  cis.publish(pods);
  await lab.vtep.setAutoLastHop(true);
  return { withoutAutoLastHop, asJson, withSiteFile, withPodRoutes, withOtherPoolMember };
}
