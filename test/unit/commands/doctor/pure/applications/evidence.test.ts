import { describe, expect, it } from 'vitest';
import { findFirstFailure } from '../../../../../../src/commands/doctor/pure/check.ts';
import { selectInitialPings } from '../../../../../../src/commands/doctor/pure/paths/ping-rounds.ts';
import { selectProbeTargets } from '../../../../../../src/commands/doctor/pure/paths/probe-targets.ts';
import type { DeviceState } from '../../../../../../src/core/model/bigip/device-state.ts';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import { planApply } from '../../../../../../src/core/plan/apply.ts';
import { diagnose } from '../../../../../support/diagnosis.ts';
import { UNCONFIGURED_DEVICE } from '../../../../core/plan/bigip/states.ts';
import { BIGIP, buildSite, buildSnapshot, NETWORK } from '../../../../snapshots.ts';
import {
  ALL_ADDRESSES,
  device,
  diagnoseSite,
  failed,
  idsOf,
  kubeNode,
  LEASES,
  NOT_READ,
  type Parts,
  read,
  trafficOf,
} from '../observations.ts';

const NODES = [11, 12];
const ROUTED_BIGIP = {
  name: 'bigip-1',
  mode: 'static-routes',
  publicIP: '10.1.10.245',
  management: { url: 'https://10.1.20.4' },
};
const ROUTED_SITE = buildSite({
  subnetManager: 'kubernetes',
  network: { Network: '10.244.0.0/16', Backend: { Type: 'vxlan' } },
  bigips: [ROUTED_BIGIP],
});
const ROUTING_CIS = {
  namespace: 'f5',
  name: 'cis',
  version: '2.16.1',
  tunnel: null,
  agent: null,
  makesRoutes: true,
  poolMemberType: 'cluster',
};
const NO_PINGS = { answers: {}, failure: 'the role may not ping' };
const BGP = { routingProtocols: { 0: ['BGP'] } };
const DEFAULT_ROUTE = {
  path: '/Common/default',
  network: 'default',
  gateway: '10.1.10.1',
  description: null,
};

const route = (name: string, n: number, description: string | null = null) => ({
  path: `/Common/${name}`,
  network: `10.244.${n}.0/24`,
  gateway: `10.1.10.${n}`,
  description,
});
const cisRoute = (n: number) => route(`k8s-node-${n}-10.1.10.${n}`, n);
const manualRoute = (n: number) => route(`node-${n}`, n);
const ownRoute = (n: number) => route(`flannel-site-a-10.244.${n}.0-24`, n, 'flannel-bigip site-a');
const podMembers = (down: number[] = []) =>
  NODES.map((n) => ({
    pool: '/k8s/web',
    address: `10.244.${n}.2`,
    monitored: down.includes(n) ? ('down' as const) : ('up' as const),
  }));
const addressesOn = (n: number) =>
  ALL_ADDRESSES.filter((address) => address.startsWith(`10.244.${n}.`));

function diagnoseRouted(state: Partial<DeviceState>, parts: Parts = {}) {
  return diagnoseSite({
    site: ROUTED_SITE,
    etcd: NOT_READ,
    host: NOT_READ,
    nodes: read(NODES.map((n) => kubeNode(n, { podCIDRs: [`10.244.${n}.0/24`] }))),
    bigip: read({ ...UNCONFIGURED_DEVICE, members: podMembers(), ...state }),
    ...parts,
  });
}

function withoutSiteFile(diagnosis: ReturnType<typeof diagnoseSite>) {
  return diagnose({ ...diagnosis, isSiteDerived: true });
}

const routeChecks = ({ checks }: ReturnType<typeof diagnoseSite>) =>
  checks.filter(({ id }) => id === 'bigip-routes');

describe('routes that work', () => {
  it.each([
    ['flannel-bigip maintains', 'pass', { routes: NODES.map(ownRoute) }, []],
    ['CIS maintains', 'pass', { routes: NODES.map(cisRoute) }, [ROUTING_CIS]],
    ['Dynamic routing (BGP) maintains', 'pass', BGP, []],
    ['Dynamic routing (BGP) maintains', 'pass', { ...BGP, routes: [DEFAULT_ROUTE] }, []],
    [
      'maintained manually, so you must update them',
      'warn',
      { routes: NODES.map(manualRoute) },
      [],
    ],
    ['/Common/default (default via 10.1.10.1)', 'pass', { routes: [DEFAULT_ROUTE] }, []],
    ['although it has no static route', 'warn', {}, []],
    [
      'no CIS Deployment runs with',
      'warn',
      { routes: NODES.map(cisRoute) },
      [{ ...ROUTING_CIS, makesRoutes: false }],
    ],
  ])('are reported with their owner: %s', (text, status, state, cisDeployments) => {
    const diagnosis = diagnoseRouted(state, { cisDeployments });
    expect(routeChecks(diagnosis)).toMatchObject([
      { status, message: expect.stringContaining(text) },
    ]);
    expect(
      diagnosis.checks.filter(
        ({ id, status }) => id !== 'bigip-routes' && ['fail', 'warn'].includes(status),
      ),
    ).toEqual([]);
    expect(diagnosis.verdict).toEqual({
      traffic: 'verified',
      atRisk: false,
      unpublished: 0,
      statement: 'Traffic is verified for 1 pool on 2 nodes.',
      fullStatement: 'Traffic is verified for 1 pool on 2 nodes.',
      message: 'Traffic is verified for 1 pool on 2 nodes.',
    });
  });

  it('get one warning about the routes of CIS during a takeover, not one for each node', () => {
    const ownHalf = { ...ownRoute(11), network: '10.244.11.0/25' };
    const diagnosis = diagnoseRouted({ routes: [...NODES.map(cisRoute), ownHalf] });
    expect(routeChecks(diagnosis).filter(({ rule }) => rule === 'network-taken')).toMatchObject([
      { status: 'warn', message: expect.stringMatching(/^CIS maintains .* 1 more route\.$/) },
    ]);
  });

  it('cover a node without members if a routing protocol reaches the others', () => {
    const diagnosis = diagnoseRouted(
      { ...BGP, members: podMembers().slice(0, 1) },
      { pings: NO_PINGS },
    );
    expect(idsOf(diagnosis.checks, 'fail')).toEqual([]);
    expect(diagnosis.verdict.message).toBe(
      'Traffic is verified for 1 pool on 1 node, but not on node-12.',
    );
  });

  it.each([
    ['a routing protocol', BGP],
    ['a wider route', { routes: [{ ...DEFAULT_ROUTE, network: '10.244.0.0/16' }] }],
  ])('through %s are not blamed for a member whose pod is not ready', (_, state) => {
    const diagnoseWith = (ready: string[], notReady: string[]) =>
      diagnoseRouted(
        { ...state, members: podMembers([12]) },
        {
          pings: NO_PINGS,
          serviceSlices: createReading([{ service: 'shop/web', ports: [''], ready, notReady }]),
        },
      );
    expect(idsOf(diagnoseWith(['10.244.11.2'], ['10.244.12.2']).checks, 'fail')).toEqual([]);
    expect(idsOf(diagnoseWith(['10.244.11.2', '10.244.12.2'], []).checks, 'fail')).toEqual([
      'bigip-routes',
    ]);
  });

  it('are named by their subnet if they differ from the site file', () => {
    const routes = [ownRoute(11), { ...ownRoute(12), gateway: '10.1.10.99' }];
    expect(routeChecks(diagnoseRouted({ routes }))[0]?.message).toContain(
      'the route to 10.244.12.0/24',
    );
  });

  it('are counted by diff if a routing protocol provides them, and overriding them is a risk', () => {
    const { site, observed } = diagnoseRouted(BGP);
    const plan = planApply(site, observed, () => true);
    expect(plan.reach).toMatchObject([{ now: 2, nodes: 2, routingProtocols: ['BGP'] }]);
    expect(plan.risks).toMatchObject([{ id: 'dynamic-route-overridden' }]);
  });

  it('fail if they depend on another node, which may reboot', () => {
    const routes = [ownRoute(11), { ...ownRoute(12), gateway: '10.1.10.11' }];
    const { checks, verdict } = diagnoseRouted({ routes });
    expect(findFirstFailure(checks)).toMatchObject({
      id: 'bigip-routes',
      remediation: { commands: ['flannel-bigip apply'] },
    });
    expect(verdict.traffic).toBe('verified');
  });

  it('fail if they depend on another node, also with leases in etcd', () => {
    const routes = [ownRoute(11), { ...ownRoute(12), gateway: '10.1.10.11' }];
    const { checks } = diagnoseSite({
      site: buildSite({ bigips: [ROUTED_BIGIP] }),
      keys: buildSnapshot({ leases: LEASES.slice(0, 2) }),
      host: NOT_READ,
      bigip: read({ ...UNCONFIGURED_DEVICE, members: podMembers(), routes }),
    });
    expect(idsOf(checks, 'fail')).toEqual(['bigip-routes']);
  });

  it('do not excuse members that are down', () => {
    const { checks, verdict } = diagnoseRouted({
      routes: NODES.map(cisRoute),
      members: podMembers(NODES),
    });
    expect(idsOf(checks, 'fail')).toEqual(['bigip-pools']);
    expect(verdict.traffic).toBe('lost');
  });
});

describe('a missing route', () => {
  const lostOn12 = { silent: addressesOn(12) };
  const members = podMembers([12]);

  it.each([
    ['flannel-bigip', { routes: [ownRoute(11)] }, ['flannel-bigip apply'], undefined],
    [
      'CIS',
      { routes: [cisRoute(11)] },
      undefined,
      /^CIS maintains.*kubectl -n f5 logs deployment\/cis\nAlternatively, run `flannel-bigip apply`.*watch` must then run/s,
    ],
    ['dynamic routing', BGP, undefined, /show ip route'$/],
    [
      'a person',
      { routes: [manualRoute(11)] },
      [
        expect.stringMatching(/^tmsh create net route to-10.244.12.0-24 .*gw 10.1.10.12/),
        'tmsh save sys config',
      ],
      /apply --adopt/,
    ],
    [
      'a person, with a wrong gateway',
      { routes: [manualRoute(11), { ...manualRoute(12), gateway: '10.1.10.99' }] },
      ['tmsh modify net route node-12 gw 10.1.10.12', 'tmsh save sys config'],
      /apply --adopt/,
    ],
  ])('is sent to its owner: %s', (owner, state, commands, advice) => {
    const { checks } = diagnoseRouted(
      { ...state, members },
      { ...lostOn12, cisDeployments: owner === 'CIS' ? [ROUTING_CIS] : [] },
    );
    const failure = findFirstFailure(checks);
    expect(idsOf(checks, 'fail')).toEqual(['bigip-routes']);
    expect(failure?.message).toContain('cannot reach the pods on node-12 (10.244.12.0/24)');
    expect(failure?.remediation?.commands).toEqual(commands);
    expect(failure?.advice).toEqual(advice && expect.stringMatching(advice));
  });

  it.each([
    ['10.244.12.80', /^Traffic to these pool members then .*: 10\.244\.12\.80\.$/],
    ['10.244.99.80', /^nothing$/],
  ])("says whether it diverts another team's pool member at %s", (address, impact) => {
    const otherPool = [address, '192.168.7.80'].map((memberAddress) => ({
      pool: '/Common/erp',
      address: memberAddress,
      monitored: 'up' as const,
    }));
    const routes = [manualRoute(11), DEFAULT_ROUTE];
    const ready = members.map(({ address }) => address);
    const slice = { service: 'shop/web', ports: [''], ready, notReady: [] };
    const { checks } = diagnoseRouted(
      { routes, members: [...members, ...otherPool] },
      { ...lostOn12, serviceSlices: createReading([slice]) },
    );
    expect(findFirstFailure(checks)?.remediation?.interrupts).toMatch(impact);
  });

  it("is created in the site's route domain, even if the partition defaults to another one", () => {
    const routes = [{ ...manualRoute(11), path: '/k8s/node-11' }];
    const { checks } = diagnoseRouted({ routes, members, routeDomains: { k8s: 5 } }, lostOn12);
    expect(findFirstFailure(checks)?.remediation?.commands[0]).toBe(
      'tmsh create net route /k8s/to-10.244.12.0-24 network 10.244.12.0%0/24 gw 10.1.10.12%0',
    );
  });

  it('does not explain members that are down on another node', () => {
    const { checks } = diagnoseRouted(
      { routes: [ownRoute(11)], members: podMembers(NODES) },
      lostOn12,
    );
    expect(idsOf(checks, 'fail')).toEqual(['bigip-routes', 'bigip-pools']);
  });

  it('fails on a node without members, because a pod may be scheduled there', () => {
    const { checks } = diagnoseRouted(
      { routes: [ownRoute(11)], members: members.slice(0, 1) },
      lostOn12,
    );
    expect(idsOf(checks, 'fail')).toEqual(['bigip-routes']);
  });

  it('fails on a BIG-IP without pools', () => {
    expect(
      idsOf(diagnoseRouted({ members: [] }, { silent: ALL_ADDRESSES }).checks, 'fail'),
    ).toEqual(['bigip-routes']);
  });

  it('is not a failure if the pools hold only node addresses, and is not shown without a site file', () => {
    const nodeMembers = NODES.map((n) => ({
      pool: '/k8s/web',
      address: `10.1.10.${n}`,
      monitored: 'up' as const,
    }));
    const diagnosis = diagnoseRouted({ members: nodeMembers }, { silent: ALL_ADDRESSES });
    expect(idsOf(diagnosis.checks, 'fail')).toEqual([]);
    expect(routeChecks(diagnosis)).toMatchObject([
      { status: 'warn', message: expect.stringContaining('only node addresses') },
    ]);
    expect(diagnosis.verdict.traffic).toBe('verified');
    expect(idsOf(withoutSiteFile(diagnosis).checks, 'warn')).toEqual([]);
  });
});

describe('a member that is up without a static route', () => {
  const routes = [ownRoute(11)];

  it('is pinged, unlike a member whose route is correct', () => {
    const diagnosis = diagnoseRouted({ routes });
    const targets = selectProbeTargets(trafficOf(diagnosis), diagnosis.observed);
    expect(selectInitialPings(targets)).toEqual(['10.244.12.2']);
  });

  it.each<[string, Partial<DeviceState>, Parts, string[]]>([
    ['counts if the ping is answered', { routes }, {}, []],
    ['counts if the BIG-IP may not ping', { routes }, { pings: NO_PINGS }, []],
    ['does not count if the ping is lost', { routes }, { silent: ALL_ADDRESSES }, ['bigip-routes']],
    [
      'counts behind a default route if no member replies to pings',
      { routes: [DEFAULT_ROUTE] },
      { silent: ALL_ADDRESSES },
      [],
    ],
    [
      'does not count behind a default route if another member replies',
      { routes: [...routes, DEFAULT_ROUTE] },
      { silent: addressesOn(12) },
      ['bigip-routes'],
    ],
  ])('%s', (_, state, parts, failedIds) => {
    expect(idsOf(diagnoseRouted(state, parts).checks, 'fail')).toEqual(failedIds);
  });
});

describe('a tunnel that differs from the site file', () => {
  const withOpenSelfIp = (parts: Partial<DeviceState> = {}) =>
    read(
      device({
        ...parts,
        selfIps: device().selfIps.map((selfIp) => ({ ...selfIp, allowService: 'all' })),
      }),
    );
  const { profile } = device();
  const withOtherPort = read(device({ profile: profile && { ...profile, port: 4789 } }));
  const cisWithoutFlag = [{ ...ROUTING_CIS, makesRoutes: false }];

  it('is not blamed for missing FDB records if only its port lockdown differs', () => {
    const bigip = withOpenSelfIp({ fdb: [], arp: [], members: podMembers(NODES) });
    const { checks } = diagnoseSite({
      bigip,
      host: NOT_READ,
      cisDeployments: cisWithoutFlag,
      silent: ALL_ADDRESSES,
    });
    expect(idsOf(checks, 'fail')).toEqual(['bigip-fdb']);
    expect(findFirstFailure(checks)?.advice).toContain('Run CIS with --flannel-name');
  });

  it('passes with an open port lockdown, and mentions it', () => {
    const { checks } = diagnoseSite({ bigip: withOpenSelfIp() });
    expect(checks.filter(({ id }) => id === 'bigip-self-ip')).toMatchObject([
      { status: 'pass', message: expect.stringContaining('allow-service all') },
    ]);
  });

  it('is a warning while it works, and is not reported without a site file', () => {
    const diagnosis = diagnoseSite({ bigip: withOtherPort });
    expect([idsOf(diagnosis.checks, 'fail'), idsOf(diagnosis.checks, 'warn')]).toEqual([
      [],
      ['bigip-tunnel'],
    ]);
    expect(idsOf(withoutSiteFile(diagnosis).checks, 'warn')).toEqual([]);
  });

  it('fails for another port only if pings are lost', () => {
    expect(idsOf(diagnoseSite({ bigip: withOtherPort }).checks, 'fail')).toEqual([]);
    expect(
      idsOf(diagnoseSite({ bigip: withOtherPort, silent: ALL_ADDRESSES }).checks, 'fail'),
    ).toEqual(['bigip-tunnel']);
  });

  it('fails without CIS if only leftover ARP entries make it work', () => {
    const site = buildSite({ bigips: [{ ...BIGIP, cis: false }] });
    const failures = diagnoseSite({ site }).checks.filter(({ status }) => status === 'fail');
    expect(failures.at(-1)?.message).toContain('New pods will be unreachable');

    const cisDeployments = [{ ...ROUTING_CIS, makesRoutes: false, tunnel: 'fl-tunnel' }];
    expect(idsOf(diagnoseSite({ site, cisDeployments }).checks, 'fail')).toEqual([]);
  });
});

describe('the verdict', () => {
  const diagnoseWithRange = (SubnetMax: string) =>
    diagnoseSite({ keys: buildSnapshot({ config: { ...NETWORK, SubnetMax }, leases: LEASES }) });

  it('is verified, with a failure, if the allocation range in etcd includes the BIG-IP', () => {
    expect(diagnoseWithRange('10.244.200.0').verdict).toEqual({
      traffic: 'verified',
      atRisk: true,
      unpublished: 0,
      statement:
        'Traffic is verified for 1 pool on 2 nodes. Traffic may be lost later, because etcd-config failed.',
      fullStatement:
        'Traffic is verified for 1 pool on 2 nodes. Traffic may be lost later, because etcd-config failed.',
      message:
        'Traffic is verified for 1 pool on 2 nodes. Traffic may be lost later, because etcd-config failed.',
    });
  });

  it('names a loss of traffic before an earlier check that only shows a risk', () => {
    const keys = buildSnapshot({
      config: { ...NETWORK, SubnetMax: '10.244.200.0' },
      leases: LEASES,
    });
    const { checks, verdict } = diagnoseSite({
      keys,
      bigip: read(device({ members: podMembers(NODES) })),
    });
    expect(idsOf(checks, 'fail')).toEqual(['etcd-config', 'bigip-pools']);
    expect(verdict.message).toBe(
      'Traffic is lost: all requests to /k8s/web fail. Start with the failed check bigip-pools.',
    );
  });

  it('has no failure if the range differs but excludes the BIG-IP', () => {
    const { checks } = diagnoseWithRange('10.244.90.0');
    expect([idsOf(checks, 'fail'), idsOf(checks, 'warn')]).toEqual([[], ['etcd-config']]);
  });

  it('says that nothing was verified without access to the BIG-IP', () => {
    expect(diagnoseSite({ bigip: NOT_READ }).verdict).toEqual({
      traffic: 'not-verified',
      atRisk: false,
      unpublished: 0,
      statement: 'Traffic is not verified: doctor did not read bigip-1.',
      fullStatement: 'Traffic is not verified: doctor did not read bigip-1.',
      message: 'Traffic is not verified: doctor did not read bigip-1.',
    });
  });

  it('does not count a node port as proof of the path that other pools need', () => {
    const nodePorts = NODES.map((n) => ({
      pool: '/k8s/ports',
      address: `10.1.10.${n}`,
      monitored: 'up' as const,
    }));
    const unmonitoredPods = podMembers().map((member) => ({ ...member, monitored: null }));
    const { verdict } = diagnoseRouted(
      { routes: NODES.map(ownRoute), members: [...nodePorts, ...unmonitoredPods] },
      { pings: NO_PINGS },
    );
    expect(verdict.traffic).toBe('not-verified');
  });

  it('does not present a failed read as a risk, or as verified on no node', () => {
    const withoutNodes = diagnoseSite({ nodes: failed('Connection refused.') });
    expect(withoutNodes.verdict.message).toBe(
      'Traffic is verified for 1 pool on 2 nodes. Some checks did not run, because nodes-reachable failed.',
    );
    const withoutLeases = diagnoseRouted({}, { nodes: failed('Connection refused.') });
    expect(withoutLeases.verdict.traffic).toBe('not-verified');
  });

  it('does not blame an allocation range for missing FDB records', () => {
    const config = { ...NETWORK, SubnetMax: '10.244.200.0' };
    const { checks } = diagnoseSite({
      keys: buildSnapshot({ config, leases: LEASES }),
      bigip: read(device({ fdb: [], arp: [], members: podMembers(NODES) })),
      host: NOT_READ,
      silent: ALL_ADDRESSES,
    });
    expect(idsOf(checks, 'fail')).toEqual(['etcd-config', 'bigip-fdb']);
    expect(findFirstFailure(checks)?.id).toBe('bigip-fdb');
  });

  it('is not verified by correct routes alone', () => {
    const { verdict } = diagnoseRouted(
      { routes: NODES.map(ownRoute), members: [] },
      { pings: NO_PINGS },
    );
    expect(verdict.traffic).toBe('not-verified');
  });
});
