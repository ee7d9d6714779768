import { MIB } from '../../../util/input-limits.ts';
import { isNameMismatch } from '../../../util/net/certificate-names.ts';
import {
  extractHostAndPort,
  normalizeErrorText,
  quoteErrorText,
} from '../../../util/net/errors.ts';
import {
  etcdBusyError,
  etcdPermissionError,
  etcdReplyLimitError,
  etcdSlowError,
  explainEtcdConnectionError,
  MAX_ETCD_REPLY_BYTES,
  noLeaderError,
  notEtcdError,
  StoreError,
  type StoreFailure,
  unknownEtcdConnectionError,
  V3UnavailableError,
} from '../errors.ts';
import { UnexpectedResponseError } from './keys.ts';

/**
 * Maps the error texts of etcd and gRPC to failures. Each message completes a sentence that starts with `etcd at
 * HOST`.
 */
const KNOWN_REJECTIONS: readonly [RegExp, StoreFailure, message: string, fix?: string][] = [
  [
    /authentication failed|invalid user ID or password/,
    'auth-failed',
    'rejected the user name or password.',
    'Check --user and the password file.',
  ],
  [
    /user name is empty|auth.*token is not provided/i,
    'auth-needed',
    'requires a user name and password.',
    'Pass --user and --password-file, or set ETCDCTL_USER.',
  ],
  [
    /database space exceeded/,
    'no-space',
    'is out of space and rejects writes (NOSPACE alarm).',
    'Compact and defragment etcd, then run `etcdctl alarm disarm`.',
  ],
];

const NO_GRPC_PATTERN = /UNIMPLEMENTED|unknown service|HTTP status code 40\d|content-type/i;

const V3_UNAVAILABLE_FIX =
  'Check the endpoint address and any proxies in between. For etcd 2, which has only the v2 API, pass --etcd-api v2.';

const NO_LEADER_PATTERN =
  /no leader|leader changed|raft.*(dropped|stopped)|etcdserver: (server stopped|not healthy)/;

/**
 * Converts any error from etcd's v3 API into a `StoreError`. It matches error texts, since the libraries offer no
 * structured data.
 */
export function explainV3Error(endpoint: string, error: unknown): StoreError {
  if (error instanceof StoreError) return error;
  if (error instanceof UnexpectedResponseError) return notEtcdError(endpoint, error.message, error);
  const text = error instanceof Error ? `${error.message} ${error.name}` : String(error);
  if (isNameMismatch(error)) return explainOtherError(endpoint, text, error);
  // The match is case-sensitive. "Received message" is this client rejecting a large response, whereas "received
  // message" is etcd rejecting a large request.
  if (/Received message (larger than max|that decompresses)/.test(text)) {
    return etcdReplyLimitError(endpoint, `is larger than ${MAX_ETCD_REPLY_BYTES / MIB} MiB`, error);
  }
  if (/etcdserver: request timed out/.test(text)) return etcdSlowError(endpoint, error);
  if (NO_LEADER_PATTERN.test(text)) return noLeaderError(endpoint, error);
  if (/too many requests|HTTP status code 429/i.test(text)) return etcdBusyError(endpoint, error);
  if (/permission denied/.test(text)) return etcdPermissionError(endpoint, error);

  const etcdAtHost = `etcd at ${extractHostAndPort(endpoint)}`;
  const [, failure, message, fix] = KNOWN_REJECTIONS.find(([pattern]) => pattern.test(text)) ?? [];
  if (failure) return new StoreError(failure, `${etcdAtHost} ${message}`, { cause: error, fix });
  if (NO_GRPC_PATTERN.test(text)) {
    const options = { cause: error, fix: V3_UNAVAILABLE_FIX };
    return new V3UnavailableError(`${etcdAtHost} does not serve the v3 API.`, options);
  }
  const isHttp2Rejected =
    /Protocol error/.test(text) || /no application protocol/i.test(normalizeErrorText(text));
  if (isHttp2Rejected) return noHttp2Error(endpoint, error);
  return explainOtherError(endpoint, text, error);
}

function explainOtherError(endpoint: string, text: string, error: unknown): StoreError {
  // gRPC wraps the error of a failed connection in words that would be taken for a closed connection.
  const [, connectionError] = /Last error: Error: (.+?)\.? Resolution note/s.exec(text) ?? [];
  const knownError = explainEtcdConnectionError(endpoint, connectionError ?? text, error);
  if (knownError) return knownError;
  if (connectionError) return unknownEtcdConnectionError(endpoint, connectionError, error);

  // A learner member cannot serve requests yet. Reporting it as unreachable triggers failover to the next member.
  const isUnavailable = /UNAVAILABLE|not supported for learner/.test(text);
  const response = quoteErrorText(error instanceof Error ? error.message : text);
  return new StoreError(
    isUnavailable ? 'unreachable' : 'refused',
    `etcd at ${extractHostAndPort(endpoint)} rejected the request with ${response}.`,
    { cause: error, fix: 'Check the health and the logs of the etcd members.' },
  );
}

/** Builds the error for a server without HTTP/2: etcd 2, an HTTP/1.1-only proxy, or something other than etcd. */
function noHttp2Error(endpoint: string, cause: unknown): StoreError {
  const message = `The server at ${extractHostAndPort(endpoint)} does not support HTTP/2, which etcd's v3 API requires.`;
  return new V3UnavailableError(message, { cause, fix: V3_UNAVAILABLE_FIX });
}
