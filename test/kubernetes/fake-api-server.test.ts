import { afterEach, beforeEach, expect, it } from 'vitest';
import type { KubernetesClient } from '../../src/providers/kubernetes/client.ts';
import { watchNodes } from '../../src/providers/kubernetes/watch-nodes.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { createNodesTestClient } from '../support/kubernetes/client.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { waitUntil } from '../support/wait.ts';

// Other tests rely on the fake API server allowing only what a real API server allows.

let api: ApiServer;
beforeEach(async () => {
  api = await startApiServer([nodeObject(1), nodeObject(2)]);
});
afterEach(() => api.stop());

const createClient = (user: string) => createNodesTestClient(api.kubeconfig(user));

const KUBELET = 'system:node:node-1';
const NEW_ANNOTATIONS = { a: 'b' };

it.each<
  [what: string, user: string, ask: (nodes: KubernetesClient) => Promise<unknown>, status: number]
>([
  [
    'a patch of a Node that has changed',
    'admin',
    (client) => client.patchNodeAnnotations('node-1', '7', NEW_ANNOTATIONS),
    409,
  ],
  [
    'the deletion of a Node that has changed',
    'admin',
    (client) => client.deleteNode('node-1', '7'),
    409,
  ],
  [
    'the creation of a Node that exists',
    'admin',
    (client) => client.createNode(nodeObject(1)),
    409,
  ],
  [
    'a patch by a read-only user',
    'reader',
    (client) => client.patchNodeAnnotations('node-1', null, NEW_ANNOTATIONS),
    403,
  ],
  [
    'the creation of a Node by a user who can only annotate',
    'annotator',
    (client) => client.createNode(nodeObject(3)),
    403,
  ],
  [
    'a deletion by a user who can only annotate',
    'annotator',
    (client) => client.deleteNode('node-1', '7'),
    403,
  ],
  ["a kubelet's request to list all Nodes", KUBELET, (client) => client.listNodes(), 403],
  ["a kubelet's request for another Node", KUBELET, (client) => client.getNode('node-2'), 403],
  [
    "a kubelet's patch of another Node",
    KUBELET,
    (client) => client.patchNodeAnnotations('node-2', null, NEW_ANNOTATIONS),
    403,
  ],
])('the API server rejects %s', async (_, user, ask, status) => {
  const before = api.store.revision;
  await expect(ask(createClient(user))).rejects.toMatchObject({ status });
  expect(api.store.revision).toBe(before);
});

it('a watch that ends resumes from its bookmark, without another list', async () => {
  const events: string[] = [];
  const controller = new AbortController();
  const watching = (async () => {
    for await (const { kind } of watchNodes(createClient('reader'), controller.signal))
      events.push(kind);
  })();
  const watches = () => api.requests.filter(({ verb }) => verb === 'watch').length;
  await waitUntil('the watch', () => watches() === 1);
  api.store.remove('node-2');
  await waitUntil('the news', () => events.length === 2);
  // The Nodes are as before, and what has led there is forgotten.
  api.store.compact();
  api.endWatches();
  await waitUntil('the next watch', () => watches() === 2);
  api.store.create(nodeObject(3));
  await waitUntil('more news', () => events.length === 3);
  controller.abort();
  await watching;
  expect(events).toEqual(['all', 'gone', 'changed']);
});
