import { describe, expect, it } from 'vitest';
import { isHealthy } from '../../../../../../src/commands/doctor/pure/check.ts';
import { publishPoolMetrics } from '../../../../../../src/commands/watch/pools/pool-metrics.ts';
import { summarizePools } from '../../../../../../src/commands/watch/pools/pool-status.ts';
import {
  createWatchMetrics,
  renderMetrics,
} from '../../../../../../src/commands/watch/status/metrics.ts';
import { RiskMetrics } from '../../../../../../src/commands/watch/status/risk-metrics.ts';
import type { Monitor } from '../../../../../../src/core/model/bigip/objects.ts';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import { parseMonitorRule } from '../../../../../../src/providers/bigip/ltm/monitors.ts';
import { diagnose } from '../../../../../support/diagnosis.ts';
import {
  type ApplicationParts,
  CIS_ROUTES,
  diagnoseApplications,
  members,
  observeApplications,
  service,
  WEB_PODS,
  WEB_POOL,
} from '../application-site.ts';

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

    it('are verified once a pod replies to a ping', () => {
      const site = buildRoutedSite(monitor, { pings: { answers: { '10.244.11.2': true } } });
      expect(diagnoseApplications(site).traffic).toBe('verified');
    });
  },
);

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
