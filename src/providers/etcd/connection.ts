import { X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import type { Advice } from '../../core/model/advice.ts';
import type { Transport } from '../../core/model/transport.ts';
import { NotTextError, readFileText } from '../../io/files/text-file.ts';
import type { Clock } from '../../util/clock.ts';
import { SHORT_KEY_FIX } from '../../util/net/errors.ts';
import { buildTlsOptions, type TlsOptions } from '../tls/client-options.ts';
import { StoreError } from './errors.ts';

export interface EtcdConnection {
  /** The client URLs of the etcd members, each with its scheme. */
  readonly endpoints: readonly string[];
  /**
   * How to specify an endpoint, as a lower-case phrase such as "pass --endpoints". Only set if the
   * user gave none and the default endpoint is in use.
   */
  readonly defaultEndpointHint?: Advice;
  readonly prefix: string;
  /** The time limit in milliseconds for one operation, including failover across all endpoints. */
  readonly timeout: number;
  /**
   * The minimum delay in milliseconds between two lease writes. On etcd v3, some flannel releases miss a write that
   * follows another too closely.
   */
  readonly settle: number;
  /** True if the command only looks for a v3 store. Once an endpoint lacks the v3 API, each of the others gets one short attempt. */
  readonly isV3Optional?: boolean;
  /**
   * Decides whether to ask the other endpoints after one has lacked the v2 API, as a gRPC proxy does. By default, they are asked.
   * It is not called once the v2 store has responded.
   */
  readonly shouldSearchForV2?: () => Promise<boolean>;
  readonly tls: TlsFiles;
  readonly credentials: { readonly user: string; readonly password: string } | null;
  /** The absolute path of the file that contains the password, if a file provides it. */
  readonly passwordFile?: string | undefined;
  /** The proxy to connect through, or null to connect directly. */
  readonly proxy: HttpProxy | null;
  readonly clock: Clock;
  /** Ends the operations in progress, which then throw the signal's reason. */
  readonly signal?: AbortSignal;
  readonly transport?: Transport | undefined;
}

/** An HTTP proxy that supports CONNECT (RFC 9110 section 9.3.6). */
export interface HttpProxy {
  /** The proxy's URL as `http://HOST:PORT`, optionally with a user name and password. */
  readonly url: string;
  /** The etcd endpoints that bypass the proxy. */
  readonly except: readonly string[];
}

/** The paths of the CA certificate, client certificate and client key. */
export interface TlsFiles {
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/**
 * Reads and validates the TLS files of an etcd connection, and builds its TLS options. Returns null if no endpoint uses TLS.
 *
 * @throws StoreError `tls-file` if a file is unusable, or `tls-client-certificate` if the certificate has expired
 */
export function loadTlsOptions(connection: EtcdConnection): TlsOptions | null {
  if (!connection.endpoints.some((endpoint) => endpoint.startsWith('https:'))) return null;
  const { ca, cert, key } = connection.tls;
  if ((cert === undefined) !== (key === undefined)) {
    const [provided, missing] =
      cert === undefined ? ['key', 'certificate'] : ['certificate', 'key'];
    throw new StoreError('tls-file', `A client ${provided} was specified without its ${missing}.`, {
      fix: 'Pass both --cert and --key.',
    });
  }

  const material = {
    ...(ca === undefined ? {} : { ca: readPem(ca, 'CA') }),
    ...(cert === undefined ? {} : { cert: readPem(cert, 'client certificate') }),
    ...(key === undefined ? {} : { key: readPem(key, 'client key') }),
  };
  if (material.ca && ca) checkCaCertificate(material.ca, ca);
  if (material.cert && material.key && cert && key) {
    checkClientCertificate(material.cert, material.key, cert, key, connection.clock.now());
  }
  return buildTlsOptions(material);
}

function readPem(path: string, role: string): string {
  const text = readTlsFile(path, role);
  if (!text.includes('-----BEGIN')) {
    throw new StoreError('tls-file', `The ${role} file ${path} is not in PEM format.`, {
      fix: 'Use a PEM file, which starts with "-----BEGIN".',
    });
  }
  return text;
}

function readTlsFile(path: string, role: string): string {
  try {
    return readFileText(path, '/');
  } catch (error) {
    // A binary file is probably in DER format. Return no text, so that the caller reports "not in PEM format".
    if (error instanceof NotTextError) return '';
    const { cause } = error as Error;
    const [reason, fix] =
      (cause as NodeJS.ErrnoException | undefined)?.code === 'ENOENT'
        ? ['does not exist', 'Check the path.']
        : ['cannot be read', 'Check the path and the file permissions.'];
    throw new StoreError('tls-file', `The ${role} file ${path} ${reason}.`, { cause, fix });
  }
}

/** Validates the CA up front, because the TLS library silently accepts a corrupt CA and then trusts no server. */
function checkCaCertificate(ca: string, path: string): void {
  try {
    new X509Certificate(ca);
  } catch (cause) {
    throw new StoreError('tls-file', `The CA file ${path} does not contain a valid certificate.`, {
      cause,
      fix: 'Use a certificate in PEM format.',
    });
  }
}

function checkClientCertificate(
  cert: string,
  key: string,
  certPath: string,
  keyPath: string,
  now: Date,
): void {
  if (/ENCRYPTED/.test(key)) {
    throw new StoreError('tls-file', `The client key ${keyPath} is encrypted.`, {
      fix: 'Use a key without a passphrase, and make it readable only by this user.',
    });
  }

  let expiresAt: Date;
  try {
    createSecureContext({ cert, key });
    expiresAt = new Date(new X509Certificate(cert).validTo);
  } catch (cause) {
    const { message } = cause as Error;
    if (/key too small/i.test(message)) {
      const problem = `The client key ${keyPath} is too short.`;
      throw new StoreError('tls-file', problem, { cause, fix: SHORT_KEY_FIX });
    }

    const [reason, fix] = /mismatch/i.test(message)
      ? ['do not match', 'Pass the private key that belongs to the certificate.']
      : ['cannot be loaded', 'Use a certificate and its key in PEM format.'];
    throw new StoreError(
      'tls-file',
      `The client certificate ${certPath} and the key ${keyPath} ${reason}.`,
      { cause, fix },
    );
  }

  if (expiresAt < now) {
    const expiryDate = expiresAt.toISOString().slice(0, 10);
    throw new StoreError(
      'tls-client-certificate',
      `The client certificate ${certPath} expired on ${expiryDate}.`,
      { fix: 'Renew the client certificate.' },
    );
  }
}
