/** Assumptions about the settings that decide what a member that is up proves. */
import { isDeepStrictEqual } from 'node:util';
import { readPools } from '../../src/providers/bigip/ltm/read-pools.ts';
import { getStringField } from '../../src/providers/bigip/objects.ts';
import type { RestObject } from '../../src/providers/bigip/reply.ts';
import {
  monitorsUrl,
  poolMembersUrl,
  VIRTUAL_ADDRESSES_URL,
} from '../../src/providers/bigip/urls.ts';
import { type Assumption, confirmed, confirmedIf, notTestable, refuted } from './assumption.ts';
import { inRouteDomain, NODE } from './network.ts';
import { nameObject, PARTITION, pathInPartition, type TestPartition } from './partition.ts';

/** The built-in `udp` monitor has a timeout of 16 seconds. */
const MONITOR_WAIT_SECONDS = 25;

const WEB_PATH = pathInPartition('web');
const POOL_OBJECTS = [nameObject('ltm/node', 'silent'), nameObject('ltm/pool', 'web')];

/** The member is in the network of the VLAN without interfaces, so a monitor's packets stay on the BIG-IP. */
async function createSilentPool(partition: TestPartition, settings: RestObject): Promise<void> {
  const address = inRouteDomain(NODE.ip);
  await partition.create('ltm/node', 'silent', { address });
  const members = [{ name: 'silent:53', partition: PARTITION, address, priorityGroup: 5 }];
  await partition.create('ltm/pool', 'web', { ...settings, members });
}

export const POOL_ASSUMPTIONS: readonly Assumption[] = [
  {
    id: 'udp-monitor-without-reply',
    statement: 'A UDP monitor without a receive string marks a member as up that never replies',
    creates: POOL_OBJECTS,
    isHarmless: true,
    simulatorGap: 'The simulator runs no monitors.',
    prepare: ({ partition }) => createSilentPool(partition, { monitor: '/Common/udp' }),
    async test({ client, partition, signal, target }) {
      const waitSeconds = target.isSimulator ? 0 : MONITOR_WAIT_SECONDS;
      for (let seconds = 0; seconds < waitSeconds; seconds++) {
        signal.throwIfAborted();
        await client.sleep(1_000);
      }
      const node = await partition.read('ltm/node', 'silent');
      if (node?.['state'] === 'down')
        return notTestable('The default node monitor has marked the node down.');

      const [member = {}] = await client.list(poolMembersUrl(WEB_PATH));
      const state = getStringField(member, 'state');
      const detail = `The state is "${state}".`;
      if (state === 'up') return confirmed(detail);
      return state === 'down' ? refuted(detail) : notTestable(detail);
    },
  },
  {
    id: 'icmp-monitor-list',
    statement: '`ltm/monitor/gateway-icmp` lists the ICMP monitors of pools, and no HTTP monitor',
    creates: [],
    simulatorGap: 'The simulator has no built-in monitors.',
    async test({ client }) {
      const monitors = await client.list(monitorsUrl('gateway-icmp', []));
      const paths = monitors.map((monitor) => getStringField(monitor, 'fullPath'));
      const builtInPaths = ['/Common/gateway_icmp', '/Common/http'].filter((path) =>
        paths.includes(path),
      );
      return confirmedIf(
        builtInPaths.join() === '/Common/gateway_icmp',
        `Of \`gateway_icmp\` and \`http\`, the list has [${builtInPaths.join(', ')}].`,
      );
    },
  },
  {
    id: 'monitor-fields',
    statement:
      'The list of HTTP monitors includes the `destination`, the send string and the receive string of each',
    creates: [nameObject('ltm/monitor/http', 'health'), ...POOL_OBJECTS],
    async prepare({ partition }) {
      const send = String.raw`GET /healthz HTTP/1.1\r\nHost: shop.example\r\n\r\n`;
      await partition.create('ltm/monitor/http', 'health', {
        destination: '*:10254',
        send,
        recv: '200',
      });
      await createSilentPool(partition, { monitor: pathInPartition('health') });
    },
    async test({ client }) {
      const path = pathInPartition('health');
      const monitor = (await readPools(client)).monitors?.find((other) => other.path === path);
      const request = { method: 'GET', path: '/healthz', host: 'shop.example' };
      return confirmedIf(
        isDeepStrictEqual(monitor, { path, type: 'http', port: 10254, request, needsReply: true }),
        `The monitor was read as ${JSON.stringify(monitor)}.`,
      );
    },
  },
  {
    id: 'priority-groups',
    statement: "The list of pools includes `minActiveMembers` and each member's `priorityGroup`",
    creates: POOL_OBJECTS,
    prepare: ({ partition }) => createSilentPool(partition, { minActiveMembers: 1 }),
    async test({ client }) {
      const member = (await readPools(client)).members.find(({ pool }) => pool === WEB_PATH);
      return confirmedIf(
        member?.priorityGroup === 5,
        `The member was read as ${JSON.stringify(member)}.`,
      );
    },
  },
  {
    id: 'disabled-virtual-address',
    statement: 'A disabled virtual address is listed with `enabled: no`',
    creates: [nameObject('ltm/virtual-address', 'web')],
    async prepare({ partition }) {
      const address = inRouteDomain('203.0.113.80');
      await partition.create('ltm/virtual-address', 'web', {
        address,
        arp: 'disabled',
        enabled: 'no',
      });
    },
    async test({ client }) {
      const addresses = await client.list(VIRTUAL_ADDRESSES_URL);
      const address = addresses.find(({ fullPath }) => fullPath === WEB_PATH);
      return confirmedIf(
        address?.['enabled'] === 'no',
        `The address is ${JSON.stringify(address)}.`,
      );
    },
  },
];
