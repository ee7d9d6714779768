/** Follows watch.md, ci.md and rollback.md in docs/guides against a fake API server and a simulator. */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { PUBLIC_IP } from '../../src/core/flannel/annotations.ts';
import { BigIpSite, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { useWatch } from '../support/cli/watch.ts';
import { ExistingSetup, PODS, putPool, serveCluster } from '../support/existing-setup.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { waitUntil } from '../support/wait.ts';
import { callsIn } from './command-lines.ts';
import { readPage } from './markdown.ts';

const startBigip = useBigipSimulators();
const startWatch = useWatch();

/** Lists the flannel-bigip commands in the shell blocks of a guide's section. */
function listCommands(guide: string, title: string): string[][] {
  return readPage(`docs/guides/${guide}.md`)
    .filter((section) => section.title === title)
    .flatMap(({ blocks }) => blocks)
    .flatMap((block) => (block.kind === 'fence' && block.info === 'sh' ? callsIn(block.text) : []));
}

/** Creates a site file for a BIG-IP without routes, with the `init` command of the guide to `watch`. */
async function createSite() {
  const bigip = await startBigip({ isAnswering: () => true });
  const { setup } = await serveCluster([bigip]);
  const [init = []] = listCommands('watch', 'Monitor without writing');
  expect(init).toEqual(['init', '--bigip', 'https://10.1.1.245']);
  expect(await setup.run(['init', ...setup.flags, '--name', 'prod', '--yes'])).toEndWith(0);
  return { bigip, setup };
}

it('the monitoring command serves the status page and metrics, and changes nothing', async () => {
  const { bigip, setup } = await createSite();
  const [, command = []] = listCommands('watch', 'Monitor without writing');
  const args = command.map((word) => word.replace(':9100', ':0'));

  const watch = startWatch(args, { cwd: setup.folder, env: setup.env });
  await waitUntil('watch to log the missing route', () => /Would .*node-152/.test(watch.stderr()));
  const [, origin] = /status page at (http:\/\/127\.0\.0\.1:\d+)/.exec(watch.stderr()) ?? [];
  expect(origin).toBeDefined();
  const read = async (endpoint: string) => (await fetch(`${origin}${endpoint}`)).text();
  expect(await read('/')).toContain('bigip-1');
  expect(await read('/metrics')).toContain('flannel_bigip_ready');
  await watch.stop();

  expect(listWriteRequests(bigip)).toEqual([]);
});

it('the drop-in for a service without BIG-IP credentials still annotates the Nodes', async () => {
  const dropIn = readPage('docs/guides/watch.md')
    .flatMap(({ blocks }) => blocks)
    .find((block) => block.kind === 'fence' && block.info === 'ini');
  const [, targets = ''] = /--only (\S+)/.exec(dropIn?.text ?? '') ?? [];
  const api = await startApiServer([nodeObject(151), nodeObject(152)]);
  onTestFinished(() => api.stop());
  const site = new BigIpSite([await startBigip()]);
  expect(await site.run(['apply', '--yes'])).toEndWith(0);

  const args = ['watch', '--only', targets, '--kubeconfig', api.kubeconfig('admin')];
  startWatch(args, { cwd: site.folder, env: { XDG_STATE_HOME: site.folder } });

  const readPublicIP = () => api.store.get('node-151').metadata.annotations?.[PUBLIC_IP];
  await waitUntil('the annotation', () => readPublicIP() !== undefined);
  expect(readPublicIP()).toBe('10.1.10.151');
});

it('the validation command reports a BIG-IP subnet that flannel can allocate', async () => {
  const setup = new ExistingSetup([]);
  const [validate = []] = listCommands('ci', 'Validate');
  mkdirSync(path.join(setup.folder, 'etcd'));
  const validateRange = (SubnetMax: string) => {
    const config = { Network: '10.244.0.0/16', SubnetMax, Backend: { Type: 'vxlan' } };
    writeFileSync(path.join(setup.folder, 'etcd/config.json'), JSON.stringify(config));
    return setup.run(validate);
  };

  expect(await validateRange('10.244.200.0')).toEndWith(3, {
    stdout: ['<testsuites', 'range-includes-bigip'],
  });
  expect(await validateRange('10.244.99.0')).toEndWith(0, { stdout: ['<testsuites'] });
});

it('a saved plan is applied, passes the check of the verdict, and is rolled back', async () => {
  const { bigip, setup } = await createSite();
  const [[save = [], apply = []], [doctor = []], [restore = []]] = [
    listCommands('ci', 'Saved plans'),
    listCommands('ci', 'Check a deployment'),
    listCommands('rollback', 'Roll back your own run'),
  ];

  expect(await setup.run(save)).toEndWith(2);
  const applied = await setup.run([...apply, '--yes']);
  expect(applied).toEndWith(0);
  expect(bigip.list('net/route')).toHaveLength(2);

  putPool(bigip, 'web', Object.keys(PODS), 'up');
  const { verdict } = JSON.parse((await setup.run(doctor)).stdout);
  expect(verdict).toMatchObject({ traffic: 'verified', atRisk: false, unpublished: 0 });

  putPool(bigip, 'web', [], 'up');
  const [, runId = ''] = /flannel-bigip restore (\w+)/.exec(applied.stdout) ?? [];
  const rollback = restore.map((word) => word.replace('9f3c21ab', runId));
  expect(await setup.run([...rollback, '--yes'])).toEndWith(64, { stderr: ['--confirm prod'] });
  expect(await setup.run([...rollback, '--confirm', 'prod'])).toEndWith(0);
  expect(bigip.list('net/route')).toEqual([]);
});
