import { beforeEach, describe, expect, it } from 'vitest';
import type { GuardedWrite } from '../../src/core/model/key-store.ts';
import { V3Store } from '../../src/providers/etcd/v3/store.ts';
import { createEtcdTestConnection } from '../support/etcd/connection.ts';
import { watchV3 } from '../support/etcd/events.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { SleepOnlyClock } from '../support/sleep-only-clock.ts';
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

  /** Reopens the store with a clock that measures its pauses, and returns that clock. */
  function reopenWithSleepOnlyClock(): SleepOnlyClock {
    const clock = new SleepOnlyClock();
    store.close();
    store = new V3Store(
      createEtcdTestConnection(etcd.endpoints, { prefix, settle: SETTLE, clock }),
    );
    return clock;
  }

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
    const clock = reopenWithSleepOnlyClock();
    const times: number[] = [];
    for (const name of NAMES) {
      await store.write(creation(name));
      times.push(clock.monotonicMs());
    }
    expect(times).toEqual([0, SETTLE, 2 * SETTLE]);
  });

  it('receives a pause between a removal and the next lease', async () => {
    const clock = reopenWithSleepOnlyClock();
    const created = await store.write(creation('10.244.100.0-24'));
    const revision = created.outcome === 'done' ? created.revision : null;
    await store.write({ ...creation('10.244.100.0-24'), value: null, liveValue: '{}', revision });
    const removedAt = clock.monotonicMs();
    await store.write(creation('10.244.101.0-24'));
    expect(clock.monotonicMs() - removedAt).toBe(SETTLE);
    await waitUntil('all events', () => responses().flat().length === 3);
    expect(responses()).toEqual([
      ['Put subnets/10.244.100.0-24'],
      ['Delete subnets/10.244.100.0-24'],
      ['Put subnets/10.244.101.0-24'],
    ]);
  });

  it('receives the config without a pause, before and after a lease', async () => {
    const clock = reopenWithSleepOnlyClock();
    const config = { ...creation(''), key: `${prefix}/config` };
    const first = await store.write(config);
    const revision = first.outcome === 'done' ? first.revision : null;
    await store.write({ ...creation('10.244.100.0-24'), configRevision: revision });
    await store.write({ ...config, value: '{"a":1}', liveValue: '{}', revision });
    expect(clock.sleptMs).toBe(0);
    await waitUntil('all events', () => responses().flat().length === 3);
    expect(responses().flat()).toEqual(['Put config', 'Put subnets/10.244.100.0-24', 'Put config']);
  });

  it('receives no event for a write that is aborted during the pause', async () => {
    const controller = new AbortController();
    await store.write(creation('10.244.100.0-24'));
    // The pause is longer than the test's timeout, so the write returns only if the abort ends it.
    store.settle = 3_600_000;
    const pausing = store.write(creation('10.244.101.0-24'), controller.signal);
    controller.abort();
    expect(await pausing).toEqual({ outcome: 'aborted' });
    expect((await store.read()).leases.map(({ key }) => key)).toEqual([
      `${prefix}/subnets/10.244.100.0-24`,
    ]);
  });
});
