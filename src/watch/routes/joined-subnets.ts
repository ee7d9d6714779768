import type { WatchSession } from '../session.ts';
import { listPodSubnets } from '../subnet-facts.ts';
import type { RoutePlanning } from './route-planner.ts';

/** Notices the pod subnets that appear while `watch` runs. */
export class JoinedSubnets {
  /** The pod subnets as of the previous round. Null until the leases are read. */
  #knownSubnets: Set<string> | null = null;
  /** The monotonic time at which each recent subnet appeared. */
  readonly #joinedAt = new Map<string, number>();
  /** When the Nodes were last listed or a connection was restored (`session.lastRelistAt`), as seen in the previous round. */
  #knownRelistAt = Number.NEGATIVE_INFINITY;

  constructor(readonly session: WatchSession) {}

  /**
   * Returns the pod subnets that have appeared since the previous call. Returns `unknown` after a reconnect to etcd or Kubernetes,
   * because a node may have left and returned unnoticed.
   */
  update({ plannedState, isPartial }: RoutePlanning): readonly string[] | 'unknown' {
    const { watched, lastRelistAt, clock } = this.session;
    const previous = this.#knownSubnets;
    const current = listPodSubnets(watched.site, plannedState);
    const newSubnets = [...(current ?? [])].filter((subnet) => previous?.has(subnet) === false);
    if (isPartial) for (const subnet of newSubnets) previous?.add(subnet);
    else this.#knownSubnets = current && new Set(current);

    for (const subnet of this.#joinedAt.keys())
      if (!this.hasJustJoined(subnet)) this.#joinedAt.delete(subnet);

    const wasInterrupted = lastRelistAt !== this.#knownRelistAt;
    this.#knownRelistAt = lastRelistAt;
    if (wasInterrupted && previous !== null) return 'unknown';
    for (const subnet of newSubnets) this.#joinedAt.set(subnet, clock.monotonicMs());
    return newSubnets;
  }

  /** Records that a round did not look at the subnets, so that the next update does not mistake earlier ones for new. */
  recordGap(): void {
    this.#knownRelistAt = Number.NaN;
  }

  /** Returns whether a subnet has appeared within the last `--interval`. Its node may get an address only after the subnet. */
  hasJustJoined(subnet: string): boolean {
    const { clock, service } = this.session;
    const joinedAt = this.#joinedAt.get(subnet) ?? Number.NEGATIVE_INFINITY;
    return clock.monotonicMs() - joinedAt <= service.intervalMs;
  }
}
