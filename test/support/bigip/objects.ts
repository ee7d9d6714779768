import {
  type ConfigObject,
  fdbRecordsCollection,
  type SimulatorConfiguration,
} from './configuration.ts';
import { findCollectionSchema, NEXT_HOP_FIELDS } from './kinds.ts';
import { describeAttachedProfiles, describeListedObject } from './listing.ts';
import { isTmosAtLeast } from './parsing.ts';
import { describePoolMembers, toSubcollection } from './pool-members.ts';
import {
  BACKEND_TIMEOUT,
  okResponse,
  pathNotRegisteredError,
  restError,
  type SimulatorResponse,
  unrecordedError,
} from './responses.ts';
import { RestrictedAccount } from './restrictions.ts';
import type { JsonFields, ParsedRestRequest, SimulatorSettings } from './types.ts';
import {
  OBJECT_VALIDATORS,
  requireNoArpEntryInNetwork,
  validateDeletion,
  validateFdbRecord,
  validateVlanInRouteDomainZero,
} from './validation.ts';

/** A request for more objects than this times out. */
const MAX_ITEMS_PER_RESPONSE = 1000;

/** Merges a request body into an object. A route's new next hop replaces the old one, whatever its type. */
function applyPatch(object: ConfigObject | null, body: JsonFields): JsonFields {
  const replacedFields = NEXT_HOP_FIELDS.some((field) => body[field]) ? NEXT_HOP_FIELDS : [];
  const retained = Object.entries(object ?? {}).filter(
    ([field]) => !replacedFields.includes(field),
  );
  return { ...Object.fromEntries(retained), ...body };
}

function filterByPartition(
  objects: readonly JsonFields[],
  query: URLSearchParams,
): readonly JsonFields[] {
  const [, wanted] = /^partition eq (.+)$/.exec(query.get('$filter') ?? '') ?? [];
  return wanted === undefined ? objects : objects.filter(({ partition }) => partition === wanted);
}

function selectPage<T>(items: readonly T[], query: URLSearchParams): T[] {
  const skip = Number(query.get('$skip') ?? 0);
  return items.slice(skip, skip + Number(query.get('$top') ?? Number.POSITIVE_INFINITY));
}

/** Handles the REST requests that list, read, create, update and delete configuration objects. */
export class ObjectHandler {
  private readonly configuration: SimulatorConfiguration;
  private readonly settings: SimulatorSettings;

  constructor(configuration: SimulatorConfiguration, settings: SimulatorSettings) {
    this.configuration = configuration;
    this.settings = settings;
  }

  /** Handles a request. Throws, without changing anything, if the object is missing or invalid. */
  handle({ method, path, query, body }: ParsedRestRequest): SimulatorResponse {
    const resourcePath = path.replace('/mgmt/tm/', '');
    const fdbMatch = /^net\/fdb\/tunnel\/(~[^/]+)/.exec(resourcePath);
    const tunnel = fdbMatch && this.#getOrThrow('net/tunnels/tunnel', fdbMatch[1] ?? '');
    const hasInlineRecordsOnly = !isTmosAtLeast(this.settings.version, 12, 1);
    if (tunnel && fdbMatch[0] === resourcePath)
      return this.#handleFdbTable(method, tunnel, body, hasInlineRecordsOnly);
    if (tunnel && hasInlineRecordsOnly) throw pathNotRegisteredError(path);
    if (findCollectionSchema(resourcePath)) {
      if (method === 'GET') return this.#list(resourcePath, query);
      return this.#createOrUpdate(resourcePath, body, null, tunnel);
    }
    const subcollection = method === 'GET' ? this.#findSubcollection(resourcePath) : null;
    if (subcollection) return okResponse(toSubcollection(selectPage(subcollection, query)));
    const lastSlash = resourcePath.lastIndexOf('/');
    const collection = resourcePath.slice(0, lastSlash);
    if (!findCollectionSchema(collection)) throw pathNotRegisteredError(path);
    const existing = this.#getOrThrow(collection, resourcePath.slice(lastSlash + 1));
    if (method === 'GET') return okResponse(existing);
    if (method === 'PATCH') return this.#createOrUpdate(collection, body, existing, tunnel);
    return this.#delete(collection, existing);
  }

  #delete(collection: string, existing: ConfigObject): SimulatorResponse {
    validateDeletion(collection, existing, this.configuration);
    if (collection === 'net/self' && this.settings.arpEntriesBlockSelfIpDeletion) {
      requireNoArpEntryInNetwork(existing, this.configuration);
    }
    this.configuration.remove(collection, existing.fullPath);
    if (collection === 'sys/folder' && existing['subPath'] === '/') {
      this.configuration.remove('auth/partition', existing.name);
    }
    return okResponse(null);
  }

  /**
   * Creates or replaces an object without validation, to simulate a change made outside the API.
   */
  put(collection: string, object: JsonFields): void {
    this.configuration.set(collection, this.#normalize(collection, object));
    const { name } = object;
    // Every partition is also a folder.
    if (collection === 'auth/partition') this.put('sys/folder', { name, subPath: '/' });
  }

  #findSubcollection(resourcePath: string): JsonFields[] | null {
    const pool = /^ltm\/pool\/(~[^/]+)\/members$/.exec(resourcePath)?.[1];
    if (pool) return describePoolMembers(this.#getOrThrow('ltm/pool', pool));
    const server = /^ltm\/virtual\/(~[^/]+)\/profiles$/.exec(resourcePath)?.[1];
    return server ? describeAttachedProfiles(this.#getOrThrow('ltm/virtual', server)) : null;
  }

  #list(collection: string, query: URLSearchParams): SimulatorResponse {
    const { rejectedSelect, listLimits, maxPageSize } = this.settings.restrictions;
    if (rejectedSelect !== undefined && query.get('$select')?.includes(rejectedSelect))
      throw restError(400, 'Query parameter $select is invalid.');

    const account = new RestrictedAccount(this.settings);
    const objects = account.selectVisible(collection, this.configuration.all(collection));
    const matches = filterByPartition(objects, query);
    const items = selectPage(matches.slice(0, listLimits?.[collection]), query).slice(
      0,
      maxPageSize,
    );
    if (items.length > MAX_ITEMS_PER_RESPONSE) return BACKEND_TIMEOUT;
    const described = items.map((item) => describeListedObject(collection, item, query));
    const delay = this.settings.listTime(collection, items.length);
    const paging = query.has('$top') && { totalItems: matches.length };
    return { ...okResponse({ items: described, ...paging }), delay };
  }

  /**
   * Validates and stores an object.
   *
   * @param before the existing object, or null to create one
   * @param tunnel the parent tunnel if the object is an FDB record
   */
  #createOrUpdate(
    collection: string,
    body: JsonFields,
    before: ConfigObject | null,
    tunnel: ConfigObject | null,
  ): SimulatorResponse {
    const { configuration } = this;
    const {
      type = '',
      fields = [],
      immutableFields: fixed = [],
    } = findCollectionSchema(collection) ?? {};
    const knownFields = ['name', 'partition', 'subPath', 'description', ...fields];
    const unknownField = Object.keys(body).find((field) => !knownFields.includes(field));
    if (unknownField !== undefined)
      throw unrecordedError(`"${unknownField}" is no property of a ${type}`);
    const object = this.#normalize(collection, applyPatch(before, body));
    const { fullPath } = object;
    if (before === null && configuration.get(collection, fullPath)) {
      throw restError(409, `01020066:3: The requested ${type} (${fullPath}) already exists.`);
    }
    if (before === null) this.#checkFolderExists(object);
    const others = configuration.all(collection).filter((other) => other.fullPath !== fullPath);
    OBJECT_VALIDATORS[collection]?.(object, others, configuration);
    if (tunnel) validateFdbRecord(object, tunnel, configuration);
    if (collection === 'net/self' && !this.settings.joinsRouteDomainZero)
      validateVlanInRouteDomainZero(object, configuration);
    if (before) {
      const parseIp = ({ address }: JsonFields) => String(address).split('/')[0];
      const hasNewIp = parseIp(before) !== parseIp(object);
      const changedField = hasNewIp ? 'IP' : fixed.find((field) => before[field] !== object[field]);
      if (changedField !== undefined)
        throw unrecordedError(`${changedField} of ${type} (${fullPath}) cannot be changed`);
    }
    configuration.set(collection, object);
    this.#applySideEffects(collection, object, before === null);
    return okResponse(object);
  }

  #applySideEffects(collection: string, object: ConfigObject, isNew: boolean): void {
    const { configuration, settings } = this;
    if (isNew && collection === 'net/tunnels/tunnel') {
      this.#joinRouteDomain(object);
      if (settings.tunnelsEnableIpOptions)
        this.put('ltm/global-settings', { name: 'traffic-control', acceptIpOptions: 'enabled' });
    }
    // A folder under the root is a partition.
    if (collection === 'sys/folder' && object['subPath'] === '/') {
      configuration.set('auth/partition', { name: object.name, fullPath: object.name });
    }
  }

  #joinRouteDomain(tunnel: ConfigObject): void {
    const { configuration, settings } = this;
    const defaultDomain = configuration.domainOf(tunnel['partition']);
    const isInDomainZero = configuration.addressOf(tunnel, tunnel['localAddress'])?.domain === 0;
    const joins = isInDomainZero
      ? settings.joinsRouteDomainZero || tunnel['partition'] === 'Common'
      : settings.addsTunnelsToRouteDomain;
    if (joins) configuration.addToRouteDomain(tunnel, isInDomainZero ? 0 : defaultDomain);
  }

  #checkFolderExists({ partition, subPath }: ConfigObject): void {
    if (!partition) return;
    const folder = subPath ? `/${partition}/${subPath}` : `/${partition}`;
    if (this.configuration.get('sys/folder', folder)) return;
    throw restError(404, `01020036:3: The requested folder (${folder}) was not found.`);
  }

  /**
   * Converts a request body to the stored form. Like a BIG-IP, it omits the route domain of an
   * address if that is the partition's default. FDB records do not belong to a partition.
   */
  #normalize(collection: string, body: JsonFields): ConfigObject {
    const { isGlobal = false, defaults } = findCollectionSchema(collection) ?? {};
    const name = String(body['name']);
    const partition = String(body['partition'] ?? 'Common');
    const subPath = String(body['subPath'] ?? '');
    const relativePath = subPath === '' ? name : `${subPath.replace(/\/$/, '')}/${name}`;
    const fullPath = isGlobal ? relativePath : `/${partition}/${relativePath}`;
    const domain = this.configuration.domainOf(isGlobal ? null : partition);
    const defaultDomainSuffix = new RegExp(`%${domain}(?=/|$)`);
    const fields = Object.entries({ ...defaults, ...body })
      .filter(([, value]) => value !== '' && !(Array.isArray(value) && value.length === 0))
      .map(([field, value]) => [
        field,
        typeof value === 'string' ? value.replace(defaultDomainSuffix, '') : value,
      ]);
    return { ...Object.fromEntries(fields), name, ...(isGlobal ? {} : { partition }), fullPath };
  }

  /** Handles a request for a tunnel's whole FDB. A PATCH replaces all records. */
  #handleFdbTable(
    method: string,
    tunnel: ConfigObject,
    body: JsonFields,
    hasInlineRecordsOnly: boolean,
  ): SimulatorResponse {
    const collection = fdbRecordsCollection(tunnel.fullPath);
    if (method === 'PATCH') {
      const records = body['records'] as readonly JsonFields[];
      for (const record of records) validateFdbRecord(record, tunnel, this.configuration);
      this.configuration.clear(collection);
      for (const record of records) this.put(collection, record);
    }
    return okResponse(hasInlineRecordsOnly ? { records: this.configuration.all(collection) } : {});
  }

  #getOrThrow(collection: string, segment: string): ConfigObject {
    const fullPath = segment.replaceAll('~', '/');
    const object = this.configuration.get(collection, fullPath);
    if (object) return object;
    throw restError(
      404,
      `01020036:3: The requested ${findCollectionSchema(collection)?.type} (${fullPath}) was not found.`,
    );
  }
}
