import { expect, it } from 'vitest';
import type { KubernetesClient } from '../../../../src/providers/kubernetes/client.ts';
import { HttpStatusError } from '../../../../src/providers/kubernetes/transport.ts';
import { watchNodes } from '../../../../src/providers/kubernetes/watch-nodes.ts';
import { watchObjects } from '../../../../src/providers/kubernetes/watch-objects.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { FastForwardClock } from '../../../support/fast-forward-clock.ts';

it('backs off between Node lists without permission to watch', async () => {
  const controller = new AbortController();
  const clock = new FastForwardClock();
  const api = {
    clock,
    kubeconfig: { server: 'https://10.1.10.151:6443' },
    timeout: 1_000,
    cni: 'flannel',
    listCollection: async () => ({ items: [], resourceVersion: '1' }),
    requests: {
      send: async () => {
        if (clock.sleeps.length === 4) controller.abort();
        throw new HttpStatusError(403, {}, '');
      },
    },
  } as unknown as KubernetesClient;
  for await (const _ of watchNodes(api, controller.signal));
  expect(clock.sleeps).toEqual([500, 1_000, 2_000, 4_000]);
});

it('a collection is listed again when it moves to another API', async () => {
  const [old, moved] = ['/apis/crd.projectcalico.org/v1/x', '/apis/projectcalico.org/v3/x'];
  const controller = new AbortController();
  let watches = 0;
  const api = {
    clock: new FastForwardClock(),
    listCollection: async (path: string) => ({ items: [path], resourceVersion: '1' }),
    requests: {
      // Each watch ends at once, with only a bookmark.
      async send() {
        watches++;
        if (watches === 4) controller.abort();
        return [Buffer.from('{"type":"BOOKMARK","object":{}}\n')];
      },
    },
  } as unknown as KubernetesClient;
  const resolvePath = async () => (watches < 2 ? old : moved);
  const listed: (readonly string[])[] = [];
  for await (const event of watchObjects(api, resolvePath, String, controller.signal)) {
    if (event.kind === 'all') listed.push(event.objects);
  }
  expect(listed).toEqual([[old], [moved]]);
});

/** Runs a watch whose every response consists of `line`, until it has waited seven times. */
async function watchWithImmediateEnd(line: string) {
  const controller = new AbortController();
  const delays: number[] = [];
  const sleep = async (delayMs: number) => {
    if (delays.push(delayMs) === 7) controller.abort();
  };
  let watchCount = 0;
  const client = {
    clock: Object.assign(new FakeClock(), { sleep }),
    kubeconfig: { server: 'https://192.0.2.1:6443' },
    timeout: 1_000,
    cni: 'flannel',
    listCollection: async () => ({ items: [], resourceVersion: '1' }),
    requests: {
      async send() {
        if (++watchCount > 7) controller.abort();
        return [Buffer.from(`${line}\n`)];
      },
    },
  } as unknown as KubernetesClient;

  const events: string[] = [];
  for await (const { kind } of watchNodes(client, controller.signal)) events.push(kind);
  return { delays, events: events.join(' ') };
}

it.each([
  ['410', '{"type":"ERROR","object":{"code":410}}', 'all all all all all all all'],
  ['a bookmark', '{"type":"BOOKMARK","object":{}}', 'all'],
  ['no event', '', `all${' lost all'.repeat(4)} lost`],
  ['500', '{"type":"ERROR","object":{"code":500}}', `${'all lost '.repeat(6)}all lost`],
  ['invalid JSON', '<html>', `${'all lost '.repeat(6)}all lost`],
])('backs off if watches end immediately with %s', async (_, line, events) => {
  expect(await watchWithImmediateEnd(line)).toEqual({
    delays: [500, 1_000, 2_000, 4_000, 8_000, 15_000, 15_000],
    events,
  });
});
