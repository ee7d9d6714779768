import { describe, expect, it } from 'vitest';
import { isHealthy } from '../../../../../../src/commands/doctor/pure/check.ts';
import { traceApplication } from '../../../../../../src/commands/doctor/pure/trace/trace.ts';
import { publishPoolMetrics } from '../../../../../../src/commands/watch/pools/pool-metrics.ts';
import { summarizePools } from '../../../../../../src/commands/watch/pools/pool-status.ts';
import {
  createWatchMetrics,
  renderMetrics,
} from '../../../../../../src/commands/watch/status/metrics.ts';
import { RiskMetrics } from '../../../../../../src/commands/watch/status/risk-metrics.ts';
import type { Monitor } from '../../../../../../src/core/model/bigip/objects.ts';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import { getObservedDevice } from '../../../../../../src/core/model/state.ts';
import { parseMonitorRule } from '../../../../../../src/providers/bigip/ltm/monitors.ts';
import { diagnose } from '../../../../../support/diagnosis.ts';
import {
  type ApplicationParts,
  CIS_ROUTES,
  diagnoseApplications,
  members,
  NODES,
  observeApplications,
  service,
  WEB_PODS,
  WEB_POOL,
} from '../application-site.ts';
import { buildClusterSite, flannelNode, ROUTED_BIGIP } from '../node-cluster.ts';
import { read } from '../observations.ts';

const DEFAULT_ROUTE = {
  path: '/Common/default',
  network: '0.0.0.0/0',
  gateway: '10.1.10.1',
  description: null,
};
const MONITORS: readonly Monitor[] = [
  { path: '/inband', type: 'inband' },
  { path: '/udp', type: 'udp' },
  { path: '/database', type: 'http', address: '192.0.2.9', port: 8080 },
];
const API_PODS = ['10.244.13.3', '10.244.13.4'];
const API_POOL = '/k8s/Shared/api_8080_shop';
const SERVICES = [service('web', WEB_PODS), service('api', API_PODS)];
const BOTH_READINGS = /Either the router forwards .*, or the routes to the pods are missing/;

/** Every pod is behind the default route, and the account may not ping. */
function buildRoutedSite(
  monitor: string,
  { device, ...parts }: ApplicationParts = {},
): ApplicationParts {
  return {
    services: SERVICES,
    cis: { makesRoutes: false },
    pings: { failure: 'denied' },
    ...parts,
    device: {
      routes: [DEFAULT_ROUTE],
      members: members(WEB_PODS, 'up'),
      monitors: MONITORS,
      monitorRules: [{ pool: WEB_POOL, ...parseMonitorRule({ monitor }) }],
      ...device,
    },
  };
}

/** Lists the series of `watch` that raise a critical alert, after two reads of the pools. */
async function listPagingSeries(parts: ApplicationParts): Promise<string[]> {
  const diagnosis = diagnose(observeApplications(parts));
  const statuses = [...diagnosis.trafficByBigip].map(([name, traffic]) => {
    const applications = diagnosis.applications.get(name) ?? [];
    const firstRead = summarizePools(traffic, applications, null);
    return [name, summarizePools(traffic, applications, firstRead)] as const;
  });
  const metrics = createWatchMetrics();
  publishPoolMetrics(metrics.pools, new Map(statuses));
  new RiskMetrics(metrics.risks).publish(diagnosis);
  const lines = (await renderMetrics(metrics.registry)).split('\n');
  return lines.filter((line) => /state="lost"|^flannel_bigip_node_unreachable/.test(line));
}

describe.each(['/inband', '/database'])(
  'pods behind the default route, with the monitor %s',
  (monitor) => {
    const withApi = (...states: readonly ('up' | 'down' | null)[]): ApplicationParts => ({
      device: {
        members: [
          ...members(WEB_PODS, 'up'),
          ...states.flatMap((state, index) =>
            members(API_PODS.slice(index, index + 1), state, { pool: API_POOL }),
          ),
        ],
      },
    });
    const oneWay = { pool: WEB_POOL, address: '10.244.11.2', port: 8080 };

    it.each<[string, ApplicationParts]>([
      ['the account may not ping', {}],
      ['another pool has no monitor', withApi(null, null)],
      ['a single member is down', withApi('down', null)],
      [
        'no pod replies to pings',
        { pings: { answers: { '10.244.11.2': false, '10.244.12.2': false } } },
      ],
      [
        'only idle connections are reset',
        { pings: { oneWayMembers: [{ ...oneWay, hasOnlyOldConnections: true }] } },
      ],
    ])('are not verified, and page nobody, if %s', async (_, parts) => {
      const site = buildRoutedSite(monitor, parts);
      const { traffic, problem, text } = diagnoseApplications(site);
      expect(text).not.toMatch(/serves? all/);
      expect([traffic, problem?.id, problem?.status]).toEqual([
        'not-verified',
        'bigip-routes',
        'warn',
      ]);
      expect(problem?.message).toMatch(BOTH_READINGS);
      expect(problem?.pools).toContain(WEB_POOL);
      expect(isHealthy(diagnose(observeApplications(site)).checks)).toBe(true);
      expect(await listPagingSeries(site)).toEqual([]);
    });

    it.each<[string, ApplicationParts]>([
      ['client packets get no reply', { pings: { oneWayMembers: [oneWay] } }],
      [
        'a ping is lost while a similar pod replies',
        { pings: { answers: { '10.244.11.2': false, '10.244.12.2': true } } },
      ],
      [
        'the other subnets have routes',
        { device: { routes: [...CIS_ROUTES.slice(1), DEFAULT_ROUTE] } },
      ],
      ['several members fail a monitor of their own port', withApi('down', 'down')],
      ['CIS should write routes', { cis: { makesRoutes: true } }],
      ['there is no default route either', { device: { routes: [] } }],
      ['no pool has a monitor', { device: { members: members(WEB_PODS, null), monitorRules: [] } }],
    ])('lose traffic, and page, if %s', async (_, parts) => {
      const site = buildRoutedSite(monitor, parts);
      const { traffic, problem, text } = diagnoseApplications(site);
      expect([traffic, problem?.status]).toEqual(['lost', 'fail']);
      expect(text).not.toContain('Either the router');
      expect(await listPagingSeries(site)).not.toEqual([]);
    });

    it('get the advice to run apply only if a site file declares their routes', () => {
      const site = buildRoutedSite(monitor);
      const { checks, verdict } = diagnose(observeApplications(site));
      const warning = checks.find(({ message }) => BOTH_READINGS.test(message));
      expect([verdict.traffic, warning?.status]).toEqual(['not-verified', 'warn']);
      expect(warning?.advice).toContain(
        'If flannel-bigip maintained these routes, run `flannel-bigip apply`.',
      );
      expect(diagnoseApplications(site).fix).toMatch(/^The members that are up/);
    });

    it('are verified once a pod replies to a ping', () => {
      const site = buildRoutedSite(monitor, { pings: { answers: { '10.244.11.2': true } } });
      expect(diagnoseApplications(site).traffic).toBe('verified');
    });
  },
);

describe('an HA pair whose active unit has IPv4 routes, and only a default route for IPv6', () => {
  const IPV6_PODS = ['fd00:244:0:11::2', 'fd00:244:0:12::2'];
  const IPV6_DEFAULT = { ...DEFAULT_ROUTE, network: '::/0', gateway: 'fd00:1::1' };
  const IPV6_ROUTES = NODES.map((n) => ({
    path: `/Common/node-${n}-v6`,
    network: `fd00:244:0:${n}::/64`,
    gateway: `fd00:1::${n}`,
    description: null,
  }));
  const IPV4_ROUTES = CIS_ROUTES.map((route, index) => ({
    ...route,
    path: `/Common/pods-${index}`,
  }));

  function diagnosePair(standbyRoutes: typeof IPV6_ROUTES) {
    const nodes = NODES.map((n) => {
      const node = flannelNode(n, { podCIDRs: [`10.244.${n}.0/24`, `fd00:244:0:${n}::/64`] });
      const annotations = {
        ...node.annotations,
        'flannel.alpha.coreos.com/public-ipv6': `fd00:1::${n}`,
      };
      return { ...node, annotations };
    });
    const site = buildClusterSite({
      network: {
        Network: '10.244.0.0/16',
        EnableIPv6: true,
        IPv6Network: 'fd00:244::/56',
        Backend: { Type: 'host-gw' },
      },
      bigips: [1, 2].map((n) => ({
        ...ROUTED_BIGIP,
        name: `bigip-${n}`,
        publicIP: `10.1.10.24${n}`,
        publicIPv6: `fd00:1::24${n}`,
      })),
    });
    const observations = observeApplications(
      buildRoutedSite('/inband', {
        site,
        nodes,
        services: [service('web', IPV6_PODS), service('api', API_PODS)],
        pings: { answers: Object.fromEntries(IPV6_PODS.map((ip) => [ip, false])) },
        device: {
          members: [...members(IPV6_PODS, 'up'), ...members(API_PODS, 'up', { pool: API_POOL })],
        },
      }),
    );
    const device = getObservedDevice(observations.observed, 'bigip-1');
    if (device === null) throw new Error('The BIG-IP was not observed');
    const buildUnit = (
      name: string,
      peer: string,
      failoverState: string,
      routes: typeof IPV6_ROUTES,
    ) => {
      const peers = [{ hostname: peer, failoverState: null }];
      const unit = {
        ...device,
        hostname: name,
        failoverState,
        peers,
        routes: [...IPV4_ROUTES, ...routes],
      };
      return [name, read({ device: unit, unsaved: null })] as const;
    };
    const bigips = new Map([
      buildUnit('bigip-1', 'bigip-2', 'active', [IPV6_DEFAULT]),
      buildUnit('bigip-2', 'bigip-1', 'standby', standbyRoutes),
    ]);
    const { verdict, checks } = diagnose({
      ...observations,
      observed: { ...observations.observed, bigips },
    });
    const routeChecks = checks.filter(({ id }) => id === 'bigip-routes');
    return {
      traffic: verdict.traffic,
      isOk: isHealthy(checks),
      text: routeChecks.map(({ message }) => message).join(' '),
    };
  }

  it('loses traffic if the standby has IPv6 routes', () => {
    const { text, ...result } = diagnosePair(IPV6_ROUTES);
    expect(result).toEqual({ traffic: 'lost', isOk: false });
    expect(text).toContain('bigip-1 cannot reach the pods on node-11 (fd00:');
  });

  it('is not verified if the standby has the same routes', () => {
    const { text, ...result } = diagnosePair([IPV6_DEFAULT]);
    expect(result).toEqual({ traffic: 'not-verified', isOk: true });
    expect(text).toMatch(BOTH_READINGS);
    expect(text).toContain('every other pod subnet has a route');
  });
});

describe.each([
  ['the default route', [DEFAULT_ROUTE], true],
  ['their own routes', [...CIS_ROUTES, DEFAULT_ROUTE], false],
])('pods behind %s', (_, routes, isUnverified) => {
  it('may lack a route, if one is down and silent, only on a path that is not verified', () => {
    const downMembers = members(['10.244.13.3'], 'down', { pool: API_POOL });
    const { text } = diagnoseApplications(
      buildRoutedSite('/inband', {
        device: { routes, members: [...members(WEB_PODS, 'up'), ...downMembers] },
        pings: { answers: { '10.244.13.3': false } },
      }),
    );
    expect(
      /route to the pods on node-13 may be missing/.test(text.replace(/\s+/g, ' ')),
      text,
    ).toBe(isUnverified);
  });

  it('have no broken hop, and the trace says whether their path is not verified', () => {
    const diagnosis = diagnose(
      observeApplications(buildRoutedSite('/inband', { device: { routes } })),
    );
    const { ok, message } = traceApplication(diagnosis, 'shop/web');
    expect([ok, message.includes('is not verified')]).toEqual([true, isUnverified]);
  });
});

it('does not suggest a pool that is down as the test of an unverified path', () => {
  const listen = (pool: string, address: string) => ({
    path: `${pool}_vs`,
    pool,
    destination: `${address}:80`,
    rules: [],
    trafficGroup: '/Common/traffic-group-1',
  });
  const device = {
    members: [...members(WEB_PODS, 'up'), ...members(['10.244.13.3'], 'down', { pool: API_POOL })],
    automap: [listen(API_POOL, '198.51.100.2'), listen(WEB_POOL, '198.51.100.3')],
  };
  const { checks } = diagnose(observeApplications(buildRoutedSite('/inband', { device })));
  const { advice } = checks.find(({ message }) => BOTH_READINGS.test(message)) ?? {};
  expect(advice).toContain('doctor trace http://198.51.100.3/ --probe');
});

it('believes a UDP monitor behind the default route', () => {
  expect(diagnoseApplications(buildRoutedSite('/udp')).traffic).toBe('verified');
});

describe.each([
  ['BGP', { routes: [], routingProtocols: { 0: ['BGP'] } }],
  ['BGP that the route domain does not show', { routes: [] }],
  ['a default route', { routes: [DEFAULT_ROUTE] }],
])('with %s', (_, routing) => {
  const diagnoseSite = (
    webState: 'up' | 'down',
    apiState: 'up' | 'down',
    names = ['default-deny'],
  ) =>
    diagnoseApplications({
      services: SERVICES,
      cis: { makesRoutes: false },
      device: {
        ...routing,
        members: [
          ...members(WEB_PODS, webState),
          ...members(API_PODS, apiState, { pool: API_POOL }),
        ],
      },
      observed: { ingressPolicies: createReading([{ namespace: 'shop', names }]) },
    });

  it('names a missing route and the NetworkPolicy if pods on other nodes respond', () => {
    const { traffic, problem, fix, text } = diagnoseSite('down', 'up');
    expect([traffic, problem?.id]).toEqual(['lost', 'bigip-routes']);
    expect(problem?.message).toMatch(/Either a route has not been learned, or .* a network policy/);
    expect(fix).toMatch(/shop\/default-deny.*show ip route/s);
    expect(text).not.toMatch(/is missing|No correct route|apply/);
  });

  it('says so if the namespace has no NetworkPolicy', () => {
    expect(diagnoseSite('down', 'up', []).fix).toContain(
      'No NetworkPolicy restricts ingress in shop',
    );
  });

  it('does not take the routes for learned if no pod responds', () => {
    expect(diagnoseSite('down', 'down').problem?.message).toContain('it is missing routes');
  });

  it('verifies the traffic if the NetworkPolicy admits the BIG-IP', () => {
    expect(diagnoseSite('up', 'up').traffic).toBe('verified');
  });
});
