// Records the write requests that reach the BIG-IP simulator and the fake API server. Neither of them keeps request bodies, so the
// requests are observed through the diagnostics channel of Node.js's HTTP server.
import { subscribe, unsubscribe } from 'node:diagnostics_channel';

const CHANNEL = 'http.server.request.start';

/** Logins, logouts, pings and the bash commands that read a MAC or a saved file are not GET requests, but change no configuration. */
const NON_WRITING_PATH = /^\/mgmt\/(?:shared\/auth[nz]\/|tm\/util\/)/;

export const isWriteRequest = (method, path) => method !== 'GET' && !NON_WRITING_PATH.test(path);

/** Calls `onWrite` with the text of each write to the server at `url`, once it has been handled. Returns a function that ends the recording. */
export function recordHttpWrites(serverName, url, onWrite) {
  const port = Number(new URL(url).port);
  const observeRequest = ({ request, response, socket }) => {
    if (socket.localPort !== port || !isWriteRequest(request.method, request.url)) return;

    const chunks = [];
    request.on('data', (chunk) => chunks.push(chunk));
    response.once('close', () => {
      const body = Buffer.concat(chunks).toString();
      const status = response.headersSent ? response.statusCode : 'no response';
      const summary = `${serverName} ${request.method} ${request.url} (${status})`;
      onWrite(`${summary}\n${body ? `  ${body}\n` : ''}`);
    });
  };
  subscribe(CHANNEL, observeRequest);
  return () => unsubscribe(CHANNEL, observeRequest);
}
