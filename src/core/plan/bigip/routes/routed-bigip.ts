import { addressToString } from '../../../../util/net/address.ts';
import { quoteShellWord } from '../../../../util/shell-quote.ts';
import { truncatedList } from '../../../../util/wording.ts';
import { CCCL_FLANNEL_NAME_WARNING } from '../../../cis/advice.ts';
import { advise, citeCommand, mapCommands } from '../../../model/advice.ts';
import { isAddressInSubnet, parseRouteDomain } from '../../../model/bigip/addresses.ts';
import {
  type DeviceState,
  listCisArpEntries,
  listTunnelSelfIps,
  scopeToRouteDomain,
} from '../../../model/bigip/device-state.ts';
import { getTunnelAddress } from '../../../model/bigip/objects.ts';
import { type Finding, liveError, liveWarning } from '../../../model/finding.ts';
import { getObservedDevice, type ObservedState } from '../../../model/state.ts';
import { resolveDeviceNames } from '../../../site/route-domain.ts';
import { type RoutedBigIp, routedBigips, type Site } from '../../../site/site.ts';
import { isOwnedArpEntry } from '../../../traffic/site-objects.ts';
import type { DevicePlanInput, DevicePlanTask } from '../../options.ts';
import { buildDeleteSteps, type DeviceStep, type StepPlan } from '../step.ts';
import { planTunnelTeardown } from '../vxlan/vtep.ts';
import { checkStaticRoutesPrerequisites, createArpEntryForNodeIpError } from './route-findings.ts';
import { planRoutes, type RoutesPlan } from './routes.ts';

/** Plans the routes of a BIG-IP in static-routes mode. If it was in VXLAN mode before, also reports or deletes the old tunnel. */
export function planRoutedBigip(
  task: DevicePlanTask<RoutedBigIp>,
  observed: ObservedState,
): StepPlan {
  const { bigip, site, device } = task;
  const routesPlan = planRoutesWithConfigSync(task, observed);
  const { isWaitingForPeer } = routesPlan;
  const leftoverSteps = planTunnelLeftoverRemoval(bigip, site, device);

  // CIS may have mapped a node's own IP to its VTEP MAC. Such an ARP entry "shadows" the node:
  // routes that use the node as their gateway do not work.
  const gateways = new Set(routesPlan.gateways);
  const shadowingEntries = listCisArpEntries(device).filter(({ ipAddress }) =>
    gateways.has(ipAddress),
  );
  const shadowedGateways = new Set(shadowingEntries.map(({ ipAddress }) => ipAddress));

  // A route does not work while CIS has an ARP entry for its gateway. Such a route waits until --prune deletes that ARP entry and
  // the tunnel.
  const deferredRoutes = new Set(
    device.routes
      .filter(({ gateway }) => device.tunnel !== null && shadowedGateways.has(gateway ?? ''))
      .map(({ path }) => path),
  );
  const findings = [
    ...checkPrerequisitesNotYetReported(task, routesPlan.findings),
    ...routesPlan.findings.map((finding) =>
      deferredRoutes.has(finding.object ?? '') ? addPruneFlagToAdoptCommands(finding) : finding,
    ),
  ];

  if (task.leftovers === 'goes') {
    const steps = [
      ...buildDeleteSteps('arp-entry', shadowingEntries),
      ...routesPlan.steps,
      ...leftoverSteps,
    ];
    return { steps, findings, isWaitingForPeer };
  }

  // Until --prune deletes the ARP entry of CIS for a node's own IP, that node is reachable only
  // through the tunnel.
  const steps =
    device.tunnel === null
      ? routesPlan.steps
      : omitRouteStepsUsingGateways(routesPlan.steps, shadowedGateways);
  const hasOwnLeftovers =
    leftoverSteps.length > 0 && !touchesUsedForeignTunnel(leftoverSteps, task);
  const leftoverFindings = [
    ...(hasOwnLeftovers ? [createTunnelLeftoversWarning(leftoverSteps)] : []),
    ...shadowingEntries.map(createArpEntryForNodeIpError),
  ];
  return { steps, findings: [...findings, ...leftoverFindings], isWaitingForPeer };
}

/** Runs `checkStaticRoutesPrerequisites`, but omits the problems that `routeFindings` already report. */
function checkPrerequisitesNotYetReported(
  { bigip, site, device }: DevicePlanInput<RoutedBigIp>,
  routeFindings: readonly Finding[],
): Finding[] {
  const reportedObjects = new Set(routeFindings.map(({ object }) => object));
  const unreportedRoutes = device.routes.filter(({ path }) => !reportedObjects.has(path));
  // The finding about off-link nodes already says which self IP is missing.
  const hasOffLinkNodes = routeFindings.some(
    ({ rule, object }) => rule === 'gateway-unreachable' && object === undefined,
  );
  return checkStaticRoutesPrerequisites(bigip, site, {
    ...device,
    routes: unreportedRoutes,
  }).filter(({ rule }) => !hasOffLinkNodes || rule !== 'local-address-no-self-ip');
}

function addPruneFlagToAdoptCommands(finding: Finding): Finding {
  if (finding.fix === undefined) return finding;
  const fix = mapCommands(finding.fix, (command) =>
    command.args[0]?.startsWith('--adopt')
      ? { ...command, args: ['--prune', ...command.args] }
      : command,
  );
  return { ...finding, fix };
}

/** Omits the steps that point a route at one of the gateways, and the deletions of the routes that those steps would replace. */
function omitRouteStepsUsingGateways(
  steps: readonly DeviceStep[],
  gateways: ReadonlySet<string>,
): readonly DeviceStep[] {
  const usesGateway = ({ after }: DeviceStep) => gateways.has(String(after?.['gateway']));
  const omittedNetworks = new Set(steps.filter(usesGateway).map(({ after }) => after?.['network']));
  const deletesReplacedRoute = ({ before, after }: DeviceStep) =>
    after === null && omittedNetworks.has(before?.['network']);
  return steps.filter((step) => !usesGateway(step) && !deletesReplacedRoute(step));
}

/**
 * Plans the routes of a BIG-IP. If ConfigSync copies the routes of an HA pair, they are written only to the unit that comes first in
 * the site file. The plan for the other unit only removes the routes that would conflict with the copies.
 */
function planRoutesWithConfigSync(
  input: DevicePlanInput<RoutedBigIp>,
  observed: ObservedState,
): RoutesPlan {
  const { name, names } = input.bigip;
  const { peers, folders } = input.device;
  const deviceGroup =
    folders.find(({ path }) => path === `/${names.partition}`)?.deviceGroup ?? 'none';
  const bigips = routedBigips(input.site);
  const position = bigips.findIndex((bigip) => bigip.name === name);
  const syncSource = bigips.slice(0, position).find((bigip) => {
    const hostname = getObservedDevice(observed, bigip.name)?.hostname;
    return peers.some((peer) => peer.hostname === hostname);
  });

  const plan = planRoutes(input, deviceGroup !== 'none' && syncSource !== undefined);
  if (!plan.isWaitingForSync || syncSource === undefined) return plan;

  const message = `The routes on ${name} are out of date. They are copied from ${syncSource.name} by ConfigSync, which flannel-bigip never starts.`;
  const fix = `When the routes on ${syncSource.name} are correct, check \`tmsh show cm sync-status\` there. If ${name} has no pending changes of its own, run this command on ${syncSource.name}. It also copies all other pending changes, whoever made them:\n  tmsh run cm config-sync to-group ${quoteShellWord(deviceGroup)}`;
  // Source for which routes are copied to the peer: F5's ConfigSync documentation on synchronized partitions.
  return {
    ...plan,
    findings: [...plan.findings, liveError('routes-by-sync', undefined, message, fix)],
  };
}

/** Plans the deletion of the site's old tunnel, its ARP entries and its profile, in an order that the BIG-IP accepts. */
function planTunnelLeftoverRemoval(
  bigip: RoutedBigIp,
  site: Site,
  device: DeviceState,
): DeviceStep[] {
  const { config } = site.network;
  const { tunnel, profile, otherTunnels } = device;
  const clusterCidr = config.ipv4?.network ?? null;
  // Another cluster may use a tunnel with the same local address and key, so all self IPs must also be in this site's cluster
  // CIDR.
  const isSiteTunnel =
    tunnel !== null &&
    bigip.publicIPs.map(addressToString).includes(getTunnelAddress(tunnel)) &&
    tunnel.key === config.vxlan.vni &&
    listTunnelSelfIps(device).every(({ address }) => isAddressInSubnet(address, clusterCidr));

  // The CIS of another cluster may have ARP entries for the same addresses in another route domain.
  const routeDomain = isSiteTunnel
    ? parseRouteDomain(tunnel.localAddress)
    : resolveDeviceNames(bigip).routeDomain;
  const arpEntries = [
    ...listCisArpEntries(scopeToRouteDomain(device, routeDomain)),
    ...device.arp.filter((entry) => isOwnedArpEntry(entry, site)),
  ].filter(({ ipAddress }) => isAddressInSubnet(ipAddress, clusterCidr));

  const isProfileShared = otherTunnels.some((otherTunnel) => otherTunnel.profile === profile?.path);
  return [
    ...buildDeleteSteps('arp-entry', arpEntries),
    ...(isSiteTunnel ? planTunnelTeardown(device) : []),
    ...(isSiteTunnel && profile && !isProfileShared ? buildDeleteSteps('profile', [profile]) : []),
  ];
}

/** Another cluster's tunnel can look like the site's former one. No warning may then advise `--prune`. */
function touchesUsedForeignTunnel(
  steps: readonly DeviceStep[],
  { foreignTunnels }: DevicePlanTask,
): boolean {
  const stepPaths = new Set(steps.map(({ path }) => path));
  return foreignTunnels.some(
    ({ path, destinations }) =>
      destinations.length > 0 &&
      (stepPaths.has(path) || destinations.some(({ entry }) => entry && stepPaths.has(entry.path))),
  );
}

function createTunnelLeftoversWarning(removalSteps: readonly DeviceStep[]): Finding {
  const paths = removalSteps
    .filter(({ action, target }) => action === 'delete' && target !== 'route-domain-vlan')
    .map(({ path }) => path);
  const message = `Objects of the old VXLAN tunnel remain: ${truncatedList(paths.toReversed(), 4)}.`;
  const fix = advise`Apply all other changes first. If CIS is running, restart it without --flannel-name. ${CCCL_FLANNEL_NAME_WARNING} Then run ${citeCommand('apply', '--prune')}.`;
  return liveWarning('other-mode-left', removalSteps[0]?.path ?? '', message, fix);
}
