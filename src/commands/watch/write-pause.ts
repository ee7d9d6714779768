// `watch --pause FILE` writes nothing while the file exists, and still monitors. Writes that have begun are finished first, because stopping
// between a deletion and its replacement could cut off a node. Only then has the pause taken effect, and a rollback can start.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { CHART_PAUSE_FILE_NAME } from '../../io/files/pause-file.ts';
import type { Condition, ConditionTracker } from './log.ts';

type PauseState = 'none' | 'finishing-writes' | 'in-effect';

export class WritePause {
  readonly file: string | undefined;
  readonly conditions: ConditionTracker;
  #state: PauseState = 'none';
  #runningBatchCount = 0;

  constructor(file: string | undefined, conditions: ConditionTracker) {
    this.file = file;
    this.conditions = conditions;
  }

  /** True if the last `check` found the pause file, and no write in progress. */
  get isInEffect(): boolean {
    return this.#state === 'in-effect';
  }

  /** Returns whether the pause file exists. While it does, the log, the status page and `/readyz` report the pause. */
  check(): boolean {
    const { file, conditions } = this;
    if (file === undefined) return false;

    if (!existsSync(file)) {
      if (this.#state !== 'none') conditions.log('info', 'The pause has ended');
      this.#state = 'none';
      conditions.update('pause', []);
      return false;
    }

    this.#state = this.#runningBatchCount > 0 ? 'finishing-writes' : 'in-effect';
    conditions.update('pause', [describePause(file, this.#state)]);
    return true;
  }

  /** Runs a batch of writes. Returns null without starting it if the pause file exists. */
  async runUnlessPaused<T>(writeBatch: () => Promise<T>): Promise<T | null> {
    if (this.check()) return null;
    this.#runningBatchCount++;
    try {
      return await writeBatch();
    } finally {
      this.#runningBatchCount--;
    }
  }
}

function describePause(file: string, state: PauseState): Condition {
  const message =
    state === 'in-effect'
      ? `Writes are paused while ${file} exists`
      : 'Finishing the writes in progress before the pause takes effect';
  const fix =
    path.basename(file) === CHART_PAUSE_FILE_NAME
      ? 'Set the Helm value paused to false to resume.'
      : `Delete ${file} to resume.`;
  return { about: 'pause', message, fix, level: 'warn' };
}
