import { parseJsonObject } from '../../util/json-object.ts';
import { escapeUnprintable } from '../../util/printable.ts';
import { withFullStop } from '../../util/wording.ts';
import { DeviceError } from './errors.ts';

export interface RawReply {
  readonly status: number;
  readonly text: string;
}

/** A JSON object in an iControl REST request or reply. */
export type RestObject = Readonly<Record<string, unknown>>;

export type RequestOutcome =
  | { readonly kind: 'ok'; readonly body: RestObject }
  | { readonly kind: 'absent' }
  | TemporaryFailure
  | { readonly kind: 'failed'; readonly error: DeviceError };

/** A failure after which the request can be retried. */
export interface TemporaryFailure {
  readonly kind: 'wait';
  readonly error: DeviceError;
  /** True if the BIG-IP may have applied the request despite the failure. */
  readonly mayBeApplied: boolean;
  /** True if the BIG-IP does not know the URL, because it is still starting or its release is too old. */
  readonly isUnknownPath: boolean;
  /** The background task, such as `AS3`, that the BIG-IP must finish before it accepts requests. Null if it names none. */
  readonly task: string | null;
}

/** The details of a request that are needed to explain its reply. */
interface RequestContext {
  readonly host: string;
  /** The method and path, such as `GET /mgmt/tm/net/self`. */
  readonly operation: string;
  /** These values are redacted from error messages. */
  readonly secrets: readonly string[];
  /** True if the request was authenticated with a token instead of the password. */
  readonly hasToken: boolean;
  /** Where the user name and password are configured, as a noun phrase for error messages. */
  readonly credentialsSource?: string | undefined;
}

/** A BIG-IP's error message is truncated to this length. */
const MAX_QUOTED_LENGTH = 300;

/** Matches a BIG-IP's own timeout, in JSON or HTML. The BIG-IP still continues to process the request. */
const SERVER_TIMEOUT = /AsyncContext timeout|TimeoutException|remoteSender:/;

const READ_ROLE_FIX =
  'Use an account with the Auditor role on all partitions to read, or with the Resource Administrator role to make changes. On BIG-IP 13.0 or earlier, every request requires the Administrator role.';
const WRITE_ROLE_FIX =
  "Use an account with the Resource Administrator role. Reading a tunnel's MAC address requires the Administrator role. On BIG-IP 13.0 or earlier, every request requires the Administrator role.";
const HTTPD_ALLOW_FIX =
  "The BIG-IP's web server accepts only the client addresses in `sys httpd allow`. Check them with `tmsh list sys httpd allow`, and add the address from which flannel-bigip connects.";
const TOKEN_LIMIT_FIX = [
  'Wait 20 minutes for the tokens to expire, or delete all tokens, including those of other programs:',
  '  curl -u USER -X DELETE https://HOST/mgmt/shared/authz/tokens',
  'On BIG-IP 17.1.2, some tokens never expire (F5 bug ID1787517). To delete those, run this command in the shell of the BIG-IP:',
  '  find /run/pamcache -type f -mmin +120 -delete && bigstart restart restjavad',
].join('\n');

/**
 * Classifies an iControl REST reply as a success, a temporary failure or a permanent failure. It
 * prefers the HTTP status and F5's error codes, because the wording differs between releases.
 */
export function classifyReply(reply: RawReply, request: RequestContext): RequestOutcome {
  const { operation, secrets } = request;
  const { status } = reply;
  const bigipAtHost = `The BIG-IP at ${request.host}`;
  const body = parseJsonObject(reply.text);
  const deviceMessage = sanitizeMessage(getErrorMessage(body), secrets);

  if (status >= 200 && status < 300) {
    if (body !== null) return { kind: 'ok', body };
    if (reply.text.trim() === '') return { kind: 'ok', body: {} };
    return notIControlRestFailure(bigipAtHost, `The response to ${operation} is not JSON.`);
  }
  if (status >= 300 && status < 400)
    return notIControlRestFailure(bigipAtHost, `The request ${operation} was redirected.`);

  const knownOutcome = classifyByMessage(bigipAtHost, operation, deviceMessage);
  if (knownOutcome !== null) return knownOutcome;
  if (SERVER_TIMEOUT.test(reply.text) || status === 504)
    return timeoutFailure(bigipAtHost, operation);

  switch (status) {
    case 401:
      return classifyUnauthorized(bigipAtHost, deviceMessage, request);
    case 404:
      return body === null
        ? notIControlRestFailure(bigipAtHost, `The request ${operation} returned HTTP 404.`)
        : { kind: 'absent' };
    case 409:
      return permanentFailure(
        'conflict',
        `${bigipAtHost} rejected ${operation}, because the object already exists.${quoteResponse(deviceMessage)}`,
        'Run the command again.',
      );
    case 502:
      // The BIG-IP's Apache front end has already forwarded the request, so a write may have been applied.
      return temporaryFailure(
        `${bigipAtHost} got no response from its own REST service (HTTP 502).`,
        {
          mayBeApplied: true,
        },
      );
    case 503:
      return temporaryFailure(`${bigipAtHost} is starting or busy (HTTP 503).`);
    default:
      return classifyOtherError(bigipAtHost, operation, reply, deviceMessage);
  }
}

/**
 * Classifies a BIG-IP error by its message, for errors whose HTTP status varies. Returns null if
 * the message is not recognized.
 */
function classifyByMessage(
  bigipAtHost: string,
  operation: string,
  deviceMessage: string,
): RequestOutcome | null {
  if (/no user authentication header or token/.test(deviceMessage)) {
    // This message also starts with "Authorization failed", but a BIG-IP sends it sporadically under load.
    return temporaryFailure(
      `${bigipAtHost} did not recognize the request's authentication header.`,
    );
  }
  const isPlainDenial = /^Authorization failed|Authorization failed: user=/.test(deviceMessage);
  if (isPlainDenial || deviceMessage.startsWith('01070822:')) {
    const detail = isPlainDenial ? '' : quoteResponse(deviceMessage);
    const message = `${bigipAtHost} does not allow ${operation} for this user's role.${detail}`;
    const fix = operation.startsWith('GET ') ? READ_ROLE_FIX : WRITE_ROLE_FIX;
    return permanentFailure('role', message, fix);
  }
  if (/maximum active login tokens/.test(deviceMessage)) {
    const message = `${bigipAtHost} has reached its limit of 100 active login tokens for this user.`;
    return permanentFailure('token-limit', message, TOKEN_LIMIT_FIX);
  }
  if (/not registered/.test(deviceMessage)) {
    return temporaryFailure(`${bigipAtHost} is still starting its REST service.`, {
      isUnknownPath: true,
    });
  }
  if (/active asynchronous task/.test(deviceMessage)) {
    return temporaryFailure(`${bigipAtHost} is busy with an AS3 task.`, { task: 'AS3' });
  }
  // Some BIG-IP 11.6 releases reject the token login. Treat the login URL as absent, so that the client falls back to
  // basic authentication, which these releases need for writes anyway.
  return /loginProviderName is invalid/.test(deviceMessage) ? { kind: 'absent' } : null;
}

function classifyUnauthorized(
  bigipAtHost: string,
  deviceMessage: string,
  { operation, hasToken, credentialsSource = 'the user name and password' }: RequestContext,
): RequestOutcome {
  // `deviceMessage` is empty if the reply is an HTML page from the BIG-IP's Apache front end.
  const detail = quoteResponse(deviceMessage);
  if (hasToken) {
    const message = `${bigipAtHost} accepted the login, but rejected the token for ${operation}.${detail}`;
    return permanentFailure('refused-token', message, 'Run the command again.');
  }
  if (deviceMessage.startsWith('Authentication failed: Password expired')) {
    const message = `${bigipAtHost} rejected the login, because the password has expired.`;
    const fix = "Change the password in the BIG-IP's web interface, and then use the new one.";
    return permanentFailure('refused-login', message, fix);
  }
  // Do not quote the BIG-IP's usual response, which adds nothing to the message below.
  const extraDetail = deviceMessage === 'Authentication failed' ? '' : detail;
  const message = `${bigipAtHost} rejected the user name or password.${extraDetail}`;
  return permanentFailure('refused-login', message, `Check ${credentialsSource}.`);
}

function classifyOtherError(
  bigipAtHost: string,
  operation: string,
  { status, text }: RawReply,
  deviceMessage: string,
): RequestOutcome {
  if (status === 500 && /mcpd/.test(deviceMessage)) {
    return temporaryFailure(
      `${bigipAtHost} lost the connection to its configuration daemon (mcpd).`,
      {
        mayBeApplied: true,
      },
    );
  }
  const detail = quoteResponse(deviceMessage);
  const message = `${bigipAtHost} rejected ${operation} (HTTP ${status}).${detail}`;
  // Apache sends an HTML 403 page before it checks the password. That cannot lock the user out, so `watch` may keep trying.
  const isForbiddenPage = status === 403 && parseJsonObject(text) === null;
  const fix = isForbiddenPage ? HTTPD_ALLOW_FIX : suggestFixForDeviceMessage(deviceMessage);
  return permanentFailure('refused', message, fix);
}

function suggestFixForDeviceMessage(deviceMessage: string): string {
  if (/^01070734:/.test(deviceMessage)) {
    return "Check the BIG-IP's response. Make sure that management.routeDomain in the site file is the tunnel's route domain.";
  }
  return "Check the BIG-IP's response for the cause.";
}

function permanentFailure(kind: DeviceError['kind'], message: string, fix: string): RequestOutcome {
  return { kind: 'failed', error: new DeviceError(kind, message, { fix }) };
}

function temporaryFailure(
  message: string,
  { mayBeApplied = false, isUnknownPath = false, task = null }: Partial<TemporaryFailure> = {},
): TemporaryFailure {
  const error = new DeviceError('starting', message, {
    fix: 'Try again later, or increase --timeout.',
  });
  return { kind: 'wait', mayBeApplied, isUnknownPath, task, error };
}

function timeoutFailure(bigipAtHost: string, operation: string): TemporaryFailure {
  const message = `${bigipAtHost} timed out while processing ${operation}.`;
  const error = new DeviceError('timeout', message, {
    fix: 'Run the command again when the BIG-IP is less busy.',
  });
  return { kind: 'wait', mayBeApplied: true, isUnknownPath: false, task: null, error };
}

function notIControlRestFailure(bigipAtHost: string, symptom: string): RequestOutcome {
  const message = `${bigipAtHost} does not respond like an iControl REST endpoint. ${symptom}`;
  return permanentFailure('not-a-bigip', message, 'Check the URL (management.url or --bigip).');
}

/** Formats a BIG-IP's error message as a sentence to append to another. Empty if there is no message. */
function quoteResponse(deviceMessage: string): string {
  return deviceMessage === '' ? '' : ` Response: ${withFullStop(deviceMessage)}`;
}

function getErrorMessage(body: RestObject | null): string {
  const message = body?.['message'];
  return typeof message === 'string' ? message : '';
}

/** Redacts secrets from a BIG-IP's message, and shortens it to one printable line. */
function sanitizeMessage(message: string, secrets: readonly string[]): string {
  let redacted = message;
  for (const secret of secrets.filter(Boolean)) redacted = redacted.replaceAll(secret, '***');

  const line = escapeUnprintable(redacted.replace(/\s+/g, ' ').trim().replace(/\.$/, ''));
  return line.length > MAX_QUOTED_LENGTH ? `${line.slice(0, MAX_QUOTED_LENGTH)}...` : line;
}
