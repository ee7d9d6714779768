// All requests through undici use HTTP/1.1. On etcd's port, HTTP/2 can lead to the gRPC server, and one stalled HTTP/2 connection would
// hold up every request to its server.

import { Agent, buildConnector, type Dispatcher, Pool, ProxyAgent } from 'undici';
import { ProxyConnectionError, ProxyRefusalError } from '../../util/net/proxy-errors.ts';

export function createHttp1Connector(
  options: buildConnector.BuildOptions,
): buildConnector.connector {
  return buildConnector({ ...options, allowH2: false });
}

/** Creates a connection pool. Its `connect` option must use a connector from `createHttp1Connector`. */
export function createHttp1Agent(options: Agent.Options): Agent {
  return new Agent({ ...options, allowH2: false });
}

/**
 * Creates a connection pool that tunnels through an HTTP proxy. The timeout in `requestTls` also applies to connecting to the proxy.
 * A request fails with a `ProxyError` if the proxy opens no tunnel.
 */
export function createProxyAgent(
  uri: string,
  requestTls: buildConnector.BuildOptions & { readonly timeout: number },
  proxyTls: buildConnector.BuildOptions = {},
): ProxyAgent {
  const connector = createHttp1Connector({ ...proxyTls, timeout: requestTls.timeout });
  // undici would send a proxy's IP address as the TLS server name, which Bun rejects. Without a name, it sends only a host name.
  const connect: buildConnector.connector = (target, callback) =>
    connector({ ...target, servername: '' }, callback);
  return new ProxyAgent({
    uri,
    allowH2: false,
    requestTls: { ...requestTls, allowH2: false },
    // undici would otherwise tunnel only to https:// servers.
    proxyTunnel: true,
    clientFactory: (url) => new TunnelPool(url, { connect, allowH2: false }),
  });
}

/** Requests tunnels from a proxy. undici alone would report a refusal as an aborted request, and other failures as the server's. */
class TunnelPool extends Pool {
  override async connect(
    options: Omit<Dispatcher.ConnectOptions, 'origin'>,
  ): Promise<Dispatcher.ConnectData> {
    const tunnel = await super.connect(options).catch((cause: Error) => {
      throw new ProxyConnectionError(cause);
    });
    const { statusCode, socket } = tunnel;
    if (statusCode === 200) return tunnel;

    socket.on('error', () => {}).destroy();
    throw new ProxyRefusalError(`HTTP ${statusCode}`, statusCode === 407);
  }
}
