import { describe, expect, it } from 'vitest';
import { listLeases } from '../../../../src/commands/list/pure/lease-list.ts';
import { planBigips } from '../../../../src/commands/watch/routes/route-decision.ts';
import type { DeviceState } from '../../../../src/core/model/bigip/device-state.ts';
import type { ObservedState } from '../../../../src/core/model/state.ts';
import { NO_OPTIONAL_READINGS } from '../../../../src/core/model/state.ts';
import { planApply } from '../../../../src/core/plan/apply.ts';
import { decideWrites } from '../../../../src/core/plan/gate/gate.ts';
import { parseKubeNode } from '../../../../src/providers/kubernetes/nodes.ts';
import { leaseNode } from '../../../support/kubernetes/nodes.ts';
import { diagnoseSite, NOT_READ, read } from '../../commands/doctor/pure/observations.ts';
import { buildEtcdOnlyState, buildSite, buildSnapshot, NETWORK, node } from '../../snapshots.ts';
import { UNCONFIGURED_DEVICE } from './bigip/states.ts';

const DUAL = { ...NETWORK, EnableIPv6: true, IPv6Network: 'fd00:10:244::/56' };
const UNIT = { name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' };
const BOTH = { ...UNIT, publicIPv6: 'fd00:10:1::245' };
const [UNDERLAY] = UNCONFIGURED_DEVICE.selfIps;
const UNIT_STATE = {
  ...UNCONFIGURED_DEVICE,
  selfIps: [UNDERLAY, { ...UNDERLAY, path: '/Common/six', address: 'fd00:10:1::245/64' }],
} as DeviceState;

const LEASES = [11, 12].map((n) =>
  node(
    n,
    {
      PublicIP: `10.1.10.${n}`,
      PublicIPv6: `fd00:10:1::${n}`,
      BackendType: 'vxlan',
      BackendData: { VNI: 1, VtepMAC: `0a:00:00:00:00:${n}` },
      BackendV6Data: { VNI: 1, VtepMAC: `0a:00:00:00:06:${n}` },
    },
    `10.244.${n}.0-24&fd00:10:244:${n}::-64`,
  ),
);
const IN_ETCD = buildEtcdOnlyState(buildSnapshot({ config: DUAL, leases: LEASES }));

const IN_KUBERNETES: ObservedState = {
  ...NO_OPTIONAL_READINGS,
  etcd: NOT_READ,
  host: NOT_READ,
  bigips: new Map(),
  nodes: read(
    [11, 12].map((n) => {
      const parsedNode = parseKubeNode(leaseNode(n, n));
      return {
        ...parsedNode,
        internalIPs: [...parsedNode.internalIPs, `fd00:10:1::${n}`],
        podCIDRs: [...parsedNode.podCIDRs, `fd00:10:244:${n}::/64`],
      };
    }),
  ),
};

const V4 = ['10.244.11.0/24 10.1.10.11', '10.244.12.0/24 10.1.10.12'];
const V6 = ['fd00:10:244:11::/64 fd00:10:1::11', 'fd00:10:244:12::/64 fd00:10:1::12'];

const NODES_ALONE = { etcd: NOT_READ, host: NOT_READ };

function routesAfter(
  observed: ObservedState,
  unit: object,
  state = UNIT_STATE,
  siteFields: object = {},
) {
  const site = buildSite({ network: DUAL, bigips: [unit], ...siteFields });
  const bigips = new Map([['bigip-1', read({ device: state, unsaved: null })]]);
  const only = (place: string) => place === 'bigip-1';
  const { changes, findings, risks } = planApply(site, { ...observed, bigips }, only);
  const routes = changes.flatMap((change) =>
    change.kind === 'device' && change.target === 'route' && change.action !== 'delete'
      ? [{ path: change.object, ...change.after }]
      : [],
  ) as unknown as DeviceState['routes'];
  return {
    routes,
    deleted: changes.filter(({ action }) => action === 'delete').length,
    texts: routes.map(({ network, gateway }) => `${network} ${gateway}`).toSorted(),
    errors: findings.filter(({ severity }) => severity === 'error'),
    risks: risks.map(({ message }) => message),
  };
}

describe.each([
  ['etcd', IN_ETCD, {}],
  ['Kubernetes', IN_KUBERNETES, { subnetManager: 'kubernetes' }],
] as const)('a BIG-IP with leases of two families in %s', (_, observed, siteFields) => {
  const plan = (unit: object, state = UNIT_STATE) => routesAfter(observed, unit, state, siteFields);

  it('gets a route of each family for each node', () => {
    const { routes, ...result } = plan(BOTH);
    expect(result).toMatchObject({ texts: [...V4, ...V6], errors: [] });
    expect(routes.map(({ path }) => path)).toContain('/Common/flannel-site-a-fd00-10-244-11---64');
  });

  it('keeps the routes of the one family when the other one is added', () => {
    const before = { ...UNIT_STATE, routes: plan(UNIT).routes };
    expect(plan(BOTH, before).texts).toEqual(V6);
    const after = { ...before, routes: [...before.routes, ...plan(BOTH, before).routes] };
    expect(plan(BOTH, after).texts).toEqual([]);
  });

  it('deletes the IPv6 routes as a disruptive change when publicIPv6 is removed', () => {
    const before = { ...UNIT_STATE, routes: plan(BOTH).routes };
    expect(plan(UNIT, before)).toMatchObject({
      ...{ texts: [], deleted: V6.length },
      risks: [expect.stringContaining('the site file has no IPv6 address for this BIG-IP')],
    });
  });
});

it('doctor fails for nodes whose pods use only an address family that the BIG-IP does not have', () => {
  const nodes = IN_KUBERNETES.nodes.state === 'read' ? IN_KUBERNETES.nodes.value : [];
  const others = nodes.map((dualNode) => ({ ...dualNode, podCIDRs: dualNode.podCIDRs.slice(1) }));
  const site = buildSite({ subnetManager: 'kubernetes', network: DUAL, bigips: [UNIT] });
  const { checks } = diagnoseSite({
    ...{ site, ...NODES_ALONE, nodes: read(others) },
    bigip: read(UNIT_STATE),
  });
  expect(checks.filter(({ status }) => status === 'fail')).toMatchObject([
    { id: 'bigip-routes', message: expect.stringContaining('The pods use IPv6') },
  ]);
});

/** Families of the cluster, with the routes that a BIG-IP needs there and the addresses that it has. */
const FAMILIES = [
  ['IPv4', NETWORK, V4, ['10.1.10.245']],
  [
    'IPv6',
    {
      ...NETWORK,
      ...{ Network: undefined, EnableIPv4: false, EnableIPv6: true },
      IPv6Network: DUAL.IPv6Network,
    },
    V6,
    ['fd00:10:1::245'],
  ],
  ['both families', DUAL, [...V4, ...V6], ['10.1.10.245', 'fd00:10:1::245']],
] as const;

describe.each(FAMILIES)('static routes in a cluster with %s', (_, network, texts, selfIps) => {
  const isServed = (text: string) =>
    texts.some((cidr) => cidr.includes(':') === text.includes(':'));
  const nodes = IN_KUBERNETES.nodes.state === 'read' ? IN_KUBERNETES.nodes.value : [];
  const servedNodes = nodes.map((dualNode) => ({
    ...dualNode,
    internalIPs: dualNode.internalIPs.filter(isServed),
    podCIDRs: dualNode.podCIDRs.filter(isServed),
    annotations: {
      ...dualNode.annotations,
      'flannel.alpha.coreos.com/public-ipv6': dualNode.internalIPs[1] ?? '',
    },
  }));
  const observed = { ...IN_KUBERNETES, nodes: read(servedNodes) };
  const [publicIP, publicIPv6] = selfIps;
  const unit = { ...UNIT, publicIP, publicIPv6 };
  const siteFields = { subnetManager: 'kubernetes', network } as const;

  it('are created for each subnet of each node', () => {
    expect(routesAfter(observed, unit, UNIT_STATE, siteFields)).toMatchObject({
      texts,
      errors: [],
    });
  });

  it('match the subnets that list shows', () => {
    const { leases } = listLeases(observed, buildSite({ bigips: [unit], ...siteFields }));
    const listed = leases.flatMap(({ subnet, ipv6Subnet }) => [subnet, ipv6Subnet]);
    expect(listed.filter(Boolean).toSorted()).toEqual(texts.map((text) => text.split(' ')[0]));
  });

  it('pass doctor, which names each source IP that pods see', () => {
    const site = buildSite({ bigips: [unit], ...siteFields });
    const { routes } = routesAfter(observed, unit, UNIT_STATE, siteFields);
    const bigip = read({ ...UNIT_STATE, routes });
    const { checks } = diagnoseSite({ site, ...NODES_ALONE, nodes: observed.nodes, bigip });
    expect(checks.filter(({ status }) => status === 'fail')).toEqual([]);
    const selfIpCheck = checks.find(
      ({ id, status }) => id === 'bigip-self-ip' && status === 'pass',
    );
    for (const address of selfIps)
      expect(selfIpCheck?.message).toContain(`{ ipBlock: { cidr: "${address}/`);
  });
});

describe('if the Nodes contradict every route of a dual-stack site', () => {
  const routes = [11, 12].flatMap((n) =>
    [
      { network: `10.244.${n}.0/24`, gateway: `10.1.10.1${n}` },
      { network: `fd00:10:244:${n}::/64`, gateway: `fd00:10:1::1${n}` },
    ].map((route) => ({
      ...route,
      path: `/Common/flannel-site-a-${route.network.replace(/[/:]/g, '-')}`,
      description: 'flannel-bigip site-a',
    })),
  );

  it.each([
    ['IPv6', '10.244.11.5', 'fd00:10:244:11::5', ['10.1.10.11', '10.1.10.12']],
    ['IPv4', 'fd00:10:244:11::5', '10.244.11.5', ['fd00:10:1::11', 'fd00:10:1::12']],
  ])('a member that is up in %s withholds nothing in the other family', (_, down, up, gateways) => {
    const members = [
      { pool: '/Common/web', address: down, monitored: 'down' },
      { pool: '/Common/web', address: up, monitored: 'up' },
    ] as const;
    const site = buildSite({ network: DUAL, bigips: [BOTH], subnetManager: 'kubernetes' });
    const device = { ...UNIT_STATE, routes, members };
    const bigips = new Map([['bigip-1', read({ device, unsaved: null })]]);
    const observed = { ...IN_KUBERNETES, bigips };

    const plan = planBigips(['bigip-1'], site, observed);
    const { changes, withheld } = decideWrites(plan, observed, { level: 'unattended' });

    expect(changes).toMatchObject(gateways.map((gateway) => ({ after: { gateway } })));
    expect(withheld.map(({ risk }) => risk.id)).toEqual([
      'other-cluster',
      'members-redirected',
      'most-routes-redirected',
    ]);
  });
});
