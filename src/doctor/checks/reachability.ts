/** Reports the nodes that a BIG-IP does not reach. The suggested fix depends on who maintains the routes. */

import type { Lease } from '../../flannel/lease.ts';
import { filterPodLeases } from '../../leases/bigip-lease.ts';
import { storesSubnetsInKubernetes } from '../../leases/leases.ts';
import { isDefaultRoute, parseBigipSubnet } from '../../model/bigip/addresses.ts';
import { type DeviceState, listRoutingProtocols } from '../../model/bigip/device-state.ts';
import { getObjectName } from '../../model/bigip/full-paths.ts';
import type { StaticRoute } from '../../model/bigip/objects.ts';
import type { DeviceChange } from '../../model/change.ts';
import { findByFamily, sameSubnet } from '../../net/address.ts';
import { describeMissingObject } from '../../plan/bigip/path-wording.ts';
import { recommendCisRestart, recommendCisStart } from '../../plan/nodes/cis.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import type { BigIp } from '../../site/site.ts';
import { selectsCluster } from '../../site/site.ts';
import { suggestSiteEdit } from '../../site/snippets.ts';
import { isMarkedDown } from '../../traffic/member-state.ts';
import type { SubnetPath } from '../../traffic/paths.ts';
import { isReached } from '../../traffic/reachability.ts';
import { groupBy } from '../../util/group-by.ts';
import { truncatedList } from '../../util/wording.ts';
import type { CheckContext, CheckContextWithLeases, CheckDetails, CheckId } from '../check.ts';
import { describeRouteTakeover, suggestOwnerFix } from '../paths/owner-fixes.ts';
import type { PathAnalysis } from '../paths/path-analysis.ts';
import {
  findSharedNonFlannelTunnel,
  formatPathDestinations,
  isPathToRunningNode,
  listPathNodes,
} from '../paths/pod-paths.ts';
import { formatExpectedAndFound, suggestApply } from '../remediation.ts';
import { CHECK_ID_BY_RESOURCE_KIND, listDriftChanges } from './drift.ts';

const RUN_WATCH_ADVICE =
  'Run `flannel-bigip watch` as a service to update the ARP entries automatically. A node gets a new VTEP MAC at each reboot.';

const OTHER_TUNNEL_ADVICE =
  'Check that the tunnel has an FDB record for each node, that this version of the CNI plugin supports the tunnel, and that the nodes send their replies through it.\nTo replace the tunnel with static routes,';

/** Holds the plural wording for each kind of missing object, for messages about several nodes. */
const MISSING_OBJECT_NAMES: Readonly<Record<string, string>> = {
  route: 'correct routes to these subnets',
  'fdb-record': 'the FDB records of these nodes',
  'arp-entry': 'ARP entries for these subnets',
};

/**
 * A failure of these checks explains missing FDB records and ARP entries. CIS derives both from the Nodes, and writes no ARP entry while
 * any Node is missing its annotations.
 */
const MISSING_ENTRY_CAUSES = [
  'linux-node',
  'nodes-lease',
  'nodes-annotations',
  'nodes-cis',
] as const;

/**
 * Reports the paths that lose packets, with one result for each kind of object that is missing.
 *
 * @param explainedPaths the missing paths that another failure has already reported
 */
export function checkNodeReachability(
  analysis: PathAnalysis,
  explainedPaths: ReadonlySet<SubnetPath>,
  context: CheckContextWithLeases,
): void {
  const { bigip, paths, missingPaths, restoredByApply } = analysis;
  const { site, leases, results } = context;
  const { name } = bigip;

  const tracedLeases = new Set(paths.map(({ lease }) => lease));
  const nodesInOtherFamily = filterPodLeases(leases, site).filter(
    (lease) =>
      isPathToRunningNode({ lease }) && lease.subnets.length > 0 && !tracedLeases.has(lease),
  );
  if (nodesInOtherFamily.length > 0) {
    results.fail('bigip-routes', describeMissingAddressFamily(name, nodesInOtherFamily));
  }

  const unreportedPaths = missingPaths.filter((path) => !explainedPaths.has(path));
  for (const [id, checkPaths] of groupBy(unreportedPaths, selectCheckForPath)) {
    for (const [isRestored, lostPaths] of groupBy(checkPaths, (path) =>
      restoredByApply.has(path),
    )) {
      const details = {
        ...describeUnreachablePods(lostPaths, analysis),
        ...suggestFixForUnreachablePods(id, lostPaths, isRestored, analysis, context),
      };
      if (!isRestored && lostPaths.every(({ missing }) => missing?.reason === 'no-pod-entry')) {
        results.warn(id, { ...details, traffic: undefined });
      } else {
        results.fail(id, details, findCauseOfMissingTunnelObjects(bigip, isRestored, context));
      }
    }
  }
  reportReachablePodsWithoutFdbOrArp(analysis, context);
  reportRoutesThroughOtherNode(analysis, context);
}

/** Reports routes that work only because another node forwards their packets. A reboot of that node would cut off the pods. */
function reportRoutesThroughOtherNode(
  analysis: PathAnalysis,
  context: CheckContextWithLeases,
): void {
  const { bigip, paths } = analysis;
  const detours = paths.filter(
    ({ carriesPackets, missing, widerRoute }) =>
      carriesPackets && missing?.reason === 'via-other-node' && !widerRoute,
  );
  if (detours.length === 0) return;

  context.results.fail('bigip-routes', {
    message: `${bigip.name} reaches the pods on ${formatPathDestinations(detours)} only through another node, so a reboot of that node would cut them off. It is missing ${describeMissingObjects(detours)}.`,
    subjects: [bigip.name],
    traffic: { state: 'at-risk' },
    ...suggestFixForUnreachablePods('bigip-routes', detours, true, analysis, context),
  });
}

function selectCheckForPath({ missing }: SubnetPath): CheckId {
  return CHECK_ID_BY_RESOURCE_KIND[missing?.target ?? 'route'] ?? 'bigip-routes';
}

/** Finds an earlier failed check that explains missing FDB records, ARP entries or routes of a tunnel. In static-routes mode there is none. */
function findCauseOfMissingTunnelObjects(
  { name, mode }: BigIp,
  isRestoredByApply: boolean,
  { results }: CheckContext,
): CheckId | undefined {
  if (mode !== 'vxlan') return undefined;
  const tunnelFailure = results.findPacketLossCause(name, [], ['bigip-tunnel', 'bigip-self-ip']);
  if (isRestoredByApply) return tunnelFailure;

  // `etcd-config` explains missing FDB records or ARP entries only if its failure loses packets now. A too wide allocation range does not.
  const configFailure = results.findPacketLossCause(name, [], ['etcd-config']);
  return configFailure ?? results.findFailure(MISSING_ENTRY_CAUSES) ?? tunnelFailure;
}

function describeUnreachablePods(
  lostPaths: readonly SubnetPath[],
  analysis: PathAnalysis,
): CheckDetails {
  const bigipName = analysis.bigip.name;
  const untestedRoutes = lostPaths.map(createUntestedFallbackPathLookup(analysis));
  if (!untestedRoutes.includes(null)) {
    return {
      message: `${bigipName} has no verified path to the pods on ${formatPathDestinations(lostPaths)}. It may reach them through ${untestedRoutes[0]}, but no health monitor or ping has tested that path. Test it before you change any route.`,
      subjects: [bigipName],
      traffic: { state: 'unverified', nodes: listPathNodes(lostPaths) },
    };
  }

  const scope = lostPaths.every(({ reaches }) => reaches === 'some')
    ? 'some pods on'
    : 'the pods on';
  const tunnel = findCniTunnel(lostPaths, analysis);
  const explanation = tunnel
    ? `. It sends their packets into the tunnel ${tunnel}, and gets no replies`
    : `, because it is missing ${describeMissingObjects(lostPaths)}`;
  return {
    message: `${bigipName} cannot reach ${scope} ${formatPathDestinations(lostPaths)}${explanation}.`,
    subjects: [bigipName],
    traffic: { state: 'lost', nodes: listPathNodes(lostPaths) },
  };
}

/**
 * Returns the CNI plugin's own tunnel, if all the paths enter it. Returns null in VXLAN mode, where any tunnel but flannel's is a
 * misconfiguration.
 */
function findCniTunnel(
  paths: readonly SubnetPath[],
  { bigip, device }: PathAnalysis,
): string | null {
  return bigip.mode === 'static-routes' ? findSharedNonFlannelTunnel(paths, device) : null;
}

/**
 * Creates a function that names a tunnel, routing protocol or less specific route that may reach a subnet without a route of its own. The
 * function returns null if there is none, or if a ping or monitor has already tested the subnet.
 */
function createUntestedFallbackPathLookup(
  analysis: PathAnalysis,
): (path: SubnetPath) => string | null {
  const { bigip, device, traffic } = analysis;
  const routeByPath = new Map(device.routes.map((route) => [route.path, route]));
  const protocols = listRoutingProtocols(device, resolveDeviceNames(bigip).routeDomain) ?? [];

  const isTested = ({ node, members }: SubnetPath) => {
    const { proof = null, unansweredPing = null } = traffic.nodes.get(node)?.evidence ?? {};
    return members.some(isMarkedDown) || proof !== null || unansweredPing !== null;
  };
  const protocolNames = protocols.length > 0 ? protocols.join(' or ') : null;

  return (path) => {
    const { viaObjects, missing, usesTunnel } = path;
    if (isTested(path) || usesTunnel || missing?.target !== 'route') return null;

    const tunnel = findCniTunnel([path], analysis);
    if (tunnel) return `the tunnel ${tunnel}`;

    const route = routeByPath.get(viaObjects[0] ?? '');
    if (route && !isDefaultRoute(route.network)) {
      return isLessSpecificRouteViaRouter(route, path) ? `the route to ${route.network}` : null;
    }
    return protocolNames;
  };
}

function isLessSpecificRouteViaRouter(
  { network, gateway }: StaticRoute,
  { subnet, missing }: SubnetPath,
): boolean {
  const isWider = (parseBigipSubnet(network)?.length ?? subnet.length) < subnet.length;
  return isWider && gateway !== null && missing?.reason !== 'via-other-node';
}

function describeMissingObjects(paths: readonly SubnetPath[]): string {
  const [example = '', ...otherObjects] = new Set(paths.map(describeMissingObject));
  if (otherObjects.length === 0) return example;
  const haveNoRoute = paths.every(
    ({ missing, viaObjects }) => missing?.target === 'route' && viaObjects.length === 0,
  );
  if (haveNoRoute) return 'routes to these subnets';

  const target = paths[0]?.missing?.target ?? 'route';
  return `${MISSING_OBJECT_NAMES[target] ?? 'several objects'}, for example ${example}`;
}

function suggestFixForUnreachablePods(
  id: CheckId,
  lostPaths: readonly SubnetPath[],
  isRestoredByApply: boolean,
  analysis: PathAnalysis,
  context: CheckContextWithLeases,
): Partial<CheckDetails> {
  const { bigip, device, plan, owner } = analysis;
  // Without a site file, assume that the user wants to keep the CNI plugin's tunnel, and offer static routes only as an alternative.
  if (context.isSiteDerived && findCniTunnel(lostPaths, analysis)) {
    return { advice: `${OTHER_TUNNEL_ADVICE} ${describeRouteTakeover('unknown', context)}` };
  }
  if (bigip.mode === 'static-routes' && owner !== 'flannel-bigip') {
    return suggestOwnerFix(owner, bigip, lostPaths, analysis.traffic, context);
  }

  if (isRestoredByApply) {
    const usedObjects = new Set(lostPaths.flatMap(({ viaObjects }) => viaObjects));
    const changes = listDriftChanges(plan);
    const update = changes.find(
      ({ action, target, object }) =>
        action === 'update' &&
        CHECK_ID_BY_RESOURCE_KIND[target] === id &&
        (usedObjects.has(object) || target === 'fdb-record'),
    );
    return {
      ...(update
        ? formatExpectedAndFound(update.fields)
        : buildExpectedRouteDetails(lostPaths, changes)),
      advice: id === 'bigip-arp' && update ? RUN_WATCH_ADVICE : undefined,
      ...suggestApply(plan, context.results),
    };
  }

  const leftoverWarning = plan.findings.find(({ rule }) => rule === 'other-mode-left');
  return leftoverWarning
    ? { advice: leftoverWarning.fix?.toString() }
    : suggestCisFix(id, bigip, device, context);
}

/** Returns the `expected` value of a check: the route that `apply` would create for the first of the paths. */
function buildExpectedRouteDetails(
  [path]: readonly SubnetPath[],
  changes: readonly DeviceChange[],
): Partial<CheckDetails> {
  if (path?.missing?.target !== 'route') return {};
  const creation = changes.find(({ action, target, after }) => {
    if (action !== 'create' || target !== 'route') return false;
    const network = parseBigipSubnet(String(after?.['network']));
    return network !== null && sameSubnet(network, path.subnet);
  });
  return creation ? { expected: formatExpectedAndFound(creation.fields).expected } : {};
}

/** Warns about pods that are shown to be reachable through the tunnel, although an FDB record or ARP entry seems to be missing. */
function reportReachablePodsWithoutFdbOrArp(
  { bigip: { name }, paths }: PathAnalysis,
  { results }: CheckContext,
): void {
  const unexplainedPaths = paths.filter(
    (path) => path.carriesPackets && path.usesTunnel && !isReached(path),
  );
  for (const [id, checkPaths] of groupBy(unexplainedPaths, selectCheckForPath)) {
    results.warn(id, {
      message: `${name} reaches the pods on ${formatPathDestinations(checkPaths)}, although it is missing ${describeMissingObjects(checkPaths)}. The BIG-IP may have learned the addresses from incoming traffic.`,
      subjects: [name],
    });
  }
}

/** Describes nodes whose pods use only an address family in which the BIG-IP has no self IP. */
function describeMissingAddressFamily(bigipName: string, nodes: readonly Lease[]): CheckDetails {
  const family = findByFamily(6, nodes[0]?.subnets ?? []) ? 'IPv6' : 'IPv4';
  const nodeNames = truncatedList(nodes.map(({ name }) => name));
  return {
    message: `${bigipName} cannot reach the pods on ${nodeNames}. The pods use ${family}, but the site file has no ${family} address for ${bigipName}.`,
    subjects: [bigipName],
    traffic: { state: 'lost', nodes: nodes.map(({ name }) => name) },
    advice: `Add the BIG-IP's ${family} self IP in the node network to the site file.`,
  };
}

/**
 * Returns true if flannel uses etcd and flannel-bigip has no access to Kubernetes. It can then
 * neither verify nor update flannel's annotations on the Nodes.
 */
function areAnnotationsUnmanaged({ site, observed }: CheckContextWithLeases): boolean {
  const hasKubeconfig = selectsCluster(site.kubernetes);
  return !storesSubnetsInKubernetes(site) && !hasKubeconfig && observed.nodes.state !== 'read';
}

/** Suggests how to make CIS write missing FDB records or ARP entries. The result is empty if CIS does not manage the tunnel. */
function suggestCisFix(
  id: CheckId,
  bigip: BigIp,
  device: DeviceState,
  context: CheckContextWithLeases,
): Pick<CheckDetails, 'remediation' | 'advice'> {
  if (bigip.mode !== 'vxlan' || !bigip.cis) return {};

  const { name } = bigip;
  const isNewTunnel = device.fdb.length === 0;
  const alternative = isNewTunnel
    ? `CIS creates FDB records only after it is running for this BIG-IP and exposes a Service. If you do not use CIS, let flannel-bigip create them. ${suggestSiteEdit({ cis: false }, name)} Then run \`${context.results.formatCommand('apply')}\`.`
    : `To avoid per-pod ARP entries, set podRoutes: true for ${name} in the site file and run \`flannel-bigip watch\`.`;

  const isWrittenByCis = id === 'bigip-fdb' || id === 'bigip-arp';
  if (isWrittenByCis && areAnnotationsUnmanaged(context)) {
    const advice = `The likely cause is stale or missing flannel annotations on the Nodes, from which CIS writes FDB records and ARP entries. The annotations are not managed because the site file has no kubeconfig. Set kubernetes.kubeconfig in the site file, then run \`${context.results.formatCommand('apply')}\`.`;
    return { advice: isNewTunnel ? `${advice}\n${alternative}` : advice };
  }

  const tunnel = device.tunnel?.path ?? '';
  const hasCisWritten =
    !isNewTunnel || device.arp.some(({ path }) => getObjectName(path).startsWith('k8s-'));
  const startAdvice = hasCisWritten ? null : recommendCisStart(tunnel, context);
  if (startAdvice !== null) return { advice: `${startAdvice}\n${alternative}` };

  const { remediation, advice } = recommendCisRestart(tunnel, context);
  return { remediation, advice: [advice, alternative].filter(Boolean).join('\n') };
}
