import { X509Certificate } from 'node:crypto';
import { connect, rootCertificates, type TLSSocket } from 'node:tls';
import type { Agent } from 'undici';
import { fileAccessError } from '../../core/model/errors.ts';
import type { Transport } from '../../core/model/transport.ts';
import { readFileText } from '../../io/files/text-file.ts';
import type { Clock } from '../../util/clock.ts';
import { buildTlsOptions, readSystemCas } from '../tls/client-options.ts';
import { createHttp1Agent, createHttp1Connector } from '../tls/http-connection.ts';
import { DeviceError } from './errors.ts';

/** The address, TLS settings and credentials for connecting to one BIG-IP. */
export interface DeviceAccess {
  /** The management URL, in the form `https://HOST[:PORT]`. */
  readonly url: string;
  /** The absolute path of a CA certificate in PEM format. If null, the system's CAs are used. */
  readonly ca: string | null;
  /**
   * The SHA-256 fingerprint that the BIG-IP's certificate must have, in upper-case hex with colons.
   * If it is set, the certificate is not verified against a CA.
   */
  readonly fingerprint: string | null;
  readonly insecure: boolean;
  readonly user: string;
  readonly password: string;
  /** Where the user name and password are configured, as a noun phrase for error messages. */
  readonly credentialsSource?: string;
  /** The timeout of each request in milliseconds, including its retries. */
  readonly timeout: number;
  readonly clock: Clock;
  readonly transport?: Transport | undefined;
}

export interface ServerCertificate {
  /** The SHA-256 fingerprint, in upper-case hex with colons. */
  readonly fingerprint: string;
  /** True if the certificate is signed by a CA that this host trusts. */
  readonly isTrusted: boolean;
}

/** A BIG-IP's web server accepts ten connections by default. flannel-bigip leaves half of them for other clients. */
export const MAX_DEVICE_CONNECTIONS = 5;

/**
 * Creates the connection pool for one BIG-IP. No data is sent before the certificate is verified.
 *
 * @throws CliError (exit 1) if the CA file is unreadable or invalid
 */
export function createDeviceAgent(access: DeviceAccess): Agent {
  const { fingerprint, insecure, timeout } = access;
  // A pinned certificate is verified after the handshake instead, by `checkPinnedCertificate`.
  const skipsVerification = fingerprint !== null || insecure;
  const material = skipsVerification ? {} : { ca: loadTrustedCas(access.ca) };
  const connector = createHttp1Connector({
    ...buildTlsOptions(material, { skipsVerification }),
    // A resumed TLS session presents no certificate to compare with the fingerprint.
    maxCachedSessions: 0,
    timeout,
  });

  return createHttp1Agent({
    connections: MAX_DEVICE_CONNECTIONS,
    pipelining: 1,
    connect: (options, callback) =>
      connector(options, (...[error, socket]) => {
        if (error !== null) return callback(error, null);
        const mismatch = checkPinnedCertificate(socket as TLSSocket, access);
        if (mismatch === null) return callback(null, socket);
        socket.destroy();
        return callback(mismatch, null);
      }),
  });
}

/**
 * Reads the TLS certificate of a BIG-IP without sending an HTTP request.
 *
 * @param onError receives the error of a failed connection
 * @returns null if the BIG-IP is unreachable or presents no certificate
 */
export function fetchServerCertificate(
  url: string,
  timeoutMs: number,
  onError?: (error: Error) => void,
): Promise<ServerCertificate | null> {
  const { hostname, port } = new URL(url);
  const host = hostname.replace(/^\[|\]$/g, '');
  return new Promise((resolve) => {
    const options = {
      host,
      port: Number(port || 443),
      ...buildTlsOptions({ ca: loadTrustedCas(null) }),
      timeout: timeoutMs,
    };
    const socket = connect({ ...options, rejectUnauthorized: false }, () => {
      const fingerprint = socket.getPeerCertificate().fingerprint256;
      resolve(fingerprint ? { fingerprint, isTrusted: socket.authorized } : null);
      socket.destroy();
    });
    socket.once('timeout', () => socket.destroy());
    socket.once('close', () => resolve(null));
    socket.once('error', (error) => {
      onError?.(error);
      resolve(null);
    });
  });
}

/**
 * Returns an error if the site file sets a certificate fingerprint and the server's certificate has
 * a different one.
 */
function checkPinnedCertificate(
  socket: TLSSocket,
  { url, fingerprint }: DeviceAccess,
): DeviceError | null {
  if (fingerprint === null) return null;
  const presented = socket.getPeerCertificate().fingerprint256;
  if (presented === fingerprint) return null;
  return new DeviceError(
    'tls-untrusted',
    `The certificate of the BIG-IP at ${new URL(url).host} does not match the configured fingerprint. The BIG-IP presented ${presented ?? 'no certificate'}.`,
    {
      fix: 'Find out why the certificate changed. If it was renewed, update the fingerprint (management.fingerprint or --bigip).',
    },
  );
}

/**
 * Loads the trusted CA certificates from the first source that exists: `caFile`, `SSL_CERT_FILE`,
 * the system's bundle, or the runtime's built-in CAs.
 */
export function loadTrustedCas(caFile: string | null): string | string[] {
  if (caFile !== null) return readCaFile(caFile);
  return readSystemCas() ?? [...rootCertificates];
}

function readCaFile(file: string): string {
  try {
    const pem = readFileText(file, '/');
    // The constructor throws unless the file contains a certificate.
    new X509Certificate(pem);
    return pem;
  } catch (cause) {
    const fix = 'Name a CA certificate in PEM format (management.ca, or ca= in --bigip).';
    throw fileAccessError(`Cannot load the CA file ${file}`, cause, fix);
  }
}
