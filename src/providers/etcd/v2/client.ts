import { type Agent, type Dispatcher, request } from 'undici';
import { readBoundedReply } from '../../../util/bounded-reply.ts';
import { ProxyError } from '../../../util/net/proxy-errors.ts';
import {
  createHttp1Agent,
  createHttp1Connector,
  createProxyAgent,
} from '../../tls/http-connection.ts';
import { type EtcdConnection, loadTlsOptions } from '../connection.ts';
import { EndpointPool } from '../endpoints.ts';
import {
  etcdPermissionError,
  etcdProxyError,
  MAX_ETCD_REPLY_BYTES,
  noLeaderError,
  StoreError,
} from '../errors.ts';
import { explainV2Error, parseV2Reply, type V2Reply } from './replies.ts';

/** The error code of etcd's v2 API for a missing key. */
export const KEY_NOT_FOUND = 100;

/** How long a request may be pending before the client checks whether etcd has a leader. */
const LEADER_CHECK_DELAY_MS = 500;

/** Matches the replies to `/version`. etcd 2.0 sends plain text or `releaseVersion`, and later releases send `etcdserver`. */
const ETCD_2_VERSION = /^etcd 2\.|"(etcdserver|releaseVersion)":\s*"2\./;

interface JsonReply {
  readonly status: number;
  /** Empty unless the status is 200. */
  readonly fields: Readonly<Record<string, unknown>>;
}

/** An HTTP client for etcd's v2 API. */
export class V2Client {
  readonly connection: EtcdConnection;
  readonly endpoints: EndpointPool;
  readonly #directAgent: Agent;
  readonly #proxyAgent: Dispatcher | null;
  readonly #headers: Record<string, string>;
  /** The first key that etcd let this user read. */
  #readableKey: string | undefined;

  constructor(connection: EtcdConnection) {
    this.connection = connection;
    const tls = loadTlsOptions(connection);
    const { credentials, proxy, timeout } = connection;
    this.endpoints = new EndpointPool(connection, tls);
    this.#directAgent = createHttp1Agent({ connect: createHttp1Connector({ ...tls, timeout }) });
    this.#proxyAgent = proxy && createProxyAgent(proxy.url, { ...tls, timeout });

    const userAndPassword =
      credentials && Buffer.from(`${credentials.user}:${credentials.password}`);
    this.#headers = userAndPassword
      ? { authorization: `Basic ${userAndPassword.toString('base64')}` }
      : {};
  }

  close(): void {
    void this.#directAgent.destroy();
    void this.#proxyAgent?.destroy();
  }

  private selectDispatcher(endpoint: string): Dispatcher {
    const isDirect = this.connection.proxy?.except.includes(endpoint);
    return isDirect ? this.#directAgent : (this.#proxyAgent ?? this.#directAgent);
  }

  /**
   * Reads a key or folder from the first endpoint that responds.
   *
   * @param requireQuorum true for a linearizable read. Use it sparingly: etcd appends such reads to its write-ahead log, and etcd
   *   3.6 fails to start if that log contains v2 requests. If false, one member responds from its local state, provided that it
   *   has a leader.
   */
  get(key: string, requireQuorum: boolean, isRecursive = false): Promise<V2Reply> {
    const query = `?quorum=${requireQuorum}&recursive=${isRecursive}&sorted=${isRecursive}`;
    return this.endpoints.run(async (endpoint, timeoutMs) => {
      const [reply, isLeaderless] = await Promise.all([
        this.send(endpoint, timeoutMs, 'GET', key, query),
        !requireQuorum &&
          this.isLeaderless(endpoint, this.connection.clock.timeoutSignal(timeoutMs)),
      ]);
      if (isLeaderless) throw noLeaderError(endpoint);
      if (reply.errorCode !== null && reply.errorCode !== KEY_NOT_FOUND) {
        throw new StoreError(
          'refused',
          `etcd rejected the request to read ${key} (error ${reply.errorCode}).`,
        );
      }
      return reply;
    });
  }

  /**
   * Waits for a change to a key or any key below it. Resolves to false if the request fails or is aborted, and
   * never throws.
   */
  async waitForChange(key: string, signal: AbortSignal): Promise<boolean> {
    const endpoint = this.endpoints.preferred;
    const options = { dispatcher: this.selectDispatcher(endpoint), headers: this.#headers, signal };
    return request(`${keyUrl(endpoint, key)}?wait=true&recursive=true`, options)
      .then(
        async ({ body, statusCode }) =>
          statusCode === 200 && (await readBoundedReply(body, MAX_ETCD_REPLY_BYTES)) !== '',
      )
      .catch(() => false);
  }

  /** Returns whether the endpoint that responded last reports etcd 2. Returns false if the request fails. */
  async isEtcd2(): Promise<boolean> {
    const endpoint = this.endpoints.preferred;
    const { clock, timeout, signal } = this.connection;
    const options = {
      dispatcher: this.selectDispatcher(endpoint),
      headers: this.#headers,
      signal: AbortSignal.any([clock.timeoutSignal(timeout), ...(signal ? [signal] : [])]),
    };
    try {
      const { body } = await request(`${endpoint}/version`, options);
      return ETCD_2_VERSION.test(await readBoundedReply(body, MAX_ETCD_REPLY_BYTES));
    } catch {
      return false;
    }
  }

  /**
   * Posts JSON to a path outside the v2 API, at the endpoint that responded last. Returns null if the request fails, or if a
   * response with status 200 is not JSON.
   *
   * @param headers replaces the v2 API's login
   */
  async postJson(
    path: string,
    content: object,
    signal: AbortSignal,
    headers = this.#headers,
  ): Promise<JsonReply | null> {
    const endpoint = this.endpoints.preferred;
    try {
      const { statusCode, body } = await request(`${endpoint}${path}`, {
        method: 'POST',
        dispatcher: this.selectDispatcher(endpoint),
        headers: { ...headers, 'content-type': 'application/json' },
        body: JSON.stringify(content),
        signal,
      });
      const text = await readBoundedReply(body, MAX_ETCD_REPLY_BYTES);
      return { status: statusCode, fields: statusCode === 200 ? { ...JSON.parse(text) } : {} };
    } catch {
      return null;
    }
  }

  /**
   * Sends one request to one endpoint, without failover.
   *
   * @throws StoreError unless the reply holds a key, a folder, or an error about the key such as "not found"
   */
  async send(
    endpoint: string,
    timeoutMs: number,
    method: 'GET' | 'PUT' | 'DELETE',
    key: string,
    query: string,
    form?: URLSearchParams,
  ): Promise<V2Reply> {
    const finished = new AbortController();
    const signal = AbortSignal.any([
      finished.signal,
      this.connection.clock.timeoutSignal(timeoutMs),
    ]);
    try {
      const response = await Promise.race([
        request(`${keyUrl(endpoint, key)}${query}`, {
          method,
          dispatcher: this.selectDispatcher(endpoint),
          headers: {
            ...this.#headers,
            ...(form ? { 'content-type': 'application/x-www-form-urlencoded' } : {}),
          },
          ...(form ? { body: form.toString() } : {}),
          signal,
        }),
        this.rejectIfLeaderless(endpoint, signal),
      ]);
      const text = await readBoundedReply(response.body, MAX_ETCD_REPLY_BYTES);
      if (response.statusCode === 401 && (await this.isPasswordAccepted(endpoint, signal))) {
        throw etcdPermissionError(endpoint);
      }
      const reply = parseV2Reply(endpoint, response, text, this.connection.credentials !== null);
      if (method === 'GET') this.#readableKey ??= key;
      return reply;
    } catch (error) {
      const { proxy } = this.connection;
      if (proxy && error instanceof ProxyError) throw etcdProxyError(endpoint, proxy.url, error);
      throw explainV2Error(endpoint, error);
    } finally {
      finished.abort();
    }
  }

  /**
   * Repeats a read that has succeeded, because status 401 can mean a missing permission or a wrong password, and the
   * password may have been changed in the meantime. Returns false if no read has succeeded yet.
   */
  private async isPasswordAccepted(endpoint: string, signal: AbortSignal): Promise<boolean> {
    if (this.#readableKey === undefined || this.connection.credentials === null) return false;
    const options = { dispatcher: this.selectDispatcher(endpoint), headers: this.#headers, signal };
    const { statusCode, body } = await request(keyUrl(endpoint, this.#readableKey), options);
    await body.dump();
    return statusCode === 200 || statusCode === 404;
  }

  /**
   * Rejects if etcd has no leader, and otherwise never settles. Without a leader, v2 requests simply hang, so only
   * this separate check reveals the cause.
   */
  private rejectIfLeaderless(endpoint: string, signal: AbortSignal): Promise<never> {
    return new Promise((_, reject) => {
      const checkLeader = async () => {
        if (await this.isLeaderless(endpoint, signal)) reject(noLeaderError(endpoint));
      };
      const cancelCheck = this.connection.clock.startTimer(LEADER_CHECK_DELAY_MS, checkLeader);
      signal.addEventListener('abort', cancelCheck, { once: true });
    });
  }

  private async isLeaderless(endpoint: string, signal: AbortSignal): Promise<boolean> {
    const options = { dispatcher: this.selectDispatcher(endpoint), signal };
    try {
      const { statusCode, body } = await request(`${endpoint}/v2/members/leader`, options);
      await body.dump();
      return statusCode === 503;
    } catch {
      return false;
    }
  }
}

function keyUrl(endpoint: string, key: string): string {
  const path = key.split('/').map(encodeURIComponent).join('/');
  return `${endpoint}/v2/keys${path}`;
}
