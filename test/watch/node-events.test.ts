// Follows docs/guides/nodes.md through each of its events, in each setup. Once all traffic flows, nothing may raise an alarm.
import { describe, expect, it } from 'vitest';
import { formatLeaseKey } from '../support/etcd/etcd-site.ts';
import type { Setup, SimulatedCluster } from '../support/node-events/cluster.ts';
import { createMachine, formatSubnetOf, type Machine } from '../support/node-events/machine.ts';
import {
  listCriticalAlerts,
  readPoolsTwice,
  runDoctor,
  useSimulatedClusters,
  waitForPoolRead,
} from '../support/node-events/use-clusters.ts';

const { startCluster, startWatch } = useSimulatedClusters();

const MODES = ['a tunnel with CIS', 'a tunnel without CIS', 'static routes'] as const;
const SETUPS = MODES.flatMap((mode): Setup[] => [
  { mode, leases: 'etcd' },
  { mode, leases: 'Kubernetes' },
]);

const NEW_IP = '10.1.10.163';
const NEW_MAC = '5a:7d:2e:91:ff:01';

interface Scene {
  readonly cluster: SimulatedCluster;
  /** The third node, which has pods before the event. */
  readonly node: Machine;
}

interface NodeEvent {
  readonly title: string;
  readonly appliesTo?: (setup: Setup) => boolean;
  /** Lets the event happen, and takes the steps of the guide. */
  happen(scene: Scene): Promise<void>;
}

const hasLeasesInEtcd = ({ leases }: Setup) => leases === 'etcd';

/** The guide needs no `apply` where CIS writes the tunnel's entries. */
async function updatePaths({ cluster }: Scene): Promise<void> {
  if (!cluster.usesCis) await cluster.run('apply', '--yes');
}

async function join(scene: Scene, machine: Machine): Promise<void> {
  await scene.cluster.boot(machine);
  await updatePaths(scene);
}

async function reboot(scene: Scene, changes: Partial<Machine>): Promise<void> {
  const { cluster, node } = scene;
  cluster.shutDown(node);
  await join(scene, Object.assign(node, changes));
  cluster.startPods(node);
}

/** Restarts flanneld and the kubelet without the node units, and takes the steps of "A node's MAC has changed". */
async function restartWithoutUnits(scene: Scene, changes: Partial<Machine>): Promise<void> {
  const { cluster, node } = scene;
  await cluster.startFlanneld(Object.assign(node, changes));
  cluster.putNode(node);
  cluster.startPods(node);
  await updatePaths(scene);
  if (!cluster.usesCis) return;
  if (hasLeasesInEtcd(cluster.setup)) await cluster.run('apply', '--only', 'nodes', '--yes');
  cluster.restartCis();
}

async function retire(scene: Scene): Promise<void> {
  scene.cluster.shutDown(scene.node);
  scene.cluster.deleteNode(scene.node.name);
  await updatePaths(scene);
}

const EVENTS: readonly NodeEvent[] = [
  {
    title: 'a node joins, and has no pod yet',
    happen: (scene) => join(scene, createMachine(154, 88)),
  },
  {
    title: 'a node or a clone with its own addresses joins, and gets pods',
    async happen(scene) {
      const machine = createMachine(154, 88);
      await join(scene, machine);
      scene.cluster.startPods(machine);
    },
  },
  {
    title: 'a node is drained and turned off',
    happen: async ({ cluster, node }) => cluster.shutDown(node),
  },
  {
    title: 'a drained node stays off until its lease expires',
    appliesTo: hasLeasesInEtcd,
    async happen({ cluster, node }) {
      cluster.shutDown(node);
      await cluster.etcd.remove(formatLeaseKey(node.subnet));
    },
  },
  { title: 'a node reboots, and keeps its MAC', happen: (scene) => reboot(scene, {}) },
  {
    title: 'a node reboots, and gets a new MAC',
    happen: (scene) => restartWithoutUnits(scene, { mac: NEW_MAC }),
  },
  {
    title: 'a node reboots, and flanneld replaces its lease with one for another subnet',
    appliesTo: hasLeasesInEtcd,
    async happen(scene) {
      await scene.cluster.etcd.remove(formatLeaseKey(scene.node.subnet));
      await reboot(scene, { subnet: 88 });
    },
  },
  {
    title: 'a node is renumbered, and keeps its subnet and its MAC',
    happen: (scene) => restartWithoutUnits(scene, { ip: NEW_IP }),
  },
  {
    title: 'a node is renumbered, and the node units give it a new MAC',
    happen: (scene) => reboot(scene, { ip: NEW_IP, mac: NEW_MAC }),
  },
  {
    title: 'a node is renumbered, and gets a second lease with a new MAC',
    appliesTo: hasLeasesInEtcd,
    happen: (scene) => reboot(scene, { ip: NEW_IP, mac: NEW_MAC, subnet: 88 }),
  },
  {
    title: 'a node is renumbered, and gets a second lease with the same MAC',
    appliesTo: hasLeasesInEtcd,
    happen: (scene) => restartWithoutUnits(scene, { ip: NEW_IP, subnet: 88 }),
  },
  {
    title: 'a machine rejoins under a new name, and its old Node is deleted',
    async happen(scene) {
      const { cluster, node } = scene;
      const oldName = node.name;
      cluster.shutDown(node);
      await cluster.boot(Object.assign(node, { name: 'node-new' }));
      cluster.deleteNode(oldName);
      await updatePaths(scene);
      cluster.startPods(node);
    },
  },
  { title: 'a node is retired', happen: retire },
  {
    title: 'a node with a reserved subnet is retired',
    appliesTo: hasLeasesInEtcd,
    async happen(scene) {
      await scene.cluster.startFlanneld(scene.node, { isReserved: true });
      await retire(scene);
    },
  },
  {
    title: 'a node is retired, and its lease is deleted',
    appliesTo: hasLeasesInEtcd,
    async happen(scene) {
      await retire(scene);
      await scene.cluster.run('remove', formatSubnetOf(scene.node), '--force', '--confirm', 'prod');
      await updatePaths(scene);
    },
  },
  {
    title: "the BIG-IP's Node is deleted",
    appliesTo: ({ mode, leases }) => mode !== 'static routes' && leases === 'Kubernetes',
    async happen({ cluster }) {
      cluster.deleteNode('bigip-1');
      await cluster.run('apply', '--yes');
    },
  },
  {
    title: 'a host starts flanneld without a Node',
    appliesTo: hasLeasesInEtcd,
    happen: ({ cluster }) => cluster.startFlanneld(createMachine(160, 88)),
  },
  {
    title: "a host outside the BIG-IP's networks starts flanneld without a Node",
    appliesTo: hasLeasesInEtcd,
    happen: ({ cluster }) => cluster.startFlanneld({ ...createMachine(160, 88), ip: '10.9.0.160' }),
  },
];

describe.each(SETUPS)('with $mode and leases in $leases', (setup) => {
  const events = EVENTS.filter(({ appliesTo }) => appliesTo?.(setup) ?? true);
  const cases = events.map(({ title, happen }) => [title, happen] as const);

  it.each(cases)('nothing raises an alarm after %s', async (_, happen) => {
    const node = createMachine(153, 77);
    const cluster = await startCluster(setup, { extraMachines: [node] });
    const watch = await startWatch(cluster, '--dry-run');
    await waitForPoolRead(watch);

    await happen({ cluster, node });
    cluster.settle();
    expect(cluster.listUnreachablePods()).toEqual([]);

    await readPoolsTwice(watch);
    const { code, failures } = await runDoctor(cluster);
    const alerts = await listCriticalAlerts(watch);
    expect({ code, failures, alerts }).toEqual({ code: 0, failures: [], alerts: [] });
  });
});
