import { getObservedLeases, storesSubnetsInKubernetes } from '../leases/leases.ts';
import { addBigipDependency, EMPTY_PLAN, type EtcdChange, type Plan } from '../model/change.ts';
import type { Risk } from '../model/risk.ts';
import { getObservedDevice, type ObservedEtcd, type ObservedState } from '../model/state.ts';
import { type BigIp, type Site, type TunnelBigIp, vxlanBigips } from '../site/site.ts';
import { listOwnedFdbRecords, listOwnedRoutes } from '../traffic/site-objects.ts';
import { disownRoutesOfSameNamedSite } from './bigip/routes/name-collisions.ts';
import {
  anticipateIdleTunnels,
  checkIdleTunnelReplacements,
  createsIdleTunnel,
} from './bigip/vxlan/planned-idle-tunnel.ts';
import { includesTunnelCreation } from './bigip/vxlan/tunnel-bigip.ts';
import { type EtcdPlanOptions, planConfigAndReservations } from './etcd/declared-keys.ts';
import { listBigipsNeedingNewLease } from './etcd/former-leases.ts';
import { checkTunnelMacs, fillKnownTunnelMacs } from './etcd/macs.ts';
import { assessForeignLeaseRisks, assessNodeReservationOverwriteRisks } from './etcd/risks.ts';
import { needsAnnotations, planAnnotations, planLeftoverAnnotations } from './nodes/annotations.ts';
import { planBigipNodes, planLeftoverBigipNodes } from './nodes/bigip-nodes.ts';
import { checkSiteAgainstCluster } from './nodes/cluster-checks.ts';
import { checkAnyNodeMatches } from './nodes/no-matching-node.ts';
import { checkForWrongLeaseStore, planNoChanges } from './nodes/subnet-manager.ts';
import { assessVtepChanges } from './nodes/vtep-changes.ts';
import type { ApplyOptions, ProviderFilter } from './options.ts';
import { addOtherClusterRisks } from './other-cluster.ts';
import {
  blockLeasesOfUnreadBigips,
  blockNodesOfFailedBigips,
  listUnreadBigips,
} from './unread-bigips.ts';
import { listBigipsWithNewIpAndUnreadMac, rejectNewIpsWithoutMac } from './unread-macs.ts';

type LeaseOptions = Omit<EtcdPlanOptions, 'pendingTunnels' | 'nodes' | 'bigips'> &
  Pick<ApplyOptions, 'checksLeaseStore' | 'outageRules' | 'waitsForSkippedBigips'>;

/**
 * Plans the changes in etcd and on Kubernetes Nodes. If subnets are stored in Kubernetes, only the Nodes that represent BIG-IPs
 * are written.
 *
 * @param devicePlans the plan of each BIG-IP, by name
 */
export function planLeaseStores(
  site: Site,
  observed: ObservedState,
  devicePlans: ReadonlyMap<string, Plan>,
  only: ProviderFilter,
  options: LeaseOptions,
): Plan[] {
  const withIdleTunnels = anticipateIdleTunnels(observed, devicePlans);
  const plans = planLeasesAndNodes(site, withIdleTunnels, devicePlans, only, options);
  const findings = checkIdleTunnelReplacements(plans, devicePlans, observed);
  return [...plans, { ...EMPTY_PLAN, findings }];
}

function planLeasesAndNodes(
  site: Site,
  observed: ObservedState,
  devicePlans: ReadonlyMap<string, Plan>,
  only: ProviderFilter,
  options: LeaseOptions,
): Plan[] {
  const addRisks = (plan: Plan) => addOtherClusterRisks(plan, site, observed);
  // The warning about a possibly unsupported cluster concerns every BIG-IP, so `--only` does not hide it.
  const { clusterWarning } = observed;
  const warningPlan = { ...EMPTY_PLAN, findings: clusterWarning ? [clusterWarning] : [] };
  if (storesSubnetsInKubernetes(site)) {
    const plans = only('nodes')
      ? planKubernetesLeases(site, observed, devicePlans, only, options)
      : [];
    return [warningPlan, ...plans.map(addRisks)];
  }

  const { etcd } = observed;
  const leases = getObservedLeases(observed, site);
  const wrongStoreFinding = options.checksLeaseStore
    ? checkForWrongLeaseStore(observed, leases, site.bigips)
    : null;
  const isWrongStore = wrongStoreFinding?.severity === 'error';
  // The warning that flannel may not use etcd is omitted if etcd was not read, because no leases are written in that case.
  const providerName = isWrongStore || leases ? ['etcd', 'nodes'].find(only) : undefined;
  const wrongStorePlans =
    wrongStoreFinding && providerName ? [planNoChanges(providerName, wrongStoreFinding)] : [];
  if (isWrongStore) return wrongStorePlans;

  return [
    etcd.state === 'read' && only('etcd')
      ? planEtcdLeases(site, observed, etcd.value, devicePlans, only, options)
      : EMPTY_PLAN,
    only('nodes') ? planNodeAnnotations(site, observed, options) : EMPTY_PLAN,
    ...wrongStorePlans,
    warningPlan,
  ].map(addRisks);
}

function planKubernetesLeases(
  site: Site,
  observed: ObservedState,
  devicePlans: ReadonlyMap<string, Plan>,
  only: ProviderFilter,
  options: LeaseOptions,
): Plan[] {
  const { prune, bigipsNeedingOldLease } = options;
  // The plans of BIG-IPs with static routes also check the CNI plugin, so avoid reporting a
  // mismatch twice.
  const isMismatchReported = devicePlans
    .values()
    .some(({ findings }) => findings.some(({ rule }) => rule === 'network-differs'));
  const findings = checkSiteAgainstCluster(site, observed, isMismatchReported);
  const pendingTunnels = findPendingTunnels(site, observed, devicePlans);
  const desiredPlan = planBigipNodes(site, observed, pendingTunnels, options);
  const nodesPlan = rejectNewIpsWithoutMac(desiredPlan, site, observed, only);
  const changes = nodesPlan.changes.map((change) => addBigipDependency(change, devicePlans));
  return [
    { ...EMPTY_PLAN, findings },
    blockNodesOfFailedBigips({ ...nodesPlan, changes }, site, observed, only),
    planLeftoverBigipNodes(site, observed, prune, bigipsNeedingOldLease),
  ];
}

function planNodeAnnotations(site: Site, observed: ObservedState, options: LeaseOptions): Plan {
  if (needsAnnotations(site)) {
    const plan = planAnnotations(observed, site);
    if (plan.changes.length > 0) return { ...plan, risks: assessVtepChanges(site, observed) };
    if (!options.outageRules.includes('node-without-lease')) return plan;
    return { ...plan, findings: [...checkAnyNodeMatches(site, observed), ...plan.findings] };
  }
  return planLeftoverAnnotations(
    observed,
    site,
    options.prune && options.bigipsNeedingOldLease.length === 0,
  );
}

/** Returns the names of the BIG-IPs whose lease waits for the MAC of a new tunnel. No lease gets the MAC of an idle tunnel. */
function findPendingTunnels(
  site: Site,
  observed: ObservedState,
  devicePlans: ReadonlyMap<string, Plan>,
): ReadonlySet<string> {
  const awaitsMac = ({ name }: TunnelBigIp) => {
    const plan = devicePlans.get(name) ?? EMPTY_PLAN;
    return includesTunnelCreation(plan) && !createsIdleTunnel(name, plan, observed);
  };
  return new Set(
    vxlanBigips(site)
      .filter(awaitsMac)
      .map(({ name }) => name),
  );
}

function planEtcdLeases(
  site: Site,
  observed: ObservedState,
  etcd: ObservedEtcd,
  devicePlans: ReadonlyMap<string, Plan>,
  only: ProviderFilter,
  options: LeaseOptions,
): Plan {
  const pendingTunnels = findPendingTunnels(site, observed, devicePlans);
  const movedBigips = listBigipsWithNewIpAndUnreadMac(site, etcd.keys.leases, observed, only);
  const bigipsWithUnknownMac = new Set([...pendingTunnels, ...movedBigips]);
  const siteWithMacs = fillKnownTunnelMacs(site, observed, bigipsWithUnknownMac);
  const plan = planConfigAndReservations(siteWithMacs, etcd, {
    ...options,
    pendingTunnels,
    nodes: observed.nodes,
    bigips: observed.bigips,
  });

  const awaitedBigips = listBigipsNeedingNewLease(site, etcd.keys.leases)
    .map(({ name }) => name)
    .filter((name) => devicePlans.has(name));
  const addDependencies = (change: EtcdChange): EtcdChange =>
    change.action === 'delete' && awaitedBigips.length > 0
      ? { ...change, needs: awaitedBigips }
      : addBigipDependency(change, devicePlans);

  const createsNetwork = plan.findings.some(({ rule }) => rule === 'new-network');
  const bigipsInUse = createsNetwork
    ? site.bigips.filter((bigip) => hasSiteRoutesOrFdbRecords(bigip, site, observed))
    : [];

  const checkedPlan = {
    ...plan,
    risks: [
      ...plan.risks,
      ...assessForeignLeaseRisks(plan.changes, site, observed),
      ...assessNodeReservationOverwriteRisks(plan.changes, site, observed),
      ...bigipsInUse.map(createWrongEtcdPrefixRisk),
    ],
    changes: plan.changes.map(addDependencies),
    findings: [...plan.findings, ...checkTunnelMacs(site, siteWithMacs, observed, pendingTunnels)],
  };
  const unreadNames = listUnreadBigips(site, observed, only, options);
  return blockLeasesOfUnreadBigips(checkedPlan, etcd.keys, site, observed, unreadNames);
}

function createWrongEtcdPrefixRisk({ name }: BigIp): Risk {
  const message = `${name} already has routes or FDB records for the nodes of another flannel network. Check that --prefix is correct.`;
  return { id: 'other-prefix', place: 'etcd', objects: [], message };
}

/**
 * Returns whether a BIG-IP has routes or FDB records that flannel-bigip created for this site, which shows that a flannel network
 * already exists.
 */
function hasSiteRoutesOrFdbRecords(bigip: BigIp, site: Site, observed: ObservedState): boolean {
  const observedDevice = getObservedDevice(observed, bigip.name);
  if (observedDevice === null) return false;
  const { device } = disownRoutesOfSameNamedSite(
    { bigip, site, device: observedDevice, leases: null },
    observed,
  );
  return listOwnedFdbRecords(device, site).length + listOwnedRoutes(device, site).length > 0;
}
