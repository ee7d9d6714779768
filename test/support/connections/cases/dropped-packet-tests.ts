import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type CliProcess, startCli, temporaryFolder } from '../../cli/process.ts';
import { writeKubeconfig } from '../../kubernetes/kubeconfig.ts';
import { startDroppingPort } from '../../network/dropping-port.ts';
import { DEFAULT_SITE_YAML, storeWith } from '../../sites.ts';
import { waitUntil } from '../../wait.ts';
import { certificates, type Form } from './world.ts';

/** By default, undici stops connecting after 10 seconds. An earlier exit shows that the command did not wait for that. */
const BEFORE_DEFAULT_CONNECT_TIMEOUT_MS = 9_000;

async function waitForExit({ child, result }: CliProcess) {
  const hasExited = () => child.exitCode !== null;
  await waitUntil('the process to exit', hasExited, BEFORE_DEFAULT_CONNECT_TIMEOUT_MS);
  return result;
}

async function openDroppingHost(): Promise<string> {
  const { host, stop } = await startDroppingPort();
  onTestFinished(stop);
  return host;
}

/** Returns the flags for an API server, or a proxy in front of it, that drops packets. */
async function createKubeFlags(proxyScheme: string | null): Promise<string[]> {
  const host = await openDroppingHost();
  const file = writeKubeconfig(`https://${host}`, certificates, 'admin', { token: 'secret' });
  if (proxyScheme !== null) {
    const kubeconfig = JSON.parse(readFileSync(file, 'utf8'));
    kubeconfig.clusters[0].cluster['proxy-url'] = `${proxyScheme}://${host}`;
    writeFileSync(file, JSON.stringify(kubeconfig));
  }
  return ['--kubeconfig', file, '--endpoints', 'file:store.json'];
}

/** Defines the tests that no command waits longer than it was told for an API server, a proxy or a BIG-IP that drops packets. */
export function defineDroppedPacketTests({ command }: Form): void {
  function start(args: readonly string[], env = {}, siteYaml = DEFAULT_SITE_YAML) {
    const cwd = temporaryFolder({ 'flannel-bigip.yaml': siteYaml, 'store.json': storeWith({}) });
    const cli = startCli(args, { command, cwd, env });
    onTestFinished(() => void cli.child.kill('SIGKILL'));
    return cli;
  }

  async function stopWatch(source: string, flags: readonly string[], env = {}, siteYaml?: string) {
    const watch = start(['watch', '--dry-run', '--timeout', '1h', ...flags], env, siteYaml);
    await waitUntil(source, () => watch.stderr().includes(`Connecting to ${source}`));
    await waitUntil('a connection attempt', () => isConnecting(watch));
    watch.child.kill('SIGTERM');
    return waitForExit(watch);
  }

  describe.each([
    ['an API server', null],
    ["an API server's HTTP proxy", 'http'],
    ["an API server's HTTPS proxy", 'https'],
    ["an API server's SOCKS proxy", 'socks5'],
  ])('%s that drops packets', (_, proxyScheme) => {
    it('fails diff after --timeout', async () => {
      const diff = start(['diff', '--timeout', '500ms', ...(await createKubeFlags(proxyScheme))]);
      expect(await waitForExit(diff)).toEndWith(1, { stderr: ['timed out'] });
    });

    it('does not delay the exit of watch', async () => {
      expect(await stopWatch('kubernetes', await createKubeFlags(proxyScheme))).toEndWith(0);
    });
  });

  describe.each(['v2', 'v3', 'auto'])("etcd's HTTP proxy that drops packets (%s)", (api) => {
    async function prepare() {
      const host = await openDroppingHost();
      const env = { https_proxy: `http://${host}`, HTTPS_PROXY: `http://${host}` };
      const flags = ['--use-env-proxy', '--etcd-api', api, '--endpoints', `https://${host}`];
      return { env, flags };
    }

    it('fails list after --timeout', async () => {
      const { env, flags } = await prepare();
      expect(await waitForExit(start(['list', '--timeout', '500ms', ...flags], env))).toEndWith(1);
    });

    it('does not delay the exit of watch', async () => {
      const { env, flags } = await prepare();
      expect(await stopWatch('etcd', flags, env)).toEndWith(0);
    });
  });

  it('a BIG-IP that drops packets does not delay the exit of watch', async () => {
    const management = `    management: { url: "https://${await openDroppingHost()}" }\n`;
    const env = { BIGIP_USERNAME: 'admin', BIGIP_PASSWORD: 'secret' };
    const flags = ['--endpoints', 'file:store.json'];
    expect(await stopWatch('bigip-1', flags, env, DEFAULT_SITE_YAML + management)).toEndWith(0);
  });
}

function isConnecting({ child }: CliProcess): boolean {
  const sockets = execFileSync('ss', ['-Htnp', 'state', 'syn-sent'], { encoding: 'utf8' });
  return sockets.includes(`pid=${child.pid},`);
}
