/** The HTTP server of `watch --listen`. */
import http from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { CliError, EXIT } from '../../../core/model/errors.ts';
import { escapeUnprintable } from '../../../util/printable.ts';
import { renderMetrics, type WatchMetrics } from './metrics.ts';

interface Readiness {
  readonly isReady: boolean;
  readonly isPaused?: boolean;
  readonly notes: readonly string[];
}

type HttpResponse = readonly [status: number, body: string, contentType?: string];

/** A socket that listens on all addresses reports an IPv4 address in its IPv4-mapped form. */
const LOOPBACK_ADDRESS = /^(127\.|::ffff:127\.|::1$)/;

const PAGE_FORBIDDEN =
  'The status page is served only on loopback. To see it, use kubectl port-forward, or start watch with a host in --listen, such as 0.0.0.0:PORT.\n';

const NOT_READY_WITHOUT_CAUSE = 'watch is not ready. Read its log for the cause.\n';

/**
 * Serves the status page at `/`, and `/healthz`, `/readyz` and `/metrics`, until the signal is aborted.
 *
 * @param address `HOST:PORT`, or `:PORT` to listen on every address of this host and serve the status page and the details of
 *   `/readyz` only on loopback
 * @param renderPage returns the HTML of the status page; `autoReload` is false for `/?paused`
 * @returns the address and port on which the server listens, such as `[::]:9100`
 * @throws CliError with exit status 64 if the address is invalid, or 1 if it cannot be bound
 */
export async function serveStatusEndpoints(
  address: string,
  { registry, ready, isPaused }: WatchMetrics,
  getReadiness: () => Readiness,
  renderPage: (autoReload: boolean) => string,
  signal: AbortSignal,
): Promise<string> {
  const { host, port } = parseListenAddress(address);

  // The details include addresses, such as a BIG-IP's management address.
  const maySeeDetails = (socket: Socket) => host !== undefined || isLoopbackConnection(socket);
  const servePage = (socket: Socket, autoReload: boolean): HttpResponse => {
    if (!maySeeDetails(socket)) return [403, PAGE_FORBIDDEN];
    return [200, renderPage(autoReload), 'text/html; charset=utf-8'];
  };
  const serveReadiness = (socket: Socket, acceptsPause: boolean): HttpResponse => {
    const [status, details] = formatReadiness(getReadiness(), acceptsPause);
    if (maySeeDetails(socket)) return [status, details];
    return [status, status === 200 ? 'ok\n' : NOT_READY_WITHOUT_CAUSE];
  };
  const route = async (url: string, socket: Socket): Promise<HttpResponse> => {
    const [path, query] = url.split('?');
    if (path === '/') return servePage(socket, query !== 'paused');
    if (path === '/metrics') {
      // Readiness is evaluated for each request, so that the gauge cannot differ from `/readyz`.
      const readiness = getReadiness();
      ready.set(readiness.isReady ? 1 : 0);
      isPaused.set(readiness.isPaused ? 1 : 0);
      return [200, await renderMetrics(registry), registry.contentType];
    }
    if (path === '/healthz') return [200, 'ok\n'];
    if (path === '/readyz') return serveReadiness(socket, query === 'paused=ok');
    return [404, 'not found\n'];
  };
  const server = http.createServer(async ({ url = '', socket }, response) => {
    // A bug in rendering a response must not stop the service.
    const [status, body, contentType = 'text/plain; charset=utf-8'] = await route(
      url,
      socket,
    ).catch(formatInternalError);
    response.writeHead(status, { 'content-type': contentType }).end(body);
  });

  await new Promise<void>((resolve, reject) => {
    server.on('error', (cause: NodeJS.ErrnoException) => {
      reject(describeListenError(address, cause));
    });
    server.listen(port, host, resolve);
  });

  // The server must not prevent the process from exiting.
  server.unref();
  signal.addEventListener('abort', () => {
    server.close();
    server.closeAllConnections();
  });
  return formatBoundAddress(server.address() as AddressInfo);
}

/** Checks both ends, because a sidecar proxy can forward another pod's request from a loopback address to the pod's IP. */
function isLoopbackConnection({ localAddress = '', remoteAddress = '' }: Socket): boolean {
  return LOOPBACK_ADDRESS.test(localAddress) && LOOPBACK_ADDRESS.test(remoteAddress);
}

function formatBoundAddress({ address, port }: AddressInfo): string {
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
}

function describeListenError(address: string, cause: NodeJS.ErrnoException): CliError {
  const problem = `Cannot listen on ${address} (${cause.code}).`;
  const message =
    cause.code === 'EADDRINUSE'
      ? `${problem} Another process, such as node_exporter or a second watch, uses the port.`
      : problem;
  const fix =
    'Pass a free port on an address of this host to --listen, in the form HOST:PORT. ' +
    'For the packaged systemd unit, set FLANNEL_BIGIP_LISTEN in /etc/default/flannel-bigip (on RHEL, /etc/sysconfig/flannel-bigip).';
  return new CliError(message, { fix, cause });
}

/**
 * @param acceptsPause makes a paused `watch` count as ready, whatever its other problems are. Users pause it during an incident, and a GitOps
 *   controller may revert a release whose pod is not ready, which would end the pause.
 */
function formatReadiness(
  { isReady, isPaused, notes }: Readiness,
  acceptsPause: boolean,
): HttpResponse {
  const isOk = isReady || (isPaused && acceptsPause);
  const lines = [...(isOk ? ['ok'] : []), ...notes.map(escapeUnprintable)];
  return [isOk ? 200 : 503, `${lines.join('\n')}\n`];
}

function formatInternalError(error: unknown): HttpResponse {
  return [500, `${escapeUnprintable(`Internal error: ${error}`)}\n`];
}

/** Parses `HOST:PORT`. An empty host becomes undefined, which makes Node.js listen on all IPv4 and IPv6 addresses. */
function parseListenAddress(address: string): { host: string | undefined; port: number } {
  const [, bracketedHost, plainHost, port] =
    /^(?:\[([^\]]+)\]|([^:]*)):(\d{1,5})$/.exec(address) ?? [];
  if (port === undefined || Number(port) > 65_535) {
    throw new CliError(`--listen ${address} is not a valid address.`, {
      exit: EXIT.usage,
      fix: 'Use the form HOST:PORT, for example 127.0.0.1:9100.',
    });
  }
  return { host: bracketedHost ?? (plainHost || undefined), port: Number(port) };
}
