import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  getTestCertificates,
  type KeyPair,
  LOOPBACK_HOSTS,
  WRONG_HOSTS,
} from '../network/certificates.ts';
import { issueCertificate } from '../network/issue-certificate.ts';
import type { SimulatorSettings } from './types.ts';

/** The simulator's server certificate, and the values that a client needs to verify it. */
export interface ServerIdentity {
  readonly server: KeyPair;
  /** The CA to trust. For a self-signed certificate, this is the certificate itself. */
  readonly ca: string;
  readonly otherCa: string;
  /** The SHA-256 fingerprint, as pairs of upper-case hex digits. */
  readonly fingerprint: string;
}

export function createServerIdentity({
  certificate,
  selfSigned,
}: Pick<SimulatorSettings, 'certificate' | 'selfSigned'>): ServerIdentity {
  const certificates = getTestCertificates();
  const signedByCa = {
    server: certificates.server,
    misnamed: certificates.misnamedServer,
    expired: certificates.expiredServer,
  }[certificate];
  const server = selfSigned ? createSelfSigned(certificate) : signedByCa;
  const { fingerprint256 } = new X509Certificate(readFileSync(server.cert));
  const ca = selfSigned ? server.cert : certificates.ca;
  return { server, ca, otherCa: certificates.otherCa, fingerprint: fingerprint256 };
}

function createSelfSigned(certificate: SimulatorSettings['certificate']): KeyPair {
  const folder = mkdtempSync(path.join(tmpdir(), 'flannel-bigip-tls-'));
  return issueCertificate(folder, 'unit', {
    subject: '/CN=localhost.localdomain',
    hosts: certificate === 'misnamed' ? WRONG_HOSTS : LOOPBACK_HOSTS,
    isExpired: certificate === 'expired',
  });
}
