import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import {
  BigIpSite,
  bigipSiteYaml,
  DEFAULT_TEST_NODES,
  listWriteRequests,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';

const device = useBigipSimulators();

interface RouteDomainCase {
  /** The default of the partition. */
  readonly defaultRouteDomain: number;
  /** That of the self IP. */
  readonly publicIP: string;
  readonly management?: readonly string[];
  /** How the unit shows addresses of that domain. */
  readonly shown?: string;
}

const DOMAINS: Record<string, RouteDomainCase> = {
  'the site file names it': {
    defaultRouteDomain: 0,
    publicIP: '%2',
    management: ['routeDomain: 2'],
  },
  'the site file names that of the partition': {
    ...{ defaultRouteDomain: 2, publicIP: '%2', management: ['routeDomain: 2'], shown: '' },
  },
  'the public IP is in that of the partition': { defaultRouteDomain: 2, publicIP: '%2', shown: '' },
  'the public IP is in another one than the partition': { defaultRouteDomain: 0, publicIP: '%2' },
  'the public IP is in none, unlike the partition': {
    defaultRouteDomain: 2,
    publicIP: '%0',
    shown: '%0',
  },
};

describe.each(Object.entries(DOMAINS))('with a partition and a route domain (%s)', (_, domains) => {
  const { defaultRouteDomain, publicIP, management = [], shown = publicIP } = domains;
  const [addressSuffix, nameSuffix] = publicIP === '%0' ? ['', ''] : [publicIP, '-rd2'];

  async function started(mode: string) {
    const bigip = await device();
    bigip.put('auth/partition', { name: 'k8s', defaultRouteDomain });
    bigip.put('net/route-domain', { name: 'k8s', id: 2, vlans: ['/Common/internal'] });
    // Of two self IPs with that address, the one counts that is in the partition's domain.
    const isDefaultDomain = defaultRouteDomain === Number(publicIP.slice(1));
    if (!isDefaultDomain && !domains.management) bigip.drop('net/self/~Common~underlay');
    const address = `10.1.10.245${publicIP}/24`;
    bigip.put('net/self', { name: 'u2', partition: 'k8s', address, vlan: '/Common/internal' });
    // An address that a next hop must not take.
    bigip.put('auth/partition', { name: 'web', defaultRouteDomain: Number(publicIP.slice(1)) });
    bigip.put('ltm/virtual-address', { name: 'v', partition: 'web', address: '10.244.100.1' });
    const text = bigipSiteYaml([bigip], { management: ['partition: k8s', ...management] });
    const site = new BigIpSite([bigip], {
      'flannel-bigip.yaml': text.replace('    management', `    ${mode}\n    management`),
    });
    return { bigip, site };
  }

  it('creates, reconciles and removes a tunnel', async () => {
    const { bigip, site } = await started('cis: false');
    expect(await site.run(['apply', '--yes'])).toEndWith(0, { stderr: '' });
    const tunnel = bigip.list('net/tunnels/tunnel').find(({ name }) => name === 'fl-tunnel');
    expect(tunnel).toMatchObject({
      partition: 'k8s',
      localAddress: `10.1.10.245${shown}`,
      profile: '/k8s/fl-vxlan',
    });
    const records = bigip.list('net/fdb/tunnel/~k8s~fl-tunnel/records');
    expect(records.map(({ endpoint }) => endpoint)).toEqual([
      `10.1.10.151${addressSuffix}`,
      `10.1.10.152${addressSuffix}`,
    ]);
    expect(bigip.list('net/arp')).toMatchObject(
      DEFAULT_TEST_NODES.map(({ mac }, i) => ({
        fullPath: `/k8s/flannel-site-a-10.244.100.${i + 2}${nameSuffix}`,
        ipAddress: `10.244.100.${i + 2}${shown}`,
        macAddress: mac,
      })),
    );
    const writes = listWriteRequests(bigip);
    expect(await site.run(['apply', '--yes'])).toEndWith(0, { stdout: ['No changes'] });
    // No recording shows whether replies name the partition's own domain here.
    for (const record of records) {
      const endpoint = String(record['endpoint']).replace(`%${defaultRouteDomain}`, '');
      bigip.put('net/fdb/tunnel/~k8s~fl-tunnel/records', { ...record, endpoint });
    }
    expect(await site.run(['apply', '--yes'])).toEndWith(0, { stdout: ['No changes'] });
    expect(listWriteRequests(bigip)).toEqual(writes);
    expect(await site.run(['remove', 'bigip-1', '--yes'])).toEndWith(0);
    expect(bigip.list('net/arp')).toEqual([]);
  });

  it('creates, reconciles and removes routes, and ignores those in another route domain', async () => {
    const { bigip, site } = await started('mode: static-routes');
    const file = path.join(site.folder, 'flannel-bigip.yaml');
    const routed = readFileSync(file, 'utf8').replace(/^ +(subnet|vtepMAC|selfIP): .*\n/gm, '');
    writeFileSync(file, routed);
    const description = 'flannel-bigip site-a';
    const routeInOtherDomain = {
      name: 'flannel-site-a-x',
      network: '10.244.23.0%7/24',
      gw: '10.1.10.9%7',
    };
    bigip.put('net/route', { ...routeInOtherDomain, partition: 'Common', description });
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    const [otherRoute, ...managedRoutes] = bigip.list('net/route');
    expect(otherRoute).toMatchObject(routeInOtherDomain);
    expect(managedRoutes).toMatchObject(
      DEFAULT_TEST_NODES.map(({ subnet, number }) => ({
        fullPath: `/k8s/flannel-site-a-${subnet}-24${nameSuffix}`,
        network: `${subnet}${shown}/24`,
        gw: `10.1.10.${number}${shown}`,
      })),
    );
    const writes = listWriteRequests(bigip);
    expect(await site.run(['apply', '--yes'])).toEndWith(0, { stdout: ['No changes'] });
    expect(listWriteRequests(bigip)).toEqual(writes);
    expect(await site.run(['remove', 'bigip-1', '--yes'])).toEndWith(0);
    expect(bigip.list('net/route')).toMatchObject([routeInOtherDomain]);
  });
});
