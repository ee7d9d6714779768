// Follows docs/guides/nodes.md through each of its events, in each setup. Once all traffic flows, nothing may raise an alarm.
import { describe, expect, it } from 'vitest';
import { formatLeaseKey } from '../support/etcd/etcd-site.ts';
import { allocatePodCidrs } from '../support/kubernetes/controller-manager.ts';
import { FDB_RECORDS } from '../support/node-events/bigip-tables.ts';
import {
  type Setup,
  type SimulatedCluster,
  TUNNEL_SELF_IP,
} from '../support/node-events/cluster.ts';
import {
  buildNode,
  createMachine,
  formatSubnetOf,
  type Machine,
} from '../support/node-events/machine.ts';
import {
  listCriticalAlerts,
  listCriticalAlertsForMetrics,
  readPoolsTwice,
  runDoctor,
  useSimulatedClusters,
  type Watch,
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
const SECOND_NIC_IP = '10.2.20.153';

interface Scene {
  readonly cluster: SimulatedCluster;
  /** The third node, which has pods before the event. */
  readonly node: Machine;
  readonly watch: Watch;
}

interface NodeEvent {
  readonly title: string;
  readonly appliesTo?: (setup: Setup) => boolean;
  /** Lets the event happen, and takes the steps of the guide. */
  happen(scene: Scene): Promise<void>;
}

const hasLeasesInEtcd = ({ leases }: Setup) => leases === 'etcd';
const hasNoCis = ({ mode }: Setup) => mode !== 'a tunnel with CIS';
/** With leases in etcd, flanneld does not write the annotations that CIS reads. */
const needsAnnotating = (setup: Setup) => !hasNoCis(setup) && hasLeasesInEtcd(setup);
const hasBigipNode = ({ mode, leases }: Setup) =>
  mode !== 'static routes' && leases === 'Kubernetes';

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

/** Starts flanneld, the kubelet and the pods of a machine that has no node units. */
async function startWithoutUnits({ cluster }: Scene, machine: Machine): Promise<void> {
  await cluster.startFlanneld(machine);
  cluster.putNode(machine);
  cluster.startPods(machine);
}

/** Restarts flanneld and the kubelet without the node units, and takes the steps of "A node's MAC has changed". */
async function restartWithoutUnits(scene: Scene, changes: Partial<Machine>): Promise<void> {
  const { cluster, node } = scene;
  await startWithoutUnits(scene, Object.assign(node, changes));
  await updatePaths(scene);
  if (!cluster.usesCis) return;
  if (hasLeasesInEtcd(cluster.setup)) await cluster.run('apply', '--only', 'nodes', '--yes');
  cluster.restartCis();
}

/** Adds keys to the site file's section `kubernetes`, and lets `watch` reload the file. */
async function editSiteFile({ cluster, watch }: Scene, keys: object): Promise<void> {
  cluster.writeSiteFile({ kubeconfig: cluster.server.kubeconfig('admin'), ...keys });
  watch.sendSignal('SIGHUP');
  await watch.untilLogged('Reloading');
}

/** Gives flanneld a new address while the kubelet keeps reporting `internalIP`, and takes the steps of "Clones and new addresses". */
async function renumberOnlyFlanneld(scene: Scene, internalIP: string): Promise<void> {
  const { cluster, node } = scene;
  const oldSubnet = formatSubnetOf(node);
  const isInEtcd = hasLeasesInEtcd(cluster.setup);
  cluster.putNode(node, { internalIP });

  Object.assign(node, { ip: NEW_IP, mac: NEW_MAC, subnet: isInEtcd ? 88 : node.subnet });
  await cluster.startFlanneld(node);
  // With leases in etcd, the annotate unit only logs `node-ambiguous` until the old lease is gone.
  cluster.putNode(node, { internalIP });
  cluster.startPods(node);

  if (isInEtcd) await cluster.run('remove', oldSubnet, '--force', '--confirm', 'prod');
  if (needsAnnotating(cluster.setup)) cluster.putNode(node, { internalIP, isAnnotated: true });
  else if (isInEtcd) await editSiteFile(scene, { nodes: { [node.name]: NEW_IP } });
  await updatePaths(scene);
  if (cluster.usesCis) cluster.restartCis();
}

function removeFromCluster({ cluster, node }: Scene): void {
  cluster.shutDown(node);
  cluster.deleteNode(node.name);
}

async function retire(scene: Scene): Promise<void> {
  removeFromCluster(scene);
  await updatePaths(scene);
}

function waitForTraffic({ cluster, watch }: Pick<Scene, 'cluster' | 'watch'>): Promise<boolean> {
  return watch.until('traffic to all pods', () => {
    cluster.settle();
    return cluster.listUnreachablePods().length === 0;
  });
}

/** Lists the BIG-IP's route, ARP entry and FDB record for the third node. */
function listEntriesOfNode({ cluster: { device }, node }: Scene): object[] {
  return [
    ...device.list('net/route').filter(({ network }) => network === formatSubnetOf(node)),
    ...device.list('net/arp').filter(({ macAddress }) => macAddress === node.mac),
    ...device.list(FDB_RECORDS).filter(({ name }) => name === node.mac),
  ];
}

/** Retires the third node, and checks that `watch` deletes none of its entries within two intervals. */
async function retireWithoutPruning(scene: Scene): Promise<void> {
  const entries = listEntriesOfNode(scene);
  removeFromCluster(scene);
  await readPoolsTwice(scene.watch);
  expect(listEntriesOfNode(scene)).toEqual(entries);
}

/** In these events, the operator takes the steps, and `watch` only monitors. */
const MANUAL_EVENTS: readonly NodeEvent[] = [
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
    title: 'a node joins, and gets pods before its annotations',
    appliesTo: needsAnnotating,
    async happen(scene) {
      await startWithoutUnits(scene, createMachine(154, 88));
      await scene.cluster.run('apply', '--only', 'nodes', '--yes');
      scene.cluster.restartCis();
    },
  },
  {
    title: 'a master without flanneld joins, and the site file ignores it',
    async happen(scene) {
      await editSiteFile(scene, { ignoreNodes: 'role=master' });
      const { metadata, ...master } = buildNode(createMachine(150, 88), false, {});
      const labels = { ...metadata.labels, role: 'master' };
      scene.cluster.server.store.create({ ...master, metadata: { ...metadata, labels } });
    },
  },
  {
    title: "a clone joins with the original's MAC, and then gets its own",
    async happen(scene) {
      const { cluster, node } = scene;
      const clone = { ...createMachine(154, 88), mac: node.mac };
      await cluster.boot(clone);
      await cluster.boot(Object.assign(clone, { mac: NEW_MAC }));
      await cluster.startFlanneld(node);
      await updatePaths(scene);
      cluster.startPods(clone);
      if (cluster.usesCis) cluster.restartCis();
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
    title: 'a node with two NICs is renumbered on the NIC that only flanneld uses',
    happen: (scene) => renumberOnlyFlanneld(scene, SECOND_NIC_IP),
  },
  {
    title: 'a node is renumbered, and the old address stays on the interface',
    happen(scene) {
      scene.node.oldIP = scene.node.ip;
      return renumberOnlyFlanneld(scene, scene.node.oldIP);
    },
  },
  {
    title: "a clone's kubelet has taken the original's Node, and the clone is stopped",
    appliesTo: needsAnnotating,
    async happen({ cluster, node }) {
      const clone = { ...createMachine(154, 88), name: node.name };
      await cluster.boot(clone);
      cluster.shutDown(clone);
      await cluster.boot(node);
      cluster.restartCis();
    },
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
    appliesTo: hasBigipNode,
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

/** In these events, the guide leaves the work to `watch`, so no row runs `apply`. */
const WATCHED_EVENTS: readonly NodeEvent[] = [
  {
    title: 'a node joins, and gets pods',
    appliesTo: (setup) => hasNoCis(setup) || needsAnnotating(setup),
    happen: (scene) => startWithoutUnits(scene, createMachine(154, 88)),
  },
  {
    title: 'a node reboots, and gets a new MAC',
    appliesTo: (setup) => setup.mode === 'a tunnel without CIS' || needsAnnotating(setup),
    async happen(scene) {
      const { cluster, node, watch } = scene;
      cluster.shutDown(node);
      await startWithoutUnits(scene, Object.assign(node, { mac: NEW_MAC }));
      if (!cluster.usesCis) return;
      await watch.untilMetric('nodes_annotated_total 1');
      cluster.restartCis();
    },
  },
  {
    title: 'a node reboots, and flanneld replaces its lease with one for another subnet',
    appliesTo: (setup) => hasNoCis(setup) && hasLeasesInEtcd(setup),
    async happen(scene) {
      const { cluster, node } = scene;
      cluster.shutDown(node);
      await cluster.etcd.remove(formatLeaseKey(node.subnet));
      await startWithoutUnits(scene, Object.assign(node, { subnet: 88, mac: NEW_MAC }));
    },
  },
  {
    title: 'a node is renumbered, and keeps its subnet and its MAC',
    appliesTo: hasNoCis,
    happen: (scene) => startWithoutUnits(scene, Object.assign(scene.node, { ip: NEW_IP })),
  },
  {
    title: 'a node is renumbered, and gets a second lease with the same MAC',
    appliesTo: (setup) => hasNoCis(setup) && hasLeasesInEtcd(setup),
    happen: (scene) =>
      startWithoutUnits(scene, Object.assign(scene.node, { ip: NEW_IP, subnet: 88 })),
  },
  {
    title: 'a node is retired, and its entries stay on the BIG-IP',
    appliesTo: hasNoCis,
    happen: retireWithoutPruning,
  },
  {
    title: "the BIG-IP's Node is deleted",
    appliesTo: hasBigipNode,
    happen: async ({ cluster }) => cluster.deleteNode('bigip-1'),
  },
];

/** In these events, `watch` runs with `--prune-after`. */
const PRUNED_EVENTS: readonly NodeEvent[] = [
  {
    title: 'a node is retired, and its entries stay because its lease remains',
    appliesTo: (setup) => hasNoCis(setup) && hasLeasesInEtcd(setup),
    happen: retireWithoutPruning,
  },
  {
    title: 'a node is retired, its lease is gone, and its entries are pruned',
    appliesTo: hasNoCis,
    async happen(scene) {
      const { cluster, node, watch } = scene;
      removeFromCluster(scene);
      if (hasLeasesInEtcd(cluster.setup)) await cluster.etcd.remove(formatLeaseKey(node.subnet));
      await watch.untilMetric('stale_routes{bigip="bigip-1"} 1');
      await readPoolsTwice(watch);
      await watch.until('the pruning', () => listEntriesOfNode(scene).length === 0);
    },
  },
];

const WATCHES = [
  { command: 'watch --dry-run', flags: ['--dry-run'], events: MANUAL_EVENTS },
  { command: 'watch', flags: [], events: WATCHED_EVENTS },
  { command: 'watch --prune-after', flags: ['--prune-after=10m'], events: PRUNED_EVENTS },
];

describe.each(SETUPS)('with $mode and leases in $leases', (setup) => {
  const cases = WATCHES.flatMap(({ command, flags, events }) =>
    events
      .filter(({ appliesTo }) => appliesTo?.(setup) ?? true)
      .map(({ title, happen }) => [command, title, flags, happen] as const),
  );

  it.each(cases)('and %s, nothing raises an alarm after %s', async (_, __, flags, happen) => {
    const node = createMachine(153, 77);
    const cluster = await startCluster(setup, { extraMachines: [node] });
    const watch = await startWatch(cluster, ...flags);
    await waitForPoolRead(watch);

    await happen({ cluster, node, watch });
    await waitForTraffic({ cluster, watch });

    await readPoolsTwice(watch);
    const { code, failures } = await runDoctor(cluster);
    const alerts = await listCriticalAlerts(watch);
    expect({ code, failures, alerts }).toEqual({ code: 0, failures: [], alerts: [] });
    expect(cluster.listUnreachablePods()).toEqual([]);
  });
});

// Without `management`, `watch` reads no pools, so these events do not fit the table above.
describe.each(SETUPS.filter(hasBigipNode))('with $mode and no management', (setup) => {
  function declareSelfIP(cluster: SimulatedCluster, selfIP: string | undefined): void {
    const kubeconfig = cluster.server.kubeconfig('admin');
    const vtepMAC = cluster.device.macOf('/Common/fl-tunnel');
    cluster.writeSiteFile(
      { kubeconfig },
      { management: undefined, subnet: undefined, vtepMAC, selfIP },
    );
  }

  async function startWatchWithSelfIpError(cluster: SimulatedCluster, ...flags: string[]) {
    const watch = await startWatch(cluster, ...flags);
    await watch.untilLogged('self-ip-undeclared');
    await watch.untilMetric('ready 0');
    const { failures } = await runDoctor(cluster);
    expect(failures).toContainEqual(expect.stringContaining('is outside the podCIDR'));
    return watch;
  }

  async function expectNoAlarm(cluster: SimulatedCluster, watch: Watch): Promise<void> {
    await waitForTraffic({ cluster, watch });
    await watch.untilMetric('ready 1');
    const { code, failures } = await runDoctor(cluster);
    const alerts = listCriticalAlertsForMetrics(await watch.fetchMetrics());
    expect({ code, failures, alerts }).toEqual({ code: 0, failures: [], alerts: [] });
  }

  it.each(['apply', 'watch'])(
    "nothing raises an alarm after the BIG-IP's Node has returned with another subnet, and %s recreates it",
    async (command) => {
      const cluster = await startCluster(setup);
      allocatePodCidrs(cluster.server.store, '10.244.99.0/24');
      declareSelfIP(cluster, undefined);
      cluster.deleteNode('bigip-1');
      await cluster.run('apply', '--yes');
      expect(cluster.listUnreachablePods()).not.toEqual([]);

      declareSelfIP(cluster, TUNNEL_SELF_IP);
      const flags = command === 'apply' ? ['--dry-run'] : [];
      const watch = await startWatchWithSelfIpError(cluster, ...flags);
      cluster.deleteNode('bigip-1');
      if (command === 'apply') await cluster.run('apply', '--yes');

      await expectNoAlarm(cluster, watch);
    },
  );

  it("nothing raises an alarm after selfIP is set to the tunnel's address in the podCIDR", async () => {
    const cluster = await startCluster(setup);
    declareSelfIP(cluster, '10.244.99.1');
    const watch = await startWatchWithSelfIpError(cluster);

    declareSelfIP(cluster, TUNNEL_SELF_IP);

    await expectNoAlarm(cluster, watch);
  });
});
