import { CNI_DRIVERS } from '../../../core/cni/registry.ts';
import type { Lease } from '../../../core/flannel/lease.ts';
import { isVxlan } from '../../../core/flannel/network-config.ts';
import { hasFlannelKeys } from '../../../core/flannel/snapshot.ts';
import { storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import { resolveSite } from '../../../core/leases/resolve-site.ts';
import type { Plan } from '../../../core/model/change.ts';
import { type Finding, renderPlanAdvice } from '../../../core/model/finding.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import { planApply } from '../../../core/plan/apply.ts';
import { type HostNode, identifyHostNode } from '../../../core/plan/host/host-node.ts';
import { checkAzureRouteTable } from '../../../core/plan/nodes/azure-route-table.ts';
import {
  addIgnoreNodesAdvice,
  ignoreNodesLeftOutByCis,
} from '../../../core/plan/nodes/cis-node-selector.ts';
import { checkNodesRunVxlan } from '../../../core/plan/nodes/node-backend.ts';
import { getLeasesForReachability } from '../../../core/plan/nodes/node-reservations.ts';
import { checkForKubeSubnetManager } from '../../../core/plan/nodes/subnet-manager.ts';
import { DEFAULT_APPLY_OPTIONS, type ProviderFilter } from '../../../core/plan/options.ts';
import { routedBigips, type Site, vxlanBigips } from '../../../core/site/site.ts';
import { runAllSteps, type Steps } from '../../../util/steps.ts';
import { pluralize } from '../../../util/wording.ts';
import { type Assessment, assessFindings } from './assess.ts';
import { type CheckId, listSectionCheckIds, type Observations } from './check.ts';
import type { CheckContext, CheckContextWithLeases } from './check-context.ts';
import {
  type BigipCheckInput,
  checkRoutedBigip,
  checkTunnelBigip,
  reportUncheckedDeclarativeOnboarding,
} from './checks/bigip/bigip.ts';
import { checkCisIsRunning } from './checks/cis/cis-running.ts';
import { checkPublications } from './checks/cis/publications.ts';
import { checkSiteFile } from './checks/configuration/site-file.ts';
import { checkHostPings } from './checks/connectivity/packets.ts';
import { checkPoolMembers } from './checks/connectivity/pool-members.ts';
import { checkPoolHealth } from './checks/connectivity/pools.ts';
import { checkBigipToPods, checkInboundPacketFilter } from './checks/connectivity/probe-results.ts';
import { checkStandbyHasPools } from './checks/connectivity/standby-pools.ts';
import { checkEtcd } from './checks/etcd/etcd.ts';
import { checkHost, isOutsideCluster, reportNotANode } from './checks/host/host.ts';
import { checkKernelEntries } from './checks/host/host-entries.ts';
import { checkVxlanDevice } from './checks/host/vxlan-device.ts';
import { checkReturnPath } from './checks/return-path/return-path.ts';
import { checkBigipNodes } from './checks/routes/bigip-nodes.ts';
import { checkCisArguments } from './checks/routes/cis.ts';
import { checkNodesAgainstEtcd } from './checks/routes/nodes.ts';
import { checkOldPodAddresses } from './checks/routes/old-addresses.ts';
import { reportOrphanedPods } from './checks/routes/orphaned-pods.ts';
import { checkNodePodSubnets, reportUncheckedNodes } from './checks/routes/pod-subnets.ts';
import {
  BREAKS_CHECKS,
  type CheckFinding,
  failureOf,
  MAY_BREAK_ALL_PATHS,
  Report,
} from './findings.ts';
import { ApplyFixes } from './fixes/paused-fixes.ts';
import { createFixRenderer } from './fixes/render-fix.ts';
import { accountForUnreadParts, markHiddenPools } from './restricted-access.ts';
import { evaluateSite } from './site-model.ts';
import { modelSiteTraffic } from './site-traffic.ts';
import { findUnmatchedNodes, type UnmatchedNodes } from './unmatched-nodes.ts';

/** The results of all checks, with the observations on which they are based. */
export interface Diagnosis extends Observations, Assessment {
  /** Describes the flannel node on which `doctor` runs. It is null if this host is not a node. */
  readonly localNode: HostNode | null;
  readonly trafficByBigip: CheckContext['trafficByBigip'];
  readonly publications: CheckContext['publications'];
  /** Tells the user what to do next, as text with indented commands. It is set only if `doctor` ran without a site file. */
  readonly nextStep?: string | undefined;
}

export interface DiagnosisOptions {
  /** Selects checks and providers, as `--only` does. By default, all are selected. */
  readonly isSelected?: ProviderFilter;
  /** Adapts the commands of each fix, after they have been rendered for this host. */
  readonly adaptCommands?: (commands: readonly string[]) => readonly string[];
}

/**
 * Runs all checks of `doctor` on the observations, in the order of a packet's path. It does no I/O.
 *
 * @param formatCommand expands arguments to a flannel-bigip command line for suggested fixes
 */
export function diagnose(
  input: Observations,
  formatCommand: Report['formatCommand'],
  options: DiagnosisOptions = {},
): Diagnosis {
  return runAllSteps(diagnoseInSteps(input, formatCommand, options));
}

/** Works like `diagnose`, which takes seconds with thousands of nodes. `watch` writes routes between the steps. */
export function* diagnoseInSteps(
  input: Observations,
  formatCommand: Report['formatCommand'],
  options: DiagnosisOptions = {},
): Steps<Diagnosis> {
  const resolved = markHiddenPools({ ...input, site: resolveSite(input.site, input.observed) });
  const observations = input.isSiteDerived
    ? { ...resolved, site: ignoreNodesLeftOutByCis(resolved) }
    : resolved;
  const { site, observed, findings } = observations;
  const applyFixes = new ApplyFixes(appendEtcdApiIfAmbiguous(observed, formatCommand));
  const reported: CheckFinding[] = [];
  const report = new Report(applyFixes.formatCommand, (finding) => reported.push(finding));

  // The plan is the longest step. It comes first, because `watch` chooses a quiet moment only for the start of a diagnosis.
  const planOptions = { ...DEFAULT_APPLY_OPTIONS, countsReachableNodes: false };
  const sitePlan = planApply(site, observed, () => true, planOptions);
  const plan = renderPlanAdvice(addIgnoreNodesAdvice(sitePlan, observations), report.formatCommand);
  yield;

  const observedLeases = getLeasesForReachability(observed, site);
  const etcdUnusedError = storesSubnetsInKubernetes(site)
    ? null
    : findEtcdUnusedError(observedLeases, observed.nodes, site);
  const leases = etcdUnusedError === null ? observedLeases : null;
  const unmatched = findUnmatchedNodes(leases, observed, site);
  const localNode =
    site.cni === 'flannel' && leases && observed.host.state === 'read'
      ? identifyHostNode(observed.host.value, leases, site.network.config, site.bigips)
      : null;
  const trafficByBigip = modelSiteTraffic(observations, leases);
  yield;

  for (const traffic of trafficByBigip.values()) yield* traffic.evaluateInSteps();
  const model = evaluateSite(observations, trafficByBigip);
  const context = { ...observations, report, leases, ...model };
  const contextWithLeases = leases && { ...context, leases };
  yield;

  // Only an earlier failure can explain a problem, so the checks of causes run before those of symptoms.
  if (!observations.isSiteDerived || findings.length > 0) checkSiteFile(findings, context);
  if (etcdUnusedError) reportEtcdUnused(etcdUnusedError, observed.etcd, report);
  else if (!storesSubnetsInKubernetes(site)) runEtcdChecks(plan, unmatched, context);
  runHostChecks(localNode, contextWithLeases, context);
  runKubernetesChecks(plan, unmatched, localNode, context);
  yield;
  runBigipChecks(plan, context);
  yield;
  runHostPingChecks(localNode, contextWithLeases, context);
  runBigipToPodChecks(localNode, contextWithLeases, context);
  yield;

  const checkFindings = input.isWatchPaused
    ? applyFixes.replaceWithPauseAdvice(reported)
    : reported;
  return concludeDiagnosis({ ...observations, localNode, ...model }, checkFindings, options);
}

/** Completes a diagnosis with the results that follow from the findings of its checks. */
export function concludeDiagnosis(
  basis: Omit<Diagnosis, 'checks' | 'verdict'>,
  findings: readonly CheckFinding[],
  { isSelected = () => true, adaptCommands }: DiagnosisOptions,
): Diagnosis {
  const { localNode } = basis;
  const renderFix = createFixRenderer(localNode, basis, adaptCommands);
  return {
    ...basis,
    ...assessFindings(accountForUnreadParts(findings, basis), {
      ...basis,
      localNode: localNode?.lease?.name,
      isSelected,
      renderFix,
    }),
  };
}

function runHostPingChecks(
  localNode: HostNode | null,
  contextWithLeases: CheckContextWithLeases | null,
  { site, report }: CheckContext,
): void {
  if (localNode && contextWithLeases && !isOutsideCluster(localNode)) {
    checkHostPings(localNode, contextWithLeases);
  } else if (vxlanBigips(site).length > 0) {
    report.skip('packets', {
      message: 'Runs only on a flannel node',
      causedBy: [failureOf(['linux-node'])],
    });
  }
}

/**
 * Runs only the checks of this host, against the network config and the leases in etcd. The other checks need a site file to know which
 * leases belong to BIG-IPs.
 */
export function diagnoseWithoutSiteFile(
  input: Observations,
  formatCommand: Report['formatCommand'],
  options: DiagnosisOptions = {},
): Diagnosis {
  const { etcd, host } = input.observed;
  const { config = null, leases = [] } = etcd.state === 'read' ? etcd.value.keys : {};
  const site = config ? { ...input.site, network: { ...input.site.network, config } } : input.site;
  const localNode =
    config && host.state === 'read' ? identifyHostNode(host.value, leases, config, []) : null;
  const basis = { ...input, site, localNode, ...evaluateSite(input) };

  const checkIds: CheckId[] = [...listSectionCheckIds('host'), 'packets'];
  const runChecks = (report: Report) => {
    if (!report.ensureReadOrReport('etcd-reachable', etcd, checkIds)) return;
    if (config === null) {
      report.problem('etcd-config', {
        message: `There is no valid flannel network config in ${etcd.at}.`,
        advice: 'Select the keys that flanneld uses with --endpoints, --prefix and --etcd-api.',
        impact: BREAKS_CHECKS,
      });
      report.skip(checkIds, {
        message: 'Requires the network config',
        causedBy: [failureOf(['etcd-config'])],
      });
      return;
    }

    const context = { ...basis, report, leases };
    runHostChecks(localNode, context, context);
    if (localNode && !isOutsideCluster(localNode)) checkHostPings(localNode, context);
    report.skip('packets', 'Requires a site file to know which self IPs to ping');
  };
  return concludeDiagnosis(
    basis,
    Report.collect(appendEtcdApiIfAmbiguous(input.observed, formatCommand), runChecks),
    options,
  );
}

/**
 * Adds `--etcd-api` to suggested commands if etcd holds flannel data under both its v2 and v3 APIs.
 * Commands that write to etcd require the flag in that case.
 */
function appendEtcdApiIfAmbiguous(
  { etcd }: ObservedState,
  formatCommand: Report['formatCommand'],
): Report['formatCommand'] {
  if (etcd.state !== 'read') return formatCommand;
  const { keys, other: otherStore } = etcd.value;
  if (otherStore === null || !hasFlannelKeys(otherStore.snapshot)) return formatCommand;

  const { api } = keys.snapshot;
  return (args) => {
    const command = formatCommand(args);
    const namesStore = /--etcd-api|--retire/.test(command);
    return namesStore ? command : formatCommand(`${args} --etcd-api ${api}`);
  };
}

/** Returns an error if the site file expects flannel's leases in etcd, but the Node objects show that flannel stores them in Kubernetes. */
function findEtcdUnusedError(
  leases: readonly Lease[] | null,
  nodes: ObservedState['nodes'],
  { bigips }: Site,
): Finding | null {
  const knownNodes = nodes.state === 'read' ? nodes.value : [];
  const finding = checkForKubeSubnetManager(leases, knownNodes, bigips);
  return finding?.severity === 'error' ? finding : null;
}

/** Reports that flannel does not use etcd, and skips the other etcd checks. */
function reportEtcdUnused(finding: Finding, etcd: ObservedState['etcd'], report: Report): void {
  const readError = etcd.state === 'failed' ? ` ${etcd.why.message}` : '';
  report.planFinding('etcd-leases', finding, {
    message: `${finding.message}${readError}`,
    impact: MAY_BREAK_ALL_PATHS,
  });
  const otherIds = listSectionCheckIds('etcd').filter((id) => id !== 'etcd-leases');
  report.skip(otherIds, {
    message: 'flannel does not use etcd',
    causedBy: [failureOf(['etcd-leases'])],
  });
}

function runEtcdChecks(plan: Plan, unmatched: UnmatchedNodes, context: CheckContext): void {
  const { site, observed, report } = context;
  const { etcd } = observed;
  if (!report.ensureReadOrReport('etcd-reachable', etcd, listSectionCheckIds('etcd'))) return;

  report.pass('etcd-reachable', etcd.at);
  for (const bigip of vxlanBigips(site)) {
    const backendError = checkNodesRunVxlan(bigip, site, observed);
    if (backendError)
      report.planFinding('etcd-leases', backendError, {
        subjects: [bigip.name],
        impact: MAY_BREAK_ALL_PATHS,
      });
  }
  checkEtcd(filterPlanByProvider(plan, 'etcd'), etcd.value, unmatched, context);
}

function runHostChecks(
  localNode: HostNode | null,
  contextWithLeases: CheckContextWithLeases | null,
  { site, observed, report }: CheckContext,
): void {
  // The host checks examine flannel's state, which does not exist with another CNI plugin.
  if (site.cni !== 'flannel') return;
  const hostCheckIds = listSectionCheckIds('host');
  // Without a tunnel, a BIG-IP needs nothing from a node's VXLAN device, so the host checks are optional.
  if (observed.host.state === 'skipped' && vxlanBigips(site).length === 0) {
    report.skipNotApplicable(hostCheckIds, observed.host.why);
    return;
  }
  if (!report.ensureReadOrReport('linux-node', observed.host, hostCheckIds)) return;

  if (localNode === null || contextWithLeases === null) {
    report.skipWithoutLeases(hostCheckIds);
  } else if (!isVxlan(site.network.config)) {
    report.skipNotApplicable(hostCheckIds, 'The flannel backend is not vxlan');
  } else if (isOutsideCluster(localNode)) {
    reportNotANode(localNode, report);
  } else {
    checkHost(localNode, contextWithLeases);
    checkVxlanDevice(localNode, report);
    checkKernelEntries(localNode, contextWithLeases);
  }
}

function runKubernetesChecks(
  sitePlan: Plan,
  unmatched: UnmatchedNodes,
  localNode: HostNode | null,
  context: CheckContext,
): void {
  const { site, observed, leases, report } = context;
  const { etcd, nodes } = observed;
  const dependentIds: CheckId[] = ['nodes-lease', 'nodes-annotations', 'nodes-cis'];
  if (!report.ensureReadOrReport('nodes-reachable', nodes, dependentIds)) {
    if (leases !== null) checkOldPodAddresses({ ...context, leases });
    return;
  }

  report.pass('nodes-reachable', `Read ${pluralize(nodes.value.length, 'Node')}`);
  if (leases === null) {
    report.skipWithoutLeases(dependentIds);
    return;
  }

  const nodesPlan = filterPlanByProvider(sitePlan, 'nodes');
  if (storesSubnetsInKubernetes(site)) {
    checkNodePodSubnets(sitePlan, { ...context, leases });
    checkBigipNodes(nodesPlan, context);
  } else if (etcd.state === 'read') {
    const { api } = etcd.value.keys.snapshot;
    checkOldPodAddresses({ ...context, leases });
    checkNodesAgainstEtcd(nodes.value, unmatched, api, nodesPlan, localNode, context);
  }
  reportUncheckedNodes({ ...context, leases });
  reportOrphanedPods(context);

  if (vxlanBigips(site).length === 0) {
    const hasPendingBigipChanges = sitePlan.changes.some(({ kind }) => kind === 'device');
    checkCisArguments(hasPendingBigipChanges, context);
  }
}

function runBigipChecks(plan: Plan, context: CheckContext): void {
  const { site, observed, report } = context;
  const createInput = ({ name }: { readonly name: string }): BigipCheckInput => ({
    name,
    readResult: observed.bigips.get(name) ?? { state: 'skipped', why: 'Not read' },
    plan: filterPlanByProvider(plan, name),
  });

  for (const bigip of vxlanBigips(site)) checkTunnelBigip(bigip, createInput(bigip), context);
  for (const bigip of routedBigips(site)) checkRoutedBigip(bigip, createInput(bigip), context);
  for (const bigip of site.bigips)
    reportUncheckedDeclarativeOnboarding(bigip, createInput(bigip), report);

  for (const finding of checkAzureRouteTable(site, observed))
    report.planFinding('bigip-routes', finding, {
      subjects: site.bigips.map(({ name }) => name),
      isAside: true,
      impact: MAY_BREAK_ALL_PATHS,
    });
}

/** Checks whether CIS publishes the applications, and whether each BIG-IP reaches their pods, based on its pings and pool monitors. */
export function runBigipToPodChecks(
  localNode: HostNode | null,
  contextWithLeases: CheckContextWithLeases | null,
  context: CheckContext,
): void {
  const { site, observed, trafficByBigip, report } = context;
  checkCisIsRunning(context);
  checkPublications(context);
  if (CNI_DRIVERS[site.cni].needsReturnPath) {
    if (contextWithLeases) checkReturnPath(contextWithLeases);
    else report.skipWithoutLeases('bigip-way-back');
  }

  for (const traffic of trafficByBigip.values()) {
    if (contextWithLeases === null) {
      report.skipWithoutLeases('bigip-to-pods', traffic.bigip.name);
    } else {
      if (localNode) checkInboundPacketFilter(traffic, localNode, contextWithLeases);
      checkBigipToPods(traffic, context);
    }
    checkPoolHealth(traffic, context);
    checkStandbyHasPools(traffic, context);
  }
  checkPoolMembers(context);

  const readBigipNames = [...trafficByBigip.keys()];
  if (typeof observed.pods === 'string' && readBigipNames.length > 0) {
    const message = `Cannot list pods to ping: ${observed.pods}`;
    report.skip('bigip-to-pods', { message, subjects: [...readBigipNames] });
  }
}

function filterPlanByProvider(plan: Plan, providerName: string): Plan {
  const belongsToProvider = ({ place }: { readonly place?: string }) => place === providerName;
  return {
    ...plan,
    changes: plan.changes.filter(belongsToProvider),
    // `accountForUnreadParts` reports the denied requests, and `checkSiteFile` the cluster's ID.
    findings: plan.findings
      .filter(belongsToProvider)
      .filter(({ rule }) => rule !== 'read-denied' && rule !== 'cluster-id-differs'),
  };
}
