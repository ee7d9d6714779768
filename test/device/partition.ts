/**
 * The suite's own partition. Every configuration change of the suite goes through this class, which
 * can address nothing outside the partition except the temporary accounts and `accept-ip-options`. It records how to delete
 * an object before creating it, so an object is also deleted if the reply to its creation was lost.
 */
import { randomUUID } from 'node:crypto';
import { DeviceError, isVlanNotReady } from '../../src/providers/bigip/errors.ts';
import { getStringField } from '../../src/providers/bigip/objects.ts';
import type { RestObject } from '../../src/providers/bigip/reply.ts';
import { partitionUrl, TM_URL } from '../../src/providers/bigip/urls.ts';
import { ACCOUNT_PASSWORD, ACCOUNTS, nameAccount, type TestAccount } from './accounts.ts';
import { buildDeletionStep, CleanupStack } from './cleanup.ts';
import { type SuiteClient, UnavailableEndpointError } from './client.ts';
import { buildIpOptionsResetStep, IP_OPTIONS_SETTING, readAcceptIpOptions } from './ip-options.ts';

export const PARTITION = 'flannel-test';
export const ROUTE_DOMAIN = 65000;
export const NON_FLOATING = '/Common/traffic-group-local-only';

export const USERS_URL = `${TM_URL}/auth/user`;

const FOLDER_OBJECT = `sys folder /${PARTITION}`;
export const PARTITION_OBJECTS = [FOLDER_OBJECT, nameObject('net/route-domain', 'test')];

/** If the partition cannot be deleted, these collections are searched for its objects. */
const SEARCHED_COLLECTIONS = [
  'ltm/virtual',
  'ltm/virtual-address',
  'ltm/policy',
  'ltm/rule',
  'ltm/data-group/internal',
  'ltm/pool',
  'ltm/monitor/http',
  'ltm/node',
  'ltm/snatpool',
  'ltm/snat-translation',
  'net/route',
  'net/arp',
  'net/self',
  'net/tunnels/tunnel',
  'net/tunnels/vxlan',
  'net/vlan',
  'net/route-domain',
  'sys/folder',
];

/** Returns an object of the partition as tmsh names it, such as `net route /flannel-test/pods`. */
export function nameObject(collection: string, name: string): string {
  return `${collection.replaceAll('/', ' ')} ${pathInPartition(name)}`;
}

/** Returns the full path of an object in the partition. The name may include a subfolder. */
export function pathInPartition(name: string): string {
  return `/${PARTITION}/${name}`;
}

function urlInPartition(collection: string, name: string): string {
  const segment = pathInPartition(name).split('/').map(encodeURIComponent).join('~');
  return `${TM_URL}/${collection}/${segment}`;
}

const FOLDER_URL = `${TM_URL}/sys/folder/~${PARTITION}`;

export class TestPartition {
  private readonly client: SuiteClient;
  private readonly signal: AbortSignal;
  readonly #cleanup: CleanupStack;
  /** Identifies the partition as this run's if the reply to its creation was lost. */
  readonly #description = `flannel-bigip device test ${randomUUID()}`;
  #ownership: 'none' | 'unknown' | 'owned' = 'none';
  /** The value of `accept-ip-options` before the run. Empty if the BIG-IP does not report it. */
  #originalIpOptions = '';

  constructor(client: SuiteClient, signal: AbortSignal) {
    this.client = client;
    this.signal = signal;
    this.#cleanup = new CleanupStack(client);
  }

  /** False as long as the suite has certainly not changed the BIG-IP. */
  get mayHaveChangedDevice(): boolean {
    return this.#ownership !== 'none';
  }

  /** The tmsh commands that delete what is left, in order. */
  get manualCleanup(): string[] {
    return this.#cleanup.steps.map(({ tmsh }) => `tmsh ${tmsh}`).reverse();
  }

  /** The objects whose deletion has failed so far. */
  get undeletedObjects(): string[] {
    return this.#cleanup.failedDeletions.map(({ object }) => object);
  }

  /** Describes the first deletion that failed. Later failures usually follow from it. */
  get firstCleanupFailure(): string | null {
    const [failure] = this.#cleanup.failedDeletions;
    return failure ? `Cannot delete ${failure.object}. ${failure.reason}` : null;
  }

  /** Creates the partition, and a route domain as its default. */
  async setUp(): Promise<void> {
    this.#originalIpOptions = await readAcceptIpOptions(this.client);
    await this.#createFolder();
    await this.create('net/route-domain', 'test', { id: ROUTE_DOMAIN });

    const url = partitionUrl(PARTITION);
    const object = `auth partition ${PARTITION}`;
    const tmsh = `modify ${object} default-route-domain 0`;
    this.#cleanup.push({ method: 'PATCH', url, body: { defaultRouteDomain: 0 }, object, tmsh });
    await this.#write('PATCH', url, { defaultRouteDomain: ROUTE_DOMAIN });
  }

  /** Schedules the deletion of an object that the suite, or the CLI that it runs, is about to create. */
  track(collection: string, name: string): void {
    const isTunnel = collection === 'net/tunnels/tunnel';
    if (isTunnel && this.#originalIpOptions !== '')
      this.#cleanup.push(buildIpOptionsResetStep(this.#originalIpOptions));

    const url = urlInPartition(collection, name);
    this.#cleanup.push(buildDeletionStep(url, nameObject(collection, name)));
    // F5's own tools empty the FDB before they delete a tunnel.
    if (!isTunnel) return;
    const object = nameObject('net/fdb/tunnel', name);
    this.#cleanup.push({
      method: 'PATCH',
      url: urlInPartition('net/fdb/tunnel', name),
      body: { records: [] },
      object,
      tmsh: `modify ${object} records none`,
    });
  }

  /** Creates an object. A name such as `sub/route` creates it in that subfolder, with `subPath`. */
  async create(collection: string, name: string, fields: RestObject = {}): Promise<RestObject> {
    const [baseName, subPath] = name.split('/').reverse();
    const location =
      collection === 'sys/folder'
        ? { name: pathInPartition(name) }
        : { name: baseName, partition: PARTITION, subPath };
    this.track(collection, name);
    const body = { ...fields, ...location };
    return this.#post(`${TM_URL}/${collection}`, body, urlInPartition(collection, name));
  }

  /** Creates an account without a shell. An existing account of that name is left alone. */
  async createAccount(account: TestAccount): Promise<void> {
    const { name, role, partition } = account;
    const url = `${USERS_URL}/${name}`;
    if ((await this.client.get(url)) !== null) {
      throw new DeviceError('refused', `The account ${name} already exists.`);
    }
    this.#cleanup.push(buildDeletionStep(url, nameAccount(account)));
    const partitionAccess = [{ name: partition, role }];
    const body = { name, password: ACCOUNT_PASSWORD, partitionAccess, shell: 'none' };
    await this.#post(USERS_URL, body, url);
  }

  /** Adds an FDB record. It is deleted with its tunnel. */
  async addFdbRecord(tunnel: string, record: RestObject): Promise<void> {
    await this.#write('POST', `${urlInPartition('net/fdb/tunnel', tunnel)}/records`, record);
  }

  async read(collection: string, name: string): Promise<RestObject | null> {
    return this.client.get(urlInPartition(collection, name));
  }

  async update(collection: string, name: string, fields: RestObject): Promise<void> {
    await this.#write('PATCH', urlInPartition(collection, name), fields);
  }

  async delete(collection: string, name: string): Promise<void> {
    await this.#write('DELETE', urlInPartition(collection, name));
  }

  /** Runs one test, and then deletes the objects that it created. `tearDown` retries any deletion that fails. */
  async isolate<T>(test: () => Promise<T>): Promise<T> {
    const stepsToKeep = this.#cleanup.steps;
    const result = await test();
    await this.#cleanup.runAllExcept(stepsToKeep);
    return result;
  }

  /**
   * Deletes everything that the suite created, even after an interrupt.
   *
   * @throws DeviceError if the BIG-IP has stopped responding
   */
  async tearDown(): Promise<void> {
    if (this.#ownership === 'unknown') {
      const folder = await this.client.get(FOLDER_URL);
      if (folder?.['description'] !== this.#description) this.#disown();
    }
    await this.#cleanup.runAllExcept([]);
    // An object that the BIG-IP created implicitly, or deleted late, may have blocked an earlier step.
    await this.#cleanup.runAllExcept([]);
  }

  /**
   * Reads what is left on the BIG-IP, including other clients' objects in the partition.
   *
   * @throws DeviceError
   */
  async readLeftovers(): Promise<string[]> {
    const accounts: string[] = [];
    for (const account of ACCOUNTS) {
      const isLeft =
        this.undeletedObjects.includes(nameAccount(account)) &&
        (await this.client.get(`${USERS_URL}/${account.name}`).catch(() => 'unknown')) !== null;
      if (isLeft) accounts.push(nameAccount(account));
    }
    const ipOptions = await readAcceptIpOptions(this.client);
    const settings =
      ipOptions === this.#originalIpOptions ? [] : [`${IP_OPTIONS_SETTING} ${ipOptions}`];
    // A BIG-IP deletes a folder only if it is empty.
    if ((await this.client.get(FOLDER_URL)) === null) return [...accounts, ...settings];

    const objects: string[] = [];
    for (const collection of SEARCHED_COLLECTIONS)
      objects.push(...(await this.#listObjects(collection)));
    return [...accounts, ...settings, ...objects, FOLDER_OBJECT];
  }

  /** A collection that cannot be listed is represented by the objects whose deletion has failed. */
  async #listObjects(collection: string): Promise<string[]> {
    const objectPrefix = nameObject(collection, '');
    const bodies = await this.client
      .list(`${TM_URL}/${collection}?$select=fullPath`)
      .catch(() => null);
    const objects =
      bodies?.map(
        (body) => `${collection.replaceAll('/', ' ')} ${getStringField(body, 'fullPath')}`,
      ) ?? this.undeletedObjects;
    return objects.filter((object) => object.startsWith(objectPrefix));
  }

  async #createFolder(): Promise<void> {
    this.signal.throwIfAborted();
    this.#ownership = 'unknown';
    this.#cleanup.push(buildDeletionStep(FOLDER_URL, FOLDER_OBJECT));
    try {
      await this.#write('POST', `${TM_URL}/sys/folder`, {
        name: PARTITION,
        subPath: '/',
        description: this.#description,
        deviceGroup: 'none',
        trafficGroup: NON_FLOATING,
      });
      this.#ownership = 'owned';
    } catch (error) {
      // A conflict means that another client has created the partition since the preflight check.
      if (error instanceof DeviceError && error.kind === 'conflict') this.#disown();
      throw error;
    }
  }

  #disown(): void {
    this.#ownership = 'none';
    this.#cleanup.discard(FOLDER_URL);
  }

  async #post(collectionUrl: string, body: RestObject, objectUrl: string): Promise<RestObject> {
    try {
      return await this.#write('POST', collectionUrl, body);
    } catch (error) {
      // The endpoint has created nothing, and could not delete anything either.
      if (error instanceof UnavailableEndpointError) this.#cleanup.discard(objectUrl);
      throw error;
    }
  }

  async #write(method: 'POST' | 'PATCH' | 'DELETE', url: string, body?: RestObject) {
    this.signal.throwIfAborted();
    const reply = await this.client.retry(
      () => this.client.write(method, url, body),
      isVlanNotReady,
    );
    if (reply !== null) return reply;
    throw new DeviceError('refused', `The BIG-IP rejected ${method} ${url} (HTTP 404).`);
  }
}
