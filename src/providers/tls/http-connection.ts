// undici ignores a request's abort signal while it connects, and closing its agent does not end the attempt either. These wrappers keep a
// server or proxy that drops packets from delaying a command.

import type { Socket } from 'node:net';
import { buildConnector, type Dispatcher, Pool, ProxyAgent, request } from 'undici';
import { trackSocket } from '../../io/files/client-sockets.ts';

type RequestOptions = Parameters<typeof request>[1] & { readonly signal: AbortSignal };

/** Sends a request that fails as soon as its signal aborts. undici does not send an aborted request if it connects later. */
export function sendRequest(
  url: string,
  options: RequestOptions,
): Promise<Dispatcher.ResponseData<unknown>> {
  const { signal } = options;
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const abort = () => reject(signal.reason);
    signal.addEventListener('abort', abort);
    request(url, options)
      .then(resolve, reject)
      .finally(() => signal.removeEventListener('abort', abort));
  });
}

/** Creates a connector whose sockets are closed when the command ends. */
export function createTrackedConnector(
  options: buildConnector.BuildOptions,
): buildConnector.connector {
  const connect = buildConnector(options);
  return (target, callback) => {
    // undici's connector returns the socket, although its type declares no return value.
    const socket: unknown = connect(target, callback);
    trackSocket(socket as Socket);
    return socket;
  };
}

/** Creates a connection pool that tunnels through an HTTP proxy. The timeout in `requestTls` also applies to connecting to the proxy. */
export function createProxyAgent(
  uri: string,
  requestTls: buildConnector.BuildOptions & { readonly timeout: number },
  proxyTls: buildConnector.BuildOptions = {},
): ProxyAgent {
  const connector = createTrackedConnector({ ...proxyTls, timeout: requestTls.timeout });
  // undici would send a proxy's IP address as the TLS server name, which Bun rejects. Without a name, it sends only a host name.
  const connect: buildConnector.connector = (target, callback) =>
    connector({ ...target, servername: '' }, callback);
  return new ProxyAgent({ uri, requestTls, clientFactory: (url) => new Pool(url, { connect }) });
}
