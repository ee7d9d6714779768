import { hasArpEntry } from '../../../core/model/bigip/device-state.ts';
import type { PacketTrace } from '../../../core/model/host.ts';
import { getObservedDevice } from '../../../core/model/state.ts';
import { hasPodRoutes } from '../../../core/site/site.ts';
import { TMSH_PING_COMMAND } from '../../../core/traffic/tunnel-test.ts';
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
  const sender = pings.some(({ isPod }) => isPod)
    ? 'a pod on this node'
    : "this node's flannel device";
  const success = `${name} replies through the tunnel to pings from ${sender}.`;
  const untested = describeUntestedDirection(diagnosis);
  const lostPing = pings.find((ping) => !hasNoPacketLoss(ping));
  if (lostPing === undefined)
    return [{ ...result, status: 'pass', message: `${success} ${untested}` }];

  const { from: address } = lostPing;
  if (knowsAddress(name, address, diagnosis)) {
    const message = `${name} replies to the pod, but pings from this node's flannel device (${address}) are lost, although the BIG-IP should have an ARP entry for that address.`;
    return [{ ...result, status: 'warn', message }];
  }
  const message = `${success} The flannel device (${address}) needs no reply, because CIS writes ARP entries only for pods. ${untested}`;
  return [{ ...result, status: 'pass', message }];
}

/** A drop in nftables cannot be seen, so a node that has one looks like a healthy node. */
function describeUntestedDirection({ localNode }: Diagnosis): string {
  return `Clients connect from the BIG-IP to a pod, which these pings have not tested. For that, run \`${TMSH_PING_COMMAND}\` on the BIG-IP. If that ping or a request fails, note that this node's firewall must forward new connections from ${localNode?.deviceName} to the pods.`;
}

/** Names the BIG-IPs that could not ping a pod, so that the pings of this node are not mistaken for theirs. */
export function reportBigipsWithoutPings({ site, observed, pings }: Diagnosis): Check[] {
  return site.bigips.flatMap(({ name }): Check[] => {
    const result = observed.bigips.get(name);
    const readFailure = result?.state === 'failed' ? result.why.message : 'it was not read';
    const { answers = {}, failure = readFailure } = pings.get(name) ?? {};
    if (failure === null || Object.keys(answers).length > 0) return [];
    const message = `The direction that clients use was not tested, because ${name} sent no ping: ${failure}`;
    return [{ id: 'bigip-to-pods', status: 'skip', subjects: [name], message }];
  });
}

/** Returns whether the pings left through the flannel device, and that device received at least as many packets as there were replies. */
function hasUsedTunnel({ route, pings, moved }: PacketTrace, { localNode }: Diagnosis): boolean {
  const replyCount = pings.reduce((sum, { received }) => sum + received, 0);
  const isRoutedToTunnel = typeof route !== 'string' && route.dev === localNode?.deviceName;
  return isRoutedToTunnel && moved.received >= replyCount;
}

/** If the BIG-IP was not read, the site file decides: a route to a node's pods comes with an ARP entry for the node's flannel device. */
function knowsAddress(bigipName: string, address: string, { site, observed }: Diagnosis): boolean {
  const device = getObservedDevice(observed, bigipName);
  if (device !== null) return hasArpEntry(device, address);
  return site.bigips.some((bigip) => bigip.name === bigipName && hasPodRoutes(bigip));
}
