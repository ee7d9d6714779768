import type { OptionalPart, UnreadPart } from '../../core/model/bigip/restricted-access.ts';
import { isDeviceRejection } from './errors.ts';

/** Makes the requests that a read of a BIG-IP can do without, and records those that are denied. */
export class OptionalReads {
  readonly unreadParts: UnreadPart[] = [];

  /** Returns the result of `read`, or null if the BIG-IP rejects one of its requests. */
  async attempt<T>(part: OptionalPart, read: () => Promise<T>): Promise<T | null> {
    try {
      return await read();
    } catch (error) {
      if (!isDeviceRejection(error)) throw error;
      const { message: reason, fix } = error;
      this.unreadParts.push({ part, reason, ...(fix === undefined ? {} : { fix }) });
      return null;
    }
  }
}
