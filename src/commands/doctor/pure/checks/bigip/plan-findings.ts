/** Reports the errors and warnings that `diff` would print for a BIG-IP. An error stops `apply`, but fails a check only if it may cause packet loss. */

import type { DeviceState } from '../../../../../core/model/bigip/device-state.ts';
import { isCisRoute } from '../../../../../core/model/bigip/objects.ts';
import { type Finding, isBlocking } from '../../../../../core/model/finding.ts';
import { getRuleTraits } from '../../../../../core/model/rule-traits.ts';
import { isAboutForeignTunnel } from '../../../../../core/plan/bigip/vxlan/foreign-tunnel-risks.ts';
import type { SubnetPath } from '../../../../../core/traffic/paths/paths.ts';
import { findCniTunnel } from '../../../../../core/traffic/paths/untested-paths.ts';
import { hasIdleTunnel } from '../../../../../core/traffic/routing/idle-tunnel.ts';
import { isReached } from '../../../../../core/traffic/routing/reachability.ts';
import { parseOwnerTag } from '../../../../../core/traffic/site-objects.ts';
import { pluralize } from '../../../../../util/wording.ts';
import type { CheckId } from '../../check.ts';
import type { CheckContext } from '../../check-context.ts';
import { BREAKS_LATER, type Impact, MAY_BREAK_ALL_PATHS } from '../../findings.ts';
import { LIST_FLANNEL_PODS_COMMAND } from '../../fixes/remediation.ts';
import {
  createLookupOfPathsBrokenByFinding,
  type PathAnalysis,
} from '../../paths/path-analysis.ts';
import { listPathNodes } from '../../paths/pod-paths.ts';
import { omitFailoverFindings } from './shared-tunnel.ts';

/** A finding with the severity that `doctor` gives it. */
interface EvaluatedFinding extends Finding {
  /** By default, an error may break every path. */
  readonly impact?: Impact;
}

/**
 * Reports each of the planner's findings about a BIG-IP as a check result.
 *
 * @param defaultId the check for findings whose rule belongs to no specific check
 * @returns the broken paths that the reported failures explain
 */
export function reportPlanFindings(
  analysis: PathAnalysis,
  defaultId: CheckId,
  context: CheckContext,
): ReadonlySet<SubnetPath> {
  const { bigip, device, plan, paths, owner } = analysis;
  const isMaintainedByOther = bigip.mode === 'static-routes' && owner !== 'flannel-bigip';
  const keepsCniTunnel = context.isSiteDerived && findCniTunnel(paths, analysis.traffic) !== null;
  const listExplainedPaths = createLookupOfPathsBrokenByFinding(analysis);
  const isOnlyTakeoverObstacle = createTakeoverOnlyFindingPredicate(analysis);
  const explainedPaths = new Set<SubnetPath>();

  const evaluateRouteFinding = (finding: Finding): EvaluatedFinding | null => {
    if (keepsCniTunnel && finding.rule === 'wider-route') return null;
    if (isMaintainedByOther && isOnlyTakeoverObstacle(finding)) return null;
    const lostPaths = finding.severity === 'error' ? listExplainedPaths(finding) : [];
    if (lostPaths.length === 0)
      return isMaintainedByOther ? null : { ...finding, severity: 'warning' };

    for (const path of lostPaths) explainedPaths.add(path);
    return { ...finding, impact: [{ what: 'missing-paths', nodes: listPathNodes(lostPaths) }] };
  };

  // A ping proves no path to these nodes, because the other cluster's hosts may have sent the reply.
  const evaluateOverlap = (finding: Finding): EvaluatedFinding | null => {
    const overlappingNodes = new Set(finding.nodes);
    const candidates = context.isSiteDerived ? analysis.missingPaths : paths;
    const lostPaths = candidates.filter(({ lease }) => overlappingNodes.has(lease.name));
    if (lostPaths.length === 0) return context.isSiteDerived ? null : finding;

    for (const path of lostPaths) explainedPaths.add(path);
    const nodes = listPathNodes(lostPaths);
    const impact: Impact = [
      { what: 'missing-paths', nodes },
      { what: 'later', nodes },
    ];
    return { ...finding, severity: 'error', impact };
  };

  const evaluate = (finding: Finding): EvaluatedFinding | null => {
    if (isAboutForeignTunnel(finding)) return evaluateOverlap(finding);

    const { rule } = finding;
    const isWrongPublicIP = rule === 'local-address-no-self-ip' && bigip.mode === 'static-routes';
    const isRouteObstacle = getRuleTraits(rule).topic === 'route-obstacle' || isWrongPublicIP;
    return isRouteObstacle && paths.length > 0
      ? evaluateRouteFinding(finding)
      : evaluateNonRouteFinding(finding, analysis, context);
  };

  const findings =
    bigip.mode === 'vxlan' ? omitFailoverFindings(plan.findings, device, context) : plan.findings;
  for (const finding of mergeCisTakeoverWarnings(findings, device)) {
    const evaluated = evaluate(finding);
    if (evaluated === null) continue;

    const { bigipCheck } = getRuleTraits(finding.rule);
    const overrides = { subjects: [bigip.name], impact: evaluated.impact ?? MAY_BREAK_ALL_PATHS };
    context.report.planFinding(bigipCheck ?? defaultId, evaluated, overrides);
  }
  return explainedPaths;
}

/** The planner warns about each route that it takes over from CIS. This function keeps the first warning, and counts the others in it. */
function mergeCisTakeoverWarnings(
  findings: readonly Finding[],
  { routes }: DeviceState,
): readonly Finding[] {
  const cisRoutePaths = new Set(routes.filter(isCisRoute).map(({ path }) => path));
  const isTakeover = ({ rule, object = '' }: Finding) =>
    rule === 'network-taken' && cisRoutePaths.has(object);
  const [first, ...others] = findings.filter(isTakeover);
  if (first === undefined || others.length === 0) return findings;

  const message = `${first.message} The same applies to ${pluralize(others.length, 'more route')}.`;
  return [...findings.filter((finding) => !isTakeover(finding)), { ...first, message }];
}

/** Decides how `doctor` reports an error or warning from `diff`, other than one about a route that cannot be written. Returns null to omit it. */
function evaluateNonRouteFinding(
  finding: Finding,
  analysis: PathAnalysis,
  { isSiteDerived }: CheckContext,
): EvaluatedFinding | null {
  const { rule } = finding;
  const { topic } = getRuleTraits(rule);
  if (isCoveredByOtherCheck(finding, analysis, isSiteDerived)) return null;

  const isHarmlessDrift =
    rule === 'other-mode-left' ||
    (rule === 'fdb-not-ours' && analysis.doesCisWriteFdbAndArp) ||
    (topic === 'tunnel-drift' && analysis.isTunnelVerified);
  if (isHarmlessDrift) return isSiteDerived ? null : { ...finding, severity: 'warning' };

  // An unconfigured HA peer loses traffic after a failover. Without a site file, however, the user may simply not have passed its address.
  if (rule === 'peer-missing') {
    return isSiteDerived
      ? { ...finding, ...describeUncheckedPeer(analysis), severity: 'warning' }
      : { ...finding, severity: 'error', impact: BREAKS_LATER };
  }

  if (rule === 'node-without-flannel' && isSiteDerived)
    return { ...finding, fix: `Check the flannel pods:\n  ${LIST_FLANNEL_PODS_COMMAND}` };

  if (rule !== 'snat-from-pods') return finding;
  // Monitors do not use the SNAT address, so this failure does not explain members that are down.
  const members = analysis.traffic.clusterMembers.filter(({ kind }) => kind === 'pod');
  return { ...finding, impact: [{ what: 'members', members }] };
}

function isCoveredByOtherCheck(
  { rule }: Finding,
  { device }: PathAnalysis,
  isSiteDerived: CheckContext['isSiteDerived'],
): boolean {
  // The check of the BIG-IP's lease reports what an idle tunnel prevents.
  if (rule === 'tunnel-mac' || rule === 'tunnel-missing') return hasIdleTunnel(device);
  // `describeSelfIpFaults` covers the self IPs if no site file can declare them.
  if (rule === 'self-ip-undeclared') return isSiteDerived === true;
  // `reportStaleRoutes` covers stale routes, and routes outside the cluster CIDR do not affect pods.
  return getRuleTraits(rule).topic === 'extra-route';
}

/**
 * Creates a predicate for findings that would matter only if flannel-bigip took over the routes. `doctor` omits them while CIS, a routing
 * protocol or an administrator maintains the routes.
 */
function createTakeoverOnlyFindingPredicate({
  device,
  owner,
  paths,
}: PathAnalysis): (finding: Finding) => boolean {
  const untaggedRoutes = device.routes.filter(
    ({ description, gateway }) => gateway !== null && parseOwnerTag(description) === null,
  );
  const untaggedPaths = new Set(untaggedRoutes.map(({ path }) => path));
  const usesRouter =
    owner === 'dynamic-routing' ||
    paths.some((path) => path.carriesPackets && (path.widerRoute || !isReached(path)));

  return (finding) => {
    if (finding.rule === 'network-taken') return untaggedPaths.has(finding.object ?? '');
    // If the BIG-IP reaches the nodes through a router, it needs no self IP in their network, so `gateway-unreachable` is harmless.
    return finding.rule === 'gateway-unreachable' ? usesRouter : isBlocking(finding);
  };
}

function describeUncheckedPeer({ bigip, device }: PathAnalysis): Pick<Finding, 'message' | 'fix'> {
  const peers = device.peers.map(({ hostname }) => hostname).join(', ');
  const untestedTraffic =
    device.failoverState === 'standby' ? "Today's traffic" : 'Traffic after a failover';
  return {
    message: `${bigip.name} has the HA peer ${peers}, which was not checked. ${untestedTraffic} is not verified.`,
    fix: 'Pass --bigip once for each device of the HA pair.',
  };
}
