import { describe, expect, it } from 'vitest';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
  TUNNEL_MACS,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';

const device = useBigipSimulators();
const [MAC = '', OTHER_MAC = ''] = TUNNEL_MACS;
const [NODE_1, NODE_2] = DEFAULT_TEST_NODES;
const RECORDS = { [NODE_1.mac]: '10.1.10.151', [NODE_2.mac]: '10.1.10.152' };
const WITH_LEASE = { 'store.json': bigipStoreJson({ '10.244.100.0': MAC }) };

/** The checks of BIG-IPs and leases that fail. */
async function failed(site: BigIpSite) {
  const { code, stdout } = await site.run(['doctor', '--only', 'etcd,bigip', '-o', 'json']);
  const { checks } = JSON.parse(stdout) as { checks: { id: string; status: string }[] };
  return [code, ...checks.filter(({ status }) => status === 'fail').map(({ id }) => id)];
}

describe('doctor with a simulated BIG-IP', () => {
  it.each<[string, string[], Parameters<typeof configureVxlanManually>[1]]>([
    ['no failure on a healthy BIG-IP', [], { arp: { '10.244.23.5': NODE_1.mac } }],
    ['a key that is not the VNI', ['bigip-tunnel'], { key: 7 }],
    ["a port that is not flannel's", ['bigip-tunnel'], { port: 4789 }],
    ['a self IP whose mask is too narrow', ['bigip-self-ip'], { address: '10.244.100.10/24' }],
    [
      'a floating self IP on the tunnel',
      ['bigip-self-ip'],
      { trafficGroup: '/Common/traffic-group-1' },
    ],
    ['another self IP', ['bigip-self-ip'], { address: '10.244.100.11/16' }],
    ['a node without a record', ['bigip-fdb'], { records: { [NODE_1.mac]: '10.1.10.151' } }],
    [
      'an FDB record with the wrong endpoint',
      ['bigip-fdb'],
      { records: { ...RECORDS, [NODE_1.mac]: '10.1.10.199' } },
    ],
    [
      'an ARP entry from before a reboot',
      ['bigip-arp'],
      { arp: { '10.244.23.5': '02:00:00:00:00:09' } },
    ],
    ["an ARP entry with another node's MAC", ['bigip-arp'], { arp: { '10.244.23.5': NODE_2.mac } }],
  ])('finds %s', async (_, ids, parts) => {
    const bigip = await device();
    configureVxlanManually(bigip, { records: RECORDS, ...parts });
    expect(await failed(new BigIpSite([bigip], WITH_LEASE))).toEqual([
      ids.length > 0 ? 2 : 0,
      ...ids,
    ]);
    expect([...bigip.tokens]).toEqual([]);
  });

  it('does not pass the ARP entries while both they and the FDB record predate a reboot', async () => {
    const bigip = await device({ isAnswering: () => false });
    const oldMac = '02:00:00:00:00:09';
    const records = { [oldMac]: '10.1.10.151', [NODE_2.mac]: '10.1.10.152' };
    configureVxlanManually(bigip, { records, arp: { '10.244.23.5': oldMac } });
    const site = new BigIpSite([bigip], WITH_LEASE);

    const { stdout } = await site.run(['doctor', '--only', 'etcd,bigip', '-o', 'json']);
    const checks: { id: string }[] = JSON.parse(stdout).checks;
    expect(checks.filter(({ id }) => id === 'bigip-arp')).toMatchObject([
      {
        status: 'warn',
        message: expect.stringContaining(`10.244.23.5 (${oldMac} instead of ${NODE_1.mac})`),
      },
    ]);
    expect(await failed(site)).toEqual([2, 'bigip-fdb']);
  });

  it('shows both MACs of an ARP entry from before a reboot', async () => {
    const bigip = await device();
    configureVxlanManually(bigip, { records: RECORDS, arp: { '10.244.23.5': OTHER_MAC } });
    const site = new BigIpSite([bigip], WITH_LEASE);
    expect(await site.run(['doctor', '--only', 'etcd,bigip', '-o', 'json'])).toEndWith(2, {
      stdout: [`maps 10.244.23.5 to ${NODE_1.mac} (the entry has ${OTHER_MAC})`],
    });
  });

  it('passes a stale ARP entry that a route overrides, and names it', async () => {
    const bigip = await device();
    configureVxlanManually(bigip, { records: RECORDS, arp: { '10.244.23.5': OTHER_MAC } });
    const siteFile = `${bigipSiteYaml([bigip])}    podRoutes: true\n`;
    const site = new BigIpSite([bigip], { ...WITH_LEASE, 'flannel-bigip.yaml': siteFile });
    expect(await site.run(['apply', '--yes'])).toEndWith(0);

    const { stdout } = await site.run(['doctor', '--only', 'etcd,bigip', '-o', 'json']);
    const checks: { id: string }[] = JSON.parse(stdout).checks;
    expect(checks.filter(({ id }) => id === 'bigip-arp')).toMatchObject([
      { status: 'pass', message: expect.stringContaining('for 10.244.23.5 are stale, but') },
    ]);
  });

  it('finds a lease with another MAC than the tunnel, and a missing lease', async () => {
    const bigip = await device();
    configureVxlanManually(bigip, { records: RECORDS });
    const store = { 'store.json': bigipStoreJson({ '10.244.100.0': OTHER_MAC }) };
    expect(await failed(new BigIpSite([bigip], store))).toEqual([2, 'etcd-bigip-lease']);
    expect(await failed(new BigIpSite([bigip]))).toEqual([2, 'etcd-bigip-lease']);
  });

  it('finds SNAT automap that uses a floating self IP of another VLAN, and suggests a working fix', async () => {
    const bigip = await device();
    configureVxlanManually(bigip, { records: RECORDS });
    const trafficGroup = '/Common/traffic-group-1';
    const outside = { address: '192.0.2.5/24', vlan: '/Common/external', trafficGroup };
    bigip.put('net/self', { name: 'clients', ...outside });
    const destination = '/Common/192.0.2.80:443';
    bigip.put('ltm/virtual-address', { name: '192.0.2.80', address: '192.0.2.80', trafficGroup });
    const pod = { name: '10.244.23.7:80', address: '10.244.23.7' };
    bigip.put('ltm/pool', { name: 'web', members: [pod] });
    const sourceAddressTranslation = { type: 'automap' };
    const web = { name: 'web', destination, pool: '/Common/web', sourceAddressTranslation };
    bigip.put('ltm/virtual', web);
    const site = new BigIpSite([bigip], WITH_LEASE);
    const { stdout } = await site.run(['doctor', '--only', 'bigip']);
    const pool = { name: 'flannel-snat-bigip-1.example.com', members: ['/Common/10.244.100.254'] };
    expect(stdout).toContain(`ltm snatpool /Common/${pool.name} members add { 10.244.100.254 }`);
    bigip.put('ltm/snatpool', pool);
    bigip.put('ltm/virtual', { ...web, rules: ['/Common/flannel-snat'] });
    expect(await failed(site)).toEqual([0]);
  });

  it('warns of Declarative Onboarding, whose next declaration deletes the tunnel', async () => {
    const bigip = await device({ hasOnboarding: true });
    configureVxlanManually(bigip, { records: RECORDS });
    const { stdout } = await new BigIpSite([bigip], WITH_LEASE).run(['doctor', '--only', 'bigip']);
    expect(stdout.replace(/\s+/g, ' ')).toContain(
      'F5 Declarative Onboarding is installed on bigip-1. Every declaration that is posted to it deletes the tunnel',
    );
  });

  it('prints a wrong password for two BIG-IPs as one failure', async () => {
    const site = new BigIpSite([await device(), await device()], WITH_LEASE);
    const { stdout } = await site.run(['doctor', '--only', 'bigip'], {
      env: { BIGIP_PASSWORD: 'wrong' },
    });
    expect(stdout.match(/ bigip-reachable +\S.*/g)).toEqual([
      expect.stringMatching(/bigip-1, bigip-2: .* rejected the user name or password/),
    ]);
    expect(stdout).toContain('1 failure, 0 warnings');
  });

  it('reads the inline FDB records of BIG-IP 12.0', async () => {
    const bigip = await device({ version: '12.0.0' });
    configureVxlanManually(bigip, { records: RECORDS });
    expect(await failed(new BigIpSite([bigip], WITH_LEASE))).toEqual([0]);
  });
});

describe('diff after a node has rebooted', () => {
  const OLD_MAC = '02:00:00:00:00:09';

  it.each([
    [
      'FDB record',
      { [OLD_MAC]: '10.1.10.151', [NODE_2.mac]: '10.1.10.152' },
      `an FDB record for ${NODE_1.mac}`,
    ],
    [
      'ARP entry',
      RECORDS,
      `an ARP entry that maps 10.244.23.5 to ${NODE_1.mac} (the entry has ${OLD_MAC})`,
    ],
  ])(
    'names the unreachable node and the %s that CIS has not updated',
    async (_, records, missing) => {
      const bigip = await device();
      configureVxlanManually(bigip, { records, arp: { '10.244.23.5': OLD_MAC } });
      expect(await new BigIpSite([bigip], WITH_LEASE).run(['diff'])).toEndWith(0, {
        stdout: [
          `1/2 nodes routed. Not reachable: 10.244.23.0-24. The BIG-IP is missing ${missing}.`,
        ],
      });
    },
  );
});
