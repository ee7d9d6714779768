import { type ChildProcess, spawn } from 'node:child_process';
import path from 'node:path';
import type { WriterJob } from './writer-script.ts';

/** A process that writes to a file store. */
export interface WriterProcess {
  readonly child: ChildProcess;
  /** Returns the output on stdout so far. */
  stdout(): string;
  /** Resolves to the exit code, or to null if a signal killed the process. */
  readonly exitCode: Promise<number | null>;
}

const WRITER_SCRIPT = path.join(import.meta.dirname, 'writer-script.ts');

/** Starts a process that carries out a job on a store file. */
export function startWriter(file: string, job: WriterJob): WriterProcess {
  const child = spawn(process.execPath, [WRITER_SCRIPT, file, JSON.stringify(job)], {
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
