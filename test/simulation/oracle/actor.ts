/** What the oracle knows about one process. It learns all of it from the outside: from requests, prompts and output. */
import type { FakeClock } from '../../support/fake-clock.ts';
import type { Entry } from '../world/forwarding.ts';
import type { ServerRequest } from '../world/http.ts';
import { isConfigurationWrite, type Unit } from '../world/unit.ts';
import { ExemptionLog } from './exemptions.ts';

/** A longer time without a request is a wait. A shorter one may be the pause before a retry. */
const MAX_PAUSE_MS = 5_000;

/** A client waits at most this long before it repeats a request. */
const MAX_RETRY_PAUSE_MS = 2_000;

/**
 * iControl REST has no conditional write, so a change takes up to this many requests after the last decision: reads of the
 * object and of the two routes that cover it. The write itself is not counted.
 */
const CHECKS_BEFORE_WRITE = 3;

/** docs/guides/ha-pairs.md: `watch` stops waiting for a unit that keeps it waiting for this long. */
const PEER_PATIENCE_MS = 8_000;

const LAST_PATH_OF_A_READ = '/mgmt/shared/declarative-onboarding/info';

/** A problem that `watch` reports on its status page. */
interface ReportedCondition {
  readonly message: string;
  readonly isHarmless?: boolean | undefined;
  readonly withheld?: Withheld | undefined;
}

interface Withheld {
  readonly place: string;
  /** Pod subnets or object paths. An empty list stands for the whole provider. */
  readonly objects: readonly string[];
}

/** A change of one entry on a BIG-IP. */
export interface EntryWrite {
  readonly actor: Actor;
  readonly unit: Unit;
  readonly at: number;
  readonly before: Entry | undefined;
  readonly after: Entry | undefined;
}

export class Actor {
  readonly words: readonly string[];
  readonly site: string;
  private readonly clock: FakeClock;
  readonly startedAt: number;
  readonly exemptions = new ExemptionLog();
  isRunning = true;
  output = '';
  conditions: readonly ReportedCondition[] = [];
  /** The time at which `watch` was first ready, which shows that it had read everything. */
  firstReadAt: number | null = null;
  /** The time by which `watch` has last reloaded the site file, or will have. It then starts over, as after a restart. */
  reloadedAt: number | null = null;
  /** A typed confirmation accepts the risks that existed when the question was asked. */
  confirmation: 'flag' | { readonly askedAt: number } | null = null;
  /** The time of the first request after the last wait. Whatever was true since then, a read would have shown. */
  waitEndedAt: number;
  /** The failover state that each unit had when this actor last read it. */
  readonly rolesRead = new Map<Unit, string>();
  /** The time until which each unit counted as unreadable. It is infinite from a failed read until a later read is complete. */
  readonly unreadableUntil = new Map<Unit, number>();
  /** For each unit, whether it accepted or refused each login of this actor, oldest first. */
  readonly #logins = new Map<Unit, readonly ('accepted' | 'refused')[]>();
  /** The units that have listed their pools to this actor at least once. */
  readonly unitsWithListedPools = new Set<Unit>();
  /** The times at which the latest successful requests to each unit were sent. */
  readonly #requestTimes = new Map<Unit, number[]>();
  /** The latest period in which each unit had requests of this actor without a pause, and the end of its latest long one. */
  readonly #busyPeriods = new Map<
    Unit,
    { pending: number; since: number; until: number; longUntil: number }
  >();
  #pendingRequestCount = 0;
  #idleSince: number;

  /** @param words the command line without the flags for approval and files */
  constructor(words: readonly string[], site: string, clock: FakeClock) {
    this.words = words;
    this.site = site;
    this.clock = clock;
    this.startedAt = clock.monotonicMs();
    this.waitEndedAt = this.startedAt;
    this.#idleSince = this.startedAt;
  }

  get name(): string {
    return this.words[0] ?? '';
  }

  get isWatch(): boolean {
    return this.name === 'watch';
  }

  get prunes(): boolean {
    return this.words.includes('--prune-after');
  }

  /** `--confirm` is accepted for any plan, so it excuses a loss only if the plan that the command printed had a risk. */
  get hasConfirmedRiskByFlag(): boolean {
    return this.confirmation === 'flag' && this.output.includes('x disruptive change:');
  }

  /** Returns the time at which the unavoidable window before a write to a unit began. No check can see what happens in it. */
  getLastCheckTime(unit: Unit): number {
    return Math.max(this.waitEndedAt, this.#requestTimes.get(unit)?.[0] ?? 0);
  }

  /** Records that a request is sent, and returns the time. */
  beginRequest(): number {
    const now = this.clock.monotonicMs();
    if (this.#pendingRequestCount++ === 0 && now - this.#idleSince > MAX_PAUSE_MS)
      this.waitEndedAt = now;
    return now;
  }

  endRequest(): void {
    this.#pendingRequestCount--;
    this.#idleSince = this.clock.monotonicMs();
  }

  /** Returns whether a unit has kept this actor waiting for long, in a period that lasted until after `time`. */
  wasKeptWaitingBy(unit: Unit, time: number): boolean {
    const period = this.#busyPeriods.get(unit);
    if (period === undefined) return false;
    const isLongNow =
      period.pending > 0 && this.clock.monotonicMs() - period.since >= PEER_PATIENCE_MS;
    return isLongNow || period.longUntil >= time;
  }

  recordLogin(unit: Unit, statusCode: number): void {
    if (statusCode !== 200 && statusCode !== 401) return;
    const result = statusCode === 200 ? 'accepted' : 'refused';
    this.#logins.set(unit, [...(this.#logins.get(unit) ?? []), result]);
  }

  /** Returns whether a unit has refused the first login, or the last two. It would do the same if the password were wrong. */
  seemsToHaveWrongPassword(unit: Unit): boolean {
    return (
      this.#logins
        .get(unit)
        ?.slice(-2)
        .every((result) => result === 'refused') ?? false
    );
  }

  beginUnitRequest(unit: Unit): void {
    const now = this.clock.monotonicMs();
    const period = this.#busyPeriods.get(unit) ?? {
      pending: 0,
      since: now,
      until: now,
      longUntil: -1,
    };
    if (period.pending++ === 0 && now - period.until > MAX_RETRY_PAUSE_MS) period.since = now;
    this.#busyPeriods.set(unit, period);
  }

  recordUnitRequest(unit: Unit, request: ServerRequest, sentAt: number, isAnswered: boolean): void {
    const period = this.#busyPeriods.get(unit);
    if (period) {
      period.pending--;
      period.until = this.clock.monotonicMs();
      if (period.until - period.since >= PEER_PATIENCE_MS) period.longUntil = period.until;
    }

    if (isAnswered && request.path.endsWith('/ltm/pool')) this.unitsWithListedPools.add(unit);
    if (!isAnswered) {
      if (!isConfigurationWrite(request)) this.unreadableUntil.set(unit, Number.POSITIVE_INFINITY);
    } else if (request.path === LAST_PATH_OF_A_READ) {
      const previous = this.unreadableUntil.get(unit);
      if (previous === Number.POSITIVE_INFINITY)
        this.unreadableUntil.set(unit, this.clock.monotonicMs());
    } else if (isConfigurationWrite(request)) {
      // The next change is decided after this one has ended.
      this.#requestTimes.set(unit, [this.clock.monotonicMs()]);
    } else if (request.path.startsWith('/mgmt/tm/net/')) {
      const times = [...(this.#requestTimes.get(unit) ?? []), sentAt];
      this.#requestTimes.set(unit, times.slice(-CHECKS_BEFORE_WRITE));
    }
  }
}
