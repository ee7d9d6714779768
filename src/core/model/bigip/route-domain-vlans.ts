/**
 * A BIG-IP accepts a self IP only on a VLAN or tunnel that is in the VLAN list of the address's route domain. Administrators also
 * edit that list, so plans and backups record only whether it contains the tunnel, under the path `ROUTE-DOMAIN TUNNEL`.
 */

import type { Attributes } from './attributes.ts';

/** Builds the path `ROUTE-DOMAIN TUNNEL`, which identifies a tunnel's membership in a route domain's VLAN list. */
export function buildVlanEntryPath(routeDomainPath: string, tunnelPath: string): string {
  return `${routeDomainPath} ${tunnelPath}`;
}

export function splitVlanEntryPath(path: string): {
  readonly routeDomain: string;
  readonly tunnel: string;
} {
  const [routeDomain = '', tunnel = ''] = path.split(' ');
  return { routeDomain, tunnel };
}

/**
 * Returns whether a change adds a tunnel to route domain 0. That is never rolled back, because the BIG-IP may have added the tunnel
 * itself, and drops it from the list when the tunnel is deleted.
 */
export function addsTunnelToRouteDomainZero(change: {
  readonly target: string;
  readonly after: Attributes | null;
}): boolean {
  return change.target === 'route-domain-vlan' && change.after?.['id'] === 0;
}

/** Adds a tunnel to a route domain's VLAN list, or removes it if `isListed` is false. The other VLANs keep their order. */
export function setTunnelInVlanList(
  vlans: readonly string[],
  tunnelPath: string,
  isListed: boolean,
): readonly string[] {
  const otherVlans = vlans.filter((vlan) => vlan !== tunnelPath);
  return isListed ? [...otherVlans, tunnelPath] : otherVlans;
}
