// If no pool belongs to the cluster, either the user has selected the wrong cluster, or the BIG-IP has no application yet. This file tells
// the two cases apart.

import { doesCisTarget } from '../../../core/cis/partitions.ts';
import { isBigipLease } from '../../../core/leases/bigip-lease.ts';
import type { SubnetPath } from '../../../core/traffic/paths/paths.ts';
import type { Pool } from '../../../core/traffic/pools/pools.ts';
import { findNextHopSource } from '../../../core/traffic/routing/next-hops.ts';
import { isReached } from '../../../core/traffic/routing/reachability.ts';
import type { Traffic } from '../../../core/traffic/traffic.ts';
import { formatSubnet } from '../../../util/net/address.ts';
import type { CheckContext } from './check-context.ts';
import { arePoolsKnown } from './impact.ts';

export type ClusterEvidence = Pick<CheckContext, 'trafficByBigip' | 'observed' | 'isSiteDerived'>;

/** Returns whether nothing ties the BIG-IPs to this cluster: neither a pool, nor a resource for CIS, nor the routes or tunnel that a site file asks for. */
export function mayBeWrongCluster(input: ClusterEvidence): boolean {
  const { length } = listBigipsWithoutPools(input);
  if (length === 0 || length < input.trafficByBigip.size) return false;
  if (input.trafficByBigip.values().some(awaitsPublications)) return false;
  return input.isSiteDerived === true || !input.trafficByBigip.values().some(matchesCluster);
}

/** Returns whether neither a pool nor the routes or tunnel lead to this cluster, so that replies to pings may come from another one. */
export function mayRepliesBeForeign({ trafficByBigip, observed }: ClusterEvidence): boolean {
  return mayBeWrongCluster({ trafficByBigip, observed, isSiteDerived: false });
}

/** Returns whether the cluster has resources for CIS, and a CIS that names the BIG-IP. Their causes then explain the lack of pools. */
function awaitsPublications({ cluster, bigip, device, publications }: Traffic): boolean {
  if (publications.length === 0) return false;
  return cluster.state.cisDeployments?.some((cis) => doesCisTarget(cis, bigip, device)) ?? false;
}

/** Lists the BIG-IPs whose pools were read, and of which none belongs to this cluster. */
export function listBigipsWithoutPools({
  trafficByBigip,
  observed,
}: Pick<ClusterEvidence, 'trafficByBigip' | 'observed'>): string[] {
  const isOurs = ({ owner, clusterMembers }: Pool) => owner === 'ours' || clusterMembers.length > 0;
  return [...trafficByBigip]
    .filter(([name, { pools }]) => arePoolsKnown(name, observed) && !pools.some(isOurs))
    .map(([name]) => name);
}

/** Returns whether a BIG-IP is set up for most of the cluster's nodes. A few nodes of another cluster could match by coincidence. */
function matchesCluster(traffic: Traffic): boolean {
  const { bigip, device, cluster, paths } = traffic;
  // Some releases of CIS write no FDB record before a Service is published, so the BIG-IP's own lease stands in for the paths.
  const hasJoinedOverlay =
    device.tunnel !== null && cluster.allLeases.some((lease) => isBigipLease(lease, bigip));
  const gatewayByRoute = new Map(device.routes.map(({ path, gateway }) => [path, gateway]));

  // With leases in etcd, the Kubernetes context may be wrong although the leases are right.
  const knownPaths = paths.filter(
    ({ node }) => cluster.state.nodes.state !== 'read' || cluster.hasNode(node),
  );
  if (hasJoinedOverlay) return knownPaths.length > paths.length / 2;

  // `isReached` alone also accepts a route of this site whose gateway is unknown, which is how another cluster's routes look.
  const findSource = (path: SubnetPath) => {
    if (path.usesTunnel) return 'node';
    const target = gatewayByRoute.get(path.viaObjects[0] ?? '') ?? null;
    const route = { network: formatSubnet(path.subnet), target };
    return findNextHopSource(route, path.lease, { bigip, site: cluster.site });
  };
  const matches = knownPaths.filter((path) => isReached(path) && findSource(path) !== null);
  const mismatches = paths.filter((path) => path.viaObjects.length > 0 && !findSource(path));
  // A route that follows `gateways` fits any cluster, so it cannot outweigh a route that contradicts this one.
  const identified = matches.filter((path) => findSource(path) !== 'gateways');
  return matches.length > paths.length / 2 && identified.length >= mismatches.length;
}
