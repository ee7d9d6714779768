// A server on loopback takes the place of the virtual server. test/lab/probe.test.ts covers TLS and failures, with a real proxy.
import { once } from 'node:events';
import http from 'node:http';
import net from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { putPool, putVirtualServer } from '../support/bigip/applications.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { startCli } from '../support/cli/process.ts';
import { ExistingSetup, NODES, serveFlannelCluster } from '../support/existing-setup.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';

const startBigip = useBigipSimulators();
const POD_IPS = ['10.244.23.5', '10.244.23.6'];

interface ShopOptions {
  readonly ipProtocol?: string;
  readonly isDisabled?: boolean;
  readonly state?: 'up' | 'down';
}

/** Creates an application with two pods, whose virtual server `web_vs` has the address of `server`. */
async function createShop(server: net.Server, { state = 'up', ...settings }: ShopOptions = {}) {
  const sockets: net.Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket.on('error', () => undefined)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  const destination = `127.0.0.1:${(server.address() as net.AddressInfo).port}`;

  const bigip = await startBigip();
  bigip.put('net/route', { name: 'node-151', network: '10.244.23.0/24', gw: '10.1.10.151' });
  putPool(
    bigip,
    '/Common/web',
    POD_IPS.map((address) => ({ address, port: 8080, state })),
  );
  putVirtualServer(bigip, '/Common/web_vs', { destination, pool: '/Common/web', ...settings });
  const nodeByIp = Object.fromEntries(POD_IPS.map((ip) => [ip, 'node-151']));
  const api = await serveFlannelCluster(NODES, [sliceOf('web', nodeByIp)]);
  const setup = new ExistingSetup([bigip], ['--kubeconfig', api.kubeconfig('admin')]);

  const trace = (...args: string[]) => setup.doctor(['trace', ...args]);
  return { setup, trace, sockets, destination, url: `http://${destination}/cart` };
}

const respondWith = (status: number, headers = {}) =>
  http.createServer((_, response) => response.writeHead(status, headers).end());

describe('doctor trace --probe', () => {
  it('sends two plain GET requests for each member, on new connections, and nothing without the flag', async () => {
    const requests: unknown[] = [];
    const server = http.createServer(({ method, url, headers }, response) => {
      requests.push({ method, url, host: headers.host, authorization: headers.authorization });
      response.end();
    });
    const { trace, sockets, destination } = await createShop(server);
    const url = `http://user:secret@${destination}/a b/ü;'$(x)?token=1`;

    expect(await trace(url)).toEndWith(0, {
      stdout: ['No client request was sent. To send one, add --probe'],
    });
    expect(sockets).toHaveLength(0);

    expect(await trace(url, '--probe')).toEndWith(0, {
      stdout: ['4 of 4 answered: HTTP 200, median'],
    });
    expect(sockets).toHaveLength(4);
    expect(requests).toEqual(
      Array(4).fill({ method: 'GET', url: "/a%20b/%C3%BC;'$(x)", host: destination }),
    );
  });

  it.each([
    ['a 5xx status', () => respondWith(503), 'fail', 'HTTP 503'],
    ['a 4xx status', () => respondWith(404), 'warn', 'HTTP 404'],
    ['a redirect', () => respondWith(302, { location: '/' }), 'pass', 'may come from the BIG-IP'],
    ['long headers', () => respondWith(200, { link: 'x'.repeat(30_000) }), 'pass', 'HTTP 200'],
    [
      'an upgrade that it did not ask for',
      () => respondWith(101, { connection: 'Upgrade', upgrade: 'websocket' }),
      'pass',
      'HTTP 101',
    ],
    [
      'another protocol',
      () => net.createServer((socket) => socket.write('SSH-2.0\r\n')),
      'fail',
      'not HTTP',
    ],
  ] as const)('reports %s', async (_, createServer, status, text) => {
    const { trace, url, sockets } = await createShop(createServer());
    const { code, stdout } = await trace(url, '--probe', '-o', 'json');

    expect(code).toBe(status === 'fail' ? 2 : 0);
    expect(JSON.parse(stdout)).toMatchObject({
      ok: status !== 'fail',
      probes: [
        { target: url, status, message: expect.stringContaining(text), attempts: { length: 4 } },
      ],
    });
    expect(sockets).toHaveLength(4);
  });

  it.each([200, 503])('keeps the cause of a failed trace after HTTP %i', async (status) => {
    const { trace, url } = await createShop(respondWith(status), { state: 'down' });
    const { message } = JSON.parse((await trace(url, '-o', 'json')).stdout);
    const { stdout } = await trace(url, '--probe', '-o', 'json');
    expect(JSON.parse(stdout)).toMatchObject({ ok: false, message });
  });

  it('only connects if the protocol is unknown', async () => {
    const { trace, sockets } = await createShop(net.createServer());
    expect(await trace('web_vs')).toEndWith(0, { stdout: ['To open a connection, add --probe.'] });
    expect(await trace('web_vs', '--probe')).toEndWith(0, { stdout: ['proves only the listener'] });
    await expect
      .poll(() => sockets.map(({ closed, bytesRead }) => closed && bytesRead))
      .toEqual([0]);
  });

  it.each([
    [{ ipProtocol: 'udp' }, 0, 'uses UDP'],
    [{ ipProtocol: 'sctp' }, 0, 'uses SCTP'],
    [{ isDisabled: true }, 2, 'is disabled'],
  ])(
    'neither offers nor sends a probe to a virtual server with %j',
    async (settings, code, reason) => {
      const { trace, sockets } = await createShop(net.createServer(), settings);
      expect((await trace('web_vs')).stdout).toContain('No client request was sent.\n');
      expect(await trace('web_vs', '--probe')).toEndWith(code, {
        stdout: [`Not checked: the virtual server ${reason}`],
      });
      expect(sockets).toHaveLength(0);
    },
  );

  it('stops at Ctrl-C while the requests hang', async () => {
    const server = net.createServer();
    const { setup, url } = await createShop(server);
    const args = ['doctor', 'trace', url, '--probe', '--timeout', '1h', ...setup.flags];
    const { child, result } = startCli(args, { cwd: setup.folder, env: setup.env });
    await once(server, 'connection');
    child.kill('SIGINT');
    expect(await result).toEndWith(130, { stdout: '' });
  });

  it('is neither offered nor accepted with --from', async () => {
    const { setup, url, sockets } = await createShop(respondWith(200));
    await setup.doctor(['bundle', 'case.tar.gz']);
    const args = ['doctor', 'trace', url, '--from', 'case.tar.gz'];

    expect(await setup.run(args)).toEndWith(0, { stdout: ['To send one:\n  curl'] });
    expect(await setup.run([...args, '--probe'])).toEndWith(64, {
      stderr: ['--probe cannot be used with --from'],
    });
    expect(sockets).toHaveLength(0);
  });
});
