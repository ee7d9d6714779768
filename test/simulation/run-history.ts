/** Runs one history from start to finish, on the fake clock, and returns the first violation that the oracle finds. */
import { CommandRunner } from './actors/commands.ts';
import type { Stage } from './actors/network.ts';
import { SiteFolder } from './actors/site-folder.ts';
import { startWatch } from './actors/watch.ts';
import { formatEvent } from './histories/format.ts';
import type { History, SimulationEvent } from './histories/history.ts';
import type { Actor } from './oracle/actor.ts';
import { CONVERGENCE_LIMIT_MS, REACTION_LIMIT_MS } from './oracle/convergence.ts';
import type { Exemption } from './oracle/exemptions.ts';
import { Oracle } from './oracle/oracle.ts';
import { listReactionsToStoppedPods } from './oracle/reaction.ts';
import type { Violation } from './oracle/violation.ts';
import { Schedule } from './schedule.ts';
import { applyWorldEvent } from './world/events.ts';
import { MONITOR_DOWN_DELAY_MS } from './world/monitors.ts';
import { NEIGHBOUR_NAME, World } from './world/world.ts';

/** The monitors need this long to mark the pods of a new site as up. */
const WARM_UP_MS = 10_000;

/** This exceeds the time in which `watch` must heal, and the time that a node needs to reboot or to be marked as not ready. */
const REST_CHECK_INTERVAL_MS = 48_000;

/** No history takes this long, unless a command hangs. */
const MAX_DURATION_MS = 7_200_000;

export interface Outcome {
  readonly violation: Violation | null;
  /** The exemptions that excused harm or a missing repair. */
  readonly exemptions: readonly Exemption[];
  /** What happened until the end or the violation, one line for each event and write. */
  readonly trace: readonly string[];
  /** The triggers that never occurred, so that their steps happened at another moment than intended. */
  readonly missedTriggers: readonly string[];
}

export async function runHistory(history: History): Promise<Outcome> {
  const simulation = new Simulation(history);
  const deleteFolder = () => simulation.folder.delete();
  process.once('exit', deleteFolder);
  try {
    await simulation.run();
    const { oracle, world, schedule } = simulation;
    return {
      violation: oracle.violation,
      exemptions: oracle.usedExemptions,
      trace: world.trace,
      missedTriggers: schedule.missedTriggers,
    };
  } finally {
    process.off('exit', deleteFolder);
    deleteFolder();
  }
}

class Simulation implements Stage {
  private readonly history: History;
  readonly world: World;
  readonly oracle: Oracle;
  readonly schedule: Schedule;
  readonly folder: SiteFolder;
  readonly #commands: CommandRunner;
  #watch: Actor | null = null;

  constructor(history: History) {
    this.history = history;
    this.world = new World(history.site);
    this.oracle = new Oracle(this.world);
    this.folder = new SiteFolder(this.world);
    this.#commands = new CommandRunner(this, this.folder);
    this.schedule = new Schedule(
      this.world.clock,
      (event) => this.#carryOut(event),
      () => this.#commands.isRunning,
    );
  }

  async run(): Promise<void> {
    const { schedule } = this;
    await this.#setUp();
    schedule.start(this.history.steps);
    await this.#advanceUntil(() => schedule.isFinished && !this.#commands.isRunning);
    if (this.#watch === null) return;

    // A service manager restarts `watch` after it was killed.
    if (!this.#watch.isRunning) this.#carryOut({ type: 'watch', prunes: this.#watch.prunes });
    await this.#awaitConvergence(this.#watch);
    await this.#stopWithheldPods(this.#watch);
  }

  async #setUp(): Promise<void> {
    const { start, hasNeighbour } = this.history.site;
    const apply = { type: 'apply', approval: '--confirm' } as const;
    if (hasNeighbour) this.#commands.start(apply, NEIGHBOUR_NAME);
    await this.#advanceUntil(() => !this.#commands.isRunning);
    if (start === 'applied') this.#commands.start(apply);
    await this.#advanceUntil(() => !this.#commands.isRunning);
    await this.#advanceBy(WARM_UP_MS);
  }

  /** Waits until `watch` is at rest or the limit has passed, and then checks the result. */
  async #awaitConvergence(watch: Actor): Promise<void> {
    const { world, oracle } = this;
    await this.#advanceBy(world.faultsEndAt - world.now);
    for (let waitedMs = 0; waitedMs < CONVERGENCE_LIMIT_MS;) {
      await this.#advanceBy(REST_CHECK_INTERVAL_MS);
      waitedMs += REST_CHECK_INTERVAL_MS;
      if (oracle.violation !== null || oracle.isAtRest(watch, waitedMs)) break;
    }
    oracle.checkConvergence(watch);
  }

  /** If wrong leases are held back by members that are up, this stops those members and checks that the routes follow soon. */
  async #stopWithheldPods(watch: Actor): Promise<void> {
    const { world, oracle } = this;
    const { hosts, reactions } = listReactionsToStoppedPods(world);
    if (reactions.length === 0 || oracle.violation) return;

    for (const host of hosts) {
      world.log(`the pods on ${host.record.name} stop`);
      world.cluster.crash(host);
    }
    await this.#advanceBy(MONITOR_DOWN_DELAY_MS + REACTION_LIMIT_MS);
    for (const reaction of reactions) oracle.checkReaction(watch, reaction);
  }

  #carryOut(event: SimulationEvent): void {
    const { world, oracle, folder } = this;
    world.log(`* ${formatEvent(event)}`);
    switch (event.type) {
      case 'watch':
        if (!this.#watch?.isRunning) this.#watch = startWatch(this, folder, event);
        break;
      case 'watch-is-killed':
      case 'watch-is-evicted':
        if (this.#watch) this.#watch.isRunning = false;
        if (event.type === 'watch-is-evicted') folder.loseState();
        break;
      case 'command-is-killed':
        this.#commands.kill();
        break;
      case 'site-file-changes':
        folder.changeSiteFile();
        break;
      case 'site-file-accepts-id':
        world.declaredClusterId = world.leaseSource.ownClusterId;
        folder.rewriteSiteFile(world);
        break;
      case 'state-folder-is-lost':
        folder.loseState();
        break;
      case 'backup-folder-is-unwritable':
        folder.blockWatchBackups();
        break;
      case 'apply':
      case 'apply --adopt':
      case 'apply --plan':
      case 'diff --save':
      case 'remove':
      case 'restore':
      case 'command-is-repeated':
        this.#commands.start(event);
        break;
      default:
        applyWorldEvent(world, event);
    }
    oracle.recordEvent(event);
  }

  #advanceBy(durationMs: number): Promise<void> {
    const endsAt = this.world.now + durationMs;
    return this.#advanceUntil(() => this.world.now >= endsAt);
  }

  async #advanceUntil(isDone: () => boolean): Promise<void> {
    const { world, oracle } = this;
    while (!isDone() && oracle.violation === null) {
      await world.clock.advance(1_000);
      oracle.checkHealing();
      if (world.now > MAX_DURATION_MS) oracle.report('crash', 'A command never ended.');
    }
  }
}
