// `doctor trace --probe` accepts the responses that curl accepts.
import { execFile, spawnSync } from 'node:child_process';
import http2 from 'node:http2';
import net from 'node:net';
import tls from 'node:tls';
import { promisify } from 'node:util';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createServerKeys, respondWith, useProbedShop } from './probed-shop.ts';

const createShop = useProbedShop();
const HAS_CURL = spawnSync('curl', ['--version']).status === 0;
const OTHER_PROTOCOL = 'a protocol other than HTTP';

/** Returns the HTTP status that curl gets, or undefined if curl fails. */
async function requestWithCurl(url: string): Promise<number | undefined> {
  const args = ['-q', '--noproxy', '*', '-so', '/dev/null', '-w', '%{http_code}', url];
  return promisify(execFile)('curl', args).then(
    ({ stdout }) => Number(stdout),
    () => undefined,
  );
}

const replyWith = (text: string) =>
  net.createServer((socket) => socket.once('data', () => socket.end(text)));

describe('a response over HTTP/1', () => {
  const OK = 'HTTP/1.1 200 OK\r\n';

  it.each([
    ['a repeated Content-Length', `${OK}Content-Length: 2\r\nContent-Length: 2\r\n\r\nok`, 200],
    ['bare line feeds', 'HTTP/1.1 200 OK\nContent-Length: 2\n\nok', 200],
    ["a space before a header's colon", `${OK}Server : old\r\n\r\n`, 200],
    ['HTTP/1.0 and no reason', 'HTTP/1.0 204\r\n\r\n', 204],
    ['no empty line', `${OK}Server: old\r\n`, 200],
    ['interim responses', `HTTP/1.1 100 Go\r\n\r\nHTTP/1.1 103 Hint\nLink: </a>\n\n${OK}\r\n`, 200],
    ['an error after an interim response', 'HTTP/1.1 103 Hint\r\n\r\nHTTP/1.1 503 No\r\n\r\n', 503],
    ['only an interim response', 'HTTP/1.1 100 Continue\r\n\r\n', 'reset'],
    ['no bytes', '', 'reset'],
    ['no status line', '<html>ok</html>', 'not-http'],
    ['a status that is no number', 'HTTP/1.1 OK\r\n\r\n', 'not-http'],
    ['an unknown version', 'HTTP/4 200\r\n\r\n', 'not-http'],
    ['an empty line before the status line', `\r\n${OK}\r\n`, 'not-http'],
    ['a header above the limit', `${OK}Link: ${'x'.repeat(400_000)}\r\n\r\n`, 'not-http'],
  ])('is read as curl reads it: %s', async (_, text, expected) => {
    const { probe, url } = await createShop(replyWith(text));
    const httpStatus = typeof expected === 'number' ? expected : undefined;
    const attempt = httpStatus ? { outcome: 'answered', httpStatus } : { outcome: expected };

    expect(await probe(url)).toMatchObject({
      code: httpStatus && httpStatus < 500 ? 0 : 2,
      probes: [{ attempts: Array(4).fill(attempt) }],
    });
    if (HAS_CURL) expect(await requestWithCurl(url)).toBe(httpStatus);
  });

  // curl 7.88 accepts these lines. They are not compared with the installed curl, whose release may be stricter.
  it.each(['HTTP/2 200', 'HTTP/2.0 200 OK', 'http/1.1 200 OK'])(
    'may have the status line %s',
    async (statusLine) => {
      const { probe, url } = await createShop(replyWith(`${statusLine}\r\n\r\n`));
      expect(await probe(url)).toMatchObject({ code: 0, probes: [{ status: 'pass' }] });
    },
  );

  it('may have a status line that arrives in pieces', async () => {
    const server = net.createServer({ noDelay: true }, async (socket) => {
      for (const character of `${OK}\r\n`)
        await new Promise((resolve) => socket.write(character, () => setImmediate(resolve)));
    });
    const { probe, url } = await createShop(server);
    expect(await probe(url)).toMatchObject({ code: 0, probes: [{ status: 'pass' }] });
  });

  it('cannot have more interim responses than fit into the limit on headers', async () => {
    const { probe, url } = await createShop(
      replyWith(`${'HTTP/1.1 103 Hint\r\n\r\n'.repeat(20_000)}${OK}\r\n`),
    );
    expect(await probe(url)).toMatchObject({ code: 2 });
  });

  it('proves neither that a pod sent it, nor that every member works', async () => {
    const { probe, url } = await createShop(respondWith(200));
    expect((await probe(url)).notes).toEqual(
      expect.arrayContaining([
        expect.stringContaining('blocking page with status 200'),
        expect.stringContaining('need not have reached every member'),
      ]),
    );
  });
});

describe('a server with TLS', () => {
  const probeOverTls = async (server: net.Server | number, ...flags: string[]) => {
    const { probe, destination, sockets } = await createShop(server);
    return { ...(await probe(`https://${destination}/`, ...flags)), sockets };
  };

  it('answers over HTTP/2 if it is a gRPC server', async () => {
    const { cert, key } = createServerKeys();
    const credentials = ServerCredentials.createSsl(null, [{ cert_chain: cert, private_key: key }]);
    const server = new Server();
    onTestFinished(() => server.forceShutdown());
    const port = await promisify(server.bindAsync.bind(server))('127.0.0.1:0', credentials);

    const message = expect.stringMatching(/^4 of 4 answered over HTTP\/2: HTTP 415.*healthy gRPC/);
    expect(await probeOverTls(port)).toMatchObject({ code: 0, probes: [{ message }] });
  });

  it('answers over HTTP/2 if it rejects HTTP/1.1 without an alert, as a gRPC server in Go does', async () => {
    const keys = createServerKeys();
    const withoutAlpn = tls.createServer(keys, (socket) => socket.end());
    const withHttp2 = http2.createSecureServer(keys, (_, response) =>
      response.writeHead(415).end(),
    );
    const server = net.createServer((socket) =>
      socket.once('data', (clientHello) => {
        socket.pause().unshift(clientHello);
        (clientHello.includes('http/1.1') ? withoutAlpn : withHttp2).emit('connection', socket);
      }),
    );

    const message = expect.stringMatching(/^4 of 4 answered over HTTP\/2: HTTP 415/);
    expect(await probeOverTls(server)).toMatchObject({ code: 0, probes: [{ message }] });
  });

  it('is not said to speak another protocol if it has selected HTTP/2', async () => {
    const server = http2.createSecureServer(createServerKeys());
    server.on('stream', (stream) => stream.session?.destroy());
    const { code, message } = await probeOverTls(server);
    expect([code, message]).toEqual([2, expect.not.stringContaining(OTHER_PROTOCOL)]);
  });

  it.each([
    ['2.0', false, 8],
    ['1.1', true, 4],
  ])('gets HTTP/%s if its support for HTTP/1.1 is %s', async (version, allowHTTP1, connections) => {
    const versions: string[] = [];
    const server = http2.createSecureServer({ ...createServerKeys(), allowHTTP1 });
    server.on('request', ({ httpVersion }, response) => {
      versions.push(httpVersion);
      response.end();
    });

    expect(await probeOverTls(server)).toMatchObject({ code: 0, sockets: { length: connections } });
    expect(versions).toEqual(Array(4).fill(version));
  });

  it.each([
    ['without an error', http2.constants.NGHTTP2_NO_ERROR],
    ['with an error', http2.constants.NGHTTP2_INTERNAL_ERROR],
  ])('fails if it closes the HTTP/2 stream %s', async (_, code) => {
    const server = http2.createSecureServer(createServerKeys());
    server.on('stream', (stream) => stream.on('error', () => undefined).close(code));
    expect(await probeOverTls(server)).toMatchObject({
      code: 2,
      probes: [{ attempts: Array(4).fill({ outcome: 'reset' }) }],
    });
  });

  it('fails in the handshake if it rejects both versions of HTTP', async () => {
    const server = tls.createServer({ ...createServerKeys(), ALPNProtocols: ['mqtt'] });
    expect(await probeOverTls(server)).toMatchObject({
      code: 2,
      probes: [{ attempts: Array(4).fill({ outcome: 'tls-failed' }) }],
    });
  });

  it('may speak another protocol if it closes every connection after the handshake', async () => {
    const server = tls.createServer(createServerKeys(), (socket) => {
      socket.once('data', () => socket.end());
    });
    expect(await probeOverTls(server)).toMatchObject({
      code: 2,
      message: expect.stringContaining(`broken, or it speaks ${OTHER_PROTOCOL}`),
      probes: [{ message: expect.stringContaining(OTHER_PROTOCOL) }],
    });
  });

  it('speaks HTTP if it answers some requests', async () => {
    let count = 0;
    const server = tls.createServer(createServerKeys(), (socket) => {
      socket.once('data', () => socket.end(count++ % 2 ? 'HTTP/1.1 200 OK\r\n\r\n' : ''));
    });
    const { code, message, probes } = await probeOverTls(server);
    expect(code).toBe(2);
    expect(`${message} ${probes[0].message}`).not.toContain(OTHER_PROTOCOL);
  });
});

it.each([
  ['/items[1]', true],
  ['/items', false],
])('prints a curl command for %s, with --globoff: %s', async (path, hasFlag) => {
  const { trace, destination } = await createShop(respondWith(200));
  const { curl } = JSON.parse((await trace(`http://${destination}${path}`, '-o', 'json')).stdout);
  expect(curl[0].includes('--globoff')).toBe(hasFlag);
});
