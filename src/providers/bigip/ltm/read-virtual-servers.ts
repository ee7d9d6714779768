import { appendPort, appendRouteDomain } from '../../../core/model/bigip/addresses.ts';
import type { DeviceState } from '../../../core/model/bigip/device-state.ts';
import { getObjectName, getPartition } from '../../../core/model/bigip/full-paths.ts';
import { DEFAULT_FLOATING_TRAFFIC_GROUP, SNAT_RULE } from '../../../core/model/bigip/objects.ts';
import { parseAddress } from '../../../util/net/address.ts';
import type { DeviceReader } from '../client.ts';
import { getStringField, getStringListField, getSubcollectionItems } from '../objects.ts';
import type { OptionalReads } from '../optional-reads.ts';
import type { RestObject } from '../reply.ts';
import { ATTACHED_POLICIES_URL, SNAT_POOLS_URL, VIRTUAL_SERVERS_URL } from '../urls.ts';
import type { LtmAddresses, VirtualAddress } from './ltm-addresses.ts';

/** The virtual addresses by their full path. Null if they could not be read. */
type VirtualAddressIndex = ReadonlyMap<string, VirtualAddress> | null;

/** Reads the virtual servers, and the SNAT settings that determine the source address of their traffic to pods. */
export async function readVirtualServers(
  client: DeviceReader,
  optional: OptionalReads,
  addresses: LtmAddresses,
  /** Whether to read the LTM policies of each virtual server, which takes a second list. */
  withPolicies: boolean,
): Promise<Pick<DeviceState, 'automap' | 'otherVirtuals' | 'snatPools'>> {
  const allServers =
    (await optional.attempt('virtual-servers', () => client.list(VIRTUAL_SERVERS_URL))) ?? [];
  // Forwarding virtual servers are skipped because they have no pool.
  const servers = allServers.filter((server) => !isForwarding(server));

  const virtualAddresses = servers.length > 0 ? await addresses.readVirtualAddresses() : [];
  const addressByPath =
    virtualAddresses && new Map(virtualAddresses.map((address) => [address.path, address]));
  const needsPolicies = withPolicies && servers.length > 0;
  const policiesByServer = needsPolicies ? await readAttachedPolicies(client, optional) : new Map();
  const routeDomains = await optional.attempt('addresses', () =>
    readImpliedRouteDomains(client, servers, addressByPath),
  );
  const parse = (server: RestObject) =>
    parseVirtualServer(server, addressByPath, policiesByServer, routeDomains);

  const automap = servers.filter(usesAutomap).map(parse);
  const otherVirtuals = servers
    .filter((server) => !usesAutomap(server))
    .map((server) => {
      const { trafficGroup: _, rules, ...fields } = parse(server);
      const snatPool = getStringField(getSnatSetting(server), 'pool') || null;
      return { ...fields, ...(rules.length > 0 ? { rules } : {}), snatPool };
    });

  const usesSnatRule = automap.some(({ rules }) => rules.includes(SNAT_RULE));
  const snatPools =
    (await optional.attempt('snat-pools', () =>
      readSnatPools(client, allServers, addresses, usesSnatRule),
    )) ?? [];
  return { automap, ...(otherVirtuals.length > 0 ? { otherVirtuals } : {}), snatPools };
}

/** Maps the full path of each virtual server to those of its LTM policies. The map is empty if the request fails. */
async function readAttachedPolicies(
  client: DeviceReader,
  optional: OptionalReads,
): Promise<Map<string, string[]>> {
  const servers = await client.listIfAvailable(ATTACHED_POLICIES_URL);
  if (servers === null) {
    const reason = `The request GET ${ATTACHED_POLICIES_URL} failed or was denied.`;
    optional.unreadParts.push({ part: 'policies', reason });
    return new Map();
  }

  const getPath = (body: RestObject) => getStringField(body, 'fullPath');
  return new Map(
    servers.map((server) => [
      getPath(server),
      getSubcollectionItems(server, 'policies').map(getPath),
    ]),
  );
}

/** For each virtual address that is known only by a name without `%N`, reads the default route domain of its partition. */
async function readImpliedRouteDomains(
  client: DeviceReader,
  servers: readonly RestObject[],
  addressByPath: VirtualAddressIndex,
): Promise<Map<string, number>> {
  const routeDomains = new Map<string, number>();
  for (const { addressPath } of servers.map(splitDestination)) {
    if (addressByPath?.has(addressPath) || !parseAddress(getObjectName(addressPath))) continue;
    routeDomains.set(addressPath, await client.defaultRouteDomain(getPartition(addressPath)));
  }
  return routeDomains;
}

/** A destination is the path of a virtual address followed by a port: `/Common/10.1.20.5:443` or `/Common/fd00::5.443`. */
function splitDestination(server: RestObject): { addressPath: string; port: string | undefined } {
  const [, addressPath = '', port] =
    /^(.+)[:.](\w+)$/.exec(getStringField(server, 'destination')) ?? [];
  return { addressPath, port };
}

function parseVirtualServer(
  body: RestObject,
  addressByPath: VirtualAddressIndex,
  policiesByServer: ReadonlyMap<string, readonly string[]>,
  impliedRouteDomains: ReadonlyMap<string, number> | null,
) {
  const path = getStringField(body, 'fullPath');
  const protocol = getStringField(body, 'ipProtocol');
  const policies = policiesByServer.get(path) ?? [];

  const { addressPath, port } = splitDestination(body);
  const virtualAddress = addressByPath?.get(addressPath);
  const address =
    virtualAddress?.address ||
    appendRouteDomain(getObjectName(addressPath), impliedRouteDomains?.get(addressPath) ?? 0);
  // Without the virtual addresses, the traffic group is unknown, and must not match that of a self IP.
  const defaultTrafficGroup = addressByPath === null ? '' : DEFAULT_FLOATING_TRAFFIC_GROUP;

  return {
    path,
    trafficGroup: virtualAddress?.trafficGroup || defaultTrafficGroup,
    rules: getStringListField(body, 'rules'),
    pool: getStringField(body, 'pool') || null,
    ...(port === undefined ? {} : { destination: appendPort(address, port) }),
    ...(protocol === '' ? {} : { protocol }),
    ...(policies.length > 0 ? { policies } : {}),
    ...(body['disabled'] === true ? { isDisabled: true as const } : {}),
    ...(body['translateAddress'] === 'disabled' ? { keepsDestination: true as const } : {}),
    ...(virtualAddress?.isDisabled ? ({ isDisabled: true, isAddressDisabled: true } as const) : {}),
  };
}

/**
 * Reads the SNAT pools that virtual servers use.
 *
 * @param usesSnatRule whether a virtual server has the iRule `SNAT_RULE`, which selects a SNAT pool at run time. No virtual
 *   server refers to such a pool, so it must be found by name.
 */
async function readSnatPools(
  client: DeviceReader,
  servers: readonly RestObject[],
  addresses: LtmAddresses,
  usesSnatRule: boolean,
): Promise<DeviceState['snatPools']> {
  const poolSettings = servers.map(getSnatSetting).filter(({ type }) => type === 'snat');
  const usedPools = new Set(poolSettings.map(({ pool }) => pool));
  if (usedPools.size === 0 && !usesSnatRule) return [];

  const pools = await client.list(SNAT_POOLS_URL);
  const snatAddresses = (await addresses.readSnatTranslations()) ?? [];
  // A member of a SNAT pool is a SNAT translation, which is usually but not always named after its address.
  const addressByPath = new Map(
    snatAddresses.map((body) => [
      getStringField(body, 'fullPath'),
      getStringField(body, 'address'),
    ]),
  );
  return pools
    .map((pool) => ({
      path: getStringField(pool, 'fullPath'),
      addresses: getStringListField(pool, 'members').map(
        (path) => addressByPath.get(path) || getObjectName(path),
      ),
    }))
    .filter(
      ({ path }) => usedPools.has(path) || (usesSnatRule && path.startsWith(`${SNAT_RULE}-`)),
    );
}

function getSnatSetting(server: RestObject): RestObject {
  return (server['sourceAddressTranslation'] ?? {}) as RestObject;
}

function usesAutomap(server: RestObject): boolean {
  return getSnatSetting(server)['type'] === 'automap';
}

function isForwarding(server: RestObject): boolean {
  return Boolean(server['ipForward'] || server['l2Forward']);
}
