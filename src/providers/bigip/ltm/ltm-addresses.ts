import { once } from '../../../util/once.ts';
import type { DeviceReader } from '../client.ts';
import { getStringField, parseRestAddress } from '../objects.ts';
import type { OptionalReads } from '../optional-reads.ts';
import { parseWithDefaultRouteDomains, readCollection } from '../read-collection.ts';
import type { RestObject } from '../reply.ts';
import { SNAT_ADDRESSES_URL, VIRTUAL_ADDRESSES_URL } from '../urls.ts';

/** A virtual address (`ltm virtual-address`). Its name is usually but not always its IP address. */
export interface VirtualAddress {
  readonly path: string;
  readonly address: string;
  readonly trafficGroup: string;
  readonly isDisabled: boolean;
}

/** Reads the virtual addresses and the SNAT translations, each on first use. A list is null if its request is denied. */
export class LtmAddresses {
  private readonly client: DeviceReader;
  private readonly optional: OptionalReads;

  constructor(client: DeviceReader, optional: OptionalReads) {
    this.client = client;
    this.optional = optional;
  }

  readonly readVirtualAddresses = once(() =>
    this.optional.attempt('addresses', () =>
      readCollection(this.client, VIRTUAL_ADDRESSES_URL, parseRestVirtualAddress),
    ),
  );

  readonly readSnatTranslations = once(() =>
    this.optional.attempt('addresses', () => this.client.list(SNAT_ADDRESSES_URL)),
  );

  async listAll(): Promise<string[]> {
    const virtualAddresses = (await this.readVirtualAddresses()) ?? [];
    const translations = (await this.readSnatTranslations()) ?? [];
    return [
      ...virtualAddresses.map(({ address }) => address),
      ...(await parseWithDefaultRouteDomains(this.client, translations, parseRestAddress)),
    ];
  }
}

function parseRestVirtualAddress(body: RestObject, defaultDomain: number): VirtualAddress {
  return {
    path: getStringField(body, 'fullPath'),
    address: parseRestAddress(body, defaultDomain),
    trafficGroup: getStringField(body, 'trafficGroup'),
    isDisabled: getStringField(body, 'enabled') === 'no',
  };
}
