/**
 * Invariant 5: once events stop, `watch` follows the leases within a bounded time, or reports what it withholds. Unlike healing,
 * this also covers pods that are in no pool, and leases that are wrong.
 */

import { getPodSubnet, isSameFamily, listPodAddresses } from '../world/addresses.ts';
import { findNextHop } from '../world/forwarding.ts';
import type { Unit } from '../world/unit.ts';
import type { World } from '../world/world.ts';
import type { Actor } from './actor.ts';
import { hasNewIdAndNewNodes, looksLikeOtherCluster } from './cluster-id.ts';
import {
  areLeasesRight,
  compareRoutes,
  findLease,
  followsLease,
  lacksTunnel,
  listStaleRoutes,
  needsApply,
  type Records,
} from './drift.ts';
import type { ExemptionConditions, ExemptionLog } from './exemptions.ts';
import { competesWithForeignServer, hasUnmonitoredForeignServer } from './foreign-traffic.ts';
import { leadsToUnreadyHolder } from './healing.ts';
import { listSubnetsServingOtherCluster, servesOtherCluster } from './lookalikes.ts';
import { hasRivalClient } from './rival-client.ts';
import { isPlainScaleDown } from './scale-down.ts';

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
  private readonly world: World;
  private readonly watch: Actor;
  private readonly canBackUp: boolean;
  private readonly exemptions: ExemptionLog;
  readonly #records: Records;
  readonly #withheld;

  /** @param canBackUp false if the backup folder of `watch` is unwritable, which rules out pruning */
  constructor(world: World, watch: Actor, canBackUp: boolean, exemptions: ExemptionLog) {
    this.world = world;
    this.watch = watch;
    this.canBackUp = canBackUp;
    this.exemptions = exemptions;
    this.#records = world.leaseSource.records ?? [];
    this.#withheld = watch.conditions.flatMap(({ withheld }) => withheld ?? []);
  }

  /** Describes the first way in which `watch` has not converged, or returns null. */
  findProblem(): string | null {
    const { units, cluster } = this.world;
    const checkSubnet = (unit: Unit, subnet: string) =>
      this.checkSubnet(unit, subnet, this.#listReasonsToWithhold(unit, subnet));
    const problems = [
      ...units.flatMap((unit) => cluster.subnets.map((subnet) => checkSubnet(unit, subnet))),
      ...units.map((unit) => this.#checkPruning(unit)),
      this.#checkReports(),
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

  /** Like `checkForwarding`, but accepts a route that is reported as withheld if one of the reasons applies. */
  checkSubnet(unit: Unit, subnet: string, reasons: ExemptionConditions): string | null {
    const problem = this.checkForwarding(unit, subnet);
    if (problem === null || !Object.values(reasons).includes(true)) return problem;
    return this.#isWithheld(unit, subnet) && this.exemptions.grantFirst(reasons)
      ? null
      : `watch neither wrote the route to ${subnet} on ${unit.name} nor reported it as withheld.`;
  }

  /** Describes a leased subnet that a unit does not forward to its node although that needs no `apply`, or returns null. */
  checkForwarding(unit: Unit, subnet: string): string | null {
    if (this.#isForwarded(unit, subnet)) return null;
    if (this.#isLeftOver(subnet)) return this.exemptions.grant('convergence/leftover-subnet');
    return needsApply(this.world, unit.entries, subnet)
      ? this.exemptions.grant('convergence/needs-apply')
      : `watch did not write the route to ${subnet} on ${unit.name}.`;
  }

  #isForwarded({ entries }: Unit, subnet: string): boolean {
    return !findLease(this.#records, subnet) || followsLease(entries, this.#records, subnet);
  }

  /**
   * A machine that rejoined with its address has new subnets, so a route to one of its old subnets would reach no pod. If it rejoined
   * with its subnets and then stopped, two Nodes have each of those subnets, and a route to either Node would reach no pod.
   */
  #isLeftOver(subnet: string): boolean {
    const lease = findLease(this.#records, subnet);
    if (!lease || lease.isReady || this.world.cluster.findHost(subnet)) return false;
    return this.#records.some(
      (other) =>
        other !== lease &&
        (other.isReady ? other.address === lease.address : other.subnets.includes(subnet)),
    );
  }

  /** Evaluates the reasons that the world can give to withhold a change in the address family of a subnet. */
  #listReasonsToWithhold(unit: Unit, subnet: string): ExemptionConditions {
    const { world, watch } = this;
    const { confirmed, contradicted } = compareRoutes(unit.entries, this.#records, subnet);
    const pods = world.workload.listMembers().filter((pod) => isSameFamily(pod, subnet));
    const mayUseOtherPath = ({ entries, monitors }: Unit, pod: string) =>
      monitors.members.get(pod)?.state !== 'down' &&
      findNextHop(entries, pod) !== null &&
      !followsLease(entries, this.#records, getPodSubnet(pod));

    return {
      'convergence/wrong-leases': !areLeasesRight(world),
      'convergence/foreign-server':
        competesWithForeignServer(world, subnet) ||
        (contradicted.length > 1 && hasUnmonitoredForeignServer(world, contradicted)) ||
        (hasUnmonitoredForeignServer(world, [subnet]) &&
          leadsToUnreadyHolder(world, unit.entries, subnet)),
      'convergence/other-cluster-served': servesOtherCluster(world, unit, subnet),
      'convergence/new-cluster-id':
        looksLikeOtherCluster(world, unit, watch) ||
        hasNewIdAndNewNodes(world, unit, watch, subnet),
      'convergence/other-path': world.units.some((other) =>
        pods.some((pod) => mayUseOtherPath(other, pod)),
      ),
      'convergence/no-confirmed-route': contradicted.length > 0 && confirmed.length === 0,
      'convergence/no-leased-member':
        pods.length > 0 && !pods.some((pod) => findLease(this.#records, getPodSubnet(pod))),
    };
  }

  #isWithheld(unit: Unit, subnet: string): boolean {
    // The name of a route contains the address of its network.
    const namesSubnet = (object: string) => object.includes(subnet.replace(/0\/24$|:\/64$/, ''));
    return this.#withheld.some(
      ({ place, objects }) =>
        [unit.name, unit.peer?.name].includes(place) &&
        (objects.length === 0 || objects.some(namesSubnet)),
    );
  }

  #checkPruning(unit: Unit): string | null {
    const records = this.#records;
    const staleRoutes = listStaleRoutes(unit.entries, records);
    if (!this.watch.prunes || staleRoutes.length === 0) return null;
    const isExempt = this.exemptions.grantFirst({
      'convergence/no-backup': !this.canBackUp,
      'convergence/pruning-without-leases': records.length === 0,
      'convergence/needs-apply': lacksTunnel(this.world, unit.entries),
    });
    if (isExempt) return null;

    for (const { id, match } of staleRoutes) {
      if (!this.#isWithheld(unit, match))
        return `watch neither pruned ${id} on ${unit.name} nor reported it as withheld.`;
      if (this.#isPlainlyUnused(match)) return `watch did not prune ${id} on ${unit.name}.`;
    }
    return this.exemptions.grant('convergence/pruning-withheld');
  }

  /** Returns whether a stale subnet has no member that may be in use, and no unit gives a reason to doubt that its node is gone. */
  #isPlainlyUnused(subnet: string): boolean {
    const { world } = this;
    const hasOnlyStaleRoutes = ({ entries }: Unit) =>
      world.cluster.subnets.every(
        (other) =>
          !needsApply(world, entries, other) &&
          compareRoutes(entries, this.#records, other).contradicted.every(
            (contradicted) => !findLease(this.#records, contradicted),
          ),
      );
    const isDepartureCredible = (unit: Unit) => {
      const { confirmed, contradicted } = compareRoutes(unit.entries, this.#records, subnet);
      if (confirmed.length === 0 || looksLikeOtherCluster(world, unit, this.watch)) return false;
      return (
        confirmed.length >= contradicted.length || isPlainScaleDown(world, this.watch, unit, subnet)
      );
    };
    const isUnusedOn = (unit: Unit) =>
      hasOnlyStaleRoutes(unit) &&
      isDepartureCredible(unit) &&
      !listSubnetsServingOtherCluster(unit).includes(subnet) &&
      listPodAddresses(subnet).every(
        (pod) => (unit.monitors.members.get(pod)?.state ?? 'down') === 'down',
      );
    if (hasUnmonitoredForeignServer(world, [subnet])) return false;
    return world.options.units !== 'undeclared-peer' && world.units.every(isUnusedOn);
  }

  /** A report must end when no change is left to withhold. */
  #checkReports(): string | null {
    const { units, cluster } = this.world;
    const isInSync = (unit: Unit) =>
      cluster.subnets.every(
        (subnet) =>
          this.#isForwarded(unit, subnet) &&
          !needsApply(this.world, unit.entries, subnet) &&
          compareRoutes(unit.entries, this.#records, subnet).contradicted.length === 0,
      );
    const [report] = this.#withheld;
    return report && units.every(isInSync)
      ? `watch reports [${report.objects}] on ${report.place} as withheld, although every route follows its lease.`
      : null;
  }

  #checkBigipLeases(): string | null {
    const { options, store, units, bigipLeaseDeletionCount } = this.world;
    if (options.mode !== 'vxlan') return null;
    const tunnelCount = units.filter((unit) => !lacksTunnel(this.world, unit.entries)).length;
    if (store.listBigipLeases().length >= tunnelCount) return null;

    const isExempt = this.exemptions.grantFirst({
      'convergence/contested-lease': bigipLeaseDeletionCount >= MAX_LEASE_RESTORES,
      'convergence/no-backup': !this.canBackUp,
    });
    return isExempt ? null : 'watch did not restore the lease of a BIG-IP.';
  }

  /** `watch` must be ready if the site's own routes lead to every node, whatever it has left undeleted. */
  #checkReadiness(): string | null {
    const { units, cluster, options, bigipLeaseDeletionCount, leaseSource } = this.world;
    const isHealthy = (unit: Unit) =>
      cluster.subnets.every(
        (subnet) =>
          this.#isForwarded(unit, subnet) && !needsApply(this.world, unit.entries, subnet),
      );
    const mayLackLease =
      options.mode === 'vxlan' &&
      (bigipLeaseDeletionCount >= MAX_LEASE_RESTORES || !this.canBackUp);
    const problems = this.watch.conditions.filter(
      ({ isHarmless, withheld }) => !isHarmless && !withheld,
    );
    if (!units.every(isHealthy) || problems.length === 0) return null;
    if (mayLackLease || leaseSource.records?.length === 0)
      return this.exemptions.grant('readiness/missing-lease');

    const hasRival = units.some((unit) => hasRivalClient(unit, this.watch));
    const problem = problems.find(
      ({ message }) => !hasRival || !message.startsWith('Another client'),
    );
    return problem
      ? `watch is not ready, although all pods are reachable: ${problem.message}`
      : this.exemptions.grant('readiness/another-client');
  }
}
