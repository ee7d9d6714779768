import { describe, expect, it } from 'vitest';
import { planBigips } from '../../../../../src/commands/watch/routes/route-decision.ts';
import type { StoredKey } from '../../../../../src/core/flannel/snapshot.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { PoolMember } from '../../../../../src/core/model/bigip/objects.ts';
import { filterDeviceChanges } from '../../../../../src/core/model/change.ts';
import { simulateChanges } from '../../../../../src/core/plan/bigip/simulate.ts';
import { decideWrites } from '../../../../../src/core/plan/gate/gate.ts';
import { Resolver } from '../../../../../src/core/traffic/routing/resolver.ts';
import { read } from '../../../commands/doctor/pure/observations.ts';
import { BIGIP, buildEtcdOnlyState, buildSite, buildSnapshot, node } from '../../../snapshots.ts';
import { IN_SYNC_DEVICE } from './states.ts';

const SITE = buildSite({ bigips: [{ ...BIGIP, cis: false }] });
const MAC = '0a:f1:00:00:00:01';
const OTHER_NODES = [node(71), node(72), node(73)];

/** Writes or renews the lease of 10.244.N.0/24 at 10.1.10.N. Each call yields a higher revision. */
const pinnedLease = (n: number) => node(n, { BackendData: { VtepMAC: MAC } });

/** Runs one round of `watch`, which writes only the first `writeLimit` changes. */
function reconcile(device: DeviceState, leases: readonly StoredKey[], writeLimit = Infinity) {
  const sortedLeases = leases.toSorted((a, b) => a.key.localeCompare(b.key));
  const observed = {
    ...buildEtcdOnlyState(buildSnapshot({ leases: sortedLeases })),
    bigips: new Map([['bigip-1', read({ device, unsaved: null })]]),
  };
  const plan = planBigips(['bigip-1'], SITE, observed);
  const { changes } = decideWrites(plan, observed, { level: 'unattended' });
  const writes = filterDeviceChanges(changes, 'bigip-1').slice(0, writeLimit);
  return { writes, risks: plan.risks, device: simulateChanges(device, writes) };
}

const settle = (device: DeviceState, ...leases: StoredKey[]) =>
  reconcile(device, [...OTHER_NODES, ...leases]).device;
const listWrites = (device: DeviceState, ...leases: StoredKey[]) =>
  reconcile(device, [...OTHER_NODES, ...leases]).writes;
const getEndpoint = ({ fdb }: DeviceState) => fdb.find(({ mac }) => mac === MAC)?.endpoint;
const getRouteMac = (device: DeviceState, n: number) => {
  const route = device.routes.find(({ network }) => network === `10.244.${n}.0/24`);
  return route && new Resolver(device).resolveRoute(route).vtepMac;
};
const withMember = (device: DeviceState, member: Partial<PoolMember>): DeviceState => ({
  ...device,
  members: [{ pool: '/Common/web', address: '10.244.40.7', monitored: 'up', ...member }],
});

const OLD_LEASE = pinnedLease(40);
const BEFORE_MOVE = settle(IN_SYNC_DEVICE, OLD_LEASE);

describe.each([20, 60])('a pinned MAC that moves from 10.244.40.0/24 to 10.244.%i.0/24', (n) => {
  const newLease = pinnedLease(n);
  const newEndpoint = `10.1.10.${n}`;

  it.each<[string, Partial<PoolMember>]>([
    ['in another subnet', { address: '10.244.71.7' }],
    ['down', { monitored: 'down' }],
    ['forced offline', { monitored: null, isForcedOffline: true }],
    ['in another route domain', { address: '10.244.40.7%2' }],
  ])('takes the FDB record without a risk if the only member is %s', (_, member) => {
    const leases = [...OTHER_NODES, OLD_LEASE, newLease];
    const { device, risks } = reconcile(withMember(BEFORE_MOVE, member), leases);
    expect(risks).toEqual([]);
    expect(getEndpoint(device)).toBe(newEndpoint);
    expect(listWrites(device, OLD_LEASE, newLease)).toEqual([]);
  });

  it.each(['up', null] as const)(
    'gets a route at once, and the record once the old member is no longer %s',
    (monitored) => {
      const leases = [...OTHER_NODES, OLD_LEASE, newLease];
      const { device, risks } = reconcile(withMember(BEFORE_MOVE, { monitored }), leases);
      expect(new Set(risks.map(({ id }) => id))).toEqual(new Set(['members-redirected']));
      expect([getEndpoint(device), getRouteMac(device, n)]).toEqual(['10.1.10.40', MAC]);

      const memberDown = withMember(device, { monitored: 'down' });
      expect(getEndpoint(settle(memberDown, newLease, pinnedLease(40)))).toBe(newEndpoint);
    },
  );

  it('keeps the record whichever lease is renewed', () => {
    const device = settle(BEFORE_MOVE, OLD_LEASE, newLease);
    expect(listWrites(device, newLease, pinnedLease(40))).toEqual([]);
    expect(listWrites(device, pinnedLease(40), pinnedLease(n))).toEqual([]);
  });

  it('takes the record although a lower next hop is free', () => {
    const isNotOfFirstNode = ({ path }: { path: string }) => !/244\.(11\.0-24|100\.1)$/.test(path);
    const crowded = settle(IN_SYNC_DEVICE, node(11), OLD_LEASE);
    const routes = crowded.routes.filter(isNotOfFirstNode);
    const withGap = { ...crowded, routes, arp: crowded.arp.filter(isNotOfFirstNode) };
    expect(withGap.arp).toHaveLength(crowded.arp.length - 1);
    expect(getEndpoint(settle(withGap, OLD_LEASE, newLease))).toBe(newEndpoint);
  });

  it('takes the record if the new subnet has the stale route of another node', () => {
    const withStaleRoute = settle(settle(IN_SYNC_DEVICE, node(n)), OLD_LEASE);
    const device = settle(withStaleRoute, OLD_LEASE, newLease);
    expect([getEndpoint(device), getRouteMac(device, n)]).toEqual([newEndpoint, MAC]);
    expect(listWrites(device, OLD_LEASE, newLease)).toEqual([]);
  });

  it.each([1, 2])('finishes a run that was interrupted after %i writes', (writeLimit) => {
    const { device } = reconcile(BEFORE_MOVE, [...OTHER_NODES, OLD_LEASE, newLease], writeLimit);
    expect(settle(device, newLease, pinnedLease(40))).toEqual(
      settle(BEFORE_MOVE, OLD_LEASE, newLease),
    );
  });

  it('keeps the record if the routes are deleted', () => {
    const moved = settle(BEFORE_MOVE, OLD_LEASE, newLease);
    const otherRoutes = moved.routes.filter(({ network }) => network !== '10.244.40.0/24');
    for (const routes of [otherRoutes, []])
      expect(getEndpoint(settle({ ...moved, routes }, newLease, pinnedLease(40)))).toBe(
        newEndpoint,
      );
  });

  it('follows the later write on a BIG-IP that has seen neither lease', () => {
    const device = settle(IN_SYNC_DEVICE, OLD_LEASE, newLease);
    expect(getEndpoint(device)).toBe(newEndpoint);
    expect(listWrites(device, newLease, pinnedLease(40))).toEqual([]);
  });

  it('follows the only node of a cluster once its old member is down', () => {
    const onlyNode = reconcile(IN_SYNC_DEVICE, [OLD_LEASE]).device;
    const held = reconcile(withMember(onlyNode, {}), [OLD_LEASE, newLease]).device;
    expect([getEndpoint(held), getRouteMac(held, n)]).toEqual(['10.1.10.40', MAC]);
    const { device } = reconcile(withMember(held, { monitored: 'down' }), [OLD_LEASE, newLease]);
    expect(getEndpoint(device)).toBe(newEndpoint);
  });
});
