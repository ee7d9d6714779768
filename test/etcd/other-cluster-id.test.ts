// The site file has the ID of `own`. `other` is another site's etcd, or the same one after a restore.
import { appendFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { listWriteRequests } from '../support/bigip/site.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import {
  BIGIP_LEASE_KEY,
  buildFlannelKeys,
  formatLeaseKey,
  readClusterId,
  useEtcdSites,
} from '../support/etcd/etcd-site.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import {
  findGateway,
  setMemberState,
  useWatchedSites,
} from '../support/kubernetes/watched-site.ts';
import { DEFAULT_SITE_YAML, nodeLease } from '../support/sites.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';

const own = useEtcd();
const other = useEtcd({ v2: true });
const ownClient = createEtcdTestClient(own, 'v3');
const otherClient = createEtcdTestClient(other, 'v3');
const createSite = useEtcdSites();
const { startWatch } = useWatchedSites();

const SIX_NODES = { 11: 151, 12: 152, 13: 153, 14: 154, 15: 155, 16: 156 };
const FOREIGN_LEASE =
  '{"PublicIP":"10.9.10.245","BackendType":"vxlan","BackendData":{"VtepMAC":"00:0c:29:00:00:01"}}';

const matchEdit = () =>
  new RegExp(`Set clusterId: \\W*${readClusterId(other)}\\W* in the site file`);
const readOtherLease = async () => (await otherClient.all())[BIGIP_LEASE_KEY]?.value;

beforeEach(() => ownClient.fill(buildFlannelKeys(SIX_NODES)));

/** Sets a site up in its own etcd, and then points its site file at the other one. */
async function createMisdirectedSite(
  settings: { mode?: 'static-routes'; cis?: false; nodes?: number[] } = {},
) {
  const created = await createSite({ etcd: own, clusterId: readClusterId(own), ...settings });
  expect(await created.run('apply', '--yes')).toEndWith(0);
  created.editSiteFile({ etcd: other });
  return created;
}

describe("another site's lease for the same BIG-IP subnet", () => {
  beforeEach(async () => {
    await otherClient.fill(buildFlannelKeys({ 11: 201 }));
    await otherClient.put(BIGIP_LEASE_KEY, FOREIGN_LEASE);
  });

  it.each(['apply', 'remove bigip-1 --only etcd', 'remove 10.244.100.0/24'])(
    'is changed by %s only with --confirm',
    async (command) => {
      const { run } = await createMisdirectedSite();

      const refused = await run(...command.split(' '), '--yes');
      expect(refused.code).not.toBe(0);
      expect(refused.output).toContain('10.9.10.245, which belongs to no BIG-IP of site site-a');
      expect(await readOtherLease()).toBe(FOREIGN_LEASE);

      expect(await run(...command.split(' '), '--confirm', 'site-a')).toEndWith(0);
      expect(await readOtherLease()).not.toBe(FOREIGN_LEASE);
    },
  );

  it('is withheld by watch, which names the edit and raises its metric, and needs confirmation even once the ID is accepted', async () => {
    const { site, editSiteFile } = await createMisdirectedSite();
    const watch = await startWatch(site);

    const record = await watch.untilLogged('Failed to reconcile the lease of bigip-1');
    expect(record['reason']).toMatch(matchEdit());
    await watch.untilMetric('cluster_id_differs 1');
    expect(await readOtherLease()).toBe(FOREIGN_LEASE);

    editSiteFile({ etcd: other, clusterId: readClusterId(other) });
    await watch.untilLogged('"risk":"address-unconfirmed"');
    await watch.untilMetric('cluster_id_differs 0');
    expect(await readOtherLease()).toBe(FOREIGN_LEASE);
  });

  it('needs confirmation only for its new values if the site file has the ID of that etcd', async () => {
    const { run } = await createSite({ etcd: other, clusterId: readClusterId(other) });
    const { problems, dangers } = JSON.parse((await run('apply', '--yes', '-o', 'json')).stdout);
    expect(problems).toMatchObject([{ rule: 'vtep-mac-unverified', message: dangers.join() }]);
    expect(await run('apply', '--confirm', 'site-a')).toEndWith(0);
    expect(await readOtherLease()).toContain('10.1.10.245');
  });
});

describe("a lease with a TTL in the BIG-IP's subnet, in an etcd with another ID", () => {
  const TTL_SECONDS = 3_600;
  const NODE_LEASE = nodeLease('10.1.10.202', '5a:7d:2e:91:00:ca');
  beforeEach(() => otherClient.fill(buildFlannelKeys({ 11: 201 })));

  it('stays with its node, until watch takes it back after the edit that it names', async () => {
    await otherClient.put(BIGIP_LEASE_KEY, NODE_LEASE, TTL_SECONDS);
    const { site, editSiteFile } = await createMisdirectedSite();
    const watch = await startWatch(site);

    const { reason, fix } = await watch.untilLogged('Failed to reconcile the lease of bigip-1');
    expect(reason).toContain('held by the node with IP 10.1.10.202');
    expect(fix).toMatch(matchEdit());
    expect(await readOtherLease()).toBe(NODE_LEASE);

    editSiteFile({ etcd: other, clusterId: readClusterId(other) });
    await watch.until('the lease', async () => (await readOtherLease())?.includes('10.1.10.245'));
  });

  it("loses its TTL through watch if it has the BIG-IP's public IP", async () => {
    const { site } = await createMisdirectedSite();
    const value = (await ownClient.all())[BIGIP_LEASE_KEY]?.value ?? '';
    await otherClient.put(BIGIP_LEASE_KEY, value, TTL_SECONDS);
    const watch = await startWatch(site);

    await watch.untilLogged('"place":"etcd","action"');
    expect((await otherClient.all())[BIGIP_LEASE_KEY]).toEqual({ value, expires: false });
  });
});

describe('a write to an etcd with another ID', () => {
  beforeEach(() => otherClient.fill(buildFlannelKeys({ 11: 201, 12: 202 })));

  it('needs --confirm for a plan that was saved before the site file had an ID', async () => {
    const cwd = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
    const run = (...args: string[]) =>
      runCliFast([...args, `--endpoints=${other.endpoints[0]}`, '--etcd-api=v3'], { cwd });
    expect(await run('diff', '--save', 'plan.json')).toEndWith(2);
    appendFileSync(path.join(cwd, 'flannel-bigip.yaml'), `clusterId: "${readClusterId(own)}"\n`);
    expect(await run('apply', '--plan', 'plan.json')).toEndWith(64, { stdout: [matchEdit()] });
  });

  async function expectGated(run: Awaited<ReturnType<typeof createSite>>['run'], line: string) {
    const keysBefore = await otherClient.all();
    const refused = await run(...line.split(' '), '--yes');
    expect(refused).toEndWith(64);
    expect(refused.stderr).toMatch(matchEdit());
    expect(await otherClient.all()).toEqual(keysBefore);

    expect(await run(...line.split(' '), '--confirm', 'site-a')).toEndWith(0);
    expect(await otherClient.all()).not.toEqual(keysBefore);
  }

  it('needs --confirm for apply and remove', async () => {
    const { run } = await createMisdirectedSite();
    await expectGated(run, 'apply');
    await expectGated(run, 'remove bigip-1 --only etcd');
  });

  it('needs --confirm for migrate', skipWithoutV2Store(), async () => {
    const { run, editSiteFile } = await createMisdirectedSite();
    editSiteFile({ etcd: other, api: 'auto' });
    await otherClient.fill(buildFlannelKeys({}));
    await otherClient.put(BIGIP_LEASE_KEY, FOREIGN_LEASE);
    expect(await run('migrate', '--from', 'v3', '--to', 'v2', '--yes')).toEndWith(64);
    expect(await run('migrate', '--from', 'v3', '--to', 'v2', '--confirm', 'site-a')).toEndWith(0);
    expect(await run('migrate', '--retire', 'v2', '--yes')).toEndWith(64);
    expect(await run('migrate', '--retire', 'v2', '--confirm', 'site-a')).toEndWith(0);
  });

  it('needs --confirm for restore, unless --other-cluster accepts that etcd', async () => {
    const { run } = await createMisdirectedSite();
    const applied = await run('apply', '--confirm', 'site-a', '-o', 'json');
    expect(await run('backup', 'keys.json')).toEndWith(0);
    await expectGated(run, `restore ${JSON.parse(applied.stdout).run}`);
    await expectGated(run, 'restore keys.json');

    await otherClient.fill({});
    expect(await run('restore', 'keys.json', '--other-cluster', '--yes')).toEndWith(0);
  });

  it('is made by watch to put back a deleted lease, but not to replace a MAC', async () => {
    const { site } = await createMisdirectedSite();
    const watch = await startWatch(site);
    await watch.until('the lease', readOtherLease);

    const leaseOfOtherTunnel = FOREIGN_LEASE.replace('10.9.10.245', '10.1.10.245');
    await otherClient.put(BIGIP_LEASE_KEY, leaseOfOtherTunnel);
    const record = await watch.untilLogged('Failed to reconcile the lease of bigip-1');
    expect(record['reason']).toMatch(matchEdit());
    expect(await readOtherLease()).toBe(leaseOfOtherTunnel);
  });
});

describe('Node annotations from an etcd with another ID', () => {
  const nodes = [151, 152, 153];
  const countDrift = async (run: Awaited<ReturnType<typeof createSite>>['run']) =>
    JSON.parse((await run('diff', '--only', 'nodes', '-o', 'json')).stdout).changes.length;

  it('need --confirm, and are withheld by watch, if no Node has annotations yet', async () => {
    await otherClient.fill(buildFlannelKeys(SIX_NODES));
    const { site, run } = await createSite({ etcd: other, clusterId: readClusterId(own), nodes });
    expect(await run('apply', '--only', 'nodes', '--yes')).toEndWith(64);

    const watch = await startWatch(site);
    const record = await watch.untilLogged('"risk":"cluster-id-differs"');
    expect(record['reason']).toMatch(matchEdit());
    await watch.stop();
    expect(await countDrift(run)).toBe(3);

    expect(await run('apply', '--only', 'nodes', '--confirm', 'site-a')).toEndWith(0);
    expect(await countDrift(run)).toBe(0);
  });

  it('are withheld by watch if the leases share only one address with the Nodes', async () => {
    await otherClient.fill(buildFlannelKeys({ 11: 151, 12: 202 }, '01'));
    const { site, run } = await createMisdirectedSite({ nodes });
    const watch = await startWatch(site);
    await watch.untilLogged('"risk":"cluster-id-differs"');
    expect(await countDrift(run)).toBe(1);
  });

  it('are updated by watch after a restore and a reboot of all nodes', async () => {
    await otherClient.fill(buildFlannelKeys(SIX_NODES, '01'));
    const { site, run } = await createMisdirectedSite({ nodes });
    expect(await countDrift(run)).toBe(3);
    const watch = await startWatch(site);
    await watch.until('the annotations', async () => (await countDrift(run)) === 0);
  });
});

describe('a BIG-IP without routes, in a cluster with another ID', () => {
  it('gets routes from neither watch nor apply --yes, until the ID is accepted', async () => {
    await otherClient.fill(buildFlannelKeys({ 11: 201 }));
    const settings = { etcd: other, clusterId: readClusterId(own), mode: 'static-routes' } as const;
    const { site, device, run, editSiteFile } = await createSite(settings);
    expect(await run('apply', '--yes')).toEndWith(64);

    const watch = await startWatch(site);
    const record = await watch.untilLogged('"risk":"cluster-id-differs"');
    expect(record['reason']).toMatch(matchEdit());
    expect(listWriteRequests(device)).toEqual([]);

    editSiteFile({ clusterId: readClusterId(other) });
    await watch.until('the route', () => findGateway(device, 11));
  });
});

describe('a cluster with three nodes in place of six', () => {
  it.each([
    ['static routes', { mode: 'static-routes' }],
    ['a tunnel', { cis: false }],
  ] as const)('takes no route with %s, however often it is tried', async (_, settings) => {
    await otherClient.fill(buildFlannelKeys({ 11: 201, 12: 202, 13: 203 }));
    const { site, device, run } = await createMisdirectedSite(settings);
    for (const subnet of Object.keys(SIX_NODES))
      setMemberState(device, Number(subnet), 'unchecked');
    const writes = listWriteRequests(device);

    for (const _attempt of [1, 2]) {
      const watch = await startWatch(site, '--prune-after', '1m');
      const record = await watch.untilLogged('The routes on bigip-1 do not fit this cluster');
      expect(record['reason']).toMatch(matchEdit());
      watch.clock.advance(70_000);
      await watch.untilMetric('pruning_blocked{bigip="bigip-1"} 1');
      expect((await watch.fetchReadiness()).status).toBe(503);
      await watch.stop();

      expect((await run('apply', '--yes')).code).not.toBe(0);
      expect(listWriteRequests(device)).toEqual(writes);
    }
  });
});

describe('a cluster with other subnets, whose new node gets a subnet of the site', () => {
  it.each([
    ['while watch runs', false],
    ['while watch restarts', true],
  ])('gets no route %s', async (_, restarts) => {
    await otherClient.fill(buildFlannelKeys({ 21: 201, 22: 202, 23: 203 }));
    const { site, device } = await createMisdirectedSite({ mode: 'static-routes' });
    for (const subnet of [11, 12, 13, 14]) setMemberState(device, subnet, 'unchecked');
    const writes = listWriteRequests(device);
    let watch = await startWatch(site);
    await watch.untilMetric('withheld_changes{bigip="bigip-1"} 3');

    if (restarts) await watch.stop();
    await otherClient.put(formatLeaseKey(11), nodeLease('10.1.10.204', '5a:7d:2e:91:00:cc'), 3600);
    if (restarts) watch = await startWatch(site);

    await watch.untilMetric('withheld_changes{bigip="bigip-1"} 4');
    expect(listWriteRequests(device)).toEqual(writes);
  });
});

describe('a cluster that has one subnet in common with the site', () => {
  beforeEach(async () => {
    await ownClient.fill(buildFlannelKeys({ 1: 101, 2: 102, 3: 103, 4: 104 }));
    await otherClient.fill(buildFlannelKeys({ 2: 202, 21: 221, 22: 222 }));
  });

  async function createSiteInService() {
    const created = await createMisdirectedSite({ mode: 'static-routes' });
    for (const subnet of [1, 3, 4]) setMemberState(created.device, subnet, 'up');
    setMemberState(created.device, 2, 'unchecked');
    return { ...created, writes: listWriteRequests(created.device) };
  }

  it('gets routes from apply only with --confirm', async () => {
    const { device, run, writes } = await createSiteInService();

    const refused = await run('apply', '--yes');
    expect(refused).toEndWith(64);
    expect(refused.stderr).toMatch(matchEdit());
    expect(listWriteRequests(device)).toEqual(writes);

    expect(await run('apply', '--confirm', 'site-a')).toEndWith(0);
    expect(findGateway(device, 2)).toBe('10.1.10.202');
  });

  it('gets no route from a saved plan with --yes, even if the plan was saved without an ID', async () => {
    const { device, run, editSiteFile, writes } = await createSiteInService();
    editSiteFile({ etcd: other, clusterId: undefined });
    expect(await run('diff', '--only', 'etcd,bigip', '--save', 'plan.json')).toEndWith(2);
    editSiteFile({ etcd: other });

    const refused = await run('apply', '--plan', 'plan.json', '--yes');
    expect(refused).toEndWith(64);
    expect(refused.output).toContain('The routes on bigip-1 do not fit this cluster');
    expect(refused.output).toMatch(matchEdit());
    expect(listWriteRequests(device)).toEqual(writes);
  });

  it('gets no route from watch, which is unready until the site file accepts the ID', async () => {
    const { site, device, editSiteFile, writes } = await createSiteInService();
    const watch = await startWatch(site);

    const record = await watch.untilLogged('"risk":"cluster-id-differs"');
    expect(record['reason']).toMatch(matchEdit());
    await watch.untilMetric('withheld_changes{bigip="bigip-1"} 3');
    expect((await watch.fetchReadiness()).status).toBe(503);
    expect(listWriteRequests(device)).toEqual(writes);

    editSiteFile({ etcd: other, clusterId: readClusterId(other) });
    await watch.until('the route', () => findGateway(device, 2) === '10.1.10.202');
    await watch.until('readiness', async () => (await watch.fetchReadiness()).ok);
  });

  it('does not make doctor call the change of the routes harmless', async () => {
    const { run } = await createSiteInService();
    const { output } = await run('doctor');
    expect(output).toContain('10.244.22.0/24 are out of sync.');
    expect(output).not.toContain('Traffic does not depend');
  });

  it('does not make remove ask for more', async () => {
    const { device, run } = await createMisdirectedSite({ mode: 'static-routes' });
    expect(await run('remove', 'bigip-1', '--yes')).toEndWith(0);
    expect(findGateway(device, 1)).toBeUndefined();
  });
});

describe('the rollback of a run that moved a route', () => {
  /** Moves the route of 10.244.12.0/24 to a new address, points the site file at the other etcd, and rolls the run back. */
  async function rollBackWith(otherNodes: Record<number, number>) {
    const clusterId = readClusterId(own);
    const { device, run, editSiteFile } = await createSite({
      etcd: own,
      clusterId,
      mode: 'static-routes',
    });
    expect(await run('apply', '--yes')).toEndWith(0);
    await ownClient.fill(buildFlannelKeys({ ...SIX_NODES, 12: 162 }));
    const runId = JSON.parse((await run('apply', '--yes', '-o', 'json')).stdout).run;

    await otherClient.fill(buildFlannelKeys(otherNodes));
    editSiteFile({ etcd: other });
    const result = await run('restore', runId, '--yes');
    return { result, gateway: findGateway(device, 12) };
  }

  it('needs --confirm in another cluster', async () => {
    const { result, gateway } = await rollBackWith({ 21: 221, 22: 222 });
    expect(result).toEndWith(64);
    expect(result.stderr).toMatch(matchEdit());
    expect(gateway).toBe('10.1.10.162');
  });

  it('needs only --yes in a restored etcd', async () => {
    const { result, gateway } = await rollBackWith(SIX_NODES);
    expect(result).toEndWith(0);
    expect(gateway).toBe('10.1.10.152');
  });
});

describe('a restored etcd', () => {
  it('heals after all MACs have changed', async () => {
    await otherClient.fill(buildFlannelKeys(SIX_NODES, '01'));
    const { site, device, run } = await createMisdirectedSite({ cis: false });
    for (const subnet of Object.keys(SIX_NODES))
      setMemberState(device, Number(subnet), 'unchecked');

    const watch = await startWatch(site);
    await watch.until('no drift', async () => (await run('diff')).code === 0);
  });

  it('follows a node beside stale routes, if the routes to two other machines fit', async () => {
    await otherClient.fill(buildFlannelKeys({ 11: 151, 12: 202, 16: 156 }));
    const { site, device } = await createMisdirectedSite({ mode: 'static-routes' });
    for (const subnet of [11, 12]) setMemberState(device, subnet, 'unchecked');
    for (const subnet of [13, 14, 15]) setMemberState(device, subnet, 'down');

    const watch = await startWatch(site);
    await watch.until('the route', () => findGateway(device, 12) === '10.1.10.202');
  });

  it('withholds that change if the route to only one machine fits, as in another cluster', async () => {
    await otherClient.fill(buildFlannelKeys({ 11: 151, 12: 202 }));
    const { site, device } = await createMisdirectedSite({ mode: 'static-routes' });
    for (const subnet of [11, 12]) setMemberState(device, subnet, 'unchecked');
    for (const subnet of [13, 14, 15]) setMemberState(device, subnet, 'down');

    const watch = await startWatch(site);
    await watch.untilLogged('"risk":"cluster-id-differs"');
    expect(findGateway(device, 12)).toBe('10.1.10.152');
  });

  it('routes a new node, follows a new address and prunes, and stays ready', async () => {
    await ownClient.fill(buildFlannelKeys({ 11: 151, 12: 152 }));
    await otherClient.fill(buildFlannelKeys({ 11: 151, 12: 152 }));
    const { site, device } = await createMisdirectedSite({ mode: 'static-routes' });
    const watch = await startWatch(site, '--prune-after', '1m');
    await watch.until(
      'readiness',
      async () => (await watch.fetchReadiness().catch(() => null))?.ok,
    );

    await otherClient.put(formatLeaseKey(12), nodeLease('10.1.10.162', '5a:7d:2e:91:00:a2'), 3600);
    await watch.until('the new address', () => findGateway(device, 12) === '10.1.10.162');
    other.etcdctl(3, 'del', formatLeaseKey(12));
    await watch.untilLogged('has stale routes');
    watch.clock.advance(70_000);
    await watch.until('the pruning', () => findGateway(device, 12) === undefined);
    await otherClient.put(formatLeaseKey(13), nodeLease('10.1.10.153', '5a:7d:2e:91:00:99'), 3600);
    await watch.until('the new node', () => findGateway(device, 13));

    expect(watch.listRecords('"risk":"cluster-id-differs"')).toEqual([]);
    expect((await watch.fetchReadiness()).status).toBe(200);
  });

  it('stays ready while it withholds nothing, and then withholds a join beside routes in use', async () => {
    await otherClient.fill(buildFlannelKeys({ 11: 151 }));
    const { site, device } = await createMisdirectedSite({ mode: 'static-routes' });
    for (const subnet of [12, 13, 14, 15, 16]) setMemberState(device, subnet, 'up');
    const watch = await startWatch(site);
    await watch.untilLogged('has stale routes');
    await watch.until('readiness', async () => (await watch.fetchReadiness()).ok);

    await otherClient.put(formatLeaseKey(21), nodeLease('10.1.10.221', '5a:7d:2e:91:00:dd'), 3600);
    await watch.untilLogged('"risk":"cluster-id-differs"');
    expect(findGateway(device, 21)).toBeUndefined();
  });
});
