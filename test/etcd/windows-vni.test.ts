import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { diffLeaseFields } from '../../src/core/plan/etcd/key-changes.ts';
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
import { CONFIG_VALUE, LEASE_VALUE, nodeLease, withReplacedList } from '../support/sites.ts';

const etcd = useEtcd();
const client = createEtcdTestClient(etcd, 'v3');
const createSite = useEtcdSites();
const { startWatch } = useWatchedSites();

const LEASE_WITH_VNI = LEASE_VALUE.replace('{"VtepMAC"', '{"VNI":4096,"VtepMAC"');
const withOldMac = (lease: string) => withReplacedList(lease, '00:0c:29:2e:db:99');
const readLease = async () => (await client.all())[BIGIP_LEASE_KEY]?.value;

let site: Awaited<ReturnType<typeof createSite>>;
async function applySiteWithVni(vni: number): Promise<void> {
  await client.fill(buildFlannelKeys({ 11: 151 }));
  await client.put(CONFIG_KEY, CONFIG_VALUE.replace('"vxlan"', `"vxlan","VNI":${vni}`));
  site = await createSite({ etcd, vni, cis: false });
  expect(await site.run('apply', '--yes')).toEndWith(0);
}

/** Saves a plan that creates the BIG-IP's lease, and edits the plan to write `value`, as an earlier release would have. */
async function savePlanWithLease(value: string): Promise<void> {
  await client.remove(BIGIP_LEASE_KEY);
  await client.put(formatLeaseKey(12), nodeLease('10.1.10.152', '5a:7d:2e:91:00:98'), 3600);
  expect(await site.run('diff', '--only', 'etcd,bigip', '--save', 'plan.json')).toEndWith(2);

  const file = path.join(site.site.folder, 'plan.json');
  const { checksum: _, ...plan } = JSON.parse(readFileSync(file, 'utf8'));
  expect(plan.kind).toBe('SitePlan');
  const change = plan.changes.find(({ kind }: { kind: string }) => kind === 'lease');
  change.value = value;
  change.after = JSON.parse(value);
  change.fields = diffLeaseFields(null, change.after);
  writeFileSync(file, JSON.stringify({ ...plan, checksum: fingerprintValue(plan) }));
}

describe('in a network with VNI 4096', () => {
  beforeEach(() => applySiteWithVni(4096));

  it("writes the VNI with a new tunnel's MAC, in an update, and when watch restores the lease", async () => {
    expect(await readLease()).toBe(LEASE_WITH_VNI);

    await client.put(BIGIP_LEASE_KEY, LEASE_WITH_VNI.replace('db:2e', 'db:99'));
    expect(await site.run('apply', '--yes')).toEndWith(0);
    expect(await readLease()).toBe(withOldMac(LEASE_WITH_VNI));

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
    await savePlanWithLease(LEASE_VALUE);
    expect(await site.run('apply', '--plan', 'plan.json', '--yes')).toEndWith(0);
    expect(await readLease()).toBe(LEASE_VALUE);
  });
});

describe('in a network with a VNI above 65535', () => {
  const OVERSIZED_LEASE = LEASE_WITH_VNI.replace('4096', '100000');
  beforeEach(() => applySiteWithVni(100_000));

  it('omits the VNI from a new lease and from an update, and does not ask for it', async () => {
    expect(await readLease()).toBe(LEASE_VALUE);
    expect((await site.run('diff')).output).not.toContain('--rewrite');

    await client.put(BIGIP_LEASE_KEY, OVERSIZED_LEASE.replace('db:2e', 'db:99'));
    expect(await site.run('apply', '--yes')).toEndWith(0);
    expect(await readLease()).toBe(withOldMac(LEASE_VALUE));
  });

  it('warns about a lease with that VNI, and removes the VNI with --rewrite', async () => {
    await client.put(BIGIP_LEASE_KEY, OVERSIZED_LEASE);
    for (const args of [['diff'], ['apply', '--yes'], ['doctor']]) {
      const result = await site.run(...args);
      expect(result).toEndWith(0);
      expect(result.output).toContain('has VNI 100000');
      expect(result.output).toContain('flannel-bigip apply --rewrite');
    }

    expect(await site.run('apply', '--rewrite', '--yes')).toEndWith(0, { stdout: ['VNI'] });
    expect(await readLease()).toBe(LEASE_VALUE);
  });

  it('applies a plan of release 0.9, which has the VNI, as it was saved', async () => {
    await savePlanWithLease(OVERSIZED_LEASE);
    expect(await site.run('apply', '--plan', 'plan.json', '--yes')).toEndWith(0);
    expect(await readLease()).toBe(OVERSIZED_LEASE);
  });

  it('asks for no restart when it restores the VNI that the nodes publish modulo 65536', async () => {
    const lease = nodeLease('10.1.10.151', '5a:7d:2e:91:00:97').replace(
      /("VNI":\d+,)?"VtepMAC"/,
      '"VNI":34464,"VtepMAC"',
    );
    await client.put(formatLeaseKey(11), lease, 3600);
    await client.put(CONFIG_KEY, CONFIG_VALUE.replace('"vxlan"', '"vxlan","VNI":7'));

    const result = await site.run('apply', '--yes');
    expect(result).toEndWith(0);
    expect(result.output).not.toMatch(/restart flanneld/i);
  });
});
