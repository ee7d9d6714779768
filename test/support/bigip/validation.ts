import { type ConfigObject, listVlans, type SimulatorConfiguration } from './configuration.ts';
import { NEXT_HOP_FIELDS } from './kinds.ts';
import { networkContainsAddress, parseSimulatorAddress, type SimulatorAddress } from './parsing.ts';
import { restError, unrecordedError } from './responses.ts';
import type { JsonFields } from './types.ts';

type Validator = (
  object: ConfigObject,
  others: readonly ConfigObject[],
  configuration: SimulatorConfiguration,
) => void;

/**
 * The validation that a BIG-IP applies to each collection. A validator throws to reject an object.
 */
export const OBJECT_VALIDATORS: Readonly<Record<string, Validator>> = {
  'net/tunnels/vxlan': ({ port, floodingType }) => {
    if (!Number.isInteger(port)) throw unrecordedError(`port ${port} is no number`);
    if (!['none', 'multicast', 'multipoint', 'replicator'].includes(String(floodingType))) {
      throw unrecordedError(`floodingType ${floodingType} is unknown`);
    }
  },
  'net/tunnels/tunnel': (tunnel, others, configuration) => {
    const { fullPath, profile, key, localAddress } = tunnel;
    if (!configuration.get('net/tunnels/vxlan', String(profile)))
      throw danglingReferenceError(tunnel, 'profile');
    if (!Number.isInteger(key)) throw unrecordedError(`key ${key} is no number`);
    requireIpAddress(tunnel, 'localAddress', configuration);
    const duplicate = others.find(
      (other) => other['key'] === key && other['localAddress'] === localAddress,
    );
    if (duplicate)
      throw unrecordedError(
        `${fullPath} has key and local address of Tunnel (${duplicate.fullPath})`,
      );
  },
  'net/self': (selfIp, others, configuration) => {
    const { address, vlan } = selfIp;
    if (!hasVlanOrTunnel(String(vlan), configuration)) throw danglingReferenceError(selfIp, 'vlan');
    const selfAddress = configuration.addressOf(selfIp, address);
    if (selfAddress === null || selfAddress.prefix === null)
      throw unrecordedError(`address ${address} has no prefix length`);
    checkVlanInRouteDomain(selfIp, configuration.all('net/route-domain'), configuration);
    for (const other of others) {
      const otherAddress = configuration.addressOf(other, other['address']);
      if (otherAddress === null || otherAddress.domain !== selfAddress.domain) continue;
      if (otherAddress.ip === selfAddress.ip)
        throw unrecordedError(`self IP (${other.fullPath}) has the address ${selfAddress.ip}`);
      if (
        otherAddress.prefix === selfAddress.prefix &&
        networkContainsAddress(otherAddress, selfAddress) &&
        other['vlan'] !== vlan
      ) {
        throw unrecordedError(
          `self IP (${other.fullPath}) has the same network on ${other['vlan']}`,
        );
      }
    }
    checkFloatingSelfIps([...others, selfIp], configuration);
  },
  'net/arp': (entry, _, configuration) => {
    requireIpAddress(entry, 'ipAddress', configuration);
    const mac = entry['macAddress'];
    if (!isMac(mac)) throw unrecordedError(`macAddress ${mac} is no MAC address`);
  },
  'net/route': checkRoute,
  'net/route-domain': (routeDomain, _, configuration) => {
    if (!listVlans(routeDomain).every((vlan) => hasVlanOrTunnel(vlan, configuration)))
      throw danglingReferenceError(routeDomain, 'vlans');
    const previousVlans = listVlans(configuration.get('net/route-domain', routeDomain.fullPath));
    for (const selfIp of configuration.all('net/self')) {
      if (previousVlans.includes(String(selfIp['vlan'])))
        checkVlanInRouteDomain(selfIp, [routeDomain], configuration);
    }
  },
};

function hasVlanOrTunnel(fullPath: string, configuration: SimulatorConfiguration): boolean {
  return (
    fullPath === '/Common/internal' ||
    configuration.get('net/vlan', fullPath) !== null ||
    configuration.get('net/tunnels/tunnel', fullPath) !== null
  );
}

/** Rejects a self IP whose VLAN or tunnel is not in the address's route domain. Route domain 0 is not checked. */
function checkVlanInRouteDomain(
  selfIp: ConfigObject,
  routeDomains: readonly ConfigObject[],
  configuration: SimulatorConfiguration,
): void {
  const domain = configuration.addressOf(selfIp, selfIp['address'])?.domain ?? 0;
  const routeDomain = routeDomains.find(({ id }) => id === domain) ?? null;
  if (domain === 0 || listVlans(routeDomain).includes(String(selfIp['vlan']))) return;
  throw vlanNotInRouteDomainError(selfIp);
}

/** Rejects a self IP in route domain 0 whose VLAN or tunnel is outside /Common, and not in that route domain's list. */
export function validateVlanInRouteDomainZero(
  selfIp: ConfigObject,
  configuration: SimulatorConfiguration,
): void {
  const vlan = String(selfIp['vlan']);
  const domain = configuration.addressOf(selfIp, selfIp['address'])?.domain;
  if (domain !== 0 || vlan.startsWith('/Common/')) return;
  if (!listVlans(configuration.get('net/route-domain', '/Common/0')).includes(vlan))
    throw vlanNotInRouteDomainError(selfIp);
}

function vlanNotInRouteDomainError(selfIp: ConfigObject) {
  // Only the last words of this message are known from a real device.
  return unrecordedError(
    `the vlan of self IP (${selfIp.fullPath}) must be one of the vlans in the associated route domain`,
  );
}

function isMac(text: unknown): boolean {
  return /^[0-9a-f]{2}(:[0-9a-f]{2}){5}$/.test(String(text));
}

function danglingReferenceError({ fullPath, ...fields }: ConfigObject, field: string) {
  return restError(
    400,
    `01070712:3: Values (${fields[field]}) specified for (${fullPath}): foreign key index (${field}_FK) do not point at an item that exists in the database.`,
  );
}

function requireIpAddress(
  object: ConfigObject,
  field: string,
  configuration: SimulatorConfiguration,
): SimulatorAddress {
  const address = configuration.addressOf(object, object[field]);
  if (address !== null && address.prefix === null) return address;
  throw unrecordedError(`${field} ${object[field]} is no IP address`);
}

function checkRoute(
  route: ConfigObject,
  others: readonly ConfigObject[],
  configuration: SimulatorConfiguration,
): void {
  const parseNetwork = (item: ConfigObject) => configuration.addressOf(item, item['network']);
  const network = parseNetwork(route);
  if (network === null || network.prefix === null)
    throw unrecordedError('network has no prefix length');
  const isSameNetwork = (candidate: SimulatorAddress | null) =>
    candidate?.prefix === network.prefix &&
    networkContainsAddress(network, candidate) &&
    networkContainsAddress(candidate, network);
  const duplicate = others.find((other) => isSameNetwork(parseNetwork(other)));
  if (duplicate) {
    throw restError(
      400,
      `01070734:3: Configuration error: invalid static route, the dest/netmask pair ${network.ip} already exists for ${duplicate.fullPath}`,
    );
  }
  const selfIps = listSelfAddresses(configuration);
  if (selfIps.some(isSameNetwork)) {
    throw restError(400, `01070666:3: Static route duplicates Self IP ${network.ip} implied route`);
  }
  const { mtu } = route;
  if (!Number.isInteger(mtu) || Number(mtu) < 0 || Number(mtu) > 9198) {
    throw unrecordedError(`mtu ${mtu} is not a number from 0 to 9198`);
  }
  checkNextHop(route, selfIps, configuration);
}

function checkNextHop(
  route: ConfigObject,
  selfIps: readonly SimulatorAddress[],
  configuration: SimulatorConfiguration,
): void {
  if (NEXT_HOP_FIELDS.filter((field) => route[field]).length !== 1) {
    throw unrecordedError(`a route needs exactly one of ${NEXT_HOP_FIELDS.join(', ')}`);
  }
  if (route['pool'] && !configuration.get('ltm/pool', String(route['pool']))) {
    throw danglingReferenceError(route, 'pool');
  }
  if (!route['gw']) return;
  const gateway = requireIpAddress(route, 'gw', configuration);
  if (selfIps.some((selfIp) => selfIp.ip === gateway.ip))
    throw unrecordedError(`gw ${gateway.ip} is an own self IP`);
  if (selfIps.some((selfIp) => networkContainsAddress(selfIp, gateway))) return;
  throw restError(
    400,
    `01070330:3: Static route gateway ${gateway.ip} is not directly connected via an interface.`,
  );
}

/** Rejects a floating self IP that has no non-floating self IP in the same network and VLAN. */
function checkFloatingSelfIps(
  selfIps: readonly ConfigObject[],
  configuration: SimulatorConfiguration,
): void {
  const isNonFloating = (selfIp: ConfigObject) =>
    selfIp['trafficGroup'] === '/Common/traffic-group-local-only';
  for (const selfIp of selfIps) {
    const selfAddress = configuration.addressOf(selfIp, selfIp['address']);
    const isInSameNetwork = (other: ConfigObject) => {
      const otherAddress = configuration.addressOf(other, other['address']);
      return (
        other['vlan'] === selfIp['vlan'] &&
        selfAddress !== null &&
        otherAddress !== null &&
        networkContainsAddress(otherAddress, selfAddress)
      );
    };
    if (
      isNonFloating(selfIp) ||
      selfIps.some((other) => isNonFloating(other) && isInSameNetwork(other))
    )
      continue;
    throw unrecordedError(
      `floating self IP (${selfIp.fullPath}) needs a non-floating one in its network`,
    );
  }
}

function listSelfAddresses(
  configuration: SimulatorConfiguration,
  excludedPath = '',
): SimulatorAddress[] {
  return configuration
    .all('net/self')
    .filter(({ fullPath }) => fullPath !== excludedPath)
    .flatMap((selfIp) => configuration.addressOf(selfIp, selfIp['address']) ?? []);
}

/**
 * Rejects an invalid FDB record. Its endpoint must be in the tunnel's route domain, and must state
 * that domain explicitly unless it is 0.
 */
export function validateFdbRecord(
  { name, endpoint }: JsonFields,
  tunnel: ConfigObject,
  configuration: SimulatorConfiguration,
): void {
  if (!isMac(name)) throw unrecordedError(`record ${name} has no MAC`);
  const parsed = parseSimulatorAddress(endpoint, 0);
  if (parsed === null) throw unrecordedError(`endpoint ${endpoint} of ${name} is no IP address`);
  const local = tunnel['localAddress'];
  if (configuration.addressOf(tunnel, local)?.domain === parsed.domain) return;
  throw restError(
    400,
    `01070734:3: Configuration error: The IP address (${endpoint}) of the tunnel FDB record (${tunnel.fullPath} ${name}) and the tunnel local address (${local}) cannot be in different route domain.`,
  );
}

/** Maps a collection to the collection and field that can refer to its objects. */
const REFERENCED_BY: Readonly<Record<string, readonly [string, string]>> = {
  'net/vlan': ['net/self', 'vlan'],
  'net/tunnels/tunnel': ['net/self', 'vlan'],
  'net/tunnels/vxlan': ['net/tunnels/tunnel', 'profile'],
};

/** Rejects the deletion of an object with status 400 if another object depends on it. */
export function validateDeletion(
  collection: string,
  object: ConfigObject,
  configuration: SimulatorConfiguration,
): void {
  const { fullPath } = object;
  const [referringCollection = '', field = ''] = REFERENCED_BY[collection] ?? [];
  const referrer = configuration.all(referringCollection).find((item) => item[field] === fullPath);
  if (referrer) {
    throw restError(
      400,
      `01070265:3: The (${fullPath}) cannot be deleted because it is in use by a (${referrer.fullPath}).`,
    );
  }
  if (collection === 'sys/folder' && configuration.hasObjectsIn(fullPath)) {
    throw unrecordedError(`folder (${fullPath}) cannot be deleted because it is not empty`);
  }
  if (collection !== 'net/self') return;
  const others = configuration.all('net/self').filter((selfIp) => selfIp.fullPath !== fullPath);
  // Deleting a floating self IP must not fail because another one was already invalid.
  if (object['trafficGroup'] === '/Common/traffic-group-local-only') {
    checkFloatingSelfIps(others, configuration);
  }
  const remainingAddresses = listSelfAddresses(configuration, fullPath);
  for (const route of configuration.all('net/route')) {
    const gateway = configuration.addressOf(route, route['gw']);
    if (
      gateway === null ||
      remainingAddresses.some((selfIp) => networkContainsAddress(selfIp, gateway))
    )
      continue;
    throw restError(
      400,
      `01070604:3: Cannot delete IP ${object['address']} because it would leave a route unreachable.`,
    );
  }
}

/** Rejects the deletion of a self IP if a static ARP entry of any partition lies in its network. The error names no entry. */
export function requireNoArpEntryInNetwork(
  selfIp: ConfigObject,
  configuration: SimulatorConfiguration,
): void {
  const network = configuration.addressOf(selfIp, selfIp['address']);
  const isInNetwork = (entry: ConfigObject) => {
    const address = configuration.addressOf(entry, entry['ipAddress']);
    return network !== null && address !== null && networkContainsAddress(network, address);
  };
  if (configuration.all('net/arp').some(isInNetwork))
    throw unrecordedError(`self IP (${selfIp.fullPath}) cannot be deleted because it is in use`);
}
