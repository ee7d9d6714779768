/**
 * A BIG-IP may silently omit the objects of partitions to which an account has no access. A list of pools is therefore complete only
 * for the partitions that the account is known to see.
 */

import type { PoolListing } from '../../core/model/bigip/device-state.ts';
import { getPartition } from '../../core/model/bigip/full-paths.ts';
import type { PartitionAccess } from '../../core/model/bigip/restricted-access.ts';
import type { DeviceClient } from './client.ts';
import { ignoreDeviceRejection } from './errors.ts';
import { getStringField } from './objects.ts';
import type { RestObject } from './reply.ts';
import { userUrl } from './urls.ts';

const ALL_PARTITIONS = 'all-partitions';

type AccountReader = Pick<DeviceClient, 'get' | 'access' | 'listPartitions'>;

export class PartitionAccessReader {
  /** The partitions that had pools when the account was last found to have access to all partitions. */
  #partitionsAtLastCheck: readonly string[] | null = null;

  /** Adds the account's partitions to a listing. An account with access to all partitions is read again only if pools disappear. */
  async addTo<Listing extends PoolListing>(
    listing: Listing,
    client: AccountReader,
  ): Promise<Listing> {
    const pools = [...listing.members.map(({ pool }) => pool), ...(listing.emptyPools ?? [])];
    const partitions = new Set(pools.map(getPartition));
    const isUnchanged = this.#partitionsAtLastCheck?.every((name) => partitions.has(name));

    const partitionAccess = isUnchanged ? null : await readPartitionAccess(client);
    this.#partitionsAtLastCheck = partitionAccess === null ? [...partitions] : null;
    return partitionAccess === null ? listing : { ...listing, partitionAccess };
  }
}

/** Returns null if the account has access to all partitions. */
async function readPartitionAccess(client: AccountReader): Promise<PartitionAccess | null> {
  const account = await client.get(userUrl(client.access.user)).catch(ignoreDeviceRejection);
  const grants = account?.['partitionAccess'];
  if (!Array.isArray(grants))
    return { partitions: await client.listPartitions(), isLimited: false };

  const partitions = (grants as RestObject[])
    .filter((grant) => getStringField(grant, 'role') !== 'no-access')
    .map((grant) => getStringField(grant, 'name'));
  return partitions.includes(ALL_PARTITIONS) ? null : { partitions, isLimited: true };
}
