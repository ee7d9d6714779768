import { afterEach, beforeEach, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite, NO_CREDENTIALS } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { siteFileHeader } from '../support/sites.ts';

/** Node N has the IP 10.1.10.N and the pod subnet 10.244.N.0/24. */
const NODES = [151, 152, 153, 154, 155];

const startBigip = useBigipSimulators();
let api: ApiServer;
let bigip: BigIpSimulator;

beforeEach(async () => {
  api = await startApiServer(NODES.map((node) => leaseNode(node, node)));
  bigip = await startBigip();
});
afterEach(() => api.stop());

function createSite(devices = [bigip]): BigIpSite {
  const bigips = devices.map(
    ({ url, ca }, index) =>
      `  - { name: bigip-${index + 1}, mode: static-routes, publicIP: 10.1.10.${245 + index}, management: { url: "${url}", ca: "${ca}" } }`,
  );
  return new BigIpSite(devices, {
    'flannel-bigip.yaml': `${siteFileHeader('site-b')}subnetManager: kubernetes
kubernetes: { kubeconfig: "${api.kubeconfig('reader')}" }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips:
${bigips.join('\n')}
`,
  });
}

function addRoute(node: number, gatewayNode = node): void {
  const network = `10.244.${node}.0/24`;
  bigip.put('net/route', { name: `pods-${node}`, network, gw: `10.1.10.${gatewayNode}` });
}

function addPool(name: string, stateByAddress: Readonly<Record<string, string>>): void {
  const members = Object.entries(stateByAddress).map(([address, state]) => ({ address, state }));
  bigip.put('ltm/pool', { name, members });
}

const splitTable = (stdout: string) =>
  stdout
    .trimEnd()
    .split('\n')
    .map((line) => line.split(/ {2,}/));

const listRouteCells = (stdout: string) => splitTable(stdout).map((cells) => cells.slice(-2));

it("list shows each node's next hop and route state", async () => {
  for (const node of [151, 152, 153]) addRoute(node);
  addRoute(154, 151);
  bigip.put('net/route', { name: 'default', network: 'default', gw: '10.1.10.1' });
  addPool('web', { '10.244.151.5': 'up', '10.244.151.6': 'down', '10.244.153.5': 'down' });
  addPool('other', { '10.244.152.5': 'unchecked', '10.244.152.6%2': 'up' });
  const site = createSite();

  expect(listRouteCells((await site.run(['list'])).stdout)).toEqual([
    ['NEXT HOP', 'ROUTE'],
    ['10.1.10.151', 'reachable'],
    ['10.1.10.152', 'routed'],
    ['10.1.10.153', 'down'],
    ['10.1.10.151', 'wrong'],
    ['10.1.10.155', 'missing'],
  ]);
  const rows = JSON.parse((await site.run(['list', '-o', 'json'])).stdout);
  expect(rows[3].routes).toEqual([
    {
      bigip: 'bigip-1',
      subnet: '10.244.154.0/24',
      nextHop: '10.1.10.151',
      expectedNextHop: '10.1.10.154',
      state: 'wrong',
    },
  ]);
});

it('list -o wide keeps the positions of the released columns', async () => {
  const [header] = splitTable((await createSite().run(['list', '-o', 'wide'])).stdout);
  expect(header?.join()).toBe(
    'SUBNET,PUBLIC IP,BACKEND,VTEP MAC,VNI,EXPIRES,KIND,NAME,IN RANGE,PROBLEMS,TTL,KEY,NEXT HOP,ROUTE',
  );
});

it('list names the BIG-IPs if their routes differ', async () => {
  addRoute(151);
  const site = createSite([bigip, await startBigip({ underlay: '10.1.10.246/24' })]);
  expect(listRouteCells((await site.run(['list'])).stdout).slice(1, 3)).toEqual([
    ['10.1.10.151', 'bigip-1: routed, bigip-2: missing'],
    ['10.1.10.152', 'missing'],
  ]);
});

it('list needs no BIG-IP credentials', async () => {
  const result = await createSite().run(['list'], { env: NO_CREDENTIALS });
  expect(result).toEndWith(0, { stderr: '' });
  expect(listRouteCells(result.stdout)[1]).toEqual(['10.1.10.151', 'unknown']);
  expect(bigip.requests).toEqual([]);
});

it('list only warns if a BIG-IP cannot be read', async () => {
  const result = await createSite().run(['list'], { env: { BIGIP_PASSWORD: 'wrong' } });
  expect(result).toEndWith(0, { stderr: /^warning: The route states are unknown\..* rejected/ });
  expect(listRouteCells(result.stdout)[1]).toEqual(['10.1.10.151', 'unknown']);
});

it('a plan calls the nodes reachable only once monitors verify all of them', async () => {
  const site = createSite();
  expect(await site.run(['apply', '--yes'])).toEndWith(0, {
    stdout: ['0/5 nodes routed now, 5/5 after apply.'],
  });

  for (const node of NODES) addPool(`web-${node}`, { [`10.244.${node}.5`]: 'up' });
  expect(await site.run(['diff'])).toEndWith(0, { stdout: ['5/5 nodes reachable.'] });

  addPool('web-155', { '10.244.155.5': 'down' });
  expect(await site.run(['diff'])).toEndWith(0, { stdout: ['5/5 nodes routed.'] });
  const { reach } = JSON.parse((await site.run(['diff', '-o', 'json'])).stdout);
  expect(reach).toMatchObject([{ nodes: 5, now: 5, verified: 4 }]);
});
