import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { openTerminal } from '../support/cli/terminal.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { siteFileHeader } from '../support/sites.ts';
import { SkippingClock } from '../support/skipping-clock.ts';

const NODE_NUMBERS = [21, 22, 23, 24, 25];
const PROMPT = 'Apply these changes?';

const startBigip = useBigipSimulators();
let api: ApiServer;
let bigip: BigIpSimulator;
let site: BigIpSite;

const createNode = (n: number) => api.store.create(leaseNode(n, n));
const removeNode = (n: number) => api.store.remove(leaseNode(n, n).metadata.name);
const listNetworks = () => bigip.list('net/route').map(({ network }) => network);
const listBackups = async () =>
  JSON.parse((await site.run(['backup', 'list', '-o', 'json'])).stdout);

beforeEach(async () => {
  api = await startApiServer(NODE_NUMBERS.map((n) => leaseNode(n, n)));
  bigip = await startBigip();
  site = new BigIpSite([bigip], {
    'flannel-bigip.yaml': `${siteFileHeader('site-b')}subnetManager: kubernetes
kubernetes: { kubeconfig: "${api.kubeconfig('reader')}" }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips:
  - name: bigip-1
    mode: static-routes
    publicIP: 10.1.10.245
    management: { url: "${bigip.url}", ca: "${bigip.ca}" }
`,
  });
});
afterEach(() => api.stop());

describe('a node that returns after apply has planned to delete its route', () => {
  beforeEach(async () => {
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    removeNode(24);
    removeNode(25);
  });

  it('keeps the route if the prompt is open, and apply asks again', async () => {
    const terminal = openTerminal(['apply'], site.folder, { env: site.env });
    const afterFirstPrompt = await terminal.waitForText(PROMPT);
    createNode(25);
    terminal.sendKeys('y\r');
    const afterNotice = await terminal.waitForText('The live state changed', afterFirstPrompt);
    await terminal.waitForText(PROMPT, afterNotice);
    expect(listNetworks()).toContain('10.244.24.0/24');
    terminal.sendKeys('y\r');

    expect(await terminal.ended).toEndWith(0);
    expect(listNetworks()).toContain('10.244.25.0/24');
    expect(listNetworks()).not.toContain('10.244.24.0/24');
  });

  it.each([[['--yes']], [['--plan', 'plan.json']]])(
    'keeps the route if an earlier deletion of apply %j is slow',
    async (flags) => {
      expect(await site.run(['diff', '--save', 'plan.json'])).toEndWith(2);
      const clock = new SkippingClock();
      bigip.before(({ method, path }) => {
        if (method !== 'DELETE' || !path.includes('10.244.24.0')) return;
        createNode(25);
        clock.advance(6_000);
      });

      const result = await site.run(['apply', ...flags, '-o', 'json'], { clock });
      expect(result).toEndWith(1, { stderr: ['the nodes have changed', '1 of 3 changes'] });
      expect(JSON.parse(result.stdout).changes).toMatchObject([
        { status: 'done' },
        { status: 'moved' },
        { status: 'pending' },
      ]);
      expect(listNetworks()).toContain('10.244.25.0/24');
    },
  );
});

it('needs --confirm for a rollback that deletes routes while the API server is down', async () => {
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  const [{ file }] = await listBackups();
  await api.goOffline();
  const writeCount = listWriteRequests(bigip).length;

  const rejected = await site.run(['restore', file, '--yes']);
  expect(rejected).toEndWith(64, { stderr: ['--confirm', 'would lose 5 of its 5 routes.'] });
  expect(listWriteRequests(bigip)).toHaveLength(writeCount);
  // The exit code reports the failed read, as it does for any command.
  expect(await site.run(['restore', file, '--confirm', 'site-b'])).toEndWith(1, {
    stdout: ['Restored and verified'],
  });
  expect(listNetworks()).toEqual([]);
});

it('deletes no original route if the BIG-IP loses the temporary routes of an adoption', async () => {
  for (const n of NODE_NUMBERS) {
    const route = { name: `manual-${n}`, network: `10.244.${n}.0/24`, gw: `10.1.10.${n}` };
    bigip.put('net/route', { partition: 'Common', ...route });
  }
  bigip.save();
  let hasReloaded = false;
  bigip.before(() => {
    const temporaryRoutes = listNetworks().filter((network) => String(network).endsWith('/25'));
    if (hasReloaded || temporaryRoutes.length < 2) return;
    hasReloaded = true;
    bigip.reboot();
  });

  const { code } = await site.run(['apply', '--adopt', '--confirm', 'site-b']);
  expect({ code, hasReloaded }).toEqual({ code: 1, hasReloaded: true });
  expect(listNetworks()).toEqual(
    expect.arrayContaining(NODE_NUMBERS.map((n) => `10.244.${n}.0/24`)),
  );
});

it.each([[['BGP']], [[]]])(
  'protects members that are up without a route if the protocols are %j',
  async (protocols) => {
    bigip.put('net/route-domain', {
      partition: 'Common',
      name: '0',
      id: 0,
      routingProtocol: protocols,
    });
    const members = [{ name: '10.244.23.5:80', address: '10.244.23.5', state: 'up' }];
    bigip.put('ltm/pool', { partition: 'Common', name: 'web', members });

    expect(await site.run(['apply', '--yes'])).toEndWith(64);
    expect(listNetworks()).toEqual([]);
  },
);
