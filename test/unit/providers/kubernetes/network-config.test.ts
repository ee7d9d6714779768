import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { expect, it, vi } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { KubernetesClient } from '../../../../src/providers/kubernetes/client.ts';
import type { LoadedKubeconfig } from '../../../../src/providers/kubernetes/credentials/kubeconfig.ts';
import { HttpStatusError } from '../../../../src/providers/kubernetes/transport.ts';
import { DAEMON_SETS_PATH } from '../../../../src/providers/kubernetes/workloads.ts';
import { systemClock } from '../../../../src/system-clock.ts';

const CONFIG = '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan","Port":4789}}';

/** Creates a client that can read these objects, and gets HTTP 403 for every other path. */
function clientWith(objects: Readonly<Record<string, object>>) {
  const client = new KubernetesClient(
    { server: 'https://127.0.0.1' } as LoadedKubeconfig,
    500,
    systemClock,
  );
  const send = vi.spyOn(client.requests, 'send').mockImplementation(async ({ path }) => {
    const object = objects[path.replace(/\?.*/, '')];
    if (object === undefined) throw new HttpStatusError(403, {}, '');
    return Readable.from([Buffer.from(JSON.stringify(object))]) as never;
  });
  return { client, send };
}

function daemonSet(image: string, configMap: string, nodeSelector = {}) {
  const volumes = [{ configMap: { name: configMap } }];
  const spec = { containers: [{ image }], volumes, nodeSelector };
  return { metadata: { namespace: 'net' }, spec: { template: { spec } } };
}

it.each([
  ['finds the ConfigMap that flannel mounts', [daemonSet('flannel:v0.26', 'a')], CONFIG],
  ['ignores other DaemonSets', [daemonSet('fluent-bit:3', 'a')], null],
  [
    'ignores the DaemonSet for Windows',
    [daemonSet('flannel', 'b', { 'kubernetes.io/os': 'windows' }), daemonSet('flannel', 'a')],
    CONFIG,
  ],
  ['does not choose between configs', [daemonSet('flannel', 'a'), daemonSet('flannel', 'b')], null],
])('networkConfig %s', async (_, items, expected) => {
  const { client } = clientWith({
    [DAEMON_SETS_PATH]: { items },
    '/api/v1/namespaces/net/configmaps/a': { data: { 'net-conf.json': CONFIG } },
    '/api/v1/namespaces/net/configmaps/b': { data: { 'net-conf.json': '{}' } },
  });
  expect(await client.readNetworkConfig()).toBe(expected);
});

it('networkConfig returns null without permissions, and tunnel.yaml grants those it needs', async () => {
  const { client, send } = clientWith({});
  expect(await client.readNetworkConfig()).toBeNull();

  const names = send.mock.calls.flatMap(([{ path }]) => /configmaps\/(.+)/.exec(path)?.[1] ?? []);
  const [role] = parseAllDocuments(readFileSync('deploy/kubernetes/tunnel.yaml', 'utf8'));
  expect(role?.toJS().rules).toContainEqual({
    apiGroups: [''],
    resources: ['configmaps'],
    resourceNames: [...new Set(names)],
    verbs: ['get'],
  });
});
