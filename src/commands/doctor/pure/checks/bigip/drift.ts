/**
 * Reports how a BIG-IP differs from the site file. A difference is a failure only if it may lose packets, and otherwise a warning. Without
 * a site file, there is no desired state, so the warnings are omitted.
 */

import { storesSubnetsInKubernetes } from '../../../../../core/leases/leases.ts';
import { advise, citeCommand, joinAdvice } from '../../../../../core/model/advice.ts';
import type { ResourceKind } from '../../../../../core/model/bigip/kinds.ts';
import { splitVlanEntryPath } from '../../../../../core/model/bigip/route-domain-vlans.ts';
import {
  type Change,
  type DeviceChange,
  isDeviceChange,
  type Plan,
} from '../../../../../core/model/change.ts';
import type { Finding } from '../../../../../core/model/finding.ts';
import { RISK_TRAITS } from '../../../../../core/model/risk-traits.ts';
import { findArpAndFdbDeletionsOfRoutes } from '../../../../../core/plan/bigip/vxlan/route-entry-deletions.ts';
import { includesTunnelCreation } from '../../../../../core/plan/bigip/vxlan/tunnel-bigip.ts';
import { isInMaintenance, isPathMissing } from '../../../../../core/traffic/paths/paths.ts';
import { getResolver } from '../../../../../core/traffic/routing/resolver.ts';
import { groupBy } from '../../../../../util/group-by.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { CheckId } from '../../check.ts';
import type { CheckContext } from '../../check-context.ts';
import type { CheckDetails } from '../../findings.ts';
import { BREAKS_ALL_PATHS, BREAKS_LATER, failureOf } from '../../findings.ts';
import { formatExpectedAndFound, suggestApply } from '../../fixes/remediation.ts';
import type { PathAnalysis } from '../../paths/path-analysis.ts';
import { sharesTunnelWithPeer } from './shared-tunnel.ts';

/** Maps each kind of BIG-IP object to the check that reports its drift. Null means `bigip-tunnel` in VXLAN mode, and otherwise `bigip-routes`. */
export const CHECK_ID_BY_RESOURCE_KIND: Readonly<Record<ResourceKind, CheckId | null>> = {
  db: null,
  profile: null,
  tunnel: null,
  'route-domain-vlan': 'bigip-self-ip',
  'self-ip': 'bigip-self-ip',
  fdb: 'bigip-fdb',
  'fdb-record': 'bigip-fdb',
  'arp-entry': 'bigip-arp',
  route: 'bigip-routes',
  folder: 'bigip-routes',
  'saved-config': null,
};

/** Drift in these kinds of object is rated by simulating a packet's path to the pods. All other kinds are part of the tunnel itself. */
const TRACED_KINDS: readonly ResourceKind[] = ['fdb', 'fdb-record', 'arp-entry', 'route', 'folder'];

/** Reports drift in the tunnel, its profile and its self IP. Call it before `checkNodeReachability`, which may name this drift as the cause. */
export function reportTunnelDrift(
  analysis: PathAnalysis,
  selfIpFaults: CheckDetails | null,
  context: CheckContext,
): void {
  const { device, plan, isTunnelVerified } = analysis;
  const { report, isSiteDerived } = context;
  const drift = listDriftChanges(plan).filter(({ target }) => !TRACED_KINDS.includes(target));
  const classify = (change: DeviceChange) => {
    if (
      device.peers.length > 0 &&
      'trafficGroup' in (change.after ?? {}) &&
      change.action === 'update'
    )
      return sharesTunnelWithPeer(device, context) ? 'harmless' : 'at-risk';
    return isTunnelVerified ? 'harmless' : 'lost';
  };

  for (const [id, checkChanges] of groupChangesByCheck(drift, 'bigip-tunnel')) {
    for (const [effect, changes] of groupBy(checkChanges, classify)) {
      const details = describeTunnelDrift(analysis, changes, selfIpFaults);
      if (effect !== 'harmless') {
        report.problem(id, {
          ...details,
          impact: effect === 'lost' ? BREAKS_ALL_PATHS : BREAKS_LATER,
        });
      } else if (!isSiteDerived) {
        report.warn(id, {
          advice: suggestKeepingPort(changes),
          ...details,
          message: `${details.message} This difference does not affect traffic.`,
        });
      }
    }
  }
}

/** A tunnel that carries traffic already has the nodes' port, so the site file may be what is wrong. */
function suggestKeepingPort(changes: readonly DeviceChange[]): string | undefined {
  const portChange = changes.flatMap(({ fields }) => fields).find(({ field }) => field === 'port');
  if (portChange?.before === undefined) return undefined;
  return `If the nodes use the tunnel's current port, set network.Backend.Port to ${portChange.before} in the site file instead.`;
}

/** Without a site file, the faults of the existing self IPs replace the difference from a derived one. */
function describeTunnelDrift(
  analysis: PathAnalysis,
  changes: readonly DeviceChange[],
  selfIpFaults: CheckDetails | null,
): CheckDetails {
  const fix = suggestApply(analysis.plan);
  const changesAddress = changes.some(
    ({ target, after }) => target === 'self-ip' && after?.['address'],
  );
  if (selfIpFaults === null || !changesAddress)
    return { ...describeDrift(analysis, changes), ...fix };

  const advice = [fix.advice, selfIpFaults.advice].flatMap((piece) => piece || []);
  return { ...selfIpFaults, ...fix, advice: joinAdvice(advice, '\n') };
}

/** Reports routes, ARP entries and FDB records that differ from the site file although all pods are reachable. */
export function reportRouteArpAndFdbDrift(analysis: PathAnalysis, context: CheckContext): void {
  const { bigip, plan, owner, paths, missingPaths } = analysis;
  const { report, isSiteDerived } = context;
  const { name } = bigip;
  const isMaintainedByOther = bigip.mode === 'static-routes' && owner !== 'flannel-bigip';
  if (
    isMaintainedByOther ||
    missingPaths.length > 0 ||
    paths.some((path) => isPathMissing(path) && isInMaintenance(path))
  )
    return;

  // Per-pod ARP entries need CIS. If it is not running, a rescheduled pod gets no ARP entry.
  const reliesOnAbsentCis =
    bigip.mode === 'vxlan' &&
    !analysis.doesCisWriteFdbAndArp &&
    paths.some(({ reaches }) => reaches === 'listed');
  // If the leases may be another cluster's, traffic to the site's own pods may depend on the current routes.
  const maySeeWrongCluster = plan.risks.some(({ id }) => RISK_TRAITS[id].cause === 'wrong-source');
  const trafficNote = maySeeWrongCluster ? '' : ' Traffic does not depend on this difference.';
  const drift = listDriftChanges(plan).filter(({ target }) => TRACED_KINDS.includes(target));
  for (const [id, changes] of groupChangesByCheck(drift, 'bigip-routes')) {
    const details = { ...describeDrift(analysis, changes), ...suggestApply(plan) };
    if (reliesOnAbsentCis) {
      const message = `${details.message} New pods will be unreachable.`;
      report.problem(id, { ...details, message, impact: BREAKS_LATER });
    } else if (!isSiteDerived) {
      report.warn(id, {
        ...details,
        supersededBy: [failureOf([id], name)],
        message: `${details.message}${trafficNote}`,
      });
    }
  }
}

/** Warns if an interrupted run left the configuration unsaved, and nothing else differs. */
export function reportUnsavedConfig(
  { bigip, plan }: PathAnalysis,
  id: CheckId,
  { report }: CheckContext,
): void {
  const isOnlyUnsaved =
    plan.changes.length > 0 &&
    plan.changes.every((change) => isDeviceChange(change, 'saved-config'));
  if (!isOnlyUnsaved) return;
  const message = `${bigip.name} has unsaved configuration changes, which will be lost at the next reboot.`;
  report.warn(id, { message, subjects: [bigip.name], ...suggestApply(plan) });
}

/**
 * Lists the changes of a plan that count as drift. It omits saving the configuration, and deleting stale routes with their ARP entries and
 * FDB records.
 */
export function listDriftChanges(plan: Plan): DeviceChange[] {
  const changes = plan.changes as readonly DeviceChange[];
  const staleDeletions = findStaleRouteDeletions(plan);
  const cleanupChanges = new Set<Change>([
    ...staleDeletions,
    ...findArpAndFdbDeletionsOfRoutes(staleDeletions, changes),
  ]);
  return changes.filter(
    (change) => change.target !== 'saved-config' && !cleanupChanges.has(change),
  );
}

function groupChangesByCheck(changes: readonly DeviceChange[], defaultId: CheckId) {
  return groupBy(changes, ({ target }) => CHECK_ID_BY_RESOURCE_KIND[target] ?? defaultId);
}

function describeDrift(
  { bigip: { name }, device, plan }: PathAnalysis,
  changes: readonly DeviceChange[],
): CheckDetails {
  // Show only the routes if there are any, because other changes, such as a new folder, merely support them.
  const routeChanges = changes.filter(({ target }) => target === 'route');
  const shownChanges = routeChanges.length > 0 ? routeChanges : changes;
  // A planned route update holds only the changed attributes, so the route's destination is looked up on the device.
  const networkByPath = new Map(device.routes.map(({ path, network }) => [path, network]));
  const objects = [
    ...new Set(shownChanges.map((change) => describeChangedObject(change, networkByPath))),
  ];
  const areAllMissing = shownChanges.every(({ action }) => action === 'create');
  const state = areAllMissing ? 'missing' : 'out of sync';
  const { expected, found } = formatExpectedAndFound(shownChanges[0]?.fields ?? []);

  const routes = objects.length === 1 ? 'the route to' : 'the routes to';
  const subject =
    routeChanges.length > 0 ? `${routes} ${truncatedList(objects)}` : truncatedList(objects);
  return {
    message: `${name}: ${subject} ${objects.length === 1 ? 'is' : 'are'} ${state}.`,
    subjects: [name],
    // Recreating a tunnel starts with deletions, whose empty values are not what is expected.
    ...(!includesTunnelCreation(plan) && { expected, found: areAllMissing ? undefined : found }),
  };
}

function describeChangedObject(
  { target, object, after }: DeviceChange,
  networkByPath: ReadonlyMap<string, string>,
): string {
  if (target === 'route') return String(after?.['network'] ?? networkByPath.get(object) ?? object);
  if (target === 'self-ip') return `the self IP ${object}`;
  if (target !== 'route-domain-vlan') return object;
  const { routeDomain, tunnel } = splitVlanEntryPath(object);
  return `the entry for ${tunnel} in the VLAN list of route domain ${routeDomain}`;
}

/** Returns the changes that delete routes to nodes without a lease. Deletions that are part of a replacement are excluded. */
function findStaleRouteDeletions({ changes, findings }: Plan): DeviceChange[] {
  const stalePaths = new Set(
    findings.filter(({ rule }) => rule === 'route-without-lease').map(({ object }) => object),
  );
  return (changes as readonly DeviceChange[]).filter(({ object }) => stalePaths.has(object));
}

/**
 * Warns about routes to nodes without a lease, but offers no command to delete them. Such a route
 * does not disrupt traffic, and may be the only path to pods on a node whose flanneld has stopped.
 */
export function reportStaleRoutes(
  { bigip: { name }, device, plan }: PathAnalysis,
  { site, report }: CheckContext,
): void {
  // A stale route's finding has `nodes` only if the route's node still exists, but now has a different subnet.
  const formerSubnets = plan.findings.filter(
    ({ rule, nodes }) => rule === 'route-without-lease' && nodes,
  );
  for (const { rule, message } of formerSubnets) {
    const advice = advise`Recreate any pods that still have addresses in the former subnet. Then run ${citeCommand('apply')} to delete the route.`;
    report.warn('bigip-routes', { rule, message, subjects: [name], advice });
  }

  const formerPaths = new Set(formerSubnets.map(({ object }) => object));
  const staleRoutes: readonly Pick<Finding, 'object'>[] = [
    ...findStaleRouteDeletions(plan).filter(({ object }) => !formerPaths.has(object)),
    ...plan.findings.filter(({ rule }) => rule === 'route-in-use'),
  ];
  if (staleRoutes.length === 0) return;

  const areSubnetsInKubernetes = storesSubnetsInKubernetes(site);
  const paths = new Set(staleRoutes.map(({ object }) => object));
  const routes = device.routes.filter(({ path }) => paths.has(path));
  const resolver = getResolver(device);
  const nodes = truncatedList(routes.map((route) => resolver.identifyNode(route)));
  const message = `${name} has stale routes to nodes that ${areSubnetsInKubernetes ? 'no longer exist in Kubernetes' : 'have no flannel lease'}: ${nodes}.`;
  report.warn('bigip-routes', {
    message,
    causedBy: [failureOf(['nodes-lease'])],
    subjects: [name],
    advice: advise`Check whether ${areSubnetsInKubernetes ? 'a kubelet' : 'flanneld'} is still running on those nodes. If they were permanently removed, run ${citeCommand('apply')} to delete the routes.`,
  });
}
