import type { DeviceState } from '../model/bigip/device-state.ts';
import type { PoolMember } from '../model/bigip/objects.ts';
import type { BigipProvider } from '../providers/bigip/provider.ts';
import { provesPath } from '../traffic/member-state.ts';
import { attemptRead, RESYNC_INTERVAL_MS, type WatchSession } from './session.ts';

/** A BIG-IP counts as unreadable if its first read takes longer than this. */
const FIRST_READ_TIMEOUT_MS = 5_000;
/** The interval for polling the pools whose members make `watch` withhold an annotation. */
const POLL_INTERVAL_MS = 4_000;
/** Members that were up still count during an outage of this length, such as a restart of the BIG-IP's REST service. */
const OUTAGE_TOLERANCE_MS = 60_000;

/**
 * Reads a BIG-IP with its pools for `AnnotationGuard`, and polls the members that are up. It reads in the background and apart from
 * `BigipPoller`, so that a slow BIG-IP never delays the annotation of other Nodes.
 */
export class LiveMemberReader {
  state: DeviceState | 'pending' | 'unreadable' = 'pending';
  #isReading = false;
  #nextReadAt = Number.NEGATIVE_INFINITY;
  #lastReadAt = Number.NEGATIVE_INFINITY;
  #failsSince: number | null = null;
  /** An unexpected error of a background read, which the next call of `readIfDue` throws. */
  #failure: { readonly error: unknown } | null = null;

  constructor(
    readonly session: WatchSession,
    readonly provider: BigipProvider,
  ) {}

  get remainingMs(): number {
    if (this.#isReading) return Number.POSITIVE_INFINITY;
    return this.#nextReadAt - this.session.clock.monotonicMs();
  }

  /**
   * Starts a read if one is due, and wakes the reconcilers when it has finished.
   *
   * @param liveMembers the members in `state` for which changes are withheld
   */
  readIfDue(liveMembers: readonly PoolMember[]): void {
    if (this.#failure) throw this.#failure.error;
    const intervalMs = liveMembers.length > 0 ? POLL_INTERVAL_MS : RESYNC_INTERVAL_MS;
    this.#nextReadAt = this.#lastReadAt + intervalMs;
    if (this.remainingMs > 0 || this.hasSessionEnded) return;

    const { session } = this;
    this.#isReading = true;
    const cancelTimer = this.state === 'pending' ? this.startFirstReadTimer() : null;
    void this.read(liveMembers)
      .catch((error: unknown) => {
        this.#failure = { error };
      })
      .finally(() => {
        cancelTimer?.();
        this.#isReading = false;
        this.#lastReadAt = session.clock.monotonicMs();
        session.updateObserved({});
      });
  }

  private get hasSessionEnded(): boolean {
    return this.session.abortController.signal.aborted;
  }

  private startFirstReadTimer(): () => void {
    return this.session.clock.startTimer(FIRST_READ_TIMEOUT_MS, () => {
      this.state = 'unreadable';
      this.session.updateObserved({});
    });
  }

  /** Once a live member is no longer up, all pools are read, because another member on its node may have come up meanwhile. */
  private async read(liveMembers: readonly PoolMember[]): Promise<void> {
    if (liveMembers.length > 0 && (await this.areStillUp(liveMembers))) return;
    if (this.hasSessionEnded) return;
    const result = await attemptRead(this.provider);
    const now = this.session.clock.monotonicMs();
    this.#failsSince = result.state === 'read' ? null : (this.#failsSince ?? now);
    if (result.state === 'read') this.state = result.value.device;
    else if (liveMembers.length === 0 || now - (this.#failsSince ?? now) >= OUTAGE_TOLERANCE_MS)
      this.state = 'unreadable';
  }

  private async areStillUp(members: readonly PoolMember[]): Promise<boolean> {
    const { provider } = this;
    const pools = [...new Set(members.map(({ pool }) => pool))];
    const read = () => provider.readMembersOfPools(pools);
    const result = await attemptRead({ at: provider.at, read });
    if (result.state !== 'read') return false;

    const upMembers = result.value.filter(provesPath);
    const upAddresses = new Set(upMembers.map(({ address }) => address));
    return members.every(({ address }) => upAddresses.has(address));
  }
}
