import { isDeepStrictEqual } from 'node:util';
import { getKubernetesProvider } from '../engine/providers.ts';
import { storesSubnetsInKubernetes } from '../leases/leases.ts';
import type { PoolMember } from '../model/bigip/objects.ts';
import { getKnownNodes, getObservedDevice, type ObservedState } from '../model/state.ts';
import type { WriteDecision } from '../plan/gate/gate.ts';
import { provesPath } from '../traffic/member-state.ts';
import { MEMBER_POLL_INTERVAL_MS } from './member-poller.ts';
import { getPoolReadPeriodMs } from './pools/read-period.ts';
import { listSuspicions } from './route-decision.ts';
import type { RoutedUnit } from './routed-unit.ts';
import { RESYNC_INTERVAL_MS, type WatchSession } from './session.ts';

/** The shortest interval for reading all pools and EndpointSlices. It lets `watch` notice within 10 seconds that a guard has ended. */
const FULL_READ_INTERVAL_MS = 8_000;

/** After reads of the EndpointSlices have failed for this long, the guards decide without them, so that a repair does not wait for ever. */
const POD_READ_PATIENCE_MS = 10_000;

type PodEvidence = Pick<ObservedState, 'serviceSlices'>;

/** A pool member that keeps a guard in force on one BIG-IP. */
interface PolledMember {
  readonly bigipName: string;
  readonly member: PoolMember;
}

/**
 * Reads the evidence that ends the guards that count routes (`plan/bigip/source-evidence.ts`), for one HA group. While a pool member
 * keeps a guard in force, it is enough to poll that member's pool. Otherwise any pool or pod may decide.
 */
export class EvidencePoller {
  /** The EndpointSlices as last read for a guard. They are absent while no guard needs them, and after a temporary failure. */
  pods: PodEvidence = {};
  #podReadsFailSince: number | null = null;
  #polledMembers: readonly PolledMember[] = [];
  #needsFullReads = false;
  #nextFullReadAt = Number.NEGATIVE_INFINITY;
  #nextMemberReadAt = Number.NEGATIVE_INFINITY;

  constructor(readonly session: WatchSession) {}

  get remainingMs(): number {
    const dueAt = Math.min(
      this.#needsFullReads ? this.#nextFullReadAt : Number.POSITIVE_INFINITY,
      this.#polledMembers.length > 0 ? this.#nextMemberReadAt : Number.POSITIVE_INFINITY,
    );
    return dueAt - this.session.clock.monotonicMs();
  }

  /** Schedules the polls for the guards that withhold changes. A failed read is not polled, because the reconciler retries it. */
  schedule(decision: WriteDecision): void {
    const suspicions = listSuspicions(decision);
    this.#polledMembers = suspicions.flatMap(({ place, members }) => {
      const member = members.find(provesPath) ?? members[0];
      return member ? { bigipName: place, member } : [];
    });
    this.#needsFullReads = suspicions.some(
      ({ reason }) => reason === 'other-pods' || reason === 'nothing-to-repair',
    );
    if (suspicions.length === 0) this.stop();
  }

  stop(): void {
    this.#polledMembers = [];
    this.#needsFullReads = false;
    this.pods = {};
    this.#podReadsFailSince = null;
  }

  async poll(units: readonly RoutedUnit[]): Promise<void> {
    const isFullReadDue =
      this.#needsFullReads && this.session.clock.monotonicMs() >= this.#nextFullReadAt;
    if (isFullReadDue || !(await this.arePolledMembersUnchanged(units))) await this.readAll(units);
  }

  /** Reads all pools, and then the EndpointSlices. */
  async readAll(units: readonly RoutedUnit[]): Promise<void> {
    const { clock } = this.session;
    const startedAt = clock.monotonicMs();
    await Promise.all(units.map(({ poller }) => poller.rereadPools()));
    this.pods = await this.readPods();

    const durationMs = clock.monotonicMs() - startedAt;
    const periodMs = getPoolReadPeriodMs(FULL_READ_INTERVAL_MS, durationMs);
    this.#nextFullReadAt = startedAt + Math.min(periodMs, durationMs + RESYNC_INTERVAL_MS);
    this.#nextMemberReadAt = clock.monotonicMs() + MEMBER_POLL_INTERVAL_MS;
  }

  private async arePolledMembersUnchanged(units: readonly RoutedUnit[]): Promise<boolean> {
    const { session } = this;
    const reads = units.map(async ({ name, poller }) => {
      const polledMembers = this.#polledMembers.filter(({ bigipName }) => bigipName === name);
      const pools = new Set(polledMembers.map(({ member }) => member.pool));
      if (pools.size > 0) await poller.rereadPools([...pools]);
    });
    await Promise.all(reads);
    this.#nextMemberReadAt = session.clock.monotonicMs() + MEMBER_POLL_INTERVAL_MS;

    return this.#polledMembers.every(({ bigipName, member }) =>
      getObservedDevice(session.observed, bigipName)?.members.some((current) =>
        isDeepStrictEqual(current, member),
      ),
    );
  }

  private async readPods(): Promise<PodEvidence> {
    const { watched, observed, clock } = this.session;
    const kubernetes = getKubernetesProvider(watched.access);
    if (kubernetes === null || !storesSubnetsInKubernetes(watched.site))
      return { serviceSlices: [] };

    const { serviceSlices = [], hasPodReadFailed } = await kubernetes.readServiceSlices(
      getKnownNodes(observed.nodes),
    );
    const now = clock.monotonicMs();
    this.#podReadsFailSince = hasPodReadFailed ? (this.#podReadsFailSince ?? now) : null;
    const isWorthWaiting =
      this.#podReadsFailSince !== null && now - this.#podReadsFailSince < POD_READ_PATIENCE_MS;
    return isWorthWaiting ? {} : { serviceSlices };
  }
}
