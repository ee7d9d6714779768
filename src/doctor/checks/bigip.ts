import type { Lease } from '../../flannel/lease.ts';
import { filterPodLeases } from '../../leases/bigip-lease.ts';
import { type DeviceState, listTunnelSelfIps } from '../../model/bigip/device-state.ts';
import type { Plan } from '../../model/change.ts';
import type { Finding } from '../../model/finding.ts';
import type { ObservedBigip, ReadResult } from '../../model/state.ts';
import { subnetContains } from '../../net/address.ts';
import { listObjectsDeletedByOnboarding } from '../../plan/bigip/routes/onboarding.ts';
import { checkNodesRunVxlan } from '../../plan/nodes/node-backend.ts';
import { isUnallocatedSubnet } from '../../site/allocated-subnet.ts';
import {
  type BigIp,
  hasPodRoutes,
  type RoutedBigIp,
  type Site,
  type TunnelBigIp,
} from '../../site/site.ts';
import { listTunnelRoutes } from '../../traffic/site-objects.ts';
import { truncatedList } from '../../util/wording.ts';
import type { CheckContext, CheckId, CheckResults } from '../check.ts';
import { listNodeFacingVlans } from '../node-facing-vlans.ts';
import { analyzePaths, type PathAnalysis } from '../paths/path-analysis.ts';
import { suggestApply } from '../remediation.ts';
import { checkCisTunnelFlag } from './cis.ts';
import {
  reportRouteArpAndFdbDrift,
  reportStaleRoutes,
  reportTunnelDrift,
  reportUnsavedConfig,
} from './drift.ts';
import { reportPlanFindings } from './plan-findings.ts';
import { checkNodeReachability } from './reachability.ts';
import { reportRouteOwner, reportWiderRoutes } from './route-owner.ts';
import { checkStaticRouteSnat, checkTunnelSnat } from './snat.ts';
import { describeSourceAddresses } from './source-addresses.ts';
import { reportStaleArpEntries } from './stale-arp-entries.ts';

const TUNNEL_CHECKS = ['bigip-tunnel', 'bigip-self-ip', 'bigip-fdb', 'bigip-arp'] as const;
const TUNNEL_WITH_ROUTES_CHECKS = [...TUNNEL_CHECKS, 'bigip-routes'] as const;
const STATIC_ROUTE_CHECKS = ['bigip-self-ip', 'bigip-routes'] as const;

/** These checks test whether the BIG-IP reaches pods, and run in both modes. */
const TRAFFIC_CHECKS = ['bigip-pools', 'bigip-pool-members', 'bigip-to-pods'] as const;

/** The observed state of one BIG-IP, and the changes that `apply` would make on it. */
export interface BigipCheckInput {
  readonly name: string;
  readonly readResult: ReadResult<ObservedBigip>;
  readonly plan: Plan;
}

/** Checks a BIG-IP in VXLAN mode: its tunnel and self IP against the site file, and its FDB records, ARP entries and routes against the leases. */
export function checkTunnelBigip(
  bigip: TunnelBigIp,
  input: BigipCheckInput,
  context: CheckContext,
): void {
  const { leases, results } = context;
  const { name } = bigip;
  const checkIds = hasPodRoutes(bigip) ? TUNNEL_WITH_ROUTES_CHECKS : TUNNEL_CHECKS;
  const analysis = checkConnectionAndAnalyzePaths(input, checkIds, context);
  if (analysis === null) return;
  const subnetProblem = describeUnusableSubnet(bigip, context.site);
  if (subnetProblem !== null) {
    results.skip(checkIds, subnetProblem, 'nodes-annotations', name);
    return;
  }

  const { device, plan, isTunnelVerified } = analysis;
  const { tunnel } = device;
  const needsReplacement =
    !isTunnelVerified && plan.findings.find(({ rule }) => rule === 'object-differs');
  if (tunnel === null || needsReplacement) {
    const backendError = checkNodesRunVxlan(bigip, context.site, context.observed);
    if (needsReplacement) reportTunnelMustBeReplaced(name, needsReplacement, results);
    else if (backendError)
      results.reportFinding('bigip-tunnel', backendError, { subjects: [name] });
    else reportMissingTunnel(input, results);
    const cause =
      results.findFailure(['bigip-tunnel'], name) ??
      (backendError ? results.findPacketLossCause(name) : undefined);
    results.skip(checkIds.slice(1), `Requires a working tunnel on ${name}`, cause, name);
    return;
  }

  const explainedPaths = reportPlanFindings(analysis, 'bigip-tunnel', context);
  reportTunnelDrift(analysis, context);
  reportStaleRoutes(analysis, context);
  reportUnsavedConfig(analysis, 'bigip-tunnel', context);
  if (leases === null) {
    results.skipWithoutLeases(checkIds.slice(2), name);
  } else {
    checkNodeReachability(analysis, explainedPaths, { ...context, leases });
    reportWiderRoutes(analysis, context);
    reportRouteArpAndFdbDrift(analysis, context);
    reportStaleArpEntries(analysis, context);
    checkCisTunnelFlag(bigip, analysis, context);
    reportFdbRecordsWithoutLease(name, device, leases, results);
  }
  checkTunnelSnat(bigip, device, context);
  passRemainingTunnelChecks(bigip, tunnel.path, analysis, context);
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
  const { site, results } = context;
  const { name } = bigip;
  const { device } = analysis;
  const { fdb, arp } = device;
  results.pass(
    'bigip-tunnel',
    `${name}: tunnel ${tunnelPath} matches ${context.isSiteDerived ? "flannel's network config" : 'the site file'}`,
    name,
  );
  if (bigip.ipv4.selfIP === null) {
    results.skipIfNoResult('bigip-self-ip', `The site file sets no selfIP for ${name}`, name);
  }
  const isOpen = listTunnelSelfIps(device).some(({ allowService }) => allowService === 'all');
  const lockdownNote = isOpen ? '. Pods can connect to all of its ports (allow-service all)' : '';
  results.pass(
    'bigip-self-ip',
    `${name}: the tunnel has the expected self IP${lockdownNote}`,
    name,
  );

  if (fdb.length === 0) {
    results.skipIfNoResult(
      'bigip-fdb',
      `${name} has no FDB records, so there is nothing to check`,
      name,
    );
  }
  const fdbSummary = `${name}: every node has an FDB record (${fdb.length} in total)`;
  results.pass('bigip-fdb', `${fdbSummary}. ${describeFdbRecordOwner(analysis)}`, name);

  if (arp.length === 0) {
    results.skipIfNoResult(
      'bigip-arp',
      `${name} has no ARP entries for pods or nodes, so there is nothing to check`,
      name,
    );
  }
  results.pass('bigip-arp', `${name}: no stale ARP entries (${arp.length} checked)`, name);

  if (!hasPodRoutes(bigip)) return;
  if (listTunnelRoutes(site, device).length === 0) {
    results.skipIfNoResult(
      'bigip-routes',
      `${name} has no routes through its tunnel, so there is nothing to check`,
      name,
    );
  }
  results.pass('bigip-routes', `${name}: every pod subnet has a route through the tunnel`, name);
}

function describeFdbRecordOwner({ owner, doesCisWriteFdbAndArp }: PathAnalysis): string {
  if (!doesCisWriteFdbAndArp)
    return owner === 'flannel-bigip'
      ? 'flannel-bigip maintains the records'
      : 'The records are maintained manually';
  return 'CIS maintains the records';
}

/** Warns about FDB records whose MAC is in no lease. They remain after a node is removed or gets a new MAC. */
function reportFdbRecordsWithoutLease(
  name: string,
  { fdb }: DeviceState,
  leases: readonly Lease[],
  results: CheckResults,
): void {
  const leaseMacs = new Set(leases.map(({ value }) => typeof value !== 'string' && value.vtepMAC));
  const unknown = fdb.filter(({ mac, description }) => description === null && !leaseMacs.has(mac));
  if (unknown.length === 0 || results.findFailure(['bigip-fdb'], name)) return;

  const records = unknown.map(({ mac, endpoint }) => `${mac} (${endpoint})`);
  results.warn('bigip-fdb', {
    message: `${name} has FDB records whose MAC is not in any flannel lease: ${truncatedList(records)}.`,
    subjects: [name],
    advice: 'Ignore this warning if those nodes were permanently removed.',
  });
}

function reportMissingTunnel({ name, plan }: BigipCheckInput, results: CheckResults): void {
  const onboardingWarning = plan.findings.find(({ rule }) => rule === 'onboarding-deletes');
  results.fail('bigip-tunnel', {
    subjects: [name],
    rule: 'tunnel-missing',
    traffic: { state: 'lost' },
    message: `${name} has no VXLAN tunnel, so it cannot exchange traffic with pods.`,
    advice: onboardingWarning && `${onboardingWarning.message}\n${onboardingWarning.fix}`,
    ...suggestApply(plan, results),
  });
}

function reportTunnelMustBeReplaced(
  name: string,
  { rule, message }: Finding,
  results: CheckResults,
): void {
  const remediation = {
    commands: [results.formatCommand('apply --replace')],
    interrupts: `All traffic through the tunnel of ${name} stops until the nodes learn its new MAC.`,
  };
  results.fail('bigip-tunnel', {
    subjects: [name],
    rule,
    message,
    remediation,
    traffic: { state: 'lost' },
  });
}

/** Checks a BIG-IP in static-routes mode: its routes to the pod subnets, and the source addresses that SNAT automap uses. */
export function checkRoutedBigip(
  bigip: RoutedBigIp,
  input: BigipCheckInput,
  context: CheckContext,
): void {
  const { site, leases, results } = context;
  const plan = discardChangesIfWrongCluster(input.plan);
  const analysis = checkConnectionAndAnalyzePaths({ ...input, plan }, STATIC_ROUTE_CHECKS, context);
  if (analysis === null) {
    const gatewayFindings = input.plan.findings.filter(
      ({ rule }) => rule === 'gateway-unreachable',
    );
    for (const finding of gatewayFindings) {
      results.reportFinding('bigip-routes', finding, { subjects: [input.name] });
    }
    return;
  }

  const { name } = bigip;
  const { device } = analysis;
  const explainedPaths = reportPlanFindings(analysis, 'bigip-routes', context);
  reportStaleRoutes(analysis, context);
  reportUnsavedConfig(analysis, 'bigip-routes', context);

  const vlans = listNodeFacingVlans(bigip, device, site);
  for (const vlan of vlans) {
    // Stop at the first failure, so that each BIG-IP reports only one self IP problem.
    if (!results.findFailure(['bigip-self-ip'], name))
      checkStaticRouteSnat(name, device, vlan, context);
  }

  if (leases === null) {
    results.skipWithoutLeases('bigip-routes', name);
  } else if (filterPodLeases(leases, site).length === 0) {
    const cause = results.findFailure(['nodes-lease', 'etcd-leases']);
    results.skip('bigip-routes', 'No node has a pod subnet', cause, name);
  } else if (!plan.findings.some(isAboutWrongCluster)) {
    checkNodeReachability(analysis, explainedPaths, { ...context, leases });
    reportWiderRoutes(analysis, context);
    reportRouteArpAndFdbDrift(analysis, context);
    reportRouteOwner(analysis, context);
  }

  results.pass(
    'bigip-self-ip',
    `${name}: ${describeSourceAddresses(analysis.traffic, vlans)}`,
    name,
  );
}

/**
 * Reports that `doctor` could not tell whether F5 Declarative Onboarding is installed, which deletes tunnels and routes that it did not
 * create. Call this function last, because a check records a pass only if it has no result yet.
 */
export function reportUncheckedDeclarativeOnboarding(
  bigip: BigIp,
  { name, readResult }: BigipCheckInput,
  results: CheckResults,
): void {
  const reason =
    readResult.state === 'read' ? readResult.value.onboardingUnknownBecause : undefined;
  const objectsAtRisk = listObjectsDeletedByOnboarding(bigip);
  if (reason === undefined || objectsAtRisk.length === 0) return;

  results.add(bigip.mode === 'vxlan' ? 'bigip-tunnel' : 'bigip-routes', 'skip', {
    rule: 'onboarding-deletes',
    message: `Declarative Onboarding was not checked on ${name}: ${reason}. If it is installed, each declaration deletes ${objectsAtRisk.join(' and ')}`,
    subjects: [name],
  });
}

/** Runs the `bigip-reachable` check and analyses the BIG-IP's paths. If the BIG-IP was not read, it skips the dependent checks and returns null. */
function checkConnectionAndAnalyzePaths(
  { name, readResult, plan }: BigipCheckInput,
  modeCheckIds: readonly CheckId[],
  context: CheckContext,
): PathAnalysis | null {
  const { results, trafficByBigip } = context;
  const dependentIds = [...modeCheckIds, ...TRAFFIC_CHECKS];
  if (!results.ensureReadOrReport('bigip-reachable', readResult, dependentIds, name)) return null;

  const { device } = readResult.value;
  results.pass(
    'bigip-reachable',
    `Connected to ${name} (${device.hostname}, version ${device.version})`,
    name,
  );
  const traffic = trafficByBigip.get(name);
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
  const wrongCluster = plan.findings.find(({ rule }) => rule === 'other-cluster');
  if (wrongCluster === undefined) return plan;

  const otherFindings = plan.findings.filter((finding) => finding !== wrongCluster);
  const findings: Finding[] = [{ ...wrongCluster, severity: 'error' }, ...otherFindings];
  return { ...plan, changes: [], findings };
}
