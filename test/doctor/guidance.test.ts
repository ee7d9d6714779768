import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { PODS, putPool, serveCluster } from '../support/existing-setup.ts';

const startSimulator = useBigipSimulators();

it.each([
  ['10.1.1.245', 'pass --bigip https://10.1.1.245.'],
  ['https://lb.example.com', 'pass --bigip https://lb.example.com.'],
  ['lb.example.com:8443', 'pass --bigip https://lb.example.com:8443.'],
  ['2001:db8::1', 'https://[2001:db8::1]'],
  ['site.yaml', 'pass --file site.yaml.'],
  ['trcae', 'Did you mean trace?'],
])('doctor %s suggests what was probably meant', async (word, suggestion) => {
  expect(await runCliFast(['doctor', word])).toEndWith(64, { stderr: [suggestion] });
});

it.each(['Helm', 'Kustomize'])(
  'does not suggest apply in a paused pod of %s',
  async (installer) => {
    const site = new BigIpSite([await startSimulator()]);
    const env = { XDG_STATE_HOME: temporaryFolder() };
    const runDoctor = () => site.run(['doctor', '--only', 'etcd,bigip'], { env });
    const pauseFile =
      installer === 'Helm'
        ? path.join(site.folder, 'paused-by-helm')
        : path.join(env.XDG_STATE_HOME, 'paused');

    writeFileSync(pauseFile, '');
    const paused = await runDoctor();
    expect(paused).toEndWith(2, { stdout: ['`watch` is paused'] });
    expect(paused.stdout).not.toContain('flannel-bigip apply');

    rmSync(pauseFile);
    expect(await runDoctor()).toEndWith(2, { stdout: ['flannel-bigip apply'] });
  },
);

it('names the manifest that allows listing Services, even while all members are up', async () => {
  const bigip = await startSimulator();
  bigip.put('net/route', { name: 'a', network: '10.244.23.0/24', gw: '10.1.10.151' });
  bigip.put('net/route', { name: 'b', network: '10.244.61.0/24', gw: '10.1.10.152' });
  putPool(bigip, 'web', Object.keys(PODS), 'up');
  const { api, setup } = await serveCluster([bigip]);
  api.listFailures.set('/api/v1/services', 403);

  const { code, checks } = await setup.diagnose();
  expect(code).toBe(0);
  expect(checks.map(({ message }) => message)).toContainEqual(
    expect.stringMatching(/no permission to list services.*reader\.yaml/),
  );
});
