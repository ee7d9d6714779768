import { createPrivateKey } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  type CertificateOptions,
  issueCertificate,
  type KeyPair,
  locateKeyPair,
} from './issue-certificate.ts';

export type { KeyPair };

export const LOOPBACK_HOSTS = ['127.0.0.1', 'localhost'];
export const WRONG_HOSTS = ['127.0.0.9', 'elsewhere'];

/** Paths of the PEM files that are generated for the tests. */
export interface Certificates {
  readonly ca: string;
  /** Valid for 127.0.0.1 and localhost. */
  readonly server: KeyPair;
  readonly client: KeyPair;
  readonly expiredClient: KeyPair;
  /** An untrusted CA. It signed the client certificate in the next field. */
  readonly otherCa: string;
  readonly untrustedClient: KeyPair;
  /** Signed by the trusted CA, but issued for a different address. */
  readonly misnamedServer: KeyPair;
  readonly expiredServer: KeyPair;
}

let cachedCertificates: Certificates | null = null;

/** Returns a test CA and its certificates. They are generated once per process. */
export function getTestCertificates(): Certificates {
  cachedCertificates ??= issueAllCertificates();
  return cachedCertificates;
}

function issueAllCertificates(): Certificates {
  const folder = mkdtempSync(path.join(tmpdir(), 'flannel-bigip-tls-'));
  const issue = (name: string, options: CertificateOptions) =>
    issueCertificate(folder, name, options);
  const ca = issue('ca', { isCa: true });
  const untrustedCa = issue('other', { isCa: true });
  return {
    ca: ca.cert,
    server: issue('server', { issuer: ca, hosts: LOOPBACK_HOSTS }),
    client: issue('client', { issuer: ca, isClient: true }),
    expiredClient: issue('expired-client', { issuer: ca, isClient: true, isExpired: true }),
    otherCa: untrustedCa.cert,
    untrustedClient: issue('strange-client', { issuer: untrustedCa, isClient: true }),
    misnamedServer: issue('misnamed', { issuer: ca, hosts: WRONG_HOSTS }),
    expiredServer: issue('expired-server', { issuer: ca, hosts: LOOPBACK_HOSTS, isExpired: true }),
  };
}

/**
 * Issues a client certificate that is signed by the test CA.
 *
 * @param subject for example `/O=system:nodes/CN=system:node:a`
 */
export function issueClientCertificate({ ca }: Certificates, subject: string): KeyPair {
  const folder = path.dirname(ca);
  const name = `client-${subject.replace(/\W+/g, '-')}`;
  const pair = locateKeyPair(folder, name);
  if (existsSync(pair.cert)) return pair;

  const issuer = locateKeyPair(folder, 'ca');
  return issueCertificate(folder, name, { issuer, subject, isClient: true });
}

/** Writes a passphrase-protected copy of a private key and returns its path. */
export function encryptKey(key: string): string {
  const encryptedFile = key.replace(/\.pem$/, '-encrypted.pem');
  const encryptedKey = createPrivateKey(readFileSync(key)).export({
    type: 'pkcs8',
    format: 'pem',
    cipher: 'aes-256-cbc',
    passphrase: 'secret',
  });
  writeFileSync(encryptedFile, encryptedKey, { mode: 0o600 });
  return encryptedFile;
}
