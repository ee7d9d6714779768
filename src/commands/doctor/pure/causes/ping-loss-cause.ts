import type { CheckId } from '../check.ts';
import type { CheckContext } from '../check-context.ts';
import { type Cause, packetLossOn } from '../findings.ts';
import { PACKET_LOSS_CAUSES } from './causes.ts';
import { lacksPathToPod } from './pod-arp-entry.ts';

/** A failure of these checks may concern only some Nodes or pods. */
const MAY_CONCERN_OTHER_PODS: readonly CheckId[] = [
  'nodes-lease',
  'nodes-annotations',
  'nodes-cis',
  'bigip-arp',
];

/**
 * Selects the failures that would explain lost pings between a BIG-IP and the pods on some nodes. If the BIG-IPs have all that they
 * need for the pods that the user has named, a failure about Nodes or ARP entries concerns other pods, and explains nothing.
 *
 * @param alsoPingedIPs other pods whose lost pings are to be explained
 */
export function selectPingLossCause(
  bigipName: string,
  nodes: readonly string[],
  { requestedPodIPs = [], trafficByBigip, observed }: CheckContext,
  alsoPingedIPs: readonly string[] = [],
): Cause {
  const isAnyPathMissing = trafficByBigip
    .values()
    .some((traffic) =>
      [...requestedPodIPs, ...alsoPingedIPs].some((podIP) =>
        lacksPathToPod(podIP, traffic, observed),
      ),
    );
  if (requestedPodIPs.length === 0 || isAnyPathMissing) return packetLossOn(bigipName, nodes);

  const ids = PACKET_LOSS_CAUSES.filter((id) => !MAY_CONCERN_OTHER_PODS.includes(id));
  return packetLossOn(bigipName, nodes, ids);
}
