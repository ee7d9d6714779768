// A read of a BIG-IP sends one request at a time, because some replies decide what else is needed. The previous read almost always
// needed the same requests, so an urgent read sends those in parallel first, and then finds their replies recorded.

import { MAX_DEVICE_CONNECTIONS } from './connection.ts';
import { isDeviceRejection } from './errors.ts';
import type { ReadRequest, RecordingReader } from './recorded-replies.ts';

/**
 * Sends as many requests at a time as there are connections, so that no request uses up its timeout in a queue.
 *
 * @throws DeviceError unless the BIG-IP merely rejects a request, which the read may be able to do without
 */
export async function prefetchReplies(
  reader: RecordingReader,
  requests: readonly ReadRequest[],
): Promise<void> {
  const queue: (() => Promise<unknown>)[] = [
    () => reader.version(),
    () => reader.listPartitions(),
    ...requests.map((request) => () => reader[request.method](request.url)),
  ];

  const sendQueuedRequests = async () => {
    for (let send = queue.shift(); send !== undefined; send = queue.shift()) {
      await send().catch((error: unknown) => {
        if (isDeviceRejection(error)) return;
        queue.length = 0;
        throw error;
      });
    }
  };
  await Promise.all(Array.from({ length: MAX_DEVICE_CONNECTIONS }, sendQueuedRequests));
}
