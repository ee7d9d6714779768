import { describe, expect, it, onTestFinished } from 'vitest';
import { runCli, temporaryFolder } from '../../cli/process.ts';
import { startDroppingPort } from '../../network/dropping-port.ts';
import { reservePort } from '../../network/ports.ts';
import { readNextChunk, startProxy } from '../../network/proxy.ts';
import { DEFAULT_SITE_YAML, storeWith } from '../../sites.ts';
import type { Form } from './world.ts';

const PASSWORD = 'proxy-secret';
/** Only a proxy would look up this name. */
const API_SERVER = 'api.invalid:6443';

/** In the last URL, the user name and the start of the password look like a host and a port. */
const INVALID_URLS = [
  `http://me:${PASSWORD}@127.0.0.1:port`,
  `http://me:${PASSWORD}%zz@127.0.0.1:1`,
  `http://127.0.0.1:1#${PASSWORD}@127.0.0.1:1`,
];

const lacks = (text: string) => expect.not.stringContaining(text);
const NO_TIMEOUT = expect.not.stringMatching(/timed out|--timeout/);

/** Starts a proxy that sends a reply to each request and then closes the connection, or stays silent. Returns its host and port. */
async function startFailingProxy(reply: string | null): Promise<string> {
  const { host, stop } = await startProxy(async (client) => {
    await readNextChunk(client);
    if (reply === null) return new Promise<never>(() => {});
    client.write(reply);
    return null;
  });
  onTestFinished(stop);
  return host;
}

const startRefusingProxy = (status: number) =>
  startFailingProxy(`HTTP/1.1 ${status} Refused\r\nContent-Length: 0\r\n\r\n`);

const findClosedHost = async () => `127.0.0.1:${await reservePort()}`;

function buildProxyVariables(host: string) {
  const url = `http://me:${PASSWORD}@${host}`;
  return { HTTPS_PROXY: url, https_proxy: url };
}

/** Defines the tests that a connection error names its proxy, and blames only what has failed. */
export function defineProxyErrorTests({ command }: Form): void {
  describe("the API server's proxy", () => {
    function readNodes(args: string[], env: Record<string, string>, cluster = {}) {
      const kubeconfig = {
        clusters: [{ name: 'a', cluster: { server: `https://${API_SERVER}`, ...cluster } }],
        users: [{ name: 'a', user: { token: 'token' } }],
        contexts: [{ name: 'a', context: { cluster: 'a', user: 'a' } }],
        'current-context': 'a',
      };
      const cwd = temporaryFolder({
        'flannel-bigip.yaml': DEFAULT_SITE_YAML,
        'store.json': storeWith({}),
        kubeconfig: JSON.stringify(kubeconfig),
      });
      const flags = '--only nodes --kubeconfig kubeconfig --endpoints file:store.json --verbose';
      return runCli([...args, ...flags.split(' ')], { command, cwd, env });
    }

    it.each([
      [403, 'NO_PROXY'],
      [404, 'NO_PROXY'],
      [407, 'user name and password'],
      [503, 'NO_PROXY'],
    ])('is named with its status %i', async (status, fix) => {
      const host = await startRefusingProxy(status);

      expect(await readNodes(['diff'], buildProxyVariables(host))).toEndWith(1, {
        stderr: [
          `Cannot connect to the API server at ${API_SERVER}: the proxy at ${host} responded with HTTP ${status}.`,
          fix,
          NO_TIMEOUT,
          lacks('permission'),
          lacks(PASSWORD),
        ],
      });
    });

    it('is named with its status by doctor', async () => {
      const host = await startRefusingProxy(403);
      const { code, stdout, stderr } = await readNodes(
        ['doctor', '-o', 'json'],
        buildProxyVariables(host),
      );

      expect(code).not.toBe(0);
      expect(stdout).toContain(`the proxy at ${host} responded with HTTP 403`);
      expect(stdout + stderr).not.toMatch(new RegExp(`timed out|${PASSWORD}`));
    });

    it('is not said to follow NO_PROXY if the kubeconfig sets it', async () => {
      const host = await startRefusingProxy(403);
      const cluster = { 'proxy-url': `http://me:${PASSWORD}@${host}` };

      expect(await readNodes(['diff'], { NO_PROXY: '*' }, cluster)).toEndWith(1, {
        stderr: [
          `${host} responded with HTTP 403`,
          'proxy-url',
          lacks('NO_PROXY'),
          lacks(PASSWORD),
        ],
      });
    });

    it.each(['http', 'https', 'socks5'])('gets the blame if it is down (%s)', async (scheme) => {
      const host = await findClosedHost();
      const env = { HTTPS_PROXY: `${scheme}://me:${PASSWORD}@${host}` };

      expect(await readNodes(['diff'], env)).toEndWith(1, {
        stderr: [
          `Cannot connect to the proxy at ${host}: the connection was refused.`,
          'HTTPS_PROXY',
          lacks('the API server is running'),
          lacks(PASSWORD),
        ],
      });
    });

    it('gets the blame if it closes the connection', async () => {
      const host = await startFailingProxy('');

      expect(await readNodes(['diff'], buildProxyVariables(host))).toEndWith(1, {
        stderr: [`proxy at ${host}`, 'closed the connection', lacks('the API server is running')],
      });
    });

    it('is named with its reason if it refuses a SOCKS request', async () => {
      const { host, stop } = await startProxy(async (client) => {
        await readNextChunk(client);
        client.write(Buffer.from([5, 0]));
        await readNextChunk(client);
        client.write(Buffer.from([5, 2, 0, 1, 0, 0, 0, 0, 0, 0]));
        return null;
      });
      onTestFinished(stop);
      const env = { HTTPS_PROXY: `socks5://me:${PASSWORD}@${host}` };

      expect(await readNodes(['diff'], env)).toEndWith(1, {
        stderr: [`the proxy at ${host} responded with`, 'NotAllowed', NO_TIMEOUT, lacks(PASSWORD)],
      });
    });

    it('is named in the timeout if it never responds', async () => {
      const host = await startFailingProxy(null);

      expect(await readNodes(['diff', '--timeout', '1s'], buildProxyVariables(host))).toEndWith(1, {
        stderr: ['timed out', `proxy at ${host}`, lacks(PASSWORD)],
      });
    });

    it.each([...INVALID_URLS, `ftp://me:${PASSWORD}@127.0.0.1`])(
      'is not quoted if it is the invalid URL %s',
      async (url) => {
        const expected = ['is not a valid URL', lacks(PASSWORD), lacks('proxy at')];

        expect(await readNodes(['diff'], { HTTPS_PROXY: url })).toEndWith(1, {
          stderr: ['HTTPS_PROXY', ...expected],
        });
        expect(await readNodes(['diff'], {}, { 'proxy-url': url })).toEndWith(1, {
          stderr: ['proxy-url', ...expected],
        });
      },
    );

    it('is not named if no_proxy has the server', async () => {
      const env = { ...buildProxyVariables(await startRefusingProxy(403)), NO_PROXY: '0.0.0.0' };
      // Unlike 127.0.0.1, this address of the local host would use the proxy.
      const server = `https://0.0.0.0:${await reservePort()}`;

      expect(await readNodes(['diff'], env, { server })).toEndWith(1, {
        stderr: ['make sure that the API server is running', lacks('proxy at')],
      });
    });
  });

  describe("etcd's proxy", () => {
    async function list(api: string, proxyHost: string, flags = ['--use-env-proxy']) {
      const endpoint = `https://${await findClosedHost()}`;
      const args = ['list', '--etcd-api', api, '--endpoints', endpoint, '--verbose', ...flags];
      return runCli(args, { command, env: buildProxyVariables(proxyHost) });
    }

    it.each(['v2', 'auto'])('is named once, with its status, with --etcd-api %s', async (api) => {
      const host = await startRefusingProxy(403);

      expect(await list(api, host)).toEndWith(1, {
        stderr: [
          `the proxy at ${host} responded with HTTP 403.`,
          lacks('The connection uses the proxy'),
          NO_TIMEOUT,
          lacks(PASSWORD),
        ],
      });
    });

    it.each(['v2', 'auto'])('gets the blame if it is down, with --etcd-api %s', async (api) => {
      const host = await findClosedHost();

      expect(await list(api, host)).toEndWith(1, {
        stderr: [`Cannot connect to the proxy at ${host}`, lacks('--listen-client-urls')],
      });
    });

    it('is named, and no timeout, with --etcd-api v3', async () => {
      const host = await startRefusingProxy(403);

      expect(await list('v3', host)).toEndWith(1, {
        stderr: [`proxy at ${host}`, lacks('timed out'), lacks(PASSWORD)],
      });
    });

    it.each(INVALID_URLS)('is not quoted if it is the invalid URL %s', async (url) => {
      const args = ['list', '--endpoints', `https://${await findClosedHost()}`, '--use-env-proxy'];

      expect(await runCli(args, { command, env: { HTTPS_PROXY: url } })).toEndWith(64, {
        stderr: ['is not a valid URL', lacks(PASSWORD), lacks('proxy at')],
      });
    });

    it('is neither used nor named without --use-env-proxy', async () => {
      expect(await list('v2', await startRefusingProxy(403), [])).toEndWith(1, {
        stderr: ['the connection was refused', lacks('proxy at')],
      });
    });
  });

  it('names no proxy if a BIG-IP never responds', async () => {
    const { host, stop } = await startDroppingPort();
    onTestFinished(stop);
    const cwd = temporaryFolder({
      'flannel-bigip.yaml': `${DEFAULT_SITE_YAML}    management: { url: "https://${host}" }\n`,
      'store.json': storeWith({}),
    });
    const login = { BIGIP_USERNAME: 'admin', BIGIP_PASSWORD: 'admin' };
    const env = { ...buildProxyVariables(await startRefusingProxy(403)), ...login };
    const args = 'diff --only bigip --endpoints file:store.json --timeout 1s'.split(' ');

    expect(await runCli(args, { command, cwd, env })).toEndWith(1, {
      stderr: ['timed out', lacks('proxy at')],
    });
  });
}
