import { describe, expect, it, onTestFinished } from 'vitest';
import {
  type CliProcess,
  captureStdoutLines,
  startCli,
  temporaryFolder,
} from '../../cli/process.ts';
import { readNextChunk, startProxy } from '../../network/proxy.ts';
import { DEFAULT_SITE_YAML } from '../../sites.ts';
import { waitUntil } from '../../wait.ts';
import { formatTlsFlags } from './table.ts';
import { type Form, type Hosts, resolveEndpoints } from './world.ts';

/** With this timeout, only the kernel ends a connection attempt, and that takes longer than `waitUntil` waits. */
const LONG_TIMEOUT = ['--timeout', '1h'];

async function waitForExit({ child, result }: CliProcess) {
  await waitUntil('the process to exit', () => child.exitCode !== null);
  return result;
}

/** Defines the tests that a process does not outlive its command if an etcd member drops packets. */
export function defineExitTests({ command }: Form, hosts: Hosts): void {
  describe.each(['v2', 'v3'])('an etcd member that drops packets (%s)', (api) => {
    function start(args: readonly string[], endpoints: string, env = {}) {
      const flags = ['--etcd-api', api, '--endpoints', resolveEndpoints(endpoints, hosts)];
      const cwd = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
      const allArgs = [...args, ...flags, ...LONG_TIMEOUT, ...formatTlsFlags('an EC certificate')];
      const cli = startCli(allArgs, { command, cwd, env });
      onTestFinished(() => void cli.child.kill('SIGKILL'));
      return cli;
    }

    async function stopWatchAfter(logText: string, endpoints: string) {
      const watch = start(['watch', '--dry-run'], endpoints);
      const getStdoutLines = captureStdoutLines(watch);
      await waitUntil(logText, () => `${getStdoutLines()}${watch.stderr()}`.includes(logText));
      watch.child.kill('SIGTERM');
      return waitForExit(watch);
    }

    it.each(['http://dropping,http://plain', 'https://dropping,https://tls13'])(
      'does not delay the exit of list with %s',
      async (endpoints) => {
        expect(await waitForExit(start(['list'], endpoints))).toEndWith(0);
      },
    );

    it('does not delay the exit of list while an HTTP proxy tries to reach that member', async () => {
      const proxy = await startProxy(async (client) => {
        const request = String(await readNextChunk(client));
        if (request.includes(hosts.dropping)) return new Promise(() => undefined);
        client.write('HTTP/1.1 200 Connection established\r\n\r\n');
        return `http://${hosts.tls13}`;
      });
      onTestFinished(proxy.stop);
      const env = { https_proxy: proxy.endpoint, HTTPS_PROXY: proxy.endpoint };
      const list = start(['list', '--use-env-proxy'], 'https://dropping,https://tls13', env);
      expect(await waitForExit(list)).toEndWith(0);
    });

    it('does not delay the exit of watch, which uses another member', async () => {
      const endpoints = 'https://dropping,https://tls13';
      expect(await stopWatchAfter('Connected to etcd', endpoints)).toEndWith(0);
    });

    it('does not delay the exit of watch, which still waits for that member', async () => {
      expect(await stopWatchAfter('Connecting to etcd', 'https://dropping')).toEndWith(0);
    });
  });
}
