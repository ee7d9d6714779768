/**
 * Suggests how to restore missing routes that CIS, a routing protocol or an administrator maintains. A takeover by flannel-bigip is offered
 * second.
 */

import { CNI_DRIVERS } from '../../../../core/cni/registry.ts';
import { listLeaseNodeAddresses } from '../../../../core/leases/node-addresses.ts';
import {
  type Advice,
  advise,
  citeCommand,
  inFullReport,
  joinAdvice,
} from '../../../../core/model/advice.ts';
import {
  appendRouteDomain,
  stripRouteDomainAndMask,
} from '../../../../core/model/bigip/addresses.ts';
import type { DeviceState } from '../../../../core/model/bigip/device-state.ts';
import { getParentFolder } from '../../../../core/model/bigip/full-paths.ts';
import { isCisRoute } from '../../../../core/model/bigip/objects.ts';
import { listReadItems } from '../../../../core/model/reading.ts';
import { GatewayFinder, isGatewayAddress } from '../../../../core/plan/bigip/routes/gateways.ts';
import {
  buildDeviceStep,
  type DeviceStep,
  getObjectAttributes,
  toManualSteps,
} from '../../../../core/plan/bigip/step.ts';
import { renderTmshShellCommands } from '../../../../core/plan/bigip/tmsh.ts';
import { resolveDeviceNames } from '../../../../core/site/route-domain.ts';
import { canRunWatch, type RoutedBigIp, type Site } from '../../../../core/site/site.ts';
import { groupMembersByNetwork } from '../../../../core/traffic/members-by-subnet.ts';
import type { PathMaintainer } from '../../../../core/traffic/paths/path-maintainer.ts';
import type { SubnetPath } from '../../../../core/traffic/paths/paths.ts';
import { formatRouteNetwork, isAdoptableRoute } from '../../../../core/traffic/site-objects.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { addressToString } from '../../../../util/net/address.ts';
import { truncatedList } from '../../../../util/wording.ts';
import type { Remediation } from '../check.ts';
import type { CheckContext } from '../check-context.ts';
import type { CheckDetails } from '../findings.ts';
import { guardCisStartOnSite } from '../fixes/cis-start.ts';
import { formatCisLogsCommand } from '../fixes/remediation.ts';

type OtherOwner = Exclude<PathMaintainer, 'flannel-bigip'>;
type Fix = Pick<CheckDetails, 'remediation' | 'advice'>;

/** Suggests how to restore missing routes with the tool that maintains them, such as CIS, BGP or tmsh. */
export function suggestOwnerFix(
  owner: OtherOwner,
  bigip: RoutedBigIp,
  missingPaths: readonly SubnetPath[],
  traffic: Traffic,
  context: CheckContext,
): Fix {
  const fixByOwner: Record<OtherOwner, () => Fix> = {
    cis: () => {
      const wrongSubnets = explainWrongCisSubnets(missingPaths, traffic, context.site);
      return { advice: joinAdvice([...wrongSubnets, adviseOnCisRoutes(context)], '\n') };
    },
    'dynamic-routing': () => ({ advice: adviseOnDynamicRouting(bigip) }),
    manual: () => suggestManualRoutes(bigip, missingPaths, traffic, context.site),
    unknown: () => ({
      advice:
        'Find out how the BIG-IP reaches the other nodes, and extend that path to these subnets.',
    }),
  };
  const { remediation, advice } = fixByOwner[owner]();
  const takeover = offerRouteTakeover(owner, context);
  return { remediation, advice: advice ? advise`${advice}\n${takeover}` : takeover };
}

/** Explains how to let flannel-bigip take over the routes. */
export function offerRouteTakeover(owner: OtherOwner, { site }: CheckContext): Advice {
  const command = citeCommand('apply', ...(owner === 'manual' ? ['--adopt'] : []));
  const upkeep = canRunWatch(site)
    ? advise`${citeCommand('watch')} must then run, or the routes will not be updated when nodes change.`
    : 'Repeat that with a current node list whenever nodes change.';
  return inFullReport(
    advise`Alternatively, run ${command} to let flannel-bigip take over the routes. ${upkeep}`,
    'Alternatively, flannel-bigip can take over the routes, as --verbose explains.',
  );
}

/** Explains that CIS has routes to the unreachable nodes, but for subnets that are not theirs. Returns no lines if it has no such routes. */
function explainWrongCisSubnets(
  missingPaths: readonly SubnetPath[],
  { device, paths }: Traffic,
  { cni }: Site,
): string[] {
  const nodeAddresses = new Set(
    missingPaths
      .flatMap(({ lease, subnet }) => listLeaseNodeAddresses(lease, subnet.family))
      .map(addressToString),
  );
  const usedPaths = new Set(paths.flatMap(({ viaObjects }) => viaObjects));
  const wrongNetworks = device.routes
    .filter((route) => isCisRoute(route) && !usedPaths.has(route.path))
    .filter(({ gateway }) => nodeAddresses.has(stripRouteDomainAndMask(gateway ?? '')))
    .map(({ network }) => network);
  if (wrongNetworks.length === 0) return [];

  const { cisRouteRequirements } = CNI_DRIVERS[cni];
  return [
    `CIS has created routes to these nodes, but for other subnets: ${truncatedList(wrongNetworks)}. Either the routes are outdated, or CIS does not read the subnets from the CNI plugin.`,
    ...(cisRouteRequirements ? [cisRouteRequirements] : []),
  ];
}

function adviseOnCisRoutes(context: CheckContext): Advice {
  const deployments = listReadItems(context.cisDeployments);
  const routeWriters = deployments.filter(({ makesRoutes }) => makesRoutes);
  if (deployments.length > 0 && routeWriters.length === 0) {
    return guardCisStartOnSite(
      'CIS created the routes, but no longer updates them. Restart CIS with --static-routing-mode.',
      context,
    );
  }

  const checklist =
    'CIS maintains the routes. Check that it is running, that --orchestration-cni names the CNI plugin, and that --node-label-selector includes these nodes.';
  const commands = routeWriters.map(formatCisLogsCommand);
  return commands.length === 0
    ? checklist
    : [`${checklist} Then look for errors in its log:`, ...commands].join('\n');
}

export function adviseOnDynamicRouting(bigip: RoutedBigIp): string {
  const { routeDomain } = resolveDeviceNames(bigip);
  return `Check that these nodes advertise their subnets to the routing protocol, and that the sessions with them are established. To list the learned routes, run this command on the BIG-IP:\n  imish -r ${routeDomain} -e 'show ip route'`;
}

/** Builds the tmsh commands that point a manual route at each subnet's node. New routes go into the folder of the existing ones. */
function suggestManualRoutes(
  bigip: RoutedBigIp,
  missingPaths: readonly SubnetPath[],
  traffic: Traffic,
  site: Site,
): Fix {
  const { device, paths } = traffic;
  const { routeDomain } = resolveDeviceNames(bigip);
  const leases = [...new Set(paths.map(({ lease }) => lease))];
  const finder = new GatewayFinder(leases, bigip, site, device);
  const usedPaths = new Set(paths.flatMap(({ viaObjects }) => viaObjects));
  const example = device.routes.find(({ path }) => usedPaths.has(path));
  const folder = example ? getParentFolder(example.path) : '/Common';

  const steps = missingPaths.flatMap(({ lease, subnet }) => {
    const address = finder.findGateway(lease, subnet, null);
    if (address === null || !isGatewayAddress(address)) return [];
    const gateway = appendRouteDomain(addressToString(address), routeDomain);
    return planManualRoute(formatRouteNetwork(subnet, routeDomain), gateway, folder, device) ?? [];
  });
  if (steps.length < missingPaths.length) {
    return {
      advice:
        'The routes are maintained manually. Add a route for each of these subnets, with its node as the gateway.',
    };
  }

  const commands = renderTmshShellCommands(toManualSteps(steps), device.routeDomains);
  // The report merges the results of several BIG-IPs only if their fixes are identical.
  const target = site.bigips.length > 1 ? 'each named BIG-IP' : bigip.name;
  const purpose = `The routes are maintained manually, so correct them on ${target}.`;
  const interrupts = describeDivertedMembers(missingPaths, routeDomain, traffic);
  return { remediation: { commands, interrupts, purpose } };
}

/** On a shared BIG-IP, a host outside the cluster may have an address in a pod subnet. */
function describeDivertedMembers(
  missingPaths: readonly SubnetPath[],
  routeDomain: number,
  { pools }: Traffic,
): Remediation['interrupts'] {
  const foreignMembers = pools
    .flatMap(({ members }) => members)
    .filter(({ kind }) => kind === 'foreign');
  const networks = missingPaths.map(({ subnet }) => formatRouteNetwork(subnet, routeDomain));
  const divertedMembers = [...groupMembersByNetwork(foreignMembers, networks).values()].flat();
  if (divertedMembers.length === 0) return 'nothing';

  const addresses = [...new Set(divertedMembers.map(({ address }) => address))];
  return `Traffic to these pool members then goes to the nodes too, although they may be hosts outside this cluster: ${truncatedList(addresses)}.`;
}

/**
 * Plans to create the route to a network, or to correct the gateway of a manually created one. Returns null if the existing route has that
 * gateway already, or is not a manually created gateway route.
 */
function planManualRoute(
  network: string,
  gateway: string,
  folder: string,
  { routes }: DeviceState,
): DeviceStep | null {
  const existing = routes.find((route) => route.network === network);
  if (existing === undefined) {
    const name = `to-${network.replace(/[%/:]/g, '-')}`;
    return buildDeviceStep('route', `${folder}/${name}`, null, { network, gateway });
  }
  if (!isAdoptableRoute(existing) || existing.gateway === gateway) return null;
  return buildDeviceStep('route', existing.path, getObjectAttributes(existing), { gateway });
}
