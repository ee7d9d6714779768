import { describe, expect, it } from 'vitest';
import type { EtcdConnection } from '../../../../src/providers/etcd/connection.ts';
import { EndpointPool } from '../../../../src/providers/etcd/endpoints.ts';
import {
  StoreError,
  type StoreFailure,
  V2UnavailableError,
} from '../../../../src/providers/etcd/errors.ts';
import { explainV3Error } from '../../../../src/providers/etcd/v3/errors.ts';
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

/** Returns a function that runs one operation, in which the given endpoints fail, and lists its attempts. */
function createRunner(endpoints: readonly string[], settings: Partial<EtcdConnection>) {
  const clock = { ...systemClock, monotonicMs: () => 0, sleep: async () => undefined };
  const connection = createEtcdTestConnection(endpoints, { clock, timeout: 60_000, ...settings });
  const pool = new EndpointPool(connection, null);
  return async (errors: Record<string, StoreError>) => {
    const attempts: { endpoint: string; timeoutMs: number }[] = [];
    const operation = async (endpoint: string, timeoutMs: number) => {
      attempts.push({ endpoint, timeoutMs });
      if (errors[endpoint]) throw errors[endpoint];
    };
    await pool.run(operation).catch(() => undefined);
    return attempts;
  };
}

const timeout = new StoreError('timeout', 'Failed.');

describe('after an endpoint without the v3 API', () => {
  const noV3 = explainV3Error('http://a', new Error('12 UNIMPLEMENTED: HTTP status code 404'));
  const endpoints = ['http://a', 'http://b', 'http://c'];

  it.each(endpoints)('tries each endpoint once if %s lacks that API', async (endpoint) => {
    const run = createRunner(endpoints, { isV3Optional: true });
    const silent = Object.fromEntries(endpoints.map((other) => [other, timeout]));
    const attempts = await run({ ...silent, [endpoint]: noV3 });
    expect(attempts.map((attempt) => attempt.endpoint)).toEqual(endpoints);

    const others = attempts.filter((attempt) => attempt.endpoint !== endpoint);
    expect(others.map(({ timeoutMs }) => timeoutMs)).toEqual([2_000, 2_000]);
  });

  it('gives a member the usual time and a retry if the command needs v3', async () => {
    const run = createRunner(['http://a', 'http://b'], {});
    const attempts = await run({ 'http://a': noV3, 'http://b': timeout });
    expect(attempts.map(({ timeoutMs }) => timeoutMs)).toEqual([2_000, 30_000, 2_000, 60_000]);
  });

  it('retries a member that has no leader', async () => {
    const run = createRunner(['http://a', 'http://b'], { isV3Optional: true });
    const noLeader = new StoreError('no-leader', 'Failed.');
    expect(await run({ 'http://a': noV3, 'http://b': noLeader })).toHaveLength(4);
  });
});

describe('after an endpoint without the v2 API', () => {
  const noV2 = new V2UnavailableError('Failed.', {});

  it('gives each other endpoint one short attempt', async () => {
    const run = createRunner(['http://a', 'http://b', 'http://c'], {});
    const attempts = await run({ 'http://a': noV2, 'http://b': timeout, 'http://c': timeout });
    expect(attempts.map(({ timeoutMs }) => timeoutMs)).toEqual([2_000, 2_000, 2_000]);
  });

  it('sends no password over http:// once an https:// endpoint has responded', async () => {
    const credentials = { user: 'flannel', password: 'secret' };
    const run = createRunner(['https://a', 'http://b', 'https://c'], { credentials });
    const attempts = await run({ 'https://a': noV2 });
    expect(attempts.map(({ endpoint }) => endpoint)).toEqual(['https://a', 'https://c']);
  });
});

describe('with a password', () => {
  const untrusted = new StoreError('tls-untrusted', 'Failed.');
  const down = new StoreError('unreachable', 'Failed.');
  const createPasswordRunner = (...endpoints: string[]) => {
    const run = createRunner(endpoints, { credentials: { user: 'root', password: 'secret' } });
    return async (errors: Record<string, StoreError>) =>
      (await run(errors)).map(({ endpoint }) => endpoint);
  };

  it('skips http:// in later operations too, until the TLS fault is gone', async () => {
    const [a, b, plain] = ['https://a', 'https://b', 'http://c'];
    const run = createPasswordRunner(a, b, plain);
    expect(await run({ [a]: untrusted })).toEqual([a, b]);
    expect(await run({ [a]: untrusted, [b]: timeout })).toEqual([b, a, b, a]);
    expect(await run({ [b]: down })).toEqual([b, a]);
    expect(await run({ [a]: down, [b]: down })).toEqual([a, b, plain]);
  });

  it('retries the http:// endpoint that is listed first', async () => {
    const [plain, secure] = ['http://a', 'https://b'];
    const run = createPasswordRunner(plain, secure);
    const attempts = await run({ [plain]: timeout, [secure]: untrusted });
    expect(attempts).toEqual([plain, secure, plain, secure]);
  });
});
