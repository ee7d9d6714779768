// The table of doctor's steps, with what each one needs. Only an earlier failure can explain a problem, so the steps that find causes
// come before those that find symptoms.

import { CNI_DRIVERS } from '../../../core/cni/registry.ts';
import { storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import { advise, citeCommand } from '../../../core/model/advice.ts';
import type { Plan } from '../../../core/model/change.ts';
import { type BigIp, routedBigips, vxlanBigips } from '../../../core/site/site.ts';
import { pluralize } from '../../../util/wording.ts';
import { type CheckId, listSectionCheckIds, POOL_CHECKS } from './check.ts';
import type { CheckContext } from './check-context.ts';
import {
  type CheckInputs,
  collectCheckInputs,
  requireBigip,
  requireLeases,
} from './check-inputs.ts';
import { type CheckStep, defineStep } from './check-steps.ts';
import {
  checkAzureRoutes,
  checkRoutedBigip,
  checkTunnelBigip,
  listModeCheckIds,
  reportUncheckedDeclarativeOnboarding,
  reportUnreachableGateways,
} from './checks/bigip/bigip.ts';
import { checkCisIsRunning } from './checks/cis/cis-running.ts';
import { checkPublications } from './checks/cis/publications.ts';
import { checkSiteFile } from './checks/configuration/site-file.ts';
import { checkHostPings } from './checks/connectivity/packets.ts';
import { checkPoolMembers } from './checks/connectivity/pool-members.ts';
import { checkPoolHealth } from './checks/connectivity/pools.ts';
import { checkBigipToPods } from './checks/connectivity/probe-results.ts';
import { checkStandbyHasPools } from './checks/connectivity/standby-pools.ts';
import { checkEtcd, checkNodeBackends } from './checks/etcd/etcd.ts';
import { checkRangeExcludesLeasedBigips, reportLeasedBigips } from './checks/etcd/leased-bigips.ts';
import { checkHost } from './checks/host/host.ts';
import { checkKernelEntries } from './checks/host/host-entries.ts';
import { checkForwardingToPods } from './checks/host/pod-forwarding.ts';
import { checkVxlanDevice } from './checks/host/vxlan-device.ts';
import { checkReturnPath } from './checks/return-path/return-path.ts';
import { checkBigipNodes } from './checks/routes/bigip-nodes.ts';
import { checkCisArguments } from './checks/routes/cis.ts';
import { checkNodesAgainstEtcd } from './checks/routes/nodes.ts';
import { checkOldPodAddresses } from './checks/routes/old-addresses.ts';
import { reportOrphanedPods } from './checks/routes/orphaned-pods.ts';
import { checkNodePodSubnets, reportUncheckedNodes } from './checks/routes/pod-subnets.ts';
import type { DiagnosisBasis } from './diagnosis-basis.ts';

type Context = DiagnosisBasis & CheckContext;

const PACKETS_NOT_SENT = advise`This node's firewall and the tunnel's UDP port are untested, because no self IP of a BIG-IP is known. To test them without a site file, run ${citeCommand('doctor ping', 'SELF-IP')}`;

/** Lists the steps of a diagnosis in the order in which they run. */
export function listCheckSteps(context: Context): readonly CheckStep[] {
  const inputs = collectCheckInputs(context);
  const siteSteps = listSiteSteps(inputs, context);
  const hostSteps = listHostSteps(inputs, context);
  const nodeSteps = listNodeSteps(inputs, context);
  const bigipSteps = listBigipSteps(inputs, context);
  const pingSteps = listHostPingSteps(inputs, context);
  const cisSteps = listCisSteps(inputs, context);
  const poolSteps = listPoolSteps(inputs, context);

  switch (context.extent.kind) {
    case 'site':
      return [siteSteps, hostSteps, nodeSteps, bigipSteps, pingSteps, cisSteps, poolSteps].flat();
    case 'leases':
      return [listLeaseSteps(inputs, context), nodeSteps, cisSteps].flat();
    case 'pools':
      return [nodeSteps, bigipSteps, cisSteps, poolSteps].flat();
    case 'host':
      return [hostSteps, pingSteps, defineForwardingStep(inputs, context)].flat();
    case 'cis':
      return cisSteps;
  }
}

function listSiteSteps(
  { comparison, etcdInUse, etcd }: CheckInputs,
  context: Context,
): CheckStep[] {
  const { site, findings, isSiteDerived } = context;
  return [
    defineStep({
      when: !isSiteDerived || findings.length > 0,
      run: () => checkSiteFile(findings, context),
    }),
    defineStep({ run: () => reportTlsFaults(context) }),
    defineStep({
      when: !storesSubnetsInKubernetes(site),
      needs: { comparison, etcdInUse, etcd },
      skips: listSectionCheckIds('etcd'),
      run({ comparison: { plan, unmatched }, etcd }) {
        context.report.pass('etcd-reachable', etcd.at);
        checkNodeBackends(context);
        checkEtcd(filterPlanByProvider(plan, 'etcd'), etcd.value, unmatched, context);
      },
    }),
  ];
}

function listLeaseSteps(
  { comparison, etcdInUse, etcd, networkConfig }: CheckInputs,
  context: Context,
): CheckStep[] {
  return [
    defineStep({ run: () => reportTlsFaults(context) }),
    defineStep({
      needs: { comparison, etcdInUse, etcd, networkConfig },
      skips: [...listSectionCheckIds('etcd'), 'nodes-annotations'],
      run({ comparison: { plan, unmatched }, etcd }) {
        context.report.pass('etcd-reachable', etcd.at);
        checkNodeBackends(context);
        checkEtcd(filterPlanByProvider(plan, 'etcd'), etcd.value, unmatched, context);
        checkRangeExcludesLeasedBigips(etcd.value.keys, context);
        reportLeasedBigips(context);
      },
    }),
  ];
}

function reportTlsFaults({ observed: { etcd }, report }: Context): void {
  if (etcd.state !== 'read') return;
  for (const { message, fix } of etcd.value.tlsFaults ?? [])
    report.warn('etcd-reachable', { message: `${message} Another member responded.`, advice: fix });
}

/** Without a site file, the checks of this host take the network config from etcd. */
function selectConfigSource({ etcd, networkConfig }: CheckInputs, { extent }: Context) {
  return extent.kind === 'host' ? { etcd, networkConfig } : {};
}

function listHostSteps(inputs: CheckInputs, context: Context): CheckStep[] {
  const { host, leases, localNode, vxlanBackend, hostInCluster } = inputs;
  const configSource = selectConfigSource(inputs, context);
  return [
    defineStep({
      // These checks examine flannel's state, which does not exist with another CNI plugin.
      when: context.site.cni === 'flannel',
      needs: { ...configSource, host, leases, localNode, vxlanBackend, hostInCluster },
      skips: listSectionCheckIds('host'),
      run({ localNode, leases }) {
        checkHost(localNode, { ...context, leases });
        checkVxlanDevice(localNode, context.report);
        checkKernelEntries(localNode, { ...context, leases });
      },
    }),
  ];
}

function listHostPingSteps(inputs: CheckInputs, context: Context): CheckStep[] {
  const { pingSource, leases, vxlanBackend } = inputs;
  const configSource = selectConfigSource(inputs, context);
  return [
    defineStep({
      needs: { ...configSource, pingSource, leases },
      skips: ['packets'],
      run: ({ pingSource, leases }) => checkHostPings(pingSource, { ...context, leases }),
    }),
    defineStep({
      when: context.extent.kind === 'host' && context.site.bigips.length === 0,
      needs: { ...configSource, vxlanBackend },
      skips: ['packets'],
      run: () => context.report.skip('packets', { message: PACKETS_NOT_SENT }),
    }),
  ];
}

function listNodeSteps(
  { comparison, nodes, leases, etcd }: CheckInputs,
  context: Context,
): CheckStep[] {
  const { site, localNode, report } = context;
  const hasLeasesInEtcd = !storesSubnetsInKubernetes(site);
  return [
    defineStep({
      needs: { nodes },
      run: ({ nodes }) =>
        report.pass('nodes-reachable', `Read ${pluralize(nodes.value.length, 'Node')}`),
    }),
    defineStep({
      when: !hasLeasesInEtcd,
      needs: { comparison, nodes, leases },
      skips: ['nodes-lease', 'nodes-annotations'],
      run({ comparison: { plan }, leases }) {
        checkNodePodSubnets(plan, { ...context, leases });
        checkBigipNodes(filterPlanByProvider(plan, 'nodes'), context);
      },
    }),
    defineStep({
      when: hasLeasesInEtcd,
      needs: { comparison, leases },
      run: ({ leases }) => checkOldPodAddresses({ ...context, leases }),
    }),
    defineStep({
      when: hasLeasesInEtcd,
      needs: { comparison, nodes, leases, etcd },
      skips: ['nodes-lease', 'nodes-annotations'],
      run({ comparison: { plan, unmatched }, nodes, etcd }) {
        const { snapshot } = etcd.value.keys;
        const nodesPlan = filterPlanByProvider(plan, 'nodes');
        checkNodesAgainstEtcd(nodes.value, unmatched, snapshot, nodesPlan, localNode, context);
      },
    }),
    defineStep({
      needs: { comparison, nodes, leases },
      run({ leases }) {
        reportUncheckedNodes({ ...context, leases });
        reportOrphanedPods(context);
      },
    }),
    defineStep({
      needs: { comparison, nodes, leases },
      skips: ['nodes-cis'],
      run({ comparison: { plan } }) {
        // With a tunnel, `checkTunnelBigip` checks the arguments of CIS.
        if (vxlanBigips(site).length > 0) return;
        const hasPendingBigipChanges = plan.changes.some(({ kind }) => kind === 'device');
        checkCisArguments(hasPendingBigipChanges, context);
      },
    }),
  ];
}

function listBigipSteps(inputs: CheckInputs, context: Context): CheckStep[] {
  const { site, extent, report } = context;
  const { comparison } = inputs;
  const bigips = [...vxlanBigips(site), ...routedBigips(site)];
  const routesUncheckedBecause = extent.kind === 'pools' ? extent.routesUncheckedBecause : '';
  return [
    ...bigips.flatMap((bigip) => listStepsOfBigip(bigip, inputs, context)),
    defineStep({
      needs: { comparison },
      run() {
        for (const bigip of site.bigips) reportUncheckedDeclarativeOnboarding(bigip, context);
        checkAzureRoutes(context);
      },
    }),
    defineStep({
      when: routesUncheckedBecause !== '',
      run() {
        const subjects = bigips.map(({ name }) => name);
        report.skip('bigip-routes', { message: routesUncheckedBecause, subjects });
      },
    }),
  ];
}

function listStepsOfBigip(
  bigip: BigIp,
  { comparison }: CheckInputs,
  context: Context,
): CheckStep[] {
  const { name } = bigip;
  const state = requireBigip(name, context);
  const trafficCheckIds: CheckId[] = [...POOL_CHECKS, 'bigip-to-pods'];
  return [
    defineStep({
      needs: { state },
      skips: trafficCheckIds,
      run({ state }) {
        const { hostname, version } = state.value.device;
        const message = `Connected to ${name} (${hostname}, version ${version})`;
        context.report.pass('bigip-reachable', message, name);
      },
    }),
    defineStep({
      needs: { comparison, state },
      skips: listModeCheckIds(bigip),
      run({ comparison }) {
        const plan = filterPlanByProvider(comparison.plan, name);
        if (bigip.mode === 'vxlan') checkTunnelBigip(bigip, plan, context);
        else checkRoutedBigip(bigip, plan, context);
      },
    }),
    defineStep({
      // Without a site file, the self IP of an unread BIG-IP is a placeholder.
      when: bigip.mode === 'static-routes' && !('value' in state) && !context.isSiteDerived,
      needs: { comparison },
      run: ({ comparison }) =>
        reportUnreachableGateways(name, filterPlanByProvider(comparison.plan, name), context),
    }),
  ];
}

function listCisSteps(inputs: CheckInputs, context: Context): CheckStep[] {
  const { nodes, cisDeployments, cisInUse, cisResources } = inputs;
  // The checks name a failed read as the reason why they were skipped, so that `--only` reports the failure with them.
  const requiresNodes = context.extent.kind === 'cis' || context.observed.nodes.state === 'failed';
  const cluster = requiresNodes ? { nodes } : {};
  return [
    defineStep({
      needs: { ...cluster, cisDeployments },
      skips: ['cis-running'],
      run: ({ cisDeployments }) => checkCisIsRunning(cisDeployments, context),
    }),
    defineStep({
      needs: { ...cluster, cisInUse, cisResources },
      skips: ['cis-publications'],
      run: ({ cisResources }) => checkPublications(cisResources, context),
    }),
  ];
}

function defineForwardingStep(inputs: CheckInputs, context: Context): CheckStep {
  const { leases, localNode } = inputs;
  return defineStep({
    needs: { ...selectConfigSource(inputs, context), leases, localNode },
    run: ({ localNode }) => checkForwardingToPods(localNode, context),
  });
}

function listPoolSteps(inputs: CheckInputs, context: Context): CheckStep[] {
  const { leases, pods } = inputs;
  const { site, trafficByBigip } = context;
  return [
    defineStep({
      when: CNI_DRIVERS[site.cni].needsReturnPath === true,
      needs: { leases },
      skips: ['bigip-way-back'],
      run: () => checkReturnPath(context),
    }),
    defineForwardingStep(inputs, context),
    ...[...trafficByBigip].flatMap(([name, traffic]) => [
      defineStep({
        needs: { leases: requireLeases(context.leases, name) },
        skips: ['bigip-to-pods'],
        run: () => checkBigipToPods(traffic, context),
      }),
      defineStep({
        run() {
          checkPoolHealth(traffic, context);
          checkStandbyHasPools(traffic, context);
        },
      }),
    ]),
    defineStep({ run: () => checkPoolMembers(context) }),
    // An earlier step evaluated the pings. Without the pods, they had fewer targets, which this step only reports.
    defineStep({ when: trafficByBigip.size > 0, needs: { pods }, skips: ['bigip-to-pods'] }),
  ];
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
