import { readFileSync } from 'node:fs';
import { Agent, type Dispatcher, request } from 'undici';
import { issueClientCertificate } from '../network/certificates.ts';
import type { Etcd } from './server.ts';

/** The value of a key as etcd reports it. */
interface StoredValue {
  readonly value: string;
  /** Whether the key has a TTL. */
  readonly expires: boolean;
}

export type Keyspace = Readonly<Record<string, StoredValue>>;
export type KeyspaceWithRevisions = Readonly<
  Record<string, StoredValue & { readonly revision: string }>
>;

/** A client that accesses a store independently of the code under test. */
export interface ExternalStoreClient {
  /** Writes a value with a TTL in seconds, or without a TTL if `seconds` is omitted. */
  put(key: string, value: string, seconds?: number): Promise<unknown>;
  remove(key: string): Promise<unknown>;
  /** Returns every key in the store with its revision. */
  keys(): Promise<KeyspaceWithRevisions>;
}

/** The TTL of expiring keys. It is long enough that no key expires during a test. */
const TTL_SECONDS = 3600;

/** A test client for etcd's v2 or v3 store. It uses HTTP, so it does not have to spawn etcdctl. */
export abstract class EtcdTestClient implements ExternalStoreClient {
  readonly etcd: Pick<Etcd, 'endpoints' | 'tls'>;
  protected readonly login: string | undefined;
  readonly #dispatcher: Dispatcher | undefined;

  /** @param login `name:password` */
  constructor(etcd: Pick<Etcd, 'endpoints' | 'tls'>, login?: string) {
    this.etcd = etcd;
    this.login = login;
    const { tls } = etcd;
    if (!tls) return;
    // etcd's JSON gateway rejects client certificates that have a common name.
    const { cert, key } = issueClientCertificate(tls, '/O=external-client');
    const connect = { ca: readFileSync(tls.ca), cert: readFileSync(cert), key: readFileSync(key) };
    this.#dispatcher = new Agent({ connect });
  }

  abstract put(key: string, value: string, seconds?: number): Promise<unknown>;
  abstract remove(key: string): Promise<unknown>;
  abstract keys(): Promise<KeyspaceWithRevisions>;
  protected abstract clear(): Promise<void>;

  /** Returns every key in the store without its revision, so that results can be compared. */
  async all(): Promise<Keyspace> {
    const keys = Object.entries(await this.keys());
    return Object.fromEntries(keys.map(([key, { value, expires }]) => [key, { value, expires }]));
  }

  /** Replaces the entire contents of the store with the given keys. */
  async fill(keys: Keyspace): Promise<void> {
    await this.clear();
    for (const [key, { value, expires }] of Object.entries(keys)) {
      await this.put(key, value, expires ? TTL_SECONDS : undefined);
    }
  }

  protected async requestJson<T>(
    path: string,
    { headers, ...options }: Parameters<typeof request>[1] & object,
  ) {
    const dispatcher = this.#dispatcher ? { dispatcher: this.#dispatcher } : {};
    const url = `${this.etcd.endpoints[0]}${path}`;
    const response = await request(url, { ...options, ...dispatcher, headers: headers ?? {} });
    return { headers: response.headers, body: (await response.body.json()) as T };
  }
}

/**
 * Creates a client that accesses the v2 or v3 store directly, as an administrator or flanneld does.
 */
export function createEtcdTestClient(
  etcd: Pick<Etcd, 'endpoints' | 'tls'>,
  api: 'v2' | 'v3',
  login?: string,
): EtcdTestClient {
  return api === 'v2' ? new V2TestClient(etcd, login) : new V3Hand(etcd, login);
}

/** Removes the keys of earlier tests. Node leases that remain in the unused store would cause a warning. */
export async function emptyBothStores(etcd: Pick<Etcd, 'endpoints' | 'tls'>): Promise<void> {
  await createEtcdTestClient(etcd, 'v2').fill({});
  await createEtcdTestClient(etcd, 'v3').fill({});
}

/** The fields of a v2 store node that tests use. */
interface V2Node {
  readonly key?: string;
  readonly value?: string;
  readonly dir?: boolean;
  readonly nodes?: readonly V2Node[];
  readonly modifiedIndex: number;
  readonly expiration?: string;
}

/** A response of the v2 API, including responses to `wait=true`. */
export interface V2TestResponse {
  readonly action?: string;
  readonly node?: V2Node;
  readonly errorCode?: number;
  /** etcd's index at the time of the response. */
  readonly index: number;
}

export class V2TestClient extends EtcdTestClient {
  async send(
    method: 'GET' | 'PUT' | 'DELETE',
    key: string,
    fields: Readonly<Record<string, string>> = {},
  ): Promise<V2TestResponse> {
    const path = `/v2/keys${key.split('/').map(encodeURIComponent).join('/')}`;
    const form = new URLSearchParams(fields).toString();
    const authorization = `Basic ${Buffer.from(this.login ?? '').toString('base64')}`;
    const { headers, body } = await this.requestJson<V2TestResponse>(
      method === 'PUT' ? path : `${path}?${form}`,
      {
        method,
        headers: {
          'content-type': 'application/x-www-form-urlencoded',
          ...(this.login ? { authorization } : {}),
        },
        ...(method === 'PUT' ? { body: form } : {}),
      },
    );
    return { ...body, index: Number(headers['x-etcd-index'] ?? 0) };
  }

  async put(key: string, value: string, seconds?: number): Promise<V2TestResponse> {
    const ttl = seconds === undefined ? {} : { ttl: String(seconds) };
    const response = await this.send('PUT', key, { value, ...ttl });
    if (response.errorCode !== undefined) throw new Error(`etcd refuses to put ${key}`);
    return response;
  }

  remove(key: string): Promise<V2TestResponse> {
    return this.send('DELETE', key, { recursive: 'true' });
  }

  async keys(): Promise<KeyspaceWithRevisions> {
    const { node } = await this.send('GET', '/', { recursive: 'true', quorum: 'true' });
    return Object.fromEntries(
      collectLeaves(node).map(({ key = '', value = '', modifiedIndex, expiration }) => [
        key,
        { value, revision: String(modifiedIndex), expires: expiration !== undefined },
      ]),
    );
  }

  protected async clear(): Promise<void> {
    const { node } = await this.send('GET', '/');
    for (const { key = '' } of node?.nodes ?? []) await this.remove(key);
  }
}

/** Returns the keys at or below a node, without the folders. */
function collectLeaves(node: V2Node | undefined): V2Node[] {
  if (node === undefined) return [];
  return node.dir ? (node.nodes ?? []).flatMap(collectLeaves) : [node];
}

const encodeBase64 = (text: string) => Buffer.from(text).toString('base64');
const decodeBase64 = (encoded = '') => Buffer.from(encoded, 'base64').toString();
const ALL_KEYS = { key: encodeBase64('\0'), range_end: encodeBase64('\0') };

interface V3Reply {
  readonly ID?: string;
  readonly token?: string;
  readonly message?: string;
  readonly kvs?: readonly { key: string; value?: string; mod_revision: string; lease?: string }[];
}

/** Accesses the v3 store through etcd's JSON gateway. */
class V3Hand extends EtcdTestClient {
  async put(key: string, value: string, seconds?: number): Promise<void> {
    const lease = seconds
      ? (await this.#callAuthenticated('lease/grant', { TTL: seconds })).ID
      : '0';
    await this.#callAuthenticated('kv/put', {
      key: encodeBase64(key),
      value: encodeBase64(value),
      lease,
    });
  }

  async remove(key: string): Promise<void> {
    await this.#callAuthenticated('kv/deleterange', { key: encodeBase64(key) });
  }

  async keys(): Promise<KeyspaceWithRevisions> {
    const { kvs = [] } = await this.#callAuthenticated('kv/range', ALL_KEYS);
    return Object.fromEntries(
      kvs.map(({ key, value, mod_revision: revision, lease }) => [
        decodeBase64(key),
        { value: decodeBase64(value), revision, expires: Boolean(lease) },
      ]),
    );
  }

  protected async clear(): Promise<void> {
    await this.#callAuthenticated('kv/deleterange', ALL_KEYS);
  }

  async #callAuthenticated(method: string, body: object): Promise<V3Reply> {
    const [name, password] = this.login?.split(':') ?? [];
    const token = name && (await this.#post('auth/authenticate', { name, password })).token;
    return this.#post(method, body, token ? { authorization: token } : {});
  }

  async #post(method: string, body: object, headers = {}): Promise<V3Reply> {
    const options = { method: 'POST', headers, body: JSON.stringify(body) } as const;
    const { body: reply } = await this.requestJson<V3Reply>(`/v3/${method}`, options);
    if (reply.message) throw new Error(`etcd: ${method}: ${reply.message}`);
    return reply;
  }
}
