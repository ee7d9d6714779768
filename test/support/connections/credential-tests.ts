import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import http, { type IncomingHttpHeaders, type RequestListener } from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type CliRunOptions, runCli, startCli, temporaryFolder } from '../cli/process.ts';
import { unwrap } from '../cli/remaining-steps.ts';
import { getTestCertificates } from '../network/certificates.ts';
import { startTunnelProxy } from '../network/proxy.ts';
import { DEFAULT_SITE_YAML } from '../sites.ts';
import { waitUntil } from '../wait.ts';

type Command = NonNullable<CliRunOptions['command']>;
type Scheme = 'http' | 'https';

const READ_NODES = ['remove', '--only', 'nodes'];
const KUBECONFIG_FLAG = ['--kubeconfig', 'kubeconfig'];
const FILE_STORE = { ETCDCTL_ENDPOINTS: 'file:store.json' };
const SERVICE_ACCOUNT_FOLDER = '/run/secrets/kubernetes.io/serviceaccount';
const NEEDS_TLS = ['Credentials are not sent to an http:// server', 'https://'];

const API_VERSION = 'client.authentication.k8s.io/v1';
const CREDENTIAL = { apiVersion: API_VERSION, kind: 'ExecCredential', status: { token: 'secret' } };
const PLUGIN = {
  apiVersion: API_VERSION,
  command: 'sh',
  args: ['-c', `touch plugin-ran; echo '${JSON.stringify(CREDENTIAL)}'`],
  interactiveMode: 'Never',
};

const withOidcToken = (token: string) => ({
  'auth-provider': { name: 'oidc', config: { 'id-token': token } },
});
const EXPIRED_OIDC_TOKEN = `e30.${Buffer.from('{"exp":1}').toString('base64url')}.signature`;

/** Each row has a kubeconfig user, and the `Authorization` header that an https:// server gets. */
const USERS = [
  ['a token', { token: 'secret' }, 'Bearer secret'],
  ['a tokenFile', { tokenFile: 'token' }, 'Bearer secret'],
  ['a password', { username: 'me', password: 'secret' }, `Basic ${btoa('me:secret')}`],
  ['a credential plugin', { exec: PLUGIN }, 'Bearer secret'],
  ['an OIDC token', withOidcToken('secret'), 'Bearer secret'],
] as const;

const sendEmptyList: RequestListener = (_, response) =>
  response.end(JSON.stringify({ metadata: { resourceVersion: '1' }, items: [] }));

const sendStatus =
  (code: number, message: string): RequestListener =>
  (_, response) =>
    response.writeHead(code).end(JSON.stringify({ kind: 'Status', code, message }));

const denyUser = (name: string) => sendStatus(403, `forbidden: User "${name}" cannot list them`);

/** Starts an API server that records its requests. */
async function startServer(
  scheme: Scheme,
  respond = sendEmptyList,
  address = { host: '127.0.0.1', port: 0 },
) {
  const { cert, key } = getTestCertificates().server;
  const server =
    scheme === 'https'
      ? https.createServer({ cert: readFileSync(cert), key: readFileSync(key) }, respond)
      : http.createServer(respond);
  const requests: { url: string; headers: IncomingHttpHeaders }[] = [];
  server.on('request', ({ url = '', headers }) => requests.push({ url, headers }));
  await once(server.listen(address), 'listening');
  const host = `${address.host}:${(server.address() as AddressInfo).port}`;
  onTestFinished(() => void server.close().closeAllConnections());

  /** Lists the distinct values of a header. A request without it adds `undefined`. */
  const listValues = (header: string) => [
    ...new Set(requests.map(({ headers }) => headers[header])),
  ];
  return { host, url: `${scheme}://${host}`, requests, listValues };
}

function createFolder(cluster: object, user: object, site?: string): string {
  const { ca } = getTestCertificates();
  const kubeconfig = {
    clusters: [{ name: 'c', cluster: { 'certificate-authority': ca, ...cluster } }],
    users: [{ name: 'u', user }],
    contexts: [{ name: 'x', context: { cluster: 'c', user: 'u' } }],
    'current-context': 'x',
  };
  return temporaryFolder({
    kubeconfig: JSON.stringify(kubeconfig),
    token: 'secret',
    'ca.crt': readFileSync(ca, 'utf8'),
    ...(site && { 'flannel-bigip.yaml': site }),
  });
}

const renderSite = (kubernetes: object) =>
  `${DEFAULT_SITE_YAML}kubernetes: ${JSON.stringify(kubernetes)}\n`;

/** Defines the tests that only an https:// API server gets credentials. They run on both Node.js and Bun. */
export function defineCredentialTests(command: Command): void {
  describe('Kubernetes credentials', () => {
    defineKubeconfigTests(command);
    defineServiceAccountTests(command);
    defineRejectionTests(command);
  });
}

async function readNodes(command: Command, cwd: string, flags = KUBECONFIG_FLAG) {
  const result = await runCli([...READ_NODES, ...flags], { command, cwd, env: FILE_STORE });
  return { result, hasPluginRun: existsSync(path.join(cwd, 'plugin-ran')) };
}

function defineKubeconfigTests(command: Command): void {
  /** Expects that reading the Nodes succeeds, and returns whether the credential plugin has run. */
  async function connect(cluster: object, user: object): Promise<boolean> {
    const { result, hasPluginRun } = await readNodes(command, createFolder(cluster, user));
    expect(result).toEndWith(0);
    return hasPluginRun;
  }

  describe.each(USERS)('of a user with %s', (_, user, authorization) => {
    it('are not sent to an http:// server, and no plugin runs', async () => {
      const server = await startServer('http');
      expect(await connect({ server: server.url }, user)).toBe(false);
      expect(server.listValues('authorization')).toEqual([undefined]);
    });

    it('are sent to an https:// server', async () => {
      const server = await startServer('https');
      expect(await connect({ server: server.url }, user)).toBe('exec' in user);
      expect(server.listValues('authorization')).toEqual([authorization]);
    });
  });

  it.each([
    ['HTTP', 'http', undefined],
    ['HTTPS', 'https', 'Bearer secret'],
  ] as const)('treat %s:// like %s://', async (spelling, scheme, authorization) => {
    const server = await startServer(scheme);
    await connect({ server: `${spelling}://${server.host}` }, { token: 'secret' });
    expect(server.listValues('authorization')).toEqual([authorization]);
  });

  it.each([
    ['http', 'https', undefined],
    ['https', 'http', 'Bearer secret'],
  ] as const)(
    "follow an %s:// kubernetes.server, and not the kubeconfig's %s:// server",
    async (scheme, kubeconfigScheme, authorization) => {
      const server = await startServer(scheme);
      const cluster = { server: `${kubeconfigScheme}://${server.host}` };
      const site = renderSite({ kubeconfig: 'kubeconfig', server: server.url });
      const cwd = createFolder(cluster, { token: 'secret' }, site);
      expect((await readNodes(command, cwd, [])).result).toEndWith(0);
      expect(server.listValues('authorization')).toEqual([authorization]);
    },
  );

  it.each([
    ['http', undefined],
    ['https', 'Bearer secret'],
  ] as const)('follow the scheme of an %s:// server behind a proxy', async (scheme, header) => {
    const [server, proxy] = await Promise.all([startServer(scheme), startTunnelProxy()]);
    onTestFinished(proxy.stop);
    await connect({ server: server.url, 'proxy-url': proxy.url }, { token: 'secret' });
    expect(proxy.tunnels).toContain(server.host);
    expect(server.listValues('authorization')).toEqual([header]);
  });

  it("are not sent from an http:// server's URL", async () => {
    const server = await startServer('http');
    await connect({ server: `http://me:secret@${server.host}` }, {});
    expect(server.listValues('authorization')).toEqual([undefined]);
  });

  it.each([
    ['an expired OIDC token', withOidcToken(EXPIRED_OIDC_TOKEN)],
    ['a missing tokenFile', { tokenFile: 'missing' }],
    ['a removed auth provider', { 'auth-provider': { name: 'gcp' } }],
  ])('need not be usable for an http:// server: %s', async (_, user) => {
    const server = await startServer('http');
    await connect({ server: server.url }, user);
    expect(server.listValues('authorization')).toEqual([undefined]);
  });

  it('do not include impersonation, which kubectl also asks of an http:// server', async () => {
    const server = await startServer('http');
    await connect({ server: server.url }, { token: 'secret', as: 'jo', 'as-groups': ['ops'] });
    expect(server.listValues('impersonate-user')).toEqual(['jo']);
    expect(server.listValues('impersonate-group')).toEqual(['ops']);
    expect(server.listValues('authorization')).toEqual([undefined]);
  });

  it('do not follow a redirect to an http:// server', async () => {
    const target = await startServer('http');
    const server = await startServer('https', ({ url }, response) =>
      response.writeHead(307, { location: `${target.url}${url}` }).end(),
    );
    const cwd = createFolder({ server: server.url }, { token: 'secret' });
    expect((await readNodes(command, cwd)).result).toEndWith(1, { stderr: ['HTTP 307'] });
    expect(target.requests).toEqual([]);
  });

  it.each([
    ['http', undefined],
    ['https', 'Bearer secret'],
  ] as const)('follow the same rule in a watch of an %s:// server', async (scheme, header) => {
    const isWatch = ({ url = '' }: { url?: string | undefined }) => url.includes('watch=');
    const server = await startServer(scheme, (request, response) =>
      isWatch(request) ? response.flushHeaders() : sendEmptyList(request, response),
    );
    const cwd = createFolder({ server: server.url }, { token: 'secret' }, DEFAULT_SITE_YAML);
    const watch = startCli(['watch', '--only', 'nodes', ...KUBECONFIG_FLAG], {
      command,
      cwd,
      env: FILE_STORE,
    });
    onTestFinished(() => void watch.child.kill('SIGKILL'));

    await waitUntil('the watch of the Nodes', () => server.requests.some(isWatch));
    expect(server.listValues('authorization')).toEqual([header]);
  });
}

function defineServiceAccountTests(command: Command): void {
  const mountAccount = `mount -t tmpfs tmpfs /run && mkdir -p ${SERVICE_ACCOUNT_FOLDER} && cp token ca.crt ${SERVICE_ACCOUNT_FOLDER} && exec "$@"`;

  function readNodesInPod(serviceHost: string, site?: string) {
    const [host = '', port = ''] = serviceHost.split(':');
    const cwd = createFolder({}, {}, site);
    return runCli(READ_NODES, {
      command: ['unshare', '-m', 'sh', '-c', mountAccount, 'sh', ...command],
      cwd,
      env: {
        ...FILE_STORE,
        HOME: cwd,
        KUBERNETES_SERVICE_HOST: host,
        KUBERNETES_SERVICE_PORT: port,
      },
    });
  }

  /** A pod uses http:// if `KUBERNETES_SERVICE_PORT` is 80, 8001 or 8080. Each test process has its own loopback address. */
  const startPlainService = (respond?: RequestListener) => {
    const host = `127.${1 + (process.pid >> 16)}.${(process.pid >> 8) & 255}.${process.pid & 255}`;
    return startServer('http', respond, { host, port: 8001 });
  };

  it("of a pod go to the cluster's https:// service, and not to an http:// kubernetes.server", async () => {
    const [service, server] = await Promise.all([startServer('https'), startServer('http')]);
    const site = renderSite({ server: server.url });
    expect(await readNodesInPod(service.host, site)).toEndWith(0);
    expect(service.listValues('authorization')).toEqual(['Bearer secret']);
    expect(server.requests).toEqual([]);
  });

  it('of a pod are not sent to an http:// service', async () => {
    const service = await startPlainService();
    expect(await readNodesInPod(service.host)).toEndWith(0);
    expect(service.listValues('authorization')).toEqual([undefined]);
  });

  it('of a pod are named as the cause if an http:// service answers 401', async () => {
    const service = await startPlainService(sendStatus(401, 'Unauthorized'));
    expect(await readNodesInPod(service.host)).toEndWith(1, {
      stderr: [...NEEDS_TLS, 'KUBERNETES_SERVICE_PORT'],
    });
  });
}

function defineRejectionTests(command: Command): void {
  async function readNodesFrom(scheme: Scheme, respond: RequestListener) {
    const server = await startServer(scheme, respond);
    return readNodes(command, createFolder({ server: server.url }, { exec: PLUGIN }));
  }

  it.each([
    ['401', sendStatus(401, 'Unauthorized')],
    ['403 for an anonymous user', denyUser('system:anonymous')],
  ])('are named as the cause if an http:// server answers %s', async (_, respond) => {
    const { result, hasPluginRun } = await readNodesFrom('http', respond);
    expect(result).toEndWith(1, { stderr: NEEDS_TLS });
    expect(result.stderr).not.toMatch(/reader\.yaml|expired/);
    expect(hasPluginRun).toBe(false);
  });

  it.each([
    ['http', '403 for a named user', denyUser('jo'), 'reader.yaml'],
    ['https', '403 for an anonymous user', denyUser('system:anonymous'), 'reader.yaml'],
    ['https', '401', sendStatus(401, 'Unauthorized'), 'missing, wrong or expired'],
  ] as const)(
    'are not said to need TLS if an %s:// server answers %s',
    async (scheme, _, respond, advice) => {
      const { result } = await readNodesFrom(scheme, respond);
      expect(result).toEndWith(1, { stderr: [advice] });
      expect(result.stderr).not.toContain('https://');
    },
  );

  async function checkCisOverHttp(respond: RequestListener, ...flags: string[]) {
    const server = await startServer('http', respond);
    const args = ['doctor', '--only', 'cis', ...flags, ...KUBECONFIG_FLAG];
    const result = await runCli(args, {
      // In its own PID namespace, doctor cannot see the flanneld of another test.
      command: ['unshare', '--pid', '--fork', '--mount-proc', ...command],
      cwd: createFolder({ server: server.url }, { token: 'secret' }),
      env: FILE_STORE,
    });
    return { code: result.code, output: unwrap(result.stdout + result.stderr) };
  }

  it.each([
    ['system:anonymous', 'https://', 'reader.yaml'],
    ['jo', 'reader.yaml', 'https://'],
  ])('decide the advice of doctor if an http:// server denies %s', async (user, right, wrong) => {
    const { output } = await checkCisOverHttp(denyUser(user));
    expect(output).toContain(right);
    expect(output).not.toContain(wrong);
  });

  it.each([[[]], [['--namespace', 'shop']]])(
    'fail doctor --only cis %j if an http:// server denies every anonymous request',
    async (flags) => {
      const { code, output } = await checkCisOverHttp(denyUser('system:anonymous'), ...flags);
      expect(code).toBe(2);
      expect(output).toContain("Set `server` to the API server's https:// URL");
      expect(output).not.toContain('--namespace NAMESPACE');
    },
  );

  it('are not needed for doctor --only cis if an http:// server denies only the Nodes', async () => {
    const { code, output } = await checkCisOverHttp((request, response) => {
      const respond = request.url?.includes('/nodes')
        ? denyUser('system:anonymous')
        : sendEmptyList;
      respond(request, response);
    });
    expect(output).not.toContain('nodes-reachable');
    expect(code).toBe(0);
  });
}
