import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { GuardedWrite } from '../../src/model/key-store.ts';
import { V3Store } from '../../src/providers/etcd/v3/store.ts';
import { systemClock } from '../../src/system-clock.ts';
import { createEtcdTestConnection } from '../support/etcd/connection.ts';
import { watchV3 } from '../support/etcd/events.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { waitUntil } from '../support/wait.ts';

const SETTLE = 300;
const NAMES = ['10.244.100.0-24', '10.244.101.0-24', '10.244.102.0-24'];

let count = 0;

const etcd = useEtcd();

describe('a flanneld that watches the v3 store', () => {
  let prefix: string;
  let store: V3Store;
  let watch: Awaited<ReturnType<typeof watchV3>>;
  /** The keys of each response of the watch, as `Put NAME` or `Delete NAME`. */
  const responses = () =>
    watch.responses.map((events) =>
      events.map(({ type, key }) => `${type} ${key.slice(prefix.length + 1)}`),
    );

  beforeEach(async () => {
    prefix = `/site-${++count}`;
    store = new V3Store(createEtcdTestConnection(etcd.endpoints, { prefix, settle: SETTLE }));
    watch = await watchV3(etcd.endpoints[0] ?? '', `${prefix}/`);
    return () => {
      store.close();
      return watch.stop();
    };
  });

  function creation(name: string): GuardedWrite {
    return {
      key: `${prefix}/subnets/${name}`,
      value: '{}',
      liveValue: null,
      revision: null,
      configRevision: null,
    };
  }

  it('receives subnet keys with a pause between them', async () => {
    const times: number[] = [performance.now()];
    for (const name of NAMES) {
      await store.write(creation(name));
      times.push(performance.now());
    }
    const [start = 0, first = 0, second = 0, third = 0] = times;
    expect(first - start).toBeLessThan(SETTLE);
    expect(second - start).toBeGreaterThanOrEqual(SETTLE);
    expect(third - start).toBeGreaterThanOrEqual(2 * SETTLE);
  });

  it('receives a pause between a removal and the next lease', async () => {
    const created = await store.write(creation('10.244.100.0-24'));
    const revision = created.outcome === 'done' ? created.revision : null;
    const start = performance.now();
    await store.write({ ...creation('10.244.100.0-24'), value: null, liveValue: '{}', revision });
    await store.write(creation('10.244.101.0-24'));
    expect(performance.now() - start).toBeGreaterThanOrEqual(SETTLE);
    await waitUntil('all events', () => responses().flat().length === 3);
    expect(responses()).toEqual([
      ['Put subnets/10.244.100.0-24'],
      ['Delete subnets/10.244.100.0-24'],
      ['Put subnets/10.244.101.0-24'],
    ]);
  });

  it('receives the config without a pause, before and after a lease', async () => {
    // On this clock, the writes take no time, so any pause would be recorded however slow etcd is.
    const sleep = vi.fn(() => Promise.resolve());
    store.close();
    const clock = { ...systemClock, monotonicMs: () => 1_000_000, sleep };
    store = new V3Store(
      createEtcdTestConnection(etcd.endpoints, { prefix, settle: SETTLE, clock }),
    );
    const config = { ...creation(''), key: `${prefix}/config` };
    const first = await store.write(config);
    const revision = first.outcome === 'done' ? first.revision : null;
    await store.write({ ...creation('10.244.100.0-24'), configRevision: revision });
    await store.write({ ...config, value: '{"a":1}', liveValue: '{}', revision });
    expect(sleep).not.toHaveBeenCalled();
    await waitUntil('all events', () => responses().flat().length === 3);
    expect(responses().flat()).toEqual(['Put config', 'Put subnets/10.244.100.0-24', 'Put config']);
  });

  it('receives no event for a write that is aborted during the pause', async () => {
    const controller = new AbortController();
    await store.write(creation('10.244.100.0-24'));
    const start = performance.now();
    const pausing = store.write(creation('10.244.101.0-24'), controller.signal);
    controller.abort();
    expect(await pausing).toEqual({ outcome: 'aborted' });
    expect(performance.now() - start).toBeLessThan(SETTLE);
    expect((await store.read()).leases.map(({ key }) => key)).toEqual([
      `${prefix}/subnets/10.244.100.0-24`,
    ]);
  });
});
