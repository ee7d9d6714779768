import path from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { readRecordedDurations } from './duration-recorder.ts';

/**
 * Starts the slow files first, so that no worker is idle at the end of a run. Vitest's own record of durations is missing in a fresh
 * clone. It then starts the largest files first, but many slow files are small.
 */
export class SlowFirstSequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const secondsByFile = readRecordedDurations();
    const getSeconds = ({ moduleId }: TestSpecification) =>
      secondsByFile[path.relative(this.ctx.config.root, moduleId)] ?? 0;
    const defaultOrder = await super.sort(files);
    return defaultOrder.toSorted((a, b) => getSeconds(b) - getSeconds(a));
  }
}
