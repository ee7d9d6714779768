/** What CIS writes into a BIG-IP's tunnel, and where the BIG-IP's tables lead a packet. Neither uses the product's traffic model. */
import { BACKEND_DATA, PUBLIC_IP } from '../../../src/core/flannel/annotations.ts';
import type { BigIpSimulator } from '../bigip/device.ts';
import type { NodeObject } from '../kubernetes/node-store.ts';
import { formatSubnetOf, type Machine } from './machine.ts';

export const FDB_RECORDS = 'net/fdb/tunnel/~Common~fl-tunnel/records';

function readVtep({ metadata: { annotations = {} } }: NodeObject) {
  const backendData = annotations[BACKEND_DATA];
  return backendData && { name: JSON.parse(backendData).VtepMAC, endpoint: annotations[PUBLIC_IP] };
}

function isReady({ status }: NodeObject): boolean {
  const { conditions = [] } = (status ?? {}) as { conditions?: { status: string }[] };
  return conditions[0]?.status === 'True';
}

/**
 * Writes an FDB record for each Ready Node, and an ARP entry for each published pod, from the Nodes' annotations. Like CIS, it keeps the
 * MAC of an ARP entry that exists.
 */
export function writeCisEntries(
  device: BigIpSimulator,
  nodes: readonly NodeObject[],
  machines: readonly Machine[],
): void {
  for (const { name } of device.list(FDB_RECORDS)) device.drop(`${FDB_RECORDS}/${name}`);
  for (const record of nodes.filter(isReady).map(readVtep)) {
    if (record) device.put(FDB_RECORDS, record);
  }

  const oldMacs = new Map(
    device.list('net/arp').map((arp) => [arp['ipAddress'], arp['macAddress']]),
  );
  dropArpEntries(device);
  for (const { name, pods } of machines) {
    const node = nodes.find(({ metadata }) => metadata.name === name);
    const vtep = node && readVtep(node);
    if (!vtep) continue;
    for (const ipAddress of pods) {
      const macAddress = oldMacs.get(ipAddress) ?? vtep.name;
      device.put('net/arp', { name: `k8s-${ipAddress}`, ipAddress, macAddress });
    }
  }
}

export function dropArpEntries(device: BigIpSimulator): void {
  for (const { name } of device.list('net/arp')) device.drop(`net/arp/~Common~${name}`);
}

/** Returns whether the BIG-IP sends the packets for an address in a machine's subnet to that machine. */
export function leadsToMachine(device: BigIpSimulator, address: string, machine: Machine): boolean {
  const route = device.list('net/route').find(({ network }) => network === formatSubnetOf(machine));
  const nextHop = route?.['gw'] ?? address;
  if (nextHop === machine.ip || nextHop === machine.oldIP) return true;

  const arpEntry = device.list('net/arp').find(({ ipAddress }) => ipAddress === nextHop);
  const record = device.list(FDB_RECORDS).find(({ name }) => name === machine.mac);
  return arpEntry?.['macAddress'] === machine.mac && record?.['endpoint'] === machine.ip;
}
