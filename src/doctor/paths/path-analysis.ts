/** Compares a BIG-IP's planned changes with its paths to pods, so that `doctor` can tell drift that loses packets from harmless drift. */

import type { DeviceChange, Plan } from '../../model/change.ts';
import { type Finding, isBlocking } from '../../model/finding.ts';
import { formatSubnet } from '../../net/address.ts';
import type { ProvenPaths } from '../../plan/bigip/proven-paths.ts';
import { isReached, traceReachability } from '../../plan/bigip/reachability.ts';
import { simulateChanges } from '../../plan/bigip/simulate.ts';
import { listCisDeploymentsUsingTunnel } from '../../plan/nodes/cis.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import type { BigIp } from '../../site/site.ts';
import { formatRouteNetwork } from '../../traffic/site-objects.ts';
import { groupBy } from '../../util/group-by.ts';
import type { CheckContext } from '../check.ts';
import { findPathOwner, type PathOwner } from './path-owner.ts';
import { type BigipPaths, isPathToRunningNode, type PodPath } from './pod-paths.ts';

export interface PathAnalysis extends BigipPaths {
  readonly bigip: BigIp;
  /** The changes that `apply` would make on this BIG-IP, with its errors and warnings. */
  readonly plan: Plan;
  readonly owner: PathOwner;
  /** The paths that lose packets. */
  readonly missingPaths: readonly PodPath[];
  /** The missing paths that `apply` would restore. */
  readonly restoredByApply: ReadonlySet<PodPath>;
  /** True if a monitor, a ping or client traffic has passed through the tunnel. */
  readonly isTunnelVerified: boolean;
  /** True if the site file or a CIS Deployment says that CIS writes the FDB records and ARP entries of the tunnel. */
  readonly doesCisWriteFdbAndArp: boolean;
}

/** Passed when simulating the state after `apply`. Today's monitor results say nothing about that state, so only the new configuration counts. */
const NO_PROVEN_PATHS: ProvenPaths = { widerRoutes: new Map(), protocolsBySubnet: new Map() };

export function analyzePaths(
  bigip: BigIp,
  bigipPaths: BigipPaths,
  plan: Plan,
  context: CheckContext,
): PathAnalysis {
  const { device, paths } = bigipPaths;
  const candidates = paths.filter(({ state }) => state === 'missing');
  const changes = plan.changes as readonly DeviceChange[];
  const leases = [...new Set(paths.map(({ lease }) => lease))];
  const subnets = candidates.map(({ lease, subnet }) => ({ lease, subnet }));
  const tracesAfter =
    candidates.length > 0 && changes.length > 0
      ? traceReachability(
          leases,
          simulateChanges(device, changes),
          bigip,
          context.site,
          subnets,
          NO_PROVEN_PATHS,
        )
      : [];
  const restoredByApply = new Set(
    candidates.filter((_, index) => tracesAfter[index] && isReached(tracesAfter[index])),
  );
  const deployments = typeof context.cisCalls === 'string' ? [] : context.cisCalls;
  const tunnelDeployments = device.tunnel
    ? listCisDeploymentsUsingTunnel(device.tunnel.path, deployments)
    : [];

  return {
    ...bigipPaths,
    bigip,
    plan,
    owner: findPathOwner(bigip, bigipPaths, context),
    missingPaths: candidates.filter(
      (path) => isPathToRunningNode(path) || restoredByApply.has(path),
    ),
    restoredByApply,
    doesCisWriteFdbAndArp: bigip.mode === 'vxlan' && (bigip.cis || tunnelDeployments.length > 0),
    isTunnelVerified: paths.some(({ state, usesTunnel }) => state === 'verified' && usesTunnel),
  };
}

/**
 * Creates a function that lists the broken paths that an error or warning from `plan` explains. If it names a node, subnet or object, these
 * are the paths that involve it. Otherwise, they are all broken paths that `apply` would not restore.
 */
export function createLookupOfPathsBrokenByFinding({
  bigip,
  paths,
  missingPaths,
  restoredByApply,
}: PathAnalysis): (finding: Finding) => readonly PodPath[] {
  const { routeDomain } = resolveDeviceNames(bigip);
  const listNames = ({ lease, subnet, viaObjects }: PodPath) => [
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
