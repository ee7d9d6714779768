import { type Address, isInSubnet, parseAddress, parseSubnet, sameAddress } from './address.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Returns the URL of the proxy that the environment sets for a server, or null for a direct connection. It follows
 * the rules of Go's `httpproxy` package, as kubectl and etcdctl do.
 *
 * @param isExplicitlyRequested true if the user asked for the environment's proxy; this also honors `ALL_PROXY`,
 *   and uses the proxy for loopback addresses
 */
export function findEnvironmentProxy(
  serverUrl: string,
  env: Environment,
  isExplicitlyRequested = false,
): string | null {
  const { protocol, hostname, port } = new URL(serverUrl);
  const readVariable = (name: string) => env[name] || env[name.toLowerCase()] || '';
  const isHttps = protocol === 'https:';
  const schemeProxy = readVariable(isHttps ? 'HTTPS_PROXY' : 'HTTP_PROXY');
  const proxy = schemeProxy || (isExplicitlyRequested ? readVariable('ALL_PROXY') : '');

  const host = hostname.replace(/^\[|\]$/g, '');
  const isLoopback = host === 'localhost' || /^(127\.|::1$)/.test(host);
  if (proxy === '' || (isLoopback && !isExplicitlyRequested)) return null;

  const target = { host, address: parseAddress(host), port: port || (isHttps ? '443' : '80') };
  const noProxyEntries = readVariable('NO_PROXY')
    .toLowerCase()
    .split(/[,\s]+/);
  if (noProxyEntries.some((entry) => matchesNoProxyEntry(entry, target))) return null;
  return proxy.includes('://') ? proxy : `http://${proxy}`;
}

interface Target {
  readonly host: string;
  /** The IP address of the server, or null if `host` is a DNS name. */
  readonly address: Address | null;
  readonly port: string;
}

/**
 * Matches a server against one NO_PROXY entry: `*`, a CIDR, an IP address or a domain. A domain that starts with
 * `.` or `*.` matches only its subdomains.
 */
function matchesNoProxyEntry(entry: string, { host, address, port }: Target): boolean {
  if (entry === '') return false;
  if (entry === '*') return true;
  const subnet = parseSubnet(entry);
  if (subnet !== null) return isInSubnet(address, subnet);

  // The last group of an IPv6 address without brackets must not be mistaken for a port.
  const hostAndPort = parseAddress(entry) === null ? /^(.+):(\d+)$/.exec(entry) : null;
  const [, bracketedHost = entry, entryPort = port] = hostAndPort ?? [];
  if (entryPort !== port) return false;

  const entryHost = bracketedHost.replace(/^\[(.*)\]$/, '$1');
  const entryAddress = parseAddress(entryHost);
  if (address !== null) return entryAddress !== null && sameAddress(entryAddress, address);
  if (/^[*.]/.test(entryHost)) return host.endsWith(entryHost.replace(/^\*/, ''));
  return `.${host}`.endsWith(`.${entryHost}`);
}
