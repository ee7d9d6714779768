/** Runs a history with the real commands in this process, and shows every write to the oracle. */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { buildArgs, renderSiteFile, SITE_FILE } from './command-lines.ts';
import { CONFIG_KEY, listWritesOfEvent, pickFrom, renderConfig } from './flannel.ts';
import type { Command, Disturbance, Event, History } from './history.ts';
import { Oracle, type Run, type Violation } from './oracle.ts';
import { runProcess } from './process.ts';
import type { Store } from './stores.ts';

export interface Outcome {
  readonly violation: Violation | null;
  readonly situations: readonly string[];
  /** The names of the keys that the history's last command wrote, in order. */
  readonly lastWrites: readonly string[];
  /** The commands, events and writes, followed by the output of the last command. */
  readonly trace: string;
}

/** A command as the user typed it, with its runs so far. */
interface Invocation {
  readonly command: Command;
  readonly args: string[];
  readonly undoes: readonly Run[];
  readonly attempts: Run[];
}

/** Matches the output of a command that was typed wrongly, or that crashed. */
const UNEXPECTED_OUTPUT = /Unknown argument|unexpected error|internal error|\n +at .*:\d+/i;

export async function runHistory(history: History, store: Store): Promise<Outcome> {
  const folder = mkdtempSync(path.join(tmpdir(), 'flannel-bigip-rollbacks-'));
  try {
    return await new Simulation(store, folder).run(history);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

class Simulation {
  private readonly store: Store;
  private readonly folder: string;
  readonly #oracle = new Oracle();
  readonly #trace: string[] = [];
  readonly #seenRecords = new Set<string>();
  /** The runs that have left a record, oldest first. */
  readonly #idsByRun = new Map<Run, string>();
  /** The recorded runs that began after the last write of a node or a colleague. */
  #undisturbedRuns: Run[] = [];
  #latestRun: Run | null = null;
  #latestInvocation: Invocation | null = null;
  #time = Date.UTC(2026, 0);

  constructor(store: Store, folder: string) {
    this.store = store;
    this.folder = folder;
  }

  async run({ bounds, steps }: History): Promise<Outcome> {
    const oracle = this.#oracle;
    await this.store.clear();
    if (bounds) {
      await this.store.write([CONFIG_KEY, { value: renderConfig(bounds), expires: false }]);
      await this.#observeWrite(CONFIG_KEY, null);
    }
    for (const step of steps) {
      if (oracle.violation) break;
      if ('event' in step) await this.#carryOut(step.event);
      else if ('command' in step) await this.#execute(step.command, step.disturbance);
      else if (this.#latestInvocation)
        await this.#attempt(this.#latestInvocation, step.disturbance);
    }
    const lastWrites = [...(this.#latestRun?.writtenKeys ?? [])].map((key) => path.basename(key));
    await this.#rollBackUndisturbedRuns();

    const trace = [...this.#trace, '', this.#latestRun?.output].join('\n');
    return { violation: oracle.violation, situations: [...oracle.situations], lastWrites, trace };
  }

  async #rollBackUndisturbedRuns(): Promise<void> {
    const runs = [...this.#undisturbedRuns];
    const keysAfterRuns = this.#oracle.keys;
    if (runs.length === 0 || this.#oracle.violation) return;

    this.#trace.push('The runs since the last event are rolled back in reverse order.');
    for (const run of runs.toReversed()) {
      if (this.#oracle.violation) return;
      const runsBack = [[...this.#idsByRun.keys()].reverse().indexOf(run)];
      await this.#execute({ type: 'restore', runsBack, confirm: true }, null);
    }
    this.#oracle.checkRoundTrip(runs, keysAfterRuns);
  }

  async #carryOut(event: Event): Promise<void> {
    this.#trace.push(event.type);
    for (const write of listWritesOfEvent(event, this.#oracle.keys)) {
      await this.store.write(write);
      await this.#observeWrite(write[0], null);
      this.#undisturbedRuns = [];
    }
  }

  async #execute(command: Command, disturbance: Disturbance | null): Promise<void> {
    const newestFirst = [...this.#idsByRun.keys()].reverse();
    const runsBack = command.type === 'restore' ? command.runsBack : [];
    const undoes = [...new Set(runsBack.flatMap((count) => pickFrom(newestFirst, count) ?? []))];
    if (command.type === 'restore' && undoes.length === 0) return;

    const runIds = undoes.map((run) => this.#idsByRun.get(run) ?? '');
    const args = buildArgs(command, this.#oracle.keys, runIds);
    this.#latestInvocation = { command, args, undoes, attempts: [] };
    await this.#attempt(this.#latestInvocation, disturbance);
  }

  async #attempt(
    { command, args, undoes, attempts }: Invocation,
    disturbance: Disturbance | null,
  ): Promise<void> {
    this.#trace.push(`$ ${args.slice(0, -3).join(' ')}`);
    if (command.type === 'apply') {
      writeFileSync(path.join(this.folder, SITE_FILE), renderSiteFile(command));
      this.#trace.push(
        ...renderSiteFile(command)
          .trim()
          .split('\n')
          .slice(3)
          .map((line) => `    # ${line}`),
      );
    }
    const run: Run = {
      commandName: command.type,
      isConfirmed: command.confirm,
      ignoresRange: command.type === 'apply' && command.ignoresRange,
      undoes,
      earlierAttempts: [...attempts],
      keysAtStart: this.#oracle.keys,
      knownKeys: {},
      writtenKeys: new Set(),
      output: '',
      intendedWrites: [],
    };
    attempts.push(run);
    this.#latestRun = run;
    this.#undisturbedRuns.push(run);

    const status = await this.#runProcess(args, run, disturbance);
    if (UNEXPECTED_OUTPUT.test(run.output)) throw new Error(`${args.join(' ')}\n${run.output}`);
    this.#readRecord(run);
    this.#undisturbedRuns = this.#undisturbedRuns.filter((other) => this.#idsByRun.has(other));
    this.#trace.push(`    status ${status}, run ${this.#idsByRun.get(run) ?? 'not recorded'}`);
    this.#oracle.observeExit(run, status);
  }

  #runProcess(args: string[], run: Run, disturbance: Disturbance | null): Promise<number | null> {
    this.#time += 60_000;
    return runProcess(args, {
      folder: this.folder,
      connection: this.store.connect(),
      now: new Date(this.#time),
      onOutput: (text) => {
        run.output += text;
      },
      onRead: () => {
        run.knownKeys = this.#oracle.keys;
      },
      beforeWrite: async (index) => {
        if (disturbance?.write !== index) return null;
        if (typeof disturbance.by !== 'string')
          return this.#carryOut(disturbance.by).then(() => null);
        this.#trace.push(`    ${disturbance.by}:`);
        return disturbance.by;
      },
      afterWrite: (key) => this.#observeWrite(key, run),
    });
  }

  async #observeWrite(key: string, run: Run | null): Promise<void> {
    const keys = await this.store.read();
    const { value = 'deleted', expires = false } = keys[key] ?? {};
    this.#trace.push(`    ${path.basename(key)}: ${value}${expires ? ' with TTL' : ''}`);
    this.#oracle.observeWrite(key, keys, run);
  }

  /** A killed run prints no ID, so the ID comes from the run's backup, as in `backup list`. */
  #readRecord(run: Run): void {
    const folder = path.join(this.folder, 'flannel-bigip/backups');
    const name =
      existsSync(folder) && readdirSync(folder).find((file) => !this.#seenRecords.has(file));
    if (!name) return;
    this.#seenRecords.add(name);
    const { origin, changes = [] } = JSON.parse(readFileSync(path.join(folder, name), 'utf8'));
    run.intendedWrites = changes;
    this.#idsByRun.set(run, origin.run);
  }
}
