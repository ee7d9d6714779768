import { describe, expect, it } from 'vitest';
import type { Monitor, PoolMember } from '../../../../../../src/core/model/bigip/objects.ts';
import {
  hasAnsweredMonitor,
  provesPort,
  rulesOutClosedPort,
} from '../../../../../../src/core/traffic/member-state.ts';
import { parseMonitorRule } from '../../../../../../src/providers/bigip/ltm/monitors.ts';
import { diagnose } from '../../../../../support/diagnosis.ts';
import {
  type ApplicationParts,
  CIS_ROUTES,
  diagnoseApplications,
  HTTP_PORT,
  members,
  NODE_IPS,
  observeApplications,
  service,
  WEB_PODS,
  WEB_POOL,
} from '../application-site.ts';

const MONITORS: readonly Monitor[] = [
  { path: '/http', type: 'http' },
  { path: '/icmp', type: 'gateway-icmp' },
  { path: '/inband', type: 'inband' },
  { path: '/udp', type: 'udp' },
  { path: '/udp_health', type: 'udp', port: 10254 },
  { path: '/health', type: 'http', port: 10254 },
  { path: '/database', type: 'http', address: '192.0.2.9', port: 8080 },
  { path: '/router', type: 'gateway-icmp', address: '192.0.2.1' },
  { path: '/own', type: 'http', address: '10.244.11.2', port: 8080 },
  { path: '/other_domain', type: 'http', address: '10.244.11.2%2', port: 8080 },
];
const GONE_PODS = ['10.244.11.9', '10.244.12.9'];
const DEFAULT_ROUTE = {
  path: '/Common/default',
  network: '0.0.0.0/0',
  gateway: '10.1.10.1',
  description: null,
};

function buildParts(
  monitor: string,
  poolMembers: readonly PoolMember[],
  { device, ...parts }: ApplicationParts = {},
): ApplicationParts {
  const monitorRules = [{ pool: WEB_POOL, ...parseMonitorRule({ monitor }) }];
  return {
    ...parts,
    device: { members: poolMembers, monitors: MONITORS, monitorRules, ...device },
  };
}

function modelTraffic(parts: ApplicationParts) {
  const traffic = diagnose(observeApplications(parts)).trafficByBigip.get('bigip-1');
  const member = traffic?.pools[0]?.members[0];
  if (!traffic || !member) throw new Error('The pool has no member.');
  return { traffic, member };
}

it.each([
  ['/http', 'port', true],
  ['/own', 'port', true],
  ['/unread', 'port', true],
  ['/icmp', 'path', false],
  ['/health', 'path', false],
  ['/udp', 'nothing', true],
  ['/udp_health', 'nothing', false],
  ['/inband', 'nothing', false],
  ['/database', 'nothing', false],
  ['/router', 'nothing', false],
  ['/other_domain', 'nothing', false],
  ['/inband and /http', 'port', true],
  ['/inband and /health', 'path', false],
  ['/inband and /udp', 'nothing', true],
  ['/udp and /icmp', 'path', true],
  ['min 1 of { /http /inband }', 'nothing', false],
  ['min 1 of { /udp /icmp }', 'nothing', false],
  ['min 1 of { /http /udp }', 'nothing', true],
  ['min 2 of { /http /inband /icmp }', 'path', false],
  ['min 3 of { /http /inband /icmp }', 'port', true],
])('the rule %s proves %s (rules out a closed port: %s)', (rule, proof, isOpen) => {
  const { member } = modelTraffic(buildParts(rule, members(WEB_PODS, 'up')));
  expect([hasAnsweredMonitor(member), provesPort(member), rulesOutClosedPort(member)]).toEqual([
    proof !== 'nothing',
    proof === 'port',
    isOpen,
  ]);
  expect(member.state).toBe('up');
});

it.each([
  ['/inband', "The pool's monitor is inband"],
  ['/database', "The pool's monitor tests another address"],
])(
  'names the weakness of the monitor %s, instead of asking for a first monitor',
  (rule, advice) => {
    const ports = [{ ...HTTP_PORT, nodePort: 30080 }];
    const { text } = diagnoseApplications(
      buildParts(rule, members(NODE_IPS, 'up', { port: 30080 }), {
        services: [service('web', WEB_PODS, { ports, isTrafficPolicyLocal: true })],
        cis: { poolMemberType: 'nodeport' },
      }),
    );
    expect(text).toContain(advice);
    expect(text).not.toContain('Add a health monitor');
  },
);

describe.each([
  ['/inband', 'an inband monitor'],
  ['/database', 'a monitor of another address'],
])('the monitor %s', (rule, description) => {
  it('verifies a healthy pool with a note', () => {
    const { traffic, problem, text } = diagnoseApplications(
      buildParts(rule, members(WEB_PODS, 'up')),
    );
    expect([traffic, problem]).toEqual(['verified', undefined]);
    expect(text).toContain(`The only evidence for node-11, node-12 is ${description}`);
    expect(text).not.toMatch(/UDP monitor|only ping/);
  });

  it('is not said to have verified the path to a pod', () => {
    const pings = { failure: 'denied', answers: {} };
    const { text } = diagnoseApplications(buildParts(rule, members(WEB_PODS, 'up'), { pings }));
    expect(text).toContain('pods presumed reachable on 2/3 nodes (2 with only a monitor that');
    expect(text).not.toMatch(/verified by health monitor|Tested from/);
  });

  it('does not outweigh the absence of every pod', () => {
    expect(diagnoseApplications(buildParts(rule, members(GONE_PODS, 'up'))).traffic).toBe('lost');
  });

  it('does not outweigh a missing route, which the safety gate still takes for a path', () => {
    const device = { routes: [...CIS_ROUTES.slice(1), DEFAULT_ROUTE] };
    const parts = buildParts(rule, members(WEB_PODS, 'up'), { device });
    expect(diagnoseApplications(parts).traffic).toBe('lost');
    expect(modelTraffic(parts).traffic.trace('anyone')[0]?.reaches).toBe('all');
  });

  it.each([
    ['lost', 'denied', { failure: 'denied', answers: {} }],
    [
      'verified',
      'denied, but clients get replies',
      { failure: 'denied', answers: {}, activeMembers: WEB_PODS },
    ],
    ['verified', 'answered', { answers: { '10.244.11.2': true } }],
    ['lost', 'lost', { answers: { '10.244.11.2': false, '10.244.12.2': false } }],
  ])('leaves traffic %s if the routes of CIS are gone, and pings are %s', (expected, _, pings) => {
    const parts = buildParts(rule, members(WEB_PODS, 'up'), {
      device: { routes: [DEFAULT_ROUTE] },
      pings,
    });
    expect(diagnoseApplications(parts).traffic).toBe(expected);
  });

  it('loses the pool if it is down', () => {
    expect(diagnoseApplications(buildParts(rule, members(WEB_PODS, 'down'))).traffic).toBe('lost');
  });
});

it.each([
  ['/inband', 'lost'],
  ['/database', 'lost'],
  ['/health', 'lost'],
  ['/http', 'verified'],
  ['/udp and /icmp', 'verified'],
])('with the rule %s, traffic to a port that the Service does not list is %s', (rule, expected) => {
  const parts = buildParts(rule, members(WEB_PODS, 'up', { port: 9090 }));
  expect(diagnoseApplications(parts).traffic).toBe(expected);
});

it.each(['/health', '/udp and /icmp'])('the rule %s verifies the path to healthy pods', (rule) => {
  const { traffic, problem, text } = diagnoseApplications(
    buildParts(rule, members(WEB_PODS, 'up')),
  );
  expect([traffic, problem]).toEqual(['verified', undefined]);
  expect(text).not.toMatch(/The only evidence|only ping/);
  expect(text.includes('No monitor has tested the port')).toBe(rule === '/health');
});

it('accepts a monitor of the health check node port with externalTrafficPolicy: Local', () => {
  const ports = [{ ...HTTP_PORT, nodePort: 30080 }];
  const poolMembers = [
    ...members(NODE_IPS.slice(0, 2), 'up', { port: 30080 }),
    ...members(NODE_IPS.slice(2), 'down', { port: 30080 }),
  ];
  const { traffic, problem } = diagnoseApplications(
    buildParts('/health', poolMembers, {
      services: [service('web', WEB_PODS, { ports, isTrafficPolicyLocal: true })],
      cis: { poolMemberType: 'nodeport' },
    }),
  );
  expect([traffic, problem]).toEqual(['verified', undefined]);
});

it.each([
  ['/http', '/http: Response Code: 404', 404],
  ['/health', '/health: Response Code: 503', 503],
  ['/database', '/database: Response Code: 503', null],
  ['/http and /database', '/database: Response Code: 503', null],
  ['/http and /database', '/http: Response Code: 404', 404],
  ['/http and /database', 'Response Code: 503', null],
])('with the rule %s, the reason "%s" is the answer %s of the pod', (rule, text, status) => {
  const poolMembers = members(WEB_PODS, 'down');
  const downReasons = WEB_PODS.map(
    (address) => ({ pool: WEB_POOL, address, port: 8080, cause: 'member-monitor', text }) as const,
  );
  const { traffic, member } = modelTraffic(
    buildParts(rule, poolMembers, { pings: { downReasons } }),
  );
  expect(traffic.findHttpStatus(member)).toBe(status);
  expect(traffic.nodes.get('node-11')?.state === 'verified').toBe(status !== null);
});

it.each([
  ['/database', null],
  ['min 1 of { /database /http }', 'down'],
])('if the rule %s fails, the monitors show the node as %s', (rule, expected) => {
  const pods = ['10.244.11.2', '10.244.11.3'];
  const parts = buildParts(rule, members(pods, 'down'), { services: [service('web', pods)] });
  expect(modelTraffic(parts).traffic.nodes.get('node-11')?.evidence.monitor).toBe(expected);
});
