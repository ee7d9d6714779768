import { DEFAULT_VXLAN_PORT } from '../../../../../core/flannel/backends.ts';
import { filterPodLeases } from '../../../../../core/leases/bigip-lease.ts';
import { advise, citeCommand, ifSiteFile, joinAdvice } from '../../../../../core/model/advice.ts';
import {
  type DeviceState,
  listTunnelSelfIps,
} from '../../../../../core/model/bigip/device-state.ts';
import type { Plan } from '../../../../../core/model/change.ts';
import type { Finding } from '../../../../../core/model/finding.ts';
import { listSiteEdits } from '../../../../../core/model/risk.ts';
import { listObjectsDeletedByOnboarding } from '../../../../../core/plan/bigip/routes/onboarding.ts';
import { isAboutForeignTunnel } from '../../../../../core/plan/bigip/vxlan/foreign-tunnel-risks.ts';
import { checkAzureRouteTable } from '../../../../../core/plan/nodes/azure-route-table.ts';
import { checkNodesRunVxlan } from '../../../../../core/plan/nodes/node-backend.ts';
import { isUnallocatedSubnet } from '../../../../../core/site/allocated-subnet.ts';
import {
  type BigIp,
  hasPodRoutes,
  type RoutedBigIp,
  type Site,
  type TunnelBigIp,
} from '../../../../../core/site/site.ts';
import { listTunnelRoutes } from '../../../../../core/traffic/site-objects.ts';
import { subnetContains } from '../../../../../util/net/address.ts';
import type { CheckId } from '../../check.ts';
import type { CheckContext } from '../../check-context.ts';
import type { Cause, Report } from '../../findings.ts';
import {
  BREAKS_ALL_PATHS,
  BREAKS_LATER,
  failureOf,
  MAY_BREAK_ALL_PATHS,
  packetLossOn,
} from '../../findings.ts';
import { suggestApply } from '../../fixes/remediation.ts';
import { listNodeFacingVlans } from '../../node-facing-vlans.ts';
import { analyzePaths, type PathAnalysis } from '../../paths/path-analysis.ts';
import { checkCisTunnelFlag } from '../routes/cis.ts';
import { describePodsBehindMissingTunnel } from '../routes/missing-cis-tunnel.ts';
import { checkNodeReachability } from '../routes/reachability.ts';
import { reportRouteOwner, reportWiderRoutes } from '../routes/route-owner.ts';
import { reportStaleArpEntries } from '../routes/stale-arp-entries.ts';
import {
  reportRouteArpAndFdbDrift,
  reportStaleRoutes,
  reportTunnelDrift,
  reportUnsavedConfig,
} from './drift.ts';
import { describeSelfIpFaults } from './existing-self-ips.ts';
import { mayTunnelCarryTraffic } from './pending-tunnel.ts';
import { reportPlanFindings } from './plan-findings.ts';
import { reportUncheckedFailover } from './shared-tunnel.ts';
import { checkStaticRouteSnat, checkTunnelSnat } from './snat.ts';
import { describeSourceAddresses } from './source-addresses.ts';
import { checkTunnelEndpoints } from './tunnel-endpoints.ts';
import { reportFdbRecordsWithoutLease } from './unknown-fdb-records.ts';

const TUNNEL_CHECKS = ['bigip-tunnel', 'bigip-self-ip', 'bigip-fdb', 'bigip-arp'] as const;
const TUNNEL_WITH_ROUTES_CHECKS = [...TUNNEL_CHECKS, 'bigip-routes'] as const;
const STATIC_ROUTE_CHECKS = ['bigip-self-ip', 'bigip-routes'] as const;

/** Lists the checks of a BIG-IP's network objects, which depend on its mode. */
export function listModeCheckIds(bigip: BigIp): readonly CheckId[] {
  if (bigip.mode === 'static-routes') return STATIC_ROUTE_CHECKS;
  return hasPodRoutes(bigip) ? TUNNEL_WITH_ROUTES_CHECKS : TUNNEL_CHECKS;
}

/** Checks a BIG-IP in VXLAN mode: its tunnel and self IP against the site file, and its FDB records, ARP entries and routes against the leases. */
export function checkTunnelBigip(bigip: TunnelBigIp, bigipPlan: Plan, context: CheckContext): void {
  const { leases, report } = context;
  const { name } = bigip;
  const checkIds = listModeCheckIds(bigip);
  const analysis = analyzeBigip(name, bigipPlan, context);
  if (analysis === null) return;
  const skipOtherChecks = (otherCauses: readonly Cause[] = []) =>
    report.skip(checkIds.slice(1), {
      message: `Requires a working tunnel on ${name}`,
      subjects: [name],
      causedBy: [failureOf(['bigip-tunnel'], name), ...otherCauses],
    });

  const subnetProblem = describeUnusableSubnet(bigip, context.site);
  const obstacle = findTunnelObstacle(analysis, subnetProblem !== null);
  if (obstacle) {
    const error = { ...obstacle, severity: 'error' } as const;
    // Members without a monitor may be the other cluster's, so only this cluster's next pods are certain to be unreachable.
    const impact = [...MAY_BREAK_ALL_PATHS, ...BREAKS_LATER];
    report.planFinding('bigip-tunnel', error, { subjects: [name], impact });
    skipOtherChecks();
    return;
  }

  if (subnetProblem !== null) {
    report.skip(checkIds, {
      message: subnetProblem,
      subjects: [name],
      causedBy: [failureOf(['nodes-annotations'])],
    });
    return;
  }

  const { device, plan, isTunnelVerified } = analysis;
  const { tunnel } = device;
  reportUncheckedFailover(analysis.traffic, context);
  const needsReplacement =
    !isTunnelVerified && plan.findings.find(({ rule }) => rule === 'object-differs');
  if (tunnel === null || needsReplacement) {
    const backendError = checkNodesRunVxlan(bigip, context.site, context.observed);
    if (needsReplacement) reportTunnelMustBeReplaced(name, needsReplacement, plan, context);
    else if (backendError)
      report.planFinding('bigip-tunnel', backendError, {
        subjects: [name],
        impact: MAY_BREAK_ALL_PATHS,
      });
    else reportMissingTunnel(name, bigipPlan, report);
    skipOtherChecks(backendError ? [packetLossOn(name)] : []);
    return;
  }

  const explainedPaths = reportPlanFindings(analysis, 'bigip-tunnel', context);
  const selfIpFaults = describeSelfIpFaults(bigip, analysis, context);
  reportTunnelDrift(analysis, selfIpFaults, context);
  if (selfIpFaults) {
    const supersededBy = [failureOf(['bigip-self-ip'], name)];
    report.warn('bigip-self-ip', { ...selfIpFaults, supersededBy });
  }
  reportStaleRoutes(analysis, context);
  reportUnsavedConfig(analysis, 'bigip-tunnel', context);
  if (leases === null) {
    report.skipWithoutLeases(checkIds.slice(2), name);
  } else {
    checkTunnelEndpoints(analysis.traffic, report);
    checkNodeReachability(analysis, explainedPaths, { ...context, leases });
    reportWiderRoutes(analysis, context);
    reportRouteArpAndFdbDrift(analysis, context);
    reportStaleArpEntries(analysis, context);
    checkCisTunnelFlag(bigip, analysis, context);
    reportFdbRecordsWithoutLease(analysis, { ...context, leases });
  }
  checkTunnelSnat(bigip, omitForeignPools(analysis), context);
  passRemainingTunnelChecks(bigip, tunnel.path, analysis, context);
}

function omitForeignPools({ device, traffic }: PathAnalysis): DeviceState {
  return { ...device, members: traffic.clusterMembers };
}

/** Explains why the tunnel's settings cannot be derived from the subnet of the BIG-IP's Node. Returns null if they can. */
function describeUnusableSubnet({ name, ipv4 }: TunnelBigIp, { network }: Site): string | null {
  if (isUnallocatedSubnet(ipv4.subnet)) return `${name} has not been allocated a subnet yet`;
  const podNetwork = network.config.ipv4?.network;
  const isOutside = podNetwork && !subnetContains(podNetwork, ipv4.subnet);
  return isOutside ? `The subnet of ${name} is outside the pod network` : null;
}

/** Records a pass for each tunnel check that has no result yet. A check is skipped instead if the BIG-IP has no objects of its kind. */
function passRemainingTunnelChecks(
  bigip: TunnelBigIp,
  tunnelPath: string,
  analysis: PathAnalysis,
  context: CheckContext,
): void {
  const { site, report } = context;
  const { name } = bigip;
  const { device } = analysis;
  const { fdb, arp } = device;
  reportMatchingTunnel(tunnelPath, analysis, context);
  if (bigip.ipv4.selfIP === null) {
    const message = ifSiteFile(
      `The site file sets no selfIP for ${name}`,
      `The tunnel of ${name} has no self IP`,
    );
    report.skipIfNoResult('bigip-self-ip', message, name);
  }
  const isOpen = listTunnelSelfIps(device).some(({ allowService }) => allowService === 'all');
  const lockdownNote = isOpen ? '. Pods can connect to all of its ports (allow-service all)' : '';
  report.pass('bigip-self-ip', `${name}: the tunnel has the expected self IP${lockdownNote}`, name);

  if (fdb.length === 0) {
    report.skipIfNoResult(
      'bigip-fdb',
      `${name} has no FDB records, so there is nothing to check`,
      name,
    );
  }
  const fdbSummary = `${name}: every node has an FDB record (${fdb.length} in total)`;
  report.pass('bigip-fdb', `${fdbSummary}. ${describeFdbRecordOwner(analysis)}`, name);

  if (arp.length === 0) {
    report.skipIfNoResult(
      'bigip-arp',
      `${name} has no ARP entries for pods or nodes, so there is nothing to check`,
      name,
    );
  }
  report.pass('bigip-arp', `${name}: no stale ARP entries (${arp.length} checked)`, name);

  if (!hasPodRoutes(bigip)) return;
  if (listTunnelRoutes(site, device).length === 0) {
    report.skipIfNoResult(
      'bigip-routes',
      `${name} has no routes through its tunnel, so there is nothing to check`,
      name,
    );
  }
  report.pass('bigip-routes', `${name}: every pod subnet has a route through the tunnel`, name);
}

/** If the tunnel's port or VNI is only assumed to be flannel's, that is a warning unless traffic through the tunnel is verified. */
function reportMatchingTunnel(
  tunnelPath: string,
  { bigip: { name }, isTunnelVerified }: PathAnalysis,
  { assumptions = [], report }: CheckContext,
): void {
  const assumption = `flannel's ConfigMap was not read, so flannel is assumed to use the tunnel's ${assumptions.join(' and ')}`;
  if (assumptions.length === 0) {
    report.pass('bigip-tunnel', `${name}: tunnel ${tunnelPath} has the expected settings`, name);
  } else if (isTunnelVerified) {
    report.pass('bigip-tunnel', `${name}: the tunnel carries traffic. ${assumption}`, name);
  } else {
    report.warn('bigip-tunnel', {
      rule: 'vxlan-port-assumed',
      message: `${name}: ${assumption}. If that assumption is wrong, the tunnel carries no traffic.`,
      subjects: [name],
      advice: `flannel's default port is ${DEFAULT_VXLAN_PORT}. To see its port (dstport) and VNI (id), run this command on a node:\n  ip -d link show type vxlan`,
      isDefault: true,
    });
  }
}

function describeFdbRecordOwner({ owner, doesCisWriteFdbAndArp }: PathAnalysis): string {
  if (!doesCisWriteFdbAndArp)
    return owner === 'flannel-bigip'
      ? 'flannel-bigip maintains the records'
      : 'The records are maintained manually';
  return 'CIS maintains the records';
}

/** Finds what keeps the BIG-IP from getting a tunnel of its own. Without a subnet, no later check would report an error that blocks `apply`. */
function findTunnelObstacle(analysis: PathAnalysis, lacksSubnet: boolean): Finding | undefined {
  const isTunnelTaken = ({ rule }: Finding) =>
    rule === 'tunnel-twin' || rule === 'self-ip-elsewhere';
  const blockingError = lacksSubnet ? analysis.plan.findings.find(isTunnelTaken) : undefined;
  return findBlockingForeignTunnel(analysis) ?? blockingError;
}

/** Finds the warning about another cluster's tunnel, unless the site has a working tunnel of its own. Every other fix could harm that cluster. */
function findBlockingForeignTunnel({
  device,
  plan,
  isTunnelVerified,
}: PathAnalysis): Finding | undefined {
  const { tunnel } = device;
  // An overlap concerns only the nodes that it names.
  const concernsWholeTunnel = ({ object, nodes }: Finding) =>
    tunnel === null || object === tunnel.path || (nodes === undefined && !isTunnelVerified);
  return plan.findings.filter(isAboutForeignTunnel).find(concernsWholeTunnel);
}

function reportMissingTunnel(name: string, plan: Plan, report: Report): void {
  const onboardingWarning = plan.findings.find(({ rule }) => rule === 'onboarding-deletes');
  report.problem('bigip-tunnel', {
    subjects: [name],
    rule: 'tunnel-missing',
    impact: BREAKS_ALL_PATHS,
    message: `${name} has no VXLAN tunnel, so it cannot exchange traffic with pods.`,
    advice:
      onboardingWarning && advise`${onboardingWarning.message}\n${onboardingWarning.fix ?? ''}`,
    ...suggestApply(plan),
  });
}

function reportTunnelMustBeReplaced(
  name: string,
  { rule, message }: Finding,
  { risks }: Plan,
  context: CheckContext,
): void {
  const remediation = {
    commands: [citeCommand('apply', '--replace')],
    interrupts: `All traffic through the tunnel of ${name} stops until the nodes learn its new MAC.`,
  };
  context.report.problem('bigip-tunnel', {
    subjects: [name],
    rule,
    message,
    remediation,
    advice: joinAdvice(listSiteEdits(risks), '\n') || undefined,
    impact: mayTunnelCarryTraffic(name, context) ? MAY_BREAK_ALL_PATHS : BREAKS_ALL_PATHS,
  });
}

/** Checks a BIG-IP in static-routes mode: its routes to the pod subnets, and the source addresses that SNAT automap uses. */
export function checkRoutedBigip(bigip: RoutedBigIp, bigipPlan: Plan, context: CheckContext): void {
  const { site, leases, report } = context;
  const { name } = bigip;
  const plan = discardChangesIfWrongCluster(bigipPlan);
  const analysis = analyzeBigip(name, plan, context);
  if (analysis === null) return;

  // The plan creates static routes, so its findings would mislead a site that needs its tunnel.
  const missingTunnelProblem = describePodsBehindMissingTunnel(name, analysis, context);
  if (missingTunnelProblem && !plan.findings.some(isAboutWrongCluster)) {
    report.problem('bigip-routes', missingTunnelProblem);
    report.skip('bigip-self-ip', {
      message: `Requires a working tunnel on ${name}`,
      subjects: [name],
      causedBy: [failureOf(['bigip-routes'], name)],
    });
    return;
  }

  const { device } = analysis;
  const explainedPaths = reportPlanFindings(analysis, 'bigip-routes', context);
  reportStaleRoutes(analysis, context);
  reportUnsavedConfig(analysis, 'bigip-routes', context);

  const vlans = listNodeFacingVlans(bigip, device, site);
  for (const vlan of vlans) checkStaticRouteSnat(name, omitForeignPools(analysis), vlan, context);

  if (leases === null) {
    report.skipWithoutLeases('bigip-routes', name);
  } else if (filterPodLeases(leases, site).length === 0) {
    const cause = failureOf(['nodes-lease', 'etcd-leases']);
    report.skip('bigip-routes', {
      message: 'No node has a pod subnet',
      subjects: [name],
      causedBy: [cause],
    });
  } else if (!plan.findings.some(isAboutWrongCluster)) {
    checkNodeReachability(analysis, explainedPaths, { ...context, leases });
    reportWiderRoutes(analysis, context);
    reportRouteArpAndFdbDrift(analysis, context);
    reportRouteOwner(analysis, context);
  }

  report.pass(
    'bigip-self-ip',
    `${name}: ${describeSourceAddresses(analysis.traffic, vlans)}`,
    name,
  );
}

/** Reports the nodes that are outside the network of a BIG-IP's `publicIP`. The site file shows them even if the BIG-IP was not read. */
export function reportUnreachableGateways(
  name: string,
  plan: Plan,
  { report }: CheckContext,
): void {
  for (const finding of plan.findings.filter(({ rule }) => rule === 'gateway-unreachable')) {
    report.planFinding('bigip-routes', finding, { subjects: [name], impact: MAY_BREAK_ALL_PATHS });
  }
}

export function checkAzureRoutes({ site, observed, report }: CheckContext): void {
  const subjects = site.bigips.map(({ name }) => name);
  for (const finding of checkAzureRouteTable(site, observed)) {
    report.planFinding('bigip-routes', finding, {
      subjects,
      isAside: true,
      impact: MAY_BREAK_ALL_PATHS,
    });
  }
}

/** Reports that `doctor` could not tell whether F5 Declarative Onboarding is installed, which deletes tunnels and routes that it did not create. */
export function reportUncheckedDeclarativeOnboarding(
  bigip: BigIp,
  { observed, report }: CheckContext,
): void {
  const { name } = bigip;
  const readResult = observed.bigips.get(name);
  const reason =
    readResult?.state === 'read' ? readResult.value.onboardingUnknownBecause : undefined;
  const objectsAtRisk = listObjectsDeletedByOnboarding(bigip);
  if (reason === undefined || objectsAtRisk.length === 0) return;

  report.skip(bigip.mode === 'vxlan' ? 'bigip-tunnel' : 'bigip-routes', {
    rule: 'onboarding-deletes',
    isAside: true,
    message: `Declarative Onboarding was not checked on ${name}: ${reason}. If it is installed, each declaration deletes ${objectsAtRisk.join(' and ')}`,
    subjects: [name],
  });
}

function analyzeBigip(name: string, plan: Plan, context: CheckContext): PathAnalysis | null {
  const traffic = context.trafficByBigip.get(name);
  return traffic ? analyzePaths(traffic, plan, context) : null;
}

/** Returns whether a finding says that the Nodes belong to another cluster or network. Checking routes to their subnets is then pointless. */
function isAboutWrongCluster({ rule, severity }: Finding): boolean {
  return severity === 'error' && (rule === 'other-cluster' || rule === 'network-differs');
}

/**
 * If the kubeconfig appears to point at the wrong cluster, returns a plan with that finding as its
 * first error and no changes. The changes would be based on the wrong Nodes.
 */
function discardChangesIfWrongCluster(plan: Plan): Plan {
  const wrongCluster = plan.findings.find(
    (finding) => finding.rule === 'other-cluster' && !isAboutForeignTunnel(finding),
  );
  if (wrongCluster === undefined) return plan;

  const otherFindings = plan.findings.filter((finding) => finding !== wrongCluster);
  const findings: Finding[] = [{ ...wrongCluster, severity: 'error' }, ...otherFindings];
  return { ...plan, changes: [], findings };
}
