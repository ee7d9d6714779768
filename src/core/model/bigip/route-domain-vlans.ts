/**
 * A BIG-IP accepts a self IP only on a VLAN or tunnel that is in the VLAN list of the address's route domain. Administrators also
 * edit that list, so plans and backups record only whether it contains the tunnel, under the path `ROUTE-DOMAIN TUNNEL`.
 */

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

/** Adds a tunnel to a route domain's VLAN list, or removes it if `isListed` is false. The other VLANs keep their order. */
export function setTunnelInVlanList(
  vlans: readonly string[],
  tunnelPath: string,
  isListed: boolean,
): readonly string[] {
  const otherVlans = vlans.filter((vlan) => vlan !== tunnelPath);
  return isListed ? [...otherVlans, tunnelPath] : otherVlans;
}
