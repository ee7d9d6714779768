/** The pool members of one BIG-IP. Their monitors follow the truth after a delay. */
import type { FakeClock } from '../../support/fake-clock.ts';

/** These are the interval and the timeout of a BIG-IP's default monitors. */
const MONITOR_UP_DELAY_MS = 5_000;
export const MONITOR_DOWN_DELAY_MS = 16_000;

export interface Member {
  readonly address: string;
  /** `unchecked` means that the member has no monitor. */
  readonly state: 'up' | 'down' | 'unchecked';
  /** The time since which the member has had this state. */
  readonly since: number;
  /** The time at which the previous state began. */
  readonly previousSince: number;
  readonly addedAt: number;
}

export class Monitors {
  private readonly clock: FakeClock;
  private readonly isMonitored: (address: string) => boolean;
  private readonly onChange: () => void;
  readonly members = new Map<string, Member>();
  /** Holds a function that cancels the change for each member whose state is about to change. */
  readonly #pendingChanges = new Map<string, () => void>();

  constructor(clock: FakeClock, isMonitored: (address: string) => boolean, onChange: () => void) {
    this.clock = clock;
    this.isMonitored = isMonitored;
    this.onChange = onChange;
  }

  /** Tells the monitor of a pod whether its probes succeed from now on. A new pod becomes a member. */
  follow(address: string, isReachable: boolean): void {
    if (!this.members.has(address))
      this.#setState(address, this.isMonitored(address) ? 'down' : 'unchecked');
    if (!this.isMonitored(address)) return;

    const trueState = isReachable ? 'up' : 'down';
    if (this.members.get(address)?.state === trueState) {
      this.#pendingChanges.get(address)?.();
      this.#pendingChanges.delete(address);
    } else if (!this.#pendingChanges.has(address)) {
      const delayMs = isReachable ? MONITOR_UP_DELAY_MS : MONITOR_DOWN_DELAY_MS;
      this.#pendingChanges.set(
        address,
        this.clock.startTimer(delayMs, () => this.#setState(address, trueState)),
      );
    }
  }

  /** Removes all other members from the pool. */
  retain(addresses: readonly string[]): void {
    for (const address of this.members.keys()) {
      if (addresses.includes(address)) continue;
      this.#pendingChanges.get(address)?.();
      this.#pendingChanges.delete(address);
      this.members.delete(address);
      this.onChange();
    }
  }

  #setState(address: string, state: Member['state']): void {
    const since = this.clock.monotonicMs();
    const { since: previousSince = 0, addedAt = since } = this.members.get(address) ?? {};
    const member = { address, state, since, previousSince, addedAt };
    this.#pendingChanges.delete(address);
    this.members.set(address, member);
    this.onChange();
  }
}
