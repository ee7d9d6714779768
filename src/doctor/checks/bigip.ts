import type { Lease } from '../../flannel/lease.ts';
import { filterPodLeases } from '../../leases/bigip-lease.ts';
import { storesSubnetsInKubernetes } from '../../leases/leases.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import { splitVlanEntryPath } from '../../model/bigip/route-domain-vlans.ts';
import type { Change, DeviceChange, Plan } from '../../model/change.ts';
import type { Finding, RuleId } from '../../model/finding.ts';
import type { ObservedBigip, ReadResult } from '../../model/state.ts';
import { listObjectsOnboardingDeletes } from '../../plan/bigip/routes/onboarding.ts';
import { listTunnelRoutes } from '../../plan/bigip/routes/ownership.ts';
import { resolveRouteNodeAddress } from '../../plan/bigip/routes/route-findings.ts';
import { findDeletionsNeededByRoutes } from '../../plan/bigip/vxlan/entries-only.ts';
import { isUnallocatedSubnet } from '../../site/allocated-subnet.ts';
import { type BigIp, hasPodRoutes, type RoutedBigIp, type TunnelBigIp } from '../../site/site.ts';
import { groupBy } from '../../util/group-by.ts';
import { pluralize, truncatedList } from '../../util/wording.ts';
import type { CheckContext, CheckDetails, CheckId, CheckResults } from '../check.ts';
import { formatExpectedAndFound, suggestApply } from '../remediation.ts';
import { listNodeFacingVlans } from './pools.ts';
import { CHECK_ID_BY_RESOURCE_KIND, checkNodeReachability } from './reachability.ts';
import { checkRoutedSnat, checkTunnelSnat } from './snat.ts';
import { describeSourceAddresses } from './source-addresses.ts';

const TUNNEL_CHECKS = ['bigip-tunnel', 'bigip-self-ip', 'bigip-fdb', 'bigip-arp'] as const;
const TUNNEL_WITH_ROUTES_CHECKS = [...TUNNEL_CHECKS, 'bigip-routes'] as const;
const STATIC_ROUTE_CHECKS = ['bigip-self-ip', 'bigip-routes'] as const;

/** These checks test whether the BIG-IP reaches pods, and run in both modes. */
const TRAFFIC_CHECKS = ['bigip-pools', 'bigip-pool-members', 'bigip-to-pods'] as const;

const RUN_WATCH_ADVICE =
  'Run `flannel-bigip watch` as a service to update the ARP entries automatically. A node gets a new VTEP MAC at each reboot.';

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
  const { site, leases, results } = context;
  const { name } = bigip;
  const checkIds = hasPodRoutes(bigip) ? TUNNEL_WITH_ROUTES_CHECKS : TUNNEL_CHECKS;
  const device = requireDevice(input, checkIds, results);
  if (device === null) return;
  if (isUnallocatedSubnet(bigip.ipv4.subnet)) {
    results.skip(
      checkIds,
      `${name} has not been allocated a subnet yet`,
      'nodes-annotations',
      name,
    );
    return;
  }

  const { tunnel, fdb, arp } = device;
  const needsReplacement = input.plan.findings.find(({ rule }) => rule === 'object-differs');
  if (tunnel === null || needsReplacement) {
    if (needsReplacement) reportTunnelReplacement(name, needsReplacement, results);
    else reportMissingTunnel(input, results);
    results.skip(checkIds.slice(1), `Requires a working tunnel on ${name}`, 'bigip-tunnel', name);
    return;
  }

  reportDrift(input, device, 'bigip-tunnel', results);
  if (leases === null) {
    results.skipWithoutLeases(checkIds.slice(2), name);
  } else {
    checkNodeReachability(bigip, device, input.plan, { ...context, leases });
    reportUnknownFdbRecords(name, device, leases, results);
  }
  checkTunnelSnat(bigip, device, context);

  // Each of the following calls takes effect only if its check has no result yet.
  results.pass('bigip-tunnel', `${name}: tunnel ${tunnel.path} matches the site file`, name);
  if (bigip.ipv4.selfIP === null) {
    results.skipEmpty('bigip-self-ip', `The site file sets no selfIP for ${name}`, name);
  }
  results.pass('bigip-self-ip', `${name}: the tunnel has the expected self IP`, name);

  if (fdb.length === 0) results.skipEmpty('bigip-fdb', `${name} has no FDB records`, name);
  results.pass('bigip-fdb', `${name}: every node has an FDB record (${fdb.length} in total)`, name);

  if (arp.length === 0) {
    results.skipEmpty('bigip-arp', `${name} has no ARP entries for pods or nodes`, name);
  }
  results.pass('bigip-arp', `${name}: no stale ARP entries (${arp.length} checked)`, name);

  if (!hasPodRoutes(bigip)) return;
  if (listTunnelRoutes(site, device).length === 0) {
    results.skipEmpty('bigip-routes', `${name} has no routes through its tunnel`, name);
  }
  results.pass('bigip-routes', `${name}: every pod subnet has a route through the tunnel`, name);
}

/** Warns about FDB records whose MAC is in no lease. They remain after a node is removed or gets a new MAC. */
function reportUnknownFdbRecords(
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
    message: `${name} has no VXLAN tunnel, so it cannot exchange traffic with pods.`,
    advice: onboardingWarning && `${onboardingWarning.message}\n${onboardingWarning.fix}`,
    ...suggestApply(plan, results),
  });
}

function reportTunnelReplacement(
  name: string,
  { rule, message }: Finding,
  results: CheckResults,
): void {
  const remediation = {
    commands: [results.formatCommand('apply --replace')],
    interrupts: `All traffic through the tunnel of ${name} stops until the nodes learn its new MAC.`,
  };
  results.fail('bigip-tunnel', { subjects: [name], rule, message, remediation });
}

/** Checks a BIG-IP in static-routes mode: its routes to the pod subnets, and the source addresses that SNAT automap uses. */
export function checkRoutedBigip(
  bigip: RoutedBigIp,
  input: BigipCheckInput,
  context: CheckContext,
): void {
  const { site, leases, results } = context;
  const device = requireDevice(input, STATIC_ROUTE_CHECKS, results);
  if (device === null) {
    const gatewayFindings = input.plan.findings.filter(
      ({ rule }) => rule === 'gateway-unreachable',
    );
    for (const finding of gatewayFindings) {
      results.reportFinding('bigip-routes', finding, { subjects: [input.name] });
    }
    return;
  }

  const { name } = bigip;
  const plan = prioritizeWrongCluster(input.plan);
  reportDrift({ ...input, plan }, device, 'bigip-routes', results, storesSubnetsInKubernetes(site));

  const vlans = listNodeFacingVlans(bigip, device, site);
  for (const vlan of vlans) {
    // Only one self IP failure is reported at a time.
    if (!results.findFailure(['bigip-self-ip'], name)) checkRoutedSnat(name, device, vlan, context);
  }

  if (leases === null) {
    results.skipWithoutLeases('bigip-routes', name);
  } else if (filterPodLeases(leases, site).length === 0) {
    const cause = results.findFailure(['nodes-lease', 'etcd-leases']);
    results.skip('bigip-routes', 'No node has a pod subnet', cause, name);
  } else {
    checkNodeReachability(bigip, device, plan, { ...context, leases });
  }

  results.pass(
    'bigip-self-ip',
    `${name}: ${describeSourceAddresses(bigip, device, vlans, context)}`,
    name,
  );
  results.pass('bigip-routes', `${name}: every pod subnet has a route`, name);
}

/**
 * Reports that `doctor` could not tell whether F5 Declarative Onboarding is installed. That matters
 * because Declarative Onboarding deletes tunnels and routes that it did not create. Call this
 * function after the BIG-IP's other checks, or its result would suppress their passes.
 */
export function reportUnknownOnboarding(
  bigip: BigIp,
  { name, readResult }: BigipCheckInput,
  results: CheckResults,
): void {
  const reason =
    readResult.state === 'read' ? readResult.value.onboardingUnknownBecause : undefined;
  const objectsAtRisk = listObjectsOnboardingDeletes(bigip);
  if (reason === undefined || objectsAtRisk.length === 0) return;

  results.add(bigip.mode === 'vxlan' ? 'bigip-tunnel' : 'bigip-routes', 'skip', {
    rule: 'onboarding-deletes',
    message: `Declarative Onboarding was not checked on ${name}: ${reason}. If it is installed, each declaration deletes ${objectsAtRisk.join(' and ')}`,
    subjects: [name],
  });
}

/** Runs the `bigip-reachable` check and returns the device state. If the BIG-IP was not read, it skips the dependent checks and returns null. */
function requireDevice(
  { name, readResult }: BigipCheckInput,
  modeCheckIds: readonly CheckId[],
  results: CheckResults,
): DeviceState | null {
  const dependentIds = [...modeCheckIds, ...TRAFFIC_CHECKS];
  if (!results.requireRead('bigip-reachable', readResult, dependentIds, name)) return null;

  const { device } = readResult.value;
  results.pass(
    'bigip-reachable',
    `Connected to ${name} (${device.hostname}, version ${device.version})`,
    name,
  );
  return device;
}

/**
 * If the kubeconfig appears to point at the wrong cluster, returns a plan with that finding as its
 * first error and no changes. The changes would be based on the wrong Nodes.
 */
function prioritizeWrongCluster(plan: Plan): Plan {
  const wrongCluster = plan.findings.find(({ rule }) => rule === 'other-cluster');
  if (wrongCluster === undefined) return plan;

  const otherFindings = plan.findings.filter((finding) => finding !== wrongCluster);
  const findings: Finding[] = [{ ...wrongCluster, severity: 'error' }, ...otherFindings];
  return { ...plan, changes: [], findings };
}

/** These rules concern routes whose destination is not a current node of the site. */
const UNMATCHED_ROUTE_RULES: ReadonlySet<RuleId> = new Set([
  'route-without-lease',
  'route-in-use',
  'route-outside-network',
]);

/**
 * Reports how a BIG-IP differs from its desired state. Each finding of the plan becomes a check
 * result, and the planned changes become one failure for each affected check.
 *
 * @param defaultId the check that reports whatever has no more specific check
 */
function reportDrift(
  { name, plan }: BigipCheckInput,
  device: DeviceState,
  defaultId: CheckId,
  results: CheckResults,
  areSubnetsInKubernetes = false,
): void {
  const subjects = [name];
  for (const finding of plan.findings) {
    // Stale routes are reported below, and routes outside the cluster CIDR do not affect pods.
    if (UNMATCHED_ROUTE_RULES.has(finding.rule)) continue;
    // A missing HA peer is a failure, because traffic must also flow after a failover.
    const severity = finding.rule === 'peer-missing' ? 'error' : finding.severity;
    const id = selectCheckForRule(finding.rule, defaultId);
    results.reportFinding(id, { ...finding, severity }, { subjects });
  }

  const fix = suggestApply(plan, results);
  const changes = plan.changes as readonly DeviceChange[];
  const staleDeletions = findStaleRouteDeletions(plan);
  const cleanupChanges = new Set<Change>([
    ...staleDeletions,
    ...findDeletionsNeededByRoutes(staleDeletions, changes),
  ]);
  const drift = changes.filter(
    (change) => change.target !== 'saved-config' && !cleanupChanges.has(change),
  );
  const driftByCheck = groupBy(
    drift,
    ({ target }) => CHECK_ID_BY_RESOURCE_KIND[target] ?? defaultId,
  );
  for (const [id, checkChanges] of driftByCheck) {
    results.fail(id, { ...describeDrift(id, name, checkChanges), ...fix });
  }

  const routesInUse = plan.findings.filter(({ rule }) => rule === 'route-in-use');
  const staleRoutes = [...staleDeletions, ...routesInUse];
  reportStaleRoutes(name, staleRoutes, device, areSubnetsInKubernetes, results);

  const isOnlyUnsaved = changes.length > 0 && drift.length + staleDeletions.length === 0;
  if (isOnlyUnsaved) {
    const message = `${name} has unsaved configuration changes, which will be lost at the next reboot.`;
    results.warn(defaultId, { message, subjects, ...fix });
  }
}

function describeDrift(id: CheckId, name: string, changes: readonly DeviceChange[]): CheckDetails {
  const [firstChange] = changes;
  const areAllMissing = changes.every(({ action }) => action === 'create');
  const others =
    changes.length > 1 ? ` and ${pluralize(changes.length - 1, 'other object')} are` : ' is';
  const state = areAllMissing ? 'missing' : 'out of sync with the site file';
  const { expected, found } = formatExpectedAndFound(firstChange?.fields ?? []);
  return {
    message: `${name}: ${firstChange && describeObject(firstChange)}${others} ${state}.`,
    subjects: [name],
    expected,
    found: areAllMissing ? undefined : found,
    advice: id === 'bigip-arp' && !areAllMissing ? RUN_WATCH_ADVICE : undefined,
  };
}

function describeObject({ target, object }: DeviceChange): string {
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
function reportStaleRoutes(
  name: string,
  staleRoutes: readonly Pick<Finding, 'object'>[],
  device: DeviceState,
  areSubnetsInKubernetes: boolean,
  results: CheckResults,
): void {
  if (staleRoutes.length === 0) return;

  const paths = new Set(staleRoutes.map(({ object }) => object));
  const routes = device.routes.filter(({ path }) => paths.has(path));
  const nodes = truncatedList(routes.map((route) => resolveRouteNodeAddress(route, device)));
  const message = `${name} has stale routes to nodes that ${areSubnetsInKubernetes ? 'no longer exist in Kubernetes' : 'have no flannel lease'}: ${nodes}.`;
  const cause = results.findFailure(['nodes-lease']);
  if (cause) {
    results.skip('bigip-routes', message, cause, name);
    return;
  }

  results.warn('bigip-routes', {
    message,
    subjects: [name],
    advice: `Check whether ${areSubnetsInKubernetes ? 'a kubelet' : 'flanneld'} is still running on those nodes. If they were permanently removed, run \`${results.formatCommand('apply')}\` to delete the routes.`,
  });
}

function selectCheckForRule(rule: RuleId, defaultId: CheckId): CheckId {
  if (rule.startsWith('fdb-')) return 'bigip-fdb';
  if (rule.startsWith('arp-')) return 'bigip-arp';
  if (rule.startsWith('next-hop') || rule === 'network-taken') return 'bigip-routes';
  return rule.includes('self-ip') ? 'bigip-self-ip' : defaultId;
}
