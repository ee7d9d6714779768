import type { WatchSession } from '../session.ts';
import { OPTIONAL_READ_PATIENCE_MS } from '../timing.ts';

type OptionalReadContext = Pick<WatchSession, 'hasEnded' | 'waitForRead'>;

/** Holds data that `watch` can do without, such as Services. A slow read continues in the background, and serves later decisions. */
export class OptionalRead<T> {
  readonly session: OptionalReadContext;
  /** The result of the last read that has finished. */
  latest: T | null = null;
  /** The wait for the read in progress, which all callers share. */
  #wait: Promise<unknown> | null = null;

  constructor(session: OptionalReadContext) {
    this.session = session;
  }

  /** Starts a read unless one is in progress, and waits briefly for its result. */
  async refresh(read: () => Promise<T | null>): Promise<void> {
    if (this.session.hasEnded) return;
    this.#wait ??= this.session.waitForRead(this.storeResult(read()), OPTIONAL_READ_PATIENCE_MS);
    await this.#wait;
  }

  private async storeResult(read: Promise<T | null>): Promise<void> {
    try {
      this.latest = await read;
    } finally {
      this.#wait = null;
    }
  }
}
