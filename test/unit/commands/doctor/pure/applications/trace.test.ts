import { describe, expect, it } from 'vitest';
import { formatTrace } from '../../../../../../src/commands/doctor/output/trace.ts';
import { traceToJson } from '../../../../../../src/commands/doctor/output/trace-json.ts';
import type { Diagnosis } from '../../../../../../src/commands/doctor/pure/diagnose.ts';
import { listPoolRows } from '../../../../../../src/commands/doctor/pure/report/pool-table.ts';
import { planProbes } from '../../../../../../src/commands/doctor/pure/trace/probe/probe-plan.ts';
import { evaluateProbe } from '../../../../../../src/commands/doctor/pure/trace/probe/probe-result.ts';
import { addProbeResults } from '../../../../../../src/commands/doctor/pure/trace/probe/probed-trace.ts';
import { traceApplication } from '../../../../../../src/commands/doctor/pure/trace/trace.ts';
import type { DeviceState } from '../../../../../../src/core/model/bigip/device-state.ts';
import type { PoolMember } from '../../../../../../src/core/model/bigip/objects.ts';
import { CliError, formatErrorWithFix } from '../../../../../../src/core/model/errors.ts';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import { detectStyle } from '../../../../../../src/io/output/terminal/style.ts';
import { UNCONFIGURED_DEVICE } from '../../../../core/plan/bigip/states.ts';
import {
  buildClusterSite,
  type ClusterParts,
  diagnoseCluster,
  flannelNode,
  pod,
  ROUTED_BIGIP,
  routeTo,
} from '../node-cluster.ts';
import { failed, read } from '../observations.ts';

const NODES = [1, 2, 3];
const WEB = '/k8s/Shared/web_pool';
const API = '/k8s/Shared/api_pool';
const WEB_IPS = ['10.244.1.5', '10.244.2.5'];
const API_IPS = ['10.244.3.6'];

const CIS = {
  name: 'cis',
  version: null,
  tunnel: null,
  agent: null,
  makesRoutes: false,
  partition: 'k8s',
  bigipHost: UNCONFIGURED_DEVICE.hostname,
};

const membersOf = (pool: string, ips: readonly string[], parts: Partial<PoolMember> = {}) =>
  ips.map((address): PoolMember => ({ pool, address, port: 8080, monitored: 'up', ...parts }));

const virtualServer = (name: string, destination: string, pool: string | null, parts = {}) => ({
  path: `/k8s/Shared/${name}`,
  trafficGroup: '/Common/traffic-group-1',
  rules: [],
  destination,
  pool,
  ...parts,
});

const WEB_SERVER = virtualServer('web_vs', '10.2.1.5:443', WEB);
const API_SERVER = virtualServer('api_vs', '10.2.1.6:443', API);

const DEVICE: DeviceState = {
  ...UNCONFIGURED_DEVICE,
  routes: NODES.map((node) => routeTo(node)),
  members: [...membersOf(WEB, WEB_IPS), ...membersOf(API, API_IPS)],
  automap: [WEB_SERVER, API_SERVER],
};

/** Cuts off node-3, on which only shop/api runs. */
const WITHOUT_ROUTE_TO_API: Partial<DeviceState> = {
  routes: [routeTo(1), routeTo(2)],
  members: [...membersOf(WEB, WEB_IPS), ...membersOf(API, API_IPS, { monitored: 'down' })],
};

interface ShopParts extends Partial<ClusterParts> {
  /** The ready pods of each Service in the namespace shop. The Service NAME has the pool NAME_pool. */
  readonly podIPs?: Readonly<Record<string, readonly string[]>>;
}

function diagnoseShop({ podIPs, device, observed, ...parts }: ShopParts = {}): Diagnosis {
  const entries = Object.entries({ web: WEB_IPS, api: API_IPS, db: ['10.244.1.9'], ...podIPs });
  return diagnoseCluster({
    nodes: NODES.map((node) => flannelNode(node)),
    pods: [pod(1, '10.244.1.5')],
    device: { ...DEVICE, ...device },
    observed: {
      serviceSlices: createReading(
        entries.map(([name, ready]) => ({
          service: `shop/${name}`,
          ports: [''],
          targetPorts: [8080],
          ready,
          notReady: [],
        })),
      ),
      services: createReading(
        entries.map(([name]) => ({
          name: `shop/${name}`,
          ports: [{ name: '', protocol: 'TCP', port: 80, targetPort: 8080 }],
          labelledPool: `/k8s/Shared/${name}_pool`,
        })),
      ),
      ...observed,
    },
    ...parts,
  });
}

const trace = (target: string, device: Partial<DeviceState> = {}) =>
  traceApplication(diagnoseShop({ device }), target);

function render(target: string, diagnosis: Diagnosis): string {
  const style = detectStyle({}, { LANG: 'C.UTF-8' });
  return formatTrace(traceApplication(diagnosis, target), diagnosis, style);
}

function catchError(action: () => unknown) {
  try {
    action();
  } catch (error) {
    if (error instanceof CliError) return { exit: error.exit, text: formatErrorWithFix(error) };
    throw error;
  }
  throw new Error('No error was thrown');
}

describe('the target of doctor trace', () => {
  const listPools = (target: string, device?: Partial<DeviceState>) =>
    trace(target, device).pools.map(({ application }) => application.pool.path);

  it.each([
    'shop/web',
    WEB,
    'web_pool',
    '/k8s/Shared/web_vs',
    'web_vs',
    '10.2.1.5',
    '10.2.1.5:443',
    '10.2.1.5%0:443',
  ])('may be %s', (target) => {
    expect(listPools(target)).toEqual([WEB]);
  });

  it.each([
    ['10.2.1.5%2:443', ['10.2.1.5', '10.2.1.5%2', '10.2.1.5:443', '10.2.1.5%2:443']],
    ['fd00::5%2.443', ['fd00::5', 'FD00:0::5%2', 'fd00::5.443', '[fd00::5]:443', 'fd00::5%2.443']],
    ['10.2.1.5:0', ['10.2.1.5:8443']],
  ])('finds the destination %s as %j', (destination, targets) => {
    const automap = [{ ...WEB_SERVER, destination }];
    for (const target of targets) expect(listPools(target, { automap })).toEqual([WEB]);
  });

  it('is not made ambiguous by a redirect, or by another port for the same pool', () => {
    const redirect = virtualServer('redirect', '10.2.1.5:80', null);
    const automap = [WEB_SERVER, redirect, virtualServer('alt', '10.2.1.5:8443', WEB)];
    expect(trace('10.2.1.5', { automap }).subject.names).toEqual([
      '/k8s/Shared/web_vs',
      '/k8s/Shared/alt',
    ]);
  });

  it('is ambiguous if an address leads to different pools', () => {
    const automap = [WEB_SERVER, { ...API_SERVER, destination: '10.2.1.5%2:443' }];
    expect(catchError(() => trace('10.2.1.5:443', { automap }))).toEqual({
      exit: 64,
      text: '"10.2.1.5:443" is ambiguous. It matches virtual server /k8s/Shared/web_vs (10.2.1.5:443), virtual server /k8s/Shared/api_vs (10.2.1.5%2:443). Pass one of the full paths.',
    });
    expect(listPools('10.2.1.5%0:443', { automap })).toEqual([WEB]);
  });

  it('is ambiguous if two partitions have a pool of that name', () => {
    const members = [...DEVICE.members, ...membersOf('/Common/web_pool', ['192.0.2.7'])];
    expect(catchError(() => trace('web_pool', { members }))).toMatchObject({
      exit: 64,
      text: expect.stringContaining(`pool /Common/web_pool, pool ${WEB}`),
    });
  });

  it.each([
    ['shop/wbe', 'shop/web'],
    ['web', 'shop/web'],
    ['prod/web', 'shop/web'],
    ['web_pol', WEB],
    ['10.2.1.5:80', '10.2.1.5:443'],
    ['10.244.1.5', WEB],
  ])('%s is unknown, and resembles %s', (target, match) => {
    expect(catchError(() => trace(target))).toMatchObject({
      exit: 2,
      text: expect.stringContaining(`matches "${target}". Similar targets: ${match}`),
    });
  });

  it('is not called unknown if the BIG-IP was not read', () => {
    const bigips = new Map([['bigip-1', failed('Connection refused.')]]);
    const diagnosis = diagnoseShop({ observed: { bigips } });
    expect(catchError(() => traceApplication(diagnosis, 'shop/web'))).toEqual({
      exit: 2,
      text: expect.stringContaining('without the pools of a BIG-IP. bigip-1: Connection refused.'),
    });
  });
});

describe('the verdict of doctor trace', () => {
  it('concerns one application, and agrees with the table of pools', () => {
    const diagnosis = diagnoseShop({ device: WITHOUT_ROUTE_TO_API });
    expect(listPoolRows(diagnosis).map(({ state }) => state)).toEqual(['lost', 'ok']);
    expect(traceApplication(diagnosis, 'shop/api').ok).toBe(false);
    expect(traceApplication(diagnosis, 'shop/web')).toMatchObject({ ok: true, causes: [] });
  });

  it('fails if one member is cut off, although another serves', () => {
    const routes = [routeTo(1), routeTo(3)];
    const members = membersOf(WEB, WEB_IPS, { monitored: null });
    expect(trace('shop/web', { routes, members })).toMatchObject({
      ok: false,
      message: 'Service shop/web loses some requests. No correct route to node-2.',
    });
  });

  it('fails, but claims no lost request, if the member that is cut off is marked down', () => {
    const members = WEB_IPS.flatMap((ip) =>
      membersOf(WEB, [ip], { monitored: ip.startsWith('10.244.2.') ? 'down' : 'up' }),
    );
    expect(trace('shop/web', { routes: [routeTo(1), routeTo(3)], members })).toMatchObject({
      ok: false,
      message: 'Service shop/web has lost 1 of 2 members. No correct route to node-2.',
    });
  });

  it('passes with a warning if one monitor is down on a proven path', () => {
    const members = [...DEVICE.members, ...membersOf(WEB, ['10.244.1.6'], { monitored: 'down' })];
    const podIPs = { web: [...WEB_IPS, '10.244.1.6'] };
    expect(traceApplication(diagnoseShop({ podIPs, device: { members } }), WEB)).toMatchObject({
      ok: true,
      causes: [{ id: 'bigip-pools', status: 'warn' }],
    });
  });

  it.each([
    ['is disabled', { automap: [{ ...WEB_SERVER, isDisabled: true as const }] }],
    ['has no virtual server', { automap: [API_SERVER] }],
    ['members are disabled', { members: membersOf(WEB, WEB_IPS, { isDisabled: true }) }],
  ])('fails with "%s", although doctor finds no loss', (text, device) => {
    expect(diagnoseShop({ device }).verdict.traffic).not.toBe('lost');
    expect(trace('shop/web', device)).toMatchObject({
      ok: false,
      message: expect.stringContaining(text),
    });
  });

  it('fails for a disabled virtual server, but not for its Service if another one is enabled', () => {
    const automap = [WEB_SERVER, virtualServer('old', '10.2.1.9:443', WEB, { isDisabled: true })];
    expect(trace('old', { automap }).ok).toBe(false);
    expect(trace('shop/web', { automap }).ok).toBe(true);
  });

  it('names a Service that has no pool', () => {
    expect(trace('shop/db')).toMatchObject({
      ok: false,
      message: expect.stringContaining('Service shop/db has no pool on bigip-1.'),
    });
  });

  it('suggests tracing the virtual server if a pool may have the host ports of a Service', () => {
    const pool = '/Common/ingress';
    const device = {
      members: membersOf(pool, ['10.1.10.1'], { port: 8443 }),
      automap: [virtualServer('ingress_vs', '10.2.1.7:443', pool)],
    };
    const { message } = trace('shop/db', device);
    expect(message).toContain('No pool could be matched to Service shop/db on bigip-1.');
    expect(message).toContain('to doctor trace, such as /k8s/Shared/ingress_vs.');
    expect(trace('/k8s/Shared/ingress_vs', device).ok).toBe(true);
  });

  it("does not take the API server's pool for the host ports of a Service", () => {
    const members = membersOf('/Common/apiserver', ['10.1.10.1'], { port: 6443 });
    expect(trace('shop/db', { members }).message).toContain('Service shop/db has no pool');
  });

  it("names a Service's empty pool outside the partition of CIS", () => {
    expect(trace('shop/db', { emptyPools: ['/k8s/Shared/db_pool'] })).toMatchObject({
      ok: false,
      message: 'Service shop/db loses all requests. The pool is empty, but 1 pod is ready.',
    });
  });

  it("says that a pool is not this cluster's, and gives no advice on it", () => {
    const members = [...DEVICE.members, ...membersOf('/Common/vms', ['192.0.2.7'])];
    const automap = [virtualServer('vms_vs', '10.2.1.7:80', '/Common/vms')];
    for (const target of ['vms', '10.2.1.7']) {
      expect(trace(target, { members, automap })).toMatchObject({
        ok: false,
        message: 'Pool /Common/vms does not belong to this cluster.',
        causes: [],
      });
    }
  });
});

describe('the causes that doctor trace shows', () => {
  it("leave out another application's failure", () => {
    const device = { ...WITHOUT_ROUTE_TO_API, emptyPools: ['/k8s/Shared/db_pool'] };
    const diagnosis = diagnoseShop({ device, cisDeployments: createReading([CIS]) });
    expect(traceApplication(diagnosis, 'shop/api').causes).toMatchObject([{ id: 'bigip-routes' }]);
    expect(traceApplication(diagnosis, 'shop/db').causes).toMatchObject([
      { id: 'bigip-pools', message: expect.stringContaining('has no member') },
    ]);
  });

  it('include a failure whose message has no room to name the pool', () => {
    const names = ['a', 'b', 'c', 'd'];
    const diagnosis = diagnoseShop({
      cisDeployments: createReading([CIS]),
      podIPs: Object.fromEntries(names.map((name, index) => [name, [`10.244.1.${20 + index}`]])),
      device: { emptyPools: names.map((name) => `/k8s/Shared/${name}_pool`) },
    });
    expect(traceApplication(diagnosis, 'shop/d').causes).toMatchObject([{ id: 'bigip-pools' }]);
  });
});

describe('doctor trace on an HA pair', () => {
  function tracePair(active: Partial<DeviceState> | null, standby: Partial<DeviceState>) {
    const unit = (failoverState: string, parts: Partial<DeviceState>) =>
      read({ device: { ...DEVICE, failoverState, ...parts }, unsaved: null });
    const site = buildClusterSite({
      bigips: [ROUTED_BIGIP, { ...ROUTED_BIGIP, name: 'bigip-2', publicIP: '10.1.10.246' }],
    });
    const bigips = new Map([
      ['bigip-1', unit('standby', standby)],
      ['bigip-2', active ? unit('active', active) : failed('Connection refused.')],
    ]);
    return traceApplication(diagnoseShop({ site, observed: { bigips } }), 'shop/api');
  }

  it('passes with a broken standby, and mentions it', () => {
    expect(tracePair({}, WITHOUT_ROUTE_TO_API)).toMatchObject({
      ok: true,
      notes: [
        'After a failover to bigip-1, the application loses all requests. No correct route to node-3.',
      ],
    });
  });

  it('fails with a broken active unit', () => {
    expect(tracePair(WITHOUT_ROUTE_TO_API, {})).toMatchObject({
      ok: false,
      causes: [{ subjects: ['bigip-2'] }],
    });
  });

  it('fails if only the standby was read', () => {
    expect(tracePair(null, {})).toMatchObject({
      ok: false,
      message: expect.stringContaining("Today's traffic was not checked."),
      notes: ['Not read: bigip-2: Connection refused.'],
    });
  });
});

describe('the output of doctor trace', () => {
  it('follows a healthy application hop by hop', () => {
    expect(render('shop/web', diagnoseShop())).toMatchInlineSnapshot(`
      "Cluster: there
      BIG-IP:  bigip-1 (active)

      shop/web on bigip-1
        ✓ Virtual server  /k8s/Shared/web_vs (10.2.1.5:443)
        – TLS             Not checked: the profiles and the certificate
        ✓ SNAT            Automap
        ✓ Pool            /k8s/Shared/web_pool, 2/2 serving
        ✓ Member          10.244.1.5:8080 (up)
                          path verified via /Common/flannel-site-a-10.244.1.0-24 → node node-1 → pod shop/web-1 ready
        ✓ Member          10.244.2.5:8080 (up)
                          path verified via /Common/flannel-site-a-10.244.2.0-24 → node node-2 → pod ready
        ✓ Service         shop/web, 2/2 pods ready

      No client request was sent.
      Service shop/web has 2 serving members and no broken hop."
    `);
  });

  it('shows the broken hop with its fix', () => {
    expect(
      render('shop/api', diagnoseShop({ device: WITHOUT_ROUTE_TO_API })),
    ).toMatchInlineSnapshot(`
      "Cluster: there
      BIG-IP:  bigip-1 (active)

      shop/api on bigip-1
        ✓ Virtual server  /k8s/Shared/api_vs (10.2.1.6:443)
        – TLS             Not checked: the profiles and the certificate
        ✓ SNAT            Automap
        ✗ Pool            /k8s/Shared/api_pool, 0/1 serving. No correct route to node-3
        ✗ Member          10.244.3.6:8080 (down). No path to the node
                          path down → node node-3 → pod ready
        ✓ Service         shop/api, 1/1 pods ready

      Failed check: bigip-routes
        bigip-1 cannot reach the pods on node-3 (10.244.3.0/24), because it is missing a route to 10.244.3.0/24.
        expected: network 10.244.3.0/24, gateway 10.1.10.3, description flannel-bigip site-a

        To fix it, run:
          flannel-bigip apply
        Impact of the fix: No traffic is interrupted.
        Then run doctor again to check for remaining problems.

      No client request was sent.
      Service shop/api loses all requests. No correct route to node-3."
    `);
  });

  it('marks no other hop as broken if a probe fails', () => {
    const unusedMember = {
      pool: '/k8s/Shared/old_pool',
      address: '10.244.1.5',
      port: 8080,
      monitored: 'up',
    } as const;
    const diagnosis = diagnoseShop({
      device: { members: [...(DEVICE.members ?? []), unusedMember] },
    });
    const plainTrace = traceApplication(diagnosis, 'shop/web');
    const results = planProbes(plainTrace).map((probe) =>
      evaluateProbe(probe, [{ outcome: 'not-connected', milliseconds: 1 }]),
    );

    const text = formatTrace(
      addProbeResults(plainTrace, results),
      diagnosis,
      detectStyle({}, { LANG: 'C.UTF-8' }),
    );
    expect(text).toMatch(/! Virtual server +None is known/);
    expect(text.match(/✗ \w+/g)).toEqual(['✗ Connection']);
  });

  it('stays short for 200 members', () => {
    const ips = Array.from({ length: 200 }, (_, n) => `10.244.${1 + (n % 3)}.${10 + n}`);
    const members = ips.flatMap((ip) =>
      membersOf(WEB, [ip], { monitored: ip.startsWith('10.244.3.') ? 'down' : 'up' }),
    );
    const device = { ...WITHOUT_ROUTE_TO_API, members };
    const text = render('shop/web', diagnoseShop({ podIPs: { web: ips }, device }));
    expect(text).toContain('65 more with the same problem on node-3');
    expect(text).toContain('134 members on node-1, node-2 (up: 134)');
    expect(text.split('\n').length).toBeLessThan(30);
  });

  it('marks the SNAT hop if replies do not return', () => {
    const members = membersOf(WEB, WEB_IPS);
    const device = { members, automap: [], otherVirtuals: [{ ...WEB_SERVER, snatPool: null }] };
    const results = { answers: {}, drops: null, failure: null, oneWayMembers: members };
    const text = render(
      'shop/web',
      diagnoseShop({ device, pings: new Map([['bigip-1', results]]) }),
    );
    expect(text).toMatch(/✗ SNAT +None/);
    expect(text).toContain('Enable SNAT automap');
  });

  it('escapes control characters in names', () => {
    const pool = '/k8s/web\u001b[2J\nFAKE';
    const automap = [virtualServer('vs\u001b[2J\nFAKE', '10.2.1.5:443', pool)];
    const device = { members: membersOf(pool, WEB_IPS, { isDisabled: true }), automap };
    const text = render(pool, diagnoseShop({ device }));
    expect(text).toContain('vs\\u001b[2J\\u000aFAKE');
    expect(text).not.toContain('\u001b');
    expect(text).not.toContain('\nFAKE');
  });

  it('has every member in JSON', () => {
    const diagnosis = diagnoseShop();
    expect(traceToJson(traceApplication(diagnosis, 'web_vs'), diagnosis)).toMatchObject({
      target: { kind: 'virtual-server', names: ['/k8s/Shared/web_vs'] },
      ok: true,
      pools: [
        {
          pool: WEB,
          service: 'shop/web',
          virtualServers: [{ destination: '10.2.1.5:443', enabled: true, snat: 'automap' }],
          members: [
            {
              address: '10.244.1.5',
              serving: true,
              path: { state: 'verified', via: expect.arrayContaining([routeTo(1).path]) },
              node: { name: 'node-1', ready: true },
              pod: { name: 'shop/web-1', ready: true },
            },
            { address: '10.244.2.5' },
          ],
        },
      ],
      checks: [],
    });
  });
});
