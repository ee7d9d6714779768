import { storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import { doesAnyNodeMatchSite } from '../../../core/plan/nodes/cluster-match.ts';
import { findMissingAccess } from '../../../engine/missing-access.ts';
import { getKubernetesProvider, getUnusableKubeconfig } from '../../../engine/providers.ts';
import { quoteShellWord } from '../../../util/shell-quote.ts';
import type { Condition } from '../log.ts';
import type { WatchedSite } from '../service.ts';

interface SelectionContext {
  readonly watched: WatchedSite;
  readonly observed: ObservedState;
}

/**
 * Handles a site whose `kubernetes.context` is in no kubeconfig. `watch` then runs without the Nodes, or with the only context of
 * `KUBECONFIG`. That context may be for another cluster, so it is trusted only after one of its Nodes has matched the site. Unlike
 * the guards that count routes, this check does not end when pool members are down.
 */
export class ClusterSelection {
  readonly session: SelectionContext;
  /** Stays true for the session, so that replacing all nodes does not stop the writes. */
  #hasMatched = false;
  #lastCheckedState: ObservedState | null = null;

  constructor(session: SelectionContext) {
    this.session = session;
  }

  /** With leases in etcd, nothing needs to wait: only the annotations depend on the Nodes, and each requires a matching lease. */
  preventsWrites(): boolean {
    const { site, substituteContext } = this.session.watched;
    return Boolean(substituteContext) && storesSubnetsInKubernetes(site) && !this.hasMatched();
  }

  report(): Condition[] {
    const { site, access, substituteContext } = this.session.watched;
    // If the site needs the Nodes, `reportMissingAccess` reports the kubeconfig.
    if (findMissingAccess(access).has('nodes')) return [];

    const error = getUnusableKubeconfig(access)?.error;
    if (error) {
      const message = 'Continuing without the Nodes, whose annotations are not updated';
      const { message: reason, fix } = error;
      return [{ about: 'kubeconfig', message, reason, fix, level: 'warn', isHarmless: true }];
    }
    if (!substituteContext || getKubernetesProvider(access) === null) return [];

    const { context = '' } = site.kubernetes;
    const fix = `If the context is for this site's cluster, pass --context ${quoteShellWord(substituteContext)} or correct kubernetes.context. Otherwise, correct KUBECONFIG.`;
    const substitution: Condition = {
      about: 'kubeconfig',
      message: `Using ${JSON.stringify(substituteContext)}, the only context in KUBECONFIG`,
      reason: `The site file sets kubernetes.context to ${JSON.stringify(context)}.`,
      fix,
      level: 'warn',
      isHarmless: true,
    };
    const mismatch: Condition = {
      about: 'the cluster of the kubeconfig',
      message: 'Not writing, because the Nodes may belong to another cluster',
      reason: `The kubeconfig does not have the context in kubernetes.context, and no Node matches a route or lease of ${site.name}.`,
      fix,
    };
    return this.preventsWrites() && !this.isAwaitingFirstRead()
      ? [substitution, mismatch]
      : [substitution];
  }

  private hasMatched(): boolean {
    const { watched, observed } = this.session;
    if (observed !== this.#lastCheckedState)
      this.#hasMatched ||= doesAnyNodeMatchSite(watched.site, observed);
    this.#lastCheckedState = observed;
    return this.#hasMatched;
  }

  private isAwaitingFirstRead(): boolean {
    const { nodes, bigips } = this.session.observed;
    return [nodes, ...bigips.values()].some(({ state }) => state === 'pending');
  }
}
