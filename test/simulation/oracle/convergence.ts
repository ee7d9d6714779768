/** Invariant 4: once events stop, `watch` converges within a bounded time, or reports exactly what it withholds. */
import { listPodAddresses } from '../world/cluster.ts';
import { findEntry, findNextHop, hasTunnel, leadsToNode } from '../world/forwarding.ts';
import type { Unit } from '../world/unit.ts';
import type { World } from '../world/world.ts';
import type { Actor, Withheld } from './actor.ts';
import { findLease, isOwned, listStaleRoutes } from './drift.ts';
import { isRiskReal, listWithheldSubnets } from './risks.ts';

export const PRUNE_AFTER_MS = 20_000;

/** Up to a minute each passes before the next poll, before a move between Ready Nodes is trusted, and before the next save. */
export const CONVERGENCE_LIMIT_MS = 240_000;

/** An undisturbed `watch` writes a route within this time after its node has appeared, or its members have gone down. */
export const REACTION_LIMIT_MS = 10_000;

/** A withheld change is observed for this long, which exceeds the time after which `watch` trusts a listed move. */
const WITHHOLDING_OBSERVATION_MS = 90_000;

/** `watch` stops restoring the lease of a BIG-IP that is deleted this often. */
const MAX_LEASE_RESTORES = 3;

export class ConvergenceCheck {
  readonly #withheld: readonly Withheld[];

  /** @param canBackUp false if the backup folder of `watch` is unwritable, which rules out pruning */
  constructor(
    private readonly world: World,
    private readonly watch: Actor,
    private readonly canBackUp: boolean,
  ) {
    this.#withheld = watch.conditions.flatMap(({ withheld }) => withheld ?? []);
  }

  /** Describes the first way in which `watch` has not converged, or returns null. */
  findProblem(): string | null {
    const { units, cluster } = this.world;
    const problems = [
      ...units.flatMap((unit) => cluster.subnets.map((subnet) => this.checkSubnet(unit, subnet))),
      ...units.map((unit) => this.#checkPruning(unit)),
      ...this.#withheld.map((withheld) => this.#checkReport(withheld)),
      this.#checkBigipLeases(),
      this.#checkReadiness(),
    ];
    return problems.find((problem) => problem !== null) ?? null;
  }

  /** @param waitedMs the time since the last event or fault */
  isAtRest(waitedMs: number): boolean {
    const mayWriteLater = this.#withheld.length > 0 && waitedMs < WITHHOLDING_OBSERVATION_MS;
    return this.watch.firstReadAt !== null && !mayWriteLater && this.findProblem() === null;
  }

  /** Describes a leased subnet that a unit does not forward to its node although nothing stands in the way, or returns null. */
  checkSubnet(unit: Unit, subnet: string): string | null {
    if (
      this.#isForwarded(unit, subnet) ||
      this.#needsApply(unit, subnet) ||
      this.#isWithheld(unit, subnet)
    )
      return null;
    return `watch neither wrote the route to ${subnet} on ${unit.name} nor reported it as withheld.`;
  }

  /** Like `checkSubnet`, for a subnet that must not be withheld. */
  checkForwarding(unit: Unit, subnet: string): string | null {
    return this.#isForwarded(unit, subnet)
      ? null
      : `watch did not write the route to ${subnet} on ${unit.name}.`;
  }

  /** Returns a subnet that is withheld only because its members are up. */
  findSubnetAwaitingMonitors(): string | undefined {
    const hasOtherRisks = this.#withheld.some(({ risk }) => risk !== 'members-redirected');
    return hasOtherRisks ? undefined : this.#withheld.flatMap(listWithheldSubnets)[0];
  }

  #isForwarded(unit: Unit, subnet: string): boolean {
    const lease = findLease(this.world.leaseSource.records ?? [], subnet);
    return (
      !lease ||
      listPodAddresses(subnet).every((pod) => leadsToNode(findNextHop(unit.entries, pod), lease))
    );
  }

  /** `watch` never creates a tunnel, and never replaces the route of another owner. */
  #needsApply(unit: Unit, subnet: string): boolean {
    const route = findEntry(unit.entries, 'route', subnet);
    return this.#lacksTunnel(unit) || (route !== undefined && !isOwned(route));
  }

  #lacksTunnel(unit: Unit): boolean {
    return this.world.options.mode === 'vxlan' && !hasTunnel(unit.entries);
  }

  #isWithheld(unit: Unit, subnet: string): boolean {
    return this.#withheld.some((withheld) => {
      const isNamed =
        withheld.objects.length === 0 || listWithheldSubnets(withheld).includes(subnet);
      const isThisPair = [unit.name, unit.peer?.name].includes(withheld.place);
      return isNamed && isThisPair && isRiskReal(this.world, this.watch, withheld.risk, subnet);
    });
  }

  #checkPruning(unit: Unit): string | null {
    const records = this.world.leaseSource.records ?? [];
    if (!this.watch.prunes || !this.canBackUp || records.length === 0 || this.#lacksTunnel(unit))
      return null;
    const route = listStaleRoutes(unit.entries, records).find(
      ({ match }) => !this.#isWithheld(unit, match),
    );
    return route
      ? `watch neither pruned ${route.id} on ${unit.name} nor reported it as withheld.`
      : null;
  }

  #checkReport(withheld: Withheld): string | null {
    const { risk, place } = withheld;
    const isReal = (subnet: string) => isRiskReal(this.world, this.watch, risk, subnet);
    const subnets = listWithheldSubnets(withheld);
    const isConfirmed =
      subnets.length > 0 ? subnets.every(isReal) : this.world.cluster.subnets.some(isReal);
    return isConfirmed
      ? null
      : `watch reports the risk ${risk} for [${withheld.objects}] on ${place}, which is not real.`;
  }

  #checkBigipLeases(): string | null {
    const { options, store, units, bigipLeaseDeletionCount } = this.world;
    if (
      options.mode !== 'vxlan' ||
      bigipLeaseDeletionCount >= MAX_LEASE_RESTORES ||
      !this.canBackUp
    )
      return null;
    const tunnelCount = units.filter((unit) => !this.#lacksTunnel(unit)).length;
    return store.listBigipLeases().length < tunnelCount
      ? 'watch did not restore the lease of a BIG-IP.'
      : null;
  }

  /** `watch` must be ready if the site's own routes lead to every node, whatever it has left undeleted. */
  #checkReadiness(): string | null {
    const { units, cluster, options, bigipLeaseDeletionCount, leaseSource } = this.world;
    const isHealthy = (unit: Unit) =>
      cluster.subnets.every(
        (subnet) => this.#isForwarded(unit, subnet) && !this.#needsApply(unit, subnet),
      );
    const mayLackLease =
      options.mode === 'vxlan' &&
      (bigipLeaseDeletionCount >= MAX_LEASE_RESTORES || !this.canBackUp);
    if (!units.every(isHealthy) || mayLackLease || leaseSource.records?.length === 0) return null;

    const problem = this.watch.conditions.find(
      ({ isHarmless, withheld, message }) =>
        !isHarmless && !withheld && !message.startsWith('Another client'),
    );
    return problem
      ? `watch is not ready, although all pods are reachable: ${problem.message}`
      : null;
  }
}
