import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { EventOutcome } from './events.ts';

/** A line that `scripts/test/lab.mjs --all` prints. */
export interface EventResult extends EventOutcome {
  readonly event: string;
  readonly doctor: {
    readonly code: number;
    readonly checks: readonly { readonly id: string; readonly status: string }[];
  };
  /** The result of each `--shell` command. */
  readonly shell: readonly { readonly code: number; readonly stdout: string }[];
}

/** Runs all events of a mode in one lab. */
export async function runEvents(
  mode: string,
  ...extraArgs: readonly string[]
): Promise<readonly EventResult[]> {
  const args = ['scripts/test/lab.mjs', '--mode', mode, '--all', ...extraArgs];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  const lines = stdout.trim().split('\n');
  return lines.map((line) => JSON.parse(line));
}

export function findResult(results: readonly EventResult[], name: string): EventResult {
  const found = results.find(({ event }) => event === name);
  if (found === undefined) throw new Error(`The lab reported no result for ${name}`);
  return found;
}

export function listBrokenFlows({ flows }: EventOutcome): readonly string[] {
  const broken = Object.entries(flows).filter(([, works]) => !works);
  return broken.map(([name]) => name).sort();
}

/** Returns the ids of the checks of `doctor` that warned or failed. */
export function listProblems({ doctor }: EventResult): readonly string[] {
  return doctor.checks
    .filter(({ status }) => ['warn', 'fail'].includes(status))
    .map(({ id }) => id);
}

/** Returns the number of lost packets for each path. */
export function countLostPackets({ traffic }: EventOutcome): Record<string, number> {
  return Object.fromEntries(traffic.map(({ path, sent, received }) => [path, sent - received]));
}
