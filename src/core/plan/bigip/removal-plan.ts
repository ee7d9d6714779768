import type { Subnet } from '../../../util/net/address.ts';
import { pluralize, truncatedList } from '../../../util/wording.ts';
import { advise, citeCommand } from '../../model/advice.ts';
import { isAddressInSubnet, parseRouteDomain } from '../../model/bigip/addresses.ts';
import { matchesAttributes } from '../../model/bigip/attributes.ts';
import {
  type DeviceState,
  listCisArpEntries,
  listTunnelSelfIps,
  scopeToRouteDomain,
} from '../../model/bigip/device-state.ts';
import { getObjectName } from '../../model/bigip/full-paths.ts';
import type { Named, PoolMember, SelfIp, Tunnel } from '../../model/bigip/objects.ts';
import { type Finding, liveError } from '../../model/finding.ts';
import type { Site } from '../../site/site.ts';
import { groupMembersByNetwork } from '../../traffic/members-by-subnet.ts';
import { isOwnedArpEntry, listOwnedRoutes } from '../../traffic/site-objects.ts';
import { type DesiredDevice, findSelfIpOnTunnel } from './desired.ts';
import { formatTmshCommandLines } from './manual-steps.ts';
import { buildDeleteSteps, getObjectAttributes, toManualSteps } from './step.ts';
import { planRemovingTunnelFromRouteDomain } from './vxlan/route-domain.ts';
import { SELF_IP_DELETION_IMPACT } from './vxlan/tunnel-self-ip.ts';
import { planFdbReplacement } from './vxlan/vtep.ts';

/**
 * Plans the deletion of the tunnel and the other VXLAN objects that `apply` created, in an order that the BIG-IP accepts.
 *
 * @param force also deletes a tunnel or profile that differs from the site file, although another user may have created it
 */
export function planVtepRemoval(
  desired: DesiredDevice,
  device: DeviceState,
  site: Site,
  force: boolean,
) {
  const clusterCidr = site.network.config.ipv4?.network ?? null;
  const { tunnel } = device;
  const isProfileShared = device.otherTunnels.some(
    ({ profile }) => profile === desired.profile.path,
  );
  const profile = isProfileShared ? null : device.profile;
  const declaredSelfIp = desired.selfIp && findSelfIpOnTunnel(desired.selfIp, device);
  const arpEntries = device.arp.filter((entry) => isOwnedArpEntry(entry, site));

  const steps = [
    // A BIG-IP does not delete a self IP while a route needs it, so the routes are deleted first.
    ...buildDeleteSteps('route', listOwnedRoutes(device, site)),
    ...buildDeleteSteps('arp-entry', arpEntries),
    ...(declaredSelfIp ? buildDeleteSteps('self-ip', [declaredSelfIp]) : []),
    ...(tunnel
      ? [
          ...planFdbReplacement(tunnel.path, device.fdb, []),
          ...planRemovingTunnelFromRouteDomain(device, tunnel.path),
          ...buildDeleteSteps('tunnel', [tunnel]),
        ]
      : []),
    ...(profile ? buildDeleteSteps('profile', [profile]) : []),
  ];
  if (steps.length === 0) return { steps, findings: [] };

  const findings = [
    ...(tunnel ? checkTunnelIsUnused(tunnel, device, clusterCidr) : []),
    ...listTunnelSelfIps(device)
      .filter((selfIp) => selfIp !== declaredSelfIp)
      .map((selfIp) => createUndeclaredSelfIpError(selfIp, tunnel?.path ?? '')),
    ...(force || !tunnel ? [] : checkMatchesSiteFile(tunnel, desired.tunnel)),
    ...(force || !profile ? [] : checkMatchesSiteFile(profile, desired.profile)),
  ];
  return { steps, findings };
}

/**
 * Plans the deletion of the site's static routes. Reports an error if any pool member is in one of their subnets.
 *
 * @param knowsNodes true if the leases were read, which rules out that a route belongs to another site with the same name
 */
export function planRoutesRemoval(device: DeviceState, site: Site, knowsNodes: boolean) {
  const routes = listOwnedRoutes(device, site);
  const steps = buildDeleteSteps('route', routes);
  const membersByNetwork = groupMembersByNetwork(
    device.members,
    routes.map(({ network }) => network),
  );
  const affectedMembers = routes.flatMap(({ network, path }) =>
    (membersByNetwork.get(network) ?? []).map(({ pool }) => ({ pool, routePath: path })),
  );
  const [example] = affectedMembers;
  if (example === undefined) return { steps, findings: [] };

  const pools = truncatedList([...new Set(affectedMembers.map(({ pool }) => pool))]);
  const message = `The routes are in use. Deleting them would make ${pluralize(affectedMembers.length, 'pool member')} unreachable in ${pools}.`;
  const collisionHint = knowsNodes
    ? ''
    : ` If the pool members are pods of another site that is also named ${site.name}, delete only this site's routes manually with \`tmsh delete net route NAME\`.`;
  const fix = `Remove these pool members first. If CIS manages them, stop CIS, or it will recreate them.${collisionHint}`;
  return { steps, findings: [liveError('tunnel-in-use', example.routePath, message, fix)] };
}

/** Reports the ARP entries of CIS and the pool members that still depend on a tunnel. */
function checkTunnelIsUnused(
  { path: tunnelPath, localAddress }: Named<Tunnel>,
  device: DeviceState,
  clusterCidr: Subnet | null,
): Finding[] {
  const scoped = scopeToRouteDomain(device, findPodRouteDomain(device, localAddress));
  const memberErrors = checkNoPoolMembers(scoped.members, clusterCidr, tunnelPath);
  const entries = listCisArpEntries(scoped).filter(({ ipAddress }) =>
    isAddressInSubnet(ipAddress, clusterCidr),
  );
  const [example] = entries;
  if (example === undefined) return memberErrors;

  const count = `${entries.length} ARP ${entries.length === 1 ? 'entry' : 'entries'}`;
  const commands = formatTmshCommandLines(toManualSteps(buildDeleteSteps('arp-entry', entries)));
  const reason = `CIS has ${count} for pods behind the tunnel, such as ${getObjectName(example.path)}.`;
  const fix = `Remove the Services that CIS exposes, and stop CIS. That will stop the traffic to those pods. Then delete any remaining ARP entries:\n${commands}`;
  return [createTunnelInUseError(reason, fix, tunnelPath), ...memberErrors];
}

/** Returns the route domain of the pods behind the tunnel, which is the route domain of the tunnel's self IP. */
function findPodRouteDomain(device: DeviceState, localAddress: string): number {
  const [selfIp] = listTunnelSelfIps(device);
  return parseRouteDomain(selfIp?.address ?? localAddress);
}

function checkNoPoolMembers(
  members: readonly PoolMember[],
  clusterCidr: Subnet | null,
  tunnelPath: string,
): Finding[] {
  const podMembers = members.filter(({ address }) => isAddressInSubnet(address, clusterCidr));
  const pools = [...new Set(podMembers.map(({ pool }) => pool))];
  if (pools.length === 0) return [];
  const reason = `These pools have members behind the tunnel: ${truncatedList(pools)}.`;
  const fix = 'Remove these pool members first. That stops their traffic.';
  return [createTunnelInUseError(reason, fix, tunnelPath)];
}

function createUndeclaredSelfIpError(
  { path, address }: Named<SelfIp>,
  tunnelPath: string,
): Finding {
  const reason = `It has the self IP ${path} (${address}), which is not in the site file.`;
  const fix = `Delete that self IP first. ${SELF_IP_DELETION_IMPACT}`;
  return createTunnelInUseError(reason, fix, tunnelPath);
}

function createTunnelInUseError(reason: string, fix: string, tunnelPath: string): Finding {
  const message = `The tunnel ${tunnelPath} is in use. ${reason}`;
  return liveError('tunnel-in-use', tunnelPath, message, fix);
}

function checkMatchesSiteFile(current: Named<object>, desired: Named<object>): Finding[] {
  if (matchesAttributes(getObjectAttributes(desired), getObjectAttributes(current))) return [];
  const { path } = current;
  const message = `${path} does not match the site file, so another user may have created it.`;
  const fix = advise`Run ${citeCommand('diff')} to see the differences. To delete the object anyway, pass --force.`;
  return [liveError('object-differs', path, message, fix)];
}
