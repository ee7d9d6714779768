import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import net from 'node:net';
import tls from 'node:tls';
import type { KeyPair } from './certificates.ts';
import { listenOnFreePort } from './ports.ts';

/** A chunk of data received in one read. It corresponds to one write call of the sender. */
export interface ProxyChunk {
  readonly to: 'server' | 'client';
  /** The sequence number, starting at 1. It counts across connections, separately per direction. */
  readonly number: number;
  readonly data: Buffer;
}

/** Counts the chunks in each direction. Several proxies can share one counter. */
export interface ChunkCounter {
  server: number;
  client: number;
}

interface ProxyOptions {
  /**
   * Called before each chunk is forwarded. Its direction is paused until the callback finishes.
   *
   * Return undefined to forward the chunk, a number to forward that many bytes and then close the
   * connection, or a string to send to the sender instead of forwarding.
   */
  readonly pass?: (piece: ProxyChunk) => Promise<number | undefined> | number | string | undefined;
  readonly counter?: ChunkCounter;
  /** Makes the proxy terminate TLS, with this certificate and these settings. */
  readonly tls?: KeyPair &
    Pick<tls.TlsOptions, 'minVersion' | 'maxVersion' | 'ALPNProtocols' | 'requestCert' | 'ca'>;
}

/** A TCP proxy on loopback. */
export interface TcpProxy {
  /** `127.0.0.1:PORT` */
  readonly host: string;
  /** The proxy's address as a URL. */
  readonly endpoint: string;
  /** Closes all open connections and accepts new ones, which also undoes `block`. */
  cut(): void;
  /** Closes all open connections and drops new ones until `cut` is called. */
  block(): void;
  stop(): Promise<void>;
}

/**
 * Starts a TCP proxy on a free loopback port.
 *
 * @param upstream the server's URL, or a function that selects it for each client and returns null
 * to reject the client
 */
export async function startProxy(
  upstream: string | ((client: net.Socket) => Promise<string | null> | string),
  { pass, counter = { server: 0, client: 0 }, tls: clientTls }: ProxyOptions = {},
): Promise<TcpProxy> {
  const sockets = new Set<net.Socket>();
  let isBlocked = false;

  async function serve(client: net.Socket): Promise<void> {
    client.on('error', () => undefined);
    if (isBlocked) return void client.destroy();
    const url = typeof upstream === 'string' ? upstream : await upstream(client);
    if (url === null) return void client.end();
    const { port, hostname } = new URL(url);
    const server = net.connect(Number(port), hostname);
    sockets.add(server);
    server.on('error', () => client.destroy());
    void relay('server', client, server);
    void relay('client', server, client);
  }

  /** Forwards a chunk. Returns false if the connection must be closed afterwards. */
  async function forward(to: ProxyChunk['to'], data: Buffer, source: net.Socket, sink: net.Socket) {
    counter[to] += 1;
    const verdict = await pass?.({ to, number: counter[to], data });
    if (typeof verdict === 'string') source.write(verdict);
    else if (!sink.destroyed) sink.write(data.subarray(0, verdict));
    return verdict === undefined && !sink.destroyed;
  }

  async function relay(to: ProxyChunk['to'], source: net.Socket, sink: net.Socket): Promise<void> {
    try {
      for await (const data of source.iterator({ destroyOnReturn: false })) {
        if (!(await forward(to, data, source, sink))) break;
      }
    } catch {
      // The source disconnected. Everything that it sent has already been forwarded.
    }
    // Flush pending writes before closing.
    source.destroySoon();
    sink.end();
  }

  const accept = (client: net.Socket) => void serve(client).catch(() => client.destroy());
  const server = clientTls
    ? tls.createServer(tlsOptions(clientTls), accept)
    : net.createServer(accept);
  server.on('connection', (socket) => sockets.add(socket));
  server.on('tlsClientError', () => undefined);
  const host = `127.0.0.1:${await listenOnFreePort(server)}`;
  const cut = () => {
    isBlocked = false;
    for (const socket of sockets) socket.destroy();
    sockets.clear();
  };
  return {
    host,
    endpoint: `${clientTls ? 'https' : 'http'}://${host}`,
    cut,
    block() {
      cut();
      isBlocked = true;
    },
    stop() {
      cut();
      return new Promise((done) => server.close(() => done()));
    },
  };
}

const tlsOptions = ({ cert, key, ...settings }: NonNullable<ProxyOptions['tls']>) => ({
  ALPNProtocols: ['h2', 'http/1.1'],
  ...settings,
  cert: readFileSync(cert),
  key: readFileSync(key),
  // OpenSSL disables old TLS versions at higher security levels.
  ciphers: 'DEFAULT:@SECLEVEL=0',
});

/** Waits for the next chunk from a client and returns it. */
export async function readNextChunk(client: net.Socket): Promise<Buffer> {
  await once(client, 'readable');
  return client.read() ?? Buffer.alloc(0);
}

/**
 * Starts an HTTP CONNECT proxy that records the `HOST:PORT` of each tunnel.
 *
 * @param login the required `user:password`; other requests get status 407
 */
export async function startTunnelProxy(login?: string) {
  const tunnels: string[] = [];
  const expectedAuthorization = login ? `Basic ${Buffer.from(login).toString('base64')}` : '';
  const proxy = await startProxy(async (client) => {
    const request = (await readNextChunk(client)).toString('latin1');
    const [, target = ''] = /^CONNECT (\S+) /.exec(request) ?? [];
    const isAllowed = target !== '' && request.includes(expectedAuthorization);
    if (isAllowed) tunnels.push(target);
    const errorStatus =
      target === '' ? '405 Method Not Allowed' : '407 Proxy Authentication Required';
    client.write(`HTTP/1.1 ${isAllowed ? '200 Connection established' : errorStatus}\r\n\r\n`);
    return isAllowed ? `http://${target}` : null;
  });
  return { url: `http://${login ? `${login}@` : ''}${proxy.host}`, tunnels, stop: proxy.stop };
}
