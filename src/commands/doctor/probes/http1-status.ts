// Sends a GET request over HTTP/1.1, and reads the status of the response. Even Node's lenient parser rejects headers that curl and
// browsers accept, such as a repeated `Content-Length`. A probe needs no header, so only the status line is parsed.

import { on } from 'node:events';
import type { Socket } from 'node:net';
import { PROGRAM, VERSION } from '../../../util/project.ts';

/** This is curl's limit. It covers the interim responses too. */
export const MAX_HEADER_BYTES = 300 * 1024;

export const PROBE_HEADERS = { 'User-Agent': `${PROGRAM}/${VERSION}`, Accept: '*/*' };

/** The `code` of the error for a response that is not HTTP. */
export const NOT_HTTP = 'NOT_HTTP';

const PROTOCOL_PREFIX = 'HTTP/';
const STATUS_LINE = /^HTTP\/(?:1\.[01]|2|2\.0) +([1-9]\d\d)(?!\d)/i;
const SWITCHING_PROTOCOLS = 101;

/**
 * Returns the status of the final response as soon as its headers have arrived.
 *
 * @throws an error with a `code` if the connection ends first, the response is not HTTP, or the time is up
 */
export async function requestHttp1Status(
  socket: Socket,
  { host, pathname, search }: URL,
  signal: AbortSignal,
): Promise<number> {
  const headers = Object.entries({ Host: host, ...PROBE_HEADERS, Connection: 'close' });
  const headerLines = headers.map(([name, value]) => `${name}: ${value}\r\n`).join('');
  socket.write(`GET ${pathname}${search} HTTP/1.1\r\n${headerLines}\r\n`);

  let status: number | null = null;
  for await (const line of readHeaderLines(socket, signal)) {
    if (status === null) status = parseStatusLine(line);
    else if (line === '' || line === '\r') {
      if (isFinal(status)) return status;
      status = null;
    }
  }

  // curl also accepts a response that ends before the empty line.
  if (status !== null && isFinal(status)) return status;
  throw createCodedError('ECONNRESET');
}

/** Yields the lines of a response without their line feeds, until the server closes the connection. */
async function* readHeaderLines(socket: Socket, signal: AbortSignal): AsyncGenerator<string> {
  const options = { signal, close: ['end', 'close'] };
  let text = '';
  let lineStart = 0;
  for await (const [chunk] of on(socket, 'data', options)) {
    text += (chunk as Buffer).toString('latin1', 0, MAX_HEADER_BYTES - text.length);
    // Another protocol may never send a line feed.
    if (!PROTOCOL_PREFIX.startsWith(text.slice(0, PROTOCOL_PREFIX.length).toUpperCase()))
      throw createCodedError(NOT_HTTP);

    yield* text.slice(lineStart).split('\n').slice(0, -1);
    lineStart = text.lastIndexOf('\n') + 1;
    if (text.length === MAX_HEADER_BYTES) throw createCodedError(NOT_HTTP);
  }
}

export function createCodedError(code: string): Error {
  return Object.assign(new Error(code), { code });
}

function parseStatusLine(line: string): number {
  const [, status] = STATUS_LINE.exec(line) ?? [];
  if (status === undefined) throw createCodedError(NOT_HTTP);
  return Number(status);
}

function isFinal(status: number): boolean {
  return status >= 200 || status === SWITCHING_PROTOCOLS;
}
