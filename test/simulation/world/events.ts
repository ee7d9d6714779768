/** Carries out the events of a history that affect the world, as opposed to the actors. */

import {
  type NodeChange,
  type NodeEvent,
  pickItem,
  type RouteEdit,
  type StoreEvent,
  type UnitEvent,
} from '../histories/history.ts';
import type { Machine } from './cluster.ts';
import { EtcdKeys } from './etcd-keys.ts';
import { findEntry } from './forwarding.ts';
import { KubernetesApi } from './kubernetes-api.ts';
import { UNIT_REBOOT_DURATION_MS, type Unit } from './unit.ts';
import { formatManualRouteName, type World } from './world.ts';

/** No machine has this address. */
const UNUSED_ADDRESS = '10.1.10.3';

/** Requests fail for at most this long, even if fewer arrive than the event specifies. */
const REQUEST_FAULT_SECONDS = 45;

const RESTORE_OUTAGE_SECONDS = 3;

type RejoinEvent = Extract<NodeEvent, { type: 'node-rejoins' }>;

export function applyWorldEvent(world: World, event: NodeEvent | StoreEvent | UnitEvent): void {
  switch (event.type) {
    case 'store-gets-new-id':
    case 'store-fails':
    case 'store-serves-snapshot':
    case 'store-serves-other-cluster':
    case 'bigip-leases-are-deleted':
    case 'bigip-leases-are-taken':
    case 'watch-events-are-delayed':
      applyStoreEvent(world, event);
      break;
    case 'pair-fails-over':
      if (world.options.units !== 'standalone') for (const unit of world.units) unit.swapRoles();
      break;
    case 'node-joins':
      world.cluster.join();
      break;
    case 'node-rejoins':
      rejoinNode(world, event);
      break;
    case 'nodes-change':
      changeNodes(world, event);
      break;
    case 'power-cut-swaps-addresses':
      cutPower(world, world.beginFault(event.seconds));
      break;
    case 'pods-restart':
      restartPods(world, world.beginFault(event.seconds));
      break;
    default:
      if ('unit' in event) applyUnitEvent(world, pickItem(world.units, event.unit), event);
      else applyNodeEvent(world, event);
  }
}

function applyNodeEvent(
  world: World,
  event: Exclude<Extract<NodeEvent, { node: number }>, RejoinEvent>,
): void {
  const { cluster } = world;
  const machine = pickItem(cluster.machines, event.node);
  const actions: Record<typeof event.type, () => void> = {
    'node-leaves': () => cluster.leave(machine),
    'node-is-deleted': () => cluster.unregister(machine),
    'node-returns': () => cluster.bringBack(machine),
    'node-crashes': () => cluster.crash(machine),
    'node-reboots': () => cluster.reboot(machine),
    'node-changes-address': () => cluster.changeAddress(machine),
    'node-is-replaced': () => cluster.replace(machine),
    'subnet-moves': () => {
      const subnet = pickItem(cluster.subnets, 'subnet' in event ? event.subnet : 0);
      // flannel gives each node one subnet for life, so a subnet moves only to a new node.
      const host = cluster.findHost(subnet);
      if (world.options.leases === 'calico') cluster.moveSubnet(subnet, machine);
      else if (host) cluster.replace(host);
    },
  };
  actions[event.type]();
}

function rejoinNode(world: World, { node, keeps, seconds }: RejoinEvent): void {
  const { cluster, options } = world;
  const machine = pickItem(cluster.machines, node);
  // A lease in etcd has no node name, so a machine with a new name finds its lease again, as after any reboot.
  if (options.leases === 'etcd') cluster.reboot(machine);
  else cluster.rejoin(machine, keeps, world.beginFault(seconds));
}

function changeNodes(
  world: World,
  { change, count, secondsApart }: Extract<NodeEvent, { type: 'nodes-change' }>,
): void {
  const { cluster, clock } = world;
  const actions: Record<NodeChange, (machine: Machine) => void> = {
    replaced: (machine) => cluster.replace(machine),
    rebuilt: (machine) => {
      cluster.leave(machine);
      cluster.join();
    },
    renumbered: (machine) => cluster.changeAddress(machine),
    removed: (machine) => cluster.leave(machine),
  };
  for (const [index, machine] of cluster.runningMachines.slice(0, count).entries()) {
    const seconds = index * secondsApart;
    if (seconds === 0) actions[change](machine);
    else clock.startTimer(world.beginFault(seconds), () => actions[change](machine));
  }
}

function cutPower({ cluster, leaseSource }: World, durationMs: number): void {
  const [first, second] = cluster.runningMachines;
  if (first && second) cluster.swapAddresses(first, second, durationMs);
  leaseSource.fail(durationMs);
}

function restartPods({ workload, units, clock, now }: World, durationMs: number): void {
  const probeMembers = () => {
    for (const unit of units) unit.probeMembers();
  };
  workload.restartEndsAt = Math.max(workload.restartEndsAt, now + durationMs);
  probeMembers();
  clock.startTimer(durationMs, probeMembers);
}

function applyStoreEvent(world: World, event: StoreEvent): void {
  const { leaseSource, cluster } = world;
  const beginFault = (seconds?: number) =>
    seconds === undefined ? null : world.beginFault(seconds);
  switch (event.type) {
    case 'store-gets-new-id':
      leaseSource.renewClusterId();
      break;
    case 'store-fails':
      leaseSource.fail(world.beginFault(event.seconds));
      break;
    case 'store-serves-snapshot':
      if (event.beginsWithOutage) leaseSource.fail(world.beginFault(RESTORE_OUTAGE_SECONDS));
      leaseSource.serveSnapshot(event.changesAgo, beginFault(event.seconds));
      break;
    case 'store-serves-other-cluster': {
      const { sharedNode, seconds } = event;
      const record =
        sharedNode === undefined ? null : pickItem(cluster.machines, sharedNode).record;
      leaseSource.serveOtherCluster(record, beginFault(seconds));
      for (const unit of world.units) unit.probeMembers();
      break;
    }
    case 'bigip-leases-are-deleted':
      world.bigipLeaseDeletionCount++;
      world.store.deleteBigipLeases();
      break;
    case 'bigip-leases-are-taken':
      if (world.store instanceof EtcdKeys) world.store.giveBigipLeasesToNodes();
      break;
    case 'watch-events-are-delayed':
      if (world.store instanceof KubernetesApi)
        world.store.delayEvents(world.beginFault(event.seconds));
  }
}

function applyUnitEvent(
  world: World,
  unit: Unit,
  event: Extract<UnitEvent, { unit: number }>,
): void {
  switch (event.type) {
    case 'unit-reboots':
      world.beginFault(UNIT_REBOOT_DURATION_MS / 1000, unit);
      unit.reboot();
      if (unit.role === 'active') applyWorldEvent(world, { type: 'pair-fails-over' });
      break;
    case 'unit-reloads-config':
      unit.reloadConfig();
      break;
    case 'unit-is-replaced':
      unit.replaceDevice();
      break;
    case 'unit-is-away':
      unit.refuseConnections(world.beginFault(event.seconds, unit));
      break;
    case 'unit-is-slow':
      unit.slowDown(event.latencyMs, world.beginFault(event.seconds, unit));
      break;
    case 'pool-list-is-slow':
      unit.slowDownPoolList(event.latencyMs, world.beginFault(event.seconds, unit));
      break;
    case 'logins-are-refused':
      unit.refuseLogins(world.beginFault(event.seconds, unit));
      break;
    case 'rest-service-restarts':
      // A unit that responds with 503 is not away, so healing may not wait for the next poll.
      unit.restartRestService(world.beginFault(event.seconds));
      break;
    case 'requests-fail': {
      const absentUnit = event.failure === 'busy' ? undefined : unit;
      unit.failRequests(event, world.beginFault(REQUEST_FAULT_SECONDS, absentUnit));
      break;
    }
    case 'route-is-edited':
      editRoute(world, unit, pickItem(world.cluster.subnets, event.subnet), event.edit);
  }
}

function editRoute({ cluster, options }: World, unit: Unit, subnet: string, edit: RouteEdit): void {
  const route = findEntry(unit.entries, 'route', subnet);
  const [, partition, name] = route?.path.split('/') ?? [];
  if (edit === 'corrected' && route?.target === null) return;
  const identity = { partition, name, description: route?.description ?? '' };
  const manualName = formatManualRouteName(subnet);
  const hostAddress = cluster.findHost(subnet)?.record.address ?? UNUSED_ADDRESS;
  const hasTunnel = options.mode === 'vxlan';
  const editedRoutes = {
    deleted: null,
    redirected: route && {
      ...identity,
      gw: hasTunnel ? `10.244.${100 + unit.index}.250` : UNUSED_ADDRESS,
    },
    corrected: route && { ...identity, gw: hasTunnel ? route.target : hostAddress },
    blackholed: route && { ...identity, blackhole: true },
    // In VXLAN mode, these two routes bypass the tunnel.
    'pointed-at-node': route && { ...identity, gw: hostAddress },
    'pointed-at-unused-node-address': route && { ...identity, gw: UNUSED_ADDRESS },
    untagged: route && {
      ...identity,
      description: 'maintained by the network team',
      gw: hostAddress,
    },
    'made-manual': { name: manualName, gw: hostAddress },
    'made-manual-and-wrong': { name: manualName, gw: UNUSED_ADDRESS },
  };
  unit.setRoute(subnet, editedRoutes[edit] ?? null);
}
