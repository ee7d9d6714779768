// Identifies the objects that flannel-bigip created for a site. Several sites may share a BIG-IP, so each object has the site's
// name in its own name and in its description (the "owner tag").

import { formatAddress, type Subnet } from '../../util/net/address.ts';
import { oncePerObjectAndSettings } from '../../util/once-per-object.ts';
import type { Lease } from '../flannel/lease.ts';
import { appendRouteDomain, isAddressInSubnet } from '../model/bigip/addresses.ts';
import type { DeviceState } from '../model/bigip/device-state.ts';
import { getObjectName } from '../model/bigip/full-paths.ts';
import {
  type ArpEntry,
  type FdbRecord,
  isCisRoute,
  type Named,
  type StaticRoute,
} from '../model/bigip/objects.ts';
import type { Site } from '../site/site.ts';

/** The start of the description that marks a site's BIG-IP objects. Release 0.2 wrote only this text, without a site name. */
const GENERIC_OWNER_TAG = 'flannel-bigip';
const FLANNEL_NAME_PREFIX = 'flannel-';
/** Routes for other CNI plugins have a different prefix, so that they are not mistaken for flannel's. */
const OTHER_CNI_NAME_PREFIX = 'pods-';
const NAME_PREFIXES = [FLANNEL_NAME_PREFIX, OTHER_CNI_NAME_PREFIX];
/** A route can keep its name when the site `prod` becomes `prod-2`, so a character that continues a word does not begin a note. */
const NOTE_SEPARATOR = /[^\w.-]|[.-]\s/g;

type SiteIdentity = Pick<Site, 'name' | 'formerName'>;
type TaggedRoute = Pick<Named<StaticRoute>, 'path' | 'network' | 'description'>;

/** Formats the description that marks a BIG-IP object as belonging to a site. */
export function formatOwnerTag({ name }: Pick<Site, 'name'>): string {
  return `${GENERIC_OWNER_TAG} ${name}`;
}

/** Extracts the site name from a BIG-IP object's description, `flannel-bigip SITE`. Returns null for any other description. */
export function parseOwnerTag(description: string | null): string | null {
  return /^flannel-bigip (.+)$/.exec(description ?? '')?.[1] ?? null;
}

/**
 * Returns the site that a route's description names, without any note that follows the name, such as a ticket number. Site names can
 * contain spaces, so only the route's own name shows where a note begins.
 */
export function findRouteSite({ path, network, description }: TaggedRoute): string | null {
  const text = parseOwnerTag(description);
  if (text === null) return null;

  const possibleNames = [...text.matchAll(NOTE_SEPARATOR)].map(({ index }) => text.slice(0, index));
  const generatesRouteName = (name: string) =>
    NAME_PREFIXES.some((prefix) => formatObjectName(prefix, name, network) === getObjectName(path));
  return possibleNames.find(generatesRouteName) ?? text;
}

/** Returns whether a route has the owner tag of a site, with or without a note. */
export function isRouteTaggedFor(route: TaggedRoute, name: string | undefined): boolean {
  if (name === undefined) return false;
  return route.description === formatOwnerTag({ name }) || findRouteSite(route) === name;
}

/** Returns the text after the site's current or former owner tag, including its separator. It is empty for other owners' routes. */
export function getRouteNote(route: TaggedRoute, site: SiteIdentity): string {
  if (route.description === null || hasSiteOwnerTag(route.description, site)) return '';
  const name = [site.name, site.formerName].find((siteName) => isRouteTaggedFor(route, siteName));
  return name === undefined ? '' : route.description.slice(formatOwnerTag({ name }).length);
}

/** Builds the name of a site's route or ARP entry. For example, `10.244.23.0%2/24` becomes `flannel-SITE-10.244.23.0-24-rd2`. */
export function buildOwnedObjectName(
  { name, cni }: Pick<Site, 'name' | 'cni'>,
  address: string,
): string {
  const prefix = cni === 'flannel' ? FLANNEL_NAME_PREFIX : OTHER_CNI_NAME_PREFIX;
  return formatObjectName(prefix, name, address);
}

function formatObjectName(prefix: string, siteName: string, address: string): string {
  const safeSiteName = siteName.replace(/[^\w.-]/g, '_');
  const safeAddress = address.replace(/%\d+/, '').replace(/[/:]/g, '-');
  const [, routeDomain] = /%(\d+)/.exec(address) ?? [];
  const suffix = routeDomain === undefined ? '' : `-rd${routeDomain}`;
  return `${prefix}${safeSiteName}-${safeAddress}${suffix}`;
}

/** Formats a subnet in BIG-IP notation, which includes the route domain: `10.244.23.0%2/24`. */
export function formatRouteNetwork(subnet: Subnet, routeDomain: number): string {
  const address = formatAddress(subnet.family, subnet.base);
  return `${appendRouteDomain(address, routeDomain)}/${subnet.length}`;
}

/** Returns the subnets of all leases in BIG-IP notation, for comparison with the networks of routes. */
export const collectLeasedNetworks = oncePerObjectAndSettings(
  (leases: readonly Lease[], routeDomain: number): ReadonlySet<string> => {
    const subnets = leases.flatMap((lease) => lease.subnets);
    return new Set(subnets.map((subnet) => formatRouteNetwork(subnet, routeDomain)));
  },
);

/** Lists the routes that belong to a site: those whose name starts with `flannel-` or `pods-`, and whose description names the site. */
export function listOwnedRoutes(
  { routes }: Pick<DeviceState, 'routes'>,
  { name, formerName }: SiteIdentity,
): readonly Named<StaticRoute>[] {
  return selectOwnedRoutes(routes, [name, formerName]);
}

const selectOwnedRoutes = oncePerObjectAndSettings(
  (
    routes: DeviceState['routes'],
    [siteName, formerName]: readonly [string, string | undefined],
  ) => {
    const hasKnownPrefix = (name: string) =>
      NAME_PREFIXES.some((prefix) => name.startsWith(prefix));
    return routes.filter((route) => {
      if (!hasKnownPrefix(getObjectName(route.path))) return false;
      if (isRouteTaggedFor(route, siteName)) return true;
      // A blackhole, pool or interface route that has the site's former name is not taken over by `--adopt=NAME`.
      return route.gateway !== null && isRouteTaggedFor(route, formerName);
    });
  },
);

/** Returns whether `--adopt` may take over a route: it was created manually, and it is not a blackhole, pool or interface route. */
export function isAdoptableRoute(route: Named<StaticRoute>): boolean {
  return route.gateway !== null && parseOwnerTag(route.description) === null && !isCisRoute(route);
}

/**
 * Lists the site's routes that go through the VXLAN tunnel, which are those with a gateway inside the cluster CIDR. The gateway may
 * be in a subnet that the BIG-IP had earlier.
 */
export function listTunnelRoutes(
  site: SiteIdentity & Pick<Site, 'network'>,
  device: Pick<DeviceState, 'routes'>,
): readonly Named<StaticRoute>[] {
  const clusterCidr = site.network.config.ipv4?.network ?? null;
  return listOwnedRoutes(device, site).filter(({ gateway }) =>
    isAddressInSubnet(gateway ?? '', clusterCidr),
  );
}

/** Lists the site's routes that neither go through the VXLAN tunnel nor are blackholes, such as those left from static-routes mode. */
export function listRoutesBypassingTunnel(
  site: SiteIdentity & Pick<Site, 'network'>,
  device: Pick<DeviceState, 'routes'>,
): readonly Named<StaticRoute>[] {
  const tunnelRoutes = new Set(listTunnelRoutes(site, device));
  return listOwnedRoutes(device, site).filter(
    (route) => !tunnelRoutes.has(route) && !route.blackhole,
  );
}

/** Lists the FDB records that belong to a site, except for those that another site's ARP entries depend on. */
export function listOwnedFdbRecords(
  { fdb, arp }: Pick<DeviceState, 'fdb' | 'arp'>,
  site: SiteIdentity,
): readonly FdbRecord[] {
  const entriesOfOtherSites = arp.filter(
    (entry) =>
      getObjectName(entry.path).startsWith(FLANNEL_NAME_PREFIX) && !isOwnedArpEntry(entry, site),
  );
  const macsOfOtherSites = new Set(entriesOfOtherSites.map(({ macAddress }) => macAddress));
  return fdb.filter(
    (record) => hasSiteOwnerTag(record.description, site) && !macsOfOtherSites.has(record.mac),
  );
}

/** Returns whether flannel-bigip created an ARP entry for this site. */
export function isOwnedArpEntry(
  { path, description }: Named<ArpEntry>,
  site: SiteIdentity,
): boolean {
  return getObjectName(path).startsWith(FLANNEL_NAME_PREFIX) && hasSiteOwnerTag(description, site);
}

/**
 * Returns whether a BIG-IP object's description names the site by its current or former name, or is the plain `flannel-bigip` that
 * release 0.2 wrote. An FDB record has no name, so only its description identifies its owner.
 */
export function hasSiteOwnerTag(description: string | null, site: SiteIdentity): boolean {
  return (
    description === GENERIC_OWNER_TAG ||
    description === formatOwnerTag(site) ||
    hasFormerOwnerTag(description, site)
  );
}

/** Returns whether a BIG-IP object's description has the site's former name, which `--adopt=NAME` specifies. */
export function hasFormerOwnerTag(
  description: string | null,
  { formerName }: SiteIdentity,
): boolean {
  return formerName !== undefined && description === formatOwnerTag({ name: formerName });
}
