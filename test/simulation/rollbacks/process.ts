/** Runs one command in this process, and disturbs one of its writes. */
import { Readable, Writable } from 'node:stream';
import type { GuardedWrite, KeyStore, KeyWriteResult } from '../../../src/core/model/key-store.ts';
import type { Runtime } from '../../../src/io/output/runtime.ts';
import { StoreError } from '../../../src/providers/etcd/errors.ts';
import { createTestRuntime } from '../../support/cli/in-process.ts';
import { SleepOnlyClock } from '../../support/sleep-only-clock.ts';
import { runCommand } from '../actors/run-command.ts';
import type { Interruption } from './history.ts';

interface Surroundings {
  /** The working directory, which also holds the backups. */
  readonly folder: string;
  readonly connection: KeyStore;
  readonly now: Date;
  onOutput(text: string): void;
  onRead(): void;
  /** Returns how the command is interrupted at this write, if at all. */
  beforeWrite(index: number): Promise<Interruption | null>;
  afterWrite(key: string): Promise<void>;
}

/** Returns the exit status, or null if the process was killed. A killed process waits forever, so none of its code runs again. */
export function runProcess(
  args: readonly string[],
  surroundings: Surroundings,
): Promise<number | null> {
  const { connection, beforeWrite, afterWrite } = surroundings;
  const ctrlC = new AbortController();
  const { promise: killed, resolve: exitByKill } = Promise.withResolvers<null>();
  const kill = () => new Promise<never>(() => exitByKill(null));
  let writeCount = 0;

  async function write(change: GuardedWrite, signal?: AbortSignal): Promise<KeyWriteResult> {
    if (signal?.aborted) return { outcome: 'aborted' };
    const interruption = await beforeWrite(writeCount++);
    if (interruption === 'kill-before') return kill();

    const result = await connection.write(change, signal);
    if (result.outcome === 'done') await afterWrite(change.key);
    if (interruption === 'ctrl-c') ctrlC.abort();
    if (interruption === 'lost-reply') throw new StoreError('timeout', 'etcd did not respond.');
    return interruption === 'kill-after' ? kill() : result;
  }

  const { api, clock, description, prefix } = connection;
  const keyStore: KeyStore = {
    ...{ api, clock, description, prefix, settle: 0, write },
    read(previous) {
      surroundings.onRead();
      return connection.read(previous);
    },
    readKeys: (path) => connection.readKeys(path),
    listNetworkConfigKeys: () => connection.listNetworkConfigKeys(),
    close: () => undefined,
  };
  const exited = runCommand(args, createRuntime(surroundings, keyStore, ctrlC.signal));
  return Promise.race([exited, killed]).finally(() => connection.close());
}

function createRuntime(
  { folder, now, onOutput }: Surroundings,
  keyStore: KeyStore,
  signal: AbortSignal,
): Runtime {
  const stdout = new Writable({
    decodeStrings: false,
    write(text: string, _encoding, done) {
      onOutput(text);
      done();
    },
  });
  const clock = Object.assign(new SleepOnlyClock(), { now: () => now });
  const env = { XDG_STATE_HOME: folder };
  const fields = { cwd: folder, env, clock, stdin: Readable.from([]), stdout, stderr: stdout };
  const sendHttpRequest = () => Promise.reject(new Error('A history has only etcd.'));
  return {
    ...createTestRuntime(fields, signal),
    transport: { openKeyStore: () => keyStore, sendHttpRequest },
  };
}
