import { expect, it } from 'vitest';
import { EndpointPool } from '../../../../src/providers/etcd/endpoints.ts';
import { StoreError, type StoreFailure } from '../../../../src/providers/etcd/errors.ts';
import { systemClock } from '../../../../src/system-clock.ts';
import { createEtcdTestConnection } from '../../../support/etcd/connection.ts';

it.each<[StoreFailure, StoreFailure, number]>([
  ['tls-untrusted', 'unreachable', 1],
  // During an election, a healthy member can time out once.
  ['tls-key-usage', 'timeout', 2],
  ['tls-untrusted', 'no-leader', 2],
])('if members fail with %s and %s, each is tried %i times', async (first, second, rounds) => {
  const clock = { ...systemClock, sleep: async () => undefined };
  const endpoints = ['https://a', 'https://b'];
  const pool = new EndpointPool(
    createEtcdTestConnection(endpoints, { clock, timeout: 60_000 }),
    null,
  );

  const attempts: string[] = [];
  const result = pool.run(async (endpoint) => {
    attempts.push(endpoint);
    throw new StoreError(endpoint === endpoints[0] ? first : second, 'Failed.');
  });

  await expect(result).rejects.toThrow('All 2 etcd endpoints');
  expect(attempts).toEqual(Array(rounds).fill(endpoints).flat());
});
