import type { OptionalPart, UnreadPart } from '../../core/model/bigip/restricted-access.ts';
import type { DeviceReader } from './client.ts';
import { isDeviceRejection } from './errors.ts';
import type { RestObject } from './reply.ts';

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

/** Reads an object. Returns null if it does not exist, or if the BIG-IP rejects the request. */
export async function getIfPermitted(
  client: Pick<DeviceReader, 'get'>,
  url: string,
): Promise<RestObject | null> {
  try {
    return await client.get(url);
  } catch (error) {
    if (!isDeviceRejection(error)) throw error;
    return null;
  }
}
