import { sameSubnet } from '../../util/net/address.ts';
import { formatShellOption, quoteShellWord } from '../../util/shell-quote.ts';
import { pluralize } from '../../util/wording.ts';
import { checkClusterId } from '../cluster/cluster-id.ts';
import { CNI_DRIVERS } from '../cni/registry.ts';
import { isRejectedByFlannel } from '../flannel/exceeded-limits.ts';
import { isNodeLease } from '../flannel/lease.ts';
import { parseLenientSubnet } from '../flannel/lenient-cidr.ts';
import type { DecodedSnapshot, StoredLease } from '../flannel/snapshot.ts';
import { describeKeyRemovalRisk } from '../flannel/unreadable-entry.ts';
import { filterNodeLeases, findBigipForLease } from '../leases/bigip-lease.ts';
import { findNestedNetwork } from '../leases/etcd/nested-network.ts';
import { getObservedLeases, storesSubnetsInKubernetes } from '../leases/leases.ts';
import { resolveSite } from '../leases/resolve-site.ts';
import { checkLeases, filterFindingsThatNeedRestart } from '../leases/rules.ts';
import { type Advice, advise, citeCommand, onOwnLine } from '../model/advice.ts';
import { isAddressInSubnet } from '../model/bigip/addresses.ts';
import type { DeviceState } from '../model/bigip/device-state.ts';
import { isCisRoute } from '../model/bigip/objects.ts';
import {
  addBigipDependency,
  type Change,
  EMPTY_PLAN,
  mergePlans,
  type Plan,
} from '../model/change.ts';
import { type Finding, liveError, liveWarning } from '../model/finding.ts';
import type { Risk, RiskId } from '../model/risk.ts';
import { getKnownEtcdLeases, type ObservedState } from '../model/state.ts';
import { type BigIp, hasPodRoutes, type Site } from '../site/site.ts';
import { omitObjectsOfOtherClusters } from '../traffic/foreign-tunnels.ts';
import { listOwnedRoutes } from '../traffic/site-objects.ts';
import { buildDesiredDevice } from './bigip/desired.ts';
import { buildDevicePlanInput, buildPlanFromSteps } from './bigip/plan-device.ts';
import { planRoutesRemoval, planVtepRemoval } from './bigip/removal-plan.ts';
import { requireKnownPools } from './bigip/restricted-access.ts';
import { disownRoutesOfSameNamedSite } from './bigip/routes/name-collisions.ts';
import { findForeignTunnelsForPlan } from './bigip/vxlan/foreign-tunnel-risks.ts';
import { buildLeaseRemoval, rewriteReservationsSharingMac } from './etcd/key-changes.ts';
import { assessForeignLeaseRisks } from './etcd/risks.ts';
import { getConfirmationValue } from './gate/approval.ts';
import { planBigipNodesRemoval } from './nodes/bigip-nodes.ts';
import type { ProviderFilter } from './options.ts';
import { addOtherClusterRisks } from './other-cluster.ts';

/**
 * The risks that `remove` does not ask the user to confirm, because disconnecting a BIG-IP from all pods is the command's
 * purpose. A separate error blocks the removal if pool members would become unreachable, whichever cluster is connected.
 */
const INTENDED_EFFECTS: readonly RiskId[] = [
  'pods-unreachable',
  'members-redirected',
  'route-in-use',
  'most-routes-deleted',
  'former-site-routes-deleted',
  'leases-unknown',
  'cluster-id-differs',
];

/**
 * Plans the `remove` command. For a BIG-IP, the objects on the device are deleted first, and then its lease.
 *
 * @param targets names of BIG-IPs, subnets or etcd keys
 * @param unfinishedDeletions the leases that an interrupted run deleted without rewriting the reservations that have their MACs
 */
export function planRemoval(
  targets: readonly string[],
  observed: ObservedState,
  declaredSite: Site | null,
  only: ProviderFilter,
  force: boolean,
  unfinishedDeletions: readonly StoredLease[] = [],
): Plan {
  const site = declaredSite && resolveSite(declaredSite, observed);
  const bigips = site?.bigips ?? [];
  const devicePlans = bigips.flatMap((bigip) => {
    if (site === null || !targets.includes(bigip.name) || !only(bigip.name)) return [];
    return planDeviceRemoval(bigip, site, observed, force) ?? [];
  });

  const changedDevices = new Set(
    devicePlans.flatMap(({ changes }) => changes.map(({ place }) => place)),
  );
  const leasePlan = planLeaseStoreRemoval(
    targets,
    observed,
    site,
    only,
    force,
    unfinishedDeletions,
  );
  const leaseChanges = leasePlan.changes.map((change) =>
    addBigipDependency(change, changedDevices),
  );
  const plan = mergePlans([...devicePlans, { ...leasePlan, changes: leaseChanges }]);

  const removedBigips = bigips.filter(({ name }) =>
    plan.changes.some(({ about }) => about === name),
  );
  const findings = [
    ...(site ? checkClusterId(site, observed) : []),
    ...removedBigips.map(({ name }) => createStillInSiteFileWarning(name, plan.changes)),
  ];
  if (site && CNI_DRIVERS[site.cni].needsReturnPath && removedBigips.length > 0) {
    findings.push(createExternalGatewayWarning(removedBigips));
  }
  const risks = site ? assessForeignLeaseRisks(leaseChanges, site, observed) : [];
  return addOtherClusterRisks(
    mergePlans([plan, { ...EMPTY_PLAN, findings, risks }]),
    site,
    observed,
  );
}

/** Returns the arguments of `remove` that match no BIG-IP, lease or unfinished deletion. If etcd was not read, no lease matches. */
export function findUnknownRemovalTargets(
  targets: readonly string[],
  observed: ObservedState,
  site: Site | null,
  unfinishedDeletions: readonly StoredLease[],
): string[] {
  const storedLeases = getKnownEtcdLeases(observed.etcd);
  const leases = [...storedLeases, ...unfinishedDeletions];
  return targets.filter((target) => {
    const isBigip = site?.bigips.some(({ name }) => name === target);
    return !isBigip && findMatchingLeases(target, leases, site).length === 0;
  });
}

/** Plans the deletion of the site's objects on one BIG-IP. Returns null if the BIG-IP was not read. */
function planDeviceRemoval(
  bigip: BigIp,
  site: Site,
  observed: ObservedState,
  force: boolean,
): Plan | null {
  const leases = getObservedLeases(observed, site);
  // AS3 deletes an empty partition, so before a removal the partition of CIS is often missing.
  const input = buildDevicePlanInput(observed, bigip, site, leases, {
    expectsMissingPartition: true,
  });
  if (input === null) return null;

  const { device, findings: nameCollisions } = disownRoutesOfSameNamedSite(input, observed);
  // The pods that another cluster reaches through its own tunnel do not depend on the site's objects.
  const ownDevice = omitObjectsOfOtherClusters(device, findForeignTunnelsForPlan(input));
  const removal =
    bigip.mode === 'vxlan'
      ? planVtepRemoval(buildDesiredDevice(bigip, site.network.config), ownDevice, site, force)
      : planRoutesRemoval(device, site, leases !== null);
  const foreignRouteWarnings = hasPodRoutes(bigip)
    ? reportForeignPodRoutes(bigip, device, site)
    : [];
  const poolErrors = removal.steps.length > 0 ? requireKnownPools(input) : [];
  const findings = [...removal.findings, ...poolErrors, ...nameCollisions, ...foreignRouteWarnings];

  const plan = buildPlanFromSteps({ ...input, device }, removal.steps, findings);
  return { ...plan, risks: plan.risks.filter(({ id }) => !INTENDED_EFFECTS.includes(id)) };
}

/** Plans the deletion of the selected leases in etcd, or of the Nodes that represent the selected BIG-IPs. */
function planLeaseStoreRemoval(
  targets: readonly string[],
  observed: ObservedState,
  site: Site | null,
  only: ProviderFilter,
  force: boolean,
  unfinishedDeletions: readonly StoredLease[],
): Plan {
  if (site !== null && storesSubnetsInKubernetes(site)) {
    const bigips = site.bigips.filter(({ name }) => targets.includes(name));
    return only('nodes') ? planBigipNodesRemoval(bigips, observed) : EMPTY_PLAN;
  }
  if (observed.etcd.state !== 'read' || !only('etcd')) return EMPTY_PLAN;

  const { keys } = observed.etcd.value;
  // A BIG-IP's lease is deleted after its objects, so the lease stays if the BIG-IP could not be read.
  const removableTargets = targets.filter(
    (target) => observed.bigips.get(target)?.state !== 'failed',
  );
  return planLeaseRemoval(removableTargets, keys, site, force, unfinishedDeletions);
}

/**
 * Finds the leases that an argument of `remove` selects. The argument is a BIG-IP's name, a subnet,
 * or an etcd key with or without its path. A BIG-IP's name never selects the lease of a node, even
 * if that node has the BIG-IP's subnet.
 */
function findMatchingLeases(
  target: string,
  leases: readonly StoredLease[],
  site: Site | null,
): StoredLease[] {
  const bigip = site?.bigips.find(({ name }) => name === target);
  if (bigip !== undefined) return leases.filter((lease) => findBigipForLease(lease, [bigip]));

  const targetSubnet = parseLenientSubnet(target);
  return leases.filter(
    (lease) =>
      target === lease.name ||
      target === lease.stored.key ||
      lease.subnets.some((subnet) => targetSubnet !== null && sameSubnet(subnet, targetSubnet)),
  );
}

function planLeaseRemoval(
  targets: readonly string[],
  keys: DecodedSnapshot,
  site: Site | null,
  force: boolean,
  unfinishedDeletions: readonly StoredLease[],
): Plan {
  const leases = [
    ...new Set(targets.flatMap((target) => findMatchingLeases(target, keys.leases, site))),
  ];
  const bigips = site?.bigips ?? [];
  const getBigipName = (lease: StoredLease) => findBigipForLease(lease, bigips)?.name ?? null;
  // A lease that flannel cannot parse is of no use to a node, even if it has a TTL.
  const nodeLeases = leases.filter(
    (lease) => getBigipName(lease) === null && isNodeLease(lease) && !isRejectedByFlannel(lease),
  );
  const nodeTargets = targets.filter(
    (target) => findMatchingLeases(target, nodeLeases, site).length > 0,
  );
  const confirmation = getConfirmationValue(site?.name ?? null, keys.snapshot.prefix);
  const forceFix = suggestForcedRemoval(nodeTargets, confirmation);

  const findingsByKey = checkLeases(keys);
  const findings = leases.flatMap((lease) => [
    ...(force || !nodeLeases.includes(lease) ? [] : [createNodeLeaseError(lease, forceFix)]),
    ...filterFindingsThatNeedRestart(findingsByKey.get(lease.stored.key) ?? []),
  ]);
  const nested = findNestedNetwork(keys);
  const invalidKeyRisks = leases
    .filter(({ subnets }) => subnets.length === 0)
    .flatMap(({ name, object }): Risk[] => {
      const message = describeKeyRemovalRisk(name, keys.snapshot.api);
      // The config of a nested network is no invalid key. The gate reports its deletion.
      if (message === null || object === nested?.configKey) return [];
      return [{ id: 'invalid-key-deleted', place: 'etcd', objects: [object], message }];
    });
  const nodeRisks = nodeLeases.map(({ name, object }): Risk => {
    const message = `${name} is the lease of a node that may be running. Deleting it makes that node's pods unreachable.`;
    return { id: 'node-lease-deleted', place: 'etcd', objects: [object], message };
  });

  return {
    changes: [
      ...leases.map((lease) => buildLeaseRemoval(lease, keys, getBigipName(lease))),
      ...rewriteReservationsSharingMac([...leases, ...unfinishedDeletions], keys),
    ],
    findings: findings.map((finding) => ({
      ...finding,
      place: 'etcd',
      object: finding.object ?? '',
    })),
    risks: [...invalidKeyRisks, ...nodeRisks],
    nodeCount: filterNodeLeases(keys.leases, bigips).filter((lease) => !leases.includes(lease))
      .length,
  };
}

function createNodeLeaseError({ name, stored }: StoredLease, fix: Advice): Finding {
  const message = `${name} is the lease of a node that may be running.`;
  return liveError('subnet-held-by-node', stored.key, message, fix);
}

function suggestForcedRemoval(targets: readonly string[], confirmation: string): Advice {
  const flags = ['--force', formatShellOption('confirm', confirmation)];
  const command = citeCommand('remove', ...targets.map(quoteShellWord), ...flags);
  return advise`If the node no longer exists, wait up to 24 hours for its lease to expire, or delete the lease now:${onOwnLine(command)}`;
}

/** Warns that `watch` would recreate the removed BIG-IP. The warning is part of the plan, so the user sees it before any deletion. */
function createStillInSiteFileWarning(name: string, changes: readonly Change[]): Finding {
  const message = `The site file still declares ${name}. The next \`apply\` will recreate its objects, and a running \`watch\` will do so within a minute.`;
  const fix = `First remove ${name} from the site file that \`watch\` reads, or stop \`watch\`. If \`watch\` runs as a systemd service, it reads /etc/flannel-bigip/site.yaml.`;
  // The finding refers to the BIG-IP's lease (an etcd key or a Node), or else to the BIG-IP itself.
  const lease = changes.find(
    ({ about, place, action }) => about === name && place !== name && action === 'delete',
  );
  const finding = liveWarning('still-declared', lease?.object, message, fix);
  return { ...finding, place: lease?.place ?? name, object: lease?.object ?? '' };
}

/**
 * Warns that OVN-Kubernetes namespaces may use a removed BIG-IP as their external gateway. They
 * would keep sending all egress traffic to that BIG-IP, which can no longer route the replies to
 * their pods.
 */
function createExternalGatewayWarning(bigips: readonly BigIp[]): Finding {
  const names = bigips.map(({ name }) => name).join(' and ');
  const message = `Namespaces that use ${names} as their external gateway will lose access to everything outside the cluster.`;
  const fix =
    'First delete the AdminPolicyBasedExternalRoute of these namespaces, or their k8s.ovn.org/routing-external-gws annotation. Skip this step if the other unit of the HA pair stays in service.';
  return liveWarning('no-way-back', undefined, message, fix);
}

/** Warns about routes to the site's pods that were not created by flannel-bigip or CIS, because `remove` does not delete them. */
function reportForeignPodRoutes({ name }: BigIp, device: DeviceState, site: Site): Finding[] {
  const ownedRoutes = new Set(listOwnedRoutes(device, site));
  const foreignRoutes = device.routes.filter(
    (route) =>
      !ownedRoutes.has(route) &&
      !isCisRoute(route) &&
      site.network.pods.some((clusterCidr) => isAddressInSubnet(route.network, clusterCidr)),
  );
  const [example] = foreignRoutes;
  if (example === undefined) return [];

  const message = `${name} has ${pluralize(foreignRoutes.length, 'route')} to this cluster's pods that this site did not create, such as ${example.path}. Such routes are not deleted.`;
  const fix = advise`To include these routes in the removal, first adopt them with ${citeCommand('apply', '--adopt')}.`;
  return [liveWarning('network-taken', example.path, message, fix)];
}
