import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import packageJson from '../../package.json' with { type: 'json' };
import { unsavedMarkerPath } from '../../src/io/files/unsaved-device.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { BigIpSite, bigipSiteYaml } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { defineHangUpTests, sendHangUp } from '../support/cli/hang-up-tests.ts';
import { type CliRunOptions, runCli, startCli, temporaryFolder } from '../support/cli/process.ts';
import { openTerminalWithCommand } from '../support/cli/terminal.ts';
import type { Etcd } from '../support/etcd/server.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { getTestCertificates, type KeyPair } from '../support/network/certificates.ts';
import { startTunnelProxy } from '../support/network/proxy.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';

const PROGRAM = path.resolve('dist/flannel-bigip');
const EXAMPLE = path.resolve('examples/site.yaml');
const VALID = '1 file checked, all valid, 0 warnings\n';
const INTERRUPT = '\u0003';

const runExecutable = (args: readonly string[], options: CliRunOptions = {}) =>
  runCli(args, { ...options, command: [PROGRAM] });

// All other tests run the npm build on Node. These tests cover what may differ on Bun.
describe('the executable', () => {
  it('needs no Node on the PATH', async () => {
    const result = await runExecutable(['validate', EXAMPLE], { env: { PATH: '/nonexistent' } });
    expect(result).toEndWith(0, { stdout: VALID, stderr: '' });
  });

  it('reports its runtime in --version', async () => {
    const { version, devDependencies } = packageJson;
    expect((await runExecutable(['--version'])).stdout).toBe(
      `flannel-bigip ${version} (bun ${devDependencies.bun})\n`,
    );
  });

  it('takes no settings from files in its working directory', async () => {
    const cwd = temporaryFolder({
      '.env': 'FORCE_COLOR=1\nETCDCTL_ENDPOINTS=file:named.json\n',
      'bunfig.toml': 'preload = ["./order.ts"]\n',
      'order.ts': 'console.log("preloaded"); process.exit(7);\n',
      'package.json': '{"type":"module","imports":{"#x":"./order.ts"}}',
      'tsconfig.json': '{"compilerOptions":{"paths":{"*":["./order.ts"]}}}',
      'bad.yaml': 'name: [',
    });
    expect(await runExecutable(['validate', 'bad.yaml'], { cwd })).toEndWith(3, {
      stdout: /^bad\.yaml:1:8: error: /,
    });
    const list = async (env = {}) => {
      const { stdout, stderr } = await runExecutable(['list', '--timeout', '1s'], { cwd, env });
      return stdout + stderr;
    };
    expect(await list({ ETCDCTL_ENDPOINTS: 'file:named.json' })).toContain('named.json');
    expect(await list()).not.toContain('named.json');
  });

  it.each(['--preload=./order.ts', '--cwd=/', '--version', '--help', '-e process.exit(7)', 'x'])(
    'ignores BUN_OPTIONS=%s',
    async (BUN_OPTIONS) => {
      const cwd = temporaryFolder({
        'order.ts': 'console.log("preloaded"); process.exit(7);\n',
        'site.yaml': readFileSync(EXAMPLE, 'utf8'),
      });
      const result = await runExecutable(['validate', 'site.yaml'], { cwd, env: { BUN_OPTIONS } });
      expect(result).toEndWith(0, { stdout: VALID, stderr: '' });
    },
  );
});

describe.each(['v2', 'v3'])('the executable and an etcd %s with TLS at an IP address', (api) => {
  const files = getTestCertificates();
  const v2 = api === 'v2';
  const etcd = useEtcd({ tls: files, v2 });
  const misnamed = useEtcd({ tls: files, server: files.misnamedServer, v2 });

  const connectionFlags = ({ endpoints }: Etcd, ca = files.ca) => [
    ...['--endpoints', ...endpoints, '--etcd-api', api, '--cacert', ca],
    ...['--cert', files.client.cert, '--key', files.client.key],
  ];

  it('writes and reads there', async () => {
    const cwd = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
    expect(await runExecutable(['apply', '--yes', ...connectionFlags(etcd)], { cwd })).toEndWith(
      0,
      { stderr: '' },
    );
    expect(await runExecutable(['list', ...connectionFlags(etcd)], { cwd })).toEndWith(0, {
      stdout: ['10.244.100.0/24'],
    });
  });

  it('refuses a certificate of another CA, and one for another address', async () => {
    expect(await runExecutable(['list', ...connectionFlags(etcd, files.otherCa)])).toEndWith(1, {
      stderr: ['is not signed by a trusted CA'],
    });
    expect(await runExecutable(['list', ...connectionFlags(misnamed)])).toEndWith(1, {
      stderr: ['is not valid for 127.0.0.1. The certificate lists IP:127.0.0.9, DNS:elsewhere.'],
    });
  });

  it('keeps watching after its certificates are renewed', async () => {
    const cwd = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
    const use = ({ cert, key }: KeyPair) => {
      copyFileSync(cert, path.join(cwd, 'client.pem'));
      copyFileSync(key, path.join(cwd, 'client-key.pem'));
    };
    use(files.untrustedClient);
    const tls = ['--cacert', files.ca, '--cert', 'client.pem', '--key', 'client-key.pem'];
    const args = ['watch', '--endpoints', ...etcd.endpoints, '--etcd-api', api, ...tls];
    const running = startCli(args, { cwd, command: [PROGRAM] });
    await waitUntil('it to be refused', () =>
      / warn .* source=etcd reason=/.test(running.stderr()),
    );
    use(files.client);
    await waitUntil('etcd to answer', () => running.stderr().includes('Connected to etcd'));
    running.child.kill('SIGTERM');
    expect(await running.result).toEndWith(0);
  });

  it('uses the proxy of the environment only when it is asked to', async () => {
    const proxy = await startTunnelProxy();
    const env = { http_proxy: proxy.url, https_proxy: proxy.url, HTTPS_PROXY: proxy.url };
    const direct = await runExecutable(['list', ...connectionFlags(etcd)], { env });
    const unused = proxy.tunnels.length;
    const tunnelled = await runExecutable(['list', '--use-env-proxy', ...connectionFlags(etcd)], {
      env,
    });
    await proxy.stop();

    expect(direct).toEndWith(0);
    expect(tunnelled).toEndWith(0);
    expect(unused).toBe(0);
    expect(new Set(proxy.tunnels)).toEqual(new Set([new URL(etcd.endpoints[0] ?? '').host]));
  });
});

describe('the executable, a BIG-IP and a cluster', () => {
  const startDevice = useBigipSimulators();

  it('sets up both over TLS', async () => {
    const api = await startApiServer([nodeObject(151), nodeObject(152)]);
    const bigip = await startDevice();
    const result = await new BigIpSite([bigip]).run(
      ['apply', '--yes', '--kubeconfig', api.kubeconfig('admin')],
      { command: [PROGRAM] },
    );
    await api.stop();

    expect(result).toEndWith(0, {
      stdout: ['If CIS already publishes pods on a newly annotated Node, restart it.'],
      stderr: '',
    });
    expect(bigip.saves).toBe(1);
    expect([...bigip.tokens]).toEqual([]);
    expect(result.stdout).toContain('\nApplied and verified: 7 changes.\n');
  });

  it("reconciles and saves under the service's sandbox, with a read-only state directory", async () => {
    const bigip = await startDevice();
    configureVxlanManually(bigip);
    const text = bigipSiteYaml([bigip]).replace(
      '    management:',
      '    cis: false\n    management:',
    );
    const site = new BigIpSite([bigip], { 'flannel-bigip.yaml': text });
    // Left by an apply that was interrupted.
    const marker = unsavedMarkerPath(site.env, bigip.url, '/Common/fl-tunnel');
    mkdirSync(path.dirname(marker), { recursive: true });
    writeFileSync(marker, '{}');
    // As ProtectSystem, ProtectHome and CapabilityBoundingSet in deploy/flannel-bigip-watch.service.
    const restricted = `mount -o remount,bind,ro / && mount -o bind,ro state state &&
exec setpriv --no-new-privs --inh-caps=-all --bounding-set=-all,+dac_read_search "$@"`;
    const running = site.start(['watch', '--only', 'bigip'], {
      command: ['unshare', '-m', 'sh', '-c', restricted, 'sh', PROGRAM],
    });
    await waitUntil('a save', () => running.stderr().includes('Saved the running configuration'));
    running.child.kill('SIGTERM');
    expect(await running.result).toEndWith(0);
    expect(bigip.saves).toBe(1);
    // Only apply can finish what it has begun.
    expect(readFileSync(marker, 'utf8')).toBe('{}');
  });

  it('finishes the current write on SIGINT, and revokes its token', async () => {
    const bigip = await startDevice();
    const running = new BigIpSite([bigip]).start(['apply', '--only', 'bigip', '--yes'], {
      command: [PROGRAM],
    });
    bigip.before(async ({ method, path: requestPath }) => {
      if (method !== 'POST' || !requestPath.endsWith('/net/tunnels/vxlan')) return;
      running.child.kill('SIGINT');
      await waitUntil('the signal to be heard', () => running.stderr().includes('Stopping'));
    });
    expect(await running.result).toEndWith(130, { stderr: ['1 of 4 changes was applied'] });
    expect([...bigip.tokens]).toEqual([]);
  });
});

describe('the executable and a dropped session', () => {
  const startDevice = useBigipSimulators();
  defineHangUpTests([PROGRAM]);

  it('ignores SIGHUP under nohup, from the login to the logout', async () => {
    const bigip = await startDevice();
    const running = new BigIpSite([bigip]).start(['apply', '--only', 'bigip', '--yes'], {
      command: ['nohup', PROGRAM],
    });
    bigip.before(() => sendHangUp(running.child.pid));
    expect(await running.result).toEndWith(0, { stdout: ['Applied and verified'], stderr: '' });
    expect([...bigip.tokens]).toEqual([]);
  });
});

describe('the executable at a terminal', () => {
  const apply = [PROGRAM, 'apply', '--endpoints', 'file:store.json'];

  it.each([
    ['y\r', 0, 'Applied and verified: 2 changes.'],
    [INTERRUPT, 130, 'Interrupted at the prompt. Nothing was changed.'],
  ])('prompts before writing, and handles the input %j', async (keys, expected, message) => {
    const terminal = openTerminalWithCommand(
      apply,
      temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML }),
    );
    await terminal.waitForText('Apply these changes?');
    terminal.sendKeys(keys);
    expect(await terminal.ended).toEndWith(expected, { screen: [message] });
  });
});

describe('the executable in a pipe', () => {
  const shell = (script: string, cwd: string) =>
    runCli([script, 'bash', PROGRAM], { cwd, command: ['bash', '-c'] });
  const manyFiles = () =>
    temporaryFolder(
      Object.fromEntries(Array.from({ length: 2_000 }, (_, n) => [`${n}.json`, '{}'])),
    );

  it('reads standard input and a named pipe', async () => {
    const piped = await runExecutable(['validate', '-'], { input: DEFAULT_SITE_YAML });
    const cwd = temporaryFolder({ 'site.yaml': DEFAULT_SITE_YAML });
    const named = await shell('"$1" validate <(sleep 0.1; cat site.yaml)', cwd);

    expect({ piped: piped.stdout, named: named.stdout }).toEqual({ piped: VALID, named: VALID });
  });

  it('writes a long report completely to a slow reader', async () => {
    const { stdout } = await shell('"$1" validate *.json -o junit | (sleep 0.5; cat)', manyFiles());

    expect(stdout.match(/<testsuite /g)).toHaveLength(2_000);
    expect(stdout.endsWith('</testsuites>\n')).toBe(true);
  });

  it('exits without an error message when the pipe is closed', async () => {
    // biome-ignore lint/suspicious/noTemplateCurlyInString: bash's variable
    const script = '"$1" validate *.json -o junit | head -n 1; exit "${PIPESTATUS[0]}"';
    expect(await shell(script, manyFiles())).toEndWith(3, {
      stderr:
        '2000 files checked, 2000 invalid: 2000 errors, 0 warnings. No BIG-IP subnet was checked (use --bigip-subnet).\n',
    });
  });
});
