import { createSecureContext } from 'node:tls';
import { SocksClient } from 'socks';
import { Agent, buildConnector, type Dispatcher, ProxyAgent } from 'undici';

/**
 * Creates the connection pool for an API server.
 *
 * @param proxy an `http:`, `https:` or `socks5:` URL, or null to connect directly
 * @throws if a certificate or key is invalid
 */
export function createKubeDispatcher(tlsOptions: object, proxy: string | null): Dispatcher {
  // Without a shared context, each connection would parse the certificates and the key again.
  const secureContext = createSecureContext(tlsOptions);
  const connect = { ...tlsOptions, secureContext, keepAliveInitialDelay: 30_000 };
  if (proxy === null) return new Agent({ connect });

  const url = new URL(proxy);
  if (url.protocol.startsWith('socks'))
    return new Agent({ connect: createSocksConnector(url, connect) });
  const proxyTls = url.protocol === 'https:' ? { proxyTls: { rejectUnauthorized: true } } : {};
  return new ProxyAgent({ uri: proxy, requestTls: connect, ...proxyTls });
}

/**
 * Connects through a SOCKS5 proxy, which also resolves the server's name, as it does for kubectl.
 * undici's built-in SOCKS client is not used because it prints a warning.
 */
function createSocksConnector(proxy: URL, tlsOptions: object): buildConnector.connector {
  const connectTls = buildConnector(tlsOptions);
  const [userId, password] = [proxy.username, proxy.password].map(decodeURIComponent);
  const credentials = userId ? { userId, password: password ?? '' } : {};
  const host = proxy.hostname.replace(/^\[|\]$/g, '');

  return (options, callback) => {
    const isHttps = options.protocol === 'https:';
    const port = Number(options.port || (isHttps ? 443 : 80));
    SocksClient.createConnection({
      proxy: { host, port: Number(proxy.port || 1080), type: 5, ...credentials },
      command: 'connect',
      destination: { host: options.hostname, port },
    }).then(
      ({ socket }) =>
        isHttps ? connectTls({ ...options, httpSocket: socket }, callback) : callback(null, socket),
      (error: Error) => callback(error, null),
    );
  };
}
