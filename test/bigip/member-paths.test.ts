/** Tests that a tunnel's new port, new VNI, first self IP or wider mask needs confirmation while pool members use a path that it would end. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { listWriteRequests } from '../support/bigip/site.ts';
import { type PathSetting, TunnelSite } from '../support/bigip/tunnel-site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { useWatch } from '../support/cli/watch.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { allocatePodCidrs } from '../support/kubernetes/controller-manager.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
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

  it('needs confirmation if that server has no monitor', async () => {
    const site = await createGrownSite();
    putServer(site, '10.245.0.5', 'unchecked');
    await expectGated(site, ['apply'], 'may be using another path: 10.245.0.5.');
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

describe('the first self IP of a tunnel', () => {
  const UP_RISK = 'although they are up through another path: 10.244.200.5.';
  const UNMONITORED_RISK = 'may be using another path: 10.244.200.5.';

  async function createNewSite(setting: PathSetting = 'cis: true') {
    const site = new TunnelSite(await startDevice(), setting);
    site.device.put('net/route', { name: 'default', network: 'default', gw: '10.1.10.1' });
    return site;
  }

  it.each([
    ['up', UP_RISK],
    ['unchecked', UNMONITORED_RISK],
  ])("needs confirmation if a server outside the nodes' subnets is %s", async (state, risk) => {
    const site = await createNewSite();
    putServer(site, '10.244.200.5', state);
    await expectGated(site, ['apply'], risk);
  });

  it.each([
    ['has a more specific route', '10.244.201.5', 'up'],
    ['has a more specific route, and no monitor', '10.244.201.5', 'unchecked'],
    ['lies outside the network', '10.245.0.5', 'up'],
    ['is down', '10.244.200.5', 'down'],
    ['is forced offline', '10.244.200.5', 'user-down'],
    ['is a pod without a monitor', '10.244.23.5', 'unchecked'],
  ])('is created if the member %s', async (_, address, state) => {
    const site = await createNewSite();
    site.device.put('net/route', { name: 'servers', network: '10.244.201.0/24', gw: '10.1.10.1' });
    putServer(site, address, state);
    expect(await site.run(APPLY)).toEndWith(0, { stdout: ['10.244.100.10/16'] });
  });

  it('is created if the pods are up through BGP', async () => {
    const site = await createNewSite();
    site.device.drop('net/route/~Common~default');
    setMemberState(site.device, 23, 'up');
    expect(await site.run(APPLY)).toEndWith(0, { stdout: ['10.244.100.10/16'] });
  });

  it('needs confirmation if the pods are up through the default route', async () => {
    const site = await createNewSite();
    setMemberState(site.device, 23, 'up');
    await expectGated(site, ['apply'], '10.1.10.246 to 10.244.100.10.');
  });

  it('is created if the pods are up through static routes', async () => {
    const site = await createNewSite();
    site.device.put('net/route', { name: 'pods', network: '10.244.23.0/24', gw: '10.1.10.151' });
    setMemberState(site.device, 23, 'up');
    expect(await site.run(APPLY)).toEndWith(0, { stdout: ['10.244.100.10/16'] });
  });

  it("is created without CIS, because it then covers only the BIG-IP's subnet", async () => {
    const site = await createNewSite('cis: false');
    putServer(site, '10.244.200.5', 'up');
    expect(await site.run(APPLY)).toEndWith(0, { stdout: ['10.244.100.10/24'] });
  });

  it("needs confirmation if a server in a node's subnet is up on a VLAN with a wider network", async () => {
    const site = await createNewSite();
    const vlan = '/Common/internal';
    site.device.put('net/self', { name: 'servers', address: '10.240.0.1/12', vlan });
    putServer(site, '10.244.23.9', 'up');
    await expectGated(site, ['apply'], 'are up through another path: 10.244.23.9.');
  });

  describe('without the leases', () => {
    const ONLY_BIGIP = ['apply', '--only', 'bigip'];

    async function createSiteWithoutEtcd(address: string, state: string) {
      const site = await createNewSite();
      site.edit(/^etcd: .*\n/m, '');
      putServer(site, address, state);
      return site;
    }

    it('needs confirmation if a member is up', async () => {
      await expectGated(await createSiteWithoutEtcd('10.244.200.5', 'up'), ONLY_BIGIP, UP_RISK);
    });

    it('is created if a member has no monitor, because it may be a pod', async () => {
      const site = await createSiteWithoutEtcd('10.244.23.5', 'unchecked');
      expect(await site.run([...ONLY_BIGIP, '--yes'])).toEndWith(0);
    });
  });

  describe('in a subnet that Kubernetes has yet to allocate', () => {
    async function createSiteWithoutSubnet(address: string, setting?: PathSetting, state = 'up') {
      const api = await startApiServer([leaseNode(151, 23), leaseNode(152, 61)]);
      onTestFinished(() => api.stop());
      allocatePodCidrs(api.store, '10.244.99.0/24');

      const site = await createNewSite(setting);
      const kubernetes = `kubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }`;
      site.edit(/^etcd: .*/m, `subnetManager: kubernetes\n${kubernetes}`);
      site.edit(/^ +(SubnetMin|SubnetMax|subnet|selfIP): .*\n/gm, '');
      putServer(site, address, state);
      return site;
    }

    it("needs confirmation if a server outside the nodes' subnets is up", async () => {
      await expectGated(await createSiteWithoutSubnet('10.244.200.5'), ['apply'], UP_RISK);
    });

    it.each([
      ['10.245.0.5', 'cis: true'],
      ['10.244.0.5', 'cis: false'],
    ] as const)('is created if the server is at %s, with %s', async (address, setting) => {
      const site = await createSiteWithoutSubnet(address, setting);
      expect(await site.run(APPLY)).toEndWith(0);
    });

    describe.each(['cis: true', 'podRoutes: true', 'cis: false'] as const)('with %s', (setting) => {
      const POD = '10.244.23.5';

      it('needs confirmation if a pod is up through the default route', async () => {
        const site = await createSiteWithoutSubnet(POD, setting);
        const risk = `off the route /Common/default, for the pool members ${POD}.`;
        await expectGated(site, ['apply'], risk);
      });

      it('is not printed as an address before it has one', async () => {
        const site = await createSiteWithoutSubnet(POD, setting);
        const vlan = '/Common/internal';
        site.device.put('net/self', { name: 'servers', address: '10.244.200.1/24', vlan });

        const { stdout } = await site.run(['diff', '-o', 'json']);
        const { dangers, problems } = JSON.parse(stdout);
        expect(dangers).toEqual([
          expect.stringContaining("10.1.10.246 to the tunnel's new self IP."),
        ]);
        expect(JSON.stringify(problems)).toContain("allow traffic from the tunnel's new self IP");
        expect(stdout).not.toMatch(/0\.255\.255\.|10\.244\.0\.0(?!\/16)/);
      });

      it('needs no confirmation in a run that creates only the tunnel', async () => {
        const site = await createSiteWithoutSubnet(POD, setting);
        const result = await site.run([...APPLY, '--only', 'bigip']);
        expect(result).toEndWith(0, { stdout: ['Applied and verified'] });
        expect(result.stdout).not.toContain('[wider-route]');
        await expectGated(site, ['apply'], 'off the route /Common/default');
      });

      it.each(['down', 'unchecked'])('is created if the pod is %s', async (state) => {
        const site = await createSiteWithoutSubnet(POD, setting, state);
        expect(await site.run(APPLY)).toEndWith(0, { stdout: ['Applied and verified'] });
      });
    });

    it('needs confirmation if a pod without a monitor is behind a route to a router', async () => {
      const site = await createSiteWithoutSubnet('10.244.23.5', 'cis: true', 'unchecked');
      site.device.put('net/route', { name: 'pods', network: '10.240.0.0/12', gw: '10.1.10.1' });
      await expectGated(site, ['apply'], 'off the route /Common/pods');
    });

    it('is created if the pods are up through BGP', async () => {
      const site = await createSiteWithoutSubnet('10.244.23.5');
      site.device.drop('net/route/~Common~default');
      expect(await site.run(APPLY)).toEndWith(0, { stdout: ['Applied and verified'] });
    });

    it('is created if the pods are up through a route that is more specific', async () => {
      const site = await createSiteWithoutSubnet('10.244.23.5');
      site.device.put('net/route', { name: 'pods', network: '10.244.0.0/17', gw: '10.1.10.1' });
      expect(await site.run(APPLY)).toEndWith(0, { stdout: ['Applied and verified'] });
    });
  });
});
