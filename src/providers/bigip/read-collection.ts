import { setImmediate as nextEventLoopTurn } from 'node:timers/promises';
import type { DeviceReader } from './client.ts';
import { getStringField } from './objects.ts';
import type { RestObject } from './reply.ts';

/** Reads all objects of a collection, and parses them. */
export async function readCollection<T>(
  client: DeviceReader,
  url: string,
  parse: (body: RestObject, defaultDomain: number) => T,
): Promise<T[]> {
  return parseWithDefaultRouteDomains(client, await client.list(url), parse);
}

/** `watch` must be able to write a new node's route while thousands of pools are being parsed. */
const OBJECTS_PER_EVENT_LOOP_TURN = 200;

/** Parses each object with the default route domain of its partition. */
export async function parseWithDefaultRouteDomains<T>(
  client: DeviceReader,
  bodies: readonly RestObject[],
  parse: (body: RestObject, defaultDomain: number) => T,
): Promise<T[]> {
  const objects: T[] = [];
  for (const body of bodies) {
    const partition = getStringField(body, 'partition') || 'Common';
    objects.push(parse(body, await client.defaultRouteDomain(partition)));
    if (objects.length % OBJECTS_PER_EVENT_LOOP_TURN === 0) await nextEventLoopTurn();
  }
  return objects;
}
