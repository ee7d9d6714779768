import fc from 'fast-check';
import { expect, it } from 'vitest';
import { type Lease, leasePublicIPs } from '../../../../src/flannel/lease.ts';
import { filterPodLeases } from '../../../../src/leases/bigip-lease.ts';
import { getObservedLeases } from '../../../../src/leases/leases.ts';
import { isAddressInSubnet, parseBigipSubnet } from '../../../../src/model/bigip/addresses.ts';
import type { Attributes } from '../../../../src/model/bigip/attributes.ts';
import { type DeviceState, listTunnelSelfIps } from '../../../../src/model/bigip/device-state.ts';
import type { Change, Plan } from '../../../../src/model/change.ts';
import { type Finding, isBlocking } from '../../../../src/model/finding.ts';
import { addressToString } from '../../../../src/net/address.ts';
import { planApply } from '../../../../src/plan/apply.ts';
import { isReached, traceReachability } from '../../../../src/plan/bigip/reachability.ts';
import { stepToChange } from '../../../../src/plan/bigip/step.ts';
import { renderTmshCommands } from '../../../../src/plan/bigip/tmsh.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../../../src/plan/options.ts';
import { diagnoseSite, read } from '../../doctor/observations.ts';
import { changed, endOf } from './refusals.ts';
import {
  after,
  liveIn,
  MODES,
  type Mode,
  newWorld,
  podOf,
  siteIn,
  started,
  stopped,
  type World,
  withoutCis,
  withoutObject,
  writtenByCis,
} from './world.ts';

/** The nodes whose pods get packets of the BIG-IP, on which a second, plain look must agree, and answer them. */
function reachedIn(world: World): readonly number[] {
  const { device } = world;
  const site = siteIn(world);
  const leases = getObservedLeases(liveIn(world), site) ?? [];
  const ways = site.bigips.flatMap((one) =>
    traceReachability(filterPodLeases(leases, site), device, one, site),
  );
  const isAnswered = leases.some((lease) => leadsTo(lease, device));
  const reached = ways.map(({ lease, subnet, ...way }) => {
    const n = Number((subnet.base >> 8n) & 255n);
    const end = endOf(device, podOf(n));
    const other = endOf(device, `10.244.${n}.207`);
    const mac = typeof lease.value === 'string' ? null : lease.value.vtepMAC;
    const [address] = leasePublicIPs(lease).map(addressToString);
    // A route leads to all pods; an ARP entry to one.
    const isWhole = end?.mac !== null || other?.node === address;
    const isThere = end?.node === address && isWhole && (end?.mac === null || end?.mac === mac);
    expect(isReached(way), `node ${n} lacks ${way.missing?.text}`).toBe(isThere);
    return isThere && (end?.mac === null || isAnswered) ? n : 0;
  });
  return reached.filter(Boolean);
}

/** Whether nodes send answers to the tunnel of the BIG-IP by this lease. */
function leadsTo({ value, subnets }: Lease, device: DeviceState): boolean {
  const addresses = listTunnelSelfIps(device).map(({ address }) => address);
  return (
    typeof value !== 'string' &&
    value.vtepMAC === device.mac &&
    value.publicIPs.some((one) => addressToString(one) === device.tunnel?.localAddress) &&
    subnets.some((subnet) => addresses.some((address) => isAddressInSubnet(address, subnet)))
  );
}

type Events = Readonly<Record<string, (world: World) => World>>;

interface Asked {
  readonly prune?: boolean;
  readonly adopt?: string;
  readonly only?: string;
  /** After how many writes it is interrupted. */
  readonly cut?: number;
}

function planIn(world: World, { prune = false, adopt, only }: Asked): Plan {
  const isAsked = (place: string) => only === undefined || place === only;
  const options = { ...DEFAULT_APPLY_OPTIONS, prune, adopt: adopt ?? null };
  const { changes, ...plan } = planApply(siteIn(world), liveIn(world), isAsked, options);
  const closed = plan.findings.filter(isBlocking).map(({ place }) => place);
  const isOpen = ({ place, needs = [] }: Change) =>
    ![place, ...needs].some((one) => closed.includes(one));
  return { ...plan, changes: changes.filter(isOpen) };
}

/** Whether a route or a Node is deleted only to be made again at once. */
function isMadeAgain(change: Change, then: Change | undefined): boolean {
  const nameOf = ({ kind, object, before, after }: Change) =>
    (kind === 'device' && ((before ?? after) as Attributes | null)?.['network']) || object;
  const isNext = change.action === 'delete' && then?.action === 'create';
  return isNext && nameOf(change) === nameOf(then);
}

/** Carries out a plan, after each write of which no node may be lost. */
function applied(world: World, asked: Asked): World {
  const live = liveIn(world);
  const { changes } = planIn(world, asked);
  let [now, reached] = [world, reachedIn(world)];
  for (const [i, change] of changes.slice(0, asked.cut).entries()) {
    const what = `${change.action} ${change.object}`;
    const next = after(now, change, live);
    if (typeof next === 'string') throw new Error(`${what} is refused: ${next}`);
    now = next;
    if (isMadeAgain(change, changes[i + 1])) continue;
    const left = reachedIn(now);
    const lost = reached.filter((n) => !left.includes(n));
    expect(lost, `lost by ${what}`).toEqual([]);
    reached = left;
  }
  return now;
}

/** What doctor says is broken. */
function faultsIn(world: World): readonly string[] {
  const { etcd, nodes, host } = liveIn(world);
  const bigip = read(world.device);
  const { checks } = diagnoseSite({ site: siteIn(world), etcd, nodes, host, bigip });
  return checks.flatMap(({ status, message }) => (status === 'fail' ? message : []));
}

/**
 * Carries out a whole plan. The next one is empty; with `--prune`, it may be for what had to wait. Then doctor says whether
 * packets flow.
 */
function finished(world: World, asked: Asked): World {
  const first = applied(world, asked);
  const then = asked.prune ? applied(first, asked) : first;
  const { changes, findings, reach: [reach] = [] } = planIn(then, asked);
  expect(changes).toEqual([]);
  if (asked.only || !reach?.nodes) return then;
  const faults = faultsIn(then);
  if (reach.now < reach.nodes) expect(faults).not.toEqual([]);
  else if (findings.length === 0) expect(faults).toEqual([]);
  return then;
}

/** Does what a finding says, on the BIG-IP or with this program. */
function obeyed(world: World, { fix: advice = '', byHand = [] }: Finding): World {
  const fix = advice.toString();
  if (fix.startsWith('Run `flannel-bigip apply --adopt`')) return applied(world, { adopt: '' });
  if (fix.startsWith('Run `flannel-bigip apply --prune --adopt`') && world.mode === 'routes') {
    return finished(world, { prune: true, adopt: '' });
  }
  const lines = renderTmshCommands(byHand).make.slice(0, -1);
  const said = lines.filter((line) => fix.includes(`tmsh ${line}`));
  // Each line is tried, so none is only text.
  expect(fix.match(/\btmsh (?:delete|modify|create) /g) ?? []).toHaveLength(said.length);
  if (said.length === 0) return world;
  const start = fix.startsWith('Run `flannel-bigip apply` first') ? applied(world, {}) : world;
  const device = byHand.reduce((now: DeviceState, { object: path, ...step }) => {
    const action = step.after === null ? 'delete' : 'update';
    const next = changed(now, stepToChange('bigip-1', { ...step, action, path }));
    if (typeof next === 'string') throw new Error(`${fix}: refused: ${next}`);
    return next;
  }, start.device);
  return { ...start, device };
}

/** A finding is gone once somebody has done what it says, and no node is lost by that. */
function isTrue(world: World, finding: Finding): void {
  const then = obeyed(world, finding);
  if (then === world) return;
  const left = reachedIn(then);
  const { rule, object, fix } = finding;
  expect(
    reachedIn(world).filter((n) => !left.includes(n)),
    fix?.toString(),
  ).toEqual([]);
  const { findings } = planIn(applied(then, {}), {});
  const still = findings.filter((one) => one.rule === rule && one.object === object);
  expect(still, `still said after: ${fix}`).toEqual([]);
}

/** Somebody, or CIS, has made a route to each node already. */
function withRoutesOf(world: World, nameOf: (node: string, gateway: string) => string): World {
  const { device, nodes } = world;
  const taken = device.routes.map(({ network }) => network);
  // A BIG-IP refuses any other gateway.
  const isBeside = (gateway: string) =>
    device.selfIps.some(({ address }) => isAddressInSubnet(gateway, parseBigipSubnet(address)));
  const routes = nodes.flatMap(({ name, internalIPs: [gateway = ''], podCIDR }) =>
    podCIDR && isBeside(gateway) && !taken.includes(podCIDR) && !isNear(device, podCIDR)
      ? [{ path: `/Common/${nameOf(name, gateway)}`, network: podCIDR, gateway, description: null }]
      : [],
  );
  return { ...world, device: { ...device, routes: [...device.routes, ...routes] } };
}

/** A BIG-IP takes no route to a network that a self IP is in. */
function isNear({ selfIps }: DeviceState, network: string): boolean {
  return selfIps.some(({ address }) => address.startsWith(network.replace(/\d+\/24$/, '')));
}

const ONLY = 'bigip-1';
const PEER = { hostname: 'bigip-2.example.com', failoverState: 'standby' };

const RUNS: Events = {
  apply: (world) => finished(world, {}),
  'apply --prune': (world) => finished(world, { prune: true }),
  'apply --adopt': (world) => finished(world, { adopt: '' }),
  'apply --only bigip-1': (world) => finished(world, { only: ONLY }),
  'apply --prune --only bigip-1': (world) => finished(world, { prune: true, only: ONLY }),
  ...eventsOf([1, 2, 3, 5, 8], 'apply, interrupted after', (world, cut) => applied(world, { cut })),
  ...eventsOf([1, 3, 6], 'apply --prune, interrupted after', (world, cut) =>
    applied(world, { prune: true, cut }),
  ),
};

const NUMBERS = [11, 12, 101];

/** What happens between two runs. */
const NEWS: Events = {
  'somebody makes routes': (world) => withRoutesOf(world, (node) => `to-${node}`),
  'CIS makes routes': (world) => withRoutesOf(world, (node, at) => `k8s-${node}-${at}`),
  'CIS writes': writtenByCis,
  'CIS is removed': withoutCis,
  'a peer joins': (world) => ({ ...world, device: { ...world.device, peers: [PEER] } }),
  ...eventsOf(Object.keys(MODES) as Mode[], 'the mode is', (world, mode) => ({ ...world, mode })),
  ...eventsOf(NUMBERS, 'boot of', started),
  ...eventsOf(NUMBERS, 'end of', stopped),
  ...eventsOf([0, 1, 2, 4, 7, 99], 'somebody deletes', withoutObject),
};

function eventsOf<T>(
  all: readonly T[],
  name: string,
  next: (world: World, one: T) => World,
): Events {
  return Object.fromEntries(all.map((one) => [`${name} ${one}`, (world) => next(world, one)]));
}

/** Walks that random ones seldom take. */
const EXAMPLES = [
  // A pool of CIS has the address of a node, whose ARP entry hides it from static routes.
  ['the mode is cis', 'apply', 'CIS writes', 'the mode is routes', 'apply', 'apply --prune'],
  // A node has left behind a route to what is the BIG-IP's own subnet now.
  ['boot of 101', 'apply', 'end of 101', 'the mode is no cis', 'apply'],
  // A node has the subnet of the old tunnel, where a self IP still is.
  [
    ...['the mode is no cis', 'apply', 'the mode is routes', 'somebody deletes 99'],
    ...['boot of 101', 'apply', 'apply --prune'],
  ],
  // The BIG-IP stays as it is, since CIS writes its tables, and so does the lease that answers need.
  ['the mode is cis', 'apply', 'CIS writes', 'the mode is no cis', 'apply --prune'],
  // Nodes send no answers to the tunnel, since a node has its subnet.
  [
    ...['apply', 'the mode is no cis', 'apply, interrupted after 8', 'boot of 101'],
    ...['apply', 'apply --prune'],
  ],
  // The first address of the subnet is a next hop, not free for a self IP.
  ['the mode is no cis', 'apply', 'the mode is cis', 'apply'],
];

const EVENTS = { ...RUNS, ...NEWS };
const NAMES = fc.oneof(
  fc.constantFrom(...Object.keys(RUNS)),
  fc.constantFrom(...Object.keys(NEWS)),
);

it.each(['etcd', 'kubernetes'] as const)(
  'apply converges from any state without making a node unreachable (leases in %s)',
  (store) => {
    fc.assert(
      fc.property(fc.array(NAMES, { minLength: 3, maxLength: 12 }), (walk) => {
        walk.reduce((world, name) => EVENTS[name]?.(world) ?? world, newWorld(store));
      }),
      { seed: 1, numRuns: 150, examples: EXAMPLES.map((walk) => [walk]) },
    );
  },
);

it.each(['etcd', 'kubernetes'] as const)(
  'following a fix resolves its finding without making a node unreachable (leases in %s)',
  (store) => {
    fc.assert(
      fc.property(fc.array(fc.constantFrom(...Object.keys(EVENTS)), { maxLength: 8 }), (walk) => {
        const world = walk.reduce((now, name) => EVENTS[name]?.(now) ?? now, newWorld(store));
        for (const finding of planIn(world, {}).findings) isTrue(world, finding);
      }),
      { seed: 1, numRuns: 100 },
    );
  },
);

const MODE_CHANGES = (['etcd', 'kubernetes'] as const).flatMap((store) =>
  Object.keys(MODES).flatMap((from) => Object.keys(MODES).map((to) => ({ store, from, to }))),
);

// Most manual steps are advised between a change of mode and the next apply. Random walks rarely get there, because it
// takes four events in the right order, so these states are enumerated.
it.each(MODE_CHANGES)(
  'advised manual steps cut off no node after a change from $from to $to (leases in $store)',
  ({ store, from, to }) => {
    const walk = [`the mode is ${from}`, 'apply', 'CIS writes', 'apply', `the mode is ${to}`];
    const switched = walk.reduce((now, name) => EVENTS[name]?.(now) ?? now, newWorld(store));
    const variants = Object.values(NEWS).map((event) => event(switched));

    for (const world of [switched, ...variants]) {
      for (const finding of planIn(world, {}).findings) isTrue(world, finding);
    }
  },
);

it.each([
  ['every pool member has an ARP entry', []],
  ['each node has a newer pool member without an ARP entry', ['10.244.11.8', '10.244.12.8']],
])('advises apply before deleting the ARP entries of a removed CIS when %s', (_, newPods) => {
  const walk = ['the mode is cis', 'apply', 'CIS writes', 'the mode is no cis'];
  const world = walk.reduce((now, name) => EVENTS[name]?.(now) ?? now, newWorld('etcd'));
  const added = newPods.map((address) => ({ pool: '/Common/new', address, monitored: null }));
  const device = { ...world.device, members: [...world.device.members, ...added] };

  const { findings } = planIn({ ...world, device }, {});

  const advice = findings.find(({ rule }) => rule === 'fdb-not-ours')?.fix;
  expect(advice?.toString()).toMatch(
    /^Run `flannel-bigip apply` first, .*\n {2}tmsh delete net arp /s,
  );
});
