/**
 * The suite's own partition. Every configuration change of the suite goes through this class, which
 * can address nothing outside the partition. It records how to delete an object before creating
 * it, so an object is also deleted if the reply to its creation was lost.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { DeviceClient } from '../../src/providers/bigip/client.ts';
import {
  DeviceError,
  isDeviceRejection,
  isVlanNotReady,
} from '../../src/providers/bigip/errors.ts';
import type { RestObject } from '../../src/providers/bigip/reply.ts';
import { partitionUrl, TM_URL } from '../../src/providers/bigip/urls.ts';

export const PARTITION = 'flannel-test';
export const ROUTE_DOMAIN = 65000;
export const NON_FLOATING = '/Common/traffic-group-local-only';

const MAX_ATTEMPTS = 3;
const RETRY_DELAY_MS = 1_000;

interface CleanupStep {
  readonly method: 'PATCH' | 'DELETE';
  readonly url: string;
  readonly body?: RestObject;
  /** The same step as a tmsh command, for the user to run if the step fails. */
  readonly tmsh: string;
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
  /** The steps that are still to be done, in the order of creation. They run in reverse. */
  readonly #cleanupSteps: CleanupStep[] = [];
  /** Identifies the partition as this run's if the reply to its creation was lost. */
  readonly #description = `flannel-bigip device test ${randomUUID()}`;
  #ownership: 'none' | 'unknown' | 'owned' = 'none';

  constructor(
    private readonly client: DeviceClient,
    private readonly signal: AbortSignal,
  ) {}

  /** False as long as the suite has certainly not changed the BIG-IP. */
  get mayHaveChangedDevice(): boolean {
    return this.#ownership !== 'none';
  }

  /** The tmsh commands that delete what is left, in order. */
  get manualCleanup(): string[] {
    return this.#cleanupSteps.map(({ tmsh }) => `tmsh ${tmsh}`).reverse();
  }

  /** Creates the partition, and a route domain as its default. */
  async setUp(): Promise<void> {
    await this.#createFolder();
    await this.create('net/route-domain', 'test', { id: ROUTE_DOMAIN });

    const url = partitionUrl(PARTITION);
    const tmsh = `modify auth partition ${PARTITION} default-route-domain 0`;
    this.#cleanupSteps.push({ method: 'PATCH', url, body: { defaultRouteDomain: 0 }, tmsh });
    await this.#write('PATCH', url, { defaultRouteDomain: ROUTE_DOMAIN });
  }

  /** Schedules the deletion of an object that the suite, or the CLI that it runs, is about to create. */
  track(collection: string, name: string): void {
    const url = urlInPartition(collection, name);
    if (this.#cleanupSteps.some((step) => step.url === url)) return;

    const fullPath = pathInPartition(name);
    const tmsh = `delete ${collection.replaceAll('/', ' ')} ${fullPath}`;
    this.#cleanupSteps.push({ method: 'DELETE', url, tmsh });
    // F5's own tools empty the FDB before they delete a tunnel.
    if (collection !== 'net/tunnels/tunnel') return;
    this.#cleanupSteps.push({
      method: 'PATCH',
      url: urlInPartition('net/fdb/tunnel', name),
      body: { records: [] },
      tmsh: `modify net fdb tunnel ${fullPath} records none`,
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
    return this.#write('POST', `${TM_URL}/${collection}`, { ...fields, ...location });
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

  /** Runs one test, and then deletes the objects that it created. */
  async isolate<T>(test: () => Promise<T>): Promise<T> {
    const stepsToKeep = this.#cleanupSteps.length;
    const result = await test();
    await this.#runCleanupSteps(stepsToKeep);
    return result;
  }

  /**
   * Deletes everything that the suite created, even after an interrupt.
   *
   * @throws the first error, if anything is left
   */
  async tearDown(): Promise<void> {
    if (this.#ownership === 'unknown') {
      const folder = await this.client.get(FOLDER_URL);
      if (folder?.['description'] !== this.#description) this.#disown();
    }
    await this.#runCleanupSteps(0);
  }

  async #createFolder(): Promise<void> {
    this.signal.throwIfAborted();
    this.#ownership = 'unknown';
    const tmsh = `delete sys folder /${PARTITION}`;
    this.#cleanupSteps.push({ method: 'DELETE', url: FOLDER_URL, tmsh });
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
    this.#cleanupSteps.length = 0;
  }

  async #write(method: 'POST' | 'PATCH' | 'DELETE', url: string, body?: RestObject) {
    this.signal.throwIfAborted();
    const reply = await retry(() => this.client.write(method, url, body), isVlanNotReady);
    if (reply !== null) return reply;
    throw new DeviceError('refused', `The BIG-IP rejected ${method} ${url} (HTTP 404).`);
  }

  /** Continues after a rejected step, but not if the BIG-IP has become unreachable. */
  async #runCleanupSteps(stepsToKeep: number): Promise<void> {
    const rejections: DeviceError[] = [];
    for (const step of this.#cleanupSteps.slice(stepsToKeep).reverse()) {
      try {
        await retry(
          () => this.#runCleanupStep(step),
          (error) => !isDeviceRejection(error),
        );
        this.#cleanupSteps.splice(this.#cleanupSteps.indexOf(step), 1);
      } catch (error) {
        if (!isDeviceRejection(error)) throw error;
        rejections.push(error);
      }
    }
    if (rejections[0]) throw rejections[0];
  }

  /** A step can be repeated, and succeeds if its object does not exist. */
  async #runCleanupStep({ method, url, body }: CleanupStep): Promise<void> {
    // No recording shows how a BIG-IP responds to a PATCH of a missing object, so it is read first.
    if (method === 'PATCH' && (await this.client.get(url)) === null) return;
    await this.client.write(method, url, body);
  }
}

/** Repeats a request a few times while it fails with a temporary error. */
export async function retry<T>(
  send: () => Promise<T>,
  isTemporary: (error: Error) => boolean,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await send();
    } catch (error) {
      if (attempt === MAX_ATTEMPTS || !isTemporary(error as Error)) throw error;
      await sleep(RETRY_DELAY_MS);
    }
  }
}
