import { expect, it, onTestFinished } from 'vitest';
import { serveStatusEndpoints } from '../../../../../src/commands/watch/status/health.ts';
import { createWatchMetrics } from '../../../../../src/commands/watch/status/metrics.ts';
import { freePorts } from '../../../../support/network/ports.ts';

/** @returns what a path answers at an address of this host */
async function serving(host: string, notes: readonly string[], page: () => string) {
  const [port] = await freePorts(1);
  const server = new AbortController();
  onTestFinished(() => server.abort());
  await serveStatusEndpoints(
    `${host}:${port}`,
    createWatchMetrics(),
    () => ({ isReady: false, notes }),
    page,
    server.signal,
  );
  return async (path: string, address = '127.0.0.1') => {
    const answer = await fetch(`http://${address}:${port}${path}`);
    return `${answer.status} ${await answer.text()}`;
  };
}

it('escapes control characters in /readyz', async () => {
  const notes = ['\u001b[2J10.244.1.0-24\r is not a subnet key', 'another'];
  const ask = await serving('127.0.0.1', notes, () => '');
  expect(await ask('/readyz')).toBe(
    '503 \\u001b[2J10.244.1.0-24\\u000d is not a subnet key\nanother\n',
  );
});

it.each([
  [':0', /^\[::\]:[1-9]\d*$/],
  ['127.0.0.1:0', /^127\.0\.0\.1:[1-9]\d*$/],
])('returns the address on which it really listens for %s', async (address, expected) => {
  const server = new AbortController();
  onTestFinished(() => server.abort());
  const getReadiness = () => ({ isReady: true, notes: [] });
  expect(
    await serveStatusEndpoints(
      address,
      createWatchMetrics(),
      getReadiness,
      () => '',
      server.signal,
    ),
  ).toMatch(expected);
});

it('listens on IPv4 and IPv6 if no host is given', async () => {
  const ask = await serving('', [], () => '');
  expect([await ask('/healthz'), await ask('/healthz', '[::1]')]).toEqual(['200 ok\n', '200 ok\n']);
});

it('returns 500 and keeps running if the status page throws', async () => {
  const ask = await serving('127.0.0.1', [], () => {
    throw new TypeError('it is not a function');
  });
  expect(await ask('/')).toBe('500 Internal error: TypeError: it is not a function\n');
  expect(await ask('/healthz')).toBe('200 ok\n');
});
