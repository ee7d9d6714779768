/** Assumptions about iControl REST, static routes and self IPs. */
import { request } from 'undici';
import { createDeviceAgent } from '../../src/providers/bigip/connection.ts';
import {
  explainDeviceConnectionError,
  ignoreDeviceRejection,
} from '../../src/providers/bigip/errors.ts';
import { getCollectionItems, getStringField } from '../../src/providers/bigip/objects.ts';
import {
  BGP_INSTANCES_URL,
  memberStatsUrl,
  objectUrl,
  PARTITIONS_URL,
  PING6_URL,
  TM_URL,
} from '../../src/providers/bigip/urls.ts';
import {
  type Assumption,
  confirmed,
  confirmedIf,
  isRejected,
  notTestable,
  refuted,
} from './assumption.ts';
import { createRoute, createSelfIp, inRouteDomain, NODE, VLAN } from './network.ts';
import {
  nameObject,
  PARTITION,
  pathInPartition,
  ROUTE_DOMAIN,
  type TestPartition,
} from './partition.ts';

const UNKNOWN_TOKEN = 'NOSUCHTOKENNOSUCHTOKENNOSU';

const MEMBER_STATS_FIELDS = [
  'addr',
  'port',
  'monitorStatus',
  'status.statusReason',
  'serverside.pktsIn',
  'serverside.pktsOut',
  'serverside.totConns',
];

const POD_ROUTE = nameObject('net/route', 'pods');
const SELF_IP_PAIR = ['non-floating', 'floating'].map((name) => nameObject('net/self', name));

const createNonFloatingSelfIp = (partition: TestPartition) =>
  createSelfIp(partition, 'non-floating', '203.0.113.1/24', VLAN);
const createFloatingSelfIp = (partition: TestPartition) =>
  createSelfIp(partition, 'floating', '203.0.113.2/24', VLAN, '/Common/traffic-group-1');

export const REST_ASSUMPTIONS: readonly Assumption[] = [
  {
    id: 'unknown-token',
    statement: 'An unknown token is rejected with HTTP 401',
    creates: [],
    async test({ target: { access } }) {
      // The client cannot be used, because it responds to a 401 by logging in again.
      const dispatcher = createDeviceAgent(access);
      try {
        const { statusCode, body } = await request(`${access.url}${TM_URL}/sys/version`, {
          dispatcher,
          headers: { 'x-f5-auth-token': UNKNOWN_TOKEN },
          signal: AbortSignal.timeout(access.timeout),
        });
        await body.dump();
        return confirmedIf(statusCode === 401, `The status was ${statusCode}.`);
      } catch (error) {
        throw explainDeviceConnectionError(access.url, error);
      } finally {
        await dispatcher.destroy();
      }
    },
  },
  {
    id: 'partition-list',
    statement:
      'The list of partitions supports `$select` and paging, and has default route domains',
    creates: [],
    async test({ client }) {
      const partitions = await client.list(PARTITIONS_URL);
      const ownPartition = partitions.find(({ name }) => name === PARTITION);
      if (ownPartition === undefined) return refuted('The new partition is not listed.');
      return confirmedIf(
        Number(ownPartition['defaultRouteDomain']) === ROUTE_DOMAIN,
        'The default route domain is missing or wrong.',
      );
    },
  },
  {
    id: 'bgp-instances',
    statement: 'The instances under `net routing bgp` can be listed, and name their route domains',
    creates: [],
    async test({ client }) {
      // The suite creates no instance, because that would switch the whole BIG-IP to another mode of dynamic routing.
      const reply = await client.get(BGP_INSTANCES_URL).catch(ignoreDeviceRejection);
      const instances = getCollectionItems(reply);
      if (instances.length === 0) return notTestable('The BIG-IP lists no BGP instance.');
      return confirmedIf(
        instances.every((instance) => getStringField(instance, 'routeDomain').startsWith('/')),
        'An instance does not have the full path of its route domain.',
      );
    },
  },
  {
    id: 'route-in-local-folder',
    statement: 'A route can be created in a folder without a device group',
    creates: [POD_ROUTE],
    async test({ client, partition }) {
      const folder = await client.get(objectUrl('folder', `/${PARTITION}`));
      if (folder?.['deviceGroup'] !== 'none') return refuted('The folder has a device group.');
      await createRoute(partition, 'pods', NODE.subnet, NODE.ip);
      const route = await partition.read('net/route', 'pods');
      return confirmedIf(route !== null, 'The route is not in the folder.');
    },
  },
  {
    id: 'more-specific-routes',
    statement: 'Routes to both halves of a subnet can coexist with the route to the whole subnet',
    creates: ['pods', 'lower-half', 'upper-half'].map((name) => nameObject('net/route', name)),
    async prepare({ partition }) {
      await createRoute(partition, 'pods', NODE.subnet, NODE.ip);
    },
    async test({ partition }) {
      await createRoute(partition, 'lower-half', '198.51.100.32/28', NODE.ip);
      await createRoute(partition, 'upper-half', '198.51.100.48/28', NODE.ip);
      return confirmed();
    },
  },
  {
    id: 'route-in-subfolder',
    statement: '`subPath` creates a route in a subfolder',
    creates: [nameObject('sys/folder', 'sub'), nameObject('net/route', 'sub/nested')],
    async prepare({ partition }) {
      await partition.create('sys/folder', 'sub');
      // The route gets this path if the BIG-IP ignores `subPath`.
      partition.track('net/route', 'nested');
    },
    async test({ partition }) {
      const { fullPath } = await createRoute(partition, 'sub/nested', NODE.subnet, NODE.ip);
      return confirmedIf(fullPath === pathInPartition('sub/nested'), `Its path is ${fullPath}.`);
    },
  },
  {
    id: 'clear-description',
    statement: 'An empty string removes the description of a route',
    creates: [POD_ROUTE],
    async prepare({ partition }) {
      await createRoute(partition, 'pods', NODE.subnet, NODE.ip);
      await partition.update('net/route', 'pods', { description: 'test' });
    },
    async test({ partition }) {
      await partition.update('net/route', 'pods', { description: '' });
      const route = await partition.read('net/route', 'pods');
      const description = getStringField(route ?? {}, 'description');
      return confirmedIf(description === '', `The description is "${description}".`);
    },
  },
  {
    id: 'floating-self-ip-creation',
    statement: 'A floating self IP can be created only after a non-floating one in its network',
    creates: SELF_IP_PAIR,
    async test({ partition }) {
      // The cleanup runs in reverse order, and must delete the non-floating self IP last.
      partition.track('net/self', 'non-floating');
      if (!(await isRejected(createFloatingSelfIp(partition)))) {
        return { ...refuted('The floating self IP was accepted on its own.'), isHarmless: true };
      }
      await createNonFloatingSelfIp(partition);
      await createFloatingSelfIp(partition);
      return confirmed();
    },
  },
  {
    id: 'floating-self-ip-deletion',
    statement: 'A non-floating self IP cannot be deleted while a floating one depends on it',
    creates: SELF_IP_PAIR,
    isHarmless: true,
    async prepare({ partition }) {
      await createNonFloatingSelfIp(partition);
      await createFloatingSelfIp(partition);
    },
    async test({ partition }) {
      const isProtected = await isRejected(partition.delete('net/self', 'non-floating'));
      return confirmedIf(isProtected, 'The non-floating self IP was deleted.');
    },
  },
  {
    id: 'ping6',
    statement: '`util/ping6` accepts the same arguments as `util/ping`',
    creates: [],
    async test({ client }) {
      const utilCmdArgs = `-n -c 1 -W 1 ${inRouteDomain('2001:db8::5')}`;
      const reply = await client.write('POST', PING6_URL, { command: 'run', utilCmdArgs });
      if (reply === null) return refuted('The BIG-IP responded with HTTP 404.');
      const output = getStringField(reply, 'commandResult');
      return confirmedIf(/packets transmitted|unreachable/i.test(output), `Output: ${output}`);
    },
  },
  {
    id: 'member-statistics',
    statement: "A pool member's statistics include its port, packet counters and status reason",
    creates: [nameObject('ltm/node', 'pod'), nameObject('ltm/pool', 'web')],
    async prepare({ partition }) {
      const address = inRouteDomain(NODE.podIp);
      await partition.create('ltm/node', 'pod', { address });
      const members = [{ name: 'pod:80', partition: PARTITION, address }];
      await partition.create('ltm/pool', 'web', { members });
    },
    async test({ client }) {
      const reply = await client.get(memberStatsUrl(pathInPartition('web')));
      const entries = (reply?.['entries'] ?? {}) as Record<
        string,
        { nestedStats?: { entries?: object } }
      >;
      const fields = Object.values(entries)[0]?.nestedStats?.entries ?? {};
      const missingFields = MEMBER_STATS_FIELDS.filter((field) => !(field in fields));
      return confirmedIf(
        missingFields.length === 0,
        `The reply has no ${missingFields.join(', ')}.`,
      );
    },
  },
];

const NEEDS_HA_PAIR = 'It needs an HA pair.';

function manualAssumption(id: string, statement: string, reason: string): Assumption {
  return { id, statement, creates: [], isManual: true, test: async () => notTestable(reason) };
}

/** These cannot be tested inside one partition of one device. The docs have manual steps for them. */
export const MANUAL_ASSUMPTIONS: readonly Assumption[] = [
  manualAssumption(
    'configsync-skips-local-folder',
    'ConfigSync neither copies nor deletes routes and ARP entries in a folder without a device group',
    NEEDS_HA_PAIR,
  ),
  manualAssumption(
    'snat-pool-per-unit',
    "The SNAT iRule selects each unit's own pool, and replies return through the tunnel",
    'It needs an HA pair and traffic to pods.',
  ),
  manualAssumption(
    'partition-list-restricted',
    'An account with access to only some partitions can list those',
    'It needs an account that is limited to some partitions.',
  ),
  manualAssumption(
    'onboarding-401',
    'Declarative Onboarding responds with HTTP 401 to other roles than Administrator',
    'It needs Declarative Onboarding.',
  ),
  manualAssumption(
    'ping-locked-self-ip',
    'A self IP with `allow-service none` responds to pings',
    'It needs another host on the VLAN.',
  ),
  manualAssumption(
    'ping-without-arp',
    "The BIG-IP responds to a ping from a node's `flannel.1` without an ARP entry for that address",
    'It needs a flannel node.',
  ),
  manualAssumption(
    'member-counter-direction',
    '`serverside.pktsIn` counts the packets that the BIG-IP sends to a pool member',
    'It needs client traffic.',
  ),
  manualAssumption(
    'reset-counts-as-reply',
    "If a member responds to a SYN with a reset, the member's packet counters grow in both directions",
    'It needs client traffic.',
  ),
  manualAssumption(
    'unanswered-with-automap',
    'Client packets that get no reply increase only `serverside.pktsIn`, with SNAT automap as without it',
    'It needs client traffic.',
  ),
  manualAssumption(
    'unanswered-counts-as-connection',
    'A connection attempt that gets no reply increases `serverside.totConns`',
    'It needs client traffic.',
  ),
  {
    ...manualAssumption(
      'accepts-before-member',
      'A standard virtual server accepts a TCP connection before it chooses a member',
      'It needs client traffic.',
    ),
    isHarmless: true,
  },
  manualAssumption(
    'monitor-reason-has-status',
    'The reason of a member that fails an HTTP monitor with status 404 contains `Response Code: 404`',
    'It needs a web server.',
  ),
  manualAssumption(
    'no-probes-through-management',
    'Neither a monitor nor `util/ping` reaches an address through the management interface',
    'It needs packets in route domain 0 that leave the BIG-IP.',
  ),
  manualAssumption(
    'fqdn-template',
    'An FQDN template has the address `any6`, and its DNS name in `fqdn.tmName`',
    'It needs DNS queries that leave the BIG-IP.',
  ),
];
