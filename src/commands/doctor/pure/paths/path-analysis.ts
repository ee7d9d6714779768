/** Compares a BIG-IP's planned changes with its paths to pods, so that `doctor` can tell drift that loses packets from harmless drift. */

import { listCisDeploymentsUsingTunnel } from '../../../../core/cis/known-deployments.ts';
import type { DeviceChange, Plan } from '../../../../core/model/change.ts';
import { type Finding, isBlocking } from '../../../../core/model/finding.ts';
import { listReadItems } from '../../../../core/model/reading.ts';
import { simulateChanges } from '../../../../core/plan/bigip/simulate.ts';
import { resolveDeviceNames } from '../../../../core/site/route-domain.ts';
import type { PathMaintainer } from '../../../../core/traffic/paths/path-maintainer.ts';
import {
  isPathMissing,
  isPathNeeded,
  type SubnetPath,
} from '../../../../core/traffic/paths/paths.ts';
import { PacketTracer } from '../../../../core/traffic/routing/packet-tracer.ts';
import { isReached } from '../../../../core/traffic/routing/reachability.ts';
import { formatRouteNetwork } from '../../../../core/traffic/site-objects.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { groupBy } from '../../../../util/group-by.ts';
import { formatSubnet } from '../../../../util/net/address.ts';
import type { CheckContext } from '../check-context.ts';
import { findPathOwner } from './path-owner.ts';
import { isPathToRunningNode } from './pod-paths.ts';

export interface PathAnalysis extends Pick<Traffic, 'bigip' | 'device' | 'paths'> {
  readonly traffic: Traffic;
  /** The changes that `apply` would make on this BIG-IP, with its errors and warnings. */
  readonly plan: Plan;
  readonly owner: PathMaintainer;
  /** The paths that lose packets, except those to nodes in maintenance and to idle leases. */
  readonly missingPaths: readonly SubnetPath[];
  /** The missing paths that `apply` would restore. */
  readonly restoredByApply: ReadonlySet<SubnetPath>;
  /** True if a monitor, a ping or client traffic has passed through the tunnel. */
  readonly isTunnelVerified: boolean;
  /** True if the site file or a CIS Deployment says that CIS writes the FDB records and ARP entries of the tunnel. */
  readonly doesCisWriteFdbAndArp: boolean;
}

export function analyzePaths(traffic: Traffic, plan: Plan, context: CheckContext): PathAnalysis {
  const { bigip, device, paths } = traffic;
  const candidates = paths.filter(
    (path) => isPathMissing(path) && isPathNeeded(traffic.nodes.get(path.node) ?? path),
  );
  const restoredByApply = selectPathsRestoredByPlan(candidates, traffic, plan);
  const deployments = listReadItems(context.cisDeployments);
  const tunnelDeployments = device.tunnel
    ? listCisDeploymentsUsingTunnel(device.tunnel.path, deployments)
    : [];

  return {
    traffic,
    bigip,
    device,
    paths,
    plan,
    owner: findPathOwner(traffic, context),
    missingPaths: candidates.filter(
      (path) => isPathToRunningNode(path) || restoredByApply.has(path),
    ),
    restoredByApply,
    doesCisWriteFdbAndArp: bigip.mode === 'vxlan' && (bigip.cis || tunnelDeployments.length > 0),
    isTunnelVerified: hasVerifiedTunnel(traffic),
  };
}

export function hasVerifiedTunnel(traffic: Traffic | undefined): boolean {
  return (
    traffic?.paths.some(({ carriesPackets, usesTunnel }) => carriesPackets && usesTunnel) ?? false
  );
}

/** Today's monitor results say nothing about the state after a plan, so only the new configuration counts. */
function selectPathsRestoredByPlan(
  missingPaths: readonly SubnetPath[],
  { bigip, device, cluster, clusterMembers, readyDownPods }: Traffic,
  { changes }: Plan,
): ReadonlySet<SubnetPath> {
  if (missingPaths.length === 0 || changes.length === 0) return new Set();
  const deviceAfter = simulateChanges(
    { ...device, members: clusterMembers },
    changes as readonly DeviceChange[],
  );
  const tracer = new PacketTracer(cluster.leases, deviceAfter, bigip, cluster.site, readyDownPods);
  return new Set(
    missingPaths.filter(({ lease, subnet }) => isReached(tracer.traceSubnet(lease, subnet))),
  );
}

/**
 * Creates a function that lists the broken paths that an error or warning from `diff` explains. If it names a node, subnet or object, these
 * are the paths that involve it. Otherwise, they are all broken paths that `apply` would not restore.
 */
export function createLookupOfPathsBrokenByFinding({
  bigip,
  paths,
  missingPaths,
  restoredByApply,
}: PathAnalysis): (finding: Finding) => readonly SubnetPath[] {
  const { routeDomain } = resolveDeviceNames(bigip);
  const listNames = ({ lease, subnet, viaObjects }: SubnetPath) => [
    lease.object,
    lease.name,
    formatSubnet(subnet),
    formatRouteNetwork(subnet, routeDomain),
    ...viaObjects,
  ];
  const knownNames = new Set(paths.flatMap(listNames));
  const missingByName = groupBy(
    missingPaths.flatMap((path) => [...new Set(listNames(path))].map((name) => ({ name, path }))),
    ({ name }) => name,
  );
  const blockedPaths = missingPaths.filter((path) => !restoredByApply.has(path));

  return (finding) => {
    const { object = '' } = finding;
    if (knownNames.has(object)) return (missingByName.get(object) ?? []).map(({ path }) => path);
    return isBlocking(finding) ? missingPaths : blockedPaths;
  };
}
