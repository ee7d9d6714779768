/** Tests how `apply` and `restore` learn of BGP under `net routing bgp` before a site's first static routes. */
import { describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { extractRollbackArgs, listBackupFilesOfRun } from '../support/cli/rollback-command.ts';
import { useWatch } from '../support/cli/watch.ts';
import { setMemberState } from '../support/kubernetes/watched-site.ts';
import { siteFileHeader } from '../support/sites.ts';

const startDevice = useBigipSimulators();
const startWatch = useWatch();
const APPLY = ['apply', '--yes'];
const CONFIRM = ['--confirm', 'site-a'];
const RISK = 'bigip-1 runs BGP, and may already have learned routes to 10.244.23.0/24';

function openSite(device: BigIpSimulator, routeDomain = 0): BigIpSite {
  const text = `${siteFileHeader('site-a')}etcd: { endpoints: ["file:store.json"] }
network: { Network: 10.244.0.0/16, SubnetMin: 10.244.10.0, SubnetMax: 10.244.99.0, SubnetLen: 24, Backend: { Type: vxlan } }
bigips:
  - name: bigip-1
    mode: static-routes
    publicIP: 10.1.10.245
    management: { url: "${device.url}", ca: "${device.ca}", routeDomain: ${routeDomain} }
`;
  return new BigIpSite([device], { 'flannel-bigip.yaml': text });
}

const putInstance = (device: BigIpSimulator, routeDomain = '/Common/0') =>
  device.put('net/routing/bgp', { name: 'peering', localAs: 64512, routeDomain });

/** Creates a BIG-IP with a default route, a BGP instance and an unmonitored pod. */
async function createSite() {
  const device = await startDevice();
  device.put('net/route', { name: 'default', network: 'default', gw: '10.1.10.1' });
  putInstance(device);
  setMemberState(device, 23, 'unchecked');
  return { device, site: openSite(device) };
}

/** Applies and removes the site's routes, and returns the arguments of each form of `restore` that would put them back. */
async function removeRoutes(device: BigIpSimulator, site: BigIpSite) {
  device.put('ltm/pool', { name: 'pool-23', members: [] });
  expect(await site.run(['apply', ...CONFIRM])).toEndWith(0);
  const runArgs = extractRollbackArgs(await site.run(['remove', 'bigip-1', ...CONFIRM]));
  setMemberState(device, 23, 'unchecked');
  return { RUN: runArgs, FILE: ['restore', ...listBackupFilesOfRun(site.folder, runArgs)] };
}

const countBgpRequests = ({ requests }: BigIpSimulator) =>
  requests.filter(({ path }) => path.endsWith('/net/routing/bgp')).length;

describe('the first routes need confirmation', () => {
  it('if pods are unmonitored, and a later route neither needs it nor asks for BGP', async () => {
    const { device, site } = await createSite();
    expect(await site.run(APPLY)).toEndWith(64, { stderr: [RISK] });
    expect(listWriteRequests(device)).toEqual([]);
    expect(await site.run(['apply', ...CONFIRM])).toEndWith(0);

    const earlierCount = countBgpRequests(device);
    device.drop('net/route/~Common~flannel-site-a-10.244.23.0-24');
    expect(await site.run(APPLY)).toEndWith(0, { stdout: ['Applied and verified'] });
    expect(countBgpRequests(device)).toBe(earlierCount);
  });

  it('if the pools are unreadable', async () => {
    const { device, site } = await createSite();
    device.drop('net/route/~Common~default');
    device.fail({ path: 'ltm/pool', answer: 'role', times: 99 });
    expect(await site.run(APPLY)).toEndWith(64, { stderr: [RISK] });
  });

  it.each([
    ['unchecked', 'No monitor shows'],
    ['up', 'Pool members there are up despite a blackhole route'],
  ] as const)('if pods are %s under a wider blackhole route', async (state, reason) => {
    const { device, site } = await createSite();
    device.put('net/route', { name: 'aggregate', network: '10.244.0.0/16', blackhole: true });
    setMemberState(device, 23, state);
    expect(await site.run(APPLY)).toEndWith(64, { stderr: [RISK, reason] });
    expect(listWriteRequests(device)).toEqual([]);
    expect(await site.run(['apply', ...CONFIRM])).toEndWith(0);
  });

  it('if restore puts them back after remove, and the route domain lists BGP', async () => {
    const { device, site } = await createSite();
    device.put('net/route-domain', { name: '0', id: 0, routingProtocol: ['BGP'] });
    const { RUN: restore } = await removeRoutes(device, site);
    expect(await site.run([...restore, '--yes'])).toEndWith(64, { stderr: [RISK] });
    expect(await site.run([...restore, ...CONFIRM])).toEndWith(0);
  });

  it.each(['RUN', 'FILE'] as const)(
    'if restore %s puts them back, and only an instance shows BGP',
    async (form) => {
      const { device, site } = await createSite();
      const restore = (await removeRoutes(device, site))[form];
      const earlierWrites = listWriteRequests(device);

      expect(await site.run([...restore, '--yes'])).toEndWith(64, { stderr: [RISK] });
      expect(listWriteRequests(device)).toEqual(earlierWrites);
      expect(await site.run([...restore, ...CONFIRM])).toEndWith(0);
      expect(device.list('net/route')).toHaveLength(3);
    },
  );

  it('in a saved plan, and diff names the risk', async () => {
    const { site } = await createSite();
    const { stdout } = await site.run(['diff', '--save', 'plan.json', '-o', 'json']);
    expect(JSON.parse(stdout).dangers).toEqual([expect.stringContaining(RISK)]);
    expect((await site.run(['diff', '--tmsh'])).stdout).toContain(RISK);

    expect(await site.run(['apply', '--plan', 'plan.json'])).toEndWith(64, { stdout: [RISK] });
    expect(await site.run(['apply', '--plan', 'plan.json', ...CONFIRM])).toEndWith(0);
  });

  it('in a route domain whose name is not its ID', async () => {
    const device = await startDevice();
    const vlan = '/Common/nodes';
    device.put('net/route-domain', { name: 'blue', id: 7, vlans: [vlan] });
    device.put('net/self', { name: 'blue', address: '10.1.10.245%7/24', vlan });
    const address = '10.244.23.5%7';
    const members = [{ name: `${address}:80`, address, state: 'unchecked' }];
    device.put('ltm/pool', { name: 'web', members });
    putInstance(device, '/Common/blue');
    expect(await openSite(device, 7).run(APPLY)).toEndWith(64, { stderr: [RISK] });
  });
});

describe('the first routes need no confirmation', () => {
  it('if BGP runs in another route domain', async () => {
    const { device, site } = await createSite();
    putInstance(device, '/Common/7');
    expect(await site.run(APPLY)).toEndWith(0);
  });

  it.each(['role', '404-starting', '500-mcpd'] as const)(
    'if the request fails with %s, which is not repeated',
    async (answer) => {
      const { device, site } = await createSite();
      device.fail({ path: 'net/routing/bgp', answer, times: 99 });
      expect(await site.run(APPLY)).toEndWith(0);
      expect(countBgpRequests(device)).toBe(1);
    },
  );

  it.each<[string, (device: BigIpSimulator) => void]>([
    [
      'the account may not read the instances',
      (device) => device.fail({ path: 'net/routing/bgp', answer: 'role', times: 99 }),
    ],
    ['BGP runs in another route domain', (device) => putInstance(device, '/Common/7')],
    ['the pods are down', (device) => setMemberState(device, 23, 'down')],
  ])('if restore puts them back, and %s', async (_, prepare) => {
    const { device, site } = await createSite();
    const { RUN: restore } = await removeRoutes(device, site);
    prepare(device);
    expect(await site.run([...restore, '--yes'])).toEndWith(0);
    expect(device.list('net/route')).toHaveLength(3);
  });
});

describe('BGP is not requested', () => {
  it('if the pools have no members', async () => {
    const { device, site } = await createSite();
    device.put('ltm/pool', { name: 'pool-23', members: [] });
    expect(await site.run(APPLY)).toEndWith(0);
    expect(countBgpRequests(device)).toBe(0);
  });

  it('if the route domain lists it', async () => {
    const { device, site } = await createSite();
    device.put('net/route-domain', { name: '0', id: 0, routingProtocol: ['BGP'] });
    expect(await site.run(APPLY)).toEndWith(64, { stderr: [RISK] });
    expect(countBgpRequests(device)).toBe(0);
  });

  it('by doctor, or by watch, which writes the routes', async () => {
    const { device, site } = await createSite();
    expect(await site.run(['doctor', '--only', 'bigip,etcd'])).toEndWith(0);
    const running = startWatch(['watch'], { cwd: site.folder, env: site.env });
    await running.clock.advanceUntil('the routes', () => device.list('net/route').length === 3);
    expect(countBgpRequests(device)).toBe(0);
  });
});
