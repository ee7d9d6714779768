import { beforeEach, describe, expect, it } from 'vitest';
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
import { nodeLease } from '../support/sites.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';

const etcd = useEtcd({ v2: true });
const v2 = createEtcdTestClient(etcd, 'v2');
const v3 = createEtcdTestClient(etcd, 'v3');
const createSite = useEtcdSites();
const { startWatch } = useWatchedSites();

const KEYS = buildFlannelKeys({ 11: 151, 12: 152 });
const MIGRATE = ['migrate', '--from', 'v2', '--to', 'v3'];
const WARNING = 'the v3 store also has node leases';

let site: Awaited<ReturnType<typeof createSite>>;

async function setUpSiteOnV2() {
  await Promise.all([v2.fill(KEYS), v3.fill({})]);
  site = await createSite({ etcd, api: 'v2', cis: false });
  expect(await site.run('apply', '--yes')).toEndWith(0);
}

/** Runs `diff` and `doctor`, which must exit with status 0, and returns their outputs. */
async function runChecks(): Promise<string[]> {
  const results = [await site.run('diff'), await site.run('doctor')];
  for (const result of results) expect(result).toEndWith(0);
  return results.map(({ output }) => output);
}

describe('a site file for the v2 store', skipWithoutV2Store(), () => {
  beforeEach(setUpSiteOnV2);

  it("warns while nodes use the v3 store, which lacks the BIG-IP's lease", async () => {
    const watch = await startWatch(site.site);
    await watch.untilMetric('ready 1');
    await v3.fill(KEYS);

    for (const output of await runChecks()) {
      expect(output).toContain('The v3 store has no lease for bigip-1');
      expect(output).toContain(`flannel-bigip ${MIGRATE.join(' ')}`);
    }
    watch.clock.advance(60_000);
    expect(await watch.untilLogged(WARNING)).toMatchObject({ level: 'warn' });
    expect((await watch.fetchReadiness()).status).toBe(200);

    expect(await site.run(...MIGRATE, '--yes')).toEndWith(0);
    for (const output of await runChecks()) expect(output).not.toContain(WARNING);
  });

  it('passes each step of a migration, and warns only about a MAC that differs', async () => {
    expect(await site.run(...MIGRATE, '--yes')).toEndWith(0);
    for (const output of await runChecks()) expect(output).not.toMatch(/node leases\.|--retire/);

    await v3.put(formatLeaseKey(11), nodeLease('10.1.10.151', '5a:7d:2e:91:ff:01'), 3600);
    for (const output of await runChecks())
      expect(output).toContain('different VTEP MACs for 10.1.10.151');
    expect(await site.run(...MIGRATE, '--yes')).toEndWith(0);

    site.editSiteFile({ api: 'v3' });
    expect(await site.run('apply', '--yes')).toEndWith(0);
    for (const output of await runChecks()) expect(output).toContain('expire within 24 hours');
  });
});

describe('copies without a TTL, as `etcdctl migrate` leaves them', skipWithoutV2Store(), () => {
  const readCutover = async () =>
    JSON.parse((await site.run(...MIGRATE, '--cutover', '-o', 'json')).stdout);

  beforeEach(async () => {
    await setUpSiteOnV2();
    for (const [key, { value }] of Object.entries(await v2.all())) await v3.put(key, value);
  });

  it('show no migrated node', async () => {
    await v3.remove(BIGIP_LEASE_KEY);
    for (const output of await runChecks()) expect(output).not.toContain(WARNING);

    const { output } = await site.run(...MIGRATE, '--yes');
    expect(output).not.toMatch(/newer|warning/i);
    expect(await readCutover()).toMatchObject({ upgraded: 0, prepared: true });
    expect((await site.run(...MIGRATE, '--cutover')).output).not.toContain('All nodes have been');
  });

  it.each([
    ["a node's MAC", 11, '10.1.10.151'],
    ["a node's subnet", 19, '10.1.10.152'],
    ["the BIG-IP's MAC", 100, '10.1.10.245'],
  ])(
    'are not overwritten if %s differs, but the printed command removes them',
    async (_, subnet, ip) => {
      if (subnet === 19) await v3.remove(formatLeaseKey(12));
      await v3.put(formatLeaseKey(subnet), nodeLease(ip, '5a:7d:2e:91:ff:01'));
      const keysBefore = await v3.all();

      const { output } = await site.run(...MIGRATE, '--yes');
      expect(output).not.toContain('newer');
      expect(await v3.all()).toEqual(keysBefore);
      expect(await readCutover()).toMatchObject({ upgraded: 0, prepared: subnet === 100 });

      const [, command = ''] = /`flannel-bigip (remove [^`]+)`/.exec(output) ?? [];
      expect(await site.run(...command.split(' '), '--yes')).toEndWith(0);
      expect(await site.run(...MIGRATE, '--yes')).toEndWith(0);
      const listValues = (keys: object) =>
        Object.entries(keys).map(([key, { value }]) => [key, value]);
      expect(listValues(await v3.all()).sort()).toEqual(listValues(await v2.all()).sort());
    },
  );

  it('say how to remove a network config that differs', async () => {
    await v3.put(CONFIG_KEY, '{"Network":"10.9.0.0/16"}');
    const { output } = await site.run(...MIGRATE, '--yes');
    const [, args = ''] = /ETCDCTL_API=3 etcdctl --endpoints URL ([^`]+)`/.exec(output) ?? [];
    etcd.etcdctl(3, ...args.split(' '));
    expect(await site.run(...MIGRATE, '--yes')).toEndWith(0);
    expect((await v3.all())[CONFIG_KEY]).toEqual(KEYS[CONFIG_KEY]);
  });
});

describe('an unreadable other store', skipWithoutV2Store(), () => {
  const guarded = useEtcd({ v2: true });

  it('changes nothing', async () => {
    await createEtcdTestClient(guarded, 'v2').fill(KEYS);
    await createEtcdTestClient(guarded, 'v3').fill(KEYS);
    guarded.etcdctl(3, 'user', 'add', 'root:secret');
    guarded.etcdctl(3, 'auth', 'enable');

    site = await createSite({ etcd: guarded, api: 'v2', cis: false });
    expect(await site.run('apply', '--yes')).toEndWith(0, { stderr: '' });
    for (const output of await runChecks()) expect(output).not.toContain('v3');
  });
});
