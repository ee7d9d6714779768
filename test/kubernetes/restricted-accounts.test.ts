import { describe, expect, it } from 'vitest';
import { putPolicy, putPool, putVirtualServer } from '../support/bigip/applications.ts';
import type { BigIpOptions, BigIpSimulator } from '../support/bigip/device.ts';
import type { AccountRestrictions } from '../support/bigip/restrictions.ts';
import { BigIpSite, bigipSiteYaml, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { ExistingSetup } from '../support/existing-setup.ts';
import type { ApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { serviceOf } from '../support/kubernetes/services.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { deleteRoute, findGateway, useWatchedSites } from '../support/kubernetes/watched-site.ts';

const startDevice = useBigipSimulators();
const { createRoutedSite, startWatch } = useWatchedSites();

const POOL = '/k8s/Shared/web';
const PODS = { '10.244.23.5': 'node-151', '10.244.61.5': 'node-152' };
const NO_ACCESS = 'The account has no access to the partition k8s';

interface Result {
  readonly id: string;
  readonly status: string;
  readonly message: string;
  readonly advice?: string;
}

function putWebPool(device: BigIpSimulator, state: 'up' | 'down', path = POOL): void {
  putPool(
    device,
    path,
    Object.keys(PODS).map((address) => ({ address, port: 8080, state })),
  );
}

function deployCis(server: ApiServer, ...args: string[]): void {
  const containers = [{ name: 'cis', image: 'f5networks/k8s-bigip-ctlr:2.20.0', args }];
  server.deployments.splice(0, Number.POSITIVE_INFINITY, {
    metadata: { namespace: 'kube-system', name: 'cis' },
    spec: { selector: {}, template: { spec: { containers } } },
  });
}

/** Creates a working site in static-routes mode, with one application in the partition of CIS. The account is not restricted yet. */
async function createWorkingSite(options: BigIpOptions = {}) {
  const restrictions: AccountRestrictions = {};
  const device = await startDevice({ ...options, restrictions });
  const { site, server } = await createRoutedSite([device]);
  device.put('auth/partition', { name: 'k8s' });
  putWebPool(device, 'up');
  putPolicy(device, '/k8s/Shared/paths', [POOL]);
  putVirtualServer(device, '/k8s/Shared/web', { pool: POOL });
  const sourceAddressTranslation = { type: 'snat', pool: '/Common/snat' };
  device.put('ltm/virtual', { name: 'other', sourceAddressTranslation });
  server.lists.set('/apis/discovery.k8s.io/v1/endpointslices', [sliceOf('web', PODS)]);
  deployCis(
    server,
    '--bigip-partition=k8s',
    `--bigip-url=${device.url}`,
    '--pool-member-type=cluster',
  );

  const diagnose = async () => {
    const { code, stdout } = await site.run(['doctor', '--only', 'bigip,nodes', '-o', 'json']);
    const { checks } = JSON.parse(stdout) as { checks: Result[] };
    const listIds = (status: string) =>
      checks.filter((check) => check.status === status).map(({ id }) => id);
    return { code, stdout, listIds, access: checks.find(({ id }) => id === 'bigip-reachable') };
  };
  return { device, site, server, restrictions, diagnose };
}

function misdirectRoute(device: BigIpSimulator): void {
  const route = device.list('net/route').find(({ network }) => network === '10.244.23.0/24');
  device.put('net/route', { ...route, gw: '10.1.10.99' });
}

describe('a denied request', () => {
  it('keeps only the dependent checks from passing, and doctor names the URL', async () => {
    const { restrictions, diagnose } = await createWorkingSite();
    const passingIds = (await diagnose()).listIds('pass');

    for (const [path, ...uncheckedIds] of [
      ['/net/arp', 'bigip-routes'],
      ['/net/route-domain'],
      ['/ltm/virtual', 'bigip-self-ip'],
      ['/ltm/virtual-address', 'bigip-self-ip'],
      ['/ltm/snatpool', 'bigip-self-ip'],
      ['/ltm/snat-translation', 'bigip-self-ip'],
    ] as const) {
      restrictions.deniedPaths = [path];
      const { code, access, listIds } = await diagnose();
      expect([path, code, access?.status]).toEqual([path, 0, 'warn']);
      expect(access?.message).toContain(`GET /mgmt/tm${path}`);
      expect(access?.advice).toContain('Auditor role on all partitions');
      const lostIds = passingIds.filter((id) => !listIds('pass').includes(id));
      expect([path, ...lostIds]).toEqual([path, 'bigip-reachable', ...uncheckedIds]);
    }
  });

  it('for the device groups does not make doctor report a missing HA peer', async () => {
    const { device, restrictions, diagnose } = await createWorkingSite();
    device.put('cm/device', { name: 'dns-1', hostname: 'dns-1', selfDevice: 'false' });
    device.put('cm/device-group', { name: 'dns', type: 'sync-only' });
    restrictions.deniedPaths = ['/cm/device-group'];
    const { code, listIds } = await diagnose();
    expect([code, listIds('warn')]).toEqual([0, ['bigip-reachable']]);
    expect(listIds('pass')).not.toContain('bigip-routes');
  });

  it('does not hide an outage, even if every optional request is denied', async () => {
    const { device, restrictions, diagnose } = await createWorkingSite();
    putWebPool(device, 'down');
    restrictions.deniedPaths = [
      ...['/net/arp', '/ltm/virtual', '/ltm/policy', '/members/stats', `/auth/user/${device.user}`],
      ...['/auth/partition', '/auth/partition/Common', '/auth/partition/k8s'],
    ];
    const { code, listIds, stdout } = await diagnose();
    expect([code, listIds('fail')]).toEqual([2, ['bigip-pools']]);
    expect(stdout).toContain('GET /mgmt/tm/ltm/policy');
    expect(stdout).toContain('/members/stats');
  });

  it('for the virtual servers does not keep watch from being in sync', async () => {
    const { site, restrictions } = await createWorkingSite();
    restrictions.deniedPaths = ['/ltm/virtual'];
    const watch = await startWatch(site);
    await watch.untilLogged('In sync with the site file');
    expect(watch.listRecords('GET /mgmt/tm/ltm/virtual')).toHaveLength(1);
  });

  it('for the routes makes the BIG-IP unreadable', async () => {
    const { site, restrictions } = await createWorkingSite();
    restrictions.deniedPaths = ['/net/route'];
    const result = await site.run(['diff']);
    expect(result).toEndWith(1);
    expect(result.stderr).toContain('GET /mgmt/tm/net/route');
  });

  it('for the virtual servers and ARP entries stops doctor trace, but not apply', async () => {
    const { device, site, restrictions } = await createWorkingSite();
    restrictions.deniedPaths = ['/ltm/virtual', '/net/arp'];
    deleteRoute(device, 77);

    expect((await site.run(['doctor', 'trace', POOL])).stderr).toContain('/mgmt/tm/ltm/virtual');
    const result = await site.run(['apply', '--yes']);
    expect(result).toEndWith(0);
    expect(result.stdout + result.stderr).toContain('/mgmt/tm/ltm/virtual');
    expect(findGateway(device, 77)).toBe('10.1.10.153');
  });

  it.each(['/cm/device-group', '/sys/folder/~Common', '/net/arp'])(
    'for %s blocks even a confirmed write, but not list',
    async (path) => {
      const { device, site, restrictions } = await createWorkingSite({ peer: 'lb-2.example.com' });
      device.put('net/tunnels/tunnel', { name: 'other', key: 9, localAddress: '10.1.10.245' });
      restrictions.deniedPaths = [path];
      deleteRoute(device, 77);

      const { code, stdout, stderr } = await site.run(['apply', '--confirm', 'site-b']);
      expect(code).not.toBe(0);
      expect(stdout + stderr).toContain(`/mgmt/tm${path}`);
      expect(findGateway(device, 77)).toBeUndefined();

      const listing = await site.run(['list', 'bigip', '-o', 'json']);
      expect(listing).toEndWith(0);
      expect(JSON.parse(listing.stdout).units[0].notRead).toEqual([expect.stringContaining(path)]);
    },
  );

  it.each(['iptunnel.configsync', 'ltm/pool'])(
    'for %s keeps apply --yes from creating a tunnel on an HA pair',
    async (path) => {
      const device = await startDevice({
        peer: 'lb-2.example.com',
        restrictions: { deniedPaths: [path] },
      });
      device.put('sys/db', { name: 'iptunnel.configsync', value: 'disable' });
      const site = new BigIpSite([device], { 'flannel-bigip.yaml': bigipSiteYaml([device]) });
      const { stdout, stderr } = await site.run(['apply', '--yes']);
      expect(stdout + stderr).toContain(path);
      expect(listWriteRequests(device)).toEqual([]);
    },
  );

  it('for the pools lets apply --yes add a route, but not change or remove one', async () => {
    const { device, site, restrictions } = await createWorkingSite();
    restrictions.deniedPaths = ['/ltm/pool'];
    deleteRoute(device, 77);
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect(findGateway(device, 77)).toBe('10.1.10.153');

    misdirectRoute(device);
    const earlierWrites = listWriteRequests(device);
    expect((await site.run(['apply', '--yes'])).code).not.toBe(0);
    const removal = await site.run(['remove', 'bigip-1', '--confirm', 'site-b']);
    expect(removal.stdout + removal.stderr).toContain('Without the pools of bigip-1');
    expect(listWriteRequests(device)).toEqual(earlierWrites);
  });
});

describe('a partition of CIS that the account cannot see', () => {
  it.each<[string, AccountRestrictions, string]>([
    ['is omitted silently', {}, NO_ACCESS],
    ['is omitted for a remote account', { isRemote: true }, 'cannot see the partition k8s'],
    ['is denied', { deniesOtherPartitions: true }, 'GET /mgmt/tm/ltm/pool'],
  ])('fails doctor and guards the routes if it %s', async (_, behaviour, reason) => {
    const { device, site, restrictions, diagnose } = await createWorkingSite();
    Object.assign(restrictions, { partitions: [], ...behaviour });

    const { code, stdout, listIds } = await diagnose();
    expect([code, listIds('fail')]).toEqual([2, ['bigip-reachable']]);
    expect(listIds('skip')).toEqual(expect.arrayContaining(['bigip-pools', 'bigip-pool-members']));
    for (const text of [reason, 'Auditor role on all partitions', 'Traffic is not verified'])
      expect(stdout).toContain(text);
    expect(stdout).not.toContain('No pool');

    misdirectRoute(device);
    const result = await site.run(['apply', '--yes']);
    expect((result.stdout + result.stderr).replace(/\s+/g, ' ')).toContain(reason);
    expect(findGateway(device, 23)).toBe('10.1.10.99');
  });

  it('fails doctor even if CIS is not visible, because the account is limited and sees no pool', async () => {
    const { server, restrictions, diagnose } = await createWorkingSite();
    restrictions.partitions = [];
    server.deployments.length = 0;

    const { code, access } = await diagnose();
    expect([code, access?.message]).toEqual([
      2,
      expect.stringContaining('only to some partitions'),
    ]);
  });

  it('keeps remove from deleting routes', async () => {
    const { device, site, restrictions } = await createWorkingSite();
    restrictions.partitions = [];
    const { stdout, stderr } = await site.run(['remove', 'bigip-1', '--confirm', 'site-b']);
    expect(stdout + stderr).toContain('Without the pools of bigip-1');
    expect(findGateway(device, 23)).toBe('10.1.10.151');
  });

  it('fails doctor --bigip, even if CIS reads its URL from a Secret', async () => {
    const { device, server, restrictions } = await createWorkingSite();
    deployCis(server, '--bigip-partition=k8s');
    restrictions.partitions = [];
    const setup = new ExistingSetup([device], ['--kubeconfig', server.kubeconfig('admin')]);
    const { code, find } = await setup.diagnose();
    expect([code, find('bigip-reachable')?.message]).toEqual([
      2,
      expect.stringContaining(NO_ACCESS),
    ]);
  });

  it('does not keep doctor from reporting the visible pools', async () => {
    const { device, restrictions, diagnose } = await createWorkingSite();
    putWebPool(device, 'down', '/Common/manual');
    restrictions.partitions = [];
    expect((await diagnose()).listIds('fail')).toEqual(['bigip-reachable', 'bigip-pools']);
  });

  it('makes watch log the reason and withhold a redirection, until the account gets access', async () => {
    const { device, site, server, restrictions } = await createWorkingSite();
    putWebPool(device, 'down');
    misdirectRoute(device);
    restrictions.partitions = [];
    const watch = await startWatch(site);

    expect((await watch.untilLogged('Failed to read the pools'))['reason']).toContain(NO_ACCESS);
    await watch.untilLogged('The pools of bigip-1 were not read');
    server.store.create(leaseNode(154, 90));
    await watch.until('the route to a new node', () => findGateway(device, 90));
    expect(findGateway(device, 23)).toBe('10.1.10.99');
    expect(await watch.fetchMetrics()).toMatch(/last_read_timestamp_seconds\{.*\} 0\n/);
    await watch.untilMetric('pools_hidden{bigip="bigip-1"} 1');

    restrictions.partitions = ['k8s'];
    await watch.until('the repair', () => findGateway(device, 23) === '10.1.10.151');
    watch.clock.advance(600_000);
    await watch.untilLogged('readable again');
  });
});

it('a working setup passes with a limited account, or with a CIS partition that does not exist', async () => {
  const { device, server, restrictions, diagnose } = await createWorkingSite();
  const expectPass = async () => {
    const { code, access } = await diagnose();
    expect([code, access?.status]).toEqual([0, 'pass']);
  };

  restrictions.partitions = ['k8s'];
  await expectPass();
  deployCis(server, '--bigip-partition=unused', '--bigip-url=https://other-bigip.example.com');
  await expectPass();

  // The pools are in the tenant of an AS3 declaration.
  deployCis(server, '--bigip-partition=unused', `--bigip-url=${device.url}`);
  delete restrictions.partitions;
  await expectPass();
  restrictions.isRemote = true;
  await expectPass();
});

it('remove works with a remote account after AS3 has deleted the empty partition of CIS', async () => {
  const device = await startDevice({ restrictions: { isRemote: true } });
  const { site, server } = await createRoutedSite([device]);
  deployCis(server, '--bigip-partition=k8s', `--bigip-url=${device.url}`);

  // With --only, `remove` requires the Nodes, as it does in VXLAN mode.
  expect(await site.run(['remove', 'bigip-1', '--only', 'bigip-1', '--yes'])).toEndWith(0);
  expect(findGateway(device, 23)).toBeUndefined();
});

it("doctor reports an empty pool that only a Service's labels tie to the cluster", async () => {
  const { device, server, diagnose } = await createWorkingSite();
  server.deployments.length = 0;
  putPool(device, POOL);
  const labels = {
    'cis.f5.com/as3-tenant': 'k8s',
    'cis.f5.com/as3-app': 'Shared',
    'cis.f5.com/as3-pool': 'web',
  };
  server.lists.set('/api/v1/services', [serviceOf('web', {}, { labels })]);
  const { code, listIds } = await diagnose();
  expect([code, listIds('fail')]).toEqual([2, ['bigip-pools']]);
});
