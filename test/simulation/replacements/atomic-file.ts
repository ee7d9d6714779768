/** Replaces src/io/files/atomic-file.ts, whose asynchronous I/O would race with the fake clock. */
import { writeFileSync } from 'node:fs';
import type * as original from '../../../src/io/files/atomic-file.ts';

export const writeAtomic: typeof original.writeAtomic = async (file, text, mode) => {
  writeFileSync(file, text, mode === undefined ? {} : { mode });
};
