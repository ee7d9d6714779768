/**
 * Observes a simulation from the outside, and records the first violation of an invariant. Nothing in this folder or in world/
 * runs code from src/, so a mistake in the planner cannot hide itself.
 */
import type { SimulationEvent } from '../histories/history.ts';
import { type Entries, type Entry, isSameEntry } from '../world/forwarding.ts';
import type { ServerRequest } from '../world/http.ts';
import type { Unit } from '../world/unit.ts';
import { SITE_NAME, type World } from '../world/world.ts';
import type { Actor, EntryWrite } from './actor.ts';
import { looksLikeOtherCluster } from './cluster-id.ts';
import { ConvergenceCheck, REACTION_LIMIT_MS } from './convergence.ts';
import { checkDurability } from './durability.ts';
import { type Exemption, ExemptionLog } from './exemptions.ts';
import { checkForeignTraffic } from './foreign-traffic.ts';
import { checkHealing } from './healing.ts';
import { checkLeaseOwnership, checkOwnership, checkRouteDomain } from './ownership.ts';
import { checkReachability } from './reachability.ts';
import { type ExpectedReaction, listExpectedReactions } from './reaction.ts';
import { describeSavedPlan, findPlanObjection, type SavedPlan } from './saved-plan.ts';
import { checkStandbyFirst, checkUndeclaredPeer } from './standby-first.ts';
import type { Invariant, Violation } from './violation.ts';

/** `watch` notices a changed site file, and has listed the leases again, within this time. */
const RELOAD_DURATION_MS = 3_000;

export class Oracle {
  private readonly world: World;
  violation: Violation | null = null;
  readonly #writes: EntryWrite[] = [];
  readonly #actors: Actor[] = [];
  #watch: Actor | null = null;
  #savedPlan: SavedPlan | null = null;
  #eventCount = 0;
  #lastEventAt = 0;
  #stateLostAt = Number.NEGATIVE_INFINITY;
  #canWatchBackUp = true;
  /** Explains why the running `apply --plan` must write nothing, or is null if it may write. */
  #planObjection: string | null = null;
  #hasEventFollowedCommandStart = false;

  constructor(world: World) {
    this.world = world;
  }

  get usedExemptions(): Exemption[] {
    return [...new Set(this.#actors.flatMap(({ exemptions }) => [...exemptions.used]))];
  }

  /** Records a violation, unless the message is null or there already is one. */
  report(invariant: Invariant, message: string | null): void {
    if (message === null || this.violation !== null) return;
    this.violation = { invariant, message };
    this.world.log(`VIOLATION: ${message}`);
  }

  recordStart(actor: Actor): void {
    this.#actors.push(actor);
    if (actor.isWatch) {
      this.#watch = actor;
      return;
    }
    this.#hasEventFollowedCommandStart = false;
    this.#planObjection =
      actor.words.includes('--plan') && this.#savedPlan ? findPlanObjection(this.#savedPlan) : null;
  }

  recordEvent(event: SimulationEvent): void {
    const { type } = event;
    this.#eventCount++;
    this.#lastEventAt = this.world.now;
    if (type === 'state-folder-is-lost' || type === 'watch-is-evicted')
      this.#stateLostAt = this.world.now;
    if (type === 'backup-folder-is-unwritable') this.#canWatchBackUp = false;
    if ((type === 'site-file-changes' || type === 'site-file-accepts-id') && this.#watch)
      this.#watch.reloadedAt = this.world.now + RELOAD_DURATION_MS;
    // While `watch` reloads the site file, it finds a move in a list, as it does at startup. Only a new node is then followed at once.
    const isReloading = this.world.now < (this.#watch?.reloadedAt ?? 0);
    if (!isReloading || type === 'node-joins' || type === 'node-returns')
      this.#awaitReactions(listExpectedReactions(this.world, event));
    // Allowance: any other event may make the plan valid again before the command has read everything.
    if (!['apply --plan', 'command-is-repeated'].includes(type))
      this.#hasEventFollowedCommandStart = true;
  }

  /** Checks a request that a unit has just executed. */
  checkUnitRequest(
    actor: Actor,
    unit: Unit,
    { path }: ServerRequest,
    entriesBefore: Entries,
  ): void {
    if (path === '/mgmt/tm/cm/device') actor.rolesRead.set(unit, unit.role);
    if (unit.entries === entriesBefore || actor.site !== SITE_NAME) return;

    const { world } = this;
    for (const { before, after } of listChangedEntries(entriesBefore, unit.entries)) {
      const write = { actor, unit, at: world.now, before, after };
      world.log(describeWrite(write));
      this.report('ownership', checkOwnership(write, this.#savedPlan, this.#writes));
      this.report('ownership', checkRouteDomain(write));
      if (!actor.isWatch && this.#planObjection !== null) {
        if (this.#hasEventFollowedCommandStart) actor.exemptions.grant('ownership/plan-race');
        else this.report('ownership', `apply --plan wrote, although ${this.#planObjection}.`);
      }
      this.report('reachability', checkReachability(world, write, entriesBefore));
      this.report('reachability', checkForeignTraffic(world, write, entriesBefore));
      this.report('standby-first', checkStandbyFirst(world, write, this.#writes));
      this.report('standby-first', checkUndeclaredPeer(world, write));
      this.#writes.push(write);
    }
  }

  checkLeaseWrite(actor: Actor, keyOrPath: string): void {
    this.world.log(`${actor.name} writes ${keyOrPath}`);
    this.report('ownership', checkLeaseOwnership(actor, keyOrPath));
  }

  /** @param exitCode null if the command was killed */
  checkExit(actor: Actor, exitCode: number | null): void {
    if (actor.output.includes('Unexpected error'))
      this.report('crash', actor.output.slice(actor.output.indexOf('Unexpected error')));
    if (exitCode === 0)
      this.report('durability', checkDurability(actor, this.#writes, this.#stateLostAt));
    if (actor.name === 'diff' && (exitCode === 0 || exitCode === 2)) {
      this.#savedPlan = describeSavedPlan(this.world, actor, this.#lastEventAt <= actor.startedAt);
    }
  }

  checkHealing(): void {
    if (this.#watch?.isRunning)
      this.report('healing', checkHealing(this.world, this.#watch, this.#lastEventAt));
  }

  checkConvergence(watch: Actor): void {
    if (this.#isStoppedByPassword(watch)) {
      watch.exemptions.grant('convergence/wrong-password');
      return;
    }
    this.report('convergence', this.#createConvergenceCheck(watch).findProblem());
    this.report('convergence', checkDurability(watch, this.#writes, this.#stateLostAt));
  }

  /** Returns whether `watch` has converged and saved, and is unlikely to write anything else. */
  isAtRest(watch: Actor, waitedMs: number): boolean {
    // Nothing is excused yet, because `watch` still has time.
    const discardedLog = new ExemptionLog();
    return (
      this.#createConvergenceCheck(watch, discardedLog).isAtRest(waitedMs) &&
      checkDurability(watch, this.#writes, this.#stateLostAt, discardedLog) === null
    );
  }

  /** Checks that a subnet has its route on a unit, now that the reaction limit has passed since its cause. */
  checkReaction(watch: Actor, { unit, subnet, cause, mayBeWithheld }: ExpectedReaction): void {
    if (watch.seemsToHaveWrongPassword(unit)) return;
    const check = this.#createConvergenceCheck(watch);
    const problem = check.checkSubnet(unit, subnet, {
      'convergence/new-cluster-id': looksLikeOtherCluster(this.world, unit, watch),
      'convergence/withheld-join': mayBeWithheld,
    });
    this.report(
      'convergence',
      problem && `${REACTION_LIMIT_MS / 1000} s after ${cause}, ${problem}`,
    );
  }

  /** Returns whether another login could lock the account, and `watch` reports that it is not ready. */
  #isStoppedByPassword(watch: Actor): boolean {
    return (
      this.world.units.some((unit) => watch.seemsToHaveWrongPassword(unit)) &&
      watch.conditions.some(({ isHarmless }) => !isHarmless)
    );
  }

  #createConvergenceCheck(watch: Actor, exemptions = watch.exemptions): ConvergenceCheck {
    return new ConvergenceCheck(this.world, watch, this.#canWatchBackUp, exemptions);
  }

  /** Checks the reactions when they are due, provided that nothing else has disturbed `watch` in the meantime. */
  #awaitReactions(reactions: readonly ExpectedReaction[]): void {
    const { world } = this;
    const watch = this.#watch;
    // `watch` must have been running before the change, to see it as a watch event.
    if (
      reactions.length === 0 ||
      !watch?.isRunning ||
      (watch.firstReadAt ?? world.now) >= world.now
    )
      return;

    const [eventCount, changedAt] = [this.#eventCount, world.now];
    world.clock.startTimer(REACTION_LIMIT_MS, () => {
      const hasCommandWritten = this.#writes.some(
        ({ actor, at }) => !actor.isWatch && at >= changedAt,
      );
      const haveLeasesChanged = world.leaseSource.views.at(-1)?.since !== changedAt;
      if (
        !watch.isRunning ||
        eventCount !== this.#eventCount ||
        hasCommandWritten ||
        haveLeasesChanged
      )
        return;
      for (const reaction of reactions) this.checkReaction(watch, reaction);
    });
  }
}

function listChangedEntries(oldEntries: Entries, newEntries: Entries) {
  const findById = (entries: Entries, id: string) => entries.find((entry) => entry.id === id);
  const ids = new Set([...oldEntries, ...newEntries].map(({ id }) => id));
  return [...ids]
    .map((id) => ({ before: findById(oldEntries, id), after: findById(newEntries, id) }))
    .filter(({ before, after }) => !isSameEntry(before, after));
}

function describeWrite({ actor, unit, before, after }: EntryWrite): string {
  const describeTarget = (entry: Entry | undefined) =>
    entry ? (entry.target ?? 'blackhole') : 'none';
  const change = `${describeTarget(before)} -> ${describeTarget(after)}`;
  return `${actor.name} writes ${(after ?? before)?.id} on ${unit.name} (${unit.role}): ${change}`;
}
