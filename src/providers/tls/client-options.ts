/** The TLS rules for every connection to etcd, the Kubernetes API server or a BIG-IP. They follow kubectl and etcdctl. */

import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import {
  type ConnectionOptions,
  checkServerIdentity,
  createSecureContext,
  rootCertificates,
  type SecureContextOptions,
} from 'node:tls';

export type TlsOptions = Pick<
  ConnectionOptions,
  'secureContext' | 'rejectUnauthorized' | 'checkServerIdentity'
> & { readonly servername?: string };

const SYSTEM_CA_BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/ssl/cert.pem',
];

/**
 * Builds the options of `tls.connect`. Connections should share the result, because parsing certificates is slow.
 *
 * @throws if a certificate or key is invalid
 */
export function buildTlsOptions(
  material: Pick<SecureContextOptions, 'ca' | 'cert' | 'key' | 'pfx' | 'passphrase'>,
  { skipsVerification = false } = {},
): TlsOptions {
  const ca = skipsVerification ? undefined : (material.ca ?? loadDefaultCas());
  return {
    // As in Go, an intermediate CA or the server's own certificate can be trusted without its root.
    secureContext: createSecureContext({ ...material, ca, allowPartialTrustChain: true }),
    // This is always set, so that NODE_TLS_REJECT_UNAUTHORIZED cannot disable verification.
    rejectUnauthorized: !skipsVerification,
  };
}

/** Builds the options of `tls.connect` that require a certificate for this DNS name or IP address. */
export function buildServerNameOptions(name: string): TlsOptions {
  return {
    // RFC 6066 forbids sending an IP address as the server name, and Node.js 26 throws an error for one.
    servername: isIP(name) === 0 ? name : '',
    checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate),
  };
}

/** Reads the CAs in `SSL_CERT_FILE`, or else in the system's bundle. Returns undefined if there is no such file. */
export function readSystemCas(): string | undefined {
  return readFirstReadableFile([process.env['SSL_CERT_FILE'], ...SYSTEM_CA_BUNDLES]);
}

/** Lists the CAs of Node.js or Bun together with the system's, which both ignore by default. Undefined leaves the choice to them. */
function loadDefaultCas(): string[] | undefined {
  // With these settings, Node.js reads stores that a list would hide, such as `SSL_CERT_DIR` or the macOS keychain.
  const { NODE_OPTIONS = '', NODE_USE_SYSTEM_CA } = process.env;
  if (/--use-(openssl|system)-ca/.test(NODE_OPTIONS) || NODE_USE_SYSTEM_CA === '1')
    return undefined;

  const systemCas = readSystemCas();
  if (systemCas === undefined) return undefined;
  const extraCas = readFirstReadableFile([process.env['NODE_EXTRA_CA_CERTS']]);
  return [...rootCertificates, systemCas, extraCas ?? ''].filter((pem) => pem !== '');
}

function readFirstReadableFile(files: readonly (string | undefined)[]): string | undefined {
  for (const file of files) {
    try {
      if (file) return readFileSync(file, 'utf8');
    } catch {
      // Each system has only some of these files.
    }
  }
  return undefined;
}
