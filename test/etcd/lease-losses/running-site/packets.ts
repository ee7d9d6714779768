/**
 * Follows a pod's packet to a BIG-IP. This is the test's oracle, so it uses nothing from src/ and never reads the site file. The opposite
 * direction is left to CIS, which maintains the tunnel's FDB records.
 */
import type { BigIpSimulator } from '../../../support/bigip/device.ts';
import type { NodeTables } from '../node-tables.ts';
import { type Backend, FLANNEL_DEFAULTS } from './clusters.ts';

/** @param backend the settings with which flanneld started on the nodes */
export function receivesPackets(
  device: BigIpSimulator,
  tables: NodeTables,
  backend: Backend,
): boolean {
  const { Port, VNI } = { ...FLANNEL_DEFAULTS, ...backend };
  const findObject = (collection: string, objectPath: unknown) =>
    device.list(collection).find(({ fullPath }) => fullPath === objectPath);
  const selfIPs = device.list('net/self').map(({ address, vlan }) => ({
    address: String(address).replace(/\/\d+$/, ''),
    vlan: String(vlan),
  }));

  return selfIPs.some(({ address, vlan }) => {
    const tunnel = findObject('net/tunnels/tunnel', vlan);
    const mac = device.macOf(vlan);
    if (tunnel === undefined || mac === null) return false;

    const publicIP = String(tunnel['localAddress']);
    const ownsPublicIP = selfIPs.some((selfIP) => selfIP.address === publicIP);
    const profile = findObject('net/tunnels/vxlan', tunnel['profile']);
    const decapsulates = profile?.['port'] === Port && tunnel['key'] === VNI;
    return ownsPublicIP && decapsulates && tables.delivers(address, { mac, publicIP });
  });
}
