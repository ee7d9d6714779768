/**
 * A walk is a sequence of named events, such as `apply` or the boot of a node. no-node-lost.test.ts runs the hand-written walks and the
 * first random ones, and test/release/random-walks.test.ts runs all random ones.
 */
import * as fc from 'fast-check';
import { expect } from 'vitest';
import { type Lease, leasePublicIPs } from '../../../../../src/core/flannel/lease.ts';
import { getObservedLeases } from '../../../../../src/core/leases/leases.ts';
import { type Advice, listCommands } from '../../../../../src/core/model/advice.ts';
import {
  isAddressInSubnet,
  parseBigipSubnet,
} from '../../../../../src/core/model/bigip/addresses.ts';
import type { Attributes } from '../../../../../src/core/model/bigip/attributes.ts';
import {
  type DeviceState,
  listTunnelSelfIps,
} from '../../../../../src/core/model/bigip/device-state.ts';
import type { Change, Plan } from '../../../../../src/core/model/change.ts';
import { type Finding, isBlocking } from '../../../../../src/core/model/finding.ts';
import { planApply } from '../../../../../src/core/plan/apply.ts';
import { stepToChange } from '../../../../../src/core/plan/bigip/step.ts';
import { renderTmshCommands } from '../../../../../src/core/plan/bigip/tmsh.ts';
import { previewWrites } from '../../../../../src/core/plan/gate/gate.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../../../../src/core/plan/options.ts';
import { ClusterView } from '../../../../../src/core/traffic/cluster-view.ts';
import { isReached } from '../../../../../src/core/traffic/routing/reachability.ts';
import { Traffic } from '../../../../../src/core/traffic/traffic.ts';
import { addressToString } from '../../../../../src/util/net/address.ts';
import { type BatchOptions, testPropertyInBatches } from '../../../../support/batches.ts';
import { diagnoseSite, read } from '../../../commands/doctor/pure/observations.ts';
import { applyDeviceChange, findDestination } from './refusals.ts';
import {
  applyChange,
  bootNode,
  buildWorldSite,
  deleteObject,
  MODES,
  type Mode,
  newWorld,
  observeWorld,
  podOf,
  removeCis,
  removeNode,
  type World,
  writeCisEntries,
} from './world.ts';

/** Lists the nodes whose pods receive the BIG-IP's packets and can reply. Checks the planner's verdict against a simpler model. */
function listReachableNodes(world: World): readonly number[] {
  const { device } = world;
  const site = buildWorldSite(world);
  const leases = getObservedLeases(observeWorld(world), site) ?? [];
  const paths = site.bigips.flatMap(
    (bigip) => new Traffic(bigip, device, new ClusterView(site, leases, observeWorld(world))).paths,
  );
  const hasReturnPath = leases.some((lease) => pointsToTunnel(lease, device));
  const reached = paths.map(({ lease, subnet, ...path }) => {
    const n = Number((subnet.base >> 8n) & 255n);
    const destination = findDestination(device, podOf(n));
    const otherDestination = findDestination(device, `10.244.${n}.207`);
    const mac = typeof lease.value === 'string' ? null : lease.value.vtepMAC;
    const [address] = leasePublicIPs(lease).map(addressToString);
    // A route leads to all pods; an ARP entry to one.
    const coversAllPods = destination?.mac !== null || otherDestination?.node === address;
    const reachesNode =
      destination?.node === address &&
      coversAllPods &&
      (destination?.mac === null || destination?.mac === mac);
    expect(isReached(path), `node ${n} lacks ${path.missing?.reason}`).toBe(reachesNode);
    return reachesNode && (destination?.mac === null || hasReturnPath) ? n : 0;
  });
  return reached.filter(Boolean);
}

/** Whether the lease makes nodes send return traffic to the BIG-IP's tunnel. */
function pointsToTunnel({ value, subnets }: Lease, device: DeviceState): boolean {
  const addresses = listTunnelSelfIps(device).map(({ address }) => address);
  return (
    typeof value !== 'string' &&
    value.vtepMAC === device.mac &&
    value.publicIPs.some((publicIP) => addressToString(publicIP) === device.tunnel?.localAddress) &&
    subnets.some((subnet) => addresses.some((address) => isAddressInSubnet(address, subnet)))
  );
}

type Events = Readonly<Record<string, (world: World) => World>>;

interface ApplyRequest {
  readonly prune?: boolean;
  readonly adopt?: string;
  readonly only?: string;
  /** After how many writes it is interrupted. */
  readonly cut?: number;
}

export function planWorld(world: World, { prune = false, adopt, only }: ApplyRequest): Plan {
  const isSelected = (place: string) => only === undefined || place === only;
  const options = { ...DEFAULT_APPLY_OPTIONS, prune, adopt: adopt ?? null };
  const observed = observeWorld(world);
  const { changes, ...plan } = previewWrites(
    planApply(buildWorldSite(world), observed, isSelected, options),
    observed,
  ).plan;
  const blockedTargets = plan.findings.filter(isBlocking).map(({ place }) => place);
  const isUnblocked = ({ place, needs = [] }: Change) =>
    ![place, ...needs].some((target) => blockedTargets.includes(target));
  return { ...plan, changes: changes.filter(isUnblocked) };
}

/** Whether a route or a Node is deleted only to be made again at once. */
function isRecreated(change: Change, nextChange: Change | undefined): boolean {
  const nameOf = ({ kind, object, before, after }: Change) =>
    (kind === 'device' && ((before ?? after) as Attributes | null)?.['network']) || object;
  const isNext = change.action === 'delete' && nextChange?.action === 'create';
  return isNext && nameOf(change) === nameOf(nextChange);
}

/** Carries out a plan, after each write of which no node may be lost. */
function applyPlan(world: World, request: ApplyRequest): World {
  const observed = observeWorld(world);
  const { changes } = planWorld(world, request);
  let [current, reached] = [world, listReachableNodes(world)];
  for (const [i, change] of changes.slice(0, request.cut).entries()) {
    const what = `${change.action} ${change.object}`;
    const next = applyChange(current, change, observed);
    if (typeof next === 'string') throw new Error(`${what} is refused: ${next}`);
    current = next;
    if (isRecreated(change, changes[i + 1])) continue;
    const stillReachable = listReachableNodes(current);
    const lost = reached.filter((n) => !stillReachable.includes(n));
    expect(lost, `lost by ${what}`).toEqual([]);
    reached = stillReachable;
  }
  return current;
}

/** Lists the messages of doctor's failed checks. */
function listFailures(world: World): readonly string[] {
  const { etcd, nodes, host } = observeWorld(world);
  const bigip = read(world.device);
  // doctor believes a ping that is answered, so only reachable pods may reply.
  const answers = Object.fromEntries(listReachableNodes(world).map((n) => [podOf(n), true]));
  const site = buildWorldSite(world);
  const { checks } = diagnoseSite({ site, etcd, nodes, host, bigip, pings: { answers } });
  return checks.flatMap(({ status, message }) => (status === 'fail' ? message : []));
}

/**
 * Carries out a whole plan. The next one is empty; with `--prune`, it may be for what had to wait. Then doctor says whether
 * packets flow.
 */
function applyUntilConverged(world: World, request: ApplyRequest): World {
  const first = applyPlan(world, request);
  const converged = request.prune ? applyPlan(first, request) : first;
  const { changes, findings, reach: [reach] = [] } = planWorld(converged, request);
  expect(changes).toEqual([]);
  if (request.only || !reach?.nodes) return converged;
  const failures = listFailures(converged);
  if (reach.now < reach.nodes) expect(failures).not.toEqual([]);
  else if (findings.length === 0) expect(failures).toEqual([]);
  return converged;
}

/** The kinds of fix that these tests can carry out. */
export const FIX_KINDS = ['adopt', 'prune and adopt', 'tmsh', 'apply, then tmsh'] as const;
type FixKind = (typeof FIX_KINDS)[number];

/** Lists the flannel-bigip commands that a fix recommends, each with its arguments. */
function listAdvisedCommands(fix: Advice): readonly string[] {
  return listCommands(fix).map(({ name, args }) => [name, ...args].join(' '));
}

/** Classifies a fix by its finding's rule id, manual steps and commands. Returns null if there is nothing to carry out. */
function classifyFix(world: World, { rule, fix = '', byHand = [] }: Finding): FixKind | null {
  const commands = listAdvisedCommands(fix);
  if (rule === 'network-taken') {
    if (commands.includes('apply --adopt')) return 'adopt';
    if (commands.includes('apply --prune --adopt') && world.mode === 'routes') {
      return 'prune and adopt';
    }
  }

  // A fix omits the finding's manual steps if they are unsafe. Every tmsh command that it does show must be one of the steps.
  const text = fix.toString();
  const stepCommands = renderTmshCommands(byHand).make.slice(0, -1);
  const shownCommands = stepCommands.filter((command) => text.includes(`tmsh ${command}`));
  expect(text.match(/\btmsh (?:delete|modify|create) /g) ?? []).toHaveLength(shownCommands.length);
  if (shownCommands.length === 0) return null;
  return commands.includes('apply') ? 'apply, then tmsh' : 'tmsh';
}

function runManualSteps(world: World, { fix, byHand = [] }: Finding): World {
  const device = byHand.reduce((current: DeviceState, { object: path, ...step }) => {
    const action = step.after === null ? 'delete' : 'update';
    const next = applyDeviceChange(current, stepToChange('bigip-1', { ...step, action, path }));
    if (typeof next === 'string') throw new Error(`${fix}: refused: ${next}`);
    return next;
  }, world.device);
  return { ...world, device };
}

function followFix(world: World, finding: Finding, kind: FixKind): World {
  switch (kind) {
    case 'adopt':
      return applyPlan(world, { adopt: '' });
    case 'prune and adopt':
      return applyUntilConverged(world, { prune: true, adopt: '' });
    case 'tmsh':
      return runManualSteps(world, finding);
    case 'apply, then tmsh':
      return runManualSteps(applyPlan(world, {}), finding);
  }
}

/** Expects that following a fix resolves its finding and leaves every node reachable. */
function expectFixToResolve(world: World, finding: Finding, kind: FixKind): void {
  const fixed = followFix(world, finding, kind);
  const stillReachable = listReachableNodes(fixed);
  const { rule, object, fix } = finding;
  expect(
    listReachableNodes(world).filter((n) => !stillReachable.includes(n)),
    fix?.toString(),
  ).toEqual([]);
  const { findings } = planWorld(applyPlan(fixed, {}), {});
  const unresolved = findings.filter(
    (candidate) => candidate.rule === rule && candidate.object === object,
  );
  expect(unresolved, `still reported after: ${fix}`).toEqual([]);
}

/** Tests each fix of the current plan separately, and returns the kinds of fix that were carried out. */
export function verifyFixes(world: World): readonly FixKind[] {
  return planWorld(world, {}).findings.flatMap((finding) => {
    const kind = classifyFix(world, finding);
    if (kind === null) return [];
    expectFixToResolve(world, finding, kind);
    return [kind];
  });
}

/** Adds a route to each node, as an administrator or CIS would. */
function withRoutesOf(world: World, nameOf: (node: string, gateway: string) => string): World {
  const { device, nodes } = world;
  const taken = device.routes.map(({ network }) => network);
  // A BIG-IP refuses any other gateway.
  const isOnLink = (gateway: string) =>
    device.selfIps.some(({ address }) => isAddressInSubnet(gateway, parseBigipSubnet(address)));
  const routes = nodes.flatMap(({ name, internalIPs: [gateway = ''], podCIDR }) =>
    podCIDR && isOnLink(gateway) && !taken.includes(podCIDR) && !hasSelfIpIn(device, podCIDR)
      ? [{ path: `/Common/${nameOf(name, gateway)}`, network: podCIDR, gateway, description: null }]
      : [],
  );
  return { ...world, device: { ...device, routes: [...device.routes, ...routes] } };
}

/** A BIG-IP takes no route to a network that a self IP is in. */
function hasSelfIpIn({ selfIps }: DeviceState, network: string): boolean {
  return selfIps.some(({ address }) => address.startsWith(network.replace(/\d+\/24$/, '')));
}

const ONLY = 'bigip-1';
const PEER = { hostname: 'bigip-2.example.com', failoverState: 'standby' };

const APPLY_RUNS: Events = {
  apply: (world) => applyUntilConverged(world, {}),
  'apply --prune': (world) => applyUntilConverged(world, { prune: true }),
  'apply --adopt': (world) => applyUntilConverged(world, { adopt: '' }),
  'apply --only bigip-1': (world) => applyUntilConverged(world, { only: ONLY }),
  'apply --prune --only bigip-1': (world) =>
    applyUntilConverged(world, { prune: true, only: ONLY }),
  ...buildEvents([1, 2, 3, 5, 8], 'apply, interrupted after', (world, cut) =>
    applyPlan(world, { cut }),
  ),
  ...buildEvents([1, 3, 6], 'apply --prune, interrupted after', (world, cut) =>
    applyPlan(world, { prune: true, cut }),
  ),
};

const NUMBERS = [11, 12, 101];

/** What happens between two runs. */
export const EXTERNAL_EVENTS: Events = {
  'an administrator makes routes': (world) => withRoutesOf(world, (node) => `to-${node}`),
  'CIS makes routes': (world) => withRoutesOf(world, (node, at) => `k8s-${node}-${at}`),
  'CIS writes': writeCisEntries,
  'CIS is removed': removeCis,
  'a peer joins': (world) => ({ ...world, device: { ...world.device, peers: [PEER] } }),
  ...buildEvents(Object.keys(MODES) as Mode[], 'the mode is', (world, mode) => ({
    ...world,
    mode,
  })),
  ...buildEvents(NUMBERS, 'boot of', bootNode),
  ...buildEvents(NUMBERS, 'end of', removeNode),
  ...buildEvents([0, 1, 2, 4, 7, 99], 'an administrator deletes', deleteObject),
};

function buildEvents<T>(
  values: readonly T[],
  name: string,
  next: (world: World, value: T) => World,
): Events {
  return Object.fromEntries(
    values.map((value) => [`${name} ${value}`, (world) => next(world, value)]),
  );
}

/** Walks that random ones seldom take. */
const EXAMPLES = [
  // A pool of CIS has the address of a node, whose ARP entry hides it from static routes.
  ['the mode is cis', 'apply', 'CIS writes', 'the mode is routes', 'apply', 'apply --prune'],
  // A node has left behind a route to what is the BIG-IP's own subnet now.
  ['boot of 101', 'apply', 'end of 101', 'the mode is no cis', 'apply'],
  // A node has the subnet of the old tunnel, where a self IP still is.
  [
    ...['the mode is no cis', 'apply', 'the mode is routes', 'an administrator deletes 99'],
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

const EVENTS = { ...APPLY_RUNS, ...EXTERNAL_EVENTS };
const NAMES = fc.oneof(
  fc.constantFrom(...Object.keys(APPLY_RUNS)),
  fc.constantFrom(...Object.keys(EXTERNAL_EVENTS)),
);

/** Returns the world that results from a sequence of named events. */
export function runEvents(store: World['store'], names: readonly string[]): World {
  return names.reduce((world, name) => {
    const event = EVENTS[name];
    if (event === undefined) throw new Error(`Unknown event: ${name}`);
    return event(world);
  }, newWorld(store));
}

/** Runs the hand-written walks, and then random ones up to a total of `caseCount`. */
export function testConvergence(store: World['store'], caseCount: number): void {
  testPropertyInBatches(
    `apply converges from any state without making a node unreachable (leases in ${store})`,
    fc.array(NAMES, { minLength: 3, maxLength: 12 }),
    { seed: 1, caseCount, batchSize: 10, examples: EXAMPLES },
    (walk) => {
      runEvents(store, walk);
    },
  );
}

/** Leads to a route whose adoption requires --prune, because an ARP entry of CIS hides its gateway. */
const PRUNE_AND_ADOPT_EXAMPLE = [
  ...['the mode is cis', 'apply', 'CIS writes', 'apply'],
  ...['the mode is routes', 'an administrator makes routes'],
];

export function testFixes(
  store: World['store'],
  options: Omit<BatchOptions<readonly FixKind[]>, 'batchSize'>,
): void {
  testPropertyInBatches(
    `following a fix resolves its finding without making a node unreachable (leases in ${store})`,
    fc.array(fc.constantFrom(...Object.keys(EVENTS)), { maxLength: 8 }),
    { ...options, seed: 1, batchSize: 26, examples: [PRUNE_AND_ADOPT_EXAMPLE] },
    (walk) => verifyFixes(runEvents(store, walk)),
  );
}
