import type { Flows, LabBase } from './base.ts';
import type { EtcdLab } from './lab.ts';
import { type PacketCounts, startPinging } from './ping.ts';
import { runInNamespaceOrThrow } from './shell.ts';
import { REQUEST_TIMEOUT_FLAG } from './time-limits.ts';
import { BIGIP_NAMESPACE } from './vtep.ts';

/**
 * A routine event in the life of a node, such as a reboot. If the BIG-IP has a route for each node,
 * no event requires manual action.
 */
export interface LabEvent<L extends LabBase = LabBase> {
  readonly name: string;
  readonly what: string;
  /** The flows that are expected to stop working. */
  readonly breaks: readonly (keyof Flows)[];
  /** Sets up the state that precedes the event. */
  before?(lab: L): Promise<void>;
  happen(lab: L): Promise<void>;
}

/** Stops flanneld on the second node and deletes its lease, as if the lease had expired. */
async function expireSecondLease({ nodes: [, second], etcd }: EtcdLab): Promise<void> {
  await second.stop();
  await etcd.remove(`subnets/${second.leaseKey}`);
}

/** Deletes the BIG-IP's route to the second node, which must already have left the cluster. */
export async function deleteRouteToSecondNode(lab: LabBase): Promise<void> {
  // `apply` keeps a route while pool members behind it are up, as they are after an earlier event.
  lab.device.put('ltm/pool', { name: 'web', partition: 'Common', members: [] });
  const { stdout, stderr } = await lab.runRemediation('flannel-bigip apply');

  const subnet = `${lab.nodes[1].spec.subnet}/24`;
  if (lab.device.list('net/route').some(({ network }) => network === subnet)) {
    throw new Error(`apply did not delete the route to ${subnet}:\n${stdout}${stderr}`);
  }
}

export const ETCD_EVENTS: readonly LabEvent<EtcdLab>[] = [
  {
    name: 'node-rebooted',
    what: 'a node reboots, and its flannel.1 has another MAC than before',
    breaks: [],
    happen: (lab) => lab.node.boot('5a:7d:2e:91:0c:99'),
  },
  {
    name: 'node-joined',
    what: 'a node joins, for which the BIG-IP has no route yet',
    breaks: [],
    async before(lab) {
      await expireSecondLease(lab);
      await deleteRouteToSecondNode(lab);
    },
    happen: ({ nodes: [, second] }) => second.start(),
  },
  {
    name: 'node-left',
    what: 'a node is switched off, and its lease expires',
    breaks: ['bigIpToOtherPod', 'podToPod'],
    async happen(lab) {
      await expireSecondLease(lab);
      await runInNamespaceOrThrow(lab.nodes[1].spec.name, 'ip link set eth0 down');
    },
  },
  {
    name: 'flanneld-dead',
    what: 'the flanneld of a node is dead for longer than its lease lasts',
    // The other nodes delete their routes to this node, but the BIG-IP keeps its route.
    breaks: ['podToPod'],
    happen: expireSecondLease,
  },
];

/** How long `watch` may take to restore traffic. Only a failed recovery takes this long. */
const RECOVERY_TIMEOUT_MS = 45_000;

/** The packet counts of one ping that ran during an event. */
interface Traffic extends PacketCounts {
  readonly path: string;
}

/** The effect of an event on traffic and on the BIG-IP's routes. */
export interface EventOutcome {
  readonly traffic: readonly Traffic[];
  /** The flows after the event. */
  readonly flows: Flows;
  /** The destinations of the BIG-IP's routes. */
  readonly routes: readonly string[];
}

/**
 * Triggers an event and starts a new pod, while `watch` and several pings are running. Nothing else
 * intervenes, so the result shows what recovers automatically.
 */
export async function observeEvent(lab: LabBase, event: LabEvent): Promise<EventOutcome> {
  await event.before?.(lab);
  const stopWatch = await lab.startWatch();
  const [first, second] = lab.nodes;
  const runningPings = await Promise.all([
    startPings(`BIG-IP to the pod of ${first.spec.name}`, BIGIP_NAMESPACE, first.podIP),
    startPings(`BIG-IP to the pod of ${second.spec.name}`, BIGIP_NAMESPACE, second.podIP),
    startPings(`pod of ${second.spec.name} to the BIG-IP`, second.podNamespace, lab.selfIP),
  ]);

  await event.happen(lab);
  await first.addPod();
  const newIP = first.newPod?.ip ?? '';
  runningPings.push(
    await startPings(`BIG-IP to a new pod of ${first.spec.name}`, BIGIP_NAMESPACE, newIP),
  );

  const flows = await waitForRecovery(lab, event);
  const traffic = await Promise.all(runningPings.map((stopPings) => stopPings()));
  await stopWatch();
  // `watch` may have written to the BIG-IP or the leases after the flows were tested.
  await lab.settle();
  const routes = lab.device.list('net/route').map(({ network }) => String(network));
  return { traffic, flows, routes: routes.sort() };
}

/** Waits until `watch` has handled an event. Returns the last flows, also after a timeout. */
async function waitForRecovery(lab: LabBase, { breaks }: LabEvent): Promise<Flows> {
  const areAsExpected = (flows: Flows) =>
    Object.entries(flows).every(([name, works]) => works !== breaks.includes(name as never));
  // Traffic can recover before the last write of `watch`. A node that is gone leaves drift behind.
  const hasFinishedWriting = async () =>
    breaks.length > 0 ||
    (await lab.runOnNode(lab.node, `flannel-bigip diff ${REQUEST_TIMEOUT_FLAG}`)).code === 0;

  const deadline = Date.now() + RECOVERY_TIMEOUT_MS;
  while (true) {
    await lab.settle();
    const flows = await lab.testFlows();
    if (Date.now() > deadline) return flows;
    if (areAsExpected(flows) && (await hasFinishedWriting())) return flows;
  }
}

/** Starts continuous pings. The returned function stops them and returns the counts. */
async function startPings(path: string, from: string, to: string): Promise<() => Promise<Traffic>> {
  const stopPinging = await startPinging({ from, to });
  return async () => ({ path, ...(await stopPinging()) });
}
