import { readBoundedLines } from '../../util/bounded-reply.ts';
import { extractHostAndPort } from '../../util/net/errors.ts';
import { mentionProxy } from '../../util/net/proxy-errors.ts';
import { withFullStop } from '../../util/wording.ts';
import { toRbacResourceName } from './api-paths.ts';
import type { KubernetesClient } from './client.ts';
import { explainKubeRequestError, KubeApiError } from './errors.ts';
import { WatchBackoff } from './watch-backoff.ts';

/** An update from a watch: a full list (`all`), a changed or deleted object, or a `lost` connection. */
export type CollectionEvent<T> =
  | { readonly kind: 'all'; readonly objects: readonly T[] }
  | { readonly kind: 'changed' | 'gone'; readonly object: T }
  | { readonly kind: 'lost'; readonly error: KubeApiError };

interface Versioned {
  readonly metadata?: { readonly resourceVersion?: string | undefined };
}

interface WatchEvent<T> {
  readonly type: string;
  readonly object: T;
}

/** The object of an `ERROR` event is a Kubernetes `Status`. */
interface WatchErrorEvent {
  readonly type: 'ERROR';
  readonly object: {
    readonly code?: number;
    readonly message?: string;
    readonly details?: { readonly retryAfterSeconds?: number };
  };
}

interface WatchTarget {
  readonly client: KubernetesClient;
  readonly path: string;
  readonly signal: AbortSignal;
  readonly backoff: WatchBackoff;
}

/** The API server ends each watch after this time. Starting the next one verifies the connection. */
const WATCH_TIMEOUT_SECONDS = 240;

/** If a watch outlasts its timeout by this much, its connection is considered dead. */
const WATCH_GRACE_PERIOD_MS = 15_000;

/** The API server's status for a resource version that is too old to watch from. */
const HTTP_GONE = 410;

/**
 * Lists a collection and then watches it, until the signal aborts. It lists again after a failed
 * request, or when the resource version has expired. Brief throttling is not reported as a failure.
 *
 * @param resolvePath returns the collection's API path, which may change over time
 */
export async function* watchObjects<T extends Versioned, Parsed>(
  client: KubernetesClient,
  resolvePath: () => Promise<string>,
  parse: (object: T) => Parsed,
  signal: AbortSignal,
): AsyncGenerator<CollectionEvent<Parsed>, void> {
  const backoff = new WatchBackoff(client.clock, signal);
  let hasListed = false;

  while (!signal.aborted) {
    try {
      const path = await resolvePath();
      const { items: objects, resourceVersion } = await client.listCollection(path, parse);
      hasListed = true;
      yield { kind: 'all', objects };
      const target = { client, path, signal, backoff };
      const events = watchUntilApiPathChanges(target, resourceVersion, parse, resolvePath);
      yield* stopWhenResourceVersionExpires(events, backoff);
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof KubeApiError)) throw error;
      // Report throttling of the first list immediately, because the caller has no objects yet.
      if (hasListed && (await backoff.waitIfThrottled(error))) continue;
      yield { kind: 'lost', error };
      await backoff.wait();
    }
  }
}

/** Ends a watch without an error if its resource version has expired, which is routine. */
async function* stopWhenResourceVersionExpires<T>(
  events: AsyncGenerator<T, void>,
  backoff: WatchBackoff,
): AsyncGenerator<T, void> {
  try {
    yield* events;
  } catch (error) {
    if (!(error instanceof KubeApiError) || error.status !== HTTP_GONE) throw error;
    await backoff.wait();
  }
}

/** Ends a watch without an error after HTTP 429, so that the next watch resumes without a full list, which would add load. */
async function* stopWhenThrottled<T>(
  events: AsyncGenerator<T, void>,
  backoff: WatchBackoff,
): AsyncGenerator<T, void> {
  try {
    yield* events;
  } catch (error) {
    if (!(error instanceof KubeApiError && (await backoff.waitIfThrottled(error)))) throw error;
  }
}

/**
 * Runs consecutive watches, each from the last resource version, until the collection moves to
 * another API. The path is checked between watches, because the old collection would simply stop
 * sending events.
 *
 * @throws KubeApiError if a watch fails, the resource version has expired, or watches keep ending
 *   before they deliver anything
 */
async function* watchUntilApiPathChanges<T extends Versioned, Parsed>(
  target: WatchTarget,
  initialVersion: string,
  parse: (object: T) => Parsed,
  resolvePath: () => Promise<string>,
): AsyncGenerator<CollectionEvent<Parsed>, void> {
  const { path, signal, backoff } = target;
  let resourceVersion = initialVersion;
  do {
    const events = stopWhenThrottled(watchOnce<T>(target, resourceVersion), backoff);
    for await (const { type, object } of events) {
      resourceVersion = object.metadata?.resourceVersion ?? resourceVersion;
      if (type === 'BOOKMARK') continue;
      yield { kind: type === 'DELETED' ? 'gone' : 'changed', object: parse(object) };
    }
    if (backoff.hasTooManyEmptyWatches) throw watchesCloseImmediatelyError(target);
    await backoff.waitIfWatchWasShort();
  } while (!signal.aborted && (await resolvePath()) === path);
}

function watchesCloseImmediatelyError({ client, path }: WatchTarget): KubeApiError {
  const { server, proxy } = client.kubeconfig;
  const message = `Failed to watch ${toRbacResourceName(path)}. The API server at ${extractHostAndPort(server)} accepts each watch, but the connection closes immediately.`;
  return new KubeApiError(mentionProxy(message, proxy?.url), null, {
    fix: 'Check that any proxy or load balancer in between allows long-running responses.',
  });
}

/**
 * Yields the events of one watch request until it ends, for example because a proxy closes it.
 *
 * @throws KubeApiError if the watch fails or the resource version has expired
 */
async function* watchOnce<T>(
  { client, path, signal, backoff }: WatchTarget,
  resourceVersion: string,
): AsyncGenerator<WatchEvent<T>, void> {
  const query = new URLSearchParams({
    watch: 'true',
    resourceVersion,
    allowWatchBookmarks: 'true',
    timeoutSeconds: String(WATCH_TIMEOUT_SECONDS),
  });
  const { clock } = client;
  const timeoutController = new AbortController();
  let establishedAt: number | null = null;
  let hasEvents = false;
  let cancelTimer = () => {};
  const abortAfter = (delayMs: number) => {
    cancelTimer();
    cancelTimer = clock.startTimer(delayMs, () => timeoutController.abort(new Error('timeout')));
  };

  try {
    const body = await client.requests.send({
      method: 'GET',
      path: `${path}?${query}`,
      signal() {
        abortAfter(client.timeout);
        return AbortSignal.any([signal, timeoutController.signal]);
      },
    });
    establishedAt = clock.monotonicMs();
    abortAfter(WATCH_TIMEOUT_SECONDS * 1000 + WATCH_GRACE_PERIOD_MS);

    for await (const line of readBoundedLines(readUntilDisconnected(body))) {
      const event = JSON.parse(line) as WatchEvent<T> | WatchErrorEvent;
      if (event.type === 'ERROR') {
        const { code, message = 'no reason given', details } = (event as WatchErrorEvent).object;
        const resource = toRbacResourceName(path);
        throw new KubeApiError(
          `The API server ended the watch of ${resource}: ${withFullStop(message)}`,
          code ?? null,
          { retryAfterSeconds: details?.retryAfterSeconds },
        );
      }
      hasEvents = true;
      yield event as WatchEvent<T>;
    }
  } catch (error) {
    if (signal.aborted) return;
    const operation = `watch ${toRbacResourceName(path)}`;
    throw explainKubeRequestError(client.kubeconfig, operation, error);
  } finally {
    cancelTimer();
    if (establishedAt !== null) backoff.recordWatch(clock.monotonicMs() - establishedAt, hasEvents);
  }
}

/** Yields the chunks of a response, and treats a broken connection as the end of the response. */
async function* readUntilDisconnected(body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  try {
    yield* body;
  } catch {
    // Proxies close idle connections. If the API server is down, the next request fails and is reported.
  }
}
