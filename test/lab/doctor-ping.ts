import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { BIGIP_LEASE_KEY, type EtcdLab } from './lab.ts';
import { startPinging } from './ping.ts';
import { runInNamespaceOrThrow, type ShellResult } from './shell.ts';
import { REQUEST_TIMEOUT_FLAG } from './time-limits.ts';
import { BIGIP_NAMESPACE } from './vtep.ts';

export const MISTYPED_MAC = '00:50:56:00:00:01';
export const WRONG_PUBLIC_IP = '169.254.7.52';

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
  return {
    withCisEntries,
    withMistypedMac,
    withoutEntries,
    onBusyNode,
    ...withArpEntriesOnly,
    onWrongInterface: await pingFromWrongInterface(lab, ping),
    ...(await pingOtherPort(lab, ping)),
  };
}

/** flanneld has taken a second interface, whose address the BIG-IP cannot reach. */
async function pingFromWrongInterface(lab: EtcdLab, ping: Ping): Promise<ShellResult> {
  const { node, etcd } = lab;
  const { name, publicIP } = node.spec;
  const lease = (await etcd.leases()).get(node.leaseKey)?.value ?? '';
  await etcd.put(`subnets/${node.leaseKey}`, lease.replace(publicIP, WRONG_PUBLIC_IP), 'a-day');
  await runInNamespaceOrThrow(
    name,
    `ip link add eth1 type veth peer name eth1-peer
     ip addr add ${WRONG_PUBLIC_IP}/16 dev eth1; ip link set eth1 up; ip link set eth1-peer up
     ip link set flannel.1 type vxlan local ${WRONG_PUBLIC_IP} dev eth1`,
  );
  lab.annotate(name, node.mac, WRONG_PUBLIC_IP);
  // Linux would answer the BIG-IP's ARP request for that address on any interface.
  const dropRule = `OUTPUT -d ${WRONG_PUBLIC_IP} -j DROP`;
  await runInNamespaceOrThrow(BIGIP_NAMESPACE, `iptables -A ${dropRule}`);
  const result = await ping();

  await runInNamespaceOrThrow(BIGIP_NAMESPACE, `iptables -D ${dropRule}`);
  lab.annotate(name, node.mac, publicIP);
  await runInNamespaceOrThrow(name, 'ip link del flannel.1; ip link del eth1');
  await node.start();
  return result;
}

/** flannel moves to the UDP port 7890 and back, while the tunnel listens on 8472. */
async function pingOtherPort({ node, etcd }: EtcdLab, ping: Ping) {
  const original = (await etcd.config()) ?? '';
  const restartWithPort = async (Port: number | undefined) => {
    const oldMac = node.mac;
    const config = { ...JSON.parse(original), Backend: { Type: 'vxlan', Port } };
    await etcd.put('config', JSON.stringify(config), 'for-ever');
    await node.start();
    const device = await runInNamespaceOrThrow(node.spec.name, 'ip -d link show flannel.1');
    return { port: Number(/dstport (\d+)/.exec(device)?.[1]), hasNewMac: node.mac !== oldMac };
  };

  const withOtherPort = await restartWithPort(7890);
  const onOtherPort = await ping();
  const withoutPort = await restartWithPort(undefined);
  const withDefaultPort = await restartWithPort(8472);

  // A device that did not exist gets the node's usual MAC, which CIS still has.
  await etcd.put('config', original, 'for-ever');
  await runInNamespaceOrThrow(node.spec.name, 'ip link del flannel.1');
  await node.start();
  return { onOtherPort, restartedDevices: { withOtherPort, withoutPort, withDefaultPort } };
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
