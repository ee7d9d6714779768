/** Assumptions about node monitors, LTM policies and data groups, on which `doctor` bases its verdict on applications. */
import { isDeepStrictEqual } from 'node:util';
import { parsePolicy } from '../../src/providers/bigip/ltm/parse-policy.ts';
import { readPoolDataGroups } from '../../src/providers/bigip/ltm/read-data-groups.ts';
import { readServerSchemes } from '../../src/providers/bigip/ltm/read-profiles.ts';
import { getStringField, getSubcollectionItems } from '../../src/providers/bigip/objects.ts';
import type { RestObject } from '../../src/providers/bigip/reply.ts';
import {
  ATTACHED_POLICIES_URL,
  DATA_GROUP_NAMES_URL,
  memberStatsUrl,
  POLICIES_URL,
  partitionDataGroupsUrl,
  poolMembersUrl,
} from '../../src/providers/bigip/urls.ts';
import {
  type Assumption,
  confirmed,
  confirmedIf,
  notTestable,
  refuted,
  type TestContext,
} from './assumption.ts';
import { inRouteDomain, NODE } from './network.ts';
import { nameObject, PARTITION, pathInPartition, type TestPartition } from './partition.ts';

/** The built-in `icmp` monitor marks a node down after 16 seconds. */
const MONITOR_WAIT_SECONDS = 40;
const POLL_SECONDS = 2;

const WEB_PATH = pathInPartition('web');
const FALLBACK_PATH = pathInPartition('fallback');

const DATA_GROUPS = 'ltm/data-group/internal';
/** Like the data groups of CIS, this one is in a subfolder of its partition. */
const DATA_GROUP = 'sub/ab_deployment_dg';
const DATA_GROUP_OBJECTS = [nameObject('sys/folder', 'sub'), nameObject(DATA_GROUPS, DATA_GROUP)];
const RECORD_KEY = '*.example.com/cart';

async function createDataGroup({ partition }: TestContext): Promise<void> {
  await partition.create('sys/folder', 'sub');
  const records = [{ name: RECORD_KEY, data: 'blue,0.800;green,1.000' }];
  await partition.create(DATA_GROUPS, DATA_GROUP, { type: 'string', records });
}

/** Creates a published LTM policy with one rule that forwards to the pool `web`. */
async function createPolicy(
  partition: TestPartition,
  actionFields: RestObject = {},
  conditions: readonly RestObject[] = [],
) {
  const action = { name: '0', forward: true, select: true, request: true, pool: WEB_PATH };
  await partition.create('ltm/policy', 'web', {
    // Without `legacy`, a BIG-IP creates policies only as drafts.
    legacy: true,
    strategy: '/Common/first-match',
    controls: ['forwarding'],
    requires: ['http'],
    rules: [{ name: 'all', ordinal: 0, conditions, actions: [{ ...action, ...actionFields }] }],
  });
}

/** Returns whether the monitor has marked the test's node down in time. */
async function waitUntilNodeIsDown(context: TestContext): Promise<boolean> {
  const { client, partition, signal, target } = context;
  if (target.isSimulator) return false;

  for (let seconds = 0; seconds < MONITOR_WAIT_SECONDS; seconds += POLL_SECONDS) {
    signal.throwIfAborted();
    const node = await partition.read('ltm/node', 'silent');
    // After the node is down, this also gives its pool member time to follow.
    await client.sleep(POLL_SECONDS * 1_000);
    if (node?.['state'] === 'down') return true;
  }
  return false;
}

async function readMemberStatus({ client }: TestContext) {
  type Entry = { nestedStats?: { entries?: Record<string, RestObject> } };
  const [member = {}] = await client.list(poolMembersUrl(WEB_PATH));
  const stats = await client.get(memberStatsUrl(WEB_PATH));
  const [entry] = Object.values((stats?.['entries'] ?? {}) as Record<string, Entry>);
  const describe = (field: string) =>
    getStringField(entry?.nestedStats?.entries?.[field] ?? {}, 'description');
  return {
    state: getStringField(member, 'state'),
    monitorStatus: describe('monitorStatus'),
    reason: describe('status.statusReason'),
  };
}

export const LTM_ASSUMPTIONS: readonly Assumption[] = [
  {
    id: 'member-of-down-node',
    statement:
      'A pool member whose node monitor fails is down, with the monitor status `address-down` and the reason "Parent down"',
    creates: [nameObject('ltm/node', 'silent'), nameObject('ltm/pool', 'web')],
    simulatorGap: 'The simulator runs no monitors.',
    async prepare({ partition }) {
      // The address is in the network of the VLAN without interfaces, so the monitor's packets stay on the BIG-IP.
      const address = inRouteDomain(NODE.ip);
      await partition.create('ltm/node', 'silent', { address, monitor: '/Common/icmp' });
      const members = [{ name: 'silent:80', partition: PARTITION, address }];
      await partition.create('ltm/pool', 'web', { members });
    },
    async test(context) {
      if (!(await waitUntilNodeIsDown(context))) {
        return notTestable(`The node was not marked down within ${MONITOR_WAIT_SECONDS} seconds.`);
      }

      const { state, monitorStatus, reason } = await readMemberStatus(context);
      const detail = `The state is "${state}", the monitor status "${monitorStatus}", and the reason "${reason}".`;
      const isDown = ['down', 'address-down'].includes(state);
      if (!isDown || monitorStatus !== 'address-down') return refuted(detail);
      // `doctor` only quotes the reason.
      return /parent down/i.test(reason)
        ? confirmed(detail)
        : { ...refuted(detail), isHarmless: true };
    },
  },
  {
    id: 'policies-of-virtual-server',
    statement: "A nested `$select` lists a virtual server's LTM policies",
    creates: ['pool', 'policy', 'virtual-address', 'virtual'].map((kind) =>
      nameObject(`ltm/${kind}`, 'web'),
    ),
    async prepare({ partition }) {
      await partition.create('ltm/pool', 'web');
      await createPolicy(partition);
      const address = inRouteDomain('203.0.113.80');
      await partition.create('ltm/virtual-address', 'web', { address, arp: 'disabled' });
      await partition.create('ltm/virtual', 'web', {
        destination: `${WEB_PATH}:80`,
        disabled: true,
        ipProtocol: 'tcp',
        profiles: [{ name: '/Common/tcp' }, { name: '/Common/http' }],
        policies: [WEB_PATH],
      });
    },
    async test({ client }) {
      const listPolicies = async (url: string) => {
        const server = (await client.list(url)).find(({ fullPath }) => fullPath === WEB_PATH);
        return getSubcollectionItems(server ?? {}, 'policies').map(({ fullPath }) => fullPath);
      };
      if ((await listPolicies(ATTACHED_POLICIES_URL)).includes(WEB_PATH)) return confirmed();

      const urlWithoutSelect = ATTACHED_POLICIES_URL.replace(/&\$select=.*/, '');
      return (await listPolicies(urlWithoutSelect)).includes(WEB_PATH)
        ? refuted('The policy is listed only without `$select`.')
        : notTestable('The virtual server has no policy, even without `$select`.');
    },
  },
  {
    id: 'profiles-of-virtual-server',
    statement:
      "A virtual server's profiles have the same full paths as in the lists of HTTP and client SSL profiles",
    creates: ['virtual-address', 'virtual'].map((kind) => nameObject(`ltm/${kind}`, 'web')),
    async prepare({ partition }) {
      const address = inRouteDomain('203.0.113.80');
      await partition.create('ltm/virtual-address', 'web', { address, arp: 'disabled' });
      await partition.create('ltm/virtual', 'web', {
        destination: `${WEB_PATH}:443`,
        disabled: true,
        ipProtocol: 'tcp',
        profiles: [
          { name: '/Common/tcp' },
          { name: '/Common/http' },
          { name: '/Common/clientssl', context: 'clientside' },
        ],
      });
    },
    async test({ client }) {
      const scheme = (await readServerSchemes(client, [WEB_PATH])).get(WEB_PATH);
      return confirmedIf(scheme === 'https', `The scheme was read as ${scheme ?? 'unknown'}.`);
    },
  },
  {
    id: 'policy-fallback-pool',
    statement: "An LTM policy's `forward` action names its fallback pool in `fallbackPool`",
    creates: [
      nameObject('ltm/pool', 'web'),
      nameObject('ltm/pool', 'fallback'),
      nameObject('ltm/policy', 'web'),
    ],
    // A release without fallback pools may reject the policy, which refutes nothing.
    async prepare({ partition }) {
      await partition.create('ltm/pool', 'web');
      await partition.create('ltm/pool', 'fallback');
      await createPolicy(partition, { fallbackPool: FALLBACK_PATH });
    },
    async test({ client }) {
      const policies = await client.list(POLICIES_URL);
      const policy = policies.find(({ fullPath }) => fullPath === WEB_PATH);
      const [rule = {}] = getSubcollectionItems(policy ?? {}, 'rules');
      const [action = {}] = getSubcollectionItems(rule, 'actions');
      return confirmedIf(
        action['fallbackPool'] === FALLBACK_PATH,
        `The action is ${JSON.stringify(action)}.`,
      );
    },
  },
  {
    id: 'policy-conditions',
    statement:
      'The list of LTM policies includes their strategy and their conditions on hosts and path segments',
    creates: [nameObject('ltm/pool', 'web'), nameObject('ltm/policy', 'web')],
    async prepare({ partition }) {
      await partition.create('ltm/pool', 'web');
      await createPolicy(partition, {}, [
        { name: '0', httpHeader: true, tmName: 'host', equals: true, values: ['a.example.com:80'] },
        { name: '1', httpHost: true, host: true, endsWith: true, values: ['.example.com'] },
        { name: '2', httpUri: true, pathSegment: true, index: 1, equals: true, values: ['cart'] },
      ]);
    },
    async test({ client }) {
      const policies = (await client.list(POLICIES_URL)).map(parsePolicy);
      const policy = policies.find(({ path }) => path === WEB_PATH);
      const hasConditions = isDeepStrictEqual(policy?.rules?.[0]?.conditions, [
        { subject: 'host', operator: 'equals', values: ['a.example.com:80'] },
        { subject: 'host', operator: 'endsWith', values: ['.example.com'] },
        { subject: 'path-segment', index: 1, operator: 'equals', values: ['cart'] },
      ]);
      return confirmedIf(
        hasConditions && policy?.strategy === 'first-match',
        `The policy was read as ${JSON.stringify(policy)}.`,
      );
    },
  },
  {
    id: 'data-group-records',
    statement: "A data group's records keep their wildcard hosts and weighted pools",
    creates: DATA_GROUP_OBJECTS,
    prepare: createDataGroup,
    async test({ client }) {
      const [dataGroup] = (await readPoolDataGroups(client, [pathInPartition(DATA_GROUP)])) ?? [];
      const pools = [
        { path: pathInPartition('sub/blue'), share: 0.8 },
        { path: pathInPartition('sub/green'), share: 0.2 },
      ];
      return confirmedIf(
        isDeepStrictEqual(dataGroup?.records, [{ key: RECORD_KEY, pools }]),
        `The data group was read as ${JSON.stringify(dataGroup)}.`,
      );
    },
  },
  {
    id: 'data-group-lists',
    statement:
      '`$select` omits the records of data groups, and `$filter` lists one partition with its subfolders',
    creates: DATA_GROUP_OBJECTS,
    prepare: createDataGroup,
    async test({ client }) {
      const names = await client.list(DATA_GROUP_NAMES_URL);
      if (names.some(({ records }) => records)) return refuted('The list of names has records.');

      const dataGroups = await client.list(partitionDataGroupsUrl(PARTITION));
      const paths = dataGroups.filter(({ records }) => records).map(({ fullPath }) => fullPath);
      return confirmedIf(
        isDeepStrictEqual(paths, [pathInPartition(DATA_GROUP)]),
        `The filtered list has the records of ${JSON.stringify(paths)}.`,
      );
    },
  },
];
