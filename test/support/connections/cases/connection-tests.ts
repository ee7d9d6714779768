// The npm build runs on Node.js with OpenSSL, and the executable on Bun with BoringSSL. These tests hold both forms to the same results.

import { describe, expect, it, onTestFinished } from 'vitest';
import { startBigIp } from '../../bigip/device.ts';
import { captureStdoutLines, runCli, startCli, temporaryFolder } from '../../cli/process.ts';
import { unwrap } from '../../cli/remaining-steps.ts';
import { requireNamespaces, startHost } from '../../network/host.ts';
import { startProxy, startTunnelProxy } from '../../network/proxy.ts';
import { DEFAULT_SITE_YAML } from '../../sites.ts';
import { requireOldEtcd } from '../../vitest/required-programs.ts';
import { waitUntil } from '../../wait.ts';
import { type CliRunner, useBigipTarget, useKubernetesTarget } from '../servers.ts';
import { defineDroppedPacketTests } from './dropped-packet-tests.ts';
import { defineExitTests } from './exit-tests.ts';
import { defineHttpProxyTests } from './http-proxy-tests.ts';
import { defineProxyErrorTests } from './proxy-error-tests.ts';
import { defineStalledHandshakeTests } from './stalled-handshake-tests.ts';
import { defineStatusPageTests } from './status-page-tests.ts';
import {
  CONNECTION_CASES,
  CONNECTS,
  type ConnectionCase,
  formatTlsFlags,
  KEY_USAGE,
  NEEDS_CLIENT_CERTIFICATE,
  PASSWORD_CASES,
  UNTRUSTED,
} from './table.ts';
import { defineWizardTests } from './wizard-tests.ts';
import { certificates, type Form, type Hosts, resolveEndpoints, useServers } from './world.ts';

const ADD = ['add', '--public-ip', '10.1.10.245', '--vtep-mac', '00:0c:29:2e:db:2e', '--yes'];
const NOT_TRIED = 'was not tried, because the password would be sent unencrypted';

export function defineConnectionTests(form: Form): void {
  describe('connections', requireOldEtcd(), () => {
    const hosts = useServers();
    describe.each(['v2', 'v3'])('list by the %s API', (api) => defineListTests(form, hosts, api));
    describe.each(['v2', 'v3', 'auto'])('a password with --etcd-api %s', (api) =>
      definePasswordTests(form, hosts, api),
    );
    describe('list without --etcd-api', () => defineStoreChoiceTests(form, hosts));
    describe('other commands', () => defineOtherCommandTests(form, hosts));
    describe('other servers', () => defineOtherServerTests(form));
    defineWizardTests(form, hosts);
    defineExitTests(form, hosts);
  });
  defineDroppedPacketTests(form);
  defineStalledHandshakeTests(form);
  defineHttpProxyTests(form);
  defineProxyErrorTests(form);
  defineStatusPageTests(form);
}

/** Runs `node service install` as on a host with systemd. Without `--yes` and a terminal, it stops after its trial. */
function runUnitTrial(command: Form['command'], flags: readonly string[], cwd = temporaryFolder()) {
  const script = `mount -t tmpfs tmpfs /run && mkdir -p /run/systemd/system && exec "$@"`;
  return runCli(['node', 'service', 'install', '--unit-dir', cwd, ...flags], {
    command: ['unshare', '-m', 'sh', '-c', script, 'sh', ...command],
    cwd,
  });
}

function chooseResult(row: ConnectionCase, { isExecutable }: Form, api: string) {
  const exception = (isExecutable && row.inExecutable) || (api === 'v3' && row.withV3);
  return exception || row.result;
}

function defineListTests(form: Form, hosts: Hosts, api: string): void {
  const { command } = form;
  const list = (endpoints: string) => ['list', '--etcd-api', api, '--endpoints', endpoints];

  for (const row of CONNECTION_CASES) {
    const error = chooseResult(row, form, api);
    it(`${error === CONNECTS ? 'connects' : 'fails'} at ${row.endpoints} with ${row.files}`, async () => {
      const args = [...list(resolveEndpoints(row.endpoints, hosts)), ...formatTlsFlags(row.files)];
      const result = await runCli(args, { command });
      if (error === CONNECTS) expect(result).toEndWith(0, { stdout: [`etcd ${api} at`] });
      else expect(result).toEndWith(1, { stderr: error });
    });
  }

  it.for([
    ['10.1.10.151', 'the connection was refused'],
    ['10.9.9.9', 'there is no route to the host'],
  ])('says for %s that %s', requireNamespaces(), async ([address, cause]) => {
    const { commandPrefix } = await startHost();
    const result = await runCli(list(address ?? ''), { command: [...commandPrefix, ...command] });
    expect(result).toEndWith(1, { stderr: [`${address}:2379: ${cause}. Check`] });
  });
}

function definePasswordTests(form: Form, hosts: Hosts, api: string): void {
  /** Runs `list`, and counts the chunks of data that `http://plain` receives. */
  async function listWithPassword(
    endpoints: string,
    files: ConnectionCase['files'],
    proxyUrl = '',
  ) {
    const counter = { server: 0, client: 0 };
    const plain = await startProxy(`http://${hosts.plain}`, { counter });
    onTestFinished(plain.stop);
    const urls = resolveEndpoints(endpoints, { ...hosts, plain: plain.host });
    const args = ['list', '--etcd-api', api, '--endpoints', urls, '--user', 'root'];
    if (proxyUrl) args.push('--use-env-proxy');
    const env = { ETCDCTL_PASSWORD: 'secret', https_proxy: proxyUrl, HTTPS_PROXY: proxyUrl };
    const options = { command: form.command, env };
    const result = await runCli([...args, ...formatTlsFlags(files)], options);
    return { result, unencryptedChunks: counter.server };
  }

  for (const row of PASSWORD_CASES) {
    it(`is not sent unencrypted at ${row.endpoints} with ${row.files}`, async () => {
      const { result, unencryptedChunks } = await listWithPassword(row.endpoints, row.files);
      expect(unencryptedChunks).toBe(0);

      const error = chooseResult(row, form, api === 'auto' ? 'v3' : api);
      if (error === CONNECTS) expect(result).toEndWith(0);
      else expect(result).toEndWith(1, { stderr: [expect.stringMatching(error), NOT_TRIED] });
    });
  }

  it('is not sent unencrypted after etcd rejects the client behind a CONNECT proxy', async () => {
    const proxy = await startTunnelProxy();
    onTestFinished(proxy.stop);
    const endpoints = 'https://tls13,http://plain';
    const { result, unencryptedChunks } = await listWithPassword(
      endpoints,
      'only the CA',
      proxy.url,
    );
    expect(unencryptedChunks).toBe(0);
    expect(proxy.tunnels).toContain(hosts.tls13);
    expect(result).toEndWith(1, { stderr: [NOT_TRIED] });
  });

  it.each([
    'https://closed,http://plain',
    'http://plain,https://expired',
    'http://tls13,http://plain',
  ])('is sent to the http:// endpoint of %s', async (endpoints) => {
    expect((await listWithPassword(endpoints, 'only the CA')).result).toEndWith(0);
  });
}

/** Only the v3 stores have flannel's keys. */
function defineStoreChoiceTests({ command }: Form, hosts: Hosts): void {
  const list = (endpoints: string) => {
    const flags = ['--endpoints', resolveEndpoints(endpoints, hosts)];
    return runCli(['list', ...flags, ...formatTlsFlags('an EC certificate')], { command });
  };

  it.each([
    'https://withoutAlpn',
    'https://http1Only,https://tls13',
    'https://haproxy,https://closed,https://tls13',
    'http://plainHaproxy,http://plain',
  ])('takes the v3 store at %s', async (endpoints) => {
    expect(await list(endpoints)).toEndWith(0, { stdout: ['etcd v3 at'] });
  });

  it.each([
    'https://haproxy',
    'http://plainHaproxy',
    'https://http1Only',
    'https://http1Only,https://closed',
    'https://http1Only,https://expired',
  ])('does not take the empty v2 store at %s', async (endpoints) => {
    expect(await list(endpoints)).toEndWith(1, { stderr: /Cannot tell which.*--etcd-api v2/s });
  });
}

function defineOtherCommandTests({ command, isExecutable }: Form, hosts: Hosts): void {
  const faults = [
    ['https://tls13', NEEDS_CLIENT_CERTIFICATE],
    ['https://tls12', NEEDS_CLIENT_CERTIFICATE],
    ...(isExecutable ? [['https://nonSigning', KEY_USAGE] as const] : []),
  ] as const;

  describe.each(faults)('name the fault of %s', (endpoint, error) => {
    const buildFlags = () => [
      ...['--endpoints', resolveEndpoints(endpoint, hosts)],
      ...formatTlsFlags('only the CA'),
    ];
    const createSiteFolder = () => temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });

    it('in add, which does not suggest that flannel has no etcd', async () => {
      const result = await runCli([...ADD, ...buildFlags()], { command });
      expect(result).toEndWith(1, { stderr: error });
      expect(result.stderr).not.toContain('--kube-subnet-mgr');
    });

    it('in doctor', async () => {
      const args = ['doctor', '--only', 'etcd', ...buildFlags()];
      // In its own PID namespace, doctor cannot see the flanneld of another test.
      const isolated = ['unshare', '--pid', '--fork', '--mount-proc', ...command] as const;
      const { stdout, stderr } = await runCli(args, { command: isolated, cwd: createSiteFolder() });
      expect(unwrap(stdout + stderr)).toMatch(error);
    });

    it('in watch', async () => {
      const watch = startCli(['watch', ...buildFlags()], { command, cwd: createSiteFolder() });
      onTestFinished(() => void watch.child.kill('SIGKILL'));
      const getStdoutLines = captureStdoutLines(watch);
      const readLog = () => `${getStdoutLines()}${watch.stderr()}`;
      await waitUntil('the first read', () => readLog().includes('Failed to read from etcd'));
      expect(readLog()).toMatch(error);
    });

    it('in the trial of node service install', async () => {
      const result = await runUnitTrial(command, [...buildFlags(), '--kubeconfig', 'missing']);
      const trialError = error === KEY_USAGE ? error : /requires a client certificate.*--cert/;
      expect(result).toEndWith(64, { stderr: trialError });
    });
  });
}

function defineOtherServerTests({ command, isExecutable }: Form): void {
  const run: CliRunner = (args, options) => runCli(args, { ...options, command });
  const { ca, derCa, server, nonSigningServer } = certificates;
  const apiServer = useKubernetesTarget(run, server);
  const nonSigningTargets = {
    'the API server': useKubernetesTarget(run, nonSigningServer),
    'a BIG-IP': useBigipTarget(run, nonSigningServer),
  };

  it.each(Object.entries(nonSigningTargets))(
    'only the executable rejects a certificate of %s without digitalSignature',
    async (_, target) => {
      const result = await target.connect({ ca });
      if (isExecutable) expect(result).toEndWith(1, { stderr: KEY_USAGE });
      else expect(result).toEndWith(target.successCode);
    },
  );

  if (isExecutable) {
    const trial = useKubernetesTarget(
      (_, { cwd }) =>
        runUnitTrial(
          command,
          ['--kubeconfig', 'kubeconfig', '--endpoints', 'file:store.json'],
          cwd,
        ),
      nonSigningServer,
    );

    it("names the key usage of the API server's certificate in the trial of node service install", async () => {
      expect(await trial.connect({ ca })).toEndWith(64, { stderr: KEY_USAGE });
    });
  }

  it("blames a kubeconfig's certificate-authority in DER", async () => {
    expect(await apiServer.connect({ ca: derCa })).toEndWith(1, {
      stderr: [expect.stringMatching(UNTRUSTED), 'Check certificate-authority'],
    });
  });

  it("accepts a BIG-IP's default certificate by its fingerprint", async () => {
    const bigip = await startBigIp({ selfSigned: true });
    onTestFinished(() => bigip.stop());
    const { url, fingerprint, user, password } = bigip;
    const site = `${DEFAULT_SITE_YAML}    management: ${JSON.stringify({ url, fingerprint })}\n`;
    const cwd = temporaryFolder({ 'flannel-bigip.yaml': site });
    const env = { BIGIP_USERNAME: user, BIGIP_PASSWORD: password };
    const args = ['diff', '--only', 'bigip', '--endpoints', 'file:store.json'];
    expect(await run(args, { cwd, env })).toEndWith(2);
  });
}
