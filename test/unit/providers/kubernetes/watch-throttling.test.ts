import { describe, expect, it } from 'vitest';
import type { KubernetesClient } from '../../../../src/providers/kubernetes/client.ts';
import { KubeApiError } from '../../../../src/providers/kubernetes/errors.ts';
import { HttpStatusError } from '../../../../src/providers/kubernetes/transport.ts';
import { watchObjects } from '../../../../src/providers/kubernetes/watch-objects.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

/** Responds to a watch request. `now` is in seconds. */
type Responder = (now: number, clock: FakeClock) => Iterable<Buffer> | AsyncIterable<Buffer>;

const encodeEvent = (type: string, object: object) =>
  Buffer.from(`${JSON.stringify({ type, object })}\n`);

const THROTTLING_EVENT = encodeEvent('ERROR', { code: 429, details: { retryAfterSeconds: 2 } });

/** Sends one change, and ends after 100 seconds. */
async function* streamOneChange(clock: FakeClock): AsyncGenerator<Buffer> {
  yield encodeEvent('MODIFIED', { metadata: { resourceVersion: '2' } });
  await clock.sleep(100_000);
}

/** Watches for some seconds. Returns the events and watch requests, each with its time. */
async function watchFor(seconds: number, respond: Responder, onList = (_now: number) => {}) {
  const clock = new FakeClock();
  const getNow = () => clock.monotonicMs() / 1000;
  const requests: string[] = [];
  const client = {
    clock,
    kubeconfig: { server: 'https://127.0.0.1:6443' },
    timeout: 1_000,
    async listCollection() {
      onList(getNow());
      return { items: [], resourceVersion: '1' };
    },
    requests: {
      async send({ path }: { path: string }) {
        requests.push(`${getNow()}s from ${/resourceVersion=(\d+)/.exec(path)?.[1]}`);
        return respond(getNow(), clock);
      },
    },
  } as unknown as KubernetesClient;

  const events: string[] = [];
  const controller = new AbortController();
  const updates = watchObjects(client, async () => '/api/v1/nodes', String, controller.signal);
  void (async () => {
    for await (const { kind } of updates) events.push(`${getNow()}s ${kind}`);
  })();
  await clock.advance(seconds * 1000);
  controller.abort();
  return { events, requests };
}

describe.each([
  [
    'an HTTP status',
    (): Buffer[] => {
      throw new HttpStatusError(429, { 'retry-after': '2' }, '');
    },
  ],
  ['an ERROR event', (): Buffer[] => [THROTTLING_EVENT]],
])('429 as %s', (_, throttle) => {
  it('is retried silently after the requested time, without another list', async () => {
    const result = await watchFor(20, (now, clock) =>
      now < 8 ? throttle() : streamOneChange(clock),
    );
    expect(result).toEqual({
      events: ['0s all', '8s changed'],
      requests: ['0s from 1', '2s from 1', '4s from 1', '6s from 1', '8s from 1'],
    });
  });

  it('is an outage after a minute', async () => {
    const { events } = await watchFor(61, throttle);
    expect(events.slice(0, 2)).toEqual(['0s all', '60s lost']);
  });

  it('gets a new minute after the watch has recovered', async () => {
    const { events, requests } = await watchFor(210, (now, clock) =>
      now === 50 || now === 200 ? streamOneChange(clock) : throttle(),
    );
    expect(events).toEqual(['0s all', '50s changed', '200s changed']);
    expect(requests.at(-1)).toBe('200s from 2');
  });
});

it('reports an outage if every watch is throttled after a few seconds', async () => {
  const { events } = await watchFor(70, async function* (_, clock) {
    await clock.sleep(3_000);
    yield THROTTLING_EVENT;
  });
  expect(events[1]).toMatch(/^6\ds lost$/);
});

it('does not let a long Retry-After hide an outage', async () => {
  const { events } = await watchFor(61, () => {
    throw new HttpStatusError(429, { 'retry-after': '3600' }, '');
  });
  expect(events[1]).toBe('60s lost');
});

it('silently repeats a throttled list after the resource version has expired', async () => {
  const { events } = await watchFor(
    20,
    (now, clock) => (now === 0 ? [encodeEvent('ERROR', { code: 410 })] : streamOneChange(clock)),
    (now) => {
      if (now > 0 && now < 3) throw new KubeApiError('Overloaded.', 429);
    },
  );
  expect(events).toEqual(['0s all', '3.5s all', '3.5s changed']);
});
