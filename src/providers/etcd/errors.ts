import { CliError, type CliErrorOptions } from '../../core/model/errors.ts';
import { MIB } from '../../util/input-limits.ts';
import {
  type ConnectionFailure,
  classifyConnectionError,
  describeConnectionFailure,
  extractHostAndPort,
  isTlsFailure,
  type NetworkFailureKind,
  quoteUnknownFailure,
  TIMEOUT_FAILURE,
  TLS_MISMATCH_FAILURE,
} from '../../util/net/errors.ts';
import { describeProxyFailure, ProxyError } from '../../util/net/proxy-errors.ts';

export type StoreFailure =
  | NetworkFailureKind
  | 'tls-file'
  | 'no-leader'
  | 'busy'
  | 'server-error'
  | 'auth-failed'
  | 'auth-needed'
  | 'permission-denied'
  | 'no-space'
  | 'api-off'
  | 'read-only'
  | 'bad-store'
  | 'refused';

/** The failures that may end by themselves. */
const TRANSIENT_FAILURES: readonly StoreFailure[] = [
  'unreachable',
  'closed',
  'timeout',
  'no-leader',
  'busy',
  'server-error',
];

/** A failure to read or write the store that holds flannel's keys. */
export class StoreError extends CliError {
  readonly failure: StoreFailure;

  constructor(failure: StoreFailure, message: string, options: CliErrorOptions = {}) {
    super(message, options);
    this.failure = failure;
  }

  get transient(): boolean {
    return TRANSIENT_FAILURES.includes(this.failure);
  }
}

/** An endpoint does not serve the v2 API. It may be etcd without `--enable-v2`, etcd 3.6 or later, or a gRPC proxy. */
export class V2UnavailableError extends StoreError {
  constructor(message: string, options: CliErrorOptions) {
    super('api-off', message, options);
  }
}

/** An endpoint does not serve the v3 API. It may be etcd 2, or a proxy that cannot carry gRPC to an etcd whose v3 store is in use. */
export class V3UnavailableError extends StoreError {
  constructor(message: string, options: CliErrorOptions) {
    super('api-off', message, options);
  }
}

/** Returns whether an endpoint without the v2 API caused an error, which may also describe other endpoints or a proxy. */
export function isCausedByMissingV2Api(error: unknown): error is StoreError {
  if (error instanceof V2UnavailableError) return true;
  return error instanceof StoreError && isCausedByMissingV2Api(error.cause);
}

/** Returns whether TLS caused an error. A rare fault, such as a handshake failure, has no kind of its own, so its text is checked too. */
export function isTlsFault({ failure, cause }: StoreError): boolean {
  return isTlsFailure(failure) || /SSL routines|alert|certificate/i.test(String(cause));
}

function toStoreError(reason: ConnectionFailure, url: string, cause: unknown): StoreError {
  const etcd = {
    name: 'etcd',
    url,
    addressSetting: 'the endpoint address',
    untrustedServerFix:
      "Pass etcd's CA certificate with --cacert. Without that flag, only the system's CAs are trusted.",
    clientCertificateFix: 'Pass a client certificate with --cert and --key.',
    remoteRefusalHint:
      "By default, etcd accepts only local clients, so also check etcd's --listen-client-urls.",
  };
  const { message, fix } = describeConnectionFailure(etcd, reason);
  return new StoreError(reason.kind, message, { cause, fix });
}

/** Builds the error for an HTTP proxy that has not opened a tunnel to an endpoint. */
export function etcdProxyError(endpoint: string, proxyUrl: string, cause: ProxyError): StoreError {
  const proxy = {
    url: proxyUrl,
    source: 'https_proxy, http_proxy or all_proxy',
    bypass: 'omit --use-env-proxy',
  };
  const { kind, message, fix } = describeProxyFailure(
    cause,
    { name: 'etcd', url: endpoint },
    proxy,
  );
  return new StoreError(kind, message, { cause, fix });
}

/** Returns whether an HTTP proxy caused an error, which may also describe other endpoints. */
export function isCausedByProxy({ cause }: StoreError): boolean {
  return cause instanceof StoreError ? isCausedByProxy(cause) : cause instanceof ProxyError;
}

/** Builds the error for an `https://` endpoint that does not use TLS, or an `http://` endpoint that does. */
export function etcdTlsMismatchError(endpoint: string, cause: unknown): StoreError {
  return toStoreError(TLS_MISMATCH_FAILURE, endpoint, cause);
}

export function notEtcdError(endpoint: string, detail: string, cause?: unknown): StoreError {
  return new StoreError(
    'refused',
    `The server at ${extractHostAndPort(endpoint)} is not etcd (${detail}).`,
    {
      cause,
      fix: 'Check the address and port of the endpoint.',
    },
  );
}

/** The size limit of an etcd reply. It equals the limit for dump files, because one reply holds all keys under a prefix. */
export const MAX_ETCD_REPLY_BYTES = 256 * MIB;

/**
 * Builds the error for an etcd reply that exceeds an input limit.
 *
 * @param reason a phrase without a subject, such as "is larger than 256 MiB"
 */
export function etcdReplyLimitError(endpoint: string, reason: string, cause: unknown): StoreError {
  return new StoreError(
    'refused',
    `The response from etcd at ${extractHostAndPort(endpoint)} ${reason}.`,
    {
      cause,
      fix: 'Check the endpoint address, and make sure that no other application stores keys under --prefix.',
    },
  );
}

export function noLeaderError(endpoint: string, cause?: unknown): StoreError {
  return new StoreError(
    'no-leader',
    `etcd at ${extractHostAndPort(endpoint)} has no leader. A majority of its members are down or unreachable.`,
    { cause, fix: 'Restore the other etcd members.' },
  );
}

/** Builds the error for etcd's own "request timed out". etcd may still apply such a write later. */
export function etcdSlowError(endpoint: string, cause?: unknown): StoreError {
  const message = `etcd at ${extractHostAndPort(endpoint)} could not complete the request in time.`;
  const fix = "Check the members' logs for a slow disk, a slow network or a lost majority.";
  return new StoreError('server-error', message, { cause, fix });
}

export function etcdBusyError(endpoint: string, cause?: unknown): StoreError {
  return new StoreError(
    'busy',
    `etcd at ${extractHostAndPort(endpoint)} is overloaded with too many requests.`,
    {
      cause,
      fix: 'Try again later, or increase --timeout.',
    },
  );
}

export function etcdTimeoutError(endpoint: string): StoreError {
  return toStoreError(TIMEOUT_FAILURE, endpoint, undefined);
}

/** Builds the error for a connection failure of unknown cause. Another endpoint may still succeed, but a retry would not. */
export function unknownEtcdConnectionError(
  endpoint: string,
  text: string,
  cause: unknown,
): StoreError {
  return toStoreError({ ...quoteUnknownFailure(text), kind: 'unreachable' }, endpoint, cause);
}

export function etcdPermissionError(endpoint: string, cause?: unknown): StoreError {
  const message = `etcd at ${extractHostAndPort(endpoint)} denied permission for the request.`;
  const fix =
    'Check --prefix, or grant the user a role that can read the prefix. Making changes also requires write permission.';
  return new StoreError('permission-denied', message, { cause, fix });
}

/**
 * Converts the message of a low-level connection error into a `StoreError` with a fix. Returns null if the message
 * matches no known cause.
 */
export function explainEtcdConnectionError(
  endpoint: string,
  text: string,
  cause: unknown,
): StoreError | null {
  const reason = classifyConnectionError(text, cause);
  return reason === undefined ? null : toStoreError(reason, endpoint, cause);
}
