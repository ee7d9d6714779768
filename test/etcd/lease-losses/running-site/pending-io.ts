/** Tells when `watch` has finished reacting, even if it logs and writes nothing. All its servers run in the test's process. */
import { createHook } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { EventEmitter, once } from 'node:events';
import { setImmediate as nextEventLoopTurn } from 'node:timers/promises';
import { afterAll, beforeAll } from 'vitest';

/** Data on a loopback socket, such as a Node event, takes a few turns of the event loop to reach its reader. */
const QUIET_TURN_COUNT = 6;

interface HttpRequest {
  readonly path: string;
}

const pendingRequests = new Set<HttpRequest>();
const requestEvents = new EventEmitter();

const REQUEST_LISTENERS: Record<string, (request: HttpRequest) => unknown> = {
  create: (request) => pendingRequests.add(request),
  // The response to a Kubernetes watch does not end.
  headers: (request) => request.path.includes('watch=') && pendingRequests.delete(request),
  trailers: (request) => pendingRequests.delete(request),
  error: (request) => pendingRequests.delete(request),
};

/** `getActiveResourcesInfo` does not list the jobs of `readFile` and `writeFile`. */
const pendingFileJobs = new Set<number>();
const fileJobHook = createHook({
  trackPromises: false,
  init(id, type) {
    if (type === 'FSREQCALLBACK') pendingFileJobs.add(id);
  },
  after: (id) => void pendingFileJobs.delete(id),
});

/** Lets `waitUntilIdle` see the HTTP requests and file jobs of the current test file. */
export function useRequestTracking(): void {
  beforeAll(() => void fileJobHook.enable());
  afterAll(() => {
    fileJobHook.disable();
    pendingFileJobs.clear();
  });

  for (const [event, onRequest] of Object.entries(REQUEST_LISTENERS)) {
    const listener = (message: unknown) => {
      onRequest((message as { request: HttpRequest }).request);
      requestEvents.emit('change');
    };
    beforeAll(() => subscribe(`undici:request:${event}`, listener));
    afterAll(() => void unsubscribe(`undici:request:${event}`, listener));
  }
}

const hasPendingFileAccess = () =>
  pendingFileJobs.size > 0 ||
  process.getActiveResourcesInfo().some((resource) => /FSReq|CloseReq/.test(resource));

export async function waitUntilIdle(): Promise<void> {
  let quietTurns = 0;
  while (quietTurns < QUIET_TURN_COUNT) {
    while (pendingRequests.size > 0) await once(requestEvents, 'change');
    await nextEventLoopTurn();
    quietTurns = pendingRequests.size > 0 || hasPendingFileAccess() ? 0 : quietTurns + 1;
  }
}
