import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { fingerprintValue } from '../../src/engine/saved-plans/fingerprint.ts';
import {
  BIGIP_LEASE_KEY,
  buildFlannelKeys,
  CONFIG_KEY,
  formatLeaseKey,
  useEtcdSites,
} from '../support/etcd/etcd-site.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { CONFIG_VALUE, LEASE_VALUE, nodeLease } from '../support/sites.ts';

const etcd = useEtcd();
const client = createEtcdTestClient(etcd, 'v3');
const createSite = useEtcdSites();
const { startWatch } = useWatchedSites();

const LEASE_WITH_VNI = LEASE_VALUE.replace('{"VtepMAC"', '{"VNI":4096,"VtepMAC"');
const readLease = async () => (await client.all())[BIGIP_LEASE_KEY]?.value;

let site: Awaited<ReturnType<typeof createSite>>;
beforeEach(async () => {
  await client.fill(buildFlannelKeys({ 11: 151 }));
  await client.put(CONFIG_KEY, CONFIG_VALUE.replace('"vxlan"', '"vxlan","VNI":4096'));
  site = await createSite({ etcd, vni: 4096, cis: false });
  expect(await site.run('apply', '--yes')).toEndWith(0);
});

it("writes the VNI with a new tunnel's MAC, in an update, and when watch restores the lease", async () => {
  expect(await readLease()).toBe(LEASE_WITH_VNI);

  await client.put(BIGIP_LEASE_KEY, LEASE_WITH_VNI.replace('db:2e', 'db:99'));
  expect(await site.run('apply', '--yes')).toEndWith(0);
  expect(await readLease()).toBe(LEASE_WITH_VNI);

  await client.remove(BIGIP_LEASE_KEY);
  const watch = await startWatch(site.site);
  expect(await watch.until('the lease', readLease)).toBe(LEASE_WITH_VNI);
});

it.each([
  ['no', LEASE_VALUE],
  ['another', LEASE_WITH_VNI.replace('4096', '4097')],
])('warns about a lease with %s VNI, and corrects it only with --rewrite', async (_, value) => {
  await client.put(BIGIP_LEASE_KEY, value);
  for (const args of [['diff'], ['apply', '--yes'], ['doctor']]) {
    const result = await site.run(...args);
    expect(result).toEndWith(0);
    expect(result.output).toContain('flannel-bigip apply --rewrite');
  }
  expect(await readLease()).toBe(value);

  expect(await site.run('apply', '--rewrite', '--yes')).toEndWith(0, { stdout: ['VNI'] });
  expect(await readLease()).toBe(LEASE_WITH_VNI);
  expect((await site.run('diff')).output).not.toContain('Windows');
});

it('applies a plan of release 0.8, which has no VNI, as it was saved', async () => {
  await client.remove(BIGIP_LEASE_KEY);
  await client.put(formatLeaseKey(12), nodeLease('10.1.10.152', '5a:7d:2e:91:00:98'), 3600);
  expect(await site.run('diff', '--only', 'etcd,bigip', '--save', 'plan.json')).toEndWith(2);

  const file = path.join(site.site.folder, 'plan.json');
  const { checksum: _, ...plan } = JSON.parse(readFileSync(file, 'utf8'));
  expect(plan.kind).toBe('SitePlan');
  const change = plan.changes.find(({ kind }: { kind: string }) => kind === 'lease');
  change.value = LEASE_VALUE;
  change.after = JSON.parse(LEASE_VALUE);
  change.fields = change.fields.filter(
    ({ field }: { field: string }) => field !== 'BackendData.VNI',
  );
  writeFileSync(file, JSON.stringify({ ...plan, checksum: fingerprintValue(plan) }));

  expect(await site.run('apply', '--plan', 'plan.json', '--yes')).toEndWith(0);
  expect(await readLease()).toBe(LEASE_VALUE);
});
