import { expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../support/cli/process.ts';
import { startWatch } from '../support/cli/watch.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startProxy } from '../support/network/proxy.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';

const etcd = useEtcd();

it('a read that a reload has abandoned does not report a connection to etcd', async () => {
  // An empty v3 store makes watch read the v2 store too. From that request on, etcd is silent.
  let isSilent = false;
  const proxy = await startProxy(etcd.endpoints[0] ?? '', {
    pass({ data }) {
      isSilent ||= String(data).startsWith('GET');
      return isSilent ? new Promise(() => undefined) : undefined;
    },
  });
  onTestFinished(proxy.stop);
  const flags = ['--etcd-api', 'v3', '--endpoints', proxy.endpoint, '--timeout', '1h'];
  const cwd = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
  const watch = startWatch(['watch', '--dry-run', ...flags], { cwd });
  const readLog = () => `${watch.stdoutLines()}${watch.stderr()}`;

  await waitUntil('the read of the v2 store', () => isSilent);
  watch.sendSignal('SIGHUP');
  await waitUntil('the reload', () => readLog().includes('Reloading'));
  await watch.stop();

  expect(readLog()).not.toContain('Connected to etcd');
});
