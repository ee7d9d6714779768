import { filterPodLeases } from '../../../leases/bigip-lease.ts';
import { advise, asSiteEdit, citeCommand } from '../../../model/advice.ts';
import type { DeviceState } from '../../../model/bigip/device-state.ts';
import { getTunnelAddress, type Named, type StaticRoute } from '../../../model/bigip/objects.ts';
import type { DeviceChange, Plan } from '../../../model/change.ts';
import { type Finding, liveError, liveWarning } from '../../../model/finding.ts';
import { hasPodRoutes, type Site, type TunnelBigIp } from '../../../site/site.ts';
import { suggestRouteDomainEdit, suggestVtepMacEdit } from '../../../site/snippets.ts';
import { describeIdleTunnel } from '../../../traffic/routing/idle-tunnel.ts';
import {
  formatRouteNetwork,
  isOwnedArpEntry,
  listOwnedRoutes,
  listRoutesBypassingTunnel,
  listTunnelRoutes,
} from '../../../traffic/site-objects.ts';
import type { DevicePlanTask } from '../../options.ts';
import { buildDesiredDevice, type DesiredDevice } from '../desired.ts';
import { buildDeleteSteps, type StepPlan } from '../step.ts';
import { checkAddingTunnelToRouteDomain } from './route-domain.ts';
import { planTunnelEntries } from './tunnel-entries.ts';
import { planVtep, type VtepPlan } from './vtep.ts';

/** Plans a BIG-IP in VXLAN mode: its tunnel, each node's FDB record, ARP entry and route, and any routes left from an earlier setup. */
export function planTunnelBigip(task: DevicePlanTask<TunnelBigIp>): StepPlan {
  const { bigip, site, device, unsaved, leases, disableConfigsync } = task;
  const desired = buildDesiredDevice(bigip, site.network.config);
  const vtep = planVtep(desired, device, {
    disableConfigsync,
    replace: task.replace,
    lostRecords: unsaved?.records ?? [],
    lostSelfIps: unsaved?.selfIps ?? [],
    foreignPaths: task.foreignTunnels
      .filter(({ destinations }) => destinations.length > 0)
      .map(({ path }) => path),
  });
  const blockingRoutes = findRoutesBlockingTunnelSetup(site, device, desired, vtep);

  const routes = device.routes.filter((route) => !blockingRoutes.includes(route));
  const deviceWithTunnel = {
    ...device,
    tunnel: desired.tunnel,
    profile: desired.profile,
    tunnelProfile: null,
    fdb: vtep.records,
    routes,
    selfIps: [...device.selfIps, ...(desired.selfIp ? [desired.selfIp] : [])],
  };
  const nodes = leases && filterPodLeases(leases, site);
  const entries =
    !hasPodRoutes(bigip) || nodes === null
      ? { steps: [], findings: [], isWaitingForPeer: false }
      : planTunnelEntries({ ...task, device: deviceWithTunnel }, desired, nodes);
  const leftovers = planLeftoverRoutes({ ...task, device: { ...device, routes } });

  const steps = [
    ...buildDeleteSteps('route', blockingRoutes),
    ...vtep.steps,
    ...entries.steps,
    ...leftovers.steps,
  ];
  const mayRecreate = task.replace && !task.isLeaseStoreUnusable && !task.isBackendRejected;
  const findings = [
    ...vtep.findings,
    ...checkAddingTunnelToRouteDomain(vtep.steps, device, task.canMoveRoutes),
    ...entries.findings,
    ...(vtep.recreateReason === null || mayRecreate
      ? []
      : [createTunnelMustBeRecreatedError(desired, vtep.recreateReason, task)]),
    ...(steps.some(isTunnelCreation)
      ? checkMacReadable(desired, device)
      : checkMacMatchesSiteFile(bigip, device, desired)),
    ...leftovers.findings,
  ];
  const plan = { steps, findings, isWaitingForPeer: entries.isWaitingForPeer };
  return task.isBackendRejected ? omitTunnelChanges(plan, desired) : plan;
}

/** Omits the changes to the profile. If the plan creates a tunnel, all steps are omitted, because they depend on that tunnel. */
function omitTunnelChanges(plan: StepPlan, { bigip, tunnel }: DesiredDevice): StepPlan {
  const createsTunnel = plan.steps.some(isTunnelCreation);
  const steps = createsTunnel ? [] : plan.steps.filter(({ target }) => target !== 'profile');
  if (steps.length === plan.steps.length) return plan;

  const message = `No tunnel is created or changed on ${bigip.name} while the site file's port or VNI differs from flannel's.`;
  const warning = liveWarning('object-differs', tunnel.path, message);
  return { ...plan, steps, findings: [...plan.findings, warning] };
}

/**
 * Finds the site's routes that must be deleted before the tunnel can be set up. A BIG-IP does not delete a self IP that a route
 * needs. It also does not create a self IP in a network that has a route, such as the route to a node that has left.
 */
function findRoutesBlockingTunnelSetup(
  site: Site,
  device: DeviceState,
  { requiredSubnet, names }: DesiredDevice,
  { steps, recreateReason }: Pick<VtepPlan, 'steps' | 'recreateReason'>,
): readonly Named<StaticRoute>[] {
  const createsSelfIp = steps.some(
    ({ target, action }) => target === 'self-ip' && action === 'create',
  );
  const selfIpNetwork =
    createsSelfIp && requiredSubnet ? formatRouteNetwork(requiredSubnet, names.routeDomain) : null;
  return [
    ...listOwnedRoutes(device, site).filter(({ network }) => network === selfIpNetwork),
    ...(recreateReason === null ? [] : listTunnelRoutes(site, device)),
  ];
}

/** Reports an error if the MAC of a new tunnel cannot be read, because the BIG-IP's lease or Node needs that MAC. */
function checkMacReadable({ tunnel }: DesiredDevice, { noMac: macError }: DeviceState): Finding[] {
  return macError ? [liveError('tunnel-mac', tunnel.path, macError.message, macError.fix)] : [];
}

/** Returns whether a plan creates a tunnel on a BIG-IP. The MAC of that tunnel is unknown until the plan is applied. */
export function includesTunnelCreation({ changes }: Pick<Plan, 'changes'>): boolean {
  return changes.some((change) => change.kind === 'device' && isTunnelCreation(change));
}

export function isTunnelCreation({
  target,
  action,
}: Pick<DeviceChange, 'target' | 'action'>): boolean {
  return target === 'tunnel' && action === 'create';
}

function createTunnelMustBeRecreatedError(
  { bigip, tunnel }: DesiredDevice,
  reason: string,
  { device, isLeaseStoreUnusable, isBackendRejected }: DevicePlanTask,
): Finding {
  const message = `The tunnel ${tunnel.path} must be recreated, because ${reason}.`;
  if (isBackendRejected) {
    const fix = asSiteEdit("First copy flannel's Port and VNI to the site file.");
    return liveError('object-differs', tunnel.path, message, fix);
  }

  const replaceAdvice = isLeaseStoreUnusable
    ? "Restore access to flannel's leases first, so that the new tunnel's MAC can be published to the nodes. Then pass --replace to recreate the tunnel."
    : advise`Run ${citeCommand('apply', '--replace')}. Impact of the fix: all traffic through the tunnel is interrupted, and its MAC may change.`;

  const currentAddress = device.tunnel?.localAddress ?? '';
  const differsOnlyInRouteDomain =
    currentAddress !== tunnel.localAddress &&
    getTunnelAddress({ localAddress: currentAddress }) === getTunnelAddress(tunnel);
  const fix = differsOnlyInRouteDomain
    ? advise`If the existing tunnel is correct, keep its route domain. ${suggestRouteDomainEdit(bigip, currentAddress)} Otherwise, replace the tunnel. ${replaceAdvice}`
    : replaceAdvice;
  // Source for the tunnel properties that cannot be changed in place: F5's reference for `net tunnels tunnel`.
  return liveError('object-differs', tunnel.path, message, fix);
}

/** Reports an error if the tunnel's MAC differs from the one in the site file, which is where nodes send their traffic. An idle tunnel gets a warning instead. */
function checkMacMatchesSiteFile(
  bigip: TunnelBigIp,
  device: DeviceState,
  { tunnel }: DesiredDevice,
): Finding[] {
  const idleTunnel = describeIdleTunnel(bigip.name, device);
  if (idleTunnel) {
    const message = `The tunnel's MAC was not compared with the lease. ${idleTunnel.cause}`;
    return [liveWarning('tunnel-mac', tunnel.path, message)];
  }

  const { mac } = device;
  const { vtepMAC } = bigip.ipv4;
  if (mac === null || vtepMAC === null || mac === vtepMAC) return [];
  const message = `The tunnel on ${bigip.name} has the MAC ${mac}, but the site file declares ${vtepMAC}.`;
  const fix = advise`${suggestVtepMacEdit(bigip, mac)} Then run ${citeCommand('apply')} again.`;
  return [liveError('tunnel-mac', tunnel.path, message, fix)];
}

/**
 * Deletes or reports the routes that remain from static-routes mode, or from an earlier `podRoutes` or `cis: false` setting.
 * Traffic follows these routes for as long as they exist.
 */
function planLeftoverRoutes({ bigip, site, device, leftovers }: DevicePlanTask<TunnelBigIp>) {
  const prune = leftovers === 'goes';
  const managesRoutes = hasPodRoutes(bigip);
  // `planTunnelEntries` points each leftover route at its next hop in the tunnel, so no route has to be deleted.
  if (prune && managesRoutes) return { steps: [], findings: [] };

  const tunnelRoutes = listTunnelRoutes(site, device);
  const leftoverRoutes = managesRoutes
    ? listRoutesBypassingTunnel(site, device)
    : listOwnedRoutes(device, site);
  if (prune) {
    const arpEntries = device.arp.filter((entry) => isOwnedArpEntry(entry, site));
    const steps = [
      ...buildDeleteSteps('route', leftoverRoutes),
      ...buildDeleteSteps('arp-entry', arpEntries),
    ];
    return { steps, findings: [] };
  }

  const [example] = leftoverRoutes;
  if (example === undefined) return { steps: [], findings: [] };
  const message = tunnelRoutes.includes(example)
    ? `${bigip.name} still has routes through the tunnel that are no longer maintained by flannel-bigip. They stop working when a node reboots and gets a new VTEP MAC.`
    : `${bigip.name} still has static routes to pods, so traffic bypasses the tunnel.`;
  const fix = advise`Apply all other changes first. Then run ${citeCommand('apply', '--prune')}.`;
  return { steps: [], findings: [liveWarning('other-mode-left', example.path, message, fix)] };
}
