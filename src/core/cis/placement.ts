/** Determines where a CIS instance puts a resource on the BIG-IP. The arguments of CIS supply what the resource leaves out. */

import { addressToString, parseAddress } from '../../util/net/address.ts';
import type { CisDeployment, CisSettings } from '../model/cis.ts';
import type { CisResource } from '../model/cis-resource.ts';
import { readInteger } from './fields.ts';
import type { Publication } from './publication.ts';
import { getCisBehavior } from './releases.ts';

export type Placement = Pick<
  Publication,
  'address' | 'isAddressHidden' | 'routeDomain' | 'partition'
>;

/**
 * Returns one placement for each address of a resource, or a single placement without an address.
 *
 * @param cis undefined if no known instance watches the resource
 * @param groupAddress the address that a resource of the same host group asks for
 */
export function listPlacements(
  resource: CisResource,
  cis: CisDeployment | undefined,
  groupAddress: string | undefined,
): Placement[] {
  const mainAddress =
    resource.address ?? findImplicitAddress(resource, cis?.settings ?? {}, groupAddress);
  const addresses = new Set([mainAddress, ...(resource.additionalAddresses ?? [])]);

  return [...addresses].map((text) => {
    const [ip = '', routeDomain] = (text ?? '').replace(/[[\]]|\/\d+/g, '').split('%');
    const address = parseAddress(ip);
    return {
      address: address && addressToString(address),
      isAddressHidden: text === undefined,
      routeDomain: readInteger(routeDomain) ?? findImplicitRouteDomain(resource, cis),
      partition: resource.partition ?? cis?.partition ?? null,
    };
  });
}

/** Returns an empty string if the resource has no address, and undefined if the address is set in a place that was not read. */
function findImplicitAddress(
  { kind, poolPath, statusAddress, ipamLabel, hostGroup }: CisResource,
  settings: CisSettings,
  groupAddress: string | undefined,
): string | undefined {
  if (poolPath !== undefined) return undefined;
  if (kind === 'Route') return settings.mode === 'legacy' ? settings.routeAddress : undefined;
  if (kind === 'Ingress')
    return settings.resolvesIngressNames ? undefined : settings.defaultIngressAddress;

  // CIS writes `None` when it rejects a resource.
  if (statusAddress !== undefined && statusAddress !== 'None') return statusAddress;
  if (hostGroup !== undefined) return groupAddress;
  return ipamLabel !== undefined && settings.usesIpam !== false ? undefined : '';
}

function findImplicitRouteDomain(
  { routeDomain }: CisResource,
  cis: CisDeployment | undefined,
): number | null {
  if (routeDomain !== undefined) {
    if (cis?.poolMemberType !== 'cluster') return routeDomain;

    // In cluster mode, `bigipRouteDomain` needs static routes. Whether routes that CIS does not create count is not documented.
    const isSupported = getCisBehavior(cis.version)?.setsRouteDomainWithRoutes;
    if (isSupported && cis.makesRoutes) return routeDomain;
    if (isSupported !== false && cis.tunnel === null) return null;
  }
  // The cccl agent uses the default route domain that the partition already has.
  return cis?.agent === 'cccl' ? null : (cis?.settings?.defaultRouteDomain ?? null);
}
