/** Describes why `watch` does not correct drift on a BIG-IP, for the log, the status page and `/readyz`. */

import { storesSubnetsInKubernetes } from '../../core/leases/leases.ts';
import { type Advice, advise, citeCommand } from '../../core/model/advice.ts';
import { stripRouteDomain } from '../../core/model/bigip/addresses.ts';
import type { StaticRoute } from '../../core/model/bigip/objects.ts';
import { filterDeviceChanges, type Plan } from '../../core/model/change.ts';
import { isBlocking } from '../../core/model/finding.ts';
import type { RiskId, Suspicion } from '../../core/model/risk.ts';
import { RISK_TRAITS } from '../../core/model/risk-traits.ts';
import { getObservedDevice, type ObservedState } from '../../core/model/state.ts';
import { CONDITION_KEYS } from '../../core/model/watch-status.ts';
import type { Withholding } from '../../core/plan/gate/gate.ts';
import { needsNewTunnel } from '../../core/plan/gate/unattended-changes.ts';
import { type Site, vxlanBigips } from '../../core/site/site.ts';
import { listOwnedRoutes, listRoutesBypassingTunnel } from '../../core/traffic/site-objects.ts';
import { formatShellOption } from '../../util/shell-quote.ts';
import { pluralize, truncatedList } from '../../util/wording.ts';
import type { Condition } from './log.ts';
import { FORGOTTEN_POOL_MS } from './timing.ts';
import type { ReconcileTask } from './writer.ts';

/** Describes the errors in a plan that prevent `watch` from writing some or all of a BIG-IP's routes, FDB records and ARP entries. */
export function describePlanErrors(
  bigipName: string,
  { changes, findings }: Plan,
): Omit<ReconcileTask, 'changes'> {
  const deviceChanges = filterDeviceChanges(changes, bigipName);
  const needsTunnel = needsNewTunnel(deviceChanges);
  const replacesTunnel = deviceChanges.some(
    ({ target, action }) => target === 'tunnel' && action === 'delete',
  );
  const tunnelProblem = replacesTunnel
    ? 'The VXLAN tunnel differs from the site file.'
    : 'The VXLAN tunnel or its self IP is missing.';
  const errors = findings.filter(
    ({ severity, place }) => severity === 'error' && place === bigipName,
  );
  const reasons = new Set([
    ...(needsTunnel ? [tunnelProblem] : []),
    ...errors.map(({ message }) => message),
  ]);
  return {
    objection: [...reasons].join(' ') || null,
    fix: needsTunnel ? advise`Run ${citeCommand('apply')}.` : undefined,
    isPartial: reasons.size > 0 && !needsTunnel && !errors.some(isBlocking),
  };
}

/** Reports the changes that the safety gate withholds because of one risk. */
export function describeWithheldChanges(
  { risk, objects }: Withholding,
  { findings }: Plan,
  site: Site,
): Condition {
  const { id, place } = risk;
  const withheld = { risk: id, place, objects };
  if (!RISK_TRAITS[id].failsReadiness || risk.appliesOnlyToDeletion) {
    return {
      about: CONDITION_KEYS.withheld(place),
      message: `Withholding ${getWithheldChangesLabel(id)} on ${place}`,
      reason: risk.message,
      fix:
        RISK_TRAITS[id].cause === 'unread-state'
          ? 'watch reconsiders the change as soon as it can read the pools and the pod subnets.'
          : advise`Run ${citeCommand('apply')} to review and confirm the change.`,
      level: 'warn',
      isHarmless: true,
      withheld,
    };
  }

  // If the plan also reports this risk as a finding, use the message of that finding, which includes the evidence.
  // Another cluster ID is stronger evidence, and only the risk's message has the edit that accepts the ID.
  const candidates = findings.filter((other) => other.rule === id && other.place === place);
  const finding = candidates.find(({ message }) => message === risk.message) ?? candidates[0];
  const hasOtherId = risk.suspicion?.reason === 'other-cluster-id';
  const explanation = finding && !hasOtherId ? finding.message : risk.message;
  const about = CONDITION_KEYS.routes(place);
  return {
    about,
    message: `Failed to reconcile ${about}`,
    reason: [explanation, ...describeSuspicion(risk.suspicion)].join(' '),
    fix:
      finding?.fix ??
      advise`Check that watch reads the right cluster. If it does, run ${citeApplyWithConfirmFlag(site)}.`,
    withheld,
  };
}

/** Says what a guard that counts routes is waiting for. The text names no pool member, so that it is not logged again for each. */
function describeSuspicion(suspicion: Suspicion | undefined): string[] {
  const descriptions: Record<Suspicion['reason'], string> = {
    'not-read': 'watch decides again when it can read the pools and the EndpointSlices.',
    'members-in-use':
      'watch waits until the pool members behind the current routes are down, have left their pools, or are pods on the new nodes.',
    'foreign-tunnel': 'watch waits until those members are down, or have left their pools.',
    'other-pods':
      'None of the pods that the cluster lists in its EndpointSlices is a pool member on a port of its Service. watch waits until one is.',
    'pools-without-pods': `watch waits until each of these pools has a pod of this cluster, or has been down for ${FORGOTTEN_POOL_MS / 60_000} minutes: ${truncatedList(suspicion?.pools ?? [])}.`,
    'other-nodes':
      'The current routes lead to Ready Nodes, and no lease in etcd has the IP of a Node. watch waits until a lease does, or those Nodes are not Ready.',
    'other-cluster-id': 'watch waits until the IDs match.',
    'nothing-to-repair':
      'watch waits until a pool member on one of these Nodes is cut off because no route leads to its Node.',
  };
  return suspicion ? [descriptions[suspicion.reason]] : [];
}

function getWithheldChangesLabel(id: RiskId): string {
  if (RISK_TRAITS[id].cause === 'live-traffic') return 'routes that would move live traffic';
  if (RISK_TRAITS[id].cause === 'unread-state') return 'routes that may move live traffic';
  return 'changes that need a confirmation';
}

/**
 * Reports the site's routes that bypass the tunnel of a BIG-IP in VXLAN mode, or returns null. `watch` does not correct them, because it
 * cannot tell a manually edited route from one that still carries traffic during a switch from static-routes mode.
 */
export function describeTunnelBypass(
  bigipName: string,
  { findings, reach = [] }: Plan,
  site: Site,
  observed: ObservedState,
): Condition | null {
  const device = getObservedDevice(observed, bigipName);
  const hasTunnel = vxlanBigips(site).some(({ name }) => name === bigipName);
  const hasLeftovers = findings.some(
    ({ rule, place }) => rule === 'other-mode-left' && place === bigipName,
  );
  const routes = device && hasTunnel && hasLeftovers ? listRoutesBypassingTunnel(site, device) : [];
  if (routes.length === 0) return null;

  const objects = routes.map(({ network }) => stripRouteDomain(network));
  const descriptions = routes.map((route) => `${route.network} via ${formatNextHop(route)}`);
  const count = reach.find(({ bigip }) => bigip === bigipName);
  const reachesAllNodes = count === undefined || count.afterwards === count.nodes;
  const consequence = reachesAllNodes ? '' : ` ${bigipName} cannot reach the pods on some nodes.`;
  return {
    about: `the routes of ${bigipName} that bypass the tunnel`,
    message: `Not updating routes that bypass the tunnel on ${bigipName}`,
    reason: `These routes were edited, or remain from static-routes mode: ${truncatedList(descriptions)}.${consequence}`,
    fix: advise`Run ${citeCommand('apply', '--prune')} to point the routes at the tunnel.`,
    level: 'warn',
    isHarmless: reachesAllNodes,
    withheld: { risk: 'other-mode-left', place: bigipName, objects },
  };
}

function formatNextHop({ gateway, interface: interfacePath, pool }: StaticRoute): string {
  return gateway ?? interfacePath ?? pool ?? 'no next hop';
}

/** Lists the destinations of a BIG-IP's routes whose subnet has no node. */
export function listStaleNetworks(
  bigipName: string,
  { findings }: Plan,
  observed: ObservedState,
): string[] {
  const stalePaths = new Set(
    findings
      .filter(({ rule }) => rule === 'route-without-lease' || rule === 'route-in-use')
      .filter(({ place }) => place === bigipName)
      .map(({ object }) => object),
  );
  const routes = getObservedDevice(observed, bigipName)?.routes ?? [];
  return routes.filter(({ path }) => stalePaths.has(path)).map(({ network }) => network);
}

interface StaleRouteContext {
  readonly site: Site;
  readonly plan: Plan;
  readonly isPruningEnabled: boolean;
  /** True if `watch` saw the nodes leave, and `--prune-after` is about to delete their routes. */
  readonly isOrdinaryDeparture: boolean;
}

/** Reports stale routes. Without `--prune-after`, `watch` never deletes them, because only the user knows whether a node was removed permanently. */
export function describeStaleRoutes(
  bigipName: string,
  networks: readonly string[],
  { site, plan, isPruningEnabled, isOrdinaryDeparture }: StaleRouteContext,
): Condition {
  const subnets = truncatedList(networks);
  const reason = storesSubnetsInKubernetes(site)
    ? `No Node has a pod subnet for ${subnets}.`
    : `No node has a lease for ${subnets}.`;
  const usualFix = isPruningEnabled
    ? advise`Wait for --prune-after to delete the routes, or run ${citeCommand('apply')} to delete them now.`
    : advise`If the nodes were removed permanently, run ${citeCommand('apply')} to delete the routes.`;
  return {
    about: CONDITION_KEYS.oldRoutes(bigipName),
    message: `${bigipName} has stale routes`,
    reason,
    fix: isOrdinaryDeparture
      ? '--prune-after will delete the routes once no pool member uses them.'
      : (suggestApplyIfMostRoutesAreStale([bigipName], plan, site) ?? usualFix),
    level: null,
    isHarmless: true,
  };
}

/** Warns if all nodes are gone although a BIG-IP has the site's routes. Those routes do not count as stale, and are never pruned. */
export function describeRoutesWithoutNodes(
  bigipName: string,
  { findings }: Plan,
  site: Site,
  observed: ObservedState,
): Condition[] {
  const finding = findings.find(
    ({ rule, place }) => rule === 'routes-no-leases' && place === bigipName,
  );
  const device = getObservedDevice(observed, bigipName);
  if (!finding || !device || listOwnedRoutes(device, site).length === 0) return [];
  return [
    {
      about: CONDITION_KEYS.oldRoutes(bigipName),
      message: 'The cluster has no nodes left',
      reason: finding.message,
      fix: finding.fix,
      level: 'warn',
      isHarmless: true,
    },
  ];
}

/** Warns about Nodes that have the same IP or pod subnet, such as the leftover Node of a machine that rejoined under a new name. */
export function describeDuplicateNodes(bigipName: string, { findings }: Plan): Condition[] {
  return findings
    .filter(({ rule, severity }) => rule === 'gateway-shared' && severity === 'warning')
    .filter(({ place }) => place === bigipName)
    .map(({ rule, message, fix }) => ({
      about: `the gateways of ${bigipName}`,
      message: 'Several Nodes have the same IP or pod subnet',
      reason: message,
      fix,
      level: 'warn',
      isHarmless: true,
      logFields: { rule, place: bigipName },
    }));
}

/** Recommends `apply --confirm` if more than half of a BIG-IP's routes are stale, because `watch` may not prune that many. Otherwise returns null. */
export function suggestApplyIfMostRoutesAreStale(
  bigipNames: readonly string[],
  { risks }: Plan,
  site: Site,
): Advice | null {
  const areMostStale = risks.some(
    ({ id, place }) => id === 'most-routes-deleted' && bigipNames.includes(place),
  );
  if (!areMostStale) return null;
  return advise`More than half of the routes are stale, so --prune-after deletes a route only if watch saw its node leave and no pool member is behind it. If the nodes were removed permanently, run ${citeApplyWithConfirmFlag(site)}.`;
}

export function citeApplyWithConfirmFlag({ name }: Site) {
  return citeCommand('apply', formatShellOption('confirm', name));
}

/** Warns about nodes for which CIS has written no correct route. `watch` stays ready, because restarting it would not help. */
export function describeMissingCisRoutes(bigipName: string, { reach = [] }: Plan): Condition[] {
  const count = reach.find(({ bigip }) => bigip === bigipName);
  if (count === undefined || count.now === count.nodes) return [];
  return [
    {
      about: CONDITION_KEYS.cisRoutes(bigipName),
      message: `${bigipName} has no correct route to the pods on ${pluralize(count.nodes - count.now, 'node')}`,
      reason: 'CIS maintains these routes.',
      fix: advise`If CIS does not add the routes soon, run ${citeCommand('doctor')} to find the cause.`,
      level: 'warn',
      isHarmless: true,
      logFields: { source: bigipName },
    },
  ];
}

/** Reports objects that another client repeatedly reverts. Each write succeeds, so no error reveals the conflict. */
export function describeRevertedObjects(bigipName: string, objects: readonly string[]): Condition {
  return {
    about: CONDITION_KEYS.undone(bigipName),
    message: `Another client keeps reverting changes on ${bigipName}`,
    reason: `watch restored ${truncatedList(objects)} three times in ten minutes.`,
    fix: 'Find and stop the client that reverts the changes.',
  };
}
