import type { BigipDocument } from '../../generated/documents.ts';
import { formatUrlHost } from '../../util/net/address.ts';
import { maskPasswordInAddress } from '../../util/redact.ts';
import { type FileFinding, fileError } from '../model/finding.ts';
import { DEFAULT_DEVICE_NAMES, type DeviceNames } from './site.ts';

/**
 * Parses the `management` section of a BIG-IP entry. In the result, `management` is null if the URL
 * is missing or invalid.
 *
 * @param path the JSON pointer of the section
 */
export function readManagementSection(section: unknown, path: string) {
  const findings: FileFinding[] = [];
  const reject = (key: string, message: string, fix: string) =>
    findings.push(fileError('wrong-value', `${path}/${key}`, message, fix));
  if (typeof section !== 'object' || section === null) {
    return { management: null, names: {}, findings };
  }
  const raw = section as NonNullable<BigipDocument['management']>;

  const url = typeof raw.url === 'string' ? parseManagementUrl(raw.url) : null;
  if (typeof raw.url === 'string' && url === null) {
    const { message, fix } = explainInvalidUrl(raw.url);
    reject('url', message, fix);
  }

  const fingerprint =
    typeof raw.fingerprint === 'string' ? parseFingerprint(raw.fingerprint) : null;
  if (typeof raw.fingerprint === 'string' && fingerprint === null) {
    const fix =
      'Use the 32 hexadecimal octets that `openssl x509 -noout -fingerprint -sha256` prints.';
    reject('fingerprint', 'management.fingerprint is not a SHA-256 certificate fingerprint.', fix);
  }
  if (fingerprint !== null && raw.ca !== undefined) {
    reject(
      'ca',
      'management.ca and management.fingerprint cannot both be set.',
      'Remove either ca or fingerprint.',
    );
  }

  const management = url === null ? null : { url, ca: raw.ca ?? null, fingerprint };
  return { management, names: readDeviceNames(section), findings };
}

/** Explains why a management URL is rejected. A URL with credentials is not quoted, because that would reveal the password. */
function explainInvalidUrl(url: string): { message: string; fix: string } {
  if (url.includes('@')) {
    return {
      message: 'A BIG-IP management URL must not contain credentials.',
      fix: 'Remove the user name and password from the URL. Set BIGIP_USERNAME and BIGIP_PASSWORD instead.',
    };
  }
  return {
    message: `${JSON.stringify(maskPasswordInAddress(url))} is not a valid BIG-IP management URL.`,
    fix: 'Use a URL such as https://10.1.1.245, without a path.',
  };
}

/**
 * Reads the partition, tunnel, profile and route domain from a `management` section. Values of the
 * wrong type are skipped.
 */
function readDeviceNames(section: object): Partial<DeviceNames> {
  const expectedTypes = new Map(
    Object.entries(DEFAULT_DEVICE_NAMES).map(([key, value]) => [key, typeof value]),
  );
  return Object.fromEntries(
    Object.entries(section).filter(([key, value]) => expectedTypes.get(key) === typeof value),
  );
}

/**
 * Normalizes a BIG-IP's management address to `https://HOST[:PORT]`. Accepts a bare host, an HTTPS
 * URL, or the URL of a page in the BIG-IP's web UI. Returns null for anything else.
 */
export function parseManagementUrl(text: string): string | null {
  const trimmed = text.trim();
  const absolute = trimmed.includes('://') ? trimmed : `https://${formatUrlHost(trimmed)}`;
  if (!/^https:\/\/[^/]/i.test(absolute) || !URL.canParse(absolute)) return null;

  const url = new URL(absolute);
  const isOriginOnly = url.pathname === '/' && url.search === '' && url.hash === '';
  const isWebUiPage = /^\/(tmui|xui)(\/|$)/.test(url.pathname);
  const hasCredentials = url.username !== '' || url.password !== '';
  return (isOriginOnly || isWebUiPage) && !hasCredentials ? url.origin : null;
}

/** Removes the user name and password from a URL, so that it can be printed. */
export function stripUrlCredentials(url: string): string {
  return url.replace(/\/\/.*@/s, '//');
}

/**
 * Parses a SHA-256 certificate fingerprint as openssl, browsers or Windows display it.
 *
 * @returns upper-case hex with colons, or null if the text is not a fingerprint
 */
export function parseFingerprint(text: string): string | null {
  // Fingerprints copied on Windows start with an invisible left-to-right character (U+200E).
  const [, digits = ''] =
    /^[\s\u200e]*(?:sha-?256(?: fingerprint)?\s*[=:])?(.*)$/is.exec(text) ?? [];
  const hex = digits.replace(/[\s:-]/g, '').toUpperCase();
  return /^[\dA-F]{64}$/.test(hex) ? hex.replace(/..(?!$)/g, '$&:') : null;
}
