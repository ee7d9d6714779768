/**
 * Container Ingress Services (CIS) looks up the pod of every pool member, and discards all its new ARP entries if one member has none
 * (`vxlanMgr.go`). A restart does not help, and an old release then has no entry at all.
 */

import { listCisDeploymentsUsingTunnel } from '../../../../core/cis/known-deployments.ts';
import type { Member, Pool } from '../../../../core/traffic/pools/pools.ts';
import { toCanonicalIP } from '../../../../core/traffic/pools/service-index.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { truncatedList } from '../../../../util/wording.ts';
import type { CheckId } from '../check.ts';
import { listMaintainingCis } from '../cis-availability.ts';

const CONSEQUENCE =
  'According to its source code, CIS stops all ARP updates if a pool member is not a pod, and a restart may then delete all ARP entries.';

/** Returns the advice that replaces a restart, or null if no pool of the tunnel's CIS has an endpoint outside the cluster. */
export function explainOutsideEndpoints(id: CheckId, traffic: Traffic): string | null {
  const isOfTunnel = (pool: Pool) => {
    const maintainers = listMaintainingCis([pool], traffic);
    return listCisDeploymentsUsingTunnel(traffic.device.tunnel?.path ?? '', maintainers).length > 0;
  };
  const members = listOutsideEndpoints(traffic, isOfTunnel);
  if (members.length === 0) return null;

  const introduction =
    id === 'bigip-arp'
      ? `The likely cause is the ${nameMembers(members)}.`
      : `A restart of CIS is not safe, because of the ${nameMembers(members)}.`;
  return `${introduction} ${CONSEQUENCE} Move such endpoints to a pool that this CIS does not manage, and run doctor again.`;
}

/** Puts a condition before the advice to restart a CIS whose pools are unknown, if any pool has an endpoint outside the cluster. */
export function guardAgainstOutsideEndpoints(restartAdvice: string, traffic: Traffic): string {
  const members = listOutsideEndpoints(traffic, () => true);
  if (members.length === 0) return restartAdvice;
  return `Do not restart CIS if it manages the ${nameMembers(members)}. ${CONSEQUENCE} If this CIS manages no such member, continue:\n${restartAdvice}`;
}

function nameMembers(members: readonly Member[]): string {
  const names = members.map(({ address, pool }) => `${address} of ${pool}`);
  return `${names.length === 1 ? 'member' : 'members'} ${truncatedList(names)}`;
}

function listOutsideEndpoints(
  { cluster, pools }: Traffic,
  isSelected: (pool: Pool) => boolean,
): Member[] {
  if (!cluster.areEndpointsCurrent) return [];

  const isOutsideEndpoint = ({ address }: Member) => {
    const ip = toCanonicalIP(address);
    if (!cluster.getEndpoints()?.hasEndpointWithoutPod(ip)) return false;
    // CIS finds a pod by its address, even if the endpoint does not refer to it.
    return !cluster.isEndpoint(ip) && !cluster.findLease(ip) && !cluster.isNodeAddress(ip);
  };
  return pools.flatMap((pool) => {
    const members = pool.members.filter(isOutsideEndpoint);
    return members.length > 0 && isSelected(pool) ? members : [];
  });
}
