import { joinAdvice } from '../../core/model/advice.ts';
import type { Clock } from '../../util/clock.ts';
import { DeviceError } from './errors.ts';
import type { RequestOutcome } from './reply.ts';

/** When a rejected login is tried again, and the sentence that tells the user. */
const RETRY_POLICIES = {
  early: {
    delayMs: 60_000,
    notice:
      'The login has succeeded before, so it is retried in a minute. After that, it is retried every hour.',
  },
  hourly: {
    delayMs: 3_600_000,
    notice: 'Repeated failures lock the user out, so the login is now retried every hour.',
  },
  never: {
    delayMs: Number.POSITIVE_INFINITY,
    notice: 'The login is not retried, because repeated failures lock the user out.',
  },
} as const;

const RELOAD_ADVICE =
  '`watch` rereads a password file when the file changes. A changed environment variable needs a restart.';

interface Rejection {
  readonly error: DeviceError;
  /** The monotonic time from which the login may be tried again. */
  readonly retryAt: number;
}

/**
 * Remembers which logins succeeded and which were rejected. A rejected login is not repeated,
 * because a BIG-IP locks the user out after several failures.
 *
 * Each login is identified by a key that includes the password, so a new password may be tried.
 */
export class LoginHistory {
  readonly clock: Clock;
  readonly isService: boolean;
  readonly #succeeded = new Set<string>();
  readonly #rejections = new Map<string, Rejection>();

  /**
   * @param isService true for the long-running `watch` command. If a login that used to work is rejected, `watch`
   *   retries it, because a BIG-IP also rejects correct passwords while its TACACS or LDAP server is down.
   */
  constructor(clock: Clock, isService = false) {
    this.clock = clock;
    this.isService = isService;
  }

  hasSucceeded(loginKey: string): boolean {
    return this.#succeeded.has(loginKey);
  }

  /**
   * Returns the error with which the BIG-IP rejected this login earlier, or null if the login may
   * be tried.
   */
  findEarlierRejection(loginKey: string): DeviceError | null {
    const rejection = this.#rejections.get(loginKey);
    if (rejection === undefined) return null;
    return this.clock.monotonicMs() >= rejection.retryAt ? null : rejection.error;
  }

  /** Returns the monotonic time from which the login that failed with this error may be tried again. It is infinite for other errors. */
  getRetryTime(error: DeviceError): number {
    const rejection = this.#rejections.values().find((candidate) => candidate.error === error);
    return rejection?.retryAt ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Records the outcome of a login.
   *
   * @returns `outcome`. If the login was rejected, the error's advice also says whether it will be retried.
   */
  recordAttempt(loginKey: string, outcome: RequestOutcome): RequestOutcome {
    if (outcome.kind === 'ok') {
      this.#succeeded.add(loginKey);
      this.#rejections.delete(loginKey);
    }
    if (outcome.kind !== 'failed' || outcome.error.kind !== 'refused-login') return outcome;

    // With basic authentication, concurrent requests are all rejected. They count as one attempt, so that the early retry remains.
    const concurrentRejection = this.findEarlierRejection(loginKey);
    if (concurrentRejection !== null) return { kind: 'failed', error: concurrentRejection };

    const { kind, message, fix = '' } = outcome.error;
    const { delayMs, notice } = this.chooseRetryPolicy(loginKey);
    const sentences = this.isService ? [fix, RELOAD_ADVICE, notice] : [fix, notice];
    const error = new DeviceError(kind, message, { fix: joinAdvice(sentences, ' ') });
    this.#rejections.set(loginKey, { error, retryAt: this.clock.monotonicMs() + delayMs });
    return { kind: 'failed', error };
  }

  /** Allows every rejected login to be tried again. */
  clearRejections(): void {
    this.#rejections.clear();
  }

  private chooseRetryPolicy(loginKey: string) {
    if (!this.isService || !this.hasSucceeded(loginKey)) return RETRY_POLICIES.never;
    return this.#rejections.has(loginKey) ? RETRY_POLICIES.hourly : RETRY_POLICIES.early;
  }
}
