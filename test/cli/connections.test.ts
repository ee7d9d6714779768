import { copyFileSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { runCli as runProcess, startCli, temporaryFolder } from '../support/cli/process.ts';
import {
  ETCD_FLANNEL_USER,
  enableV2Auth,
  enableV3Auth,
  FAST_BCRYPT_FLAG,
} from '../support/etcd/auth.ts';
import type { Etcd } from '../support/etcd/server.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { type Certificates, getTestCertificates } from '../support/network/certificates.ts';
import { startHost } from '../support/network/host.ts';
import { freePorts } from '../support/network/ports.ts';
import { startProxy, startTunnelProxy } from '../support/network/proxy.ts';
import { CONFIG_VALUE, DEFAULT_SITE_YAML, ETCD_PREFIX, LEASE_VALUE } from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';

const LEASE = `${ETCD_PREFIX}/subnets/10.244.100.0-24`;
const APIS = ['v2', 'v3'] as const;

const certificates = getTestCertificates();
const plain = useEtcd({ v2: true });
const secure = useEtcd({ v2: true, tls: certificates });
const guarded = useEtcd({ v2: true, args: [FAST_BCRYPT_FLAG] });
beforeAll(async () => {
  for (const api of APIS) {
    for (const etcd of [plain, secure])
      await createEtcdTestClient(etcd, api).put(LEASE, LEASE_VALUE);
  }
  enableV2Auth(guarded);
  enableV3Auth(guarded);
});

const url = (etcd: Etcd) => etcd.endpoints[0] ?? '';
const getHost = (etcd: Etcd) => new URL(url(etcd)).host;
const list = (api: string, endpoint: string, ...args: string[]) => [
  'list',
  '--endpoints',
  endpoint,
  '--etcd-api',
  api,
  '-o',
  'json',
  ...args,
];
const tlsArgs = ({ ca, client }: Pick<Certificates, 'ca' | 'client'>) => [
  '--cacert',
  ca,
  '--cert',
  client.cert,
  '--key',
  client.key,
];

// Libraries look for a proxy in the environment of the process, so here each command is one.
describe.each(APIS)('a proxy in the environment, with etcd %s', (api) => {
  const PASSWORD = 'proxy-secret';
  let proxy: Awaited<ReturnType<typeof startTunnelProxy>>;
  beforeEach(async () => {
    proxy = await startTunnelProxy(`me:${PASSWORD}`);
  });
  afterEach(() => proxy.stop());
  const environment = (value: string) =>
    Object.fromEntries(
      ['http_proxy', 'https_proxy', 'grpc_proxy', 'all_proxy'].flatMap((name) => [
        [name, value],
        [name.toUpperCase(), value],
      ]),
    );

  it('is ignored by default, including for authentication', async () => {
    const env = { ...environment(proxy.url), ETCDCTL_PASSWORD: ETCD_FLANNEL_USER.password };
    const open = await runProcess(list(api, url(plain)), { env });
    const login = ['--prefix', '/site', '--user', ETCD_FLANNEL_USER.user];
    expect(await runProcess(list(api, url(guarded), ...login), { env })).toEndWith(0);
    expect(open).toEndWith(0);
    expect(JSON.parse(open.stdout)).toHaveLength(1);
    expect(proxy.tunnels).toEqual([]);
  });

  it('is used with --use-env-proxy, and its password is never printed', async () => {
    const env = { ...environment(proxy.url), ETCDCTL_PASSWORD: ETCD_FLANNEL_USER.password };
    const proxyArgs = ['--use-env-proxy', '--verbose'];
    const login = ['--prefix', '/site', '--user', ETCD_FLANNEL_USER.user];
    const open = await runProcess(list(api, url(plain), ...proxyArgs), { env });
    const tls = await runProcess(list(api, url(secure), ...proxyArgs, ...tlsArgs(certificates)), {
      env,
    });
    const loggedIn = await runProcess(list(api, url(guarded), ...proxyArgs, ...login), { env });

    expect(open).toEndWith(0, {
      stderr: [`proxy: http://${new URL(proxy.url).host} (environment)`],
    });
    expect(tls).toEndWith(0);
    expect(loggedIn).toEndWith(0);
    expect([open, tls].map(({ stdout }) => JSON.parse(stdout).length)).toEqual([1, 1]);
    expect([...new Set(proxy.tunnels)]).toEqual([plain, secure, guarded].map(getHost));
    expect(open.stderr + tls.stderr + loggedIn.stderr).not.toContain(PASSWORD);
  });

  it('is named in the error if it is unreachable or rejects the credentials', async () => {
    const [closedPort] = await freePorts(1);
    const proxyArgs = ['--use-env-proxy', '--timeout', '3s'];
    const unreachable = await runProcess(list(api, url(plain), ...proxyArgs), {
      env: environment(`http://127.0.0.1:${closedPort}`),
    });
    const refused = await runProcess(list(api, url(plain), ...proxyArgs), {
      env: environment(proxy.url.replace(PASSWORD, 'wrong')),
    });

    // gRPC hides whether the proxy or etcd has failed.
    const [closedHost, { host }] = [`127.0.0.1:${closedPort}`, new URL(proxy.url)];
    const [unreachableText, refusedText] =
      api === 'v3'
        ? [closedHost, host].map((address) => `The connection uses the proxy at ${address}.`)
        : [
            `Cannot connect to the proxy at ${closedHost}:`,
            `the proxy at ${host} responded with HTTP 407.`,
          ];
    expect(unreachable).toEndWith(1, { stderr: [unreachableText] });
    expect(refused).toEndWith(1, { stderr: [refusedText, expect.not.stringContaining('wrong')] });
    const lines = [unreachable, refused].map(({ stderr }) => stderr.trimEnd().split('\n').length);
    expect(lines).toEqual([1, 1]);
  });
});

describe('a proxy in the environment', () => {
  const listWithProxy = (env: Record<string, string>) =>
    runProcess(list('v2', url(plain), '--use-env-proxy'), { env });

  it('is bypassed for hosts in a CIDR range in no_proxy', async () => {
    const proxy = await startTunnelProxy('me:x');
    const env = { http_proxy: proxy.url, no_proxy: 'elsewhere,127.0.0.0/8' };
    expect(await listWithProxy(env).finally(() => proxy.stop())).toEndWith(0);
    expect(proxy.tunnels).toEqual([]);
  });

  it('is rejected if it is not an HTTP proxy', async () => {
    expect(await listWithProxy({ http_proxy: `socks5://${getHost(plain)}` })).toEndWith(64, {
      stderr: ['error: The proxy in the environment is not an http:// URL'],
    });
  });
});

describe.each(APIS)('etcd %s behind a server that supports limited TLS versions', (api) => {
  it.each(['TLSv1.2', 'TLSv1.3'] as const)('is read over %s', async (version) => {
    const versions = { minVersion: version, maxVersion: version };
    const front = await startProxy(url(plain), { tls: { ...certificates.server, ...versions } });
    const result = await runBuiltCli(list(api, front.endpoint, '--cacert', certificates.ca));
    await front.stop();

    expect(result).toEndWith(0, { stderr: '' });
    expect(JSON.parse(result.stdout)).toHaveLength(1);
  });

  it('is rejected with an explanation if it supports only TLS 1.1 or older', async () => {
    const versions = { minVersion: 'TLSv1', maxVersion: 'TLSv1.1' } as const;
    const front = await startProxy(url(plain), { tls: { ...certificates.server, ...versions } });
    const result = await runBuiltCli(list(api, front.endpoint, '--cacert', certificates.ca));
    await front.stop();

    expect(result).toEndWith(1, {
      stderr: `error: Cannot connect to etcd at ${new URL(front.endpoint).host}: the server supports neither TLS 1.2 nor TLS 1.3. Upgrade the server.\n`,
    });
  });
});

describe.each(APIS)('certificates that are replaced between two commands, etcd %s', (api) => {
  it('are reloaded', async () => {
    const folder = temporaryFolder();
    const [ca, cert, key] = [`${folder}/ca`, `${folder}/cert`, `${folder}/key`] as const;
    const listWith = (trusted: string, client: Certificates['client']) => {
      copyFileSync(trusted, ca);
      copyFileSync(client.cert, cert);
      copyFileSync(client.key, key);
      return runBuiltCli(list(api, url(secure), ...tlsArgs({ ca, client: { cert, key } })));
    };
    const { client, expiredClient, otherCa } = certificates;
    expect(await listWith(certificates.ca, client)).toEndWith(0);
    expect(await listWith(certificates.ca, expiredClient)).toEndWith(1, {
      stderr: ['expired on'],
    });
    expect(await listWith(otherCa, client)).toEndWith(1, {
      stderr: ['is not signed by a trusted CA'],
    });
    expect(await listWith(certificates.ca, client)).toEndWith(0);
  });
});

it.each(APIS)('reads and writes etcd %s over a slow connection', async (api) => {
  // The proxy delays every chunk in both directions.
  const proxy = await startProxy(url(plain), { pass: () => pause(150, undefined) });
  const cwd = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
  const connectionArgs = ['--endpoints', proxy.endpoint, '--etcd-api', api];
  const applied = await runBuiltCli(['apply', '--yes', ...connectionArgs], { cwd });
  await proxy.stop();
  const keys = await createEtcdTestClient(plain, api).all();

  expect(applied).toEndWith(0, { stderr: '' });
  expect(keys[`${ETCD_PREFIX}/config`]).toEqual({ value: CONFIG_VALUE, expires: false });
});

describe.each(APIS)('the password of a user of etcd %s', (api) => {
  const { user, password } = ETCD_FLANNEL_USER;
  const connectionArgs = ['--endpoints', '', '--etcd-api', api, '--prefix', '/site'];

  it.each([
    ['a file', ['--user', user, '--password-file', 'password'], {}],
    ['ETCDCTL_PASSWORD', ['--user', user], { ETCDCTL_PASSWORD: password }],
    [
      'FLANNELD_ETCD_PASSWORD',
      [],
      { FLANNELD_ETCD_USERNAME: user, FLANNELD_ETCD_PASSWORD: password },
    ],
    ['ETCDCTL_USER', [], { ETCDCTL_USER: `${user}:${password}` }],
  ])('is read from %s, and never printed or stored', async (_, args, env) => {
    const cwd = temporaryFolder({
      'flannel-bigip.yaml': DEFAULT_SITE_YAML,
      password: `${password}\n`,
    });
    connectionArgs[1] = url(guarded);
    const commonArgs = [...connectionArgs, ...args, '--verbose'];
    const applied = await runBuiltCli(['apply', '--yes', '--rewrite', ...commonArgs], { cwd, env });
    const backedUp = await runBuiltCli(['backup', 'b.json', ...commonArgs], { cwd, env });
    const saved = await runBuiltCli(['diff', '--save', 'p.json', ...commonArgs], { cwd, env });

    expect(applied).toEndWith(0);
    expect(backedUp).toEndWith(0);
    expect(saved).toEndWith(0);
    const output = [applied, backedUp, saved].map(({ stdout, stderr }) => stdout + stderr).join('');
    expect(output).not.toContain(password);
    for (const file of readdirSync(cwd, { recursive: true, encoding: 'utf8' })) {
      if (!file.endsWith('.json')) continue;
      expect(readFileSync(path.join(cwd, file), 'utf8')).not.toContain(password);
    }
  });

  it('is reported as wrong without being printed', async () => {
    expect(
      await runBuiltCli(['list', ...connectionArgs.with(1, url(guarded)), '--verbose'], {
        env: { ETCDCTL_USER: `${user}:not-the-password` },
      }),
    ).toEndWith(1, {
      stderr: [
        /^error: .*(user name or password is wrong|rejected the user name or password)/m,
        expect.not.stringContaining('not-the-password'),
      ],
    });
  });
});

describe.each(APIS)('a host name with several addresses, one of which serves etcd %s', (api) => {
  /** Runs `list` on a host from which only 127.0.0.1 and 10.1.10.151 are reachable. */
  async function listAt(addresses: readonly string[], timeout: string) {
    const names = ['127.0.0.1 localhost', ...addresses.map((address) => `${address} etcd.test`)];
    const host = await startHost({ hosts: `${names.join('\n')}\n` });
    host.exec('mount', '--bind', 'hosts', '/etc/hosts');
    const options = [
      '--data-dir=etcd',
      '--unsafe-no-fsync',
      ...(api === 'v2' ? ['--enable-v2'] : []),
    ];
    const { child } = startCli(options, { command: [...host.commandPrefix, 'etcd'] });
    onTestFinished(() => void child.kill('SIGKILL'));
    await waitUntil('etcd to start', () => host.exec('sh', '-c', 'etcdctl endpoint health 2>&1'));
    return host.run(...list(api, 'http://etcd.test:2379', '--timeout', timeout));
  }

  it('is reached even if the other addresses refuse, time out or are IPv6', async () => {
    const addresses = ['127.0.0.2', '10.1.10.3', '::1', '127.0.0.1'];
    expect(await listAt(addresses, '5s')).toEndWith(0, { stdout: '[]\n', stderr: '' });
  });

  it('is named in the error if no address responds within --timeout', async () => {
    // Without the timeout, the kernel would give up after three seconds, and the error would name another cause.
    expect(await listAt(['10.1.10.3', '10.1.10.4'], '1s')).toEndWith(1, {
      stderr: /^error: Cannot connect to etcd at etcd\.test:2379: the request timed out\./,
    });
  });
});

describe('an unreachable etcd', () => {
  const refused = 'error: Cannot connect to etcd at 127.0.0.1:2379: the connection was refused. ';
  const defaultHint =
    'Make sure that etcd is running. No endpoint is configured, so the default was used. To use another endpoint, ';

  it.for([
    [['list'], 'pass --endpoints, or select a site file with --file.'],
    [['diff', '-f', 'site.yaml'], 'pass --endpoints, or set etcd.endpoints in the site file.'],
  ] as const)(
    'is identified as the default endpoint if none is configured: %s',
    async ([args, fix]) => {
      const host = await startHost({ 'site.yaml': DEFAULT_SITE_YAML });
      const stderr = `${refused}${defaultHint}${fix}\n`;
      expect(await host.run(...args)).toEndWith(1, { stderr: stderr });
    },
  );

  it.each(APIS)('is reported as having no route (%s)', async (api) => {
    const host = await startHost();
    expect(await host.run(...list(api, 'http://10.9.9.9:2379'))).toEndWith(1, {
      stderr:
        /^error: Cannot connect to etcd at 10\.9\.9\.9:2379: there is no route to the host\. Check the endpoint address[^.]*\.\n$/,
    });
  });
});
