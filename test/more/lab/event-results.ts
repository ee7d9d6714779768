import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { EventOutcome } from '../../lab/events.ts';

/** A line that `scripts/lab.mjs --all` prints. */
export interface Told extends EventOutcome {
  readonly event: string;
  readonly doctor: {
    readonly code: number;
    readonly checks: readonly { readonly id: string; readonly status: string }[];
  };
  /** What `--shell` was to run. */
  readonly shell?: { readonly code: number; readonly stdout: string };
}

/** Lets every event of a mode happen in one lab. */
export async function runAll(mode: string, ...more: readonly string[]): Promise<readonly Told[]> {
  const words = ['scripts/lab.mjs', '--mode', mode, '--all', ...more];
  const { stdout } = await promisify(execFile)(process.execPath, words);
  const lines = stdout.trim().split('\n');
  return lines.map((line) => JSON.parse(line));
}

export function courseIn(courses: readonly Told[], name: string): Told {
  const found = courses.find(({ event }) => event === name);
  if (found === undefined) throw new Error(`The lab reported no result for ${name}`);
  return found;
}

export function brokenIn({ flows }: EventOutcome): readonly string[] {
  const broken = Object.entries(flows).filter(([, comes]) => !comes);
  return broken.map(([way]) => way).sort();
}

/** Returns the ids of the checks of `doctor` that warned or failed. */
export function listProblems({ doctor }: Told): readonly string[] {
  return doctor.checks
    .filter(({ status }) => ['warn', 'fail'].includes(status))
    .map(({ id }) => id);
}

/** How many packets were lost each way. */
export function lostIn({ traffic }: EventOutcome): Record<string, number> {
  return Object.fromEntries(traffic.map(({ way, sent, received }) => [way, sent - received]));
}
