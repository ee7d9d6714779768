// Parses the destinations of virtual servers, and compares them with an address that the user typed.

import { addressToString, parseAddress } from '../../../util/net/address.ts';
import { parseRouteDomain } from '../../model/bigip/addresses.ts';

export interface ListenerAddress {
  readonly ip: string;
  /** Undefined if the text has no `%N` suffix. */
  readonly routeDomain: number | undefined;
  readonly port: string | undefined;
}

/** An address alone, with a port as in a URL, and with a port as the BIG-IP writes it for IPv6: `fd00::5%2.443`. */
const NOTATIONS = [/^([^[\]]+)$/, /^\[(.+)\](?::(\w+))?$/, /^([^:]+):(\w+)$/, /^(.*:.*)\.(\w+)$/];

const WILDCARD_PORTS: readonly (string | undefined)[] = ['0', 'any'];

/** Returns null if the text is not an IP address, with or without a route domain and a port. */
export function parseDestination(text: string): ListenerAddress | null {
  for (const notation of NOTATIONS) {
    const [, host = '', port] = notation.exec(text) ?? [];
    const address = parseAddress(host.replace(/%\d+$/, ''));
    if (address === null) continue;
    const routeDomain = host.includes('%') ? parseRouteDomain(host) : undefined;
    return { ip: addressToString(address), routeDomain, port };
  }
  return null;
}

/** Selects the virtual servers that listen on an address. */
export function filterByDestination<Server extends { readonly destination?: string }>(
  servers: readonly Server[],
  wanted: ListenerAddress,
): Server[] {
  const listeners = servers.flatMap((server) => {
    const { ip, routeDomain = 0, port } = parseDestination(server.destination ?? '') ?? {};
    const isSameAddress = ip === wanted.ip && routeDomain === (wanted.routeDomain ?? routeDomain);
    return isSameAddress ? { server, port } : [];
  });
  return selectByPort(listeners, wanted.port, ({ port }) => port).map(({ server }) => server);
}

/** As on the BIG-IP, a virtual server for the exact port takes precedence over one for any port. Without a wanted port, all match. */
export function selectByPort<Server>(
  servers: readonly Server[],
  wantedPort: string | undefined,
  getPort: (server: Server) => string | undefined,
): readonly Server[] {
  if (wantedPort === undefined) return servers;
  const exact = servers.filter((server) => getPort(server) === wantedPort);
  if (exact.length > 0) return exact;
  return servers.filter((server) => WILDCARD_PORTS.includes(getPort(server)));
}
