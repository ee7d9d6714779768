import { createConnection, type Socket } from 'node:net';
import { SocksClient } from 'socks';
import type { buildConnector, Dispatcher } from 'undici';
import { buildTlsOptions, type TlsOptions } from '../tls/client-options.ts';
import {
  createHttp1Agent,
  createHttp1Connector,
  createProxyAgent,
} from '../tls/http-connection.ts';

type ConnectOptions = TlsOptions & { readonly timeout: number };

/**
 * Creates the connection pool for an API server.
 *
 * @param proxy an `http:`, `https:` or `socks5:` URL, or null to connect directly
 */
export function createKubeDispatcher(options: ConnectOptions, proxy: string | null): Dispatcher {
  const connect = { ...options, keepAliveInitialDelay: 30_000 };
  if (proxy === null) return createHttp1Agent({ connect: createConnector(connect) });

  const url = new URL(proxy);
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
      (error: Error) => callback(error, null),
    );
  };
}
