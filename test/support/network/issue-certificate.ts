// Issues X.509 certificates without an external program. Node.js generates the keys and signatures,
// and @peculiar/asn1-x509 encodes the certificates. Both are synchronous, unlike Web Crypto.
import {
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import path from 'node:path';
import { AsnConvert, OctetString } from '@peculiar/asn1-schema';
import * as x509 from '@peculiar/asn1-x509';

/** The paths of a certificate and its private key, both in PEM format. */
export interface KeyPair {
  readonly cert: string;
  readonly key: string;
}

export interface CertificateOptions {
  /** For example `/O=system:nodes/CN=system:node:a`. By default, the file name is the common name. */
  readonly subject?: string;
  /** Without an issuer, the certificate is self-signed. */
  readonly issuer?: KeyPair;
  /** The IP addresses and DNS names of a server. */
  readonly hosts?: readonly string[];
  readonly isCa?: boolean;
  readonly isClient?: boolean;
  readonly isExpired?: boolean;
  /** The default is an EC key. A certificate with an RSA key needs an issuer with an EC key. */
  readonly rsaKeyBits?: number;
  /** A combination of `KeyUsageFlags`. By default, the certificate does not limit its key's usage. */
  readonly keyUsage?: number;
}

const DAY_MS = 24 * 60 * 60 * 1000;
const ECDSA_WITH_SHA256 = new x509.AlgorithmIdentifier({ algorithm: '1.2.840.10045.4.3.2' });
const ATTRIBUTE_OIDS: Readonly<Record<string, string>> = { CN: '2.5.4.3', O: '2.5.4.10' };

export function locateKeyPair(folder: string, name: string): KeyPair {
  return { cert: path.join(folder, `${name}.pem`), key: path.join(folder, `${name}-key.pem`) };
}

/** Writes a new certificate and its key into a folder. */
export function issueCertificate(
  folder: string,
  name: string,
  options: CertificateOptions,
): KeyPair {
  const { issuer, subject = `/CN=${name}`, isExpired } = options;
  const { publicKey, privateKey } = options.rsaKeyBits
    ? generateKeyPairSync('rsa', { modulusLength: options.rsaKeyBits })
    : generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const publicKeyDer = publicKey.export({ type: 'spki', format: 'der' });

  const contents = new x509.TBSCertificate({
    version: x509.Version.v3,
    // The first byte keeps the serial number positive, as Go requires.
    serialNumber: Uint8Array.of(1, ...randomBytes(15)).buffer,
    signature: ECDSA_WITH_SHA256,
    issuer: issuer ? readSubject(issuer.cert) : parseSubject(subject),
    subject: parseSubject(subject),
    validity: new x509.Validity({
      notBefore: addDaysToNow(-2),
      notAfter: addDaysToNow(isExpired ? -1 : 2),
    }),
    subjectPublicKeyInfo: AsnConvert.parse(publicKeyDer, x509.SubjectPublicKeyInfo),
    extensions: buildExtensions(options),
  });

  const pair = locateKeyPair(folder, name);
  const signingKey = issuer ? readFileSync(issuer.key) : privateKey;
  writeFileSync(pair.cert, signCertificate(contents, signingKey));
  writeFileSync(pair.key, privateKey.export({ type: 'pkcs8', format: 'pem' }), { mode: 0o600 });
  return pair;
}

const addDaysToNow = (days: number) => new Date(Date.now() + days * DAY_MS);

function readSubject(certificateFile: string): x509.Name {
  const { raw } = new X509Certificate(readFileSync(certificateFile));
  return AsnConvert.parse(raw, x509.Certificate).tbsCertificate.subject;
}

function parseSubject(subject: string): x509.Name {
  const attributes = [...subject.matchAll(/\/(\w+)=([^/]+)/g)].map(([, key = '', text = '']) => {
    const type = ATTRIBUTE_OIDS[key];
    if (type === undefined) throw new Error(`Unknown attribute ${key} in ${subject}`);
    const value = new x509.AttributeValue({ utf8String: text });
    return new x509.RelativeDistinguishedName([new x509.AttributeTypeAndValue({ type, value })]);
  });
  return new x509.Name(attributes);
}

function buildExtensions(options: CertificateOptions): x509.Extensions {
  const { hosts, isCa = false, isClient, keyUsage } = options;
  const extensions = new x509.Extensions();
  const addExtension = (extnID: string, value: object) => {
    const extnValue = new OctetString(AsnConvert.serialize(value));
    extensions.push(new x509.Extension({ extnID, extnValue }));
  };

  addExtension(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA: isCa }));
  if (keyUsage) addExtension(x509.id_ce_keyUsage, new x509.KeyUsage(keyUsage));
  if (isClient) {
    addExtension(x509.id_ce_extKeyUsage, new x509.ExtendedKeyUsage([x509.id_kp_clientAuth]));
  }
  if (hosts) {
    const names = hosts.map(
      (host) => new x509.GeneralName(isIP(host) ? { iPAddress: host } : { dNSName: host }),
    );
    addExtension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(names));
  }
  return extensions;
}

/** Returns the signed certificate in PEM format. */
function signCertificate(contents: x509.TBSCertificate, key: KeyObject | Buffer): string {
  const signature = sign('sha256', Buffer.from(AsnConvert.serialize(contents)), key);
  const certificate = new x509.Certificate({
    tbsCertificate: contents,
    signatureAlgorithm: ECDSA_WITH_SHA256,
    signatureValue: Uint8Array.from(signature).buffer,
  });
  return new X509Certificate(Buffer.from(AsnConvert.serialize(certificate))).toString();
}
