import { expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { CONFIG_VALUE, LEASE_VALUE } from '../support/sites.ts';
import { clusterKeys, WIDE_CONFIG } from './keys.ts';

const MAC = '00:0c:29:2e:db:2e';
const NEW_MAC = '00:0c:29:2e:db:2f';
const KEYS = clusterKeys(CONFIG_VALUE, { 100: LEASE_VALUE });

const etcd = useEtcd();
const store = createEtcdTestClient(etcd, 'v3');

const previewAdd = (mac: string, ...args: string[]) =>
  runCliFast([
    ...['add', '10.244.100.0/24', '--public-ip', '10.1.10.245', '--vtep-mac', mac],
    ...['--dry-run', '--endpoints', etcd.endpoints.join(','), ...args],
  ]);

it('says "the BIG-IP" in the warning about a new MAC', async () => {
  await store.fill(KEYS);
  expect(await previewAdd(NEW_MAC)).toEndWith(0, {
    stdout: ['warning: The BIG-IP may no longer reach', 'the tunnel on the BIG-IP.'],
  });
});

it('prints a name as it was given', async () => {
  await store.fill(KEYS);
  expect(await previewAdd(NEW_MAC, '--bigip-name', 'edge')).toEndWith(0, {
    stdout: ['warning: edge may no longer reach', 'the tunnel on edge.'],
  });
});

it('keeps the placeholder name in JSON', async () => {
  await store.fill(KEYS);
  const { stdout } = await previewAdd(NEW_MAC, '-o', 'json');
  expect(JSON.parse(stdout).changes).toMatchObject([{ about: 'BIG-IP' }]);
});

it.each([
  [1, /The lease of the BIG-IP does not have/],
  [70_000, /The lease of the BIG-IP has VNI .* cannot reach the BIG-IP\./],
])('says "the BIG-IP" in the warning about a lease with VNI %d', async (vni, warning) => {
  const config = WIDE_CONFIG.replace('"Type"', '"VNI":4096,"Type"');
  const lease = LEASE_VALUE.replace('"VtepMAC"', `"VNI":${vni},"VtepMAC"`);
  await store.fill(clusterKeys(config, { 100: lease }));
  expect(await previewAdd(MAC)).toEndWith(0, { stdout: warning });
});

it('rejects --vtep-mac device without advice about a site file', async () => {
  await store.fill(KEYS);
  expect(await previewAdd('device')).toEndWith(3, {
    stderr: 'error: --vtep-mac must be a MAC address, because add does not read the BIG-IP.\n',
  });
});
