/** Describes when another cluster looks like the site's cluster after its nodes were replaced, and the other way round. */
import { getPodSubnet } from '../world/addresses.ts';
import type { View } from '../world/lease-source.ts';
import type { Unit } from '../world/unit.ts';
import type { World } from '../world/world.ts';
import type { Actor } from './actor.ts';
import { compareRoutes } from './drift.ts';

/** Pods that have failed their monitors for this long are not restarting. */
const LONGEST_RESTART_MS = 300_000;

/**
 * Returns whether a view shows a twin: another cluster that lists a member of the site's pool by address and port, and whose ID reveals
 * nothing. While the members are down, every read shows the same as after the site's own nodes were replaced.
 */
export function isTwin(world: World, unit: Unit, view: View): boolean {
  const { workload } = world;
  if (view.source !== 'other-cluster' || world.showsUnexpectedId(view)) return false;
  if (hasTakenOverNodeAddress(world, unit, view)) return true;
  if (workload.getPodPort('other-cluster') !== workload.getPodPort('truth')) return false;
  return (view.records ?? [])
    .flatMap(({ subnets }) => subnets.flatMap((subnet) => workload.listPods(subnet, view.source)))
    .some((pod) => unit.monitors.members.has(pod));
}

/** A node that serves its cluster's pool from the address of a dead node of the site looks like the one node that was not replaced. */
function hasTakenOverNodeAddress({ cluster }: World, unit: Unit, { records }: View): boolean {
  const servedSubnets = listSubnetsServingOtherCluster(unit);
  return (records ?? [])
    .filter(({ address }) => cluster.machines.some(({ record }) => record.address === address))
    .some(({ subnets }) => subnets.some((subnet) => servedSubnets.includes(subnet)));
}

/**
 * Returns whether the other cluster's members are up in a subnet, or behind some of the many routes that contradict the site's cluster.
 * The two clusters have then changed places. The write that caused this is checked separately.
 */
export function servesOtherCluster(world: World, unit: Unit, subnet: string): boolean {
  const servedSubnets = world.units.flatMap(listSubnetsServingOtherCluster);
  if (servedSubnets.includes(subnet)) return true;
  const { confirmed, contradicted } = compareRoutes(unit.entries, world.cluster.records, subnet);
  return (
    contradicted.length > confirmed.length &&
    contradicted.some((other) => servedSubnets.includes(other))
  );
}

export function listSubnetsServingOtherCluster({ otherClusterMonitors }: Unit): string[] {
  return [...otherClusterMonitors.members.values()]
    .filter(({ state }) => state === 'up')
    .map(({ address }) => getPodSubnet(address));
}

/**
 * Returns whether the routes may serve another cluster whose pods are restarting. That is so if they lead to members that are not the
 * cluster's pods and were not seen to be down for long, and no more than one node, without a working pod, agrees with the routes.
 *
 * @param reactionMs the time that a repair may take once a restart is ruled out
 */
export function mayServeRestartingCluster(
  world: World,
  unit: Unit,
  watch: Actor,
  subnet: string,
  reactionMs: number,
): boolean {
  const { records } = world.cluster;
  const { confirmed, contradicted } = compareRoutes(unit.entries, records, subnet);
  const hasWorkingPod = unit.monitors.members
    .values()
    .some(({ address, state }) => state !== 'down' && confirmed.includes(getPodSubnet(address)));
  if (!world.canListEndpoints || confirmed.length > 1 || hasWorkingPod) return false;

  const observedSince = Math.max(watch.reloadedAt ?? watch.startedAt, unit.faultsEndAt);
  const foreignMembers = [
    ...(world.foreignServer?.isRetired ? [] : unit.foreignMonitors.members.values()),
    ...unit.otherClusterMonitors.members.values(),
  ];
  return foreignMembers.some(
    ({ address, since }) =>
      contradicted.includes(getPodSubnet(address)) &&
      world.now < Math.max(since, observedSince) + LONGEST_RESTART_MS + reactionMs,
  );
}
