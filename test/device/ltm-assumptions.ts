/** Assumptions about node monitors and LTM policies, on which `doctor` bases its verdict on applications. */
import { getStringField, getSubcollectionItems } from '../../src/providers/bigip/objects.ts';
import type { RestObject } from '../../src/providers/bigip/reply.ts';
import {
  ATTACHED_POLICIES_URL,
  memberStatsUrl,
  POLICIES_URL,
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

/** Creates a published LTM policy with one rule that forwards to the pool `web`. */
async function createPolicy(partition: TestPartition, actionFields: RestObject = {}) {
  const action = { name: '0', forward: true, select: true, request: true, pool: WEB_PATH };
  await partition.create('ltm/policy', 'web', {
    // Without `legacy`, a BIG-IP creates policies only as drafts.
    legacy: true,
    strategy: '/Common/first-match',
    controls: ['forwarding'],
    requires: ['http'],
    rules: [{ name: 'all', ordinal: 0, actions: [{ ...action, ...actionFields }] }],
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
];
