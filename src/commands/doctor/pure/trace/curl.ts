// Builds the commands with which the user can send the requests that a trace only follows.

import { parseDestination } from '../../../../core/traffic/requests/destination.ts';
import { quoteShellWord } from '../../../../util/shell-quote.ts';
import type { TracedRequest } from './requests.ts';
import { DEFAULT_PORTS, formatWebTarget } from './web-target.ts';

const MAX_COMMANDS = 3;

/** Covers only HTTP requests that reach a virtual server. */
export function listCurlCommands(requests: readonly TracedRequest[]): string[] {
  const commands = requests.flatMap((request) => formatCurlCommand(request) ?? []);
  return [...new Set(commands)].slice(0, MAX_COMMANDS);
}

function formatCurlCommand(request: TracedRequest): string | null {
  const destination = parseDestination(request.listener?.destination ?? '');
  const port = Number(destination?.port);
  const scheme = request.scheme ?? (request.result === null ? guessScheme(port) : null);
  if (destination === null || !port || scheme === null) return null;

  const address = destination.ip.includes(':') ? `[${destination.ip}]` : destination.ip;
  const host = request.host?.replace(/^\*/, 'www') ?? address;
  const path = (request.path ?? '').replace(/^\/?/, '/');
  const resolution = host === address ? [] : ['--resolve', `${host}:${port}:${address}`];
  return ['curl', ...resolution, formatWebTarget({ scheme, host, port, path })]
    .map(quoteShellWord)
    .join(' ');
}

function guessScheme(port: number): TracedRequest['scheme'] {
  if (port === DEFAULT_PORTS.https) return 'https';
  return port === DEFAULT_PORTS.http ? 'http' : null;
}
