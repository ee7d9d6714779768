import type { Dispatcher } from 'undici';
import { ReplyLimitError } from '../../../util/bounded-reply.ts';
import { extractHostAndPort, quoteErrorText } from '../../../util/net/errors.ts';
import {
  etcdBusyError,
  etcdReplyLimitError,
  etcdSlowError,
  etcdTlsMismatchError,
  explainEtcdConnectionError,
  noLeaderError,
  notEtcdError,
  StoreError,
  unknownEtcdConnectionError,
  V2UnavailableError,
} from '../errors.ts';
import { isV2Node, type V2Node } from './node.ts';

/** The error codes with which etcd reports a failure of the server instead of a problem with the request. */
const SERVER_ERROR_CODES = [300, 301, 400];

/** A reply of etcd's v2 API: a key or folder in `node`, or an error code. */
export interface V2Reply {
  readonly index: string;
  readonly clusterId: string | null;
  readonly node: V2Node | null;
  /** etcd's error code, e.g. 100 for a missing key. Null if the request succeeded. */
  readonly errorCode: number | null;
}

/**
 * Parses an HTTP response from etcd's v2 API.
 *
 * @throws StoreError unless the response holds a key, a folder, or an error about the key such as "not found"
 */
export function parseV2Reply(
  endpoint: string,
  response: Pick<Dispatcher.ResponseData, 'statusCode' | 'headers'>,
  text: string,
  hasCredentials: boolean,
): V2Reply {
  const host = extractHostAndPort(endpoint);
  let body: unknown;
  try {
    body = JSON.parse(text);
  } catch {
    throw explainNonJsonReply(endpoint, response.statusCode, text);
  }

  const { node, errorCode, message, cause } = (body ?? {}) as Record<string, unknown>;
  if (response.statusCode === 401) throw unauthorizedError(host, hasCredentials);
  const code = typeof errorCode === 'number' ? errorCode : null;
  if (response.statusCode >= 500 || (code !== null && SERVER_ERROR_CODES.includes(code))) {
    const reason = [message, cause].filter((part) => typeof part === 'string' && part !== '');
    throw explainServerError(endpoint, response.statusCode, reason.join(': '));
  }
  if (code !== null) throwIfPermissionOrPathError(endpoint, code, String(message ?? ''));
  // Another server that replies in JSON must not be mistaken for etcd.
  if (code === null && !isV2Node(node)) throw notEtcdError(endpoint, `HTTP ${response.statusCode}`);

  const { 'x-etcd-index': index = '', 'x-etcd-cluster-id': clusterId } = response.headers;
  return {
    index: /^\d{1,20}$/.test(String(index)) ? String(index) : '0',
    clusterId: clusterId === undefined ? null : String(clusterId),
    node: code === null ? (node as V2Node) : null,
    errorCode: code,
  };
}

/** etcd's v2 API responds with status 401 to both a wrong password and a missing permission. */
function unauthorizedError(host: string, hasCredentials: boolean): StoreError {
  return hasCredentials
    ? new StoreError(
        'auth-failed',
        `etcd at ${host} denied access. The user name or password is wrong, or the user has no permission for this key.`,
        {
          fix: 'Pass --user and --password-file for a user with read and write permission on the prefix.',
        },
      )
    : new StoreError('auth-needed', `etcd at ${host} requires a user name and password.`, {
        fix: 'Pass --user and --password-file, or set ETCDCTL_USER.',
      });
}

/** Status 404 means that the v2 API is unavailable: etcd runs without `--enable-v2`, or is version 3.6. */
function explainNonJsonReply(endpoint: string, status: number, text: string): StoreError {
  const host = extractHostAndPort(endpoint);
  if (status === 404) {
    return new V2UnavailableError(`etcd at ${host} does not serve the v2 API.`, {
      fix: 'Start etcd (3.5 or older) with --enable-v2. For flannel v0.18 or later, pass --etcd-api v3 instead.',
    });
  }
  if (/HTTP request to an HTTPS server/i.test(text)) {
    return etcdTlsMismatchError(endpoint, undefined);
  }
  if (status === 429) return etcdBusyError(endpoint);
  if (status >= 500) {
    // The HTML error page of a proxy is not quoted, because it only repeats the HTTP status.
    const isHtml = text.trimStart().startsWith('<');
    return explainServerError(endpoint, status, isHtml ? '' : text);
  }
  return notEtcdError(endpoint, `HTTP ${status}`);
}

/**
 * Builds the error for a request that failed inside etcd. etcd uses error 300 for every internal failure, so only
 * its explanation shows whether the cluster has lost its leader.
 *
 * @param reason the explanation in the reply, which may be empty
 */
function explainServerError(endpoint: string, status: number, reason: string): StoreError {
  if (/\bno leader\b/i.test(reason)) return noLeaderError(endpoint, new Error(reason));
  if (/request timed out/.test(reason)) return etcdSlowError(endpoint, new Error(reason));

  const details =
    reason.trim() === '' ? `HTTP ${status}` : `HTTP ${status}, ${quoteErrorText(reason)}`;
  return new StoreError(
    'server-error',
    `etcd at ${extractHostAndPort(endpoint)} could not complete the request (${details}).`,
    { fix: 'Check the health and the logs of the etcd members.' },
  );
}

function throwIfPermissionOrPathError(endpoint: string, code: number, text: string): void {
  const host = extractHostAndPort(endpoint);
  if (code === 110) {
    throw new StoreError(
      'permission-denied',
      `etcd at ${host} denied permission for the request (${text}).`,
    );
  }

  const pathProblemByCode: Record<number, string> = {
    102: 'is a folder, but flannel expects a key',
    104: 'contains a key where flannel expects a folder',
    107: 'is the root of the store, which is read-only',
  };
  const pathProblem = pathProblemByCode[code];
  if (pathProblem !== undefined) {
    throw new StoreError('bad-store', `The requested etcd path ${pathProblem} (error ${code}).`, {
      fix: 'Check --prefix.',
    });
  }
}

/** Converts any error from a request to etcd's v2 API into a `StoreError` with a readable message. */
export function explainV2Error(endpoint: string, error: unknown): StoreError {
  if (error instanceof StoreError) return error;
  if (error instanceof ReplyLimitError) return etcdReplyLimitError(endpoint, error.message, error);

  const causeMessages: string[] = [];
  for (let current: unknown = error; current instanceof Error; current = current.cause) {
    causeMessages.push(
      `${(current as NodeJS.ErrnoException).code ?? ''} ${current.name} ${current.message}`,
    );
    if (current instanceof AggregateError) causeMessages.push(...current.errors.map(String));
  }
  const text = causeMessages.join(' ');
  return (
    explainEtcdConnectionError(endpoint, text, error) ??
    unknownEtcdConnectionError(
      endpoint,
      error instanceof Error ? error.message : String(error),
      error,
    )
  );
}
