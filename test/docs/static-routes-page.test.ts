import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ENDPOINT_SLICES_PATH } from '../../src/providers/kubernetes/endpoint-slices.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runBuiltCli, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { callsIn } from './command-lines.ts';
import { linksOf, readPage } from './markdown.ts';

const GUIDE = 'docs/guides/static-routes.md';

const device = useBigipSimulators();

/** Returns the code blocks of one language in a section of a page. */
function codeBlocksIn(title: string, language: string, page = GUIDE): string[] {
  const section = readPage(page).find((candidate) => candidate.title === title);
  return (section?.blocks ?? []).flatMap((block) =>
    block.kind === 'fence' && block.info === language ? [block.text] : [],
  );
}

/** Returns the arguments of each flannel-bigip command in a section. */
const commandsIn = (title: string, page = GUIDE) =>
  codeBlocksIn(title, 'sh', page).flatMap(callsIn);

/** Returns the lines of the output that a section shows, without their indentation. */
const outputLinesIn = (title: string) =>
  codeBlocksIn(title, 'text')
    .flatMap((text) => text.split('\n'))
    .map((line) => line.trim())
    .filter((line) => line !== '');

/** Pods of a Service: the first ones of each node's subnet. */
const createPodSlice = (subnets: Readonly<Record<string, string>>) =>
  sliceOf(
    'web',
    Object.fromEntries(
      Object.entries(subnets).flatMap(([node, base]) =>
        [2, 3, 4].map((n) => [`${base}.${n}`, node]),
      ),
    ),
  );

const FLANNEL_PODS = createPodSlice({ 'node-151': '10.244.23', 'node-152': '10.244.61' });
const OTHER_CNI_PODS = createPodSlice({ 'node-151': '10.48.4', 'node-152': '10.48.6' });

const CALICO_BLOCKS = [151, 152].map((n) => {
  const spec = { cidr: `10.48.${n === 151 ? 4 : 6}.0/26`, node: `node-${n}`, state: 'confirmed' };
  return { kind: 'BlockAffinity', metadata: { name: `node-${n}` }, spec };
});

function createOpenShiftNode(n: number) {
  const subnets = JSON.stringify({ default: [`10.48.${n === 151 ? 4 : 6}.0/23`] });
  return nodeObject(n, { annotations: { 'k8s.ovn.org/node-subnets': subnets } });
}

it.each([
  ['flannel', null, ['10.244.23.0/24 10.1.10.151', '10.244.61.0/24 10.1.10.152']],
  [
    'Calico',
    [nodeObject(151), nodeObject(152), ...CALICO_BLOCKS, OTHER_CNI_PODS],
    ['10.48.4.0/26 10.1.10.151', '10.48.6.0/26 10.1.10.152'],
  ],
  [
    'OpenShift',
    [createOpenShiftNode(151), createOpenShiftNode(152), OTHER_CNI_PODS],
    ['10.48.4.0/23 10.1.10.151', '10.48.6.0/23 10.1.10.152'],
  ],
])('the commands in docs/guides/static-routes.md work for %s', async (_, listed, routes) => {
  const unit = await device({ isAnswering: () => true });
  const api = await startApiServer([leaseNode(151, 23), leaseNode(152, 61)]);
  onTestFinished(() => api.stop());
  api.lists.set(ENDPOINT_SLICES_PATH, [FLANNEL_PODS]);
  const cwd = temporaryFolder({
    'cluster.json': JSON.stringify({ kind: 'List', items: listed ?? [] }),
  });
  const env = {
    ...{ BIGIP_USERNAME: unit.user, BIGIP_PASSWORD: unit.password },
    KUBECONFIG: api.kubeconfig('admin'),
  };
  const url = `${unit.url},ca=${unit.ca}`;
  const [initWithKubeconfig, ...steps] = commandsIn('Quick start');
  const [initWithNodeList, ...laterCommands] = commandsIn('Without a kubeconfig');
  expect(steps).toEqual([['diff'], ['apply'], ['doctor']]);
  expect(laterCommands).toEqual([]);
  const first = (listed ? initWithNodeList : initWithKubeconfig) ?? [];
  const init = first.map((word) => word.replace('https://10.1.1.245', url));
  // A person would press Enter here.
  init.push('--network', listed ? '10.48.0.0/16' : '10.244.0.0/16');
  expect(await runBuiltCli(init, { cwd, env })).toEndWith(0);

  let screens = '';
  for (const words of steps) {
    const responses = words[0] === 'apply' ? ([['Apply these changes?', 'y\r']] as const) : [];
    const { code, screen } = await runWithPromptsInProcess(words, cwd, responses, { env });
    expect([words, code, screen]).toEqual([words, words[0] === 'diff' ? 2 : 0, expect.any(String)]);
    if (words[0] === 'doctor') expect(screen).toContain('pods reachable on 2/2 nodes');
    screens += screen;
  }
  if (!listed) {
    const collapseSpaces = (text: string) => text.replace(/\s+/g, ' ');
    for (const line of outputLinesIn('Quick start')) {
      expect(collapseSpaces(screens)).toContain(collapseSpaces(line));
    }
  }
  expect(unit.list('net/route').map(({ network, gw }) => `${network} ${gw}`)).toEqual(routes);

  const [remove = []] = commandsIn('Remove static routes', 'docs/guides/change-a-bigip.md');
  const address = routes[0]?.replace(/0\/.*/, '2');
  unit.put('ltm/pool', { name: 'web', members: [{ name: `${address}:80`, address, state: 'up' }] });
  expect(await runBuiltCli([...remove, '--yes'], { cwd, env })).toEndWith(1);
  expect(unit.list('net/route')).toHaveLength(2);

  unit.put('ltm/pool', { name: 'web', members: [] });
  expect(await runBuiltCli([...remove, '--yes'], { cwd, env })).toEndWith(0, {
    stdout: ['2/2 nodes routed now, 0/2 after', 'flannel-bigip restore'],
  });
  expect(unit.list('net/route')).toEqual([]);
});

it('prints the documented tmsh commands for a BIG-IP without REST access', async () => {
  const api = await startApiServer([leaseNode(151, 23), leaseNode(152, 61)]);
  onTestFinished(() => api.stop());
  api.lists.set(ENDPOINT_SLICES_PATH, [FLANNEL_PODS]);
  const options = { cwd: temporaryFolder({}), env: { KUBECONFIG: api.kubeconfig('admin') } };
  const [init = [], diff = []] = commandsIn('Without REST access');
  const promptValues = ['--name', 'site-a', '--network', '10.244.0.0/16'];

  expect(await runBuiltCli([...init, ...promptValues], options)).toEndWith(0);
  expect(await runBuiltCli(diff, options)).toEndWith(2, {
    stdout: outputLinesIn('Without REST access'),
  });
});

it('docs/reference/routes.md links to a Calico example that validates without warnings', async () => {
  expect(linksOf(readPage('docs/reference/routes.md'))).toContain('../../examples/calico.yaml');
  expect(await runBuiltCli(['validate', path.resolve('examples/calico.yaml')])).toEndWith(0, {
    stdout: ['all valid, 0 warnings'],
  });
});
