// A floating self IP belongs to a traffic group, and moves to the unit of an HA pair on which that group is active.

import { parseRouteDomain, stripMask } from '../../model/bigip/addresses.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import { isFloating, type Named, type SelfIp } from '../../model/bigip/objects.ts';

/**
 * Lists the floating self IPs among which SNAT automap chooses, sorted by path: those on the egress VLAN, or else those on any other VLAN
 * (F5 article K7336).
 */
export function listAutomapCandidates(
  selfIps: readonly Named<SelfIp>[],
  trafficGroup: string,
  egressVlan: string,
): Named<SelfIp>[] {
  const inGroup = selfIps
    .filter((selfIp) => isFloating(selfIp) && selfIp.trafficGroup === trafficGroup)
    .toSorted((a, b) => a.path.localeCompare(b.path));
  const onEgressVlan = inGroup.filter(({ vlan }) => vlan === egressVlan);
  return onEgressVlan.length > 0 ? onEgressVlan : inGroup;
}

/** Finds a floating self IP that SNAT automap would use if `deleted` were gone. */
export function findAutomapSuccessor(
  deleted: Named<SelfIp>,
  selfIps: readonly Named<SelfIp>[],
): Named<SelfIp> | undefined {
  const alternatives = selfIps.filter(
    ({ path, address }) =>
      path !== deleted.path &&
      address.includes(':') === deleted.address.includes(':') &&
      parseRouteDomain(address) === parseRouteDomain(deleted.address),
  );
  return listAutomapCandidates(alternatives, deleted.trafficGroup, deleted.vlan)[0];
}

/** Returns whether a tunnel's local address floats. The units of an HA pair then share the tunnel, and only the active one can use it. */
export function hasFloatingTunnel({
  tunnel,
  selfIps,
}: Pick<DeviceState, 'tunnel' | 'selfIps'>): boolean {
  return selfIps.some(
    (selfIp) => isFloating(selfIp) && stripMask(selfIp.address) === tunnel?.localAddress,
  );
}
