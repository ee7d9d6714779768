/** Follows every write to flannel's keys, and checks the rules in docs/development/simulation.md. Nothing here comes from src/. */
import { isDeepStrictEqual } from 'node:util';
import {
  belongsToNode,
  CONFIG_KEY,
  type Entry,
  formatSubnet,
  isInRange,
  type Keys,
  type Lease,
  listLeases,
} from './flannel.ts';

type Rule = 'reserved-subnet' | 'node-subnet' | 'later-write' | 'round-trip' | 'fdb-entry';

export interface Violation {
  readonly rule: Rule;
  readonly message: string;
}

/** One execution of a command. */
export interface Run {
  readonly commandName: string;
  readonly isConfirmed: boolean;
  /** True if the site file ignores the rule about BIG-IPs inside the allocation range. */
  readonly ignoresRange: boolean;
  /** The runs that the command rolls back. */
  readonly undoes: readonly Run[];
  /** The runs of the same command line that came directly before this run. */
  readonly earlierAttempts: readonly Run[];
  readonly keysAtStart: Keys;
  /** The keys as of the command's last read, with its own writes since. */
  knownKeys: Readonly<Record<string, Entry | undefined>>;
  readonly writtenKeys: Set<string>;
  /** What the command has printed so far. */
  output: string;
  /** The values that the run wrote, or would have written without an interruption. Null is a deletion. */
  intendedWrites: readonly { readonly key: string; readonly value: string | null }[];
}

export class Oracle {
  violation: Violation | null = null;
  /** The situations that the history has reached. */
  readonly situations = new Set<string>();
  keys: Keys = {};
  readonly #lastWriters = new Map<string, Run | null>();
  /** flanneld deletes a MAC's FDB entry with any lease that has the MAC, and adds it when such a lease is written. */
  readonly #deletersOfFdbEntries = new Map<string, Run | null>();
  readonly #excludedNodes = new Map<Run, Lease>();
  /** Maps each run to the rollback that has completely undone it, until that rollback is rolled back. */
  readonly #finishedRollbacks = new Map<Run, Run>();
  /** The keys that got back the value from before a run, even if the rollback was incomplete, until a rollback is rolled back. */
  #revertedKeys: { readonly key: string; readonly run: Run; readonly rollback: Run }[] = [];

  /** @param run null for a write of a node or a colleague */
  observeWrite(key: string, keysAfter: Keys, run: Run | null): void {
    const keysBefore = this.keys;
    this.keys = keysAfter;
    const isChange = keysBefore[key]?.value !== keysAfter[key]?.value;

    if (run) {
      run.writtenKeys.add(key);
      run.knownKeys = { ...run.knownKeys, [key]: keysAfter[key] };
      this.#checkReservedSubnets(keysBefore, run);
      this.#noteExcludedNodes(keysBefore, run);
      if (isChange && run.undoes.length > 0) this.#checkLaterWrite(key, keysBefore[key], run);
    }
    if (isChange) this.#lastWriters.set(key, run);

    const [written, previous] = [keysAfter, keysBefore].map((keys) => findLease(keys, key));
    const deleter = written && this.#deletersOfFdbEntries.get(written.mac);
    if (deleter && !isChange && run?.earlierAttempts.includes(deleter))
      this.situations.add(`a repeated ${run.commandName} restores an FDB entry`);
    if (written) this.#deletersOfFdbEntries.delete(written.mac);
    else if (previous) this.#noteDeletedFdbEntry(previous.mac, run);
    if (run?.undoes.length && this.#findLeaseWithoutFdbEntry(run))
      this.situations.add('a rollback deletes a lease with a shared MAC');
  }

  /** @param status null if the command was killed */
  observeExit(run: Run, status: number | null): void {
    if (run.undoes.some(({ undoes }) => undoes.length > 0)) {
      this.#finishedRollbacks.clear();
      this.#revertedKeys = [];
    }
    // An incomplete rollback exits with status 1, although it has written its whole plan.
    const isFinished =
      status === 0 || (status === 1 && run.output.includes('The rollback is incomplete.'));
    // `remove` fails if its lease is gone, and the user then has no reason to try again.
    if (isFinished || run.output.includes('No lease was found')) this.#checkFdbEntries(run);
    if (!isFinished) return;

    const node = this.#excludedNodes.get(run);
    const hasConfirmedRisk = run.isConfirmed && run.output.includes('x disruptive change:');
    if (node && hasConfirmedRisk) this.situations.add('a confirmed command excludes a node');
    else if (node) this.#report('node-subnet', `The range no longer includes ${node.key}.`);

    this.#noteRevertedKeys(run);
    if (!/The rollback is complete\.|The rest is rolled back\./.test(run.output)) return;
    for (const undone of run.undoes) {
      if (this.#finishedRollbacks.has(undone))
        this.situations.add('a finished rollback is repeated');
      else this.#finishedRollbacks.set(undone, run);
    }
  }

  /** Checks the keys after runs, which nothing else has disturbed, were rolled back in reverse order. */
  checkRoundTrip(runs: readonly Run[], keysAfterRuns: Keys): void {
    const states = [...runs.map(({ keysAtStart }) => keysAtStart), keysAfterRuns];
    const [original = {}] = states;
    for (const key of Object.keys({ ...original, ...this.keys })) {
      const isRestored = omitList(original[key]) === omitList(this.keys[key]);
      if (key === CONFIG_KEY ? mayKeepConfig(states) : mayKeepLease(key, states)) continue;
      if (isRestored && (original[key]?.expires || !this.keys[key]?.expires)) continue;
      this.#report('round-trip', `${key} was ${JSON.stringify(original[key])} before the runs.`);
    }
    if (runs.length > 2) this.situations.add('three or more runs are rolled back in a row');
  }

  #checkReservedSubnets(keysBefore: Keys, run: Run): void {
    for (const { key, subnet } of listLeases(this.keys)) {
      if (!isExposed(key, this.keys) || isExposed(key, keysBefore)) continue;
      if (isUnread(key, this.keys, run))
        this.situations.add('a lease arrives while the range is widened');
      else if (run.ignoresRange) this.situations.add('the site file ignores the range');
      else if (warnsAboutRange(run.output, subnet))
        this.situations.add('a command warns about the range');
      else if (run.undoes.some(({ keysAtStart }) => isExposed(key, keysAtStart)))
        this.situations.add('a rollback restores a lease inside the range');
      else this.#report('reserved-subnet', `${key} has no TTL, and is now inside the range.`);
    }
  }

  #noteExcludedNodes(keysBefore: Keys, run: Run): void {
    const node = listLeases(this.keys).find(
      (lease) =>
        belongsToNode(lease) &&
        !isUnread(lease.key, this.keys, run) &&
        isInRange(lease.subnet, keysBefore) &&
        !isInRange(lease.subnet, this.keys),
    );
    if (node) this.#excludedNodes.set(run, node);
  }

  #noteRevertedKeys(rollback: Run): void {
    for (const run of rollback.undoes) {
      for (const key of rollback.writtenKeys) {
        if (omitList(rollback.knownKeys[key]) === omitList(run.keysAtStart[key]))
          this.#revertedKeys.push({ key, run, rollback });
      }
    }
  }

  #checkLaterWrite(key: string, replaced: Entry | undefined, rollback: Run): void {
    const openRuns = rollback.undoes.filter((run) => {
      const earlierRollback =
        this.#finishedRollbacks.get(run) ??
        this.#revertedKeys.find((reverted) => reverted.run === run && reverted.key === key)
          ?.rollback;
      return earlierRollback === undefined || rollback.undoes.includes(earlierRollback);
    });
    const lastWriter = this.#lastWriters.get(key);
    const continuesRollback = openRuns.some((run) => lastWriter?.undoes.includes(run));
    const hasValueOfRun = openRuns
      .flatMap(({ intendedWrites }) => intendedWrites)
      .some((write) => write.key === key && isSameForFlannel(write.value, replaced?.value ?? null));
    if (!hasValueOfRun && !continuesRollback)
      this.#report('later-write', `The rollback changed ${key}, which someone else wrote last.`);
  }

  #checkFdbEntries(run: Run): void {
    const unreachable = this.#findLeaseWithoutFdbEntry(run);
    if (unreachable)
      this.#report('fdb-entry', `The nodes have no FDB entry for ${unreachable.key}.`);
  }

  #noteDeletedFdbEntry(mac: string, run: Run | null): void {
    const hasUnreadLease = listLeases(this.keys).some(
      (lease) => lease.mac === mac && run && isUnread(lease.key, this.keys, run),
    );
    this.#deletersOfFdbEntries.set(mac, hasUnreadLease ? null : run);
  }

  /** Finds a lease without TTL whose FDB entry was deleted by a run, or by an earlier attempt at the same command or rollback. */
  #findLeaseWithoutFdbEntry(run: Run): Lease | undefined {
    return listLeases(this.keys).find(({ mac, expires }) => {
      const deleter = this.#deletersOfFdbEntries.get(mac);
      if (expires || !deleter) return false;
      const isSameRollback =
        deleter.undoes.length > 0 && deleter.undoes.every((undone) => run.undoes.includes(undone));
      return deleter === run || run.earlierAttempts.includes(deleter) || isSameRollback;
    });
  }

  #report(rule: Rule, message: string): void {
    this.violation ??= { rule, message };
  }
}

/** flanneld ignores a lease's list of replaced addresses. */
function isSameForFlannel(a: string | null, b: string | null): boolean {
  const parse = (text: string | null) =>
    JSON.parse(text ?? 'null', (key, value) => (key === 'Replaced' ? undefined : value));
  return isDeepStrictEqual(parse(a), parse(b));
}

/** A rollback restores a lease's text, but adds the addresses that it replaces to the list. */
function omitList(entry: Entry | undefined): string | undefined {
  return entry?.value.replace(/,"Replaced":\[.*?\]/, '');
}

function findLease(keys: Keys, key: string): Lease | undefined {
  return listLeases(keys).find((lease) => lease.key === key);
}

/** Returns whether a lease without TTL is inside the allocation range. */
function isExposed(key: string, keys: Keys): boolean {
  const lease = findLease(keys, key);
  return lease !== undefined && !lease.expires && isInRange(lease.subnet, keys);
}

function warnsAboutRange(output: string, subnet: number): boolean {
  const warnings = output.match(/warning: .*/g) ?? [];
  return warnings.some((line) => line.includes('range') && line.includes(formatSubnet(subnet)));
}

/** A config that a run created stays. So does a range that a run narrowed to exclude an existing lease without TTL. */
function mayKeepConfig(states: readonly Keys[]): boolean {
  return states.some((before, index) => {
    const after = states[index + 1] ?? before;
    const isNewlyExcluded = ({ key, subnet }: Lease) =>
      states.slice(index).some((keys) => keys[key]?.expires === false) &&
      isInRange(subnet, before) &&
      !isInRange(subnet, after);
    return before[CONFIG_KEY] === undefined || listLeases(before).some(isNewlyExcluded);
  });
}

/** A node's lease that a run created stays, because the node may use it. */
function mayKeepLease(key: string, states: readonly Keys[]): boolean {
  return states.some((before, index) => !before[key] && states[index + 1]?.[key]?.expires);
}

/** Returns whether another client wrote a key after the run's last read, so that the run cannot know of it. */
function isUnread(key: string, keys: Keys, { knownKeys }: Run): boolean {
  return !isDeepStrictEqual(knownKeys[key], keys[key]);
}
