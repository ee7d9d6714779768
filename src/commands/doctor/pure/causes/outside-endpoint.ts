/**
 * Container Ingress Services (CIS) looks up the pod of every pool member, and discards all its new ARP entries if one member has none
 * (`vxlanMgr.go`). A restart does not help, and an old release then has no entry at all.
 */

import { listCisDeploymentsUsingTunnel } from '../../../../core/cis/known-deployments.ts';
import type { Member } from '../../../../core/traffic/pools/pools.ts';
import { toCanonicalIP } from '../../../../core/traffic/pools/service-index.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { truncatedList } from '../../../../util/wording.ts';
import type { CheckId } from '../check.ts';
import { listMaintainingCis } from '../cis-availability.ts';

/** Returns the advice that replaces a restart, or null if no pool of the tunnel's CIS has an endpoint outside the cluster. */
export function explainOutsideEndpoints(id: CheckId, traffic: Traffic): string | null {
  const members = listOutsideEndpoints(traffic).map(({ address, pool }) => `${address} of ${pool}`);
  if (members.length === 0) return null;

  const subject = `${members.length === 1 ? 'member' : 'members'} ${truncatedList(members)}`;
  const introduction =
    id === 'bigip-arp'
      ? `The likely cause is the ${subject}.`
      : `A restart of CIS is not safe, because of the ${subject}.`;
  return `${introduction} According to the source code of CIS, an endpoint that is no pod stops all its ARP updates, and a restart may then delete all ARP entries. Serve such endpoints from a pool that this CIS does not manage, remove them from its pools, and run doctor again.`;
}

function listOutsideEndpoints(traffic: Traffic): Member[] {
  const { cluster, device, pools } = traffic;
  if (!cluster.areEndpointsCurrent) return [];

  const isOutsideEndpoint = ({ address }: Member) => {
    const ip = toCanonicalIP(address);
    if (!cluster.getEndpoints()?.hasEndpointWithoutPod(ip)) return false;
    // CIS finds a pod by its address, even if the endpoint does not refer to it.
    return !cluster.isEndpoint(ip) && !cluster.findLease(ip) && !cluster.isNodeAddress(ip);
  };
  return pools.flatMap((pool) => {
    const members = pool.members.filter(isOutsideEndpoint);
    if (members.length === 0) return [];
    const maintainers = listMaintainingCis([pool], traffic);
    const withTunnel = listCisDeploymentsUsingTunnel(device.tunnel?.path ?? '', maintainers);
    return withTunnel.length > 0 ? members : [];
  });
}
