// A BIG-IP may not know the address of a node's flannel device, so pings from that address can be lost on a working tunnel. A pod's ping
// has that address too if Docker masquerades it, which Docker does unless flanneld runs with `--ip-masq`. Replies to the BIG-IP's own
// connections keep their source.

import { type Advice, advise } from '../../../../core/model/advice.ts';
import { hasArpEntry } from '../../../../core/model/bigip/device-state.ts';
import {
  describeUnreadOutput,
  findIpv4Address,
  type PacketTrace,
} from '../../../../core/model/host.ts';
import { getObservedDevice } from '../../../../core/model/state.ts';
import type { HostNode } from '../../../../core/plan/host/host-node.ts';
import { hasPodRoutes, type TunnelBigIp } from '../../../../core/site/site.ts';
import { PING_FROM_BIGIP } from '../../../../core/traffic/tunnel-test.ts';
import { parseSubnet } from '../../../../util/net/address.ts';
import type { CheckContext } from '../check-context.ts';
import { describeMissingBip } from '../checks/host/pod-bridge.ts';
import { listPossibleOutcomes } from './iptables-outcomes.ts';
import { isLocalPod } from './local-pod.ts';

/**
 * Explains that a BIG-IP may not reply because the pings had the flannel device's address instead of a pod's. Returns null if the BIG-IP
 * should reply to that address.
 */
export function explainPingsFromDevice(
  bigip: TunnelBigIp,
  trace: PacketTrace,
  node: HostNode,
  monitorsLocalPods: boolean,
  { observed, pings }: CheckContext,
): Advice | null {
  const { name } = bigip;
  const address = findIpv4Address(node.device)?.address;
  const device = getObservedDevice(observed, name);
  const isAddressKnown = device !== null && hasArpEntry(device, address);
  const reason = explainSourceAddress(trace, node);
  if (hasPodRoutes(bigip) || isAddressKnown || reason === null) return null;

  const cause = `${reason} The pings leave with the address of ${node.deviceName} (${address ?? 'none'}), for which CIS writes no ARP entry. Their loss therefore proves nothing about clients`;
  const answers = pings.get(name)?.answers ?? {};
  const pingedPods = Object.keys(answers).filter((ip) => isLocalPod(ip, node));
  if (pingedPods.some((ip) => answers[ip]))
    return `${cause}. A pod on this node did reply to a ping from ${name}, which is the direction that clients use.`;

  const [silentPod] = pingedPods;
  if (silentPod === undefined || monitorsLocalPods)
    return advise`${cause}, and a broken tunnel looks the same. ${PING_FROM_BIGIP}`;
  return `${cause}. However, a ping from ${name} to ${silentPod} on this node was lost too. If that address is a running pool member, look for another cause.`;
}

/** Returns null unless the node certainly masquerades the pings, its pods could not be listed, or Docker ignores the node's subnet. */
function explainSourceAddress(trace: PacketTrace, node: HostNode): string | null {
  if (arePodPingsMasqueraded(trace, node))
    return "This node masquerades the pod's pings, as Docker does by default.";

  const missingBip = describeMissingBip(node);
  if (missingBip !== null) return `${missingBip} No pod was used for the test.`;

  const { podSearchFailedIn } = node.host;
  if (podSearchFailedIn === undefined || trace.pings[0]?.isPod) return null;
  return `No pod was used for the test, because ${describeUnreadOutput(podSearchFailedIn)}.`;
}

function arePodPingsMasqueraded(
  { to, pings: [ping] }: PacketTrace,
  { host, deviceName }: HostNode,
): boolean {
  const source = ping?.isPod ? parseSubnet(`${ping.from}/32`) : null;
  const destination = parseSubnet(`${to}/32`);
  if (source === null || destination === null) return false;

  const packet = { source, destination, outInterface: deviceName, protocol: 'icmp' } as const;
  return (host.forwardingTables ?? [])
    .filter(({ builtInChain }) => builtInChain === 'POSTROUTING')
    .some((table) =>
      listPossibleOutcomes(table, packet).every(({ target }) => target === 'MASQUERADE'),
    );
}
