/** Part of invariant 3: a saved plan asks only for its own changes, on the devices that it was made for. */
import { findEntry } from '../world/forwarding.ts';
import type { Unit } from '../world/unit.ts';
import type { World } from '../world/world.ts';
import type { Actor } from './actor.ts';
import { isOwned } from './drift.ts';
import { wasChangedByOthers } from './windows.ts';

export interface SavedPlan {
  readonly adopts: boolean;
  /** Describes each unit as it was when the plan was saved. It is empty if something changed while `diff` was reading. */
  readonly targets: readonly PlanTarget[];
}

interface PlanTarget {
  readonly unit: Unit;
  readonly generation: number;
  /** The leased subnets without a route, for each of which the plan creates one. */
  readonly unroutedSubnets: readonly string[];
}

/** @param isUndisturbed false if an event happened while `diff` was running */
export function describeSavedPlan(world: World, diff: Actor, isUndisturbed: boolean): SavedPlan {
  const [view, ...laterViews] = world.leaseSource.listViewsSince(diff.startedAt);
  const subnets = view?.records?.flatMap((record) => record.subnets) ?? [];
  const isSteady =
    isUndisturbed &&
    laterViews.length === 0 &&
    world.units.every((unit) => !wasChangedByOthers(unit, diff, diff.startedAt));
  const targets = world.units.map((unit) => ({
    unit,
    generation: unit.generation,
    unroutedSubnets: subnets.filter((subnet) => !findEntry(unit.entries, 'route', subnet)),
  }));
  return { adopts: diff.words.includes('--adopt'), targets: isSteady ? targets : [] };
}

/** Explains why `apply --plan` must write nothing in the current state, or returns null. */
export function findPlanObjection({ targets }: SavedPlan): string | null {
  for (const { unit, generation, unroutedSubnets } of targets) {
    if (unit.generation !== generation) return `another device has the URL of ${unit.name}`;
    const routes = unroutedSubnets.flatMap(
      (subnet) => findEntry(unit.entries, 'route', subnet) ?? [],
    );
    const manualRoute = routes.find((route) => !isOwned(route));
    if (manualRoute) return `someone has created ${manualRoute.id} on ${unit.name}`;
  }
  return null;
}
