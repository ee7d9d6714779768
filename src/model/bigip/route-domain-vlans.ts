/**
 * A BIG-IP accepts a self IP only on a VLAN or tunnel that is in the VLAN list of the address's route domain. The list
 * belongs to other users, so plans and backups record only the tunnel's entry, under the path `ROUTE-DOMAIN TUNNEL`.
 */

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

/** Returns a VLAN list with or without a tunnel. All other entries keep their order. */
export function setVlanEntry(
  vlans: readonly string[],
  tunnelPath: string,
  isListed: boolean,
): readonly string[] {
  const otherVlans = vlans.filter((vlan) => vlan !== tunnelPath);
  return isListed ? [...otherVlans, tunnelPath] : otherVlans;
}
