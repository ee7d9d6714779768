import { isOlderRelease } from '../../core/model/bigip/release.ts';
import { EXIT } from '../../core/model/errors.ts';
import type { Clock } from '../../util/clock.ts';
import type { DeviceAccess } from './connection.ts';
import { DeviceError, explainDeviceConnectionError } from './errors.ts';
import { DeviceHttp, type RestMethod } from './http.ts';
import { LoginHistory } from './login-history.ts';
import { CollectionReader, type PageOptions, PageTimeoutError } from './paging.ts';
import { DefaultRouteDomainCache } from './partitions.ts';
import {
  classifyReply,
  type RawReply,
  type RequestOutcome,
  type RestObject,
  type TemporaryFailure,
} from './reply.ts';
import { SAVE_CONFIG_URL, stripQuery } from './urls.ts';

interface Release {
  readonly version: string;
  readonly build: string;
}

interface RequestOptions extends PageOptions {
  readonly body?: RestObject | undefined;
  /** True if the request reads a page of a collection. */
  readonly isList?: boolean;
  /** Decides whether to retry if the BIG-IP does not recognize the URL. Without a retry, the request returns null. */
  readonly shouldRetryUnknownPath?: () => Promise<boolean>;
}

/**
 * The methods of `DeviceClient` that are needed to read a BIG-IP. They include `write`, because
 * read-only shell commands are sent by POST.
 */
export type DeviceReader = Pick<
  DeviceClient,
  'get' | 'list' | 'listIfAvailable' | 'write' | 'version' | 'defaultRouteDomain' | 'sleep'
>;

const LOGIN_URL = '/mgmt/shared/authn/login';
const TOKENS_URL = '/mgmt/shared/authz/tokens';
const VERSION_URL = '/mgmt/tm/sys/version';

const INITIAL_RETRY_DELAY_MS = 200;
const MAX_RETRY_DELAY_MS = 2_000;

/**
 * Saving the configuration and listing any collection can be slow, so their timeout is `--timeout` times this
 * factor. By default that is 60 s, the BIG-IP's own limit.
 */
const SLOW_REQUEST_TIMEOUT_FACTOR = 6;

/**
 * While an AS3 task keeps the BIG-IP busy, the request timeout is `--timeout` times this factor.
 * Such a task often takes tens of seconds.
 */
const BUSY_DEVICE_TIMEOUT_FACTOR = 10;

/** Before this major release of BIG-IP, a request with an authentication token can only read. */
const FIRST_RELEASE_WITH_WRITABLE_TOKENS = 12;

const DEFAULT_TOKEN_LIFETIME_SECONDS = 1_200;

/** A token is renewed after this fraction of its lifetime. */
const TOKEN_RENEWAL_FRACTION = 0.75;

const TOKEN_DELETION_TIMEOUT_MS = 3_000;

/** An iControl REST client for one BIG-IP and one user. It handles authentication and retries. */
export class DeviceClient {
  readonly access: DeviceAccess;
  readonly loginHistory: LoginHistory;
  readonly host: string;
  readonly #http: DeviceHttp;
  /** The background task, such as `AS3`, that made the BIG-IP too busy for the last request. Null if there was none. */
  #backgroundTask: string | null = null;
  /** The logout that `close` started, or null. Once it is set, no request is retried, because waiting would delay the exit. */
  #closing: Promise<void> | null = null;
  #token: string | null = null;
  /** The token that a new login has replaced, until it is deleted. */
  #replacedToken: string | null = null;
  /** The monotonic time at which the login token is renewed, early enough that it does not expire between two writes. */
  #renewTokenAt = Number.POSITIVE_INFINITY;
  /**
   * The most recent login, which every request awaits first. Null before the first login and after
   * a failed one.
   */
  #latestLogin: Promise<void> | null = null;
  readonly #defaultRouteDomains = new DefaultRouteDomainCache(this);
  readonly #collections: CollectionReader;
  #release: Release | null = null;

  /** @param loginHistory the login results of earlier clients, so that no rejected login is repeated */
  constructor(access: DeviceAccess, loginHistory = new LoginHistory(access.clock)) {
    this.access = access;
    this.loginHistory = loginHistory;
    this.host = new URL(access.url).host;
    this.#http = new DeviceHttp(access);
    this.#collections = new CollectionReader(access.url, access.clock, (path, options) =>
      this.sendAuthenticated('GET', path, { ...options, isList: true }),
    );
  }

  /** False before the login, and if every request carries the password. */
  get hasToken(): boolean {
    return this.#token !== null;
  }

  /** Says what the BIG-IP is doing, such as `busy with AS3`, for progress messages. Null if there is nothing to add to its name. */
  get task(): string | null {
    if (this.#backgroundTask !== null) return `busy with ${this.#backgroundTask}`;
    const path = this.#collections.longestPendingPath;
    return path === null ? null : `listing ${stripQuery(path)}`;
  }

  /**
   * Logs in, unless the previous login is still valid. The client uses a token if the release
   * supports that, and basic authentication otherwise. Call `close` afterwards, even on failure.
   *
   * @throws DeviceError if the BIG-IP is unreachable or rejects the credentials
   */
  async open(): Promise<void> {
    const isRenewalDue =
      this.#token !== null && this.access.clock.monotonicMs() >= this.#renewTokenAt;
    await (this.#latestLogin === null || isRenewalDue ? this.startLogin() : this.#latestLogin);
    if (this.#token !== null && !allowsWritesWithToken(await this.version()))
      await this.discardToken();
  }

  /** Deletes the login token on the BIG-IP and closes all connections. Never throws, so it cannot mask an earlier error. */
  close(): Promise<void> {
    // An interrupted command closes its client twice. The second call must not abort the deletion of the token.
    this.#closing ??= this.logOut();
    return this.#closing;
  }

  /** Reads an object or a collection. Returns null if it does not exist. */
  async get(
    path: string,
    options: Pick<PageOptions, 'isOptional'> = {},
  ): Promise<RestObject | null> {
    return this.sendAuthenticated('GET', path, options);
  }

  /**
   * Sends one GET to find out whether an extension is installed. Returns the HTTP status, or null without a response.
   * It does not retry, because a missing extension gives the same reply as a BIG-IP that is still starting.
   */
  async probeHttpStatus(path: string): Promise<number | null> {
    const reply = await this.#http
      .send({ method: 'GET', path, auth: this.chooseAuth(path), timeoutMs: this.access.timeout })
      .catch(() => null);
    return reply?.status ?? null;
  }

  /** Reads all objects of a collection, page by page. */
  async list(path: string): Promise<RestObject[]> {
    return this.#collections.readAll(path);
  }

  /** Reads a collection that the caller can do without. Returns null as soon as a request fails or is denied. */
  async listIfAvailable(path: string): Promise<RestObject[] | null> {
    return this.#collections.readAllIfAvailable(path);
  }

  /**
   * Sends a POST, PATCH or DELETE request.
   *
   * @returns the body of the reply, or null if the object does not exist
   * @throws DeviceError of kind `lost` if it is unknown whether the BIG-IP applied the write
   */
  async write(
    method: Exclude<RestMethod, 'GET'>,
    path: string,
    body?: RestObject,
  ): Promise<RestObject | null> {
    return this.sendAuthenticated(method, path, { body });
  }

  /** Returns the BIG-IP's software version and build. Each is empty if the BIG-IP does not report it. */
  async version(): Promise<Release> {
    this.#release ??= parseRelease(await this.get(VERSION_URL));
    return this.#release;
  }

  /** Returns the default route domain of a partition, which applies to addresses without `%N`. */
  async defaultRouteDomain(partition: string): Promise<number> {
    return this.#defaultRouteDomains.lookUp(partition);
  }

  /** Lists the partitions that the user can see. */
  async listPartitions(): Promise<string[]> {
    return this.#defaultRouteDomains.listPartitions();
  }

  /** Waits between two requests, so that the BIG-IP's state has time to change. */
  sleep(delayMs: number): Promise<void> {
    return this.access.clock.sleep(delayMs);
  }

  /** Clears the cached software version and default route domains, so that an upgrade or a changed partition is noticed. */
  clearCache(): void {
    this.#release = null;
    this.#defaultRouteDomains.clear();
  }

  private async logOut(): Promise<void> {
    // An interrupted run must exit without waiting for its requests.
    this.#http.abortPendingRequests();
    await this.deleteToken(this.#replacedToken);
    await this.discardToken();
    await this.#http.close();
  }

  private startLogin(): Promise<void> {
    this.#renewTokenAt = Number.POSITIVE_INFINITY;
    const login = this.requestToken();
    this.#latestLogin = login;
    login.catch(() => {
      if (this.#latestLogin === login) this.#latestLogin = null;
    });
    return login;
  }

  private async requestToken(): Promise<void> {
    const { user, password } = this.access;
    const body = { username: user, password, loginProviderName: 'tmos' };
    const reply = await this.sendWithRetries('POST', LOGIN_URL, {
      body,
      shouldRetryUnknownPath: () => this.maySupportTokens(),
    });

    this.#replacedToken = this.#token;
    const { token, lifetimeMs } = parseLoginReply(reply);
    this.#token = token;
    this.#renewTokenAt = this.access.clock.monotonicMs() + lifetimeMs * TOKEN_RENEWAL_FRACTION;
    await this.deleteToken(this.#replacedToken);
    this.#replacedToken = null;
  }

  /**
   * A BIG-IP does not recognize the login URL if it is still starting, or if its release is too old for tokens. This method reads
   * the release with basic authentication, and returns false if it is too old.
   */
  private async maySupportTokens(): Promise<boolean> {
    if (this.loginHistory.hasSucceeded(this.buildLoginKey(LOGIN_URL))) return true;

    const hasBasicAuthSucceeded = this.loginHistory.hasSucceeded(this.buildLoginKey(VERSION_URL));
    const outcome = await this.sendOnce('GET', VERSION_URL);
    if (outcome.kind === 'ok') this.#release = parseRelease(outcome.body);
    if (outcome.kind === 'failed') {
      // A BIG-IP rejects basic authentication for TACACS and LDAP users even with the right password. A rejected login
      // is therefore final only if basic authentication has worked before.
      const isConclusive = hasBasicAuthSucceeded || outcome.error.kind !== 'refused-login';
      if (isConclusive) throw outcome.error;
    }
    return this.#release === null || allowsWritesWithToken(this.#release);
  }

  /**
   * Builds the key that identifies a login in `LoginHistory`. Token logins and basic authentication
   * have different keys.
   */
  private buildLoginKey(path: string): string {
    const { url, user, password } = this.access;
    return JSON.stringify([path === LOGIN_URL, url, user, password]);
  }

  private async discardToken(): Promise<void> {
    await this.deleteToken(this.#token);
    this.#token = null;
  }

  /**
   * Deletes a token on the BIG-IP, and never throws. Every rejection of the token is retried, because BIG-IP 17.1.2
   * sometimes rejects the deletion and then keeps the token forever.
   */
  private async deleteToken(token: string | null): Promise<void> {
    if (token === null) return;
    const path = `${TOKENS_URL}/${token}`;
    const auth = { token: this.#token ?? token };
    const context = { host: this.host, operation: 'DELETE', secrets: [], hasToken: true };
    const isTokenRejected = (reply: RawReply) => {
      const outcome = classifyReply(reply, context);
      return outcome.kind === 'failed' && outcome.error.kind === 'refused-token';
    };
    await this.#http
      .send({ method: 'DELETE', path, auth, timeoutMs: TOKEN_DELETION_TIMEOUT_MS }, isTokenRejected)
      .catch(() => null);
  }

  /**
   * Sends a request. If the token stays rejected, logs in again and repeats the request, because a reboot
   * or a failover invalidates tokens.
   */
  private async sendAuthenticated(
    method: RestMethod,
    path: string,
    options: RequestOptions = {},
  ): Promise<RestObject | null> {
    const login = this.#latestLogin;
    await login;
    try {
      return await this.sendWithRetries(method, path, options);
    } catch (error) {
      if (!(error instanceof DeviceError && error.kind === 'refused-token')) throw error;
      // A concurrent request may already have started a new login.
      const needsNewLogin = this.#latestLogin === login || this.#latestLogin === null;
      await (needsNewLogin ? this.startLogin() : this.#latestLogin);
      return this.sendWithRetries(method, path, options);
    }
  }

  /** Repeats a request, with exponential backoff, until the BIG-IP is ready or the timeout expires. */
  private async sendWithRetries(
    method: RestMethod,
    path: string,
    { body, shouldRetryUnknownPath, canRequestSmallerPage, isOptional, isList }: RequestOptions,
  ): Promise<RestObject | null> {
    const isSlow = isList === true || path === SAVE_CONFIG_URL;
    const timeoutMs = this.chooseTimeout(isSlow);
    const startedAt = this.access.clock.monotonicMs();
    let deadline = startedAt + timeoutMs;
    let delayMs = INITIAL_RETRY_DELAY_MS;
    let unavailableSince = Number.POSITIVE_INFINITY;
    for (;;) {
      const remainingMs = deadline - this.access.clock.monotonicMs();
      const outcome = await this.sendOnce(method, path, body, Math.min(remainingMs, timeoutMs));
      if (outcome.kind === 'ok') return outcome.body;
      if (outcome.kind === 'absent') return null;
      if (outcome.kind === 'failed') throw outcome.error;
      throwIfRequestMustNotBeRepeated(outcome, isWrite(method, path), canRequestSmallerPage);
      if (this.#closing !== null) throw interruptedRequestError(outcome.error);
      if (isOptional) throw outcome.error;
      if (shouldRetryUnknownPath && outcome.isUnknownPath && !(await shouldRetryUnknownPath())) {
        return null;
      }

      deadline = Math.max(deadline, startedAt + this.chooseTimeout(isSlow, outcome.task));
      unavailableSince = trackUnavailability(unavailableSince, outcome, this.access.clock);
      // The longer timeout of a list is for a slow response, and no reason to wait longer for a BIG-IP that is unavailable.
      const patienceMs = this.chooseTimeout(path === SAVE_CONFIG_URL);
      const retryDeadline = Math.min(deadline, unavailableSince + patienceMs);
      delayMs = await sleepBeforeRetry(delayMs, retryDeadline, outcome.error, this.access.clock);
    }
  }

  /**
   * Returns the timeout of a request in milliseconds. It is extended for slow requests, and while a background `task` keeps
   * the BIG-IP busy. `watch` gets no extension for a task, because it retries later anyway and must shut down promptly.
   */
  private chooseTimeout(isSlow: boolean, task: string | null = null): number {
    const { timeout } = this.access;
    if (task !== null && !this.loginHistory.isService) return timeout * BUSY_DEVICE_TIMEOUT_FACTOR;
    return isSlow ? timeout * SLOW_REQUEST_TIMEOUT_FACTOR : timeout;
  }

  /** Makes one attempt at a request and classifies the result. Never throws. */
  private async sendOnce(
    method: RestMethod,
    path: string,
    body?: RestObject,
    timeoutMs = this.access.timeout,
  ): Promise<RequestOutcome> {
    const auth = this.chooseAuth(path);
    const hasToken = typeof auth === 'object';
    const rejection = hasToken
      ? null
      : this.loginHistory.findEarlierRejection(this.buildLoginKey(path));
    if (rejection !== null) return { kind: 'failed', error: rejection };

    const secrets = [this.access.password, this.#token ?? ''];
    const operation = `${method} ${stripQuery(path)}`;
    let reply: RawReply;
    try {
      reply = await this.#http.send({ method, path, body, auth, timeoutMs });
    } catch (cause) {
      return this.classifyMissingReply(operation, cause);
    }

    const outcome = classifyReply(reply, {
      host: this.host,
      operation,
      secrets,
      hasToken,
      credentialsSource: this.access.credentialsSource,
    });
    this.#backgroundTask = outcome.kind === 'wait' ? outcome.task : null;
    return hasToken ? outcome : this.loginHistory.recordAttempt(this.buildLoginKey(path), outcome);
  }

  /**
   * Decides whether to retry a request that got no reply. Timeouts and closed connections are temporary.
   * Other errors, such as an untrusted certificate, would recur.
   */
  private classifyMissingReply(operation: string, cause: unknown): RequestOutcome {
    const connectionError = explainDeviceConnectionError(this.access.url, cause);
    // After a login, the address and the firewalls are known to be right, so a timeout is not a failure to connect.
    const isLoggedIn =
      this.#token !== null || this.loginHistory.hasSucceeded(this.buildLoginKey(VERSION_URL));
    const error =
      isLoggedIn && connectionError.kind === 'timeout'
        ? slowRequestError(this.host, operation, cause)
        : connectionError;

    const isTimeout = cause instanceof Error && ['TimeoutError', 'AbortError'].includes(cause.name);
    if (error.kind !== 'closed' && !isTimeout) return { kind: 'failed', error };
    return { kind: 'wait', error, mayBeApplied: true, isUnknownPath: false, task: null };
  }

  private chooseAuth(path: string) {
    if (path === LOGIN_URL) return 'none';
    return this.#token === null ? 'basic' : { token: this.#token };
  }
}

/** Returns the time since which a BIG-IP has been unavailable. It is infinite if the BIG-IP is only slow, or busy with a task. */
function trackUnavailability(
  since: number,
  { task, error }: TemporaryFailure,
  clock: Clock,
): number {
  const isWorking = task !== null || error.kind === 'timeout';
  return isWorking ? Number.POSITIVE_INFINITY : Math.min(since, clock.monotonicMs());
}

/**
 * Waits before a retry.
 *
 * @returns the delay for the next retry
 * @throws `error` if the delay would pass the deadline
 */
async function sleepBeforeRetry(
  delayMs: number,
  deadline: number,
  error: DeviceError,
  clock: Clock,
): Promise<number> {
  if (clock.monotonicMs() + delayMs > deadline) throw error;
  await clock.sleep(delayMs);
  return Math.min(delayMs * 2, MAX_RETRY_DELAY_MS);
}

/** Throws if a failed write may already have been applied, or if a read timed out and the caller can request a smaller page. */
function throwIfRequestMustNotBeRepeated(
  { error, mayBeApplied }: TemporaryFailure,
  isWriteRequest: boolean,
  canRequestSmallerPage = false,
): void {
  if (mayBeApplied && isWriteRequest) throw lostWriteError(error);
  if (canRequestSmallerPage && error.kind === 'timeout') throw new PageTimeoutError();
}

/** Returns whether a request may change the configuration. A login is a POST, but is safe to repeat. */
function isWrite(method: RestMethod, path: string): boolean {
  return method !== 'GET' && path !== LOGIN_URL;
}

function slowRequestError(host: string, operation: string, cause: unknown): DeviceError {
  const message = `The BIG-IP at ${host} did not respond to ${operation} in time.`;
  const fix = 'Check whether the BIG-IP is overloaded, or increase --timeout.';
  return new DeviceError('timeout', message, { fix, cause });
}

function lostWriteError(cause: DeviceError): DeviceError {
  return new DeviceError('lost', cause.message, { fix: cause.fix, cause });
}

/** Builds the error for a request that `DeviceClient.close` aborted, so that it is not reported as a connection failure. */
function interruptedRequestError(cause: DeviceError): DeviceError {
  return new DeviceError('closed', 'Interrupted.', { exit: EXIT.interrupted, cause });
}

function parseLoginReply(reply: RestObject | null): {
  readonly token: string | null;
  readonly lifetimeMs: number;
} {
  const { token, timeout } = (reply?.['token'] ?? {}) as RestObject;
  return {
    token: typeof token === 'string' && /^\w+$/.test(token) ? token : null,
    lifetimeMs: (Number(timeout) || DEFAULT_TOKEN_LIFETIME_SECONDS) * 1_000,
  };
}

function allowsWritesWithToken({ version }: Release): boolean {
  return !isOlderRelease(version, FIRST_RELEASE_WITH_WRITABLE_TOKENS);
}

interface VersionStats {
  readonly nestedStats?: {
    readonly entries?: Readonly<Record<string, { readonly description?: unknown } | null>>;
  };
}

function parseRelease(body: RestObject | null): Release {
  const [stats] = Object.values((body?.['entries'] ?? {}) as Record<string, VersionStats | null>);
  const { Version, Build } = stats?.nestedStats?.entries ?? {};
  return { version: String(Version?.description ?? ''), build: String(Build?.description ?? '') };
}
