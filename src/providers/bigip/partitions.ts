/**
 * A BIG-IP omits the `%N` suffix of an address in its partition's default route domain. Parsing an
 * object therefore requires that default. AS3 creates a partition for each tenant, so there may be hundreds of partitions. They
 * are therefore read in one list instead of individually.
 */

import { ignoreDeviceRejection, isDeviceRejection } from './errors.ts';
import { getStringField } from './objects.ts';
import type { RestObject } from './reply.ts';
import { PARTITIONS_URL, partitionUrl, ROUTE_DOMAINS_URL } from './urls.ts';

interface PartitionReader {
  get(path: string): Promise<RestObject | null>;
  list(path: string): Promise<RestObject[]>;
}

/** Reads and caches the default route domains of one BIG-IP's partitions. */
export class DefaultRouteDomainCache {
  private readonly client: PartitionReader;
  #routeDomainByPartition: Map<string, number> | null = null;
  #listedPartitions: string[] = [];
  #hasOnlyRouteDomainZero = false;

  constructor(client: PartitionReader) {
    this.client = client;
  }

  /** Returns the default route domain of a partition, or 0 if the partition does not exist. */
  async lookUp(partition: string): Promise<number> {
    const routeDomains = await this.load();
    // The partition may have been created after all partitions were listed, or the user's role may not list it.
    const routeDomain = routeDomains.get(partition) ?? (await this.readRouteDomain(partition));
    routeDomains.set(partition, routeDomain);
    return routeDomain;
  }

  /** Lists the partitions. The list is empty if the user may not read it. */
  async listPartitions(): Promise<string[]> {
    await this.load();
    return this.#listedPartitions;
  }

  clear(): void {
    this.#routeDomainByPartition = null;
    this.#hasOnlyRouteDomainZero = false;
  }

  private async load(): Promise<Map<string, number>> {
    if (this.#routeDomainByPartition !== null) return this.#routeDomainByPartition;
    const routeDomains = await this.listRouteDomains();
    this.#routeDomainByPartition = routeDomains;
    this.#listedPartitions = [...routeDomains.keys()];
    return routeDomains;
  }

  /** A user who may not read the partition still knows its default route domain if the BIG-IP has only one. */
  private async readRouteDomain(partition: string): Promise<number> {
    if (this.#hasOnlyRouteDomainZero) return 0;
    try {
      return parseDefaultRouteDomain(await this.client.get(partitionUrl(partition)));
    } catch (error) {
      if (!isDeviceRejection(error)) throw error;
      const routeDomains = await this.client.list(ROUTE_DOMAINS_URL);
      if (routeDomains.length !== 1 || Number(routeDomains[0]?.['id']) !== 0) throw error;
      this.#hasOnlyRouteDomainZero = true;
      return 0;
    }
  }

  /** Maps each partition to its default route domain. The map is empty if the user may not list partitions. */
  private async listRouteDomains(): Promise<Map<string, number>> {
    const partitions = await this.client.list(PARTITIONS_URL).catch(ignoreDeviceRejection);
    return new Map(
      partitions?.map((body) => [getStringField(body, 'name'), parseDefaultRouteDomain(body)]),
    );
  }
}

function parseDefaultRouteDomain(partition: RestObject | null): number {
  return Number(partition?.['defaultRouteDomain'] ?? 0);
}
