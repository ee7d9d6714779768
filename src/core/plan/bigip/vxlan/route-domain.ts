// A tunnel can have a self IP in a route domain only if it is in that route domain's VLAN list. This file plans adding and removing
// the tunnel. Nothing is ever removed from the list of route domain 0.

import { asSiteEdit } from '../../../model/advice.ts';
import { parseRouteDomain } from '../../../model/bigip/addresses.ts';
import { type DeviceState, listTunnelSelfIps } from '../../../model/bigip/device-state.ts';
import { getPartition } from '../../../model/bigip/full-paths.ts';
import { buildVlanEntryPath, splitVlanEntryPath } from '../../../model/bigip/route-domain-vlans.ts';
import { type Finding, liveError, liveWarning } from '../../../model/finding.ts';
import { buildDeviceStep, type DeviceStep } from '../step.ts';

/** Plans adding a tunnel to the VLAN list of a route domain, unless the tunnel is already in it. */
export function planAddingTunnelToRouteDomain(
  device: DeviceState,
  tunnelPath: string,
  id: number,
): DeviceStep[] {
  const selfIpDomains = listTunnelSelfIps(device).map(({ address }) => parseRouteDomain(address));
  // A tunnel is in only one route domain, so adding it to this one would cut off its other self IPs.
  const servesOtherDomain = selfIpDomains.some((selfIpDomain) => selfIpDomain !== id);
  if (servesOtherDomain || (id === 0 && !mayBeLeftOutOfRouteDomainZero(device, tunnelPath)))
    return [];

  const routeDomain = device.routeDomainVlans?.find((candidate) => candidate.id === id);
  // If the VLAN list was not read, a self IP on the tunnel proves that the tunnel is already in the route domain.
  const isListed = routeDomain?.vlans.includes(tunnelPath) ?? selfIpDomains.length > 0;
  if (isListed) return [];

  const path = buildVlanEntryPath(routeDomain?.path ?? `/Common/${id}`, tunnelPath);
  return [buildDeviceStep('route-domain-vlan', path, null, { id })];
}

/**
 * A tunnel in /Common joins route domain 0 by itself, and no recording shows whether other tunnels do. The provider therefore reads the
 * list again after creating such a tunnel, and writes it only if the tunnel is missing.
 */
function mayBeLeftOutOfRouteDomainZero(device: DeviceState, tunnelPath: string): boolean {
  // The list always has the built-in tunnels. If it seems empty, it is unknown, and a write would replace its VLANs.
  const isListKnown = (device.routeDomainVlans ?? []).some(
    ({ id, vlans }) => id === 0 && vlans.length > 0,
  );
  const hasSelfIp = listTunnelSelfIps(device).length > 0;
  return getPartition(tunnelPath) !== 'Common' && !hasSelfIp && isListKnown;
}

/** Plans removing a tunnel from the VLAN list of its route domain. Its self IPs must be deleted first. */
export function planRemovingTunnelFromRouteDomain(
  { routeDomainVlans = [] }: DeviceState,
  tunnelPath: string,
): DeviceStep[] {
  return routeDomainVlans
    .filter(({ id, vlans }) => id !== 0 && vlans.includes(tunnelPath))
    .map(({ id, path }) =>
      buildDeviceStep('route-domain-vlan', buildVlanEntryPath(path, tunnelPath), { id }, null),
    );
}

/**
 * Checks steps that add a tunnel to a route domain: the route domain must exist, and an HA peer must get the tunnel too.
 *
 * @param includesPeers true if every unit of the device group is written in this run
 */
export function checkAddingTunnelToRouteDomain(
  steps: readonly DeviceStep[],
  device: DeviceState,
  includesPeers: boolean,
): Finding[] {
  const join = steps.find(
    ({ target, action }) => target === 'route-domain-vlan' && action === 'create',
  );
  if (join === undefined) return [];

  const { routeDomain, tunnel } = splitVlanEntryPath(join.path);
  const id = Number(join.after?.['id']);
  const findings = checkRouteDomainExists(device, id, routeDomain);
  if (device.peers.length === 0 || includesPeers) return findings;

  const message = `ConfigSync copies the VLAN list of route domain ${id} to the HA peer, and fails if the peer does not have the tunnel ${tunnel}.`;
  const fix = 'Create the tunnel on both units before you add it to the route domain.';
  return [...findings, liveWarning('route-domain-vlans', tunnel, message, fix)];
}

function checkRouteDomainExists(
  { routeDomainVlans = [] }: DeviceState,
  id: number,
  assumedPath: string,
): Finding[] {
  const knownIds = routeDomainVlans.map((routeDomain) => routeDomain.id);
  if (knownIds.includes(id)) return [];

  // Route domain 0 always exists, so a list without it is incomplete.
  if (knownIds.includes(0)) {
    const message = `The BIG-IP lists no route domain with the ID ${id}.`;
    const fix = asSiteEdit(
      'Create the route domain, or correct management.routeDomain in the site file.',
    );
    // A tunnel joins a route domain through the domain's VLAN list (F5's reference for `net route-domain`).
    return [liveError('route-domain-vlans', undefined, message, fix)];
  }
  const message = `Assuming that route domain ${id} is named ${assumedPath}, because the BIG-IP's route domains were not read.`;
  const fix =
    'Check the name with `tmsh -q list net route-domain`. For `diff --tmsh`, include that output on standard input.';
  return [liveWarning('route-domain-vlans', assumedPath, message, fix)];
}
