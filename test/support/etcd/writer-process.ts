import { type ChildProcess, spawn } from 'node:child_process';
import path from 'node:path';
import { withBundle } from '../../../scripts/lib/bundle-typescript.mjs';
import type { WriterJob } from './writer-script.ts';

/** A process that writes to a file store. */
export interface WriterProcess {
  readonly child: ChildProcess;
  /** Returns the output on stdout so far. */
  stdout(): string;
  /** Resolves to the exit code, or to null if a signal killed the process. */
  readonly exitCode: Promise<number | null>;
}

/** Starts a process that carries out a job on a store file. */
export type WriterSpawner = (file: string, job: WriterJob) => WriterProcess;

/** Bundles the writer script. The spawner works until `useSpawner` has finished. */
export function withWriterSpawner(
  useSpawner: (spawner: WriterSpawner) => Promise<void>,
): Promise<void> {
  return withBundle({ entryPoints: ['test/support/etcd/writer-script.ts'] }, (folder) => {
    const script = path.join(folder, 'writer-script.js');
    return useSpawner((file, job) => spawnWriter(script, file, job));
  });
}

function spawnWriter(script: string, file: string, job: WriterJob): WriterProcess {
  const child = spawn(process.execPath, [script, file, JSON.stringify(job)], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let stdout = '';
  child.stdout.on('data', (chunk) => {
    stdout += String(chunk);
  });
  return {
    child,
    stdout: () => stdout,
    exitCode: new Promise((resolve) => child.once('close', (code) => resolve(code))),
  };
}
