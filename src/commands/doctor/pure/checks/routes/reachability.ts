/** Reports the nodes that a BIG-IP does not reach. The suggested fix depends on who maintains the routes. */

import type { Lease } from '../../../../../core/flannel/lease.ts';
import { filterPodLeases } from '../../../../../core/leases/bigip-lease.ts';
import { advise, citeCommand, ifSiteFile } from '../../../../../core/model/advice.ts';
import { parseBigipSubnet } from '../../../../../core/model/bigip/addresses.ts';
import { listsArpEntries } from '../../../../../core/model/bigip/device-state.ts';
import type { DeviceChange } from '../../../../../core/model/change.ts';
import {
  describeLostPodEntries,
  describeMissingObject,
} from '../../../../../core/plan/bigip/path-wording.ts';
import { canRunWatch } from '../../../../../core/site/site.ts';
import type { SubnetPath } from '../../../../../core/traffic/paths/paths.ts';
import { isInMaintenance } from '../../../../../core/traffic/paths/paths.ts';
import {
  createUntestedCarrierLookup,
  findCniTunnel,
  type UntestedCarrier,
} from '../../../../../core/traffic/paths/untested-paths.ts';
import { isReached } from '../../../../../core/traffic/routing/reachability.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import { groupBy } from '../../../../../util/group-by.ts';
import { findByFamily, sameSubnet } from '../../../../../util/net/address.ts';
import { capitalizeSentence, truncatedList } from '../../../../../util/wording.ts';
import { findArpEntryFault } from '../../causes/pod-arp-entry.ts';
import type { CheckId } from '../../check.ts';
import type { CheckContext, CheckContextWithLeases } from '../../check-context.ts';
import type { CheckDetails } from '../../findings.ts';
import {
  BREAKS_LATER,
  BREAKS_NOTHING,
  breaksPathsTo,
  type Cause,
  failureOf,
  type ProblemDetails,
  packetLossOn,
  type Report,
} from '../../findings.ts';
import { suggestCisFix } from '../../fixes/cis-entries.ts';
import { listNodesWithMembers } from '../../fixes/cis-restart.ts';
import { formatExpectedAndFound, suggestApply } from '../../fixes/remediation.ts';
import { offerRouteTakeover, suggestOwnerFix } from '../../paths/owner-fixes.ts';
import type { PathAnalysis } from '../../paths/path-analysis.ts';
import {
  formatPathDestinations,
  isPathToRunningNode,
  listPathNodes,
} from '../../paths/pod-paths.ts';
import { describeWrongGateway } from '../../paths/wrong-gateway.ts';
import { CHECK_ID_BY_RESOURCE_KIND, listDriftChanges } from '../bigip/drift.ts';
import { describeLearnedRoutes } from './learned-routes.ts';

const RUN_WATCH_ADVICE = advise`Run ${citeCommand('watch')} as a service to update the ARP entries automatically. A node gets a new VTEP MAC at each reboot.`;

const OTHER_TUNNEL_ADVICE =
  'Check that the tunnel has an FDB record for each node, that this version of the CNI plugin supports the tunnel, and that the nodes send their replies through it.';

/** Holds the plural wording for each kind of missing object, for messages about several nodes. */
const MISSING_OBJECT_NAMES: Readonly<Record<string, string>> = {
  route: 'correct routes to these subnets',
  'fdb-record': 'the FDB records of these nodes',
  'arp-entry': 'ARP entries for these subnets',
};

/**
 * A failure of these checks explains missing FDB records and ARP entries. CIS derives both from the Nodes, and writes no ARP entry while
 * a Node with a pool member is missing its annotations.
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
  const { bigip, paths, missingPaths, restoredByApply, traffic } = analysis;
  const { site, leases, report } = context;
  const { name } = bigip;

  const tracedObjects = new Set(paths.map(({ lease }) => lease.object));
  const nodesInOtherFamily = filterPodLeases(leases, site).filter(
    (lease) =>
      isPathToRunningNode({ lease }) &&
      lease.subnets.length > 0 &&
      !tracedObjects.has(lease.object),
  );
  if (nodesInOtherFamily.length > 0) {
    report.problem('bigip-routes', describeMissingAddressFamily(name, nodesInOtherFamily));
  }

  const unreportedPaths = missingPaths.filter((path) => !explainedPaths.has(path));
  for (const [id, checkPaths] of groupBy(unreportedPaths, selectCheckForPath)) {
    for (const [isRestored, lostPaths] of groupBy(checkPaths, (path) =>
      restoredByApply.has(path),
    )) {
      const details = describeLearnedRoutes(lostPaths, analysis) ?? {
        ...describeUnreachablePods(lostPaths, analysis),
        ...suggestFixForUnreachablePods(id, lostPaths, isRestored, analysis, context),
      };
      if (!isRestored && lostPaths.every(({ missing }) => missing?.reason === 'no-pod-entry')) {
        report.problem(id, { ...details, impact: BREAKS_NOTHING });
      } else {
        report.problem(id, {
          ...details,
          causedBy: listCausesOfMissingTunnelObjects(id, lostPaths, traffic, isRestored),
        });
      }
    }
  }
  reportArpEntriesOfRequestedPods(traffic, context);
  reportNodesInMaintenance(traffic, report);
  reportIdleLeases(traffic, report);
  reportReachablePodsWithoutFdbOrArp(analysis, context);
  reportRoutesThroughOtherNode(analysis, context);
}

/**
 * Reports the missing or stale ARP entry of each pod that the user has named, and that did not reply. The paths cover only the pods that
 * are known to need an entry. The pod's address is among the result's subjects.
 */
function reportArpEntriesOfRequestedPods(traffic: Traffic, context: CheckContextWithLeases): void {
  const { requestedPodIPs = [], observed, report } = context;
  for (const podIP of requestedPodIPs) {
    const isLost = traffic.options.pings?.answers[podIP] === false;
    const fault = isLost ? findArpEntryFault(podIP, traffic, observed) : null;
    if (!fault?.mayBeMember) continue;

    report.problem('bigip-arp', {
      message: fault.message,
      subjects: [traffic.bigip.name, podIP],
      impact: [{ what: 'missing-paths', nodes: [fault.path.node] }],
      causedBy: [
        ...listCausesOfMissingTunnelObjects('bigip-arp', [fault.path], traffic, false),
        // A restart of CIS is not safe while the annotations are unknown.
        failureOf(['nodes-reachable']),
      ],
      ...suggestCisFix('bigip-arp', [fault.path], traffic, context),
    });
  }
}

function reportNodesInMaintenance({ bigip, nodes }: Traffic, report: Report): void {
  const names = [...nodes.values()].filter(isInMaintenance).map(({ node }) => node);
  if (names.length === 0) return;
  const message = `${bigip.name} needs no path to ${truncatedList(names)}, which ${names.length === 1 ? 'is NotReady and has' : 'are NotReady and have'} no ready pool member`;
  report.skip('bigip-routes', { message, subjects: [bigip.name], isAside: true });
}

function reportIdleLeases({ bigip, nodes }: Traffic, report: Report): void {
  const names = [...nodes.values()]
    .filter((node) => node.isIdleLease && !isInMaintenance(node))
    .map(({ node }) => node);
  if (names.length === 0) return;
  const message = `${bigip.name} needs no path to ${truncatedList(names)}, which ${names.length === 1 ? 'has' : 'have'} no Ready Node and no pool member`;
  report.skip('bigip-routes', { message, subjects: [bigip.name], isAside: true });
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

  context.report.problem('bigip-routes', {
    message: `${bigip.name} reaches the pods on ${formatPathDestinations(detours)} only through another node, so a reboot of that node would cut them off. ${capitalizeSentence(describeFault(detours, analysis.traffic))}.`,
    subjects: [bigip.name],
    impact: BREAKS_LATER,
    ...suggestFixForUnreachablePods('bigip-routes', detours, true, analysis, context),
  });
}

function selectCheckForPath({ missing }: SubnetPath): CheckId {
  return CHECK_ID_BY_RESOURCE_KIND[missing?.target ?? 'route'] ?? 'bigip-routes';
}

/** Lists the failures that would explain missing FDB records, ARP entries or routes of a tunnel. In static-routes mode there are none. */
function listCausesOfMissingTunnelObjects(
  id: CheckId,
  lostPaths: readonly SubnetPath[],
  traffic: Traffic,
  isRestoredByApply: boolean,
): Cause[] {
  const { name, mode } = traffic.bigip;
  if (mode !== 'vxlan') return [];
  const tunnelFailure = packetLossOn(name, [], ['bigip-tunnel', 'bigip-self-ip']);
  if (isRestoredByApply) return [tunnelFailure];

  const nodeCauses =
    id === 'bigip-arp'
      ? listNodeFailuresThatStopArp(lostPaths, traffic)
      : [failureOf(MISSING_ENTRY_CAUSES)];
  // `etcd-config` explains missing FDB records or ARP entries only if its failure loses packets now. A too wide allocation range does not.
  return [packetLossOn(name, [], ['etcd-config']), ...nodeCauses, tunnelFailure];
}

/** A Node without a pool member, such as a master or a new node, does not keep CIS from writing the ARP entries of other nodes' pods. */
function listNodeFailuresThatStopArp(lostPaths: readonly SubnetPath[], traffic: Traffic): Cause[] {
  const { bigip, cluster, clusterMembers } = traffic;
  const areNodesKnown = clusterMembers.every(({ node }) => node !== null && cluster.hasNode(node));
  if (!areNodesKnown) return [failureOf(MISSING_ENTRY_CAUSES)];

  const nodeNames = listNodesWithMembers(traffic, listPathNodes(lostPaths)).map(({ name }) => name);
  return [
    failureOf(['linux-node']),
    ...[bigip.name, ...nodeNames].map((name) =>
      failureOf(['nodes-lease', 'nodes-annotations'], name),
    ),
    failureOf(['nodes-cis']),
  ];
}

function describeUnreachablePods(
  lostPaths: readonly SubnetPath[],
  analysis: PathAnalysis,
): ProblemDetails {
  const bigipName = analysis.bigip.name;
  const untestedRoutes = lostPaths.map(createUntestedCarrierLookup(analysis.traffic));
  const [carrier] = untestedRoutes;
  if (carrier && !untestedRoutes.includes(null)) {
    return {
      message: `${bigipName} has no verified path to the pods on ${formatPathDestinations(lostPaths)}. It may reach them through ${describeCarrier(carrier)}, but no health monitor or ping has tested that path. Test it before you change any route.`,
      subjects: [bigipName],
      impact: [{ what: 'suspected-paths', nodes: listPathNodes(lostPaths) }],
    };
  }

  const scope = lostPaths.every(({ reaches }) => reaches === 'some')
    ? 'some pods on'
    : 'the pods on';
  const tunnel = findCniTunnel(lostPaths, analysis.traffic);
  const explanation = tunnel
    ? `. It sends their packets into the tunnel ${tunnel}, and gets no replies`
    : `, because ${describeFault(lostPaths, analysis.traffic)}`;
  const mayEntriesExist =
    lostPaths[0]?.missing?.target === 'arp-entry' && !listsArpEntries(analysis.device);
  const doubt = mayEntriesExist
    ? ' BIG-IP 13.1 and earlier list no ARP entries, so they may exist.'
    : '';
  return {
    message: `${bigipName} cannot reach ${scope} ${formatPathDestinations(lostPaths)}${explanation}.${doubt}`,
    subjects: [bigipName],
    impact: [{ what: 'missing-paths', nodes: listPathNodes(lostPaths) }],
  };
}

function describeCarrier(carrier: UntestedCarrier): string {
  if (carrier.kind === 'tunnel') return `the tunnel ${carrier.path}`;
  return carrier.kind === 'route'
    ? `the route to ${carrier.network}`
    : carrier.protocols.join(' or ');
}

/** Says in a clause what is wrong with the paths. A route that exists is not called missing. */
export function describeFault(paths: readonly SubnetPath[], traffic: Traffic): string {
  const [first] = paths;
  const wrongGateway = first && describeWrongGateway(first, traffic);
  if (!wrongGateway) return `it is missing ${describeMissingObjects(paths)}`;
  return paths.length === 1
    ? wrongGateway
    : `it has no correct routes to these subnets. For example, ${wrongGateway}`;
}

function describeMissingObjects(paths: readonly SubnetPath[]): string {
  const [example = '', ...otherObjects] = new Set(paths.map(describeMissingObject));
  if (otherObjects.length === 0) return example;
  const haveNoRoute = paths.every(
    ({ missing, viaObjects }) => missing?.target === 'route' && viaObjects.length === 0,
  );
  if (haveNoRoute) return 'routes to these subnets';

  const cutOffPods = paths.map(({ missing }) =>
    missing?.reason === 'lost-pod-entries' ? missing.pods : [],
  );
  if (cutOffPods.every((pods) => pods.length > 0)) return describeLostPodEntries(cutOffPods.flat());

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
  const { bigip, plan, owner } = analysis;
  // Without a site file, the CNI plugin's tunnel is the design. Static routes are an alternative only if the tunnel carries nothing.
  if (context.isSiteDerived && findCniTunnel(lostPaths, analysis.traffic)) {
    if (analysis.paths.some(({ carriesPackets }) => carriesPackets))
      return { advice: OTHER_TUNNEL_ADVICE };
    return {
      advice: advise`${OTHER_TUNNEL_ADVICE}\n${offerRouteTakeover('unknown', context)}`,
    };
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
      advice:
        id === 'bigip-arp' && update && canRunWatch(context.site) ? RUN_WATCH_ADVICE : undefined,
      ...suggestApply(plan),
    };
  }

  const leftoverWarning = plan.findings.find(({ rule }) => rule === 'other-mode-left');
  return leftoverWarning
    ? { advice: leftoverWarning.fix }
    : suggestCisFix(id, lostPaths, analysis.traffic, context);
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
  { report }: CheckContext,
): void {
  const unexplainedPaths = paths.filter(
    (path) => path.carriesPackets && path.usesTunnel && !isReached(path),
  );
  for (const [id, checkPaths] of groupBy(unexplainedPaths, selectCheckForPath)) {
    report.warn(id, {
      message: `${name} reaches the pods on ${formatPathDestinations(checkPaths)}, although it is missing ${describeMissingObjects(checkPaths)}. The BIG-IP may have learned the addresses from incoming traffic.`,
      subjects: [name],
    });
  }
}

/** Describes nodes whose pods use only an address family in which the BIG-IP has no self IP. */
function describeMissingAddressFamily(bigipName: string, nodes: readonly Lease[]): ProblemDetails {
  const family = findByFamily(6, nodes[0]?.subnets ?? []) ? 'IPv6' : 'IPv4';
  const nodeNames = truncatedList(nodes.map(({ name }) => name));
  return {
    message: `${bigipName} cannot reach the pods on ${nodeNames}. The pods use ${family}, but no ${family} self IP of ${bigipName} is known to face the nodes.`,
    subjects: [bigipName],
    impact: breaksPathsTo(nodes.map(({ name }) => name)),
    advice: ifSiteFile(
      `Add the BIG-IP's ${family} self IP in the node network to the site file.`,
      `Give the BIG-IP an ${family} self IP in the node network.`,
    ),
  };
}
