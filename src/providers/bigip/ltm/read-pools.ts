import type { PoolListing } from '../../../core/model/bigip/device-state.ts';
import { getPartition } from '../../../core/model/bigip/full-paths.ts';
import type { Named, Policy, PoolMember } from '../../../core/model/bigip/objects.ts';
import type { DeviceReader } from '../client.ts';
import { getStringField, getSubcollectionItems, parseRestAddress } from '../objects.ts';
import { TruncatedListError } from '../paging.ts';
import { parseWithDefaultRouteDomains } from '../read-collection.ts';
import type { RestObject } from '../reply.ts';
import { POLICIES_URL, POOLS_URL, poolMembersUrl } from '../urls.ts';
import { MonitorCache, parseMonitorRule } from './monitors.ts';
import { parsePolicy } from './parse-policy.ts';

/** `address-down` is the monitor status of a member whose LTM node is down. It is unconfirmed whether `state` can have that value too. */
const MONITOR_RESULT_BY_STATE = new Map<string, PoolMember['monitored']>([
  ['up', 'up'],
  ['down', 'down'],
  ['address-down', 'down'],
]);

/** These states report neither a monitor's result nor a fault. `fqdn-up` may mean only that the member's name resolves. */
const STATES_WITHOUT_RESULT = ['', 'unchecked', 'checking', 'user-down', 'fqdn-up'];

type PolicyRead = () => Promise<readonly Named<Policy>[] | null>;

/** Decides how long to wait for the read of the LTM policies and the monitors, and which policies to use instead. */
export type PolicySource = (read: PolicyRead) => ReturnType<PolicyRead>;

/**
 * Reads all pools, their monitors, and the LTM policies that select them. The result omits the monitors and policies that cannot be read.
 *
 * @throws DeviceError if the pools cannot be read
 */
export async function readPools(
  client: DeviceReader,
  obtainPolicies: PolicySource = (read) => read(),
  monitorCache: MonitorCache = new MonitorCache(),
): Promise<PoolListing> {
  const { bodies, poolsIncompleteBecause } = await listPools(client);
  const pools = await parseWithDefaultRouteDomains(client, bodies, parsePool);
  const members = pools.flatMap((pool) => pool.members);

  const monitorRules = pools.map(({ rule }) => rule).filter((rule) => rule.monitors.length > 0);
  const usedRules = [...monitorRules, ...members.flatMap(({ monitorRule }) => monitorRule ?? [])];
  const monitorPaths = new Set(usedRules.flatMap((rule) => rule.monitors));
  const readPoliciesAndMonitors: PolicyRead = async () => {
    const [policies] = await Promise.all([
      readPoolPolicies(client),
      monitorCache.update(client, monitorPaths),
    ]);
    return policies;
  };

  const fqdnTemplates = pools.flatMap((pool) => pool.fqdnTemplates);
  const emptyPools = pools.filter(({ members }) => members.length === 0).map(({ path }) => path);
  // A BIG-IP rejects a policy that names a missing pool, so without pools no policy selects one.
  const policies = pools.length === 0 ? [] : await obtainPolicies(readPoliciesAndMonitors);
  const monitors = monitorCache.select(monitorPaths);
  return {
    members,
    ...(monitorRules.length > 0 ? { monitorRules } : {}),
    ...(monitors.length > 0 ? { monitors } : {}),
    ...(emptyPools.length > 0 ? { emptyPools } : {}),
    ...(fqdnTemplates.length > 0 ? { fqdnTemplates } : {}),
    ...(poolsIncompleteBecause ? { poolsIncompleteBecause } : {}),
    ...(policies === null ? {} : { policies }),
  };
}

/** The pools of a truncated list are kept, so that plans still protect their members. */
async function listPools(
  client: DeviceReader,
): Promise<{ bodies: readonly RestObject[]; poolsIncompleteBecause?: string }> {
  try {
    return { bodies: await client.list(POOLS_URL) };
  } catch (error) {
    if (!(error instanceof TruncatedListError)) throw error;
    return { bodies: error.objects, poolsIncompleteBecause: error.message };
  }
}

function parsePool(pool: RestObject, defaultDomain: number) {
  const path = getStringField(pool, 'fullPath') || getStringField(pool, 'name');
  const bodies = getSubcollectionItems(pool, 'members');
  const usesPriorityGroups = Number(pool['minActiveMembers']) > 0;

  const members = bodies
    .filter((body) => !isFqdnTemplate(body))
    .map(
      (body): PoolMember => ({
        ...parsePoolMember(body, path, defaultDomain),
        ...(usesPriorityGroups && { priorityGroup: Number(body['priorityGroup']) || 0 }),
      }),
    );
  const fqdnTemplates = bodies
    .filter(isFqdnTemplate)
    .map((body) => ({ pool: path, name: getDnsName(body) }));
  return { path, members, fqdnTemplates, rule: { pool: path, ...parseMonitorRule(pool) } };
}

/** The members that a template generates also have its DNS name, so only the missing address identifies a template. */
function isFqdnTemplate(member: RestObject): boolean {
  return /^(any6|::)(%\d+)?$/.test(getStringField(member, 'address'));
}

function getDnsName(template: RestObject): string {
  const fqdn = (template['fqdn'] ?? {}) as RestObject;
  return getStringField(fqdn, 'tmName') || getStringField(template, 'name').replace(/:\d+$/, '');
}

/** Reads the LTM policies that select a pool, or returns null on failure. Drafts are omitted, because no virtual server can use one. */
async function readPoolPolicies(client: DeviceReader): Promise<Named<Policy>[] | null> {
  const policies = await client.listIfAvailable(POLICIES_URL);
  if (policies === null) return null;

  return policies
    .filter((policy) => getStringField(policy, 'status') !== 'draft')
    .map(parsePolicy)
    .filter(({ pools }) => pools.length > 0);
}

/**
 * Reads the members of some pools, with one request for each. A pool that no longer exists has no members. The result omits
 * the priority group, which depends on the pool's settings.
 */
export async function readMembersOfPools(
  client: DeviceReader,
  pools: readonly string[],
): Promise<PoolMember[]> {
  const members: PoolMember[] = [];
  for (const pool of pools) {
    const defaultDomain = await client.defaultRouteDomain(getPartition(pool));
    const bodies = (await client.list(poolMembersUrl(pool))).filter(
      (body) => !isFqdnTemplate(body),
    );
    members.push(...bodies.map((member) => parsePoolMember(member, pool, defaultDomain)));
  }
  return members;
}

function parsePoolMember(member: RestObject, pool: string, defaultDomain: number): PoolMember {
  const state = getStringField(member, 'state');
  const isForcedOffline = state === 'user-down';
  // A member that is forced offline has the same `session` as a disabled one.
  const isDisabled = getStringField(member, 'session') === 'user-disabled' && !isForcedOffline;
  const isStateKnown = MONITOR_RESULT_BY_STATE.has(state) || STATES_WITHOUT_RESULT.includes(state);
  const port = parseMemberPort(getStringField(member, 'name'));
  const inheritsMonitors = ['', 'default'].includes(getStringField(member, 'monitor').trim());
  return {
    pool,
    address: parseRestAddress(member, defaultDomain),
    monitored: MONITOR_RESULT_BY_STATE.get(state) ?? null,
    ...(port === null ? {} : { port }),
    ...(state === 'checking' ? { isChecking: true } : {}),
    ...(isStateKnown ? {} : { unknownState: state.replace(/[^\w -]/g, '?') }),
    ...(isForcedOffline ? { isForcedOffline } : {}),
    ...(isDisabled ? { isDisabled } : {}),
    ...(inheritsMonitors ? {} : { monitorRule: parseMonitorRule(member) }),
  };
}

/**
 * Extracts the port from a member's name, such as `10.244.1.5%2:8080`, `web1:8080` or `fd00::5.8080`. Returns null for port 0,
 * which stands for any port.
 */
function parseMemberPort(name: string): number | null {
  const isIpv6 = name.indexOf(':') !== name.lastIndexOf(':');
  const [, digits] = (isIpv6 ? /\.(\d{1,5})$/ : /:(\d{1,5})$/).exec(name) ?? [];
  return Number(digits) || null;
}
