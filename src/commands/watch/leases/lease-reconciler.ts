import { isReadableLease } from '../../../core/flannel/lease.ts';
import { findBigipForLease } from '../../../core/leases/bigip-lease.ts';
import { getObservedLeases } from '../../../core/leases/leases.ts';
import { addWatchHistory } from '../../../core/model/state.ts';
import { CONDITION_KEYS } from '../../../core/model/watch-status.ts';
import { adviseOnRestarts } from '../../../core/plan/etcd/restart.ts';
import { NO_CHANGES } from '../../../core/plan/gate/gate.ts';
import { listKnownNodeLeases } from '../../../core/plan/nodes/node-reservations.ts';
import { vxlanBigips } from '../../../core/site/site.ts';
import type { BigipPoller } from '../bigip-poller.ts';
import {
  combineRoundResults,
  type Reconciler,
  type RoundResult,
  type WatchSession,
} from '../session.ts';
import { createLeaseTasks, type LeaseTask } from './lease-policy.ts';
import { LeasePools } from './lease-pools.ts';

type LeaseContext = Pick<
  WatchSession,
  | 'abortController'
  | 'clock'
  | 'isAwaitingFirstRead'
  | 'metrics'
  | 'observed'
  | 'service'
  | 'watched'
  | 'writer'
>;

/** Creates the reconciler that restores the lease of a BIG-IP in etcd when it is deleted, modified or taken by a node. */
export function createLeaseReconciler(
  session: LeaseContext,
  pollers: readonly BigipPoller[],
): Reconciler {
  const lastValueByBigip = new Map<string, string | undefined>();
  // A withheld repair of a lease that has just changed may rest on an old poll, from before the tunnel got the lease's new address.
  const needsFreshRead = ({ bigip, changes, withheld, leaseValue }: LeaseTask) => {
    const hasChanged = lastValueByBigip.has(bigip) && lastValueByBigip.get(bigip) !== leaseValue;
    lastValueByBigip.set(bigip, leaseValue);
    return changes.length > 0 || (withheld !== undefined && hasChanged);
  };
  const poolsByBigip = new Map(pollers.map((poller) => [poller.name, new LeasePools(poller)]));
  return { runRound: () => reconcileLeases(session, pollers, poolsByBigip, needsFreshRead) };
}

async function reconcileLeases(
  session: LeaseContext,
  pollers: readonly BigipPoller[],
  poolsByBigip: ReadonlyMap<string, LeasePools>,
  needsFreshRead: (task: LeaseTask) => boolean,
): Promise<RoundResult> {
  const { watched, abortController, service, clock } = session;
  const etcd = watched.access.etcd.provider;
  const findPoller = ({ bigip }: LeaseTask) => pollers.find(({ name }) => name === bigip);
  const driftedTasks = planTasks(session, poolsByBigip).filter(needsFreshRead);
  if (driftedTasks.length > 0 && !session.writer.areWritesDisabled) {
    // Wait before writing, because flannel v0.18.0 to v0.21.2 processes only the first of several events that arrive together.
    // A missing lease waits twice as long, because `apply --prune` writes a BIG-IP's new lease one delay after it deletes the former one.
    const delayCount = driftedTasks.some(({ leaseValue }) => leaseValue === undefined) ? 2 : 1;
    if (etcd) await clock.sleep(delayCount * etcd.access.connection.settle, abortController.signal);
    // Read the BIG-IP again, because the changed lease may be correct if the tunnel was recreated with a new MAC.
    const activeTasks = driftedTasks.filter(
      ({ bigip }) => !service.leaseRestores.isSuspended(bigip),
    );
    await Promise.all(activeTasks.map((task) => findPoller(task)?.rereadBeforeRepair()));
  }

  const plannedTasks = planTasks(session, poolsByBigip).map((task) =>
    blockIfRepeatedlyRestored(session, task),
  );
  const waitingTasks = plannedTasks.filter(
    (task) => session.isAwaitingFirstRead(task.bigip) && needsTunnelEvidence(task),
  );
  for (const task of waitingTasks) findPoller(task)?.warnIfRepairIsLate();

  const tasks = plannedTasks.filter((task) => !waitingTasks.includes(task));
  session.metrics.unrestoredLeases.set(tasks.filter(({ objection }) => objection !== null).length);

  const results: RoundResult[] = [];
  for (const task of tasks) results.push(await restoreLease(session, task));
  return combineRoundResults(results);
}

/**
 * Returns whether a task is blocked, may cut off traffic, or would write an entry that may have a typo. Such a task waits until the first
 * read of its BIG-IP has succeeded or failed.
 */
function needsTunnelEvidence(task: LeaseTask): boolean {
  const { changes, hasEntryMatched, objection, warnings = [] } = task;
  return objection !== null || warnings.length > 0 || (changes.length > 0 && !hasEntryMatched);
}

/** Plans the restore of each BIG-IP's lease. It also remembers each lease, to verify the site file's subnet and IPs without the BIG-IP. */
function planTasks(
  session: LeaseContext,
  poolsByBigip: ReadonlyMap<string, LeasePools>,
): LeaseTask[] {
  const { observed, watched, service } = session;
  const { site } = watched;
  // A BIG-IP that has left the site file gives up its subnet, which a node may have by the time the BIG-IP returns.
  for (const name of service.lastLeases.keys()) {
    if (!vxlanBigips(site).some((bigip) => bigip.name === name)) service.lastLeases.delete(name);
  }
  for (const lease of getObservedLeases(observed, site) ?? []) {
    const bigip = findBigipForLease(lease, site.bigips);
    if (bigip && isReadableLease(lease)) service.lastLeases.set(bigip.name, lease);
  }
  const { lastLeases, matchedEntries } = service;
  matchedEntries.record(site, observed);

  let observedWithPools = addWatchHistory(observed, { lastLeases });
  for (const bigip of vxlanBigips(site)) {
    const evidence = { site, observed: observedWithPools, matchedEntries };
    observedWithPools = poolsByBigip.get(bigip.name)?.addTo(bigip, evidence) ?? observedWithPools;
  }
  const tasks = createLeaseTasks(site, observedWithPools, matchedEntries);
  // A write waits for the first read of the pools, whose end starts another round.
  return tasks.filter(
    ({ bigip, changes }) => changes.length === 0 || !poolsByBigip.get(bigip)?.isPending,
  );
}

/** Blocks a restore if another client keeps changing the lease. Restores resume after SIGHUP, or when the lease is in sync again. */
function blockIfRepeatedlyRestored(session: LeaseContext, task: LeaseTask): LeaseTask {
  const { leaseRestores } = session.service;
  const { bigip, changes, leaseState, objection } = task;
  if (changes.length === 0 && objection === null) leaseRestores.resume(bigip);
  if (changes.length === 0 || !leaseRestores.suspendIfRepeatedlyRestored(bigip)) return task;

  return {
    ...task,
    changes: NO_CHANGES,
    warnings: [],
    objection: `The lease is ${leaseState}, and was already restored three times in ten minutes.`,
    fix: 'Find and stop the client that changes the lease, then send SIGHUP to watch.',
  };
}

async function restoreLease(
  session: LeaseContext,
  { bigip, ...task }: LeaseTask,
): Promise<RoundResult> {
  const { observed, service } = session;
  const { written, conditions } = await session.writer.runTask(CONDITION_KEYS.lease(bigip), task);
  if (written !== null && written.length > 0) {
    service.leaseRestores.record(bigip);
    const nodeLeases = listKnownNodeLeases(observed);
    for (const restartNote of adviseOnRestarts(observed, written, nodeLeases)) {
      service.conditions.log('warn', restartNote);
    }
  }
  return { conditions, isDone: written?.length === task.changes.length };
}
