import { describe, expect, it } from 'vitest';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { BigIpSite, DEFAULT_TEST_NODES, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { readBigipLeaseValue } from '../support/bigip/vxlan-site.ts';

const device = useBigipSimulators();
const [NODE_1] = DEFAULT_TEST_NODES;

/** A site whose BIG-IP `apply` has made, and how many writes that took. */
async function applied() {
  const bigip = await device();
  const site = new BigIpSite([bigip]);
  await site.run(['apply', '--yes']);
  return { bigip, site, writeCount: listWriteRequests(bigip).length };
}

const remove = (site: BigIpSite, ...extraArgs: string[]) =>
  site.run(['remove', 'bigip-1', '--yes', ...extraArgs]);

describe('remove of a BIG-IP', () => {
  it('deletes the objects in dependency order, saves, and then deletes the lease', async () => {
    const { bigip, site, writeCount } = await applied();
    let leaseMeanwhile: string | null = null;
    bigip.before(({ method }) => {
      if (method === 'DELETE') leaseMeanwhile ??= readBigipLeaseValue(site);
    });
    expect(await remove(site)).toEndWith(0);
    expect(leaseMeanwhile).toEqual(expect.any(String));
    expect(readBigipLeaseValue(site)).toBe(null);
    expect(listWriteRequests(bigip).slice(writeCount)).toEqual([
      'DELETE net/self/~Common~10.244.100.10',
      'DELETE net/tunnels/tunnel/~Common~fl-tunnel',
      'DELETE net/tunnels/vxlan/~Common~fl-vxlan',
      'POST sys/config',
    ]);
    expect(await remove(site)).toEndWith(0);
    expect(bigip.saves).toBe(2);
    expect([...bigip.tokens]).toEqual([]);
  });

  it('fails and keeps the lease while pool members, CIS or another self IP use the tunnel', async () => {
    const { bigip, site, writeCount } = await applied();
    const inCommon = { partition: 'Common' };
    const [ipAddress, macAddress] = ['10.244.23.5', NODE_1.mac];
    bigip.put('net/arp', { ...inCommon, name: `k8s-${ipAddress}`, ipAddress, macAddress });
    const members = [{ name: `${ipAddress}:80`, address: ipAddress }];
    bigip.put('ltm/pool', { ...inCommon, name: 'web', members });
    const [address, vlan] = ['10.244.100.77/16', '/Common/fl-tunnel'];
    bigip.put('net/self', { ...inCommon, name: 'mine', address, vlan });
    const result = await remove(site);
    expect(result).toEndWith(1);
    expect(listWriteRequests(bigip).length).toEqual(writeCount);
    for (const user of [
      'CIS has 1 ARP entry for pods behind the tunnel, such as k8s-10.244.23.5',
      'pools have members behind the tunnel: /Common/web',
      'It has the self IP /Common/mine (10.244.100.77/16)',
    ]) {
      expect(result.stderr).toContain(user);
    }
    for (const impact of ['stop the traffic', 'stops their traffic', 'interrupts the connections'])
      expect(result.stdout + result.stderr).toContain(impact);
    expect(readBigipLeaseValue(site)).not.toBe(null);
  });

  it('prints a complete command for every ARP entry of CIS', async () => {
    const { bigip, site } = await applied();
    const addresses = Array.from({ length: 12 }, (_, index) => `10.244.23.${10 + index}`);
    for (const ipAddress of addresses) {
      const name = `k8s-${ipAddress}`;
      bigip.put('net/arp', { partition: 'Common', name, ipAddress, macAddress: NODE_1.mac });
    }
    const { stderr } = await remove(site);
    expect(stderr.match(/tmsh .*/g)).toEqual([
      ...addresses.map((address) => `tmsh delete net arp k8s-${address}`),
      'tmsh save sys config',
    ]);
  });

  it('keeps a shared profile, and requires --force for a tunnel that differs from the site file', async () => {
    const bigip = await device();
    configureVxlanManually(bigip, { key: 7 });
    bigip.put('net/tunnels/tunnel', {
      name: 'other',
      partition: 'Common',
      profile: '/Common/fl-vxlan',
      key: 9,
      localAddress: '10.1.10.245',
    });
    const site = new BigIpSite([bigip]);
    expect(await remove(site)).toEndWith(1, {
      stderr: [
        '/Common/fl-tunnel does not match the site file, so another user may have created it. Run `flannel-bigip diff` to see the differences. To delete the object anyway, pass --force.',
      ],
    });
    expect(listWriteRequests(bigip)).toEqual([]);
    expect(await remove(site, '--force')).toEndWith(0);
    expect(bigip.list('net/tunnels/vxlan').some(({ name }) => name === 'fl-vxlan')).toBe(true);
    expect(bigip.list('net/tunnels/tunnel').map(({ name }) => name)).not.toContain('fl-tunnel');
  });

  it('keeps the lease of an unreachable BIG-IP, unless --only etcd is passed', async () => {
    const { bigip, site } = await applied();
    await bigip.stop();
    expect(await remove(site)).toEndWith(1, {
      stderr: ['To continue without bigip-1, pass --only etcd.'],
    });
    expect(readBigipLeaseValue(site)).not.toBe(null);
    expect(await remove(site, '--only', 'etcd')).toEndWith(0);
    expect(readBigipLeaseValue(site)).toBe(null);
  });
});
