import { existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setImmediate as nextEventLoopTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { GuardedWrite } from '../../src/core/model/key-store.ts';
import { FileStore } from '../../src/providers/etcd/file-store.ts';
import { systemClock } from '../../src/system-clock.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { captureStoreError } from '../support/etcd/store-error.ts';
import { startWriter, type WriterProcess } from '../support/etcd/writer-process.ts';
import { SleepOnlyClock } from '../support/sleep-only-clock.ts';
import { waitUntil } from '../support/wait.ts';

const PREFIX = '/coreos.com/network';
const NEW_CONFIG: GuardedWrite = {
  key: `${PREFIX}/config`,
  value: '{}',
  liveValue: null,
  revision: null,
  configRevision: null,
};

function newFile(): string {
  return path.join(temporaryFolder(), 'store.json');
}

function open(file: string, timeout = 5_000, clock = systemClock): FileStore {
  return new FileStore(file, PREFIX, timeout, clock);
}

describe('a file store that many processes use at once', () => {
  const WRITERS = 8;
  const TIMES = 12;

  it('loses no write, and is always a valid document', async () => {
    const file = newFile();
    const writers = Array.from({ length: WRITERS }, (_, i) =>
      startWriter(file, { kind: 'count', name: `writer-${i}`, times: TIMES }),
    );
    let running = true;
    const ends = Promise.all(writers.map(({ exitCode: end }) => end)).finally(() => {
      running = false;
    });
    const revisions: number[] = [];
    while (running) {
      if (existsSync(file)) {
        const { revision } = JSON.parse(readFileSync(file, 'utf8')) as { revision: number };
        if (revision !== revisions.at(-1)) revisions.push(revision);
      }
      await nextEventLoopTurn();
    }
    expect(await ends).toEqual(writers.map(() => 0));
    expect(revisions).toEqual(revisions.toSorted((a, b) => a - b));
    const { config, leases, revision } = await open(file).read();
    expect({ value: config?.value, revision }).toEqual({
      value: String(WRITERS * TIMES),
      revision: String(2 * WRITERS * TIMES),
    });
    expect(leases.map(({ value }) => value).toSorted()).toEqual(
      writers
        .flatMap((_, w) => Array.from({ length: TIMES }, (_, i) => `writer-${w}-${i}`))
        .toSorted(),
    );
  });

  it('stays valid after a writer was killed at any moment', async () => {
    const file = newFile();
    for (let round = 0; round < 5; round++) {
      const name = `victim-${round}`;
      const writer = startWriter(file, { kind: 'count', name, times: 100_000 });
      await waitUntil('it to write', () => writer.stdout().length > 3 + round);
      await kill(writer);
    }
    const { config, leases } = await open(file).read();
    const difference = Number(config?.value) - leases.length;
    // A victim may have raised the counter and not yet have created its lease.
    expect(difference).toBeGreaterThanOrEqual(0);
    expect(difference).toBeLessThanOrEqual(5);
    expect(await open(file).write(update(config?.value, config?.revision))).toEqual({
      outcome: 'done',
      revision: expect.any(String),
    });
  });
});

describe('the lock of a file store', () => {
  it('makes a writer wait, and names its holder after the timeout', async () => {
    const file = newFile();
    const holder = startWriter(file, { kind: 'lock' });
    await waitUntil('the lock to be held', () => holder.stdout() === 'locked\n');
    const clock = new SleepOnlyClock();
    expect(await captureStoreError(open(file, 200, clock).write(NEW_CONFIG))).toBe(
      `timeout: ${file} is locked by another flannel-bigip process. Wait for that process to finish, or increase --timeout.`,
    );
    expect(clock.sleptMs).toBeGreaterThanOrEqual(200);
    expect(clock.sleptMs).toBeLessThan(500);
    const { config } = await open(file).read();
    expect(config).toBeNull();
    await kill(holder);
  });

  it('is released when its holder is killed', async () => {
    const file = newFile();
    const holder = startWriter(file, { kind: 'lock' });
    await waitUntil('the lock to be held', () => holder.stdout() === 'locked\n');
    const waiting = open(file).write(NEW_CONFIG);
    await kill(holder);
    expect(await waiting).toEqual({ outcome: 'done', revision: '1' });
  });

  it('also applies to symbolic links to the file', async () => {
    const file = newFile();
    await open(file).write(NEW_CONFIG);
    const link = path.join(temporaryFolder(), 'link.json');
    symlinkSync(file, link);
    const holder = startWriter(file, { kind: 'lock' });
    await waitUntil('the lock to be held', () => holder.stdout() === 'locked\n');
    expect(await captureStoreError(open(link, 100).write(update('{}', '1')))).toBe(
      `timeout: ${file} is locked by another flannel-bigip process. Wait for that process to finish, or increase --timeout.`,
    );
    await kill(holder);
    expect(await open(link).write(update('{}', '1'))).toEqual({ outcome: 'done', revision: '2' });
    expect((await open(file).read()).config?.value).toBe('new');
  });

  it('does not block writes to another file', async () => {
    const holder = startWriter(newFile(), { kind: 'lock' });
    await waitUntil('the lock to be held', () => holder.stdout() === 'locked\n');
    expect(await open(newFile()).write(NEW_CONFIG)).toEqual({ outcome: 'done', revision: '1' });
    await kill(holder);
  });
});

describe('a file store whose file', () => {
  it('is missing reads as empty, and is not created by a read', async () => {
    const file = newFile();
    expect(await open(file).read()).toEqual({
      api: 'file',
      prefix: PREFIX,
      revision: '0',
      clusterId: null,
      config: null,
      leases: [],
    });
    expect(existsSync(file)).toBe(false);
  });

  it('is in a missing folder is created by the first write', async () => {
    const file = path.join(temporaryFolder(), 'not', 'yet', 'store.json');
    expect(await open(file).write(NEW_CONFIG)).toEqual({ outcome: 'done', revision: '1' });
    expect(JSON.parse(readFileSync(file, 'utf8'))).toEqual({
      flannelBigipStore: 1,
      revision: 1,
      keys: { [NEW_CONFIG.key]: { value: '{}', revision: 1 } },
    });
  });

  const NOT_JSON = 'is not valid JSON. Check the path, or restore the file from a backup.';
  const NO_STORE =
    'is neither a flannel-bigip store file nor an etcd dump. Create a dump with `etcdctl get --prefix PREFIX -w json` or, for the v2 store, `GET /v2/keys/PREFIX?recursive=true`.';
  const key = (parts: object) =>
    `{"flannelBigipStore":1,"revision":1,"keys":{"/a":${JSON.stringify(parts)}}}`;

  it.each([
    ['is empty', '', NOT_JSON],
    ['is cut off', '{"flannelBigipStore":1,"revision":1,"keys":{', NOT_JSON],
    ['is YAML', 'flannelBigipStore: 1\n', NOT_JSON],
    ['has another version', '{"flannelBigipStore":2,"revision":1,"keys":{}}', NO_STORE],
    ['has no revision', '{"flannelBigipStore":1,"keys":{}}', NO_STORE],
    ['has no keys', '{"flannelBigipStore":1,"revision":1}', NO_STORE],
    ['has a key without revision', key({ value: '' }), NO_STORE],
    [
      'has a key with an invalid expiry time',
      key({ value: '', revision: 1, expires: 'tomorrow' }),
      NO_STORE,
    ],
  ])('%s is an error, and is left as it is', async (_, text, why) => {
    const file = newFile();
    writeFileSync(file, text);
    const expectedError = `bad-store: ${file} ${why}`;
    expect(await captureStoreError(open(file).read())).toBe(expectedError);
    expect(await captureStoreError(open(file).write(NEW_CONFIG))).toBe(expectedError);
    expect(readFileSync(file, 'utf8')).toBe(text);
  });

  it('is a folder is an error', async () => {
    const folder = temporaryFolder();
    expect(await captureStoreError(open(folder).read())).toBe(
      `bad-store: Cannot read ${folder} (EISDIR). Check the path and the file permissions.`,
    );
  });

  it('cannot be made because its folder is a file is an error', async () => {
    const folder = newFile();
    writeFileSync(folder, '');
    const file = path.join(folder, 'store.json');
    expect(await captureStoreError(open(file).write(NEW_CONFIG))).toBe(
      `bad-store: Cannot read ${file} (ENOTDIR). Check the path and the file permissions.`,
    );
  });

  it('has expired keys treats them as absent', async () => {
    const file = newFile();
    const keys = {
      [`${PREFIX}/config`]: { value: 'old', revision: 3, expires: '2020-01-01T00:00:00Z' },
    };
    writeFileSync(file, JSON.stringify({ flannelBigipStore: 1, revision: 3, keys }));
    expect((await open(file).read()).config).toBeNull();
    expect(await open(file).write(NEW_CONFIG)).toEqual({ outcome: 'done', revision: '4' });
    expect((await open(file).read()).config).toEqual({
      key: `${PREFIX}/config`,
      value: '{}',
      revision: '4',
      expires: false,
      ttl: null,
    });
  });
});

function update(liveValue: string | undefined, revision: string | undefined): GuardedWrite {
  const current = { liveValue: liveValue ?? null, revision: revision ?? null };
  return { ...NEW_CONFIG, ...current, value: 'new' };
}

async function kill({ child, exitCode: end }: WriterProcess): Promise<void> {
  child.kill('SIGKILL');
  expect(await end).toBeNull();
}
