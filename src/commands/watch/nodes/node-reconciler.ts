import { isDeepStrictEqual } from 'node:util';
import { getLeaseProviderName, storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import type { Change, Plan } from '../../../core/model/change.ts';
import type { Finding } from '../../../core/model/finding.ts';
import type { KubeNode } from '../../../core/model/kube-node.ts';
import { getKnownNodes, type ObservedState } from '../../../core/model/state.ts';
import { planApply } from '../../../core/plan/apply.ts';
import { decideWrites } from '../../../core/plan/gate/gate.ts';
import { replacesNodeMac } from '../../../core/plan/nodes/annotations.ts';
import { listNodesWithFlanneldMac } from '../../../core/plan/nodes/mac-replacements.ts';
import { findBigipNode } from '../../../core/site/allocated-subnet.ts';
import { vxlanBigips } from '../../../core/site/site.ts';
import { isNodeUnchanged } from '../../../providers/kubernetes/watch-nodes.ts';
import type { BigipPoller } from '../bigip-poller.ts';
import {
  type SupersededLeaseContext,
  updateSupersededLeases,
} from '../leases/other-store-monitor.ts';
import { Postponement } from '../postponement.ts';
import {
  combineRoundResults,
  type Reconciler,
  type RoundResult,
  type WatchSession,
} from '../session.ts';
import {
  AnnotationGuard,
  type AnnotationGuardContext,
  describeWithheldAnnotations,
} from './annotation-guard.ts';
import { BigipNodeRestorer } from './bigip-node-restorer.ts';
import type { NodeFeed } from './node-feed.ts';

type NodeReconcilerContext = AnnotationGuardContext &
  SupersededLeaseContext &
  Pick<
    WatchSession,
    | 'activity'
    | 'isAwaitingFirstRead'
    | 'lastLeaseChangeAt'
    | 'leftoverMonitor'
    | 'metrics'
    | 'observed'
    | 'service'
    | 'updateObserved'
    | 'writer'
  >;

/**
 * Reconciles Kubernetes Nodes. If flannel stores its leases in etcd, it copies each lease to the
 * annotations of its Node. Otherwise it restores the Node objects that represent BIG-IPs.
 */
export class NodeReconciler implements Reconciler {
  readonly session: NodeReconcilerContext;
  readonly feed: NodeFeed;
  readonly #guard: AnnotationGuard;
  readonly #postponement: Postponement;
  readonly #restorers: readonly BigipNodeRestorer[];
  /** The Nodes of the BIG-IPs in the last plan that had nothing to restore. Null if it had changes, or an error about a BIG-IP. */
  #correctBigipNodes: readonly (KubeNode | undefined)[] | null = null;
  /** The state of the last plan, with its annotations written. Null unless that plan had changes, and all of them succeeded. */
  #annotatedState: ObservedState | null = null;
  /** The monotonic time of the last lease change that has been copied to the Node annotations. */
  #lastProcessedLeaseChangeAt = 0;

  constructor(session: NodeReconcilerContext, feed: NodeFeed, pollers: readonly BigipPoller[]) {
    this.session = session;
    this.feed = feed;
    this.#guard = new AnnotationGuard(session, pollers);
    this.#postponement = new Postponement(session.activity);
    this.#restorers = vxlanBigips(session.watched.site).map((bigip) => {
      const poller = pollers.find(({ name }) => name === bigip.name);
      return new BigipNodeRestorer(session, bigip, poller);
    });
  }

  async runRound(): Promise<RoundResult> {
    const { session, feed } = this;
    const { site } = session.watched;
    const { nodes, provider } = feed;
    if (nodes === null || session.observed[getLeaseProviderName(site)].state !== 'read') {
      return { conditions: [], isDone: true };
    }

    this.session.metrics.nodes.set(nodes.size);
    const observed = { ...session.observed, nodes: feed.toReadResult(nodes) };
    const bigipNodes = vxlanBigips(site).map((bigip) =>
      findBigipNode(bigip, getKnownNodes(observed.nodes)),
    );
    if (storesSubnetsInKubernetes(site)) session.service.matchedEntries.record(site, observed);

    // A plan can wait if it would only update the findings.
    const canWait = storesSubnetsInKubernetes(site)
      ? isDeepStrictEqual(bigipNodes, this.#correctBigipNodes)
      : this.isUnchangedSinceAnnotating(observed);
    if (canWait && this.#postponement.mustWait()) return { conditions: [], isDone: true };

    this.#postponement.recordRun();
    this.#annotatedState = null;
    const plan = planApply(site, observed, (name) => name === provider.name);
    this.#correctBigipNodes = areBigipNodesCorrect(plan) ? bigipNodes : null;
    if (storesSubnetsInKubernetes(site)) return this.restoreBigipNodes(plan, observed);

    const replacesMac = plan.changes.some(replacesNodeMac);
    if (observed.leftoverLeases || replacesMac) {
      await session.leftoverMonitor.check(replacesMac);
      if (observed.leftoverLeases || session.observed.leftoverLeases)
        return { conditions: [], isDone: true };
    }
    if (replacesMac && (await this.hasOtherStoreChanged(observed)))
      return { conditions: [], isDone: true };

    this.logFindings(omitNeedlessCisRestart(plan));
    return this.annotateNodes(plan, observed, nodes);
  }

  getTimeUntilNextRoundMs(): number {
    return this.#postponement.remainingMs;
  }

  /**
   * Compares the leases with etcd's other store again, because a node may have moved there since the last poll. Returns whether other
   * leases are superseded than in the planned state, which starts another round.
   */
  private async hasOtherStoreChanged(planned: ObservedState): Promise<boolean> {
    await updateSupersededLeases(this.session, planned);
    return this.session.observed.supersededLeases !== planned.supersededLeases;
  }

  /** Returns whether only the annotations that `watch` wrote have changed. It is false while the guard still has to assess a full list. */
  private isUnchangedSinceAnnotating(observed: ObservedState): boolean {
    if (this.session.ledger.origins.mayHaveListedVtepChanges) return false;
    const annotated = this.#annotatedState;
    if (observed.etcd !== annotated?.etcd || observed.bigips !== annotated.bigips) return false;

    const annotatedNodes = getKnownNodes(annotated.nodes);
    const nodes = getKnownNodes(observed.nodes);
    return (
      nodes.length === annotatedNodes.length &&
      nodes.every((node, index) => isNodeUnchanged(annotatedNodes[index], node))
    );
  }

  /** @param nodes the cached Nodes by name, which receive the written annotations */
  private async annotateNodes(
    plan: Plan,
    observed: ObservedState,
    nodes: Map<string, KubeNode>,
  ): Promise<RoundResult> {
    const { session, feed } = this;
    const risks = this.#guard.assess(observed, plan);
    const guardedPlan = { ...plan, risks: [...plan.risks, ...risks] };
    const { changes, withheld } = decideWrites(guardedPlan, observed, { level: 'unattended' });

    const { lastLeaseChangeAt } = session;
    const task = { changes, objection: null };
    const result = await session.writer.runTask('the Node annotations', task);
    const { written } = result;
    const conditions = [...result.conditions, ...describeWithheldAnnotations(withheld)];
    if (written === null) return { conditions, isDone: false };

    if (written.length > 0 && lastLeaseChangeAt !== this.#lastProcessedLeaseChangeAt) {
      this.session.metrics.annotationDelay.observe(
        (this.session.clock.monotonicMs() - lastLeaseChangeAt) / 1000,
      );
    }
    this.#lastProcessedLeaseChangeAt = lastLeaseChangeAt;
    this.session.metrics.annotationFailures.inc(changes.length - written.length);

    // Update the cache immediately, because the watch event for each write arrives later. That event then changes nothing, so the
    // Nodes are also published here.
    const changesByNode = new Map(written.map(({ change }) => [change.object, change]));
    for (const [name, change] of changesByNode) {
      const node = nodes.get(name);
      if (node) nodes.set(name, addAnnotations(node, change));
    }
    if (written.length > 0) session.updateObserved({ nodes: feed.toReadResult(nodes) });

    if (written.length > 0 && written.length === plan.changes.length) {
      // Start from the planned Nodes. The cache also has the events that arrived during the writes, and those still need a plan.
      const annotatedNodes = getKnownNodes(observed.nodes).map((node) =>
        addAnnotations(node, changesByNode.get(node.name)),
      );
      this.#annotatedState = {
        ...observed,
        nodes: { state: 'read', at: feed.provider.at, value: annotatedNodes },
      };
    }
    return { conditions, isDone: written.length === changes.length };
  }

  private async restoreBigipNodes(plan: Plan, observed: ObservedState): Promise<RoundResult> {
    const { watched, metrics } = this.session;
    // Until a BIG-IP has been read, its tunnel's MAC and any manually created Node are unknown, so findings about that BIG-IP may be wrong.
    const findings = plan.findings.filter(
      ({ about }) => about === undefined || !this.session.isAwaitingFirstRead(about),
    );
    await Promise.all(this.#restorers.map((restorer) => restorer.updateTask(plan, observed)));

    const unverifiedMacs = this.#restorers.flatMap((restorer) => restorer.unverifiedMacs);
    this.logFindings([...unverifiedMacs, ...findings]);
    if (!watched.only('nodes')) return { conditions: [], isDone: true };

    const blockedRestorers = this.#restorers.filter(({ task }) => task.objection !== null);
    metrics.unrestoredLeases.set(blockedRestorers.length);
    const results: RoundResult[] = [];
    for (const restorer of this.#restorers) results.push(await restorer.runTask());
    return combineRoundResults(results);
  }

  /** Counts the plan's findings in the metrics, and logs those that the previous round did not have. */
  private logFindings(findings: readonly Finding[]): void {
    const { metrics, conditions } = this.session.service;
    metrics.findings.reset();
    for (const { rule } of findings) metrics.findings.inc({ rule });

    // A different cluster ID is logged as a condition.
    const loggedFindings = findings.filter(({ rule }) => rule !== 'cluster-id-differs');
    const newFindings = conditions.selectNew('findings', loggedFindings, ({ message }) => message);
    for (const { rule, severity, message, fix } of newFindings) {
      conditions.log(severity === 'error' ? 'error' : 'warn', message, { rule, fix });
      if (rule === 'stale-arp-entry') metrics.staleArpEntries.inc();
    }
  }
}

function areBigipNodesCorrect({ changes, findings }: Plan): boolean {
  const hasError = findings.some(({ about, severity }) => about && severity === 'error');
  return changes.length === 0 && !hasError;
}

/** Returns the plan's findings. CIS needs no restart if each new MAC is withheld because flanneld wrote the present one. */
function omitNeedlessCisRestart({ changes, findings, risks }: Plan): readonly Finding[] {
  const withheldNames = new Set(listNodesWithFlanneldMac(risks));
  const writesNewMac = changes.some(
    (change) => !withheldNames.has(change.object) && replacesNodeMac(change),
  );
  return writesNewMac ? findings : findings.filter(({ rule }) => rule !== 'stale-arp-entry');
}

function addAnnotations(node: KubeNode, change: Change | undefined): KubeNode {
  if (change === undefined) return node;
  const annotations = { ...node.annotations, ...(change.after as KubeNode['annotations']) };
  return { ...node, annotations };
}
