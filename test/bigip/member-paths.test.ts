/** Tests that a tunnel's new port, new VNI or wider mask needs confirmation while pool members are up on the path that it would end. */
import { describe, expect, it } from 'vitest';
import { listWriteRequests } from '../support/bigip/site.ts';
import { type PathSetting, TunnelSite } from '../support/bigip/tunnel-site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { useWatch } from '../support/cli/watch.ts';
import { setMemberState } from '../support/kubernetes/watched-site.ts';

const startDevice = useBigipSimulators();
const startWatch = useWatch();
const APPLY = ['apply', '--yes'];

async function createSite(setting: PathSetting = 'cis: true') {
  const site = new TunnelSite(await startDevice(), setting);
  await site.setUp();
  site.device.put('net/route', { name: 'default', network: 'default', gw: '10.1.10.1' });
  return site;
}

function putServer({ device }: TunnelSite, address: string, state: string): void {
  device.put('ltm/pool', { name: 'servers', members: [{ name: `${address}:80`, address, state }] });
}

async function expectGated(site: TunnelSite, args: readonly string[], risk: string) {
  const earlierWrites = listWriteRequests(site.device);
  expect(await site.run([...args, '--yes'])).toEndWith(64, { stderr: [risk] });
  expect(listWriteRequests(site.device)).toEqual(earlierWrites);
  expect(await site.confirm(...args)).toEndWith(0);
}

describe('a new port that etcd and the site file both have', () => {
  const RISK = 'from UDP port 8472 to 4789, although pool members are up through it: 10.244.23.5.';

  async function createSiteWithNewPort(setting?: PathSetting) {
    const site = await createSite(setting);
    site.edit('Type: vxlan', 'Type: vxlan, Port: 4789');
    expect(await site.confirm('apply', '--only', 'etcd')).toEndWith(0);
    return site;
  }

  it.each(['cis: true', 'cis: false'] as const)(
    'needs confirmation while a pod is up, with %s',
    async (setting) => {
      const site = await createSiteWithNewPort(setting);
      setMemberState(site.device, 23, 'up');
      await expectGated(site, ['apply'], RISK);
    },
  );

  it('is in the impact of the apply that doctor advises while a pod is up', async () => {
    const site = await createSiteWithNewPort();
    setMemberState(site.device, 23, 'up');
    const { stdout } = await site.run(['doctor', '--only', 'etcd,bigip', '-o', 'json']);
    expect(JSON.parse(stdout).checks).toContainEqual(
      expect.objectContaining({
        fix: ['flannel-bigip apply'],
        interrupts: expect.stringContaining(RISK),
      }),
    );
  });

  it('needs confirmation although the plan also changes the allocation range', async () => {
    const site = await createSiteWithNewPort();
    setMemberState(site.device, 23, 'up');
    site.edit('SubnetMin: 10.244.10.0', 'SubnetMin: 10.244.9.0');
    await expectGated(site, ['apply'], RISK);
  });

  it('needs confirmation if the pools are unreadable', async () => {
    const site = await createSiteWithNewPort();
    site.device.fail({ path: 'ltm/pool', answer: 'role', times: 99 });
    await expectGated(site, ['apply'], 'whether changing /Common/fl-vxlan would interrupt');
  });

  it.each(['down', 'unchecked'] as const)(
    'is written if the pods are %s, and only a server outside the tunnel is up',
    async (state) => {
      const site = await createSiteWithNewPort();
      setMemberState(site.device, 23, state);
      const vlan = '/Common/internal';
      site.device.put('net/self', { name: 'servers', address: '10.244.200.1/24', vlan });
      putServer(site, '10.244.200.5', 'up');
      expect(await site.run(APPLY)).toEndWith(0, { stdout: ['8472 -> 4789'] });
    },
  );

  it('does not keep watch from putting back a route while pods are up', async () => {
    const site = await createSiteWithNewPort('cis: false');
    setMemberState(site.device, 23, 'up');
    const route = 'flannel-site-a-10.244.61.0-24';
    site.device.drop(`net/route/~Common~${route}`);
    const hasRoute = () => site.device.list('net/route').some(({ name }) => name === route);
    expect(hasRoute()).toBe(false);

    const running = startWatch(['watch'], { cwd: site.folder, env: site.env });
    await running.clock.advanceUntil('the route', hasRoute);
  });

  it('is rolled back only with confirmation once pods are up on the new port', async () => {
    const site = await createSiteWithNewPort();
    const { run } = JSON.parse((await site.run([...APPLY, '-o', 'json'])).stdout);
    setMemberState(site.device, 23, 'up');
    await expectGated(site, ['restore', run], 'from UDP port 4789 to 8472, although');
  });
});

describe('a new VNI that etcd and the site file both have', () => {
  const REPLACE = ['apply', '--replace'];

  async function createSiteWithNewBackend(settings: string) {
    const site = await createSite();
    site.edit('Type: vxlan', `Type: vxlan, ${settings}`);
    expect(await site.confirm('apply', '--only', 'etcd')).toEndWith(0);
    return site;
  }

  it.each([
    ['VNI: 2', 'from VNI 1 to 2'],
    ['VNI: 2, Port: 4789', 'from UDP port 8472 to 4789 and from VNI 1 to 2'],
  ])('needs confirmation while a pod is up, with %s', async (settings, change) => {
    const site = await createSiteWithNewBackend(settings);
    setMemberState(site.device, 23, 'up');
    const risk = `${change}, although pool members are up through it: 10.244.23.5.`;
    await expectGated(site, REPLACE, risk);
  });

  it.each(['down', 'unchecked'] as const)('is written if the pods are %s', async (state) => {
    const site = await createSiteWithNewBackend('VNI: 2');
    setMemberState(site.device, 23, state);
    expect(await site.run([...REPLACE, '--yes'])).toEndWith(0);
    expect(site.device.list('net/tunnels/tunnel')).toContainEqual(
      expect.objectContaining({ name: 'fl-tunnel', key: 2 }),
    );
  });
});

describe('a network that has grown to 10.240.0.0/13', () => {
  const RISK = 'into the tunnel, although they are up through another path: 10.245.0.5.';

  async function createGrownSite() {
    const site = await createSite();
    site.edit('10.244.0.0/16', '10.240.0.0/13');
    expect(await site.confirm('apply', '--only', 'etcd')).toEndWith(0);
    setMemberState(site.device, 23, 'up');
    return site;
  }

  it('needs confirmation if a server in the new part is up behind the default route', async () => {
    const site = await createGrownSite();
    putServer(site, '10.245.0.5', 'up');
    await expectGated(site, ['apply'], RISK);
  });

  it('needs confirmation if that server is up without any static route', async () => {
    const site = await createGrownSite();
    site.device.drop('net/route/~Common~default');
    putServer(site, '10.245.0.5', 'up');
    await expectGated(site, ['apply'], RISK);
  });

  it('needs confirmation if the wider mask comes with another self IP', async () => {
    const site = await createGrownSite();
    site.edit('selfIP: 10.244.100.10', 'selfIP: 10.244.100.11');
    putServer(site, '10.245.0.5', 'up');
    await expectGated(site, ['apply'], RISK);
  });

  it.each([
    ['lies outside the network', '10.248.0.5', 'up'],
    ['is down', '10.245.0.5', 'down'],
    ['is in another route domain', '10.245.0.5%7', 'up'],
    ['keeps a more specific route', '10.246.0.5', 'up'],
  ])('widens the self IP if the server %s', async (_, address, state) => {
    const site = await createGrownSite();
    site.device.put('net/route', { name: 'servers', network: '10.246.0.0/24', gw: '10.1.10.1' });
    putServer(site, address, state);
    expect(await site.run(APPLY)).toEndWith(0, { stdout: ['10.244.100.10/13'] });
  });
});
