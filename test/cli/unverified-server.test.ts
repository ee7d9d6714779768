import type { Socket } from 'node:net';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createServerIdentity } from '../support/bigip/certificate.ts';
import { type CliRunOptions, runCli as runTool, temporaryFolder } from '../support/cli/process.ts';
import {
  readNextChunk,
  startProxy,
  startTunnelProxy,
  type TcpProxy,
} from '../support/network/proxy.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';

/** What switches off the check of certificates in Node and Bun, wherever a program does not ask for it. */
const UNCHECKED = { NODE_TLS_REJECT_UNAUTHORIZED: '0' };

/** Takes every connection, and answers nothing. */
let server: TcpProxy;
let received = '';
let proxy: Awaited<ReturnType<typeof startTunnelProxy>>;
beforeEach(async () => {
  received = '';
  const { server: tls } = createServerIdentity({ certificate: 'server', selfSigned: true });
  const listen = async (client: Socket) => {
    received += await readNextChunk(client);
    return null;
  };
  [server, proxy] = await Promise.all([startProxy(listen, { tls }), startTunnelProxy()]);
});
afterEach(() => Promise.all([server.stop(), proxy.stop()]));

const run = async (args: readonly string[], options: CliRunOptions) => {
  const { code, stderr } = await runTool(args, {
    ...options,
    env: { ...UNCHECKED, ...options.env },
  });
  return { code, stderr, received };
};

describe.each(['v2', 'v3', 'auto'])('etcd %s with a self-signed certificate', (api) => {
  const list = (...extraArgs: string[]) => [
    ...['list', '--etcd-api', api, '--endpoints', `https://${server.host}`, '--timeout', '3s'],
    ...extraArgs,
  ];
  const env = { ETCDCTL_USER: 'flannel:secret' };
  const untrusted = () =>
    `error: Cannot connect to etcd at ${server.host}: its certificate is not signed by a trusted CA`;

  it('receives no password, even with NODE_TLS_REJECT_UNAUTHORIZED=0', async () => {
    expect(await run(list(), { env })).toEqual({
      code: 1,
      stderr: `${untrusted()}. Pass etcd's CA certificate with --cacert. Without that flag, only the system's CAs are trusted.\n`,
      received: '',
    });
  });

  it('receives none through a proxy either', async () => {
    const proxied = { ...env, https_proxy: proxy.url };
    expect(await run(list('--use-env-proxy'), { env: proxied })).toEqual({
      code: 1,
      stderr: `${untrusted()}. The connection uses the proxy at ${new URL(proxy.url).host}. Pass etcd's CA certificate with --cacert. Without that flag, only the system's CAs are trusted.\n`,
      received: '',
    });
  });
});

describe('an API server with a self-signed certificate', () => {
  const annotate = (cluster: Record<string, unknown>, user: Record<string, unknown>) => {
    const kubeconfig = {
      clusters: [{ name: 'c', cluster: { server: `https://${server.host}`, ...cluster } }],
      users: [{ name: 'u', user }],
      contexts: [{ name: 'x', context: { cluster: 'c', user: 'u' } }],
      'current-context': 'x',
    };
    const cwd = temporaryFolder({ 'kubeconfig.json': JSON.stringify(kubeconfig) });
    const connectionArgs = ['--kubeconfig', 'kubeconfig.json', '--timeout', '3s'];
    return run(['remove', '--only', 'nodes', ...connectionArgs], { cwd });
  };
  const untrusted = (proxySentence = '') => ({
    code: 1,
    stderr: `error: Cannot connect to the API server at ${server.host}: its certificate is not signed by a trusted CA. ${proxySentence}Check certificate-authority in the kubeconfig.\n`,
    received: '',
  });

  it.each([
    { what: 'token', user: { token: 'secret' } },
    { what: 'password', user: { username: 'me', password: 'secret' } },
  ])('receives no $what, even with NODE_TLS_REJECT_UNAUTHORIZED=0', async ({ user }) => {
    expect(await annotate({}, user)).toEqual(untrusted());
  });

  it('receives no token through a proxy either', async () => {
    expect(await annotate({ 'proxy-url': proxy.url }, { token: 'secret' })).toEqual(
      untrusted(`The connection uses the proxy at ${new URL(proxy.url).host}. `),
    );
  });

  it('receives no proxy password if it is used as the proxy', async () => {
    const { code, received } = await annotate(
      { server: 'https://10.0.0.1', 'proxy-url': `https://me:secret@${server.host}` },
      { token: 'secret' },
    );
    expect({ code, received }).toEqual({ code: 1, received: '' });
  });

  it('receives no refresh token if it is used as the OIDC issuer', async () => {
    const part = (value: object) => Buffer.from(JSON.stringify(value)).toString('base64url');
    const config = {
      'id-token': `${part({ alg: 'none' })}.${part({ exp: 1 })}.x`,
      'refresh-token': 'secret',
      'client-id': 'flannel-bigip',
      'idp-issuer-url': `https://${server.host}`,
    };
    const { code, received } = await annotate({}, { 'auth-provider': { name: 'oidc', config } });
    expect({ code, received }).toEqual({ code: 1, received: '' });
  });

  it('is trusted if the kubeconfig sets insecure-skip-tls-verify', async () => {
    const { code, received } = await annotate(
      { 'insecure-skip-tls-verify': true },
      { token: 'the-token' },
    );
    expect({ code, token: /^authorization: (.*)\r$/im.exec(received)?.[1] }).toEqual({
      code: 1,
      token: 'Bearer the-token',
    });
  });
});

describe('a BIG-IP with a self-signed certificate', () => {
  it('receives no password, even with NODE_TLS_REJECT_UNAUTHORIZED=0', async () => {
    const site = `${DEFAULT_SITE_YAML}    management: { url: "https://${server.host}" }\n`;
    const cwd = temporaryFolder({ 'flannel-bigip.yaml': site });
    const env = { BIGIP_USERNAME: 'admin', BIGIP_PASSWORD: 'secret' };
    expect(await run(['diff', '--only', 'bigip', '--timeout', '3s'], { cwd, env })).toEqual({
      code: 1,
      stderr: expect.stringMatching(/certificate/),
      received: '',
    });
  });
});
