// A script that writes to a file store from a separate process, for tests of concurrent access.
import { writeSync } from 'node:fs';
import { withFileLock } from '../../../src/providers/etcd/file-lock.ts';
import { FileStore } from '../../../src/providers/etcd/file-store.ts';
import { systemClock } from '../../../src/system-clock.ts';

/** The task of a writer process. Each task reports its progress on stdout. */
export type WriterJob =
  /** Increments the counter in the config key `times` times, and creates a lease each time. */
  | { readonly kind: 'count'; readonly name: string; readonly times: number }
  /** Acquires the file lock and holds it until the test kills the process. */
  | { readonly kind: 'lock' };

const PREFIX = '/coreos.com/network';
const CONFIG_KEY = `${PREFIX}/config`;

async function main(file: string, job: WriterJob): Promise<void> {
  if (job.kind === 'lock') {
    await withFileLock(file, 1_000, systemClock, () => {
      writeSync(1, 'locked\n');
      return new Promise((done) => setTimeout(done, 60_000));
    });
    return;
  }
  const store = new FileStore(file, PREFIX, 60_000, systemClock);
  for (let i = 0; i < job.times; i++) {
    while (!(await incrementCounter(store)));
    await createLease(store, `${job.name}-${i}`);
    writeSync(1, '.');
  }
}

/** Returns false if another process wrote first. */
async function incrementCounter(store: FileStore): Promise<boolean> {
  const { config } = await store.read();
  const result = await store.write({
    key: CONFIG_KEY,
    value: String(Number(config?.value ?? 0) + 1),
    liveValue: config?.value ?? null,
    revision: config?.revision ?? null,
    configRevision: config?.revision ?? null,
  });
  return result.outcome === 'done';
}

async function createLease(store: FileStore, name: string): Promise<void> {
  for (;;) {
    const { config } = await store.read();
    const result = await store.write({
      key: `${PREFIX}/subnets/${name}`,
      value: name,
      liveValue: null,
      revision: null,
      configRevision: config?.revision ?? null,
    });
    if (result.outcome === 'done') return;
    if (result.outcome === 'stale' && result.key !== CONFIG_KEY)
      throw new Error(`${name} is there`);
  }
}

const [, , file = '', job = ''] = process.argv;
void main(file, JSON.parse(job) as WriterJob);
