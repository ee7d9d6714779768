/**
 * Reads the data groups with which CIS's iRules select pools. Other users' data groups can be huge or hold secrets, so their records
 * are never requested. iControl REST filters a list only by partition, which is why the names are listed first.
 */

import { isCisDataGroup } from '../../../core/cis/irules.ts';
import { getParentFolder, getPartition } from '../../../core/model/bigip/full-paths.ts';
import type { Named, PoolDataGroup, SelectedPool } from '../../../core/model/bigip/objects.ts';
import { EXIT } from '../../../core/model/errors.ts';
import { groupBy } from '../../../util/group-by.ts';
import type { DeviceReader } from '../client.ts';
import { DeviceError } from '../errors.ts';
import { getCollectionItems, getStringField } from '../objects.ts';
import type { RestObject } from '../reply.ts';
import { DATA_GROUP_NAMES_URL, dataGroupUrl, partitionDataGroupsUrl } from '../urls.ts';

/** Reads those of the given data groups that exist. Returns null if a request fails or is denied. */
export async function readPoolDataGroups(
  client: DeviceReader,
  paths: readonly string[],
): Promise<Named<PoolDataGroup>[] | null> {
  const names = await client.listIfAvailable(DATA_GROUP_NAMES_URL);
  if (names === null) return null;

  const wantedPaths = new Set(paths);
  const dataGroups: Named<PoolDataGroup>[] = [];
  for (const [partition, existingPaths] of groupBy(names.map(getFullPath), getPartition)) {
    const pathsToRead = existingPaths.filter((path) => wantedPaths.has(path));
    const listsPartition = pathsToRead.length > 1 && existingPaths.every(isCisDataGroup);
    const bodies = listsPartition
      ? await client.listIfAvailable(partitionDataGroupsUrl(partition))
      : await readIndividually(client, pathsToRead);
    if (bodies === null) return null;

    const wantedBodies = bodies.filter((body) => wantedPaths.has(getFullPath(body)));
    dataGroups.push(...wantedBodies.map(parseDataGroup));
  }
  return dataGroups;
}

async function readIndividually(
  client: DeviceReader,
  paths: readonly string[],
): Promise<RestObject[] | null> {
  const bodies: RestObject[] = [];
  try {
    for (const path of paths) {
      const body = await client.get(dataGroupUrl(path), { isOptional: true });
      if (body !== null) bodies.push(body);
    }
    return bodies;
  } catch (error) {
    if (!(error instanceof DeviceError) || error.exit === EXIT.interrupted) throw error;
    return null;
  }
}

function parseDataGroup(body: RestObject): Named<PoolDataGroup> {
  const path = getFullPath(body);
  const records = getCollectionItems({ items: body['records'] }).map((record) => ({
    key: stripTmshQuoting(getStringField(record, 'name')),
    pools: parseRecordPools(
      stripTmshQuoting(getStringField(record, 'data')),
      getParentFolder(path),
    ),
  }));
  return { path, records };
}

/** Parses a pool's name, or a split such as `blue,0.800;green,1.000`, in which each number is the sum of the shares so far. */
function parseRecordPools(value: string, folder: string): SelectedPool[] {
  const toFullPath = (name: string) => (name.startsWith('/') ? name : `${folder}/${name}`);
  if (value === '') return [];
  if (!value.includes(',')) return [{ path: toFullPath(value) }];

  const shareByPool = new Map<string, number>();
  let previousSum = 0;
  for (const entry of value.split(';').filter(Boolean)) {
    const [name = '', sumText] = entry.split(',');
    const sum = Math.max(Number(sumText) || 0, previousSum);
    shareByPool.set(name, (shareByPool.get(name) ?? 0) + sum - previousSum);
    previousSum = sum;
  }
  return [...shareByPool].map(([name, share]) => ({
    path: toFullPath(name),
    share: Number(share.toFixed(3)),
  }));
}

/** Neither hosts nor pool names contain quotes or backslashes, so any in a record only protect characters such as `*` and `;`. */
function stripTmshQuoting(text: string): string {
  return text.replace(/["\\]/g, '');
}

function getFullPath(body: RestObject): string {
  return getStringField(body, 'fullPath');
}
