import { advise, citeCommand } from '../../core/model/advice.ts';
import {
  type Attributes,
  omitTagLikeText,
  qualifyAddressesForPartition,
} from '../../core/model/bigip/attributes.ts';
import {
  compareWithChange,
  getFdbRecords,
  isFdbRestore,
} from '../../core/model/bigip/change-state.ts';
import { getPartition } from '../../core/model/bigip/full-paths.ts';
import type { ResourceKind } from '../../core/model/bigip/kinds.ts';
import { getAttributeDefinitions, getExternalAttributeName } from '../../core/model/bigip/kinds.ts';
import { type FdbRecord, mergeFdbRecords } from '../../core/model/bigip/objects.ts';
import type { DeviceChange } from '../../core/model/change.ts';
import type { DeviceClient } from './client.ts';
import { DeviceError, isDeniedToRole, isTagLikeTextRefused, isVlanNotReady } from './errors.ts';
import {
  getStringField,
  parseRestArpEntry,
  parseRestFdbRecord,
  parseRestFolder,
  parseRestProfile,
  parseRestRoute,
  parseRestSelfIp,
  parseRestTunnel,
} from './objects.ts';
import { hasInlineFdbRecordsOnly, readEndpointRouteDomain, readFdbRecords } from './read-device.ts';
import type { RestObject } from './reply.ts';
import { readRouteDomainMembership, writeRouteDomainMembership } from './route-domains.ts';
import { explainRefusedSelfIp } from './self-ip-refusal.ts';
import { collectionUrl, fdbRecordsUrl, objectUrl, SAVE_CONFIG_URL } from './urls.ts';

/** The kinds of BIG-IP object that have their own URL in iControl REST. */
type ObjectKind = Exclude<ResourceKind, 'fdb' | 'route-domain-vlan' | 'saved-config'>;

/**
 * The maximum number of attempts for a write to a BIG-IP. A write is repeated if its reply was
 * lost.
 */
const MAX_WRITE_ATTEMPTS = 3;

const VLAN_READY_DELAY_MS = 1_000;

const PARSERS: Readonly<Record<ObjectKind, (body: RestObject, routeDomain: number) => object>> = {
  profile: parseRestProfile,
  tunnel: parseRestTunnel,
  'self-ip': parseRestSelfIp,
  'arp-entry': parseRestArpEntry,
  route: parseRestRoute,
  folder: parseRestFolder,
  'fdb-record': parseRestFdbRecord,
  db: (body: RestObject) => ({ value: getStringField(body, 'value') }),
};

/**
 * Applies one change to a BIG-IP, unless the object is already in the desired state.
 *
 * iControl REST has no conditional writes, so the object is read immediately before the write and
 * compared with the state that the plan expects. A new object needs no such read, because the BIG-IP rejects duplicates.
 * If the BIG-IP refuses a part of the description, the object is written without that part.
 *
 * @returns the object as the BIG-IP now has it, null if it no longer exists, or undefined if no reply has shown it
 * @throws DeviceError of kind `conflict` if another client has changed the object
 */
export async function applyDeviceChange(
  client: DeviceClient,
  change: DeviceChange,
): Promise<Attributes | null | undefined> {
  if (change.target === 'saved-config') return saveConfiguration(client);
  if (change.target === 'fdb-record') await assertSupportsSingleFdbRecords(client);

  try {
    return await writeWithRetries(client, change);
  } catch (error) {
    const reducedChange = isTagLikeTextRefused(error) ? reduceDescription(change) : null;
    if (reducedChange === null) throw await explainRefusedSelfIp(client, change, error);
    return writeWithRetries(client, reducedChange);
  }
}

async function writeWithRetries(
  client: DeviceClient,
  change: DeviceChange,
): Promise<Attributes | null | undefined> {
  let current = change.action === 'create' ? null : await readCurrentAttributes(client, change);
  for (let attempt = 1; ; attempt++) {
    if (!isWriteStillNeeded(client, change, current)) return current;
    try {
      const stored = await sendWriteRequest(client, change, current);
      return stored !== undefined && compareWithChange(change, stored).isAfter ? stored : undefined;
    } catch (error) {
      if (attempt === MAX_WRITE_ATTEMPTS) throw error;
      await waitForRetryOrRethrow(client, error);
      // After a lost reply or a concurrent write, only a new read shows whether to write again.
      current = await readCurrentAttributes(client, change).catch(() => {
        throw error;
      });
    }
  }
}

/** Returns the change without the tag-like text in its new description, or null if there is no such text. */
function reduceDescription(change: DeviceChange): DeviceChange | null {
  const original = change.after?.['description'];
  if (typeof original !== 'string') return null;
  const description = omitTagLikeText(original);
  return description === original ? null : { ...change, after: { ...change.after, description } };
}

/**
 * Returns a warning if the BIG-IP has stored an object without a part of the description that a change gave it.
 *
 * @param stored the object's attributes after `applyDeviceChange`, which omits text in angle brackets if the BIG-IP refuses it
 */
export function describeRefusedDescription(
  { place, object, after }: DeviceChange,
  stored: Attributes | null | undefined,
): string | undefined {
  const original = after?.['description'];
  if (typeof original !== 'string' || !stored || stored['description'] === original)
    return undefined;
  return `${place} refuses text in angle brackets through iControl REST, so ${object} was written without that part of its description. The full description was ${JSON.stringify(original)}. To restore it, use tmsh.`;
}

/** Resolves when a failed write may be tried again. Rethrows the error if another attempt cannot help. */
async function waitForRetryOrRethrow(client: DeviceClient, error: unknown): Promise<void> {
  if (isVlanNotReady(error)) return client.sleep(VLAN_READY_DELAY_MS);
  const isRetryable = error instanceof DeviceError && ['lost', 'conflict'].includes(error.kind);
  // Another request would probably time out too. `watch` retries by itself, and must not keep an HA peer waiting.
  const hasTimedOutInService =
    isRetryable && client.loginHistory.isService && isDeviceTimeout(error.cause);
  if (!isRetryable || hasTimedOutInService) throw error;
}

/** @throws DeviceError of kind `conflict` if the object matches neither the state before the change nor the state after it */
function isWriteStillNeeded(
  client: DeviceClient,
  change: DeviceChange,
  current: Attributes | null,
): boolean {
  const { isBefore, isAfter } = compareWithChange(change, current);
  if (isAfter) return false;
  if (!isBefore) throw conflictError(client, change);
  return true;
}

/** @throws DeviceError if the BIG-IP's release can only replace a tunnel's whole FDB table */
async function assertSupportsSingleFdbRecords(client: DeviceClient): Promise<void> {
  const { version } = await client.version();
  if (!hasInlineFdbRecordsOnly(version)) return;
  const message = `The BIG-IP at ${client.host} runs version ${version}, which cannot write individual FDB records.`;
  throw new DeviceError('refused', message, { fix: 'Upgrade the BIG-IP to 14.1 or later.' });
}

/**
 * Saves the running configuration so that it survives a reboot. A save that times out is not
 * retried: it continues on the BIG-IP, and a second save would slow it down.
 */
async function saveConfiguration(client: DeviceClient): Promise<undefined> {
  for (let attempt = 1; ; attempt++) {
    try {
      const reply = await client.write('POST', SAVE_CONFIG_URL, { command: 'save' });
      if (reply === null) throw missingEndpointError(client, SAVE_CONFIG_URL);
      return;
    } catch (error) {
      if (!(error instanceof DeviceError && error.kind === 'lost'))
        throw explainDeniedSave(client, error);
      if (isDeviceTimeout(error.cause)) throw saveTimeoutError(client, error);
      if (attempt === MAX_WRITE_ATTEMPTS) throw error;
    }
  }
}

function isDeviceTimeout(cause: unknown): boolean {
  return cause instanceof DeviceError && cause.kind === 'timeout';
}

async function readCurrentAttributes(
  client: DeviceClient,
  { target: kind, object: path }: DeviceChange,
): Promise<Attributes | null> {
  if (kind === 'saved-config') return null;
  if (kind === 'fdb') return { records: await readFdbRecords(client, path) };
  if (kind === 'route-domain-vlan') return readRouteDomainMembership(client, path);

  const body = await client.get(buildObjectUrl(kind, path));
  if (body === null) return null;
  const routeDomain =
    kind === 'fdb-record'
      ? await readEndpointRouteDomain(client, splitFdbRecordPath(path).tunnel)
      : await client.defaultRouteDomain(getPartition(path));
  return { ...PARSERS[kind](body, routeDomain) };
}

/** @returns the object in the reply, null after a deletion, or undefined for a kind of object that has no URL of its own */
async function sendWriteRequest(
  client: DeviceClient,
  change: DeviceChange,
  current: Attributes | null,
): Promise<Attributes | null | undefined> {
  const { action, target: kind, object: path, after } = change;
  if (kind === 'saved-config') return undefined;
  if (kind === 'route-domain-vlan') {
    await writeRouteDomainMembership(client, change);
    return undefined;
  }
  if (kind === 'fdb') {
    const retainedRecords = isFdbRestore(change) ? getFdbRecords(current) : [];
    await replaceFdbTable(client, path, mergeFdbRecords(retainedRecords, getFdbRecords(after)));
    return undefined;
  }

  const url = buildObjectUrl(kind, path);
  if (action === 'delete' || after === null) {
    await client.write('DELETE', url);
    return null;
  }

  const defaultDomain = await client.defaultRouteDomain(getPartition(path));
  const desired = qualifyAddressesForPartition(after, defaultDomain);
  const reply =
    action === 'update'
      ? await client.write('PATCH', url, {
          ...toRestBody(kind, desired),
          ...buildFieldsThatClearAttributes(kind, desired, current),
        })
      : await createObject(client, kind, path, desired);
  if (reply === null) throw conflictError(client, change);
  return { ...PARSERS[kind](reply, defaultDomain) };
}

async function createObject(
  client: DeviceClient,
  kind: ObjectKind,
  path: string,
  attributes: Attributes,
): Promise<RestObject> {
  const url = buildCollectionUrl(kind, path);
  const identity = await buildNameFieldsForPost(client, kind, path);
  const body = { ...identity, ...toRestBody(kind, omitDefaultAllowService(attributes)) };
  const reply = await client.write('POST', url, body);
  if (reply === null) throw missingEndpointError(client, url);
  return reply;
}

/** Replaces all FDB records of a tunnel with one PATCH. F5 Container Ingress Services writes them the same way. */
async function replaceFdbTable(
  client: DeviceClient,
  tunnel: string,
  records: readonly FdbRecord[],
): Promise<void> {
  const restRecords = records.map(({ mac, endpoint, description }) => ({
    name: mac,
    endpoint,
    ...(description === null ? {} : { description }),
  }));
  await client.write('PATCH', objectUrl('fdb', tunnel), { records: restRecords });
}

/** Splits the path of an FDB record, which has the form `TUNNEL MAC`. */
function splitFdbRecordPath(path: string): { readonly tunnel: string; readonly mac: string } {
  const [tunnel = '', mac = ''] = path.split(' ');
  return { tunnel, mac };
}

function buildObjectUrl(kind: ObjectKind, path: string): string {
  if (kind !== 'fdb-record') return objectUrl(kind, path);
  const { tunnel, mac } = splitFdbRecordPath(path);
  return `${fdbRecordsUrl(tunnel)}/${mac}`;
}

function buildCollectionUrl(kind: ObjectKind, path: string): string {
  return kind === 'fdb-record'
    ? fdbRecordsUrl(splitFdbRecordPath(path).tunnel)
    : collectionUrl(kind);
}

/** Returns the fields that identify a new object in the POST request that creates it. */
async function buildNameFieldsForPost(
  client: DeviceClient,
  kind: ObjectKind,
  path: string,
): Promise<RestObject> {
  switch (kind) {
    case 'fdb-record':
      return { name: splitFdbRecordPath(path).mac };
    case 'folder':
      // A folder under the root is a partition.
      return { name: getPartition(path), subPath: '/' };
    case 'profile':
      return { ...(await splitFullPath(client, path)), defaultsFrom: '/Common/vxlan' };
    case 'db':
    case 'tunnel':
    case 'self-ip':
    case 'arp-entry':
    case 'route':
      return splitFullPath(client, path);
  }
}

/**
 * Splits a full path into partition, subfolder and name, by checking which folders exist on the
 * BIG-IP. The path alone is ambiguous, because a name may contain slashes: `/Common/net.app/r2` is
 * in a subfolder, but `/Common/10.244.1.0/24` is not.
 */
async function splitFullPath(client: DeviceClient, path: string): Promise<RestObject> {
  const [, partition = '', ...segments] = path.split('/');
  for (let depth = segments.length - 1; depth > 0; depth--) {
    const subPath = segments.slice(0, depth).join('/');
    const folder = await client.get(objectUrl('folder', `/${partition}/${subPath}`));
    if (folder !== null) return { name: segments.slice(depth).join('/'), partition, subPath };
  }
  return { name: segments.join('/'), partition };
}

/** Omits `allowService: none`, which is the default for a new self IP. */
function omitDefaultAllowService({ allowService, ...attributes }: Attributes): Attributes {
  const isDefault = allowService === undefined || allowService === 'none';
  return isDefault ? attributes : { ...attributes, allowService };
}

/** Returns the PATCH fields that clear each attribute that is set on the BIG-IP but null in `desired`. */
function buildFieldsThatClearAttributes(
  kind: ResourceKind,
  desired: Attributes,
  current: Attributes | null,
): RestObject {
  const isRemoved = (name: string) => desired[name] === null && Boolean(current?.[name]);
  const resets = Object.entries(getAttributeDefinitions(kind))
    .filter(([name, { restUnsetValue }]) => restUnsetValue !== undefined && isRemoved(name))
    .map(([name, { restName = name, restUnsetValue }]) => [restName, restUnsetValue]);
  return Object.fromEntries(resets);
}

function toRestBody(kind: ResourceKind, attributes: Attributes): RestObject {
  const body = Object.fromEntries(
    Object.entries(attributes)
      .filter(([, value]) => value !== null)
      .map(([name, value]) => [getExternalAttributeName(kind, name, 'restName'), value]),
  );
  const { allowService } = attributes;
  return typeof allowService === 'string'
    ? { ...body, allowService: toRestAllowService(allowService) }
    : body;
}

/** iControl REST expects `all` as a string, and any other port lockdown as a list, which is empty for `none`. */
function toRestAllowService(lockdown: string): string | string[] {
  if (lockdown === 'all') return lockdown;
  return lockdown === 'none' ? [] : lockdown.split(' ');
}

function conflictError(
  { host }: DeviceClient,
  { object: path, before }: DeviceChange,
): DeviceError {
  const verb = before === null ? 'created' : 'changed';
  return new DeviceError(
    'conflict',
    `${path} on the BIG-IP at ${host} was not overwritten, because another client ${verb} it after it was read.`,
    {
      fix: advise`Run ${citeCommand('diff')} to review the current state, then run the same command again.`,
    },
  );
}

/** Builds the error for a POST that got HTTP 404: the BIG-IP's release lacks the endpoint, or the parent object was just deleted. */
function missingEndpointError({ host }: DeviceClient, url: string): DeviceError {
  return new DeviceError(
    'refused',
    `The BIG-IP at ${host} does not have the REST endpoint ${url}.`,
    {
      fix: "Check that the BIG-IP's software version is supported.",
    },
  );
}

/** Replaces the general error about roles with one that says what an unsaved configuration means. Returns other errors unchanged. */
function explainDeniedSave({ host }: DeviceClient, cause: unknown): unknown {
  if (!isDeniedToRole(cause)) return cause;
  const message = `The BIG-IP at ${host} does not allow this user's role to save the configuration. The routes and other changes work until the next reboot.`;
  const fix = [
    'To keep the changes, run this command on the BIG-IP:',
    '  tmsh save sys config',
    'flannel-bigip cannot detect a manual save, and keeps trying to save. To avoid that, use an account with the Administrator role.',
  ].join('\n');
  return new DeviceError('role', message, { fix, cause });
}

function saveTimeoutError({ host }: DeviceClient, cause: DeviceError): DeviceError {
  const message = `The BIG-IP at ${host} timed out while saving its configuration.`;
  const fix = 'Wait a few minutes, then run the same command again to retry the save.';
  return new DeviceError('lost', message, { fix, cause });
}
