import { escapeUnprintable } from '../printable.ts';
import { truncatedList } from '../wording.ts';

/** The error of Node.js and Bun for a trusted certificate that was issued for other names. */
export interface NameMismatchError extends Error {
  /** The name that was verified. It differs from the URL's host if a kubeconfig sets `tls-server-name`. */
  readonly host: string;
  readonly cert: {
    /** For example `DNS:etcd-1, IP Address:10.0.0.1`. A comma inside a name is escaped. */
    readonly subjectaltname?: string;
    readonly subject?: { readonly CN?: string | readonly string[] };
  };
}

/** The certificate of an API server with several control plane nodes usually has fewer names than this. */
const MAX_LISTED_NAMES = 20;
const MAX_NAME_LENGTH = 100;

export function isNameMismatch(error: unknown): error is NameMismatchError {
  const isMismatch =
    error instanceof Error && 'code' in error && error.code === 'ERR_TLS_CERT_ALTNAME_INVALID';
  return isMismatch && 'cert' in error;
}

/**
 * Lists the names in a certificate, as a sentence without its full stop. Each name keeps its type, because an IP address
 * that is entered as a DNS name or as the common name never matches.
 */
export function describeCertificateNames({ cert }: NameMismatchError): string {
  const alternativeNames = (cert.subjectaltname ?? '')
    .split(', ')
    .map((name) => name.replace(/^IP Address:/, 'IP:'))
    .filter((name) => /^(DNS|IP):/.test(name));
  if (alternativeNames.length > 0) return `The certificate lists ${formatNames(alternativeNames)}`;

  const commonNames = [cert.subject?.CN ?? []].flat().map((name) => JSON.stringify(name));
  return commonNames.length > 0
    ? `The certificate has only the common name ${formatNames(commonNames)}, and no DNS name or IP address as a subject alternative name`
    : 'The certificate lists no DNS name or IP address';
}

function formatNames(names: readonly string[]): string {
  const shorten = (name: string) =>
    name.length > MAX_NAME_LENGTH ? `${name.slice(0, MAX_NAME_LENGTH)}...` : name;
  return escapeUnprintable(truncatedList(names.map(shorten), MAX_LISTED_NAMES));
}
