import { describe, expect, it } from 'vitest';
import { planApply } from '../../../../../src/core/plan/apply.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../../../../src/core/plan/options.ts';
import { kubeNode, read } from '../../../commands/doctor/pure/observations.ts';
import { buildSite } from '../../../snapshots.ts';
import { nodeOf, observeCluster, SITE, siteRoute } from '../../traffic/cluster.ts';

type Device = Parameters<typeof observeCluster>[0];
type Cluster = NonNullable<Parameters<typeof observeCluster>[1]>;

const NEW_NODE = nodeOf(50);

/** Returns whether the route of a new node needs confirmation, in a cluster whose ID differs from the site file. */
function isJoinWithheld(
  routes: NonNullable<Device['routes']>,
  nodes: ReturnType<typeof nodeOf>[],
  cluster: Cluster = {},
  site = SITE,
) {
  const observed = observeCluster(
    { routes },
    { nodes: read([...nodes, NEW_NODE]), kubernetesClusterId: 'c2', ...cluster },
  );
  const { changes, risks } = planApply({ ...site, clusterId: 'c1' }, observed, () => true);
  expect(changes.map(({ object }) => object)).toContain(siteRoute(50).path);
  return risks.some(({ id }) => id === 'cluster-id-differs');
}

const afterEvents = (formerAddresses: Record<string, string[]>): Cluster => {
  const entries = Object.entries(formerAddresses).map(
    ([subnet, addresses]) => [subnet, new Set(addresses)] as const,
  );
  return {
    watchHistory: { leaseEvents: { formerAddresses: new Map(entries), newSubnets: new Set() } },
  };
};

const STALE_ROUTES = [siteRoute(31), siteRoute(32), siteRoute(33)];

describe('a write in a cluster with another ID', () => {
  it('needs no confirmation if all routes fit, even if there is only one', () => {
    expect(isJoinWithheld([siteRoute(11)], [nodeOf(11)])).toBe(false);
  });

  it('needs two fitting machines beside any other route', () => {
    const routes = [siteRoute(11), siteRoute(12), ...STALE_ROUTES];
    expect(isJoinWithheld(routes, [nodeOf(11), nodeOf(12)])).toBe(false);
    expect(isJoinWithheld(routes, [nodeOf(11), nodeOf(12, 22)])).toBe(true);
    expect(isJoinWithheld([siteRoute(11)], [nodeOf(11, 21)])).toBe(true);
  });

  it('does not count a node of the cluster that has another subnet', () => {
    expect(isJoinWithheld([siteRoute(11), siteRoute(12)], [nodeOf(11, 12), nodeOf(12, 11)])).toBe(
      true,
    );
  });

  it('counts a machine with several subnets once', () => {
    const podCIDRs = ['10.244.11.0/24', '10.244.12.0/24'];
    const routes = [siteRoute(11), siteRoute(12, 11), ...STALE_ROUTES];
    expect(isJoinWithheld(routes, [kubeNode(11, { podCIDRs })])).toBe(true);
    expect(isJoinWithheld(routes, [nodeOf(11), { ...nodeOf(12, 11), name: 'twin' }])).toBe(true);
  });

  it('counts a dual-stack machine once', () => {
    const site = buildSite({
      subnetManager: 'kubernetes',
      network: { Network: '10.244.0.0/16', EnableIPv6: true, IPv6Network: 'fd00:244::/48' },
      bigips: [
        {
          name: 'bigip-1',
          mode: 'static-routes',
          publicIP: '10.1.10.245',
          publicIPv6: 'fd01::245',
        },
      ],
    });
    const node = kubeNode(11, {
      podCIDRs: ['10.244.11.0/24', 'fd00:244:0:11::/64'],
      internalIPs: ['10.1.10.11', 'fd01::11'],
    });
    const ipv6Route = {
      ...siteRoute(11),
      path: '/Common/flannel-site-a-fd00-244-0-11---64',
      network: 'fd00:244:0:11::/64',
      gateway: 'fd01::11',
    };
    expect(isJoinWithheld([siteRoute(11), ipv6Route], [node], {}, site)).toBe(false);
    expect(isJoinWithheld([siteRoute(11), ipv6Route, siteRoute(31)], [node], {}, site)).toBe(true);
  });

  it('counts a former address that an event has shown for the cluster', () => {
    const routes = [siteRoute(11), siteRoute(12), ...STALE_ROUTES];
    const events = afterEvents({ '10.244.12.0/24': ['10.1.10.12'] });
    expect(isJoinWithheld(routes, [nodeOf(11), nodeOf(12, 22)], events)).toBe(false);
    expect(isJoinWithheld(routes, [nodeOf(11)], events)).toBe(false);

    const otherEvents = afterEvents({ '10.244.12.0/24': ['10.1.10.32'] });
    expect(isJoinWithheld(routes, [nodeOf(11), nodeOf(12, 22)], otherEvents)).toBe(true);
  });

  it('counts a machine once while only some of its routes have followed its new address', () => {
    const podCIDRs = ['10.244.11.0/24', '10.244.12.0/24'];
    const routes = [siteRoute(11, 21), siteRoute(12, 11), ...STALE_ROUTES];
    const events = afterEvents({
      '10.244.11.0/24': ['10.1.10.11'],
      '10.244.12.0/24': ['10.1.10.11'],
    });
    expect(isJoinWithheld(routes, [kubeNode(21, { podCIDRs })], events)).toBe(true);
  });

  it('ignores routes that lead nowhere, or lie outside the cluster CIDR', () => {
    const blackhole = { ...siteRoute(31), gateway: null, blackhole: true as const };
    const outside = { ...siteRoute(32), network: '10.245.32.0/24' };
    expect(isJoinWithheld([siteRoute(11), blackhole, outside], [nodeOf(11)])).toBe(false);
  });

  it('needs confirmation if no route leads to a machine', () => {
    expect(isJoinWithheld([], [nodeOf(11)])).toBe(true);
    expect(isJoinWithheld([], [nodeOf(11)], { kubernetesClusterId: 'c1' })).toBe(false);
  });

  it('counts a route to an address in gateways neither way', () => {
    const gateways = { '10.244.12.0/24': '10.1.10.2', '10.244.13.0/24': '10.1.10.3' };
    const site = buildSite({
      subnetManager: 'kubernetes',
      network: { Network: '10.244.0.0/16' },
      bigips: [{ name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245', gateways }],
    });
    const routes = [siteRoute(11), siteRoute(12, 2), siteRoute(13, 3)];
    expect(isJoinWithheld(routes, [nodeOf(11)], {}, site)).toBe(false);
    expect(isJoinWithheld(routes, [nodeOf(11, 21), nodeOf(12), nodeOf(13)], {}, site)).toBe(true);
  });

  it('is judged for each BIG-IP by itself', () => {
    const site = buildSite({
      subnetManager: 'kubernetes',
      network: { Network: '10.244.0.0/16' },
      bigips: [
        { name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' },
        { name: 'bigip-2', mode: 'static-routes', publicIP: '10.1.10.246' },
      ],
    });
    const observeBigip = (routes: NonNullable<Device['routes']>) => [
      ...observeCluster({ routes }).bigips.values(),
    ];
    const results = [...observeBigip([siteRoute(11)]), ...observeBigip(STALE_ROUTES)];
    const bigips = new Map(results.map((result, index) => [`bigip-${index + 1}`, result]));
    const observed = observeCluster({}, { bigips, kubernetesClusterId: 'c2' });

    const { risks } = planApply({ ...site, clusterId: 'c1' }, observed, () => true);
    const places = risks.filter(({ id }) => id === 'cluster-id-differs').map(({ place }) => place);
    expect(places).toEqual(['bigip-2']);
  });

  it('needs no confirmation if it only saves the configuration', () => {
    const outside = { ...siteRoute(32), gateway: '10.1.10.99' };
    const members = [{ pool: '/apps/web', address: '10.244.32.5', monitored: 'up' as const }];
    const observed = observeCluster(
      { routes: [siteRoute(11), outside], members },
      { nodes: read([nodeOf(11)]), kubernetesClusterId: 'c2' },
    );
    const options = { ...DEFAULT_APPLY_OPTIONS, save: true };
    const { changes, risks } = planApply(
      { ...SITE, clusterId: 'c1' },
      observed,
      () => true,
      options,
    );
    expect(changes).toMatchObject([{ target: 'saved-config' }]);
    expect(risks).toEqual([]);
  });
});

it('reports no such risk if the ID is equal or was not read', () => {
  expect(isJoinWithheld(STALE_ROUTES, [nodeOf(11)])).toBe(true);
  expect(isJoinWithheld(STALE_ROUTES, [nodeOf(11)], { kubernetesClusterId: 'c1' })).toBe(false);

  const observed = observeCluster({ routes: STALE_ROUTES });
  const { risks } = planApply({ ...SITE, clusterId: 'c1' }, observed, () => true);
  expect(risks.map(({ id }) => id)).not.toContain('cluster-id-differs');
});
