import { describe, expect, it } from 'vitest';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { PoolMember } from '../../../../../src/core/model/bigip/objects.ts';
import type { Plan } from '../../../../../src/core/model/change.ts';
import type { ObservedState } from '../../../../../src/core/model/state.ts';
import { planApply } from '../../../../../src/core/plan/apply.ts';
import { simulateChanges } from '../../../../../src/core/plan/bigip/simulate.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../../../../src/core/plan/options.ts';
import { planRemoval } from '../../../../../src/core/plan/remove.ts';
import type { Site } from '../../../../../src/core/site/site.ts';
import { read } from '../../../commands/doctor/pure/observations.ts';
import {
  BIGIP,
  buildEtcdOnlyState,
  buildSite,
  buildSnapshot,
  NETWORK,
  node,
} from '../../../snapshots.ts';
import { IN_SYNC_DEVICE, UNCONFIGURED_DEVICE } from './states.ts';

/** One of two clusters that have a site with the name site-a, on the same BIG-IP. */
interface Cluster {
  readonly site: Site;
  /** By the last number of their address, with their subnet. */
  readonly nodes: Readonly<Record<number, string>>;
}

function observeCluster({ site, nodes }: Cluster, device: DeviceState): ObservedState {
  const leases = Object.entries(nodes).map(([n, subnet]) => node(Number(n), {}, `${subnet}-24`));
  const keys = buildSnapshot({ config: site.network.text, leases });
  return {
    ...buildEtcdOnlyState(keys),
    bigips: new Map([['bigip-1', read({ device, unsaved: null })]]),
  };
}

function carriedOut(device: DeviceState, { changes }: Pick<Plan, 'changes'>): DeviceState {
  return changes.reduce(
    (current, change) => (change.kind === 'device' ? simulateChanges(current, [change]) : current),
    device,
  );
}

function plan(cluster: Cluster, device: DeviceState, prune = false): Plan {
  const only = (place: string) => place === 'bigip-1';
  return planApply(cluster.site, observeCluster(cluster, device), only, {
    ...DEFAULT_APPLY_OPTIONS,
    prune,
  });
}

const ROUTED = { name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' };
const OTHER = {
  ...NETWORK,
  Network: '10.245.0.0/16',
  SubnetMin: '10.245.10.0',
  SubnetMax: '10.245.99.0',
};
const TUNNEL = { ...BIGIP, cis: false };
const NODES = { 11: '10.244.11.0', 12: '10.244.12.0' };

describe('two clusters whose sites have the same name, on one BIG-IP', () => {
  it.each([
    ['routes', UNCONFIGURED_DEVICE, ROUTED, ROUTED],
    [
      'a tunnel',
      IN_SYNC_DEVICE,
      TUNNEL,
      { ...TUNNEL, subnet: '10.245.100.0/24', selfIP: '10.245.100.10' },
    ],
  ])('never delete the entries of the other site (%s)', (_, emptyDevice, first, second) => {
    const firstCluster = { site: buildSite({ bigips: [first] }), nodes: NODES };
    const other = {
      site: buildSite({ network: OTHER, bigips: [second] }),
      nodes: { 21: '10.245.21.0', 22: '10.245.22.0' },
    };
    const both = [firstCluster, other].reduce((device, cluster) => {
      const { risks, changes } = plan(cluster, device);
      expect({ risks, deleted: changes.filter(({ action }) => action === 'delete') }).toEqual({
        risks: [],
        deleted: [],
      });
      return carriedOut(device, { changes });
    }, emptyDevice);
    expect(both.routes).toHaveLength(4);
    for (const cluster of [firstCluster, other]) {
      const { changes, risks, findings } = plan(cluster, both, true);
      expect({ changes, risks }).toEqual({ changes: [], risks: [] });
      const outsideFindings = findings.filter(({ rule }) => rule === 'route-outside-network');
      expect(outsideFindings.map(({ severity }) => severity)).toEqual(['warning', 'warning']);
    }
  });

  it('keep their routes to the same cluster CIDR in separate route domains', () => {
    const inDomain = (routeDomain: number) => ({
      site: buildSite({ bigips: [{ ...ROUTED, management: { routeDomain } }] }),
      nodes: NODES,
    });
    const [underlay] = UNCONFIGURED_DEVICE.selfIps;
    const selfIps = ['', '%2'].flatMap((domain) =>
      underlay ? [{ ...underlay, address: `10.1.10.245${domain}/24` }] : [],
    );
    const first = carriedOut(
      { ...UNCONFIGURED_DEVICE, selfIps },
      plan(inDomain(0), { ...UNCONFIGURED_DEVICE, selfIps }),
    );
    const both = carriedOut(first, plan(inDomain(2), first));
    expect(both.routes).toHaveLength(4);
    expect(plan(inDomain(0), both, true).changes).toEqual([]);
  });
});

it('remove deletes the routes of its site, and reports those that may belong to a site with the same name', () => {
  const cluster = { site: buildSite({ bigips: [ROUTED] }), nodes: NODES };
  const deviceWithOwnRoutes = carriedOut(UNCONFIGURED_DEVICE, plan(cluster, UNCONFIGURED_DEVICE));
  const other = {
    site: buildSite({ network: OTHER, bigips: [ROUTED] }),
    nodes: { 21: '10.245.21.0' },
  };
  const observed = observeCluster(
    cluster,
    carriedOut(deviceWithOwnRoutes, plan(other, deviceWithOwnRoutes)),
  );
  const { changes, findings } = planRemoval(['bigip-1'], observed, cluster.site, () => true, false);
  expect(changes.map(({ object }) => object)).toEqual([
    ...deviceWithOwnRoutes.routes.map(({ path }) => path),
    'sys config',
  ]);
  expect(findings).toMatchObject([
    { rule: 'route-outside-network', place: 'bigip-1' },
    { rule: 'still-declared' },
  ]);
});

it('does not prune the tunnel of another cluster', () => {
  const cluster = {
    site: buildSite({ network: OTHER, bigips: [ROUTED] }),
    nodes: { 21: '10.245.21.0' },
  };
  const configured = carriedOut(IN_SYNC_DEVICE, plan(cluster, IN_SYNC_DEVICE));
  expect(plan(cluster, configured, true)).toMatchObject({ changes: [], findings: [] });
});

describe('a route inside the network, to a subnet that no node has', () => {
  const cluster = { site: buildSite({ bigips: [ROUTED] }), nodes: NODES };
  const configured = carriedOut(
    UNCONFIGURED_DEVICE,
    plan({ ...cluster, nodes: { ...NODES, 13: '10.244.13.0' } }, UNCONFIGURED_DEVICE),
  );
  const [, , third] = configured.routes;
  const withMember = (monitored: PoolMember['monitored']): DeviceState => ({
    ...configured,
    members: [{ pool: '/Common/web', address: '10.244.13.7', monitored }],
  });

  it('is kept while pool members behind it are up, with a tmsh command to delete it', () => {
    const { changes, risks, findings } = plan(cluster, withMember('up'), true);
    expect({ changes, risks }).toEqual({ changes: [], risks: [] });
    expect(findings).toMatchObject([
      {
        ...{ rule: 'route-in-use', severity: 'warning', place: 'bigip-1', object: third?.path },
        fix: expect.stringContaining('tmsh delete net route flannel-site-a-10.244.13.0-24'),
      },
    ]);
  });

  it('is deleted once its pool members are down, or if its gateway is a node of this cluster', () => {
    const deleted = ({ changes }: Plan) =>
      changes.filter(({ action }) => action === 'delete').map(({ object }) => object);
    expect(deleted(plan(cluster, withMember('down')))).toEqual([third?.path]);
    const moved = { ...cluster, nodes: { ...NODES, 13: '10.244.14.0' } };
    expect(deleted(plan(moved, withMember('up')))).toEqual([third?.path]);
  });

  it('is updated if a node with another IP gets the subnet', () => {
    const moved = { ...cluster, nodes: { ...NODES, 33: '10.244.13.0' } };
    expect(plan(moved, withMember('up')).changes[0]).toMatchObject({
      ...{ action: 'update', object: third?.path, after: { gateway: '10.1.10.33' } },
    });
  });
});
