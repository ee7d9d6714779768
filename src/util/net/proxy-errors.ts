/** Tells the failure of a proxy from that of the server behind it, and translates it into a message and a fix. */

import {
  describeConnectionFailure,
  extractHostAndPort,
  identifyConnectionFailure,
  type NetworkFailureKind,
  type ServerDescription,
} from './errors.ts';
import { PROXY_URL_FIX, parseProxyUrl } from './proxy-url.ts';

/** The proxy of a connection, and how the user can change it. */
export interface ProxySetting {
  /** The URL may contain a password. */
  readonly url: string;
  /** Where the URL is set, as a noun phrase, e.g. `proxy-url in the kubeconfig`. */
  readonly source: string;
  /** Completes the sentence "To connect without the proxy, ...". */
  readonly bypass: string;
}

/** A proxy has not opened a tunnel, so nothing has reached the server behind it. */
export class ProxyError extends Error {}

/** The connection to the proxy itself has failed. */
export class ProxyConnectionError extends ProxyError {
  override readonly cause: Error;

  constructor(cause: Error) {
    super('Cannot connect to the proxy');
    this.cause = cause;
  }
}

export class ProxyRefusalError extends ProxyError {
  /** The proxy's response, such as `HTTP 403`. */
  readonly response: string;
  readonly needsLogin: boolean;

  constructor(response: string, needsLogin: boolean) {
    super(`The proxy responded with ${response}`);
    this.response = response;
    this.needsLogin = needsLogin;
  }
}

/** The error for a proxy's URL that cannot be used. It does not quote the URL, in which a password may be anywhere. */
export class InvalidProxyError extends ProxyError {
  constructor() {
    super("The proxy's URL is not valid");
  }
}

interface ProxyFailure {
  readonly kind: NetworkFailureKind;
  readonly message: string;
  readonly fix: string;
}

export function describeProxyFailure(
  error: ProxyError,
  server: Pick<ServerDescription, 'name' | 'url'>,
  { url, source, bypass }: ProxySetting,
): ProxyFailure {
  const serverHost = extractHostAndPort(server.url);
  const problem = `Cannot connect to ${server.name} at ${serverHost}`;
  const bypassFix = `To connect without the proxy, ${bypass}.`;

  if (error instanceof ProxyRefusalError) {
    const fix = error.needsLogin
      ? `Check the user name and password of the proxy in ${source}.`
      : `Make sure that the proxy may connect to ${serverHost}, and can reach it.`;
    const message = `${problem}: the proxy at ${new URL(url).host} responded with ${error.response}.`;
    return { kind: 'unreachable', message, fix: `${fix} ${bypassFix}` };
  }

  if (error instanceof ProxyConnectionError) {
    const failure = identifyConnectionFailure(error.cause);
    const { protocol, host } = new URL(url);
    const proxy = {
      name: 'the proxy',
      url: `${protocol}//${host}`,
      addressSetting: source,
      untrustedServerFix: "Add the proxy's CA to the system's CAs.",
      clientCertificateFix: 'Configure the proxy to accept clients without a certificate.',
    };
    const { message, fix } = describeConnectionFailure(proxy, failure);
    return { kind: failure.kind, message, fix: `${fix} ${bypassFix}` };
  }

  // The only other kind is `InvalidProxyError`.
  return {
    kind: 'unreachable',
    message: `${problem}: ${source} is not a valid URL for a proxy.`,
    fix: PROXY_URL_FIX,
  };
}

/** Adds a proxy, without its credentials, to the message of an error that the server behind it may have caused. */
export function mentionProxy(message: string, proxyUrl: string | undefined): string {
  const host = proxyUrl && parseProxyUrl(proxyUrl)?.host;
  return host ? `${message} The connection uses the proxy at ${host}.` : message;
}
