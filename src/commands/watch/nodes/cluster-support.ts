import type { UnsupportedClusterVerdict } from '../../../core/cluster/cluster-verdict.ts';
import {
  findUnsupportedCluster,
  hasEnoughPodIpsToIdentifyCni,
} from '../../../core/cluster/unsupported-clusters.ts';
import { advise } from '../../../core/model/advice.ts';
import { checkAzureRouteTable } from '../../../core/plan/nodes/azure-route-table.ts';
import { needsClusterSupportCheck, readClusterEvidence } from '../../../engine/cluster-support.ts';
import type { KubernetesProvider } from '../../../providers/kubernetes/provider.ts';
import type { Condition } from '../log.ts';
import type { Reconciler, RoundResult, WatchSession } from '../session.ts';
import { SUPPORT_CHECK_INTERVAL_MS } from '../timing.ts';

type ClusterSupportContext = Pick<
  WatchSession,
  | 'clock'
  | 'getStateForDisplay'
  | 'hasEnded'
  | 'observed'
  | 'service'
  | 'waitForRead'
  | 'wake'
  | 'watched'
>;

/**
 * Reports a cluster that `apply` rejects as unsupported, and decides whether `watch` may write routes to its pods.
 *
 * The check reads the Nodes and a sample of pod IPs once per session. It is repeated while the cluster is rejected, and before a write if the
 * sample was too small. An uncertain verdict is only a warning, because blocking routes could break a working site.
 */
export class ClusterSupportMonitor implements Reconciler {
  readonly session: ClusterSupportContext;
  readonly provider: KubernetesProvider;
  #verdict: UnsupportedClusterVerdict | null = null;
  /** True once a large enough sample of pod IPs has shown that the cluster is supported. */
  #isConfirmed = false;
  #hasWarnedAboutAzure = false;
  #lastReadAt: number | null = null;
  #latestRead: Promise<void> = Promise.resolve();

  constructor(session: ClusterSupportContext, provider: KubernetesProvider) {
    this.session = session;
    this.provider = provider;
  }

  async runRound(): Promise<RoundResult> {
    const verdict = await this.getVerdict(false);
    if (verdict === null) this.warnOnceAboutAzure();
    return { conditions: verdict ? [describeUnsupportedCluster(verdict)] : [], isDone: true };
  }

  /** Logs a reminder about Azure's route table. It is not tracked as an ongoing problem, because `watch` cannot see whether it was fixed. */
  private warnOnceAboutAzure(): void {
    if (this.#hasWarnedAboutAzure) return;
    const { session } = this;
    for (const { rule, message, fix } of checkAzureRouteTable(
      session.watched.site,
      session.observed,
    )) {
      session.service.conditions.log('warn', message, { rule, fix });
      this.#hasWarnedAboutAzure = true;
    }
  }

  /** Waits for a check in progress. Returns false if the cluster is certainly unsupported, or if the session has ended. */
  async mayWriteRoutes(): Promise<boolean> {
    const verdict = await this.getVerdict(true);
    return !verdict?.isCertain && !this.session.hasEnded;
  }

  private async getVerdict(isBeforeWrite: boolean): Promise<UnsupportedClusterVerdict | null> {
    const { session, provider } = this;
    if (this.#isConfirmed) return null;
    // If the Nodes were never read, the error may show an unsupported cluster, such as a missing custom resource. Only `getStateForDisplay`
    // includes that error.
    const hasNodes = session.observed.nodes.state === 'read';
    const observed = hasNodes ? session.observed : session.getStateForDisplay();
    if (!needsClusterSupportCheck(observed, provider)) return null;

    if (this.isClusterCheckDue(isBeforeWrite)) {
      this.#lastReadAt = this.session.clock.monotonicMs();
      this.#latestRead = this.readEvidenceAndUpdateVerdict();
    }
    await this.#latestRead;
    return this.#verdict;
  }

  private isClusterCheckDue(isBeforeWrite: boolean): boolean {
    if (this.#lastReadAt === null) return true;
    const isOutdated =
      this.session.clock.monotonicMs() - this.#lastReadAt >= SUPPORT_CHECK_INTERVAL_MS;
    return isOutdated && (isBeforeWrite || this.#verdict?.isCertain === true);
  }

  /** Checks again whether the cluster is supported. If the cluster cannot be read, the previous verdict remains. */
  private async readEvidenceAndUpdateVerdict(): Promise<void> {
    const { session, provider } = this;
    const evidence = await session.waitForRead(readClusterEvidence(provider, session.observed));
    if (evidence === null) return;

    const hadVerdict = this.#verdict !== null;
    this.#verdict = findUnsupportedCluster(evidence, session.watched.site.cni);
    this.#isConfirmed = this.#verdict === null && hasEnoughPodIpsToIdentifyCni(evidence);
    if (hadVerdict || this.#verdict !== null) session.wake();
  }
}

function describeUnsupportedCluster(verdict: UnsupportedClusterVerdict): Condition {
  const about = 'cluster support';
  if (verdict.isCertain) {
    const { message: reason, fix } = verdict.error;
    return { about, message: 'Not writing BIG-IP routes for this cluster', reason, fix };
  }

  const { message, fix } = verdict.warning;
  return {
    about,
    message: 'This cluster may be unsupported',
    reason: `${message} watch still writes routes.`,
    fix: advise`${fix ?? ''} To repeat this check, send SIGHUP to watch.`,
    level: 'warn',
    isHarmless: true,
  };
}
