import { createConnection, type Socket } from 'node:net';
import type { Cluster } from '@kubernetes/client-node';
import { SocksClient } from 'socks';
import type { buildConnector, Dispatcher } from 'undici';
import { findEnvironmentProxy } from '../../util/net/proxy-env.ts';
import {
  InvalidProxyError,
  ProxyConnectionError,
  type ProxyError,
  ProxyRefusalError,
  type ProxySetting,
} from '../../util/net/proxy-errors.ts';
import { parseProxyUrl } from '../../util/net/proxy-url.ts';
import { buildTlsOptions, type TlsOptions } from '../tls/client-options.ts';
import {
  createHttp1Agent,
  createHttp1Connector,
  createProxyAgent,
} from '../tls/http-connection.ts';

type ConnectOptions = TlsOptions & { readonly timeout: number };

/** Returns the proxy for an API server, or null for a direct connection. `NO_PROXY` has no effect on a kubeconfig's `proxy-url`. */
export function chooseProxy(
  { server, proxyUrl }: Cluster,
  env: NodeJS.ProcessEnv,
): ProxySetting | null {
  if (proxyUrl)
    return { url: proxyUrl, source: "the kubeconfig's proxy-url", bypass: 'remove proxy-url' };

  const url = findEnvironmentProxy(server, env);
  if (url === null) return null;
  const { protocol, hostname } = new URL(server);
  return {
    url,
    source: protocol === 'https:' ? 'HTTPS_PROXY or https_proxy' : 'HTTP_PROXY or http_proxy',
    bypass: `add ${hostname} to NO_PROXY`,
  };
}

/**
 * Creates the connection pool for an API server.
 *
 * @param proxy an `http:`, `https:` or `socks5:` URL, or null to connect directly
 * @throws InvalidProxyError if the proxy has any other URL
 */
export function createKubeDispatcher(options: ConnectOptions, proxy: string | null): Dispatcher {
  const connect = { ...options, keepAliveInitialDelay: 30_000 };
  if (proxy === null) return createHttp1Agent({ connect: createConnector(connect) });

  const url = parseProxyUrl(proxy);
  if (url === null || !/^(https?:|socks)/.test(url.protocol)) throw new InvalidProxyError();
  if (url.protocol.startsWith('socks'))
    return createHttp1Agent({ connect: createSocksConnector(url, connect) });
  return createProxyAgent(proxy, connect, url.protocol === 'https:' ? buildTlsOptions({}) : {});
}

/**
 * Creates a connector that sends no server name if `servername` is empty, as kubectl does. undici would send `host`
 * instead, and Bun would send `hostname`, so TLS starts on an open socket, with only its IP address.
 */
function createConnector(tlsOptions: TlsOptions): buildConnector.connector {
  const connect = createHttp1Connector(tlsOptions);
  if (tlsOptions.servername !== '') return connect;

  return (options, callback) => {
    if (options.protocol !== 'https:') return connect(options, callback);
    const startTls = (httpSocket: Socket) => {
      const hostname = httpSocket.remoteAddress ?? options.hostname;
      connect({ protocol: 'https:', hostname, port: options.port, httpSocket }, callback);
    };
    if (options.httpSocket) return startTls(options.httpSocket);
    return connect(
      { ...options, protocol: 'http:', port: options.port || '443' },
      (...[error, socket]) => (error === null ? startTls(socket) : callback(error, null)),
    );
  };
}

/**
 * Connects through a SOCKS5 proxy, which also resolves the server's name, as it does for kubectl.
 * undici's built-in SOCKS client is not used because it prints a warning.
 */
function createSocksConnector(proxy: URL, tlsOptions: ConnectOptions): buildConnector.connector {
  const connectTls = createConnector(tlsOptions);
  const [userId, password] = [proxy.username, proxy.password].map(decodeURIComponent);
  const credentials = userId ? { userId, password: password ?? '' } : {};
  const address = {
    host: proxy.hostname.replace(/^\[|\]$/g, ''),
    port: Number(proxy.port || 1080),
  };

  return (options, callback) => {
    const isHttps = options.protocol === 'https:';
    const port = Number(options.port || (isHttps ? 443 : 80));
    const proxySocket = createConnection(address);
    SocksClient.createConnection({
      proxy: { ...address, type: 5, ...credentials },
      existing_socket: proxySocket,
      timeout: tlsOptions.timeout,
      command: 'connect',
      destination: { host: options.hostname, port },
    }).then(
      ({ socket }) =>
        isHttps ? connectTls({ ...options, httpSocket: socket }, callback) : callback(null, socket),
      (error: Error) => callback(convertSocksError(error), null),
    );
  };
}

/** Converts an error of the SOCKS library. Only its message is kept, because its other properties contain the proxy's password. */
function convertSocksError({ message }: Error): ProxyError {
  if (/Authentication failed|no accepted authentication/i.test(message))
    return new ProxyRefusalError('a login failure', true);

  const [, response] = /rejected connection - (\w+)/.exec(message) ?? [];
  return response === undefined
    ? new ProxyConnectionError(new Error(message))
    : new ProxyRefusalError(`the SOCKS error ${response}`, false);
}
