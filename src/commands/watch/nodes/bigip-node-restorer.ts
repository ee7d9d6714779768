import { BACKEND_DATA, PUBLIC_IP } from '../../../core/flannel/annotations.ts';
import type { Plan } from '../../../core/model/change.ts';
import type { Finding } from '../../../core/model/finding.ts';
import type { KubeNode } from '../../../core/model/kube-node.ts';
import { getKnownNodes, type ObservedState } from '../../../core/model/state.ts';
import { planApply } from '../../../core/plan/apply.ts';
import { checkLostPackets } from '../../../core/plan/cut-off/lease-warnings.ts';
import { findBigipNode } from '../../../core/site/allocated-subnet.ts';
import type { TunnelBigIp } from '../../../core/site/site.ts';
import { isNodeUnchanged } from '../../../providers/kubernetes/watch-nodes.ts';
import type { BigipPoller } from '../bigip-poller.ts';
import { LeasePools } from '../leases/lease-pools.ts';
import type { Condition } from '../log.ts';
import { RetryBackoff } from '../retry-backoff.ts';
import type { RoundResult, WatchSession } from '../session.ts';
import { type BigipNodeTask, createBigipNodeTask, EMPTY_NODE_TASK } from './bigip-node-policy.ts';

type RestorerContext = Pick<
  WatchSession,
  'clock' | 'hasEnded' | 'isAwaitingFirstRead' | 'observed' | 'service' | 'watched' | 'writer'
>;

/** Restores the Node of one BIG-IP. Each round calls `updateTask`, and then `runTask`. */
export class BigipNodeRestorer {
  readonly session: RestorerContext;
  readonly bigip: TunnelBigIp;
  readonly poller: BigipPoller | undefined;
  /** The latest decision about the Node. */
  task = EMPTY_NODE_TASK;
  /** The task's warnings about a MAC. Unlike its other warnings, the caller logs them, and counts them in the metric `problems`. */
  unverifiedMacs: readonly Finding[] = [];
  /** False if the task dates from an earlier round, and must not be written in this one. */
  #isTaskDue = false;
  #conditions: readonly Condition[] = [];
  /** The resource version that the last update has replaced. The cached Node has it until the watch event for that update arrives. */
  #replacedVersion: string | null = null;
  /** The Node's IP and MAC at the last decision. Null before the first one. */
  #lastAddress: string | null = null;
  readonly #backoff: RetryBackoff;
  readonly #pools: LeasePools | undefined;

  constructor(session: RestorerContext, bigip: TunnelBigIp, poller: BigipPoller | undefined) {
    this.session = session;
    this.bigip = bigip;
    this.poller = poller;
    this.#backoff = new RetryBackoff(session.clock);
    this.#pools = poller && new LeasePools(poller);
  }

  /** Decides what to write. Before an IP or MAC is replaced, the BIG-IP is read again, because its tunnel may have moved since the poll. */
  async updateTask(plan: Plan, observed: ObservedState): Promise<void> {
    const { session, bigip } = this;
    this.#isTaskDue = false;
    // The BIG-IP must be read first, because its self IP shows which subnet its Node had.
    if (session.isAwaitingFirstRead(bigip.name)) {
      const needsRepair =
        this.findNode() === undefined || plan.changes.some(({ about }) => about === bigip.name);
      if (needsRepair && session.watched.only('nodes')) this.poller?.warnIfRepairIsLate();
      return;
    }

    let task = this.createTask(plan, observed);
    if (this.isAwaitingEventOrRetry(task)) return;
    const { annotations = {} } = this.findNode() ?? {};
    const address = `${annotations[PUBLIC_IP]} ${annotations[BACKEND_DATA]}`;
    // A new address that the last poll contradicts may come from a move, which only another read shows.
    const mayHaveMoved = task.withheld !== undefined && address !== (this.#lastAddress ?? address);
    if (task.replacedAddresses.length > 0 || mayHaveMoved) {
      const isReadCurrent = await this.rereadBigip(observed);
      if (!isReadCurrent) return;
      task = this.planAgain(plan, { ...observed, bigips: session.observed.bigips });
    }
    if (this.isAwaitingPools(task)) return;

    this.#lastAddress = address;

    // The warnings use the current state, so that an old read cannot vouch for a write.
    const writes = { changes: task.changes, risks: [] };
    const losses = checkLostPackets(writes, session.observed, session.watched.site);
    this.unverifiedMacs = losses.filter(({ rule }) => rule === 'vtep-mac-unverified');
    const otherLosses = losses.filter((loss) => !this.unverifiedMacs.includes(loss));
    const warnings = [...otherLosses, ...task.warnings];
    this.task = this.blockIfRepeatedlyDeleted({ ...task, warnings });
    this.#isTaskDue = true;
  }

  async runTask(): Promise<RoundResult> {
    if (!this.#isTaskDue) return { conditions: this.#conditions, isDone: false };
    const { task, bigip } = this;
    const { writer, service } = this.session;
    const { written, conditions } = await writer.runTask(`the Node of ${bigip.name}`, task);
    this.#conditions = conditions;

    const version = getPlannedVersion(task);
    if (version === null) this.#backoff.reset();
    else if (written !== null) this.#backoff.recordAttempt(version);

    const writtenAction = written?.[0]?.change.action;
    if (writtenAction === 'create') service.leaseRestores.record(bigip.name);
    this.#replacedVersion = writtenAction === 'update' ? version : null;
    return { conditions, isDone: written?.length === task.changes.length };
  }

  private isAwaitingEventOrRetry(task: BigipNodeTask): boolean {
    const version = getPlannedVersion(task);
    return version !== null && (version === this.#replacedVersion || !this.#backoff.isDue(version));
  }

  /** The end of the read starts another round. */
  private isAwaitingPools({ replacedAddresses }: BigipNodeTask): boolean {
    return replacedAddresses.length > 0 && this.#pools?.isPending === true;
  }

  /** @returns false if the Node changed during the read, which may then have missed the cause of that change */
  private async rereadBigip(planned: ObservedState): Promise<boolean> {
    const { session } = this;
    if (session.writer.areWritesDisabled || !session.watched.only('nodes')) return true;

    const nodeBeforeRead = this.findNode();
    await this.poller?.rereadBeforeRepair();
    const node = this.findNode();
    if (session.hasEnded) return false;
    if (node === undefined) return this.findNode(planned) === undefined;
    return isNodeUnchanged(nodeBeforeRead, node);
  }

  /** If the BIG-IP has just become unreadable, the earlier plan stays, but the tunnel no longer confirms anything. */
  private planAgain(earlierPlan: Plan, observed: ObservedState): BigipNodeTask {
    const { service, watched } = this.session;
    service.matchedEntries.record(watched.site, observed);
    const isUnreadable = observed.bigips.get(this.bigip.name)?.state === 'failed';
    const plan = isUnreadable
      ? earlierPlan
      : planApply(watched.site, observed, (providerName) => providerName === 'nodes');
    return this.createTask(plan, observed);
  }

  private createTask(plan: Plan, observed: ObservedState): BigipNodeTask {
    const { service, watched } = this.session;
    const evidence = { site: watched.site, observed, matchedEntries: service.matchedEntries };
    const observedWithPools = this.#pools?.addTo(this.bigip, evidence) ?? observed;
    const task = createBigipNodeTask(this.bigip, plan, {
      ...evidence,
      observed: observedWithPools,
    });

    // An outage makes `watch` unready, but the task's changes are still written.
    const outage = plan.findings.find(
      ({ about, isOutage }) => isOutage && about === this.bigip.name,
    );
    if (outage === undefined || task.objection !== null) return task;
    return { ...task, objection: outage.message, fix: outage.fix };
  }

  private blockIfRepeatedlyDeleted(task: BigipNodeTask): BigipNodeTask {
    const { leaseRestores } = this.session.service;
    const { name } = this.bigip;
    if (task.changes.length === 0 && task.objection === null) leaseRestores.resume(name);

    const wasDeleted = task.changes.some(({ action }) => action === 'create');
    if (!wasDeleted || !leaseRestores.suspendIfRepeatedlyRestored(name)) return task;
    return {
      ...EMPTY_NODE_TASK,
      objection: 'The Node was deleted three times in ten minutes.',
      fix: 'Find and stop the client that deletes the Node, then send SIGHUP to watch.',
    };
  }

  private findNode({ nodes }: ObservedState = this.session.observed): KubeNode | undefined {
    return findBigipNode(this.bigip, getKnownNodes(nodes));
  }
}

/** Returns the resource version of the Node that a task would change. It is empty for a missing Node, and null without a change. */
function getPlannedVersion({ changes: [change] }: BigipNodeTask): string | null {
  return change?.kind === 'node' ? change.resourceVersion : null;
}
