export const TRUST_AND_STORE_QUESTION =
  'Trust this certificate, and add its fingerprint to the site file?';

/** Shows the fingerprint of a BIG-IP's untrusted certificate, and explains how to verify it. */
export function describeUntrustedCertificate(url: string, fingerprint: string): string {
  return `The certificate of ${url} is not signed by a CA that this host trusts. Its fingerprint is ${fingerprint}. Compare it with the output of this command on the BIG-IP:\n  openssl x509 -noout -fingerprint -sha256 -in /config/httpd/conf/ssl.crt/server.crt`;
}
