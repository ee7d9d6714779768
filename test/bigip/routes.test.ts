import { renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
  listWriteRequests,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { useWatch } from '../support/cli/watch.ts';
import { freePorts } from '../support/network/ports.ts';
import { siteFileHeader, storeWith } from '../support/sites.ts';

const device = useBigipSimulators();
const startWatch = useWatch();
const [NODE_1, NODE_2] = DEFAULT_TEST_NODES;
const JOINED = { number: 153, subnet: '10.244.77.0', mac: '5a:7d:2e:91:0c:53' };
/** In another network than the others. */
const UNREACHABLE_NODE = { number: 154, subnet: '10.244.78.0', mac: '5a:7d:2e:91:0c:54' };

function siteText(devices: readonly BigIpSimulator[], extraLines: readonly string[] = []): string {
  const units = devices.map(
    ({ url, ca }, i) => `  - name: bigip-${i + 1}
    mode: static-routes
    publicIP: 10.1.10.${245 + i}
    management: { url: "${url}", ca: "${ca}"${extraLines.join('')} }
`,
  );
  return `${siteFileHeader('site-a')}etcd: { endpoints: ["file:store.json"] }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips:
${units.join('')}`;
}

function createSite(
  devices: readonly BigIpSimulator[],
  extraLines: readonly string[] = [],
): BigIpSite {
  return new BigIpSite(devices, { 'flannel-bigip.yaml': siteText(devices, extraLines) });
}

const listRoutes = (bigip: BigIpSimulator) =>
  bigip.list('net/route').map(({ fullPath, gw }) => `${fullPath} ${gw}`);
const BOTH_ROUTES = [
  '/Common/flannel-site-a-10.244.23.0-24 10.1.10.151',
  '/Common/flannel-site-a-10.244.61.0-24 10.1.10.152',
];

function put(site: BigIpSite, nodes: Parameters<typeof bigipStoreJson>[1]): void {
  const file = path.join(site.folder, 'store.json');
  const text = bigipStoreJson({}, nodes).replaceAll('"revision":', '"revision":1');
  writeFileSync(
    `${file}.new`,
    text.replaceAll(`10.1.10.${UNREACHABLE_NODE.number}`, `10.1.30.${UNREACHABLE_NODE.number}`),
  );
  renameSync(`${file}.new`, file);
}

describe('a BIG-IP with static routes', () => {
  it('gets one route per node, and saves the configuration', async () => {
    const bigip = await device();
    const site = createSite([bigip]);
    expect(await site.run(['apply', '--yes'])).toEndWith(0, { stderr: '' });
    expect(listRoutes(bigip)).toEqual(BOTH_ROUTES);
    expect(listWriteRequests(bigip)).toEqual([
      'POST net/route',
      'POST net/route',
      'POST sys/config',
    ]);
    expect(await site.run(['diff'])).toEndWith(0);
    const single = bigip.requests.filter(({ path: requestPath }) =>
      requestPath.includes('/net/route/'),
    );
    expect(single).toEqual([]);
  });

  it.each([
    ['accepts an identical route', '10.1.10.151', 0, ''],
    [
      'keeps a route with another gateway',
      '10.1.10.99',
      1,
      'another client created it after it was read',
    ],
  ])(
    'handles a route that another client creates during the run: %s',
    async (_, gw, code, message) => {
      const bigip = await device();
      bigip.before(({ method, path: requestPath }) => {
        if (`${method} ${requestPath}` !== 'POST /mgmt/tm/net/route') return;
        const [name, network] = ['flannel-site-a-10.244.23.0-24', '10.244.23.0/24'];
        const description = 'flannel-bigip site-a';
        bigip.put('net/route', { name, network, gw, description, partition: 'Common' });
        bigip.before(null);
      });
      const stderr = expect.stringContaining(message);
      expect(await createSite([bigip]).run(['apply', '--yes'])).toEndWith(code, { stderr });
      expect(listRoutes(bigip)[0]).toBe(`/Common/flannel-site-a-10.244.23.0-24 ${gw}`);
    },
  );

  it('exits with status 1 if a node gets no route', async () => {
    const site = createSite([await device({ underlay: '10.1.10.245/29' })]);
    const missingSelfIpWarning = expect.stringContaining(
      'bigip-1 has no self IP in the network of 10.1.10.151',
    );
    expect(await site.run(['apply', '--yes'])).toEndWith(1, { stderr: missingSelfIpWarning });
  });

  it('deletes and reports the route of a removed node', async () => {
    const bigip = await device();
    const site = createSite([bigip]);
    put(site, [NODE_1, NODE_2, JOINED]);
    await site.run(['apply', '--yes']);
    put(site, [NODE_1, NODE_2]);
    expect(await site.run(['apply', '--yes'])).toEndWith(0, {
      stdout: ['- 1 static route in /Common\n      10.244.77.0/24 '],
    });
    expect(listRoutes(bigip)).toEqual(BOTH_ROUTES);
  });

  it('keeps the routes of two clusters whose sites have the same name', async () => {
    const bigip = await device();
    const toOtherCluster = (text: string) =>
      text.replaceAll('10.244.', '10.245.').replaceAll('10.1.10.15', '10.1.10.16');
    const site = new BigIpSite([bigip], {
      'flannel-bigip.yaml': siteText([bigip]),
      'b.yaml': toOtherCluster(siteText([bigip])).replace('store.json', 'b.json'),
      'b.json': toOtherCluster(bigipStoreJson()),
    });
    const runs = [['apply'], ['apply', '-f', 'b.yaml'], ['apply', '--prune']];
    for (const words of runs) expect(await site.run([...words, '--yes'])).toEndWith(0);
    expect(listRoutes(bigip)).toEqual([...BOTH_ROUTES, ...BOTH_ROUTES.map(toOtherCluster)]);
    expect(await site.run(['diff', '-f', 'b.yaml'])).toEndWith(0, {
      stdout: ['tmsh delete net route flannel-site-a-10.244.23.0-24'],
    });
  });

  it('is reconciled by watch, which adds, updates and saves routes but never deletes them', async () => {
    const bigip = await device();
    const site = createSite([bigip]);
    await site.run(['apply', '--yes']);
    const watching = startWatch(['watch'], { cwd: site.folder, env: site.env });
    put(site, [{ ...NODE_1, number: 161 }, JOINED]);
    const remainingRoutes = [
      '/Common/flannel-site-a-10.244.23.0-24 10.1.10.161',
      BOTH_ROUTES[1],
      '/Common/flannel-site-a-10.244.77.0-24 10.1.10.153',
    ];
    await watching.clock.advanceUntil(
      'the routes',
      () => listRoutes(bigip).join() === remainingRoutes.join(),
    );
    await watching.clock.advanceUntil('the save', () => bigip.saves === 2);
    put(site, [NODE_1, JOINED]);
    remainingRoutes[0] = BOTH_ROUTES[0] ?? '';
    await watching.clock.advanceUntil(
      'the next route',
      () => listRoutes(bigip).join() === remainingRoutes.join(),
    );
    watching.sendSignal('SIGTERM');
    expect(await watching.result).toEndWith(0);
    expect(listWriteRequests(bigip)).not.toContainEqual(expect.stringMatching(/^DELETE/));
    bigip.reboot();
    expect({ saves: bigip.saves, routesOf: listRoutes(bigip) }).toEqual({
      saves: 3,
      routesOf: remainingRoutes,
    });
  });

  it('makes watch warn once about a mistyped etcd prefix, and stay ready', async () => {
    const site = createSite([await device()]);
    const [port] = await freePorts(1);
    const watching = startWatch(
      ['watch', '--prefix', '/coreos.com/netwrok', '--listen', `127.0.0.1:${port}`],
      { cwd: site.folder, env: site.env },
    );
    const warning = 'etcd has no flannel keys under /coreos.com/netwrok';
    await watching.clock.advanceUntil('the warning', () => watching.stderr().includes(warning));
    const readiness = await watching.clock.advanceUntil('readiness', async () => {
      const response = await fetch(`http://127.0.0.1:${port}/readyz`);
      return response.ok && response.text();
    });
    expect(readiness).toContain(warning);

    const page = await (await fetch(`http://127.0.0.1:${port}/`)).text();
    expect(page.split(warning)).toHaveLength(2);
    const problemLines = watching.stderr().match(/^\S+ (warn|error) .*/gm);
    expect(problemLines).toEqual([expect.stringContaining(`warn  ${warning}`)]);
  });

  it('is reconciled by watch as soon as it is added to the site file', async () => {
    const [first, second] = [await device(), await device({ underlay: '10.1.10.246/24' })];
    const site = createSite([first]);
    const watching = startWatch(['watch'], { cwd: site.folder, env: site.env });
    await watching.clock.advanceUntil(
      'the first routes',
      () => listRoutes(first).join() === BOTH_ROUTES.join(),
    );
    writeFileSync(path.join(site.folder, 'flannel-bigip.yaml'), siteText([first, second]));
    await watching.clock.advanceUntil(
      'the routes',
      () => listRoutes(second).join() === BOTH_ROUTES.join(),
    );
    watching.sendSignal('SIGTERM');
    expect(await watching.result).toMatchObject({ code: 0 });
  });

  it('is left alone by watch --dry-run, which logs and counts each route of a new node', async () => {
    const bigip = await device();
    const site = createSite([bigip]);
    await site.run(['apply', '--yes']);
    const [port] = await freePorts(1);
    const watching = startWatch(['watch', '--dry-run', '--listen', `127.0.0.1:${port}`], {
      cwd: site.folder,
      env: site.env,
    });
    await watching.clock.advanceUntil('the start', () =>
      watching.stderr().includes('In sync with the site file'),
    );
    put(site, [NODE_1, NODE_2, JOINED]);
    expect(watching.stderr()).not.toContain('no flannel keys');
    const route = 'place=bigip-1 action=create object=/Common/flannel-site-a-10.244.77.0-24';
    await watching.clock.advanceUntil('the route', () => watching.stderr().includes(route));
    // The gauge is set at the end of the round, which reads the BIG-IP again after logging the route.
    const metrics = await watching.clock.advanceUntil('the gauge to change', async () => {
      const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
      return !text.includes('flannel_bigip_nodes_not_reached{bigip="bigip-1"} 0\n') && text;
    });
    expect(metrics).toContain('flannel_bigip_dry_run_changes_total{place="bigip-1"} 1\n');
    expect(metrics).toContain('flannel_bigip_nodes_not_reached{bigip="bigip-1"} 1\n');
    watching.sendSignal('SIGTERM');
    expect(await watching.result).toEndWith(0);
    expect({ routesOf: listRoutes(bigip), saves: bigip.saves }).toEqual({
      routesOf: BOTH_ROUTES,
      saves: 1,
    });
  });

  it('has its pools read by watch at startup, although the status page is never requested', async () => {
    const bigip = await device();
    const site = createSite([bigip]);
    await site.run(['apply', '--yes']);
    const poolsRead = () =>
      bigip.requests.filter(({ path: requestPath }) => requestPath.endsWith('/ltm/pool')).length;
    const before = poolsRead();
    const [port] = await freePorts(1);
    const watching = startWatch(['watch', '--listen', `127.0.0.1:${port}`], {
      cwd: site.folder,
      env: site.env,
    });
    await watching.clock.advanceUntil('the start', () =>
      watching.stderr().includes('In sync with the site file'),
    );
    expect(poolsRead()).toBe(before + 1);
    watching.sendSignal('SIGTERM');
    await watching.result;
  });

  it('updates the standby unit first, and leaves the active unit unchanged if that fails', async () => {
    const [a, b] = ['a.example.com', 'b.example.com'];
    const active = await device({ hostname: a, peer: b });
    const standby = await device({
      ...{ hostname: b, peer: a, failoverState: 'standby', underlay: '10.1.10.246/24' },
    });
    const tooEarly: string[] = [];
    active.before(({ method, path: requestPath }) => {
      if (`${method} ${requestPath}` !== 'POST /mgmt/tm/net/route') return;
      if (standby.list('net/route').length <= active.list('net/route').length)
        tooEarly.push(requestPath);
    });
    const site = createSite([active, standby]);
    standby.fail({ method: 'POST', path: 'net/route', answer: 'role' });
    expect(await site.run(['apply', '--yes'])).toEndWith(1);
    expect({ writesOf: listWriteRequests(active), routesOf: listRoutes(standby) }).toEqual({
      writesOf: [],
      routesOf: [],
    });
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    const local = BOTH_ROUTES.map((route) => route.replace('Common', 'LOCAL_ONLY'));
    expect([active, standby].map(listRoutes)).toEqual([local, local]);
    // Config-sync leaves it alone.
    expect(active.list('sys/folder')).toContainEqual(
      expect.objectContaining({ fullPath: '/LOCAL_ONLY', deviceGroup: 'none' }),
    );

    const watching = startWatch(['watch'], { cwd: site.folder, env: site.env });
    await watching.clock.advanceUntil('the start', () =>
      watching.stderr().includes('In sync with the site file'),
    );
    // `watch` retries a rejected write, so the standby unit rejects each one until the active unit has been checked.
    standby.before(({ method, path: requestPath }) => {
      if (`${method} ${requestPath}` !== 'POST /mgmt/tm/net/route') return;
      standby.fail({ method: 'POST', path: 'net/route', answer: 'role' });
    });
    put(site, [NODE_1, NODE_2, JOINED]);
    await watching.clock.advanceUntil('the refusal', () =>
      watching.stderr().includes('Failed to reconcile the routes of bigip-2'),
    );
    expect(listRoutes(active)).toHaveLength(2);
    standby.before(null);
    await watching.clock.advanceUntil('the route', () => listRoutes(active).length === 3);
    // It keeps the others.
    put(site, [NODE_1, NODE_2, JOINED, UNREACHABLE_NODE]);
    const unreachableLog =
      'Failed to reconcile some of the routes of bigip-1 reason="bigip-1 has no self IP in the network of';
    await watching.clock.advanceUntil('the one that is far', () =>
      watching.stderr().includes(unreachableLog),
    );
    watching.sendSignal('SIGTERM');
    await watching.result;
    expect(tooEarly).toEqual([]);
  });

  it('leaves it to ConfigSync to copy routes in /Common to the HA peer', async () => {
    const pair = [
      await device({ hostname: 'a.example.com', peer: 'b.example.com' }),
      await device({
        hostname: 'b.example.com',
        peer: 'a.example.com',
        underlay: '10.1.10.246/24',
      }),
    ];
    expect(await createSite(pair, [', partition: Common']).run(['apply', '--yes'])).toEndWith(1, {
      stdout: ['tmsh run cm config-sync to-group /Common/dg1', 'all other pending changes'],
    });
    expect(pair.map(listRoutes)).toEqual([BOTH_ROUTES, []]);
  });

  it('adopts manually created routes on an HA pair', async () => {
    const [a, b] = ['a.example.com', 'b.example.com'];
    const pair = [
      await device({ hostname: a, peer: b }),
      await device({ hostname: b, peer: a, underlay: '10.1.10.246/24' }),
    ];
    for (const unit of pair) {
      for (const { number, subnet } of DEFAULT_TEST_NODES) {
        const [name, gw] = [`worker-${number}`, `10.1.10.${number}`];
        unit.put('net/route', { name, network: `${subnet}/24`, gw, partition: 'Common' });
      }
    }
    const site = createSite(pair);
    const diff = await site.run(['diff', '--only', 'bigip']);
    expect(diff).toEndWith(0, {
      stdout: [
        'bigip-1, bigip-2: The existing route to 10.244.23.0/24 (/Common/worker-151) was created by another user',
        'apply --adopt',
      ],
    });
    expect(await site.run(['apply', '--adopt', '--yes'])).toEndWith(0);
    for (const unit of pair) {
      expect(listRoutes(unit)).toEqual(
        BOTH_ROUTES.map((line) => line.replace('Common', 'LOCAL_ONLY')),
      );
    }
    expect(await site.run(['diff'])).toEndWith(0, { stderr: '' });
  });

  it('moves routes out of /Common on an HA pair with auto-sync, without interrupting traffic', async () => {
    const [a, b] = ['a.example.com', 'b.example.com'];
    const pair = [
      await device({ hostname: a, peer: b }),
      await device({ hostname: b, peer: a, underlay: '10.1.10.246/24' }),
    ] as const;
    pair[0].syncTo(pair[1]);
    pair[1].syncTo(pair[0]);
    for (const { number, subnet } of DEFAULT_TEST_NODES) {
      const route = { name: `flannel-site-a-${subnet}-24`, network: `${subnet}/24` };
      const description = 'flannel-bigip site-a';
      for (const unit of pair) {
        unit.put('net/route', { ...route, description, gw: `10.1.10.${number}` });
      }
    }
    const faults = new Set<string>();
    const recordRouteCoverage = () => {
      for (const unit of pair) {
        const networks = unit.list('net/route').map(({ network }) => String(network));
        if (new Set(networks).size < networks.length) faults.add('two routes of one network');
        // Both halves of it will do.
        const isReached = ({ subnet }: (typeof DEFAULT_TEST_NODES)[number]) =>
          networks.filter((text) => text.startsWith(subnet.replace(/0$/, ''))).length >=
          (networks.includes(`${subnet}/24`) ? 1 : 2);
        if (!DEFAULT_TEST_NODES.every(isReached)) faults.add(`only ${networks} on ${unit.url}`);
      }
    };
    for (const unit of pair) unit.before(recordRouteCoverage);
    const site = createSite(pair);
    expect(await site.run(['apply', '--yes'])).toEndWith(0, { stderr: '' });
    expect([...faults]).toEqual([]);
    const local = BOTH_ROUTES.map((route) => route.replace('Common', 'LOCAL_ONLY'));
    expect(pair.map(listRoutes)).toEqual([local, local]);
    expect(await site.run(['diff'])).toEndWith(0);
  });

  it('is warned about settings of CIS and SNAT that conflict with routes', async () => {
    const bigip = await device();
    const common = { partition: 'Common' };
    for (const [name, network] of [
      ['k8s-node-1-10.1.10.151', '10.244.3.0/24'],
      ['k8s-node-2-10.1.10.151', '10.244.23.0/24'],
    ]) {
      bigip.put('net/route', { ...common, name, network, gw: '10.1.10.151' });
    }
    bigip.put('ltm/snatpool', { ...common, name: 'old', members: ['/Common/10.244.100.50'] });
    const sourceAddressTranslation = { type: 'snat', pool: '/Common/old' };
    bigip.put('ltm/virtual', { ...common, name: 'web', sourceAddressTranslation });
    const { stdout } = await createSite([bigip]).run(['diff', '--only', 'bigip-1', '-o', 'json']);
    expect(JSON.parse(stdout).problems).toMatchObject([
      {
        rule: 'cis-routes',
        severity: 'warning',
        message: expect.stringContaining('(/Common/k8s-node-1-10.1.10.151 to 10.244.3.0/24)'),
      },
      { rule: 'snat-from-pods', severity: 'error', object: '/Common/old' },
      { rule: 'network-taken', severity: 'warning', object: '/Common/k8s-node-2-10.1.10.151' },
    ]);
  });

  it('keeps the objects of its old tunnel until apply --prune', async () => {
    const bigip = await device();
    configureVxlanManually(bigip, { arp: { '10.244.23.7': NODE_1.mac } });
    const site = createSite([bigip]);
    expect(await site.run(['apply', '--yes'])).toEndWith(0, { stdout: ['/Common/fl-tunnel'] });
    expect(bigip.list('net/arp')).toHaveLength(1);
    await site.run(['apply', '--prune', '--yes']);
    const remainingCounts = ['net/arp', 'net/self', 'net/route'].map(
      (collection) => bigip.list(collection).length,
    );
    expect(remainingCounts).toEqual([0, 1, 2]);
    expect(bigip.list('net/tunnels/tunnel').map(({ name }) => name)).not.toContain('fl-tunnel');
  });

  it.each([
    ['does not reach pods', false, null, 'fail'],
    ['gets replies from an address other than the pod IP', '10.1.10.151', null, 'fail'],
    ['does not allow its user to ping', true, 'role', 'skip'],
  ] as const)('does not pass the ping check if it %s', async (_what, from, fault, status) => {
    const bigip = await device({ isAnswering: () => from });
    const site = createSite([bigip]);
    await site.run(['apply', '--yes']);
    if (fault) bigip.fail({ path: 'util/ping', answer: fault, times: 9 });
    const result = await site.run(['doctor', '--only', 'bigip-1', '-o', 'json']);
    const { checks } = JSON.parse(result.stdout) as { checks: { id: string; status: string }[] };
    expect(checks.find(({ id }) => id === 'bigip-to-pods')).toMatchObject({ status });
    expect(result).toEndWith(status === 'fail' ? 2 : 0);
  });

  it('reports a missing ping permission, not a REST failure', async () => {
    const bigip = await device();
    bigip.fail({ path: 'util/ping', answer: 'role', times: 9 });
    expect(await createSite([bigip]).run(['doctor', 'ping', '10.244.23.5'])).toEndWith(1, {
      stderr:
        'error: bigip-1 could not send a ping: the BIG-IP account does not have permission to run ping. Try a BIG-IP account with the Resource Administrator or Administrator role, or run this command on a node.\n',
    });
  });

  it('reports how many pings --timeout left out', async () => {
    const nodes = Array.from({ length: 70 }, (_, i) => {
      const mac = `5a:7d:2e:91:00:${(i + 16).toString(16)}`;
      return { number: i + 100, subnet: `10.244.${i + 20}.0`, mac };
    });
    const bigip = await device();
    bigip.before(({ path: requestPath }) =>
      requestPath.endsWith('util/ping') ? pause(100) : undefined,
    );
    const site = createSite([bigip]);
    put(site, nodes);
    const args = ['doctor', '--only', 'bigip-1', '--timeout', '1s', '-o', 'json'];
    const { checks } = JSON.parse((await site.run(args)).stdout) as { checks: object[] };
    expect(checks).toContainEqual(
      expect.objectContaining({
        id: 'bigip-to-pods',
        status: 'skip',
        message: expect.stringMatching(/: --timeout expired before \d+ of 70 pings were sent$/),
      }),
    );
  });

  it('pings from its route domain', async () => {
    const pinged: string[] = [];
    const recordPing = (address: string) => pinged.push(address) > 0;
    const site = createSite([await device({ isAnswering: recordPing })], [', routeDomain: 1']);
    await site.run(['doctor', '--only', 'bigip-1']);
    expect(pinged).toEqual(['10.244.23.0%1', '10.244.61.0%1']);
  });

  it('in a dual-stack network gets an IPv6 route for each node, and keeps the others', async () => {
    const bigip = await device();
    const site = createSite([bigip]);
    await site.run(['apply', '--yes']);
    const ipv6SelfIp = { name: 'six', partition: 'Common', vlan: '/Common/internal' };
    bigip.put('net/self', { ...ipv6SelfIp, address: 'fd00:10:1::245/64' });
    const network = '"Network":"10.244.0.0/16","EnableIPv6":true,"IPv6Network":"fd00:10:244::/56"';
    const leases = DEFAULT_TEST_NODES.map(({ subnet, mac, number }, i) => {
      const VtepMAC = JSON.stringify({ VtepMAC: mac });
      const value = `{"PublicIP":"10.1.10.${number}","PublicIPv6":"fd00:10:1::${number}","BackendType":"vxlan","BackendData":${VtepMAC},"BackendV6Data":${VtepMAC}}`;
      return [`subnets/${subnet}-24&fd00:10:244:${i + 1}::-64`, value];
    });
    const config = `{${network},"Backend":{"Type":"vxlan"}}`;
    const store = storeWith({ config }, Object.fromEntries(leases));
    writeFileSync(path.join(site.folder, 'store.json'), store);
    const text = siteText([bigip])
      .replace('{ Network: 10.244.0.0/16, Backend: { Type: vxlan } }', config)
      .replace('    publicIP: 10.1.10.245\n', '$&    publicIPv6: "fd00:10:1::245"\n');
    writeFileSync(path.join(site.folder, 'flannel-bigip.yaml'), text);
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect(listRoutes(bigip)).toEqual([
      ...BOTH_ROUTES,
      '/Common/flannel-site-a-fd00-10-244-1---64 fd00:10:1::151',
      '/Common/flannel-site-a-fd00-10-244-2---64 fd00:10:1::152',
    ]);
    expect(await site.run(['diff'])).toEndWith(0);
  });

  it('is advised by init, doctor and diff to protect its routes from Declarative Onboarding with a folder', async () => {
    const bigip = await device({ hasOnboarding: true });
    const site = createSite([bigip]);
    const trust = ['--bigip', `${bigip.url},fingerprint=${bigip.fingerprint},mode=vxlan`];
    const init = ['init', '--yes', '-f', 'new.yaml', '--endpoints', 'file:store.json', ...trust];
    expect(await site.run(init)).toEndWith(0, { stderr: ['Declarative Onboarding is installed'] });
    await site.run(['apply', '--yes']);
    const warning =
      'Declarative Onboarding is installed on bigip-1. Every declaration that is posted to it deletes the';
    for (const command of ['doctor', 'diff']) {
      const { stdout } = await site.run([command, '--only', 'bigip']);
      expect(stdout.replace(/\s+/g, ' ')).toContain(warning);
      expect(stdout.replace(/\s+/g, ' ')).toContain(
        'Set partition: flannel under management for bigip-1 in the site file.',
      );
    }
    bigip.put('auth/partition', { name: 'flannel' });
    const moved = createSite([bigip], [', partition: flannel']);
    const result = await moved.run(['apply', '--yes']);
    expect(result).toEndWith(0, { stdout: ['move 2 static routes from /Common to /flannel'] });
    expect(result.stdout).not.toContain('Onboarding');
  });

  it.each([
    { role: 'resource-admin', management: '', statuses: ['skip', 'pass'] },
    { role: 'resource-admin', management: ', partition: flannel', statuses: ['pass'] },
    { role: 'administrator', management: '', statuses: ['pass'] },
  ] as const)(
    'reports Declarative Onboarding as not checked only if it is undetectable and matters: $role $management',
    async ({ role, management, statuses }) => {
      const bigip = await device({ role });
      bigip.put('auth/partition', { name: 'flannel' });
      const site = createSite([bigip], [management]);
      await site.run(['apply', '--yes']);

      const { stdout } = await site.run(['doctor', '--only', 'bigip', '-o', 'json']);
      const { checks } = JSON.parse(stdout) as { checks: { id: string; status: string }[] };
      const routeChecks = checks.filter(({ id }) => id === 'bigip-routes');
      expect(routeChecks.map(({ status }) => status)).toEqual(statuses);
      expect(stdout.includes('Declarative Onboarding was not checked')).toBe(statuses.length > 1);
    },
  );

  it('still runs the other checks if the ping request fails', async () => {
    const bigip = await device();
    const site = createSite([bigip]);
    bigip.fail({ path: 'util/ping', answer: '500-mcpd', times: 9 });
    const result = await site.run(['doctor', '--only', 'bigip-1', '-o', 'json']);
    const { checks } = JSON.parse(result.stdout) as { checks: { id: string; status: string }[] };
    expect(checks.filter(({ status }) => status === 'fail')).toMatchObject([
      { id: 'bigip-routes' },
    ]);
    expect(result).toEndWith(2);
  });

  it('gets tmsh commands and their rollback if it has no management URL', async () => {
    const text = siteText([{ url: '', ca: '' } as BigIpSimulator]).replace(
      /^ {4}management.*\n/m,
      '',
    );
    const site = new BigIpSite([], { 'flannel-bigip.yaml': text });
    const create = (subnet: string, node: number) =>
      `create net route flannel-site-a-${subnet}-24 network ${subnet}/24 gw 10.1.10.${node} description "flannel-bigip site-a"`;
    const result = await site.run(['diff', '--tmsh']);
    expect(result.stdout.split('\n')).toEqual([
      '# bigip-1, assuming that nothing is set up there yet, without a peer',
      create('10.244.23.0', 151),
      create('10.244.61.0', 152),
      'save sys config',
      '# To roll back, run:',
      '# delete net route flannel-site-a-10.244.61.0-24',
      '# delete net route flannel-site-a-10.244.23.0-24',
      '# save sys config',
      '',
    ]);
    expect(result).toEndWith(2);
    await site.run(['backup', 'backup.json']);
    const endpoints = ['--endpoints', 'file:backup.json'];
    expect(await site.run(['diff', '--tmsh', ...endpoints])).toEndWith(result.code, {
      stdout: result.stdout,
    });
    const input = `net route flannel-site-a-10.244.23.0-24 {
    description "flannel-bigip site-a"
    gw 10.1.10.151
    network 10.244.23.0/24
}
`;
    const rest = await site.run(['diff', '--tmsh'], { input });
    expect(rest.stdout).not.toContain('create net route flannel-site-a-10.244.23.0-24');
  });
});
