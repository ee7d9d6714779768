import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import type { Reporter, TestModule } from 'vitest/node';

const DURATIONS_FILE = new URL('durations.json', import.meta.url);

/** The order of faster files does not matter, so they are not recorded. */
const MIN_RECORDED_SECONDS = 5;

/** Returns how many seconds each slow test file took, by its path in the repository. */
export function readRecordedDurations(): Record<string, number> {
  return JSON.parse(readFileSync(DURATIONS_FILE, 'utf8'));
}

/** With `RECORD_DURATIONS=1`, updates durations.json for the files that have run, and removes the files that no longer exist. */
export default class DurationRecorder implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    if (!process.env['RECORD_DURATIONS']) return;

    const secondsByFile = readRecordedDurations();
    for (const module of modules) {
      const { collectDuration, duration } = module.diagnostic();
      secondsByFile[module.relativeModuleId] = Math.round((collectDuration + duration) / 1000);
    }
    const slowestFirst = Object.entries(secondsByFile)
      .filter(([file, seconds]) => seconds >= MIN_RECORDED_SECONDS && existsSync(file))
      .toSorted(([, a], [, b]) => b - a);
    writeFileSync(DURATIONS_FILE, `${JSON.stringify(Object.fromEntries(slowestFirst), null, 2)}\n`);
  }
}
