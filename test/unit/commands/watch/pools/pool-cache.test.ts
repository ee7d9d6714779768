import { expect, it } from 'vitest';
import { PoolCache } from '../../../../../src/commands/watch/pools/pool-cache.ts';
import { explainFailedReading, getReadValue } from '../../../../../src/core/model/reading.ts';

const member = (pool: string, monitored: 'up' | 'down') => ({
  pool,
  address: '10.244.1.5',
  monitored,
});
const ALL_UP = { members: [member('a', 'up'), member('b', 'up')], policies: [] };

it('does not let a slow read of all pools replace a pool that was read later', () => {
  const cache = new PoolCache();
  const slowRead = cache.startRead();
  cache.recordPools(cache.startRead(), ['a'], [member('a', 'down')]);
  cache.recordAll(slowRead, ALL_UP);
  expect(getReadValue(cache.pools)).toMatchObject({
    members: [member('a', 'down'), member('b', 'up')],
  });

  cache.recordAll(cache.startRead(), ALL_UP);
  expect(getReadValue(cache.pools)).toEqual(ALL_UP);
});

it('ignores the result and the failure of a read that started before the cached one', () => {
  const cache = new PoolCache();
  const slowRead = cache.startRead();
  cache.recordAll(cache.startRead(), ALL_UP);

  cache.recordAll(slowRead, { members: [] });
  cache.recordPools(slowRead, ['a'], []);
  cache.recordFailure(slowRead, 'Timeout.');
  expect(getReadValue(cache.pools)).toEqual(ALL_UP);
});

it('lists a pool as empty once it has lost its members, and retains the policies', () => {
  const cache = new PoolCache();
  cache.recordAll(cache.startRead(), { ...ALL_UP, emptyPools: ['c'] });
  cache.recordPools(cache.startRead(), ['a'], []);
  expect(getReadValue(cache.pools)).toEqual({
    members: [member('b', 'up')],
    emptyPools: ['a', 'c'],
    policies: [],
  });
});

it('leaves the pools unknown after a failure, until a later read of all pools', () => {
  const cache = new PoolCache();
  const slowRead = cache.startRead();
  cache.recordFailure(cache.startRead(), 'Timeout.');
  cache.recordAll(slowRead, ALL_UP);
  cache.recordPools(cache.startRead(), ['a'], []);
  expect(explainFailedReading(cache.pools)).toBe('Timeout.');

  cache.recordAll(cache.startRead(), ALL_UP);
  expect(getReadValue(cache.pools)).toEqual(ALL_UP);
});
