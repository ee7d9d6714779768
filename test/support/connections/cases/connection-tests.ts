// The npm build runs on Node.js with OpenSSL, and the executable on Bun with BoringSSL. These tests hold both forms to the same results.

import { describe, expect, it, onTestFinished } from 'vitest';
import { startBigIp } from '../../bigip/device.ts';
import { captureStdoutLines, runCli, startCli, temporaryFolder } from '../../cli/process.ts';
import { unwrap } from '../../cli/remaining-steps.ts';
import { requireNamespaces, startHost } from '../../network/host.ts';
import { DEFAULT_SITE_YAML } from '../../sites.ts';
import { requireOldEtcd } from '../../vitest/required-programs.ts';
import { waitUntil } from '../../wait.ts';
import { type CliRunner, useBigipTarget, useKubernetesTarget } from '../servers.ts';
import { defineExitTests } from './exit-tests.ts';
import {
  CONNECTION_CASES,
  CONNECTS,
  type ConnectionCase,
  formatTlsFlags,
  KEY_USAGE,
  NEEDS_CLIENT_CERTIFICATE,
  UNTRUSTED,
} from './table.ts';
import { defineWizardTests } from './wizard-tests.ts';
import { certificates, type Form, type Hosts, resolveEndpoints, useServers } from './world.ts';

const ADD = ['add', '--public-ip', '10.1.10.245', '--vtep-mac', '00:0c:29:2e:db:2e', '--yes'];

export function defineConnectionTests(form: Form): void {
  describe('connections', requireOldEtcd(), () => {
    const hosts = useServers();
    describe.each(['v2', 'v3'])('list by the %s API', (api) => defineListTests(form, hosts, api));
    describe('list without --etcd-api', () => defineStoreChoiceTests(form, hosts));
    describe('other commands', () => defineOtherCommandTests(form, hosts));
    describe('other servers', () => defineOtherServerTests(form));
    defineWizardTests(form, hosts);
    defineExitTests(form, hosts);
  });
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

/** Only the v3 stores have flannel's keys. A proxy with only HTTP/1.1 looks like etcd 2, which has no such store. */
function defineStoreChoiceTests({ command }: Form, hosts: Hosts): void {
  it.each([
    ['v3', 'https://withoutAlpn'],
    ['v3', 'https://http1Only,https://tls13'],
    ['v2', 'https://http1Only'],
    ['v2', 'https://http1Only,https://closed'],
    ['v2', 'https://http1Only,https://expired'],
  ])('takes the %s store at %s', async (api, endpoints) => {
    const flags = ['--endpoints', resolveEndpoints(endpoints, hosts)];
    const args = ['list', ...flags, ...formatTlsFlags('an EC certificate')];
    expect(await runCli(args, { command })).toEndWith(0, { stdout: [`etcd ${api} at`] });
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
