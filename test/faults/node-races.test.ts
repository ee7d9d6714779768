// Writes to Nodes that another client interferes with, or whose response is lost.
import { beforeEach, describe, expect, it } from 'vitest';
import type { NodeChange } from '../../src/core/model/change.ts';
import type { WriteResult } from '../../src/core/model/state.ts';
import { summarizeWriteFailures } from '../../src/engine/failures.ts';
import { annotateNodes } from '../../src/providers/kubernetes/annotate-nodes.ts';
import { writeBigipNode } from '../../src/providers/kubernetes/bigip-node.ts';
import type { KubernetesClient } from '../../src/providers/kubernetes/client.ts';
import { FastForwardClock } from '../support/fast-forward-clock.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { createNodesTestClient } from '../support/kubernetes/client.ts';
import { allocatePodCidrs } from '../support/kubernetes/controller-manager.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';

const NAME = 'node-21';
const PUBLIC_IP = 'flannel.alpha.coreos.com/public-ip';
const ANNOTATIONS = { [PUBLIC_IP]: '10.1.10.245' };
const OTHER_ANNOTATIONS = { [PUBLIC_IP]: '10.1.10.99' };

let api: ApiServer;
let client: KubernetesClient;
beforeEach(async () => {
  api = await startApiServer();
  client = createNodesTestClient(api.kubeconfig('admin'), { clock: new FastForwardClock() });
  return async () => {
    await client.abortRequests();
    await api.stop();
  };
});

function buildChange(fields: Pick<NodeChange, 'action'> & Partial<NodeChange>): NodeChange {
  return {
    place: 'nodes',
    kind: 'node',
    object: NAME,
    about: null,
    before: null,
    after: {},
    fields: [],
    ttl: null,
    resourceVersion: String(api.store.revision),
    ...fields,
  };
}

/** Runs the first of these changes before the first request with the verb, the second before the second, and so on. */
function interfere(verb: string, ...changes: (() => unknown)[]): void {
  api.before((request) => {
    if (request.verb === verb) changes.shift()?.();
  });
}

const updateStatus = () => api.store.update({ ...api.store.get(NAME), status: { phase: 'x' } });
const overwriteAnnotations = () =>
  api.store.update(nodeObject(21, { annotations: OTHER_ANNOTATIONS }));
const readAllAnnotations = () => api.store.all().map(({ metadata }) => metadata.annotations);

const summarize = (written: readonly WriteResult[]) =>
  summarizeWriteFailures({ written, backups: [], isInterrupted: false }, written.length)?.message;

it('tries to patch every Node although the API server reports timeouts, and calls each outcome unknown', async () => {
  // There are more Nodes than concurrent patches.
  const changes = Array.from({ length: 20 }, (_, index) => {
    const node = nodeObject(index + 1);
    api.store.create(node);
    return buildChange({ action: 'update', object: node.metadata.name, after: ANNOTATIONS });
  });
  api.fail({ verb: 'patch', times: Infinity, answer: 504 });

  const results: WriteResult[] = [];
  for await (const result of annotateNodes(client, changes, new AbortController().signal))
    results.push(result);

  expect(summarize(results)).toMatch(
    /The writes to .* and 15 more may or may not have been applied\. Nothing else was changed\.$/,
  );
});

it('a repeated patch does not overwrite annotations that another client has written since the second read', async () => {
  api.store.create(nodeObject(21));
  const change = buildChange({ action: 'update', after: ANNOTATIONS });
  interfere('patch', updateStatus, overwriteAnnotations);

  const { value } = await annotateNodes(client, [change], new AbortController().signal).next();

  expect(value).toMatchObject({ status: 'moved' });
  expect(readAllAnnotations()).toEqual([OTHER_ANNOTATIONS]);
});

it('a patch is not repeated if another client has changed only one of its annotations', async () => {
  api.store.create(nodeObject(21));
  const after = { ...ANNOTATIONS, 'flannel.alpha.coreos.com/backend-type': 'vxlan' };
  const change = buildChange({ action: 'update', after });
  interfere('patch', overwriteAnnotations);

  const { value } = await annotateNodes(client, [change], new AbortController().signal).next();

  expect(value).toMatchObject({ status: 'moved' });
  expect(readAllAnnotations()).toEqual([OTHER_ANNOTATIONS]);
});

describe("deleting a BIG-IP's Node", () => {
  beforeEach(() => void api.store.create(nodeObject(21, { annotations: ANNOTATIONS })));

  const deleteNode = () =>
    writeBigipNode(client, buildChange({ action: 'delete', before: ANNOTATIONS }));

  it('is repeated after a status update', async () => {
    interfere('delete', updateStatus);

    expect(await deleteNode()).toMatchObject({ status: 'done' });
    expect(api.store.all()).toEqual([]);
  });

  it('is not repeated after another client has changed the annotations', async () => {
    interfere('delete', overwriteAnnotations);

    expect(await deleteNode()).toMatchObject({ status: 'moved' });
    expect(readAllAnnotations()).toEqual([OTHER_ANNOTATIONS]);
  });

  it('has an unknown outcome if the response is lost', async () => {
    api.fail({ verb: 'delete', times: 1, answer: 'reset', afterwards: true });

    expect(await deleteNode()).toMatchObject({ status: 'unknown' });
  });

  it('succeeds if another client deletes the Node first', async () => {
    interfere('delete', () => api.store.remove(NAME));

    expect(await deleteNode()).toMatchObject({ status: 'done' });
  });

  it('succeeds if the API server deletes the Node, but reports a timeout', async () => {
    api.fail({ verb: 'delete', times: 1, answer: 504, afterwards: true });

    expect(await deleteNode()).toMatchObject({ status: 'done' });
    expect(api.store.all()).toEqual([]);
  });
});

describe("creating a BIG-IP's Node", () => {
  const createNode = () =>
    writeBigipNode(
      client,
      buildChange({ action: 'create', after: ANNOTATIONS, podCIDR: '10.244.100.0/24' }),
    );

  it.each(['reset', 500, 502, 504] as const)(
    'has an unknown outcome if the Node is created, but the response is lost (%s)',
    async (answer) => {
      api.fail({ verb: 'create', times: 1, answer, afterwards: true });

      expect(await createNode()).toMatchObject({ status: 'unknown' });
      expect(readAllAnnotations()).toEqual([ANNOTATIONS]);
    },
  );

  it.each([
    ['Kubernetes allocates no podCIDR', [], 403, 'failed', 'is missing'],
    ['the patch is denied', ['10.244.100.0/24'], 403, 'failed', 'is missing'],
    ['the patch times out', ['10.244.100.0/24'], 504, 'unknown', 'may be missing'],
  ] as const)('says that the Node exists if %s', async (_, subnets, answer, status, text) => {
    allocatePodCidrs(api.store, ...subnets);
    api.fail({ verb: 'patch', times: Infinity, answer });

    const result = await writeBigipNode(
      client,
      buildChange({ action: 'create', after: ANNOTATIONS }),
    );

    expect([result.status, api.store.all().length]).toEqual([status, 1]);
    expect(summarize([result])).toContain(
      `Node ${NAME} was created, but ${text} flannel's annotations.`,
    );
    expect(summarize([result])).toContain('Nothing else was changed.');
  });

  it('is repeated after a timeout that has created nothing', async () => {
    api.fail({ verb: 'create', times: 1, answer: 504 });

    expect(await createNode()).toMatchObject({ status: 'done' });
    expect(readAllAnnotations()).toEqual([ANNOTATIONS]);
  });

  it.each([429, 503])(
    'is a conflict if another client creates the Node while the API server is busy (%s)',
    async (answer) => {
      api.fail({ verb: 'create', times: 1, answer });
      interfere('create', () =>
        api.store.create(nodeObject(21, { annotations: OTHER_ANNOTATIONS })),
      );

      expect(await createNode()).toMatchObject({ status: 'moved' });
      expect(readAllAnnotations()).toEqual([OTHER_ANNOTATIONS]);
    },
  );
});
