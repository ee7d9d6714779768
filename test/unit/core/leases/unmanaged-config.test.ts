import { expect, it } from 'vitest';
import { checkUnmanagedConfig } from '../../../../src/core/leases/unmanaged-config.ts';
import {
  BIGIP_KEY,
  buildSite,
  buildSnapshot,
  NETWORK,
  node,
  RESERVATION,
  reservation,
} from '../../snapshots.ts';

it.each([
  [
    "the BIG-IP's lease has a TTL",
    reservation(BIGIP_KEY, RESERVATION, { expires: true, ttl: 3600 }),
    'SubnetMax: 10.244.99.0',
  ],
  ["a node has the BIG-IP's subnet", node(100), "A node already holds a BIG-IP's subnet"],
])('gives advice on an unmanaged range that includes the subnet if %s', (_, lease, advice) => {
  const site = buildSite({ etcd: { manageConfig: false } });
  const config = { ...NETWORK, SubnetMax: '10.244.200.0' };

  const [finding] = checkUnmanagedConfig(
    site,
    buildSnapshot({ config, leases: [node(23), lease] }),
  );

  expect(String(finding?.fix)).toContain(advice);
});
