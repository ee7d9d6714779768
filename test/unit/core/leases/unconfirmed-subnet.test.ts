import { expect, it } from 'vitest';
import { checkUnconfirmedSubnets } from '../../../../src/core/leases/unconfirmed-subnet.ts';
import { read } from '../../commands/doctor/pure/observations.ts';
import { buildObservedEtcd, buildSite, buildSnapshot } from '../../snapshots.ts';
import { observeCluster } from '../traffic/cluster.ts';

it('names the IPv6 subnet if only the IPv6 range includes the BIG-IP', () => {
  const site = buildSite({
    ignore: [{ rule: 'range-includes-bigip', reason: 'The range is kept.' }],
    network: {
      Network: '10.244.0.0/16',
      SubnetMax: '10.244.99.0',
      EnableIPv6: true,
      IPv6Network: 'fd00:244::/48',
      Backend: { Type: 'vxlan' },
    },
    bigips: [
      {
        name: 'bigip-1',
        subnet: '10.244.100.0/24',
        ipv6Subnet: 'fd00:244:0:100::/64',
        publicIP: '10.1.10.245',
        publicIPv6: 'fd01::245',
        vtepMAC: '00:0c:29:2e:db:2e',
        vtepMACv6: '00:0c:29:2e:db:2f',
      },
    ],
  });
  const observed = observeCluster({}, { etcd: read(buildObservedEtcd(buildSnapshot())) });

  const [warning] = checkUnconfirmedSubnets(site, observed);
  expect(warning?.message).toMatch(/^The allocation range includes fd00:244:0:100::\/64,/);
});
