/** Assumptions about VXLAN tunnels, and about the routes and entries that send traffic into them. */
import { getStringListField } from '../../src/providers/bigip/objects.ts';
import { readTunnelMac } from '../../src/providers/bigip/read-mac.ts';
import { fdbRecordsUrl, PING_URL, tunnelStatsUrl } from '../../src/providers/bigip/urls.ts';
import {
  type Assumption,
  confirmed,
  confirmedIf,
  isRejected,
  notTestable,
  refuted,
  type TestContext,
} from './assumption.ts';
import type { SuiteClient } from './client.ts';
import { readAcceptIpOptions } from './ip-options.ts';
import {
  createArpEntry,
  createOverlay,
  createRoute,
  createTunnel,
  inRouteDomain,
  NODE,
  OVERLAY_NEXT_HOP,
  OVERLAY_OBJECTS,
  TUNNEL,
  TUNNEL_OBJECTS,
} from './network.ts';
import { nameObject, pathInPartition } from './partition.ts';
import { requireShell, showWithTmsh } from './shell.ts';

const TUNNEL_PATH = pathInPartition(TUNNEL);
const NODE_RECORD = { name: NODE.vtepMac, endpoint: inRouteDomain(NODE.ip) };
const SNAT_ADDRESS = inRouteDomain('198.51.100.222');

const FDB_RECORD = `${nameObject('net/fdb/tunnel', TUNNEL)} records ${NODE.vtepMac}`;
const OBJECTS_WITH_PATH_TO_PODS = [
  ...OVERLAY_OBJECTS,
  FDB_RECORD,
  nameObject('net/arp', 'next-hop'),
  nameObject('net/route', 'pods'),
];

/** Creates the entries that send the traffic for a node's pods through the tunnel. */
async function createPathToPods({ partition }: TestContext): Promise<void> {
  await partition.addFdbRecord(TUNNEL, NODE_RECORD);
  await createArpEntry(partition, 'next-hop', OVERLAY_NEXT_HOP, NODE.vtepMac);
  await createRoute(partition, 'pods', NODE.subnet, OVERLAY_NEXT_HOP);
}

async function createOverlayAndCheckShell(context: TestContext): Promise<void> {
  await requireShell(context);
  await createOverlay(context);
}

async function pingPod({ client }: TestContext): Promise<void> {
  const utilCmdArgs = `-n -c 1 -W 1 ${inRouteDomain(NODE.podIp)}`;
  await client.write('POST', PING_URL, { command: 'run', utilCmdArgs });
}

async function readTunnelStats({ client }: Pick<TestContext, 'client'>): Promise<string> {
  return JSON.stringify(await client.get(tunnelStatsUrl(TUNNEL_PATH)));
}

export async function hasMacInTunnelStats(client: SuiteClient): Promise<boolean> {
  return /"[\da-f]{2}(:[\da-f]{2}){5}"/i.test(await readTunnelStats({ client }));
}

/** Creates the overlay, and waits until the new tunnel has a MAC address. */
export async function createOverlayWithMac(context: TestContext): Promise<void> {
  await createOverlay(context);
  await readTunnelMac(context.client, TUNNEL_PATH);
}

/** Returns NaN if the statistics have no such counter. */
async function countSentUnicastPackets(context: TestContext): Promise<number> {
  return Number(/"hcOutUcastPkts":\{"value":(\d+)/i.exec(await readTunnelStats(context))?.[1]);
}

export const TUNNEL_ASSUMPTIONS: readonly Assumption[] = [
  {
    id: 'tunnel-joins-route-domain',
    statement: "A new tunnel joins its partition's default route domain",
    creates: TUNNEL_OBJECTS,
    isHarmless: true,
    prepare: createTunnel,
    async test({ partition }) {
      const routeDomain = await partition.read('net/route-domain', 'test');
      const vlans = getStringListField(routeDomain ?? {}, 'vlans');
      return confirmedIf(
        vlans.includes(TUNNEL_PATH),
        `The route domain lists only ${vlans.join(', ')}.`,
      );
    },
  },
  {
    id: 'tunnel-keeps-ip-options',
    statement: 'Creating a VXLAN tunnel does not switch on `accept-ip-options`',
    creates: TUNNEL_OBJECTS,
    async test(context) {
      const before = await readAcceptIpOptions(context.client);
      await createTunnel(context);
      if (before !== 'disabled') return notTestable(`The setting was ${before || 'not reported'}.`);
      const after = await readAcceptIpOptions(context.client);
      return confirmedIf(after === before, 'The new tunnel switched it on.');
    },
  },
  {
    id: 'tunnel-entries',
    statement: 'A tunnel accepts an FDB record, a static ARP entry and a route to a pod subnet',
    creates: OBJECTS_WITH_PATH_TO_PODS,
    prepare: createOverlay,
    async test(context) {
      await createPathToPods(context);
      return confirmed();
    },
  },
  {
    id: 'arp-before-self-ip',
    statement: 'A self IP can be deleted after the static ARP entries in its network',
    creates: [...OVERLAY_OBJECTS, nameObject('net/arp', 'next-hop')],
    async prepare(context) {
      await createOverlay(context);
      await createArpEntry(context.partition, 'next-hop', OVERLAY_NEXT_HOP, NODE.vtepMac);
    },
    async test({ partition }) {
      const needsOrder = await isRejected(partition.delete('net/self', 'overlay'));
      if (!needsOrder) return confirmed('The BIG-IP also accepts the other order.');

      await partition.delete('net/arp', 'next-hop');
      await partition.delete('net/self', 'overlay');
      return confirmed('The BIG-IP rejects the other order.');
    },
  },
  {
    id: 'fdb-description',
    statement: 'An FDB record can have a description',
    creates: [...OVERLAY_OBJECTS, FDB_RECORD],
    prepare: createOverlay,
    async test({ client, partition }) {
      await partition.addFdbRecord(TUNNEL, { ...NODE_RECORD, description: 'test' });
      const [record] = await client.list(fdbRecordsUrl(TUNNEL_PATH));
      return confirmedIf(record?.['description'] === 'test', 'The description was not stored.');
    },
  },
  {
    id: 'mac-from-tmsh',
    statement: 'tmsh shows the MAC address of a new tunnel',
    creates: OVERLAY_OBJECTS,
    prepare: createOverlayAndCheckShell,
    async test({ client }) {
      const mac = await readTunnelMac(client, TUNNEL_PATH);
      return confirmedIf(mac !== null, 'tmsh showed no MAC address within three seconds.');
    },
  },
  {
    id: 'mac-from-rest',
    statement: "A tunnel's statistics include its MAC address, so no shell access is needed",
    creates: OVERLAY_OBJECTS,
    isHarmless: true,
    simulatorGap: 'No recording shows the statistics of a VXLAN tunnel.',
    prepare: createOverlayWithMac,
    async test({ client }) {
      return confirmedIf(await hasMacInTunnelStats(client), 'The statistics have no MAC address.');
    },
  },
  {
    id: 'route-beats-connected-network',
    statement: "A route to a pod subnet takes precedence over the tunnel's connected network",
    creates: OBJECTS_WITH_PATH_TO_PODS,
    simulatorGap: 'The simulator has no routing table.',
    async prepare(context) {
      await createOverlayAndCheckShell(context);
      await createPathToPods(context);
    },
    async test(context) {
      const output = await showWithTmsh(context, `net route lookup ${inRouteDomain(NODE.podIp)}`);
      if (output.includes(OVERLAY_NEXT_HOP)) return confirmed();
      if (/\bconnected\b/.test(output)) return refuted(`Output: ${output}`);
      return notTestable(`The route lookup was not recognized. Output: ${output || 'none'}`);
    },
  },
  {
    id: 'static-arp-is-used',
    statement: 'A static ARP entry on a tunnel is used, even for a next hop that no host has',
    creates: [...OBJECTS_WITH_PATH_TO_PODS, nameObject('net/arp', 'node')],
    simulatorGap: 'The simulator forwards no packets.',
    async prepare(context) {
      await createOverlay(context);
      await createPathToPods(context);
      await createArpEntry(context.partition, 'node', NODE.ip, NODE.mac);
      // A BIG-IP that does not allow pings must not refute the assumption.
      await pingPod(context);
    },
    async test(context) {
      const packetsBefore = await countSentUnicastPackets(context);
      await pingPod(context);
      if ((await countSentUnicastPackets(context)) > packetsBefore) return confirmed();
      return notTestable(
        'The tunnel counted no packet, perhaps because its VLAN has no interface.',
      );
    },
  },
  {
    id: 'snat-irule',
    statement: 'An iRule that selects a SNAT pool by hostname is accepted',
    creates: [
      ...OVERLAY_OBJECTS,
      nameObject('ltm/snat-translation', SNAT_ADDRESS),
      nameObject('ltm/snatpool', 'snat-HOSTNAME'),
      nameObject('ltm/rule', 'snat'),
    ],
    simulatorGap: 'The simulator does not parse iRules.',
    prepare: createOverlay,
    async test({ partition, target }) {
      // A SNAT pool implicitly creates a translation address for each member.
      partition.track('ltm/snat-translation', SNAT_ADDRESS);
      const members = [pathInPartition(SNAT_ADDRESS)];
      await partition.create('ltm/snatpool', `snat-${target.hostname}`, { members });

      const poolPath = pathInPartition('snat-$static::tcl_platform(machine)');
      const apiAnonymous = `when CLIENT_ACCEPTED { snatpool ${poolPath} }`;
      await partition.create('ltm/rule', 'snat', { apiAnonymous });
      return confirmed();
    },
  },
];
