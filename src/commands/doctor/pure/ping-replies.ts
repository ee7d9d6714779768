import { stripRouteDomain } from '../../../core/model/bigip/addresses.ts';
import type { PacketTrace } from '../../../core/model/host.ts';
import { getObservedDevice } from '../../../core/model/state.ts';
import { hasPodRoutes } from '../../../core/site/site.ts';
import { type Check, hasNoPacketLoss } from './check.ts';
import type { Diagnosis } from './diagnose.ts';
import { isFailedPing, type SentPing } from './ping.ts';

/** Says what the replies of a BIG-IP to this node's pings show. Returns no result if a ping failed. */
export function interpretBigipReplies(
  name: string,
  pings: readonly SentPing[],
  trace: PacketTrace,
  diagnosis: Diagnosis,
): Check[] {
  if (pings.some(isFailedPing)) return [];

  const results = diagnosis.checks.filter(
    ({ id, subjects }) => id === 'packets' && subjects.includes(name),
  );
  if (!hasUsedTunnel(trace, diagnosis)) return results;

  const result = { id: 'packets', subjects: [name] } as const;
  const success = `The tunnel between this node and ${name} works in both directions.`;
  const lostPing = pings.find((ping) => !hasNoPacketLoss(ping));
  if (lostPing === undefined) return [{ ...result, status: 'pass', message: success }];

  const { from: address } = lostPing;
  if (hasArpEntry(name, address, diagnosis)) {
    const message = `${name} replies to the pod, but pings from this node's flannel device (${address}) are lost, although the BIG-IP should have an ARP entry for that address.`;
    return [{ ...result, status: 'warn', message }];
  }
  const message = `${success} The flannel device (${address}) needs no reply, because CIS writes ARP entries only for pods.`;
  return [{ ...result, status: 'pass', message }];
}

/** Returns whether the pings left through the flannel device, and that device received at least as many packets as there were replies. */
function hasUsedTunnel({ route, pings, moved }: PacketTrace, { localNode }: Diagnosis): boolean {
  const replyCount = pings.reduce((sum, { received }) => sum + received, 0);
  const isRoutedToTunnel = typeof route !== 'string' && route.dev === localNode?.deviceName;
  return isRoutedToTunnel && moved.received >= replyCount;
}

/** If the BIG-IP was not read, the site file decides: a route to a node's pods comes with an ARP entry for the node's flannel device. */
function hasArpEntry(bigipName: string, address: string, { site, observed }: Diagnosis): boolean {
  const device = getObservedDevice(observed, bigipName);
  if (device !== null)
    return device.arp.some(({ ipAddress }) => stripRouteDomain(ipAddress) === address);
  return site.bigips.some((bigip) => bigip.name === bigipName && hasPodRoutes(bigip));
}
