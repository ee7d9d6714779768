import { advise, citeCommand } from '../../core/model/advice.ts';
import type { Attributes } from '../../core/model/bigip/attributes.ts';
import type { DeviceState } from '../../core/model/bigip/device-state.ts';
import type { Named, RouteDomain } from '../../core/model/bigip/objects.ts';
import {
  setTunnelInVlanList,
  splitVlanEntryPath,
} from '../../core/model/bigip/route-domain-vlans.ts';
import type { DeviceChange } from '../../core/model/change.ts';
import type { DeviceClient, DeviceReader } from './client.ts';
import { DeviceError } from './errors.ts';
import { parseRestRouteDomain } from './objects.ts';
import { objectUrl, ROUTE_DOMAINS_URL } from './urls.ts';

/** Reads all route domains with their VLAN lists. */
export async function readRouteDomains(client: DeviceReader): Promise<Named<RouteDomain>[]> {
  return (await client.list(ROUTE_DOMAINS_URL)).map(parseRestRouteDomain);
}

export function indexRoutingProtocolsByRouteDomain(
  routeDomains: readonly RouteDomain[] | null,
): Pick<DeviceState, 'routingProtocols'> {
  if (routeDomains === null) return { routingProtocols: null };
  const entries = routeDomains.flatMap(({ id, routingProtocols }) =>
    routingProtocols ? [[id, routingProtocols] as const] : [],
  );
  return entries.length > 0 ? { routingProtocols: Object.fromEntries(entries) } : {};
}

/**
 * Returns `{ id }` of a route domain if its VLAN list contains a tunnel, and null otherwise.
 *
 * @param entryPath combines the paths of the route domain and the tunnel
 */
export async function readRouteDomainMembership(
  client: DeviceClient,
  entryPath: string,
): Promise<Attributes | null> {
  const { routeDomain: path, tunnel } = splitVlanEntryPath(entryPath);
  const routeDomain = await readRouteDomain(client, path);
  return routeDomain?.vlans.includes(tunnel) ? { id: routeDomain.id } : null;
}

/**
 * Adds a tunnel to the VLAN list of a route domain, or removes it. A PATCH replaces the whole list, so the list is read
 * immediately before the write. That keeps the VLANs that other users have added since the plan was made.
 *
 * @throws DeviceError if the route domain is missing, or has another ID than the plan expects
 */
export async function writeRouteDomainMembership(
  client: DeviceClient,
  { object: entryPath, before, after }: DeviceChange,
): Promise<void> {
  const { routeDomain: path, tunnel } = splitVlanEntryPath(entryPath);
  const expectedId = Number((after ?? before)?.['id']);
  const shouldBeListed = after !== null;

  const routeDomain = await readRouteDomain(client, path);
  if (routeDomain?.id !== expectedId) throw missingRouteDomainError(client, path, expectedId);
  // ConfigSync may already have copied this change from the HA peer.
  if (routeDomain.vlans.includes(tunnel) === shouldBeListed) return;

  const vlans = setTunnelInVlanList(routeDomain.vlans, tunnel, shouldBeListed);
  const reply = await client.write('PATCH', objectUrl('route-domain-vlan', path), { vlans });
  if (reply === null) throw missingRouteDomainError(client, path, expectedId);
}

async function readRouteDomain(
  client: DeviceClient,
  path: string,
): Promise<Named<RouteDomain> | null> {
  const body = await client.get(objectUrl('route-domain-vlan', path));
  return body === null ? null : parseRestRouteDomain(body);
}

function missingRouteDomainError({ host }: DeviceClient, path: string, id: number): DeviceError {
  const message = `The BIG-IP at ${host} has no route domain ${path} with the ID ${id}.`;
  return new DeviceError('refused', message, {
    fix: advise`Run ${citeCommand('diff')} to review the current state, then run the same command again.`,
  });
}
