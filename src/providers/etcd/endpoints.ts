import { type Advice, advise } from '../../core/model/advice.ts';
import type { TlsFault } from '../../core/model/key-store.ts';
import {
  extractHostAndPort,
  isNetworkFailure,
  isTlsFailure,
  TLS_FAILURE_KINDS,
} from '../../util/net/errors.ts';
import { mentionProxy } from '../../util/net/proxy-errors.ts';
import type { TlsOptions } from '../tls/client-options.ts';
import type { EtcdConnection, HttpProxy, TlsFiles } from './connection.ts';
import {
  etcdTimeoutError,
  isCausedByProxy,
  isTlsFault,
  StoreError,
  V2UnavailableError,
  V3UnavailableError,
} from './errors.ts';
import { diagnoseClosedConnection } from './probe.ts';

/** The longest time to wait for one etcd member before failing over to the next. */
const FAILOVER_AFTER_MS = 2_000;

/** The delay before retrying all endpoints. A cluster with quorum elects a new leader within this time. */
const RETRY_DELAY_MS = 1_000;

/** An attempt is abandoned this long after its timeout, so that the client library can report the timeout first. */
const TIMEOUT_GRACE_MS = 100;

/**
 * Provides failover between the endpoints of one etcd cluster. Each operation starts at the endpoint that responded
 * last, and moves to the next one after a transient failure, a TLS fault, or a response that shows a missing API. One
 * timeout covers all attempts.
 */
export class EndpointPool {
  readonly connection: EtcdConnection;
  readonly tls: TlsOptions | null;
  #preferredIndex = 0;
  #hasSucceeded = false;
  /** The `https://` endpoints that have had a TLS fault or lacked the API, and have not succeeded since. */
  readonly #faultyHttpsEndpoints = new Set<string>();
  readonly #tlsFaultByEndpoint = new Map<string, StoreError>();

  constructor(connection: EtcdConnection, tls: TlsOptions | null) {
    this.connection = connection;
    this.tls = tls;
  }

  /** The endpoint that responded most recently. */
  get preferred(): string {
    return this.connection.endpoints[this.#preferredIndex] ?? '';
  }

  listTlsFaults(): TlsFault[] {
    return [...this.#tlsFaultByEndpoint.values()]
      .map((error) => nameRejectedTlsFile(error, this.connection.tls))
      .map(({ message, fix }) => ({ message, fix: fix?.toString() }));
  }

  /**
   * Runs an operation on the first endpoint that responds. If all endpoints fail and one may recover, they are all
   * retried once. Further retries happen only while etcd reports that it is busy.
   *
   * @throws StoreError if no endpoint succeeds before the timeout, or etcd rejects the request
   */
  async run<T>(operation: Operation<T>): Promise<T> {
    try {
      return await this.runWithRetries(operation);
    } catch (cause) {
      if (!(cause instanceof StoreError)) throw cause;
      const { proxy, defaultEndpointHint, tls } = this.connection;
      const error = nameRejectedTlsFile(cause, tls);
      if (proxy) throw addProxyToMessage(proxy, error);
      const isDefaultUnreachable =
        defaultEndpointHint !== undefined && error.failure === 'unreachable';
      throw isDefaultUnreachable ? addDefaultEndpointHint(error, defaultEndpointHint) : error;
    }
  }

  private async runWithRetries<T>(operation: Operation<T>): Promise<T> {
    const { endpoints, timeout, clock, signal } = this.connection;
    const deadline = clock.monotonicMs() + timeout;
    const allFailures: StoreError[] = [];
    const triedEndpoints = new Set<string>();
    const recordAttempt: Operation<T> = (endpoint, ...settings) => {
      triedEndpoints.add(endpoint);
      return operation(endpoint, ...settings);
    };
    for (let isRetry = false; ; isRetry = true) {
      const round = await this.tryEachEndpoint(recordAttempt, deadline, isRetry);
      if ('result' in round) return round.result;

      allFailures.push(...round.failures);
      const isTimeLeft = clock.monotonicMs() + RETRY_DELAY_MS < deadline;
      if (!this.mayRecover(round.failures, isRetry) || !isTimeLeft) {
        const tried = endpoints.filter((endpoint) => triedEndpoints.has(endpoint));
        const skipped = endpoints.filter((endpoint) => !triedEndpoints.has(endpoint));
        throw addSkippedEndpoints(
          summarizeFailures(allFailures, tried, this.#hasSucceeded),
          skipped,
        );
      }
      await clock.sleep(RETRY_DELAY_MS, signal);
    }
  }

  /** Returns whether the failures of one round justify another round. */
  private mayRecover(failures: readonly StoreError[], isRetry: boolean): boolean {
    const kinds = failures.filter(({ transient }) => transient).map(({ failure }) => failure);
    if (isRetry) return kinds.includes('busy');
    if (this.mayLackStore(failures)) return kinds.some((kind) => !isNetworkFailure(kind));
    return kinds.some((kind) => kind !== 'unreachable');
  }

  /**
   * Returns whether the cluster may not have the store at all: etcd 2 has no v3 store, and etcd 3 can disable its v2 store. One silent
   * member of such a cluster must not delay each command by the whole timeout.
   */
  private mayLackStore(failures: readonly StoreError[]): boolean {
    if (this.#hasSucceeded) return false;
    return failures.some(
      (failure) =>
        failure instanceof V2UnavailableError ||
        (failure instanceof V3UnavailableError && this.connection.isV3Optional),
    );
  }

  private async tryEachEndpoint<T>(
    operation: Operation<T>,
    deadline: number,
    isRetry: boolean,
  ): Promise<{ readonly result: T } | { readonly failures: readonly StoreError[] }> {
    const { endpoints, signal } = this.connection;
    const start = this.#preferredIndex;
    const failures: StoreError[] = [];
    let untried = [...endpoints.slice(start), ...endpoints.slice(0, start)];
    while (untried.length > 0) {
      signal?.throwIfAborted();
      const [endpoint = '', ...others] = untried;
      const limitMs = this.mayLackStore(failures) ? FAILOVER_AFTER_MS : Number.POSITIVE_INFINITY;
      const timeoutMs = Math.min(
        this.chooseAttemptTimeout(deadline, others.length, isRetry),
        limitMs,
      );
      try {
        const attempt = operation(endpoint, timeoutMs, isRetry || failures.length > 0);
        const result = await withTimeout(
          attempt,
          timeoutMs + TIMEOUT_GRACE_MS,
          endpoint,
          this.connection,
        );
        this.#preferredIndex = endpoints.indexOf(endpoint);
        this.#hasSucceeded = true;
        this.#faultyHttpsEndpoints.delete(endpoint);
        this.#tlsFaultByEndpoint.delete(endpoint);
        return { result };
      } catch (error) {
        if (!(error instanceof StoreError && (await this.allowsFailover(error)))) throw error;
        const failure = await this.refineFailure(error, endpoint, deadline);
        failures.push(failure);
        this.recordFault(endpoint, failure);
      }
      untried = others.filter((other) => !this.wouldExposePassword(other));
    }
    return { failures };
  }

  /** Returns whether to try another endpoint. Each member can have its own certificate, and its own proxy. */
  private async allowsFailover(error: StoreError): Promise<boolean> {
    if (error instanceof V2UnavailableError && !this.#hasSucceeded)
      return this.connection.shouldSearchForV2?.() ?? true;
    return error.transient || isTlsFailure(error.failure) || error.failure === 'api-off';
  }

  private recordFault(endpoint: string, failure: StoreError): void {
    if (isTlsFault(failure)) this.#tlsFaultByEndpoint.set(endpoint, failure);
    if (this.isFaultyHttpsEndpoint(endpoint, failure)) this.#faultyHttpsEndpoints.add(endpoint);
  }

  private isFaultyHttpsEndpoint(endpoint: string, error: StoreError): boolean {
    if (!endpoint.startsWith('https:')) return false;
    // With a proxy, no probe shows whether a closed connection was a rejected client certificate.
    const mayHideTlsFault = error.failure === 'closed' && this.connection.proxy !== null;
    return isTlsFault(error) || mayHideTlsFault || error.failure === 'api-off';
  }

  /** An `http://` endpoint may replace an `https://` one that is down. A fault in the setup must not cause an unencrypted login. */
  private wouldExposePassword(endpoint: string): boolean {
    const hasPassword = this.connection.credentials !== null;
    return hasPassword && endpoint.startsWith('http:') && this.#faultyHttpsEndpoints.size > 0;
  }

  /** Returns the time limit in milliseconds for one attempt. The final attempt may use all of the remaining time. */
  private chooseAttemptTimeout(deadline: number, untriedCount: number, isRetry: boolean): number {
    const remainingMs = this.millisecondsUntil(deadline);
    if (untriedCount > 0) {
      return Math.min(Math.ceil(remainingMs / (untriedCount + 1)), FAILOVER_AFTER_MS);
    }
    // With several endpoints, reserve time for a retry in case the last endpoint hangs.
    return this.connection.endpoints.length > 1 && !isRetry
      ? Math.ceil(remainingMs / 2)
      : remainingMs;
  }

  /** Returns the time that remains before a deadline, in whole milliseconds and at least 1. */
  private millisecondsUntil(deadline: number): number {
    return Math.max(Math.ceil(deadline - this.connection.clock.monotonicMs()), 1);
  }

  /** Replaces a closed connection with the TLS fault behind it, if a probe finds one. */
  private async refineFailure(
    error: StoreError,
    endpoint: string,
    deadline: number,
  ): Promise<StoreError> {
    // Do not probe for TLS problems if a proxy is configured, because the probe would bypass the proxy.
    if (error.failure !== 'closed' || this.connection.proxy) return error;
    const diagnosis = await diagnoseClosedConnection(
      endpoint,
      this.tls,
      this.millisecondsUntil(deadline),
      this.connection.clock,
    );
    return diagnosis ?? error;
  }
}

/**
 * One attempt of a request to etcd. `mayHaveRun` is true if an earlier attempt got no response, so that it may
 * already have taken effect.
 */
type Operation<T> = (endpoint: string, timeoutMs: number, mayHaveRun: boolean) => Promise<T>;

/** Ends an attempt on the connection's signal, or after a time limit. Client libraries can exceed their own timeout while connecting. */
async function withTimeout<T>(
  attempt: Promise<T>,
  timeoutMs: number,
  endpoint: string,
  { clock, signal }: EtcdConnection,
): Promise<T> {
  const { promise: timeout, reject } = Promise.withResolvers<never>();
  const cancelTimer = clock.startTimer(timeoutMs, () => reject(etcdTimeoutError(endpoint)));
  const abort = () => reject(signal?.reason);
  signal?.addEventListener('abort', abort);
  try {
    return await Promise.race([attempt, timeout]);
  } finally {
    cancelTimer();
    signal?.removeEventListener('abort', abort);
  }
}

/** Replaces the advice to pass a TLS file if the connection already uses one. */
function nameRejectedTlsFile(error: StoreError, { ca, cert }: TlsFiles): StoreError {
  const withFix = (fix: string) =>
    new StoreError(error.failure, error.message, { cause: error.cause, fix });
  if (error.failure === 'tls-untrusted' && ca !== undefined) {
    return withFix(
      `The CA file ${ca} does not verify etcd's certificate. Use the file that flanneld has in --etcd-cafile.`,
    );
  }
  if (error.failure === 'tls-client-certificate' && cert !== undefined) {
    return withFix(
      `etcd rejected ${cert}. Use a valid client certificate from a CA in etcd's --trusted-ca-file.`,
    );
  }
  return error;
}

function addDefaultEndpointHint(error: StoreError, defaultEndpointHint: Advice): StoreError {
  const fix = advise`Make sure that etcd is running. No endpoint is configured, so the default was used. To use another endpoint, ${defaultEndpointHint}.`;
  return new StoreError(error.failure, error.message, { cause: error, fix });
}

function addProxyToMessage(proxy: HttpProxy, error: StoreError): StoreError {
  if (isCausedByProxy(error)) return error;
  const message = mentionProxy(error.message, proxy.url);
  return new StoreError(error.failure, message, { cause: error, fix: error.fix });
}

function addSkippedEndpoints(error: StoreError, skippedEndpoints: readonly string[]): StoreError {
  if (skippedEndpoints.length === 0) return error;
  const notes = skippedEndpoints.map(
    (endpoint) => `${endpoint} was not tried, because the password would be sent unencrypted.`,
  );
  const message = [error.message, ...notes].join(' ');
  return new StoreError(error.failure, message, { cause: error, fix: error.fix });
}

function summarizeFailures(
  failures: readonly StoreError[],
  endpoints: readonly string[],
  hasSucceededBefore: boolean,
): StoreError {
  const cause = chooseMainFailure(failures, hasSucceededBefore);
  const haveAllSameFault =
    !cause.transient && failures.every(({ failure }) => failure === cause.failure);
  if (endpoints.length === 1 || haveAllSameFault) return cause;

  const hosts = endpoints.map(extractHostAndPort).join(', ');
  const reasons = [...new Set(failures.map((failure) => failure.message))];
  const fix = cause.fix ?? 'Check the endpoint addresses, and make sure that etcd is running.';
  const message = `All ${endpoints.length} etcd endpoints (${hosts}) failed. ${reasons.join(' ')}`;
  return new StoreError(cause.failure, message, { cause, fix });
}

/**
 * Chooses the failure that determines the fix, and how callers react. Until an operation has succeeded, a member that is down ranks last:
 * `auto` must recognize etcd 2, and `init` must prompt for a missing TLS file. Afterwards, that member ranks first, because only a transient
 * failure tells the caller that a write may have taken effect.
 */
function chooseMainFailure(
  failures: readonly StoreError[],
  hasSucceededBefore: boolean,
): StoreError {
  const setupFaults = hasSucceededBefore ? [] : ['api-off', ...TLS_FAILURE_KINDS];
  const rankedKinds = ['no-leader', ...setupFaults];
  const [highestRanked] = rankedKinds.flatMap((kind) =>
    failures.filter(({ failure }) => failure === kind),
  );
  return (
    highestRanked ?? failures.findLast(({ transient }) => transient) ?? (failures[0] as StoreError)
  );
}
