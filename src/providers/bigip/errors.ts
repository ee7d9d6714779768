import { CliError, type CliErrorOptions, EXIT } from '../../core/model/errors.ts';
import { REPLY_LIMIT_FIX, ReplyLimitError } from '../../util/bounded-reply.ts';
import {
  describeConnectionFailure,
  identifyConnectionFailure,
  type NetworkFailureKind,
  REFUSED_FAILURE,
} from '../../util/net/errors.ts';

export type DeviceErrorKind =
  | NetworkFailureKind
  /** The credentials were rejected. Repeated attempts lock the user out, so `LoginHistory` decides when to retry. */
  | 'refused-login'
  | 'refused-token'
  | 'token-limit'
  /** The user's role does not permit the request. */
  | 'role'
  | 'starting'
  | 'not-a-bigip'
  | 'conflict'
  | 'refused'
  /** A collection kept changing while it was read page by page, so objects may be missing from the result. */
  | 'incomplete-list'
  /** The BIG-IP returns fewer objects of a collection than it counts in `totalItems`. */
  | 'truncated-list'
  /** A write got no reply, so it is unknown whether the BIG-IP applied it. */
  | 'lost';

export class DeviceError extends CliError {
  readonly kind: DeviceErrorKind;

  constructor(kind: DeviceErrorKind, message: string, options: CliErrorOptions = {}) {
    super(message, options);
    this.kind = kind;
  }
}

const USE_FINGERPRINT_FIX =
  'If you connect through an SSH tunnel or another address, set management.fingerprint instead of management.ca. With --bigip, use fingerprint= instead of ca=.';

/** Returns a sentence about the other usual management port if the URL has port 443, and nothing otherwise. */
export function suggestOtherPort(url: string): string[] {
  if (new URL(url).port !== '') return [];
  return ['A BIG-IP with one network interface, as in a public cloud, listens on port 8443.'];
}

/** Converts a low-level connection error into a `DeviceError` that states the cause and a fix. */
export function explainDeviceConnectionError(url: string, error: unknown): DeviceError {
  if (error instanceof DeviceError) return error;
  if (error instanceof ReplyLimitError) {
    const message = `The response from the BIG-IP at ${new URL(url).host} ${error.message}.`;
    return new DeviceError('not-a-bigip', message, { fix: REPLY_LIMIT_FIX, cause: error });
  }

  const failure = identifyConnectionFailure(error);
  const server = {
    name: 'the BIG-IP',
    url,
    addressSetting: 'the URL (management.url or --bigip)',
    untrustedServerFix:
      "Set management.ca to the BIG-IP's CA certificate, or management.fingerprint to the fingerprint of its certificate. With --bigip, add ca= or fingerprint=.",
    clientCertificateFix: 'Configure the BIG-IP to accept clients without a certificate.',
  };
  const { message, fix } = describeConnectionFailure(server, failure);
  const fixes = [fix];
  if (failure.kind === 'tls-name') fixes.push(USE_FINGERPRINT_FIX);
  if (failure === REFUSED_FAILURE) fixes.push(...suggestOtherPort(url));
  return new DeviceError(failure.kind, message, { fix: fixes.join(' '), cause: error });
}

/** Returns whether an error means that the BIG-IP denied the request to this user, or withheld a part of the result. */
export function isDeviceRejection(error: unknown): error is DeviceError {
  return error instanceof DeviceError && ['role', 'refused', 'truncated-list'].includes(error.kind);
}

/** Returns null for a rejected request, as in `promise.catch(ignoreDeviceRejection)`. Any other error is rethrown. */
export function ignoreDeviceRejection(error: unknown): null {
  if (isDeviceRejection(error)) return null;
  throw error;
}

/** Returns null for any failed request that the caller can do without. An interrupt and any other error are rethrown. */
export function ignoreDeviceError(error: unknown): null {
  if (error instanceof DeviceError && error.exit !== EXIT.interrupted) return null;
  throw error;
}

export function isDeniedToRole(error: unknown): boolean {
  return error instanceof DeviceError && error.kind === 'role';
}

/** Returns whether iControl REST rejected a request because a value in it looks like an HTML tag. */
export function isTagLikeTextRefused(error: unknown): boolean {
  return error instanceof DeviceError && /HTML Tag-like Content/i.test(error.message);
}

/** Returns whether a BIG-IP rejected a self IP because its VLAN or tunnel has only just joined a route domain. The same request succeeds a moment later. */
export function isVlanNotReady(error: unknown): boolean {
  return (
    error instanceof DeviceError && /01070712:.*(netlink|device index|ioctl)/i.test(error.message)
  );
}
