import { setImmediate as nextEventLoopTurn } from 'node:timers/promises';

/** Groups the values of a stream. Each batch has the next value, and all others that arrive in the same turn of the event loop. */
export async function* takeWaitingValues<T>(
  stream: AsyncIterator<T, void>,
): AsyncGenerator<readonly T[], void> {
  let pendingRead = stream.next();
  while (!(await pendingRead).done) {
    const batch: T[] = [];
    const turnEnded = nextEventLoopTurn(null);
    let result: IteratorResult<T, void> | null = await pendingRead;
    while (result !== null && !result.done) {
      batch.push(result.value);
      pendingRead = stream.next();
      // If the read fails, the outer loop throws the error after the batch.
      result = await Promise.race([pendingRead.catch(() => null), turnEnded]);
    }
    yield batch;
  }
}
