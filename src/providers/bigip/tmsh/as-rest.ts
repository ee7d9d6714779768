import { getObjectName, getPartition } from '../../../core/model/bigip/full-paths.ts';
import { ownValue } from '../../../util/json-object.ts';
import type { DeviceReader } from '../client.ts';
import { DeviceError } from '../errors.ts';
import { getCollectionItems } from '../objects.ts';
import type { RestObject } from '../reply.ts';
import { DEVICE_GROUPS_URL, DEVICES_URL, fdbRecordsUrl, stripQuery, TM_URL } from '../urls.ts';
import { listFailoverUnits } from './failover-units.ts';
import { parseTmshFields, type TmshBlock, type TmshFields } from './object.ts';
import { type ListedObject, resolveTmshPath, type TmshListing } from './parse.ts';

const PARTITION_KIND = 'auth partition';

/** tmsh prints the VXLAN ports as IANA service names instead of numbers. */
const PORTS_BY_SERVICE: Readonly<Record<string, number>> = { otv: 8472, vxlan: 4789 };

/** tmsh prints an enabled flag as its bare name, or as its name and one of these words. */
const ENABLED_FLAG_VALUES: ReadonlySet<unknown> = new Set(['', 'enabled', 'yes', 'true']);

/** These fields name another object. tmsh prints that name relative to its current folder, so it must be expanded. */
const REFERENCE_FIELDS = ['profile', 'vlan', 'trafficGroup', 'pool', 'tmInterface'];

/**
 * Creates a client that serves iControl REST requests from the output of `tmsh list`, so that
 * `readDevice` works without a connection to the BIG-IP.
 *
 * @param siteRouteDomain assumed as the default route domain of unlisted partitions, except Common
 */
export function createListingClient(listing: TmshListing, siteRouteDomain: number): DeviceReader {
  const { objects, lines } = listing;
  return {
    async get(url) {
      const object = objects.find((listed) => buildObjectUrl(listed) === decodeURIComponent(url));
      return object === undefined ? null : toRestObject(object);
    },
    async list(url) {
      if (url === DEVICES_URL) return listFailoverUnits(listing);
      // `listFailoverUnits` has already applied the device groups.
      if (url === DEVICE_GROUPS_URL) return [];

      // tmsh prints FDB records inside their tunnel, but iControl REST serves them as a collection of their own.
      const fdbTunnel = objects.find(
        ({ kind, path }) => kind === 'net fdb tunnel' && fdbRecordsUrl(path) === url,
      );
      if (fdbTunnel) return getCollectionItems({ items: toRestObject(fdbTunnel)['records'] });

      const path = stripQuery(url);
      return objects.filter(({ kind }) => buildCollectionUrl(kind) === path).map(toRestObject);
    },
    // Only LTM policies and data groups are read this way, and they are not taken from a listing.
    listIfAvailable: async () => null,
    // `readDevice` calls `write` only to POST the shell command that shows the tunnel's MAC, so reply with the pasted
    // text.
    async write() {
      const text = lines.join('\n');
      if (/MAC Address/i.test(text)) return { commandResult: text };
      throw new DeviceError('refused', 'The tmsh output does not contain a MAC address.');
    },
    // A listing never changes, so there is nothing to wait for.
    sleep: async () => undefined,
    version: async () => ({ version: '', build: '' }),
    async defaultRouteDomain(partition) {
      if (partition === 'Common') return 0;
      const listedPartition = objects.find(
        ({ kind, path }) => kind === PARTITION_KIND && getObjectName(path) === partition,
      );
      return Number(listedPartition?.fields['defaultRouteDomain'] ?? siteRouteDomain);
    },
  };
}

function buildObjectUrl({ kind, path }: ListedObject): string {
  return `${buildCollectionUrl(kind)}/${path.replaceAll('/', '~')}`;
}

function buildCollectionUrl(kind: string): string {
  return `${TM_URL}/${kind.replaceAll(' ', '/')}`;
}

function toRestObject({ kind, path, folder, fields }: ListedObject): RestObject {
  if (kind === 'sys db') return fields;

  const { port, records, vlans, sourceAddressTranslation: snat } = fields;
  const body: Record<string, unknown> = {
    ...fields,
    fullPath: path,
    partition: getPartition(path),
    port: ownValue(PORTS_BY_SERVICE, String(port)) ?? port,
    // iControl REST calls the `interface` of a route `tmInterface`. Only routes have this field.
    ...(typeof fields['interface'] === 'string' ? { tmInterface: fields['interface'] } : {}),
    ...(ENABLED_FLAG_VALUES.has(fields['blackhole']) ? { blackhole: true } : {}),
    records: isBlock(records) ? parseFdbRecords(records) : [],
    ...(isBlock(vlans)
      ? { vlans: vlans.map((name) => resolveTmshPath(String(name), folder)) }
      : {}),
    ...(isBlock(snat)
      ? { sourceAddressTranslation: resolveReferences(parseTmshFields(snat, false), folder) }
      : {}),
  };

  // With `all-properties`, tmsh prints `none` for unset fields, which iControl REST omits.
  for (const name of ['description', 'gw', 'pool', 'tmInterface']) {
    if (body[name] === 'none') delete body[name];
  }
  return resolveReferences(body, folder);
}

function isBlock(value: unknown): value is TmshBlock {
  return Array.isArray(value);
}

function parseFdbRecords(records: TmshBlock): TmshFields[] {
  return Object.entries(parseTmshFields(records, false)).map(([name, record]) => {
    const { description, ...fields } = isBlock(record) ? parseTmshFields(record, true) : {};
    return { name, ...fields, ...(description === 'none' ? {} : { description }) };
  });
}

/** Expands the names of referenced objects to full paths. */
function resolveReferences(fields: TmshFields, folder: string): TmshFields {
  const resolved = { ...fields };
  for (const field of REFERENCE_FIELDS) {
    const name = fields[field];
    if (typeof name === 'string') resolved[field] = resolveTmshPath(name, folder);
  }
  return resolved;
}
