import { hostname } from 'node:os';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  expectedNodeAnnotations,
  type FakeCluster,
  INITIAL_NODE_ANNOTATIONS,
  startCluster,
} from '../support/kubernetes/cluster.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';

const localNodeName = hostname().toLowerCase();

describe('node annotate', () => {
  let cluster: FakeCluster;
  beforeEach(async () => {
    const nodes = [
      nodeObject(21),
      nodeObject(22),
      nodeObject(23, { name: localNodeName }),
      nodeObject(24),
    ];
    cluster = await startCluster(nodes, [21, 22, 23]);
  });
  afterEach(() => cluster.api.stop());
  const annotate = (user: string, ...args: string[]) =>
    cluster.runAs(user, ['node', 'annotate', '--yes', ...args]);

  it.each([
    ['that is named', 'system:node:node-21', ['--node', 'node-21'], 'node-21', 21],
    ['of this host', 'annotator', [], localNodeName, 23],
    ["of the kubelet's certificate", 'system:node:node-22', [], 'node-22', 22],
  ])('annotates the Node %s, and reads no other Node', async (_, user, args, name, n) => {
    expect(await annotate(user, ...args)).toEndWith(0, { stderr: [`on ${name}, restart CIS`] });
    expect(cluster.verbs()).toEqual([`get ${name}`, `patch ${name}`, `get ${name}`]);
    expect(cluster.annotations()[name]).toEqual(expectedNodeAnnotations(n));
  });

  it.each([
    [
      'belongs to another kubelet',
      'system:node:node-22',
      'node-21',
      'denied permission. Response: nodes "node-21"',
    ],
    ['does not exist', 'annotator', 'nobody', 'Node nobody does not exist.'],
  ])('fails if the Node %s', async (_, user, name, message) => {
    expect(await annotate(user, '--node', name)).toEndWith(1, { stderr: [message] });
    expect(cluster.annotations()['node-21']).toEqual(INITIAL_NODE_ANNOTATIONS);
  });

  it('fails while the Node has no lease, so that it is tried again', async () => {
    expect(await annotate('annotator', '--node', 'node-24')).toEndWith(1, {
      stderr: /^error: Node node-24 has no flannel lease/,
    });
  });
});
