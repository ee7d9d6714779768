import { expect, it } from 'vitest';
import { putPool, putVirtualServer } from '../support/bigip/applications.ts';
import { listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { useWatch } from '../support/cli/watch.ts';
import { ExistingSetup, NODES, PODS, serveFlannelCluster } from '../support/existing-setup.ts';
import { serviceOf } from '../support/kubernetes/services.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { waitUntil } from '../support/wait.ts';
import { callsIn } from './command-lines.ts';
import { readPage } from './markdown.ts';

const startBigip = useBigipSimulators();
const startWatch = useWatch();

const COMMANDS = readPage('docs/check-a-setup.md')
  .flatMap(({ blocks }) => blocks)
  .flatMap((block) => (block.kind === 'fence' && block.info === 'sh' ? callsIn(block.text) : []));

it('the commands in docs/check-a-setup.md find a missing route, and change nothing', async () => {
  const bigip = await startBigip({ isAnswering: (address) => !address.startsWith('10.244.61.') });
  bigip.put('net/route', { name: 'node-151', network: '10.244.23.0/24', gw: '10.1.10.151' });
  putPool(bigip, '/Common/web', [
    { address: '10.244.23.5', port: 8080, state: 'up' },
    { address: '10.244.61.5', port: 8080, state: 'down' },
  ]);
  putVirtualServer(bigip, '/Common/web_vs', { pool: '/Common/web' });
  const api = await serveFlannelCluster(NODES, [sliceOf('web', PODS)]);
  api.lists.set('/api/v1/services', [serviceOf('web')]);
  const setup = new ExistingSetup([bigip], ['--kubeconfig', api.kubeconfig('admin')]);
  const [doctor = [], cisOnly = [], trace = [], init = [], watchArgs = []] = COMMANDS.map((args) =>
    [...args, ...setup.clusterFlags].map((word) =>
      word
        .replace('https://10.1.1.245', `${bigip.url},fingerprint=${bigip.fingerprint}`)
        .replace(':9100', ':0'),
    ),
  );
  expect(COMMANDS).toHaveLength(5);
  expect(await setup.run(cisOnly)).toEndWith(0, { stdout: ['CIS'] });

  for (const args of [doctor, trace]) {
    expect(await setup.run(args)).toEndWith(2, {
      stdout: ['shop/web', 'No correct route to node-152'],
    });
  }
  expect(await setup.run([...init, '--yes'])).toEndWith(0);
  const watch = startWatch(watchArgs, { cwd: setup.folder, env: setup.env });
  await waitUntil('watch to log the missing route', () => /Would .*node-152/.test(watch.stderr()));
  await watch.stop();

  expect(listWriteRequests(bigip).filter((request) => request !== 'POST util/ping')).toEqual([]);
});
