/** Translates low-level connection errors into messages and fixes, for etcd, BIG-IPs and the Kubernetes API server. */

import { escapeUnprintable } from '../printable.ts';
import { describeCertificateNames, isNameMismatch } from './certificate-names.ts';

/** The faults of a TLS connection. Of the faults of several etcd members, the first in this list is reported. A TLS file fixes the first two. */
export const TLS_FAILURE_KINDS = [
  'tls-client-certificate',
  'tls-untrusted',
  'tls-name',
  'tls-expired',
  'tls-key-usage',
  'tls-key-length',
  'tls-mismatch',
  'tls-version',
] as const;

const NETWORK_FAILURE_KINDS = ['unreachable', 'closed', 'timeout', ...TLS_FAILURE_KINDS] as const;

/** The category of a failed connection to a server. */
export type NetworkFailureKind = (typeof NETWORK_FAILURE_KINDS)[number];

export function isNetworkFailure(kind: string): boolean {
  return NETWORK_FAILURE_KINDS.some((networkKind) => networkKind === kind);
}

export function isTlsFailure(kind: string): boolean {
  return TLS_FAILURE_KINDS.some((tlsKind) => tlsKind === kind);
}

/** The details about a server that connection error messages need. */
export interface ServerDescription {
  /** The server as messages name it, e.g. `the BIG-IP`. */
  readonly name: string;
  readonly url: string;
  /** The setting that holds the server's address, as a noun phrase, e.g. `management.url in the site file`. */
  readonly addressSetting: string;
  /** The fix to suggest if the server's certificate is not trusted. */
  readonly untrustedServerFix: string;
  /** The fix to suggest if the server rejects the client certificate. */
  readonly clientCertificateFix: string;
  /** Follows the fix if a server on another host refuses the connection. */
  readonly remoteRefusalHint?: string;
}

/** A cause of connection errors. */
export interface ConnectionFailure {
  readonly kind: NetworkFailureKind;
  /** The cause, as a lower-case phrase that follows a colon. */
  readonly explanation: string;
  readonly fix: (server: ServerDescription) => string;
}

/** A known cause, with the pattern that recognizes it in the result of `normalizeErrorText`. */
type KnownFailure = ConnectionFailure & { readonly pattern: RegExp };

export const TIMEOUT_FAILURE: KnownFailure = {
  pattern: /timed? ?out|ETIMEDOUT|deadline exceeded/i,
  kind: 'timeout',
  explanation: 'the request timed out',
  fix: ({ addressSetting }) => `Check ${addressSetting} and any firewalls, or increase --timeout.`,
};

export const TLS_MISMATCH_FAILURE: KnownFailure = {
  pattern:
    /wrong version number|packet length too long|EPROTO.*(http request|unsupported protocol)|client sent an HTTP request to an HTTPS server|HPE INVALID|Parse Error|Expected HTTP\//i,
  kind: 'tls-mismatch',
  explanation: 'the server %s',
  fix: ({ url }) =>
    isHttps(url)
      ? 'Check the port, or use http:// in the address.'
      : 'Use https:// in the address.',
};

const NAME_FAILURE: KnownFailure = {
  pattern: /ERR TLS CERT ALTNAME|altnames|does not match certificate/i,
  kind: 'tls-name',
  explanation: 'its certificate is not valid for this host name or IP address',
  fix: () =>
    "Connect with a name that the certificate lists, or add the name that you used to the certificate's subject alternative names.",
};

export const REFUSED_FAILURE: KnownFailure = {
  pattern: /ECONNREFUSED/i,
  kind: 'unreachable',
  explanation: 'the connection was refused',
  fix: ({ name, addressSetting }) =>
    `Check ${addressSetting}, and make sure that ${name} is running.`,
};

export const KEY_USAGE_FIX =
  'Give the server a new certificate with digitalSignature, or install the npm build, which does not require it.';

/** OpenSSL's security level sets the minimum key length. Only the user lowers that level, because it may be the host's policy. */
export const SHORT_KEY_FIX =
  'Replace the key with one of at least 2048 bits. Until then, the environment variable NODE_OPTIONS=--tls-cipher-list=DEFAULT:@SECLEVEL=1 allows keys of 1024 bits.';

/** The text of a server or library is truncated to this length in messages. */
const MAX_QUOTE_LENGTH = 200;

/** Quotes the text of a server or library on one line. */
export function quoteErrorText(text: string): string {
  const line = text.replace(/\s+/g, ' ').trim().slice(0, MAX_QUOTE_LENGTH);
  return `"${escapeUnprintable(line)}"`;
}

/** Describes a connection error whose cause is not recognized. It quotes the error, because reports and logs show no stack trace. */
export function quoteUnknownFailure(text: string): ConnectionFailure {
  return {
    kind: 'closed',
    explanation: `the connection failed with ${quoteErrorText(text)}`,
    fix: ({ addressSetting }) =>
      `Check ${addressSetting}, the server's certificate and TLS settings, and any proxies in between.`,
  };
}

/**
 * The known causes of connection errors. The first match wins. Error messages are matched because
 * Node.js, OpenSSL and gRPC offer no structured data.
 */
const KNOWN_FAILURES: readonly KnownFailure[] = [
  TLS_MISMATCH_FAILURE,
  {
    pattern: /alert protocol version|unsupported protocol/i,
    kind: 'tls-version',
    explanation: 'the server supports neither TLS 1.2 nor TLS 1.3',
    fix: () => 'Upgrade the server.',
  },
  {
    pattern: /no application protocol/i,
    kind: 'closed',
    explanation: 'the server does not support HTTP/1.1',
    fix: ({ addressSetting }) => `Check ${addressSetting}, and any proxies in between.`,
  },
  {
    // Bun rejects a CA file without a valid certificate as "Invalid CA". Node.js accepts that file, and then trusts no server.
    pattern: /self[- ]signed cert|unable to (verify|get)|signature failure|invalid CA$/i,
    kind: 'tls-untrusted',
    explanation: 'its certificate is not signed by a trusted CA',
    fix: ({ untrustedServerFix }) => untrustedServerFix,
  },
  NAME_FAILURE,
  {
    pattern: /cert(ificate)? has expired/i,
    kind: 'tls-expired',
    explanation: 'its certificate has expired',
    fix: () => "Renew the server's certificate.",
  },
  {
    // Only BoringSSL checks this bit.
    pattern: /key usage bit incorrect/i,
    kind: 'tls-key-usage',
    explanation:
      'the key usage of its certificate does not include digitalSignature, which this build of flannel-bigip requires',
    fix: () => KEY_USAGE_FIX,
  },
  {
    pattern: /key too (weak|small)/i,
    kind: 'tls-key-length',
    explanation: 'the key of the server, the client or a CA is too short',
    fix: () => SHORT_KEY_FIX,
  },
  {
    pattern: /alert certificate expired|expired certificate/i,
    kind: 'tls-client-certificate',
    explanation: 'the client certificate has expired',
    fix: () => 'Renew the client certificate.',
  },
  {
    pattern:
      /alert unknown certificate|bad certificate|certificate (required|unknown)|alert unknown ca|alert number (42|46|48|116)/i,
    kind: 'tls-client-certificate',
    explanation: 'the server requires a client certificate from a CA that it trusts',
    fix: ({ clientCertificateFix }) => clientCertificateFix,
  },
  {
    pattern: /ENOTFOUND|EAI AGAIN|Name resolution failed/i,
    kind: 'unreachable',
    explanation: 'the host name cannot be resolved',
    fix: () => 'Check the host name, or use an IP address.',
  },
  REFUSED_FAILURE,
  {
    pattern: /EHOSTUNREACH|ENETUNREACH/i,
    kind: 'unreachable',
    explanation: 'there is no route to the host',
    fix: ({ addressSetting }) => `Check ${addressSetting} and the network path to the server.`,
  },
  {
    pattern:
      /ECONNRESET|ECONNABORTED|EPIPE|hang up|closed|other side|GOAWAY|UND ERR SOCKET|Connection dropped|socket disconnected|Failed to connect|No connection established/i,
    kind: 'closed',
    explanation: 'the server closed the connection',
    fix: ({ name }) =>
      `Make sure that ${name} is running, and check any firewalls or proxies in between.`,
  },
  TIMEOUT_FAILURE,
];

function isHttps(url: string): boolean {
  return url.startsWith('https:');
}

/** Returns the `host:port` part of a URL. */
export function extractHostAndPort(url: string): string {
  return url.replace(/^[a-z\d]+:\/\//, '').replace(/\/.*$/, '');
}

/**
 * Replaces underscores with spaces, so that one case-insensitive pattern matches both TLS libraries. OpenSSL, in Node.js, writes
 * `sslv3 alert bad certificate`. BoringSSL, in the standalone executable, writes `SSLV3_ALERT_BAD_CERTIFICATE`.
 */
export function normalizeErrorText(text: string): string {
  return text.replaceAll('_', ' ');
}

/** Identifies the cause of a connection error from the error itself, or else from its text. Returns undefined if no known cause matches. */
export function classifyConnectionError(
  text: string,
  error: unknown,
): ConnectionFailure | undefined {
  // The text of this error includes the certificate's names, which could match any pattern.
  if (isNameMismatch(error)) {
    const explanation = `its certificate is not valid for ${error.host}. ${describeCertificateNames(error)}`;
    return { ...NAME_FAILURE, explanation };
  }
  const normalizedText = normalizeErrorText(text);
  return KNOWN_FAILURES.find(({ pattern }) => pattern.test(normalizedText));
}

/** Identifies the cause of an error from Node.js or undici. An error without a known cause is quoted. */
export function identifyConnectionFailure(error: unknown): ConnectionFailure {
  const { code = '', message } = error as NodeJS.ErrnoException;
  return classifyConnectionError(`${code} ${message}`, error) ?? quoteUnknownFailure(message);
}

/** Builds the error message and suggested fix for a server that cannot be reached. */
export function describeConnectionFailure(server: ServerDescription, failure: ConnectionFailure) {
  const host = extractHostAndPort(server.url);
  const serverTlsMode = isHttps(server.url) ? 'does not use TLS' : 'requires TLS';
  const isRefusedByOtherHost = failure === REFUSED_FAILURE && !LOOPBACK.test(host);
  const explanation = failure.explanation.replace(/^the server %s/, `the server ${serverTlsMode}`);
  const hint = isRefusedByOtherHost ? server.remoteRefusalHint : undefined;
  return {
    message: `Cannot connect to ${server.name} at ${host}: ${explanation}.`,
    fix: hint === undefined ? failure.fix(server) : `${failure.fix(server)} ${hint}`,
  };
}

const LOOPBACK = /^(127\.|localhost:|\[::1\])/;
