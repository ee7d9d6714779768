import { expect, it, onTestFinished, vi } from 'vitest';
import { ConditionTracker } from '../../../../../src/commands/watch/log.ts';
import { PoolReader } from '../../../../../src/commands/watch/pools/pool-reader.ts';
import { SliceReader } from '../../../../../src/commands/watch/pools/slice-reader.ts';
import { RouteEvidence } from '../../../../../src/commands/watch/routes/route-evidence.ts';
import type { RoutedUnit } from '../../../../../src/commands/watch/routes/routed-unit.ts';
import { PeerPatience } from '../../../../../src/commands/watch/routes/slow-units.ts';
import { WatchSession } from '../../../../../src/commands/watch/session.ts';
import { createWatchMetrics } from '../../../../../src/commands/watch/status/metrics.ts';
import type { PoolMember } from '../../../../../src/core/model/bigip/objects.ts';
import { EMPTY_PLAN } from '../../../../../src/core/model/change.ts';
import { CliError } from '../../../../../src/core/model/errors.ts';
import {
  createFailedReading,
  createReading,
  NOT_REQUESTED,
} from '../../../../../src/core/model/reading.ts';
import type { Risk } from '../../../../../src/core/model/risk.ts';
import { getObservedDevice, type ObservedState } from '../../../../../src/core/model/state.ts';
import { NO_CHANGES } from '../../../../../src/core/plan/gate/gate.ts';
import type { BigipProvider } from '../../../../../src/providers/bigip/provider.ts';
import { FakeClock } from '../../../../support/fake-clock.ts';
import { buildDevice, planSituation } from '../../../core/plan/gate/situation.ts';

const SUBNET = '10.244.21.0/24';
const MEMBER: PoolMember = { pool: '/Common/web', address: '10.244.21.7', monitored: null };
const LISTING = { members: [MEMBER], emptyPools: ['/Common/empty'], policies: [] };
const NO_REPLY = new Promise<never>(() => undefined);

type Verdict = Pick<Risk, 'id' | 'suspicion'>;

const MONTHS_LONG: Verdict = { id: 'wider-route-unmonitored' };
const UNMONITORED_GUARD: Verdict = {
  id: 'most-routes-redirected',
  suspicion: { reason: 'members-in-use', members: [MEMBER] },
};

/** Stands for a gate that asks for the pools, then for the EndpointSlices, and then withholds a change. */
function decide(observed: ObservedState, verdict: Verdict) {
  const bigip = observed.bigips.get('bigip-1');
  const lacksPools = bigip?.state !== 'read' || bigip.value.unreadPools !== undefined;
  const notRead: Verdict = { id: verdict.id, suspicion: { reason: 'not-read', members: [] } };
  const withPools = observed.serviceSlices.state === 'not-requested' ? notRead : verdict;
  const cause: Verdict = lacksPools ? { id: 'pools-unknown' } : withPools;
  const risk = { ...cause, place: 'bigip-1', objects: [SUBNET], message: '' };
  const withheld = [{ risk, changes: [], objects: [SUBNET] }];
  return { plan: EMPTY_PLAN, changes: NO_CHANGES, withheld, observed };
}

function startEvidence(verdict: Verdict, { hasKubernetes = true } = {}) {
  const clock = new FakeClock();
  const reads: string[] = [];
  const record = async <T>(name: string, result: T) => {
    reads.push(name);
    if (result instanceof Error) throw result;
    return result;
  };
  const cluster = {
    slices: { serviceSlices: createReading([]) } as object,
    services: { services: createReading([]) } as object,
    deployments: [] as object,
  };
  const kubernetes = {
    access: {},
    readEndpointSlices: () => record('slices', cluster.slices),
    readServices: async () => cluster.services,
    listCisDeployments: () => record('deployments', cluster.deployments),
  };
  const replies = { pools: Promise.resolve(LISTING), members: Promise.resolve([MEMBER]) };
  const bigip = {
    name: 'bigip-1',
    readAllPools: () => record('all pools', replies.pools),
    readMembersOfPools: () => record('one pool', replies.members),
  };

  const device = buildDevice('up', { members: [] });
  const { site, observed } = planSituation([device], {
    unreadPools: createFailedReading('Not read.'),
  });
  const skipped = { provider: null, skipped: '' };
  const nodes = hasKubernetes ? { provider: kubernetes, role: 'read' } : skipped;
  const watched = { site, access: { etcd: skipped, nodes, bigips: new Map() } };
  const conditions = new ConditionTracker(() => undefined, clock, String);
  const service = { runtime: { clock }, conditions, metrics: createWatchMetrics() };
  const controller = new AbortController();
  const session = new WatchSession(watched as never, {} as never, service as never, controller);
  session.updateObserved(observed);
  onTestFinished(() => controller.abort());

  const pools = new PoolReader(session, bigip as unknown as BigipProvider);
  void pools.run();
  const unit = { name: 'bigip-1', pools, poller: { lastPollAt: 0 } };
  const units = [unit as unknown as RoutedUnit];
  const evidence = new RouteEvidence(
    session,
    new SliceReader(session),
    unit.name,
    new PeerPatience(session),
  );
  const decideOnCache = () => decide(evidence.getCachedState(units), verdict);

  async function decideAndPoll() {
    const decision = await evidence.decideOnFreshReads(units, (state) => decide(state, verdict));
    evidence.schedulePolls(units, decision, decision.observed);
    return decision;
  }

  /** Stands for a new route that only `unknown-path-in-use` could withhold. */
  const decideOnNewRoute = () =>
    evidence.decideOnFreshReads(units, (state) => {
      const risk: Risk = {
        id: 'unknown-path-in-use',
        place: 'bigip-1',
        objects: [SUBNET],
        message: '',
        awaitsPoolRead: true,
      };
      return { ...decide(state, verdict), withheld: [{ risk, changes: [], objects: [SUBNET] }] };
    });

  /** Runs a round of the reconciler every second. */
  async function runRounds(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      await clock.advance(1_000);
      unit.poller.lastPollAt = clock.monotonicMs();
      const decision = decideOnCache();
      evidence.schedulePolls(units, decision, decision.observed);
    }
  }
  return {
    clock,
    cluster,
    replies,
    reads,
    decideAndPoll,
    decideOnNewRoute,
    decideOnCache,
    runRounds,
  };
}

it('reads the pools and then the EndpointSlices in one decision, if any risk asks for them', async () => {
  const { reads, decideAndPoll } = startEvidence(MONTHS_LONG);
  const { withheld, observed } = await decideAndPoll();

  expect(reads).toEqual(['all pools', 'deployments', 'slices']);
  expect(withheld[0]?.risk.suspicion).toBeUndefined();
  expect(getObservedDevice(observed, 'bigip-1')).toMatchObject(LISTING);
  expect(observed).toMatchObject({
    serviceSlices: createReading([]),
    services: createReading([]),
    cisDeployments: [],
  });
});

it('reads all pools and EndpointSlices again for each decision, and Deployments every ten minutes', async () => {
  const { clock, reads, decideAndPoll } = startEvidence(MONTHS_LONG);
  await decideAndPoll();
  reads.length = 0;
  await decideAndPoll();
  expect(reads).toEqual(['one pool', 'all pools', 'slices']);

  await clock.advance(600_000);
  await decideAndPoll();
  expect(reads).toContain('deployments');
});

it('keeps the decision for a risk that may last for months, without polling', async () => {
  const { reads, decideAndPoll, decideOnCache, runRounds } = startEvidence(MONTHS_LONG);
  const { withheld } = await decideAndPoll();
  reads.length = 0;

  await runRounds(120);
  expect(decideOnCache().withheld).toEqual(withheld);
  expect(reads).toEqual([]);
});

it('polls the EndpointSlices while members without a monitor keep a guard in force', async () => {
  const { cluster, decideAndPoll, decideOnCache, runRounds } = startEvidence(UNMONITORED_GUARD);
  await decideAndPoll();

  for (const serviceSlices of [['first'], ['second']]) {
    cluster.slices = { serviceSlices: createReading(serviceSlices) };
    await runRounds(8);
    expect(decideOnCache().observed.serviceSlices).toEqual(createReading(serviceSlices));
  }
});

it('decides without the EndpointSlices after their reads have failed for ten seconds', async () => {
  const { clock, cluster, decideAndPoll } = startEvidence(MONTHS_LONG);
  cluster.slices = { serviceSlices: { state: 'failed', why: 'timeout', isTemporary: true } };
  expect((await decideAndPoll()).observed.serviceSlices).toEqual(NOT_REQUESTED);

  await clock.advance(10_000);
  const { observed } = await decideAndPoll();
  expect(observed.serviceSlices).toEqual({ state: 'failed', why: 'timeout' });
});

it('decides on a new route without the pools, and not with earlier ones, if their read hangs', async () => {
  const { clock, replies, decideAndPoll, decideOnNewRoute } = startEvidence(MONTHS_LONG);
  await decideAndPoll();
  replies.pools = replies.members = NO_REPLY;
  const onDecision = vi.fn();
  void decideOnNewRoute().then(({ observed }) => onDecision(observed.bigips.get('bigip-1')));

  await clock.advance(7_000);
  expect(onDecision).not.toHaveBeenCalled();
  await clock.advance(1_000);
  expect(onDecision.mock.lastCall?.[0].value.unreadPools).toEqual(
    createFailedReading('bigip-1 did not list its pools in time.'),
  );
});

it('starts no further read for new routes until an overdue read of the pools has ended', async () => {
  const { clock, replies, reads, decideOnNewRoute } = startEvidence(MONTHS_LONG);
  replies.pools = clock.sleep(60_000).then(() => LISTING);
  await Promise.all([decideOnNewRoute(), clock.advance(8_000)]);
  await decideOnNewRoute();
  expect(reads).toEqual(['all pools']);

  await clock.advance(52_000);
  const { observed } = await decideOnNewRoute();
  expect(getObservedDevice(observed, 'bigip-1')?.members).toEqual([MEMBER]);
});

it('waits for a slow read of the pools if the change cannot be made without them', async () => {
  const { clock, replies, decideAndPoll } = startEvidence(MONTHS_LONG);
  replies.pools = clock.sleep(60_000).then(() => LISTING);
  const [{ observed }] = await Promise.all([decideAndPoll(), clock.advance(60_000)]);
  expect(getObservedDevice(observed, 'bigip-1')?.members).toEqual([MEMBER]);
});

it('gives the planner a reason instead of EndpointSlices if watch has no access to Kubernetes', async () => {
  const { observed } = await startEvidence(MONTHS_LONG, { hasKubernetes: false }).decideAndPoll();
  expect(observed.serviceSlices).toEqual(
    createFailedReading('watch is not connected to Kubernetes'),
  );
});

it('waits one second for Services and Deployments, and uses their late results in the next decision', async () => {
  const { clock, cluster, decideAndPoll } = startEvidence(MONTHS_LONG);
  cluster.services = clock.sleep(5_000).then(() => ({ services: createReading(['late']) }));
  cluster.deployments = clock.sleep(5_000).then(() => ['late']);
  const [first] = await Promise.all([decideAndPoll(), clock.advance(1_000)]);
  expect(first.observed).toMatchObject({
    serviceSlices: createReading([]),
    services: { state: 'failed' },
  });

  await clock.advance(4_000);
  cluster.services = NO_REPLY;
  const [second] = await Promise.all([decideAndPoll(), clock.advance(1_000)]);
  expect(second.observed).toMatchObject({
    services: createReading(['late']),
    cisDeployments: ['late'],
  });
});

it('omits CIS Deployments that it may not list', async () => {
  const { cluster, decideAndPoll } = startEvidence(MONTHS_LONG);
  cluster.deployments = new CliError('Forbidden.');
  const { observed } = await decideAndPoll();
  expect(observed.serviceSlices).toEqual(createReading([]));
  expect(observed).not.toHaveProperty('cisDeployments');
});
