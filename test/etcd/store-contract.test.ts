import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { configKey, subnetsFolder } from '../../src/core/flannel/snapshot.ts';
import type { KeyStore } from '../../src/core/model/key-store.ts';
import { STORE_FIXTURES, type StoreFixture } from '../support/etcd/store-fixtures.ts';
import type { ExternalStoreClient, KeyspaceWithRevisions } from '../support/etcd/test-client.ts';

const CONFIG = '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}';
const LEASE = '{"PublicIP":"10.1.10.245","BackendType":"vxlan"}';
const NODE = '{"PublicIP":"10.1.10.1","BackendType":"vxlan"}';
const DAY = 86_400;

let count = 0;

for (const { name, start, testOptions = {} } of STORE_FIXTURES) {
  describe(`the store ${name}`, testOptions, () => defineContractTests(start));
}

function defineContractTests(start: () => Promise<StoreFixture>): void {
  let bench: StoreFixture;
  let otherClient: ExternalStoreClient;
  let prefix: string;
  let store: KeyStore;
  let config: string;
  let subnet: (name: string) => string;
  /** The revision of a key now; null when it is not there. */
  let readRevision: (key: string) => Promise<string | null>;
  /** Writes with guards as they hold now, except for what is given. */
  let write: (
    change: { key: string; value: string | null } & Partial<{
      ttl: number | null;
      revision: string | null;
      configRevision: string | null;
    }>,
  ) => ReturnType<KeyStore['write']>;

  beforeAll(async () => {
    bench = await start();
    otherClient = bench.externalClient;
    await otherClient.put('/site', 'a key that is no part of any network');
    await otherClient.remove('/site');
  });
  afterAll(() => bench.stop());

  beforeEach(() => {
    prefix = `/site-${++count}/network`;
    store = bench.open(prefix);
    config = configKey(prefix);
    subnet = (name) => `${subnetsFolder(prefix)}${name}`;
    readRevision = async (key) => (await otherClient.keys())[key]?.revision ?? null;
    write = async (change) => {
      const keys = await otherClient.keys();
      return store.write({
        liveValue: keys[change.key]?.value ?? null,
        revision: keys[change.key]?.revision ?? null,
        configRevision: keys[config]?.revision ?? null,
        ...change,
      });
    };
  });
  afterEach(() => store.close());

  describe('reading', () => {
    it('finds neither config nor leases under an empty prefix', async () => {
      expect(await store.read()).toEqual({
        api: bench.api,
        prefix,
        revision: expect.stringMatching(/^\d+$/),
        clusterId: bench.api === 'file' ? null : expect.stringMatching(/^[0-9a-f]{8,16}$/),
        config: null,
        leases: [],
      });
    });

    it('finds the config and every key under subnets/, and no others', async () => {
      await otherClient.put(config, CONFIG);
      await otherClient.put(subnet('10.244.100.0-24'), LEASE);
      await otherClient.put(subnet('10.244.10.0-24'), NODE, DAY);
      await otherClient.put(subnet('rack-1/10.244.11.0-24'), 'deeper');
      await otherClient.put(subnet('bigip'), 'no lease at all');
      await otherClient.put(`${prefix}/subnet`, 'beside');
      await otherClient.put(`${prefix}/subnets-old/10.244.12.0-24`, 'beside');
      await otherClient.put(`${prefix}2/config`, 'another network');
      await otherClient.put(`${prefix}2/subnets/10.245.1.0-24`, 'another network');
      const keys = await otherClient.keys();
      const snapshot = await store.read();
      const reportedEntries = [snapshot.config, ...snapshot.leases].map((entry) => [
        entry?.key,
        { value: entry?.value, revision: entry?.revision, expires: entry?.expires },
      ]);
      const expected = [
        config,
        subnet('10.244.100.0-24'),
        subnet('10.244.10.0-24'),
        subnet('rack-1/10.244.11.0-24'),
        subnet('bigip'),
      ];
      expect(Object.fromEntries(reportedEntries)).toEqual(pickKeys(keys, expected));
      expect(reportedEntries).toHaveLength(expected.length);
    });

    it('reads the remaining TTL only of keys that expire', async () => {
      await otherClient.put(config, CONFIG);
      await otherClient.put(subnet('10.244.100.0-24'), LEASE);
      await otherClient.put(subnet('10.244.10.0-24'), NODE, 3600);
      await otherClient.put(subnet('10.244.11.0-24'), NODE, DAY);
      const { leases } = await store.read();
      const queriedTtls = await store.readTtls?.(leases);
      const remainingTtls = Object.fromEntries(
        leases.map(({ key, ttl }) => [key, ttl ?? queriedTtls?.get(key) ?? null]),
      );
      expect(remainingTtls).toEqual({
        [subnet('10.244.100.0-24')]: null,
        [subnet('10.244.10.0-24')]: expect.closeTo(3600, -1),
        [subnet('10.244.11.0-24')]: expect.closeTo(DAY, -1),
      });
    });
  });

  it.each<[what: string, before: [value: string, seconds?: number] | null, string, number | null]>([
    ['creates a key that never expires', null, LEASE, null],
    ['creates a key that expires after its TTL', null, NODE, 7200],
    ['replaces a value and removes the TTL', [NODE, DAY], LEASE, null],
    ['removes the TTL from an unchanged value', [LEASE, DAY], LEASE, null],
    ['adds a TTL to a key that had none', [NODE], NODE, DAY],
  ])('%s', async (_, before, value, ttl) => {
    const key = subnet('10.244.100.0-24');
    await otherClient.put(config, CONFIG);
    if (before) await otherClient.put(key, ...before);
    const storedKeys = await otherClient.keys();
    const result = await write({ key, value, ttl });
    const revision = await readRevision(key);
    expect(result).toEqual({ outcome: 'done', revision });
    expect(await otherClient.keys()).toEqual({
      ...storedKeys,
      [key]: { value, revision, expires: ttl !== null },
    });
    const { leases } = await store.read();
    const remainingTtl = leases[0]?.ttl ?? (await store.readTtls?.(leases))?.get(key) ?? null;
    expect(remainingTtl).toEqual(ttl && expect.closeTo(ttl, -2));
  });

  it('creates a missing config, and returns the revision for the next write', async () => {
    const before = await otherClient.keys();
    const first = await write({ key: config, value: CONFIG });
    const revision = await readRevision(config);
    expect(first).toEqual({ outcome: 'done', revision });
    expect(await otherClient.keys()).toEqual({
      ...before,
      [config]: { value: CONFIG, revision, expires: false },
    });
    const second = await write({ key: config, value: '{}', revision });
    expect(second).toEqual({ outcome: 'done', revision: await readRevision(config) });
    expect((await store.read()).config?.value).toBe('{}');
  });

  describe('removing', () => {
    it.each([
      { what: 'is permanent', seconds: undefined },
      { what: 'expires', seconds: DAY },
    ])('deletes only the given key, if it $what', async ({ seconds }) => {
      await otherClient.put(config, CONFIG);
      await otherClient.put(subnet('10.244.10.0-24'), NODE, DAY);
      await otherClient.put(subnet('10.244.100.0-24'), LEASE, seconds);
      await otherClient.put(subnet('10.244.100.0-25'), LEASE);
      const { [subnet('10.244.100.0-24')]: _, ...rest } = await otherClient.keys();
      expect(await write({ key: subnet('10.244.100.0-24'), value: null })).toEqual({
        outcome: 'done',
        revision: expect.stringMatching(/^\d+$/),
      });
      expect(await otherClient.keys()).toEqual(rest);
    });

    it('succeeds without creating anything if the key does not exist', async () => {
      await otherClient.put(config, CONFIG);
      const before = await otherClient.keys();
      const result = await write({ key: subnet('10.244.100.0-24'), value: null });
      expect(result).toEqual({ outcome: 'done', revision: expect.stringMatching(/^\d+$/) });
      expect(await otherClient.keys()).toEqual(before);
    });
  });

  describe('a write is stale, and changes nothing,', () => {
    /** Puts what a key is to hold; null takes it away. */
    const make = (key: string, value: string | null) =>
      value === null ? otherClient.remove(key) : otherClient.put(key, value);

    async function expectStale(moved: string, change: Parameters<typeof write>[0]): Promise<void> {
      const before = await otherClient.keys();
      const revision = before[moved]?.revision ?? null;
      expect(await write(change)).toEqual({ outcome: 'stale', key: moved, revision });
      expect(await otherClient.keys()).toEqual(before);
    }

    it.each([
      ['creates a key that already exists', null, NODE, LEASE],
      ['updates a key whose value has changed', LEASE, NODE, LEASE],
      ['updates a key that was rewritten with the same value', LEASE, LEASE, LEASE],
      ['updates a key that was deleted', LEASE, null, LEASE],
      ['removes a key whose value has changed', LEASE, NODE, null],
      ['removes a key that was already deleted', LEASE, null, null],
      ['removes a key that was created after the plan', null, NODE, null],
    ])('when it %s', async (_, planned, current, value) => {
      const key = subnet('10.244.100.0-24');
      await otherClient.put(config, CONFIG);
      if (planned !== null) await otherClient.put(key, planned);
      const revision = await readRevision(key);
      await make(key, current);
      await expectStale(key, { key, value, revision });
    });

    describe.each([
      ['creates', false, LEASE],
      ['updates', true, LEASE],
      ['removes', true, null],
    ])('when it %s a lease', (_, keyExists, value) => {
      it.each([
        ['changed', CONFIG, '{}'],
        ['written again', CONFIG, CONFIG],
        ['created', null, CONFIG],
        ['removed', CONFIG, null],
      ])('and the config was %s since the plan', async (_what, planned, current) => {
        const key = subnet('10.244.100.0-24');
        if (keyExists) await otherClient.put(key, NODE);
        if (planned !== null) await otherClient.put(config, planned);
        const configRevision = await readRevision(config);
        await make(config, current);
        await expectStale(config, { key, value, configRevision });
      });
    });
  });

  it('preserves keys and values exactly', async () => {
    const name = '10.244.100.0-24&fd00:10:244:64::-64';
    const value = 'Zürich – “日本” 🙂 a+b=c&d=100%\t"quoted"\\ \n last line\n';
    const created = await write({ key: subnet(name), value });
    expect((await store.read()).leases).toEqual([
      {
        key: subnet(name),
        value,
        revision: created.outcome === 'done' && created.revision,
        expires: false,
        ttl: null,
      },
    ]);
    await write({ key: subnet(name), value: null });
    expect((await store.read()).leases).toEqual([]);
  });

  it('sends nothing once the signal is aborted', async () => {
    await otherClient.put(config, CONFIG);
    const before = await otherClient.keys();
    const change = {
      key: subnet('10.244.100.0-24'),
      value: LEASE,
      liveValue: null,
      revision: null,
      configRevision: await readRevision(config),
    };
    expect(await store.write(change, AbortSignal.abort())).toEqual({ outcome: 'aborted' });
    expect(await otherClient.keys()).toEqual(before);
  });
}

function pickKeys(keys: KeyspaceWithRevisions, names: readonly string[]): KeyspaceWithRevisions {
  return Object.fromEntries(Object.entries(keys).filter(([key]) => names.includes(key)));
}
