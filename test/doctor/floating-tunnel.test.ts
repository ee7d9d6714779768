import { describe, expect, it } from 'vitest';
import { buildFlannelAnnotations } from '../../src/core/flannel/annotations.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { bigipStoreJson, DEFAULT_TEST_NODES, TUNNEL_MACS } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import {
  ExistingSetup,
  NODES,
  PODS,
  putPool,
  serveFlannelCluster,
} from '../support/existing-setup.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';

const startBigip = useBigipSimulators();
const [MAC = ''] = TUNNEL_MACS;
const TUNNEL_ADDRESS = '10.1.10.245';
const FLOATING = '/Common/traffic-group-1';

describe.each([
  ['etcd', DEFAULT_TEST_NODES.map(({ mac }) => mac)],
  ['Kubernetes', ['5a:7d:2e:91:00:97', '5a:7d:2e:91:00:98']],
])('an HA pair with one tunnel address, and leases in %s', (store, [mac1 = '', mac2 = '']) => {
  async function startUnit(number: 1 | 2, isActive: boolean, trafficGroup: string) {
    const unit = await startBigip({
      hostname: `adc${number}`,
      peer: `adc${3 - number}`,
      underlay: `10.1.10.24${number}/24`,
      failoverState: isActive ? 'active' : 'standby',
      // The monitors are the only evidence.
      isAnswering: () => false,
    });
    unit.put('net/self', {
      name: 'vtep',
      address: `${TUNNEL_ADDRESS}/24`,
      vlan: '/Common/internal',
      trafficGroup,
    });
    configureVxlanManually(unit, {
      address: `10.244.100.1${number}/16`,
      records: { [mac1]: '10.1.10.151', [mac2]: '10.1.10.152' },
      arp: { '10.244.23.5': mac1, '10.244.61.5': mac2 },
    });
    unit.put('net/self', {
      name: 'snat',
      address: '10.244.100.5/16',
      vlan: '/Common/fl-tunnel',
      trafficGroup: FLOATING,
    });
    // The standby unit cannot use the tunnel, so its monitors fail.
    putPool(unit, 'web', Object.keys(PODS), isActive ? 'up' : 'down');
    unit.put('ltm/virtual', {
      name: 'web',
      destination: '/Common/192.0.2.80:80',
      pool: '/Common/web',
      sourceAddressTranslation: { type: 'automap' },
    });
    return unit;
  }

  async function startPair(activeUnit: number, trafficGroup = FLOATING, leaseMac?: string) {
    const units = [
      await startUnit(1, activeUnit === 1, trafficGroup),
      await startUnit(2, activeUnit === 2, trafficGroup),
    ];
    const mac = leaseMac ?? units[activeUnit - 1]?.macOf('/Common/fl-tunnel') ?? MAC;
    if (store === 'etcd')
      return new ExistingSetup(units, undefined, bigipStoreJson({ '10.244.100.0': mac }));

    const metadata = { name: 'adc1', annotations: buildFlannelAnnotations(TUNNEL_ADDRESS, mac) };
    const api = await serveFlannelCluster(
      [...NODES, { ...leaseNode(245, 100), metadata, status: {} }],
      [sliceOf('web', PODS)],
    );
    return new ExistingSetup(units, ['--kubeconfig', api.kubeconfig('admin')]);
  }

  it.each([1, 2])(
    'has only its active unit adc%i checked, and not its failover',
    async (number) => {
      const setup = await startPair(number);
      const { code, checks } = await setup.diagnose();
      expect((await setup.doctor()).stdout).toContain(`read from its active unit adc${number})`);

      expect(checks.filter(({ status }) => status === 'fail' || status === 'warn')).toMatchObject([
        {
          status: 'warn',
          message: expect.stringMatching(`only adc${number} \\(active\\).*failover is not checked`),
        },
      ]);
      expect(code).toBe(0);
    },
  );

  it('names the checked unit in JSON', async () => {
    const setup = await startPair(2);
    expect((await setup.doctor(['-o', 'json'])).stdout).toContain('"checkedUnit": "adc2"');
  });

  it('gets no prediction of a failover from its standby unit alone', async () => {
    const setup = await startPair(2);
    const standby = new ExistingSetup(
      setup.devices.slice(0, 1),
      setup.clusterFlags,
      setup.readFile('store.json'),
    );

    const result = await standby.doctor();
    expect(result).toEndWith(2, {
      stdout: ['Pass the active unit', 'effect on a failover is unknown'],
    });
    expect(result.stdout).not.toContain('would lose traffic');
    expect(result.stdout).not.toContain('management.url');
  });

  it('fails for a fault of the active unit', async () => {
    const setup = await startPair(2);
    for (const unit of setup.devices) {
      unit.drop(`net/fdb/tunnel/~Common~fl-tunnel/records/${mac1}`);
      putPool(unit, 'web', ['10.244.23.5'], 'down');
    }
    expect((await setup.diagnose()).failedIds).toContain('bigip-fdb');
  });

  it('fails if SNAT automap has no floating self IP on the tunnel', async () => {
    const setup = await startPair(1);
    for (const unit of setup.devices) unit.drop('net/self/~Common~snat');
    expect((await setup.diagnose()).failures).toMatchObject([
      {
        id: 'bigip-self-ip',
        fix: [],
        advice: expect.stringContaining('SNAT pool in 10.244.100.0/24'),
      },
    ]);
  });

  it("does not take the tunnel's floating self IP for the unit's own, even if it is listed first", async () => {
    const setup = await startPair(1);
    for (const unit of setup.devices) {
      const ownSelfIp = unit.list('net/self').find(({ name }) => name === 'overlay');
      unit.drop('net/self/~Common~overlay');
      unit.put('net/self', {
        name: 'z',
        address: ownSelfIp?.['address'],
        vlan: '/Common/fl-tunnel',
      });
    }
    const oneUnit = new ExistingSetup(
      setup.devices.slice(0, 1),
      setup.clusterFlags,
      setup.readFile('store.json'),
    );

    expect(await oneUnit.run(['init', '--yes', ...oneUnit.flags])).toEndWith(0);
    const { stdout } = await oneUnit.run(['diff', '-o', 'json', ...oneUnit.clusterFlags]);
    expect(JSON.parse(stdout).changes).toEqual([]);
  });

  it('gets no fix with apply, because a site file cannot describe the pair', async () => {
    const setup = await startPair(2, FLOATING, '00:50:56:00:00:01');
    expect((await setup.diagnose()).failures).toMatchObject([
      { fix: [], advice: expect.stringContaining('Correct this manually') },
    ]);
  });

  it('still fails if that address does not float', async () => {
    const setup = await startPair(1, '/Common/traffic-group-local-only');
    expect((await setup.diagnose()).failedIds).toContain('site-file');
  });
});
