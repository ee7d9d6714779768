import { setImmediate as nextEventLoopTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { takeWaitingValues } from '../../../../../src/commands/watch/nodes/batches.ts';

it('groups the values that are waiting, and does not wait for later ones', async () => {
  const batches: (readonly number[])[] = [];
  async function* stream() {
    yield* [1, 2, 3];
    while (batches.length === 0) await nextEventLoopTurn();
    yield* [4, 5];
  }
  for await (const batch of takeWaitingValues(stream())) batches.push(batch);
  expect(batches).toEqual([
    [1, 2, 3],
    [4, 5],
  ]);
});

it('delivers the values that came before an error', async () => {
  async function* stream() {
    yield 1;
    throw new Error('broken');
  }
  const batches = takeWaitingValues(stream());
  expect((await batches.next()).value).toEqual([1]);
  await expect(batches.next()).rejects.toThrow('broken');
});
