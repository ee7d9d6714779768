import type { KeyStore } from '../../../src/core/model/key-store.ts';
import { watchStore } from '../../../src/providers/etcd/watch.ts';
import { waitUntil } from '../wait.ts';

/** A log of the events of a store watch, with one line per event. */
export interface WatchLog {
  readonly lines: readonly string[];
  /** Waits until the log ends with these lines. */
  waitForLastLines(...lines: readonly string[]): Promise<unknown>;
  /** Resolves to the error that ended the watch, or to null after `stop`. */
  readonly end: Promise<Error | null>;
  stop(): Promise<void>;
}

/**
 * Watches a store from its current state. A change is logged as all keys, relative to the prefix,
 * with their current values. A lost connection is logged as `lost` with the type of failure.
 */
export async function startWatchLog(store: KeyStore): Promise<WatchLog> {
  const initialSnapshot = await store.read();
  const controller = new AbortController();
  const lines: string[] = [];
  const relativeKey = (key: string) => key.slice(store.prefix.length + 1);
  const recordEvents = async () => {
    for await (const event of watchStore(store, initialSnapshot, controller.signal)) {
      if (event.kind === 'lost') lines.push(`lost: ${event.error.failure}`);
      if (event.kind === 'back') lines.push('back');
      if (event.kind !== 'changed') continue;
      const { config, leases } = event.snapshot;
      const keys = [...(config ? [config] : []), ...leases];
      lines.push(
        keys.map(({ key, value }) => `${relativeKey(key)}=${value}`).join(' ') || 'nothing',
      );
    }
  };
  const end = recordEvents().then(
    () => null,
    (error: Error) => error,
  );
  return {
    lines,
    waitForLastLines: (...expectedLines) =>
      waitUntil(`the watch to report ${expectedLines.join(', ')}`, () => {
        if (lines.slice(-expectedLines.length).join('\n') === expectedLines.join('\n')) return true;
        throw new Error(`it reported ${lines.join(', ')}`);
      }),
    end,
    async stop() {
      controller.abort();
      await end;
      store.close();
    },
  };
}
