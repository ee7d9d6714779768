import http from 'node:http';
import net from 'node:net';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { EtcdConnection } from '../../src/providers/etcd/connection.ts';
import { openStore } from '../../src/providers/etcd/open-store.ts';
import { createEtcdTestConnection, trustedTls } from '../support/etcd/connection.ts';
import { captureStoreError } from '../support/etcd/store-error.ts';
import { FakeClock } from '../support/fake-clock.ts';
import { type Certificates, getTestCertificates } from '../support/network/certificates.ts';
import { freePorts, listenOnFreePort } from '../support/network/ports.ts';
import { waitUntil } from '../support/wait.ts';

/** How much later than its timeout a command may end. */
const MARGIN = 300;

let certificates: Certificates;
let silent: net.Server;
let silentConnectionCount = 0;
let web: http.Server;
/** Ports of loopback where nothing listens. */
let closedPorts: readonly number[];

beforeAll(async () => {
  certificates = getTestCertificates();
  silent = net.createServer(() => {
    silentConnectionCount += 1;
  });
  web = http.createServer((_request, response) => {
    response.setHeader('content-type', 'text/html');
    response.end('<html><body>It works!</body></html>');
  });
  await Promise.all([silent, web].map(listenOnFreePort));
  closedPorts = await freePorts(2);
});
afterAll(() => {
  silent.close();
  web.close();
});

function getPort(server: net.Server): number {
  return (server.address() as net.AddressInfo).port;
}

describe.each(['v2', 'v3'] as const)('opening the %s store', (api) => {
  const open = (endpoints: readonly string[], changes: Partial<EtcdConnection> = {}) =>
    captureStoreError(openStore(createEtcdTestConnection(endpoints, changes), api));

  /**
   * Opens the store on a fake clock, and advances that clock by the timeout plus the margin. Returns
   * the error, or null if the store is still waiting for a response.
   */
  async function openUntilTimeout(
    endpoints: readonly string[],
    settings: Partial<EtcdConnection> & { readonly timeout: number },
  ): Promise<string | null> {
    const clock = new FakeClock();
    const startTimer = vi.spyOn(clock, 'startTimer');
    const connectionsBefore = silentConnectionCount;
    const error = open(endpoints, { ...settings, clock });
    await waitUntil(
      'the first attempt',
      () => startTimer.mock.calls.length > 0 && silentConnectionCount > connectionsBefore,
    );

    await clock.advance(settings.timeout + MARGIN);
    return Promise.race([error, null]);
  }

  it('names the host that refuses the connection', async () => {
    expect(await open([`http://127.0.0.1:${closedPorts[0]}`])).toBe(
      `unreachable: Cannot connect to etcd at 127.0.0.1:${closedPorts[0]}: the connection was refused. Check the endpoint address, and make sure that etcd is running.`,
    );
  });

  it('names every endpoint if all refuse the connection', async () => {
    const [a, b] = closedPorts.map((port) => `127.0.0.1:${port}`);
    expect(await open([`http://${a}`, `http://${b}`])).toBe(
      `unreachable: All 2 etcd endpoints (${a}, ${b}) failed. ` +
        `Cannot connect to etcd at ${a}: the connection was refused. ` +
        `Cannot connect to etcd at ${b}: the connection was refused. ` +
        'Check the endpoint address, and make sure that etcd is running.',
    );
  });

  it('names a host that cannot be resolved', async () => {
    expect(await open(['http://etcd.invalid:2379'])).toBe(
      'unreachable: Cannot connect to etcd at etcd.invalid:2379: the host name cannot be resolved. Check the host name, or use an IP address.',
    );
  });

  it('reports a server that is not etcd', async () => {
    const host = `127.0.0.1:${getPort(web)}`;
    expect(await open([`http://${host}`])).toBe(
      api === 'v2'
        ? `refused: The server at ${host} is not etcd (HTTP 200). Check the address and port of the endpoint.`
        : `api-off: The server at ${host} does not support HTTP/2, which etcd's v3 API requires. Check the endpoint address and any proxies in between. For etcd 2, which has only the v2 API, pass --etcd-api v2.`,
    );
  });

  it.each(['http', 'https'])('times out over %s if the host does not respond', async (scheme) => {
    const host = `127.0.0.1:${getPort(silent)}`;
    const endpoints = [`${scheme}://${host}`];
    const settings = { timeout: 700, tls: trustedTls(certificates) };
    const error = `timeout: Cannot connect to etcd at ${host}: the request timed out. Check the endpoint address and any firewalls, or increase --timeout.`;

    expect(await openUntilTimeout(endpoints, settings)).toBe(error);
    // On real time, the client library reports its own timeout first.
    expect(await open(endpoints, settings)).toBe(error);
  });

  it.each([500, 2500])(
    'times out within %i ms even if two hosts do not respond',
    async (timeout) => {
      const [a, b] = [`127.0.0.1:${getPort(silent)}`, `localhost:${getPort(silent)}`];
      expect(await openUntilTimeout([`http://${a}`, `http://${b}`], { timeout })).toBe(
        `timeout: All 2 etcd endpoints (${a}, ${b}) failed. ` +
          `Cannot connect to etcd at ${a}: the request timed out. Cannot connect to etcd at ${b}: the request timed out. ` +
          'Check the endpoint address and any firewalls, or increase --timeout.',
      );
    },
  );
});
