import { once } from '../../util/once.ts';
import { checkClusterId, findUnexpectedClusterId } from '../cluster/cluster-id.ts';
import type { Lease } from '../flannel/lease.ts';
import { areLeasesUnknown, getLeaseProviderName, getObservedLeases } from '../leases/leases.ts';
import { checkUnconfirmedSubnets } from '../leases/unconfirmed-subnet.ts';
import { advise } from '../model/advice.ts';
import { isAddressInSubnet } from '../model/bigip/addresses.ts';
import { listTunnelSelfIps } from '../model/bigip/device-state.ts';
import { type Change, EMPTY_PLAN, mergePlans, type Plan } from '../model/change.ts';
import { type Finding, liveWarning } from '../model/finding.ts';
import { listReadItems } from '../model/reading.ts';
import type { Risk } from '../model/risk.ts';
import { getObservedDevice, type ObservedState } from '../model/state.ts';
import { type RoutedBigIp, routedBigips, type Site, vxlanBigips } from '../site/site.ts';
import { checkMissingPeers, createRouteMoveDeferredWarning, findHaPeers } from './bigip/ha-pair.ts';
import { type DevicePlan, planBigip } from './bigip/plan-device.ts';
import {
  findRoutesOfOtherCluster,
  guardAgainstAdoptingForeignRoutes,
} from './bigip/routes/adoption.ts';
import { checkFormerSiteNameInUse } from './bigip/routes/former-name.ts';
import { checkPublicIpsNearNodes } from './bigip/routes/off-link-nodes.ts';
import { citePipedTmshDiffs } from './bigip/tmsh-list-command.ts';
import { checkAssumedPort } from './bigip/vxlan/assumed-port.ts';
import { splitChangesAwaitingSubnet } from './bigip/vxlan/awaited-subnet.ts';
import { rejectsBackend } from './bigip/vxlan/rejected-backend.ts';
import { assessTunnelSettings } from './bigip/vxlan/tunnel-setting-risks.ts';
import { rejectTunnelIfLeasesAreUnread } from './bigip/vxlan/unread-leases.ts';
import { computeEffectiveSite, type EffectiveSite } from './effective-site.ts';
import { findPrunableReservations } from './etcd/declared-keys.ts';
import { planLeaseStores } from './leases.ts';
import { checkAzureRouteTable } from './nodes/azure-route-table.ts';
import { countNodesWithoutSubnet } from './nodes/node-count.ts';
import { viewCluster } from './nodes/node-reservations.ts';
import { checkOvnReturnPath } from './nodes/ovn/return-path.ts';
import { type ApplyOptions, DEFAULT_APPLY_OPTIONS, type ProviderFilter } from './options.ts';

/**
 * Plans all changes that bring the observed state in line with the site file. `decideWrites` later puts the standby unit of an HA
 * pair first.
 */
export function planApply(
  declaredSite: Site,
  observed: ObservedState,
  only: ProviderFilter,
  options = DEFAULT_APPLY_OPTIONS,
): Plan {
  const { adopt } = options;
  const requestedSite = adopt ? { ...declaredSite, formerName: adopt } : declaredSite;
  const effective = computeEffectiveSite(requestedSite, observed);
  const { site } = effective;

  const variants = planDevices(effective, observed, only, options);
  const mayPruneLeftovers = options.prune && !rejectsBackend(site, observed, only);
  const inSync = mayPruneLeftovers ? findBigipsInSync(site, observed, variants) : new Set<string>();
  const devicePlans = new Map(
    [...variants]
      .filter(([name]) => only(name))
      .map(([name, { keepingLeftovers, pruningLeftovers }]) => {
        const chosen = (inSync.has(name) && pruningLeftovers) || keepingLeftovers;
        return [name, rejectTunnelIfLeasesAreUnread(name, chosen, site, observed, only)];
      }),
  );

  const isSafeToPrune = (name: string) =>
    inSync.has(name) && variants.get(name)?.pruningLeftovers !== null;
  const bigipsNeedingOldLease = findBigipsNeedingOldLease(site, observed, isSafeToPrune);
  const leasePlans = planLeaseStores(effective.siteForLeases, observed, devicePlans, only, {
    ...options,
    bigipsNeedingOldLease,
  });

  const unreadBigips = routedBigips(site).filter(
    ({ name }) => observed.bigips.get(name)?.state !== 'read',
  );
  const bigipFindings = [
    ...checkPublicIpsNearNodes(site, observed),
    ...checkMissingPeers(site, observed),
    ...checkOvnReturnPath(site, observed),
  ];
  const findings = [
    ...unreadBigips
      .filter(({ name, management }) => only(name) && !management)
      .map((bigip) => createUncheckedRoutesWarning(bigip, site)),
    ...reportUnwritableBigipLeases(effective, leasePlans, only),
    ...(only('etcd')
      ? checkUnconfirmedSubnets({ ...site, bigips: declaredSite.bigips }, observed)
      : []),
    ...checkAssumedPort(site, observed, only),
    ...checkFormerSiteNameInUse(site, observed, only),
    ...(site.bigips.some(({ name }) => only(name)) ? checkAzureRouteTable(site, observed) : []),
    ...bigipFindings.filter(({ place = '' }) => only(place)),
  ];
  const prunesLeases =
    options.prune &&
    leasePlans.some(({ changes }) => changes.some(({ action }) => action !== 'rewrite'));
  const risks =
    prunesLeases && unreadBigips.length > 0 ? [createUncheckedRoutesRisk(unreadBigips, site)] : [];

  const { immediate, deferred } = splitChangesAwaitingSubnet([...devicePlans.values()], leasePlans);
  const plan = mergePlans([
    { ...EMPTY_PLAN, findings: checkClusterId(site, observed) },
    immediate,
    { ...EMPTY_PLAN, findings, risks },
    ...leasePlans,
    { ...EMPTY_PLAN, changes: deferred },
  ]);
  const tunnelRisks = rejectsBackend(site, observed, only)
    ? []
    : assessTunnelSettings(plan.changes, observed);
  const assessedPlan = { ...plan, risks: [...plan.risks, ...tunnelRisks] };
  return countNodesWithoutSubnet(reportMissingConfigFirst(assessedPlan), site, observed);
}

/** If etcd has no network config, that explains the other findings. */
function reportMissingConfigFirst(plan: Plan): Plan {
  const cause = plan.findings.find(
    ({ rule }) => rule === 'new-network' || rule === 'config-missing',
  );
  if (cause === undefined) return plan;
  return { ...plan, findings: [cause, ...plan.findings.filter((finding) => finding !== cause)] };
}

/**
 * Builds a plan for each selected BIG-IP whose state was read. With `--prune`, the BIG-IPs that `--only` excludes get a plan too,
 * because it shows whether they still need the lease of a former tunnel.
 */
function planDevices(
  { site, skippedBigips }: EffectiveSite,
  observed: ObservedState,
  only: ProviderFilter,
  options: ApplyOptions,
): ReadonlyMap<string, DevicePlan> {
  const leases = listRemainingLeases(site, observed, only, options);
  const pods = observed.ignoresPods ? null : listReadItems(observed.pods);
  const isWritten = (name: string) =>
    options.writesPeersTogether && only(name) && !skippedBigips.has(name);
  const isPartialRun = options.writesPeersTogether && !site.bigips.every(({ name }) => only(name));
  const isLeaseStoreUnusable =
    observed[getLeaseProviderName(site)].state === 'failed' ||
    observed.leftoverLeases !== undefined;
  const isBackendRejected =
    !options.includesRejectedBackend && rejectsBackend(site, observed, only);

  const getCluster = once(() => viewCluster(observed, site, leases));

  const plans = new Map<string, DevicePlan>();
  for (const bigip of site.bigips) {
    const { name } = bigip;
    const result = observed.bigips.get(name);
    if (result?.state !== 'read' || skippedBigips.has(name) || !(only(name) || options.prune))
      continue;

    // ConfigSync may copy the deletion of a moved route to the HA peer, so the peer must be written in the same run.
    const canMoveRoutes = findHaPeers(name, observed)?.every(isWritten) ?? false;
    const input = {
      ...options,
      ...result.value,
      bigip,
      site,
      leases,
      cluster: getCluster(),
      pods,
      canMoveRoutes,
      isLeaseStoreUnusable,
      isBackendRejected,
      areLeasesUnknown: areLeasesUnknown(observed, site),
      otherClusterId: findUnexpectedClusterId(site, observed),
    };
    const { keepingLeftovers, pruningLeftovers, isWaitingForPeer } = planBigip(input, observed);

    const findings = [...keepingLeftovers.findings];
    if (isWaitingForPeer && isPartialRun) findings.push(createRouteMoveDeferredWarning(name));
    const foreignRoutes = findRoutesOfOtherCluster(input, observed);
    plans.set(name, {
      keepingLeftovers: guardAgainstAdoptingForeignRoutes(
        { ...keepingLeftovers, findings },
        input,
        foreignRoutes,
      ),
      pruningLeftovers:
        pruningLeftovers &&
        guardAgainstAdoptingForeignRoutes(pruningLeftovers, input, foreignRoutes),
      isWaitingForPeer,
    });
  }
  return plans;
}

/**
 * Lists the leases that remain after `--prune` has deleted the reservations (leases without a TTL) that are not in the site file.
 * Returns null if the leases were not read.
 */
function listRemainingLeases(
  site: Site,
  observed: ObservedState,
  only: ProviderFilter,
  options: ApplyOptions,
): readonly Lease[] | null {
  const etcd = observed.etcd.state === 'read' ? observed.etcd.value : null;
  const prunedLeases =
    etcd && options.prune && only('etcd')
      ? findPrunableReservations(site, etcd.keys, observed.nodes)
      : [];
  const leases = getObservedLeases(observed, site);
  if (leases === null || prunedLeases.length === 0) return leases;
  const prunedKeys = new Set(prunedLeases.map(({ object }) => object));
  return leases.filter(({ object }) => !prunedKeys.has(object));
}

/**
 * Finds the BIG-IPs whose objects and lease already match the site file. `--prune` deletes the objects of a previous mode (VXLAN
 * or static routes) only from these BIG-IPs, because their new mode is fully set up.
 */
function findBigipsInSync(
  site: Site,
  observed: ObservedState,
  variants: ReadonlyMap<string, DevicePlan>,
): ReadonlySet<string> {
  const devicePlans = new Map(
    [...variants].map(([name, { keepingLeftovers }]) => [name, keepingLeftovers]),
  );
  const leasePlans = planLeaseStores(site, observed, devicePlans, () => true, {
    ...DEFAULT_APPLY_OPTIONS,
    bigipsNeedingOldLease: [],
  });
  const drifted = new Set(
    [...devicePlans.values(), ...leasePlans].flatMap(({ changes }) =>
      changes.filter(correctsDrift).flatMap(({ place, about }) => [place, about]),
    ),
  );
  // A change that concerns no particular BIG-IP, such as one to the network config, affects every BIG-IP.
  if (drifted.has(null)) return new Set();

  const inSync = [...variants].filter(
    ([name, { isWaitingForPeer }]) => !isWaitingForPeer && !drifted.has(name),
  );
  return new Set(inSync.map(([name]) => name));
}

/**
 * Returns whether a change shows that the live state differs from the site file. A change of a `sys db` variable does not,
 * because the user requests it with a flag. Saving a BIG-IP's configuration counts only if an interrupted run left it unsaved.
 */
function correctsDrift(change: Change): boolean {
  if (change.kind !== 'device') return true;
  return change.target === 'saved-config' ? change.before !== null : change.target !== 'db';
}

/** Finds the BIG-IPs whose old lease must not be pruned, because they may still use their old tunnel or a self IP in its subnet. */
function findBigipsNeedingOldLease(
  site: Site,
  observed: ObservedState,
  isSafeToPrune: (name: string) => boolean,
) {
  const routed = routedBigips(site).filter(
    ({ name }) => getObservedDevice(observed, name) !== null && !isSafeToPrune(name),
  );
  const inOldSubnet = vxlanBigips(site).filter(({ name, ipv4 }) => {
    const device = getObservedDevice(observed, name);
    return (
      device &&
      listTunnelSelfIps(device).some(({ address }) => !isAddressInSubnet(address, ipv4.subnet))
    );
  });
  return [...routed, ...inOldSubnet];
}

/** Reports why a BIG-IP's lease or placeholder Node cannot be written, unless `leasePlans` already has that error. */
function reportUnwritableBigipLeases(
  { site, rejections }: EffectiveSite,
  leasePlans: readonly Plan[],
  only: ProviderFilter,
): Finding[] {
  const errors = leasePlans
    .flatMap(({ findings }) => findings)
    .filter(({ severity }) => severity === 'error');
  const leaseProviderName = getLeaseProviderName(site);
  return [...rejections].flatMap(([name, finding]) => {
    const providerName = [name, leaseProviderName].find(only);
    const isReported = errors.some(({ about, rule }) => about === name && rule === finding.rule);
    if (isReported || providerName === undefined) return [];
    return [{ ...finding, place: providerName, leavesOut: true }];
  });
}

function createUncheckedRoutesRisk(bigips: readonly RoutedBigIp[], site: Site): Risk {
  const names = bigips.map(({ name }) => name).join(', ');
  const message = `The static routes on ${names} were not checked. If they are missing, pods will become unreachable, because this plan disconnects the VXLAN tunnel.`;
  return { id: 'routes-unknown', place: getLeaseProviderName(site), objects: [], message };
}

function createUncheckedRoutesWarning(bigip: RoutedBigIp, site: Site): Finding {
  const { name } = bigip;
  const message = `The routes on ${name} were not checked, because the site file has no management URL for this BIG-IP.`;
  const fix = advise`Add management.url to the site file. Alternatively, run this command, and paste its output into tmsh:${citePipedTmshDiffs([bigip], site)}`;
  return { ...liveWarning('device-without-management', undefined, message, fix), place: name };
}
