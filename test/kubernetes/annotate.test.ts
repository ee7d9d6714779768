import { readFileSync, statSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { CLI_COMMAND, runCli, temporaryFolder } from '../support/cli/process.ts';
import {
  clusterStoreJson,
  expectedNodeAnnotations,
  type FakeCluster,
  INITIAL_NODE_ANNOTATIONS,
  startCluster,
} from '../support/kubernetes/cluster.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';

let cluster: FakeCluster;
const begin = async (...args: Parameters<typeof startCluster>) => {
  cluster = await startCluster(...args);
};
const apply = (...args: string[]) =>
  cluster.runAs('annotator', ['apply', '--only', 'nodes', '--yes', ...args]);
const diff = (...args: string[]) => cluster.runAs('reader', ['diff', '--only', 'nodes', ...args]);

afterEach(() => cluster.api.stop());

describe('the annotations of Nodes', () => {
  beforeEach(() => begin([nodeObject(21), nodeObject(22)], [21, 22]));

  it('are planned by diff, written by apply, and in sync afterwards', async () => {
    const nodesHeading = `\nnodes, Kubernetes at ${cluster.api.url}\n`;
    const changes = `
  ~ node-21    backend-data {"VtepMAC":"5a:7d:2e:91:00:15"}, backend-type vxlan, kube-subnet-manager true, public-ip 10.1.10.21
  ~ node-22    backend-data {"VtepMAC":"5a:7d:2e:91:00:16"}, backend-type vxlan, kube-subnet-manager true, public-ip 10.1.10.22

Plan: 0 to add, 2 to change, 0 to remove.
`;
    expect(await diff()).toEndWith(2, { stdout: [nodesHeading + changes] });
    expect(await apply('--dry-run')).toEndWith(0);
    expect(cluster.annotations()).toEqual({
      'node-21': INITIAL_NODE_ANNOTATIONS,
      'node-22': INITIAL_NODE_ANNOTATIONS,
    });
    expect(await apply()).toEndWith(0, { stdout: ['\nApplied and verified: 2 changes.\n'] });
    expect(cluster.annotations()).toEqual({
      'node-21': expectedNodeAnnotations(21),
      'node-22': expectedNodeAnnotations(22),
    });
    expect(await diff()).toEndWith(0, { stdout: ['No changes.'] });
  });

  it('are updated only where they are wrong, and the old values are backed up', async () => {
    const backendData = 'flannel.alpha.coreos.com/backend-data';
    const stale = '{"VNI":1,"VtepMAC":"aa:aa:aa:aa:aa:aa"}';
    const userAnnotation = { 'flannel.alpha.coreos.com/mine': 'x' };
    cluster.api.store.update(
      nodeObject(21, {
        annotations: { ...expectedNodeAnnotations(21), ...userAnnotation, [backendData]: stale },
      }),
    );
    cluster.api.store.update(nodeObject(22, { annotations: expectedNodeAnnotations(22) }));

    const result = await apply('-o', 'json');

    const report = JSON.parse(result.stdout);
    expect(result).toEndWith(0);
    expect(report).toMatchObject({
      outcome: 'applied',
      changes: [
        {
          place: 'nodes',
          action: 'update',
          object: 'node-21',
          before: { [backendData]: stale },
          after: { [backendData]: '{"VtepMAC":"5a:7d:2e:91:00:15"}' },
          status: 'done',
        },
      ],
      problems: [{ rule: 'stale-arp-entry', place: 'nodes', object: 'node-21' }],
    });
    expect(cluster.annotations()['node-21']).toEqual({
      ...expectedNodeAnnotations(21),
      ...userAnnotation,
    });
    const [backup] = report.backups;
    expect(JSON.parse(readFileSync(backup, 'utf8'))).toMatchObject({
      objects: [{ object: 'node-21', before: { [backendData]: stale } }],
    });
    expect(statSync(backup).mode & 0o777).toBe(0o600);
  });

  it('are not written at all while two Nodes have one public IP', async () => {
    cluster.api.store.create({
      ...nodeObject(23),
      status: { addresses: [{ type: 'InternalIP', address: '10.1.10.21' }] },
    });

    const result = await apply('-o', 'json');

    expect(result).toEndWith(1, {
      stderr:
        /^error: Cannot apply the plan to the Kubernetes Nodes, so nothing was changed there\. Nodes node-21 and node-23 have the same public IP 10\.1\.10\.21/,
    });
    expect(JSON.parse(result.stdout)).toMatchObject({
      outcome: 'refused',
      problems: [{ rule: 'public-ip-shared' }],
    });
    expect(cluster.verbs()).toEqual(['list']);
  });

  it.each(['run', 'file'])('are removed with a warning by the restore of a %s', async (source) => {
    const { run, backups } = JSON.parse((await apply('-o', 'json')).stdout);
    const args =
      source === 'run' ? ['restore', run, '--yes'] : ['restore', backups[0], '--confirm', 'site-a'];
    expect(await cluster.runAs('annotator', args)).toEndWith(0, {
      stdout: ['may no longer reach the pods on node-21, node-22'],
    });
  });

  it('are removed from the named Nodes, or from all Nodes', async () => {
    for (const n of [21, 22]) {
      cluster.api.store.update(nodeObject(n, { annotations: expectedNodeAnnotations(n) }));
    }
    const remove = (...names: string[]) =>
      cluster.runAs('annotator', ['remove', ...names, '--only', 'nodes', '--yes']);
    expect(await remove('nod-21')).toEndWith(1, {
      stderr: ['Node nod-21 does not exist. Nothing was changed.', 'Did you mean'],
    });
    expect(await remove('node-21')).toEndWith(0, {
      stdout: ['A BIG-IP may no longer reach the pods on node-21 if CIS still uses the tunnel.'],
    });
    expect(cluster.annotations()).toEqual({
      'node-21': INITIAL_NODE_ANNOTATIONS,
      'node-22': expectedNodeAnnotations(22),
    });
    expect(await remove()).toEndWith(0);
    expect(cluster.annotations()).toEqual({
      'node-21': INITIAL_NODE_ANNOTATIONS,
      'node-22': INITIAL_NODE_ANNOTATIONS,
    });
    expect(await remove()).toEndWith(0, {
      stdout: [
        'No changes. No Node has flannel annotations.',
        expect.not.stringContaining('warning'),
      ],
    });
  });
});

describe('Nodes and leases', () => {
  it('that do not match are reported, and the other Nodes are annotated', async () => {
    await begin([nodeObject(21), nodeObject(23)], [21, 22]);
    expect(await apply()).toEndWith(0, {
      stdout: [
        'Node node-23 has no flannel lease, so it cannot be annotated. If a pod that CIS exposes runs on this Node, CIS stops writing ARP entries for all nodes.',
        'CIS does not read that setting',
        'Lease 10.244.22.0-29 (10.1.10.22) matches no Kubernetes Node. CIS creates no FDB record',
      ],
    });
    expect(await diff()).toEndWith(2);
    expect(cluster.annotations()).toEqual({
      'node-21': expectedNodeAnnotations(21),
      'node-23': INITIAL_NODE_ANNOTATIONS,
    });
  });

  it('are matched by the site file if addresses are not enough', async () => {
    const site = `${DEFAULT_SITE_YAML}kubernetes:\n  ignoreNodes: edge\n  nodes: { node-24: 10.1.10.22 }\n`;
    const ignored = nodeObject(23, { labels: { edge: '' } });
    await begin([nodeObject(21), ignored, nodeObject(24)], [21, 22], site);
    expect(await apply()).toEndWith(0);
    expect(await diff()).toEndWith(0);
    expect(cluster.annotations()).toEqual({
      'node-21': expectedNodeAnnotations(21),
      'node-23': INITIAL_NODE_ANNOTATIONS,
      'node-24': expectedNodeAnnotations(22),
    });
  });

  it('keep their leases if the site file ignores them, unlike a Node that no longer exists', async () => {
    const site = `${DEFAULT_SITE_YAML}kubernetes: { ignoreNodes: edge }\n`;
    await begin([nodeObject(21), nodeObject(23, { labels: { edge: '' } })], [21, 22, 23], site);
    const { stdout } = await diff();
    expect(stdout).toContain('(10.1.10.22) matches no Kubernetes Node');
    expect(stdout).not.toContain('10.1.10.23');
  });
});

describe('apply with etcd and Nodes', () => {
  beforeEach(() =>
    begin([nodeObject(21)], [21], DEFAULT_SITE_YAML.replace('SubnetLen: 24', 'SubnetLen: 29')),
  );
  const runAs = (user: string, ...args: string[]) => cluster.runAs(user, args);

  it('uses one plan and one confirmation, and writes to etcd first', async () => {
    expect(await runAs('reader', 'diff')).toEndWith(2);
    const result = await runAs('annotator', ...['apply', '--confirm', 'site-a', '-o', 'json']);
    expect(await runAs('reader', 'diff')).toEndWith(0);
    expect(result).toEndWith(0);
    const { changes } = JSON.parse(result.stdout);
    expect(changes.map(({ place, status }: Record<string, string>) => [place, status])).toEqual([
      ['etcd', 'done'],
      ['nodes', 'done'],
    ]);
    expect(cluster.annotations()).toEqual({ 'node-21': expectedNodeAnnotations(21) });
  });

  it('writes to etcd and reports a partial result if the Nodes cannot be patched', async () => {
    const result = await runAs('reader', ...['apply', '--confirm', 'site-a', '-o', 'json']);

    expect(result).toEndWith(1, {
      stderr: ['denied permission. Response: nodes "node-21" is forbidden'],
    });
    expect(JSON.parse(result.stdout)).toMatchObject({
      outcome: 'partial',
      changes: [
        { place: 'etcd', status: 'done' },
        { place: 'nodes', status: 'failed' },
      ],
    });
  });

  it('writes to etcd and suggests --only etcd if the Nodes cannot be read', async () => {
    const result = await runAs('nobody', ...['apply', '--confirm', 'site-a', '-o', 'json']);

    expect(result).toEndWith(1, { stderr: ['pass --only etcd.'] });
    expect(JSON.parse(result.stdout)).toMatchObject({
      outcome: 'partial',
      places: [
        { name: 'etcd', error: null },
        { name: 'nodes', error: expect.stringContaining('denied permission') },
      ],
      changes: [{ place: 'etcd', status: 'done' }],
    });
  });
});

describe('the cluster', () => {
  const etcd = ['--endpoints', 'file:etcd.json'];

  it('is the one that the site file names, whatever KUBECONFIG says', async () => {
    await begin([nodeObject(21)], [21]);
    const site = `${DEFAULT_SITE_YAML}kubernetes: { kubeconfig: ${cluster.api.kubeconfig('annotator')} }\n`;
    const cwd = temporaryFolder({
      'flannel-bigip.yaml': site,
      'etcd.json': clusterStoreJson([21]),
    });
    const env = { KUBECONFIG: 'nowhere' };
    expect(
      await runCliFast(['apply', '--only', 'nodes', '--yes', ...etcd], { cwd, env }),
    ).toEndWith(0);
    expect(cluster.annotations()).toEqual({ 'node-21': expectedNodeAnnotations(21) });
  });

  it('is not accessed if only KUBECONFIG names it', async () => {
    await begin([nodeObject(21)], [21]);
    const options = { cwd: cluster.folder, env: { KUBECONFIG: cluster.api.kubeconfig('admin') } };

    const fullDiff = await runCliFast(['diff', ...etcd], options);
    expect(await runCliFast(['diff', '--only', 'nodes', ...etcd], options)).toEndWith(64, {
      stderr: ['No kubeconfig is set.', 'Pass --kubeconfig'],
    });
    expect(fullDiff.stdout).not.toContain('node-21');
    expect(cluster.verbs()).toEqual([]);
  });

  it("is accessed with the pod's service account for --only nodes", async () => {
    await begin([nodeObject(21)], [21]);
    const config = JSON.parse(readFileSync(cluster.api.kubeconfig('annotator'), 'utf8'));
    const account = temporaryFolder({
      token: config.users[0].user.token,
      'ca.crt': readFileSync(config.clusters[0].cluster['certificate-authority'], 'utf8'),
      namespace: 'kube-system',
    });
    const serviceAccountPath = '/run/secrets/kubernetes.io/serviceaccount';
    const script = `mount -t tmpfs tmpfs /run && mkdir -p ${serviceAccountPath} && mount --bind ${account} ${serviceAccountPath} && exec "$@"`;
    const { hostname: host, port } = new URL(cluster.api.url);
    const inClusterEnv = { HOME: cluster.folder, KUBERNETES_SERVICE_HOST: host };
    expect(
      await runCli(['apply', '--only', 'nodes', '--yes', ...etcd], {
        command: ['unshare', '-m', 'sh', '-c', script, 'sh', ...CLI_COMMAND],
        cwd: cluster.folder,
        env: { ...inClusterEnv, KUBERNETES_SERVICE_PORT: port },
      }),
    ).toEndWith(0);
    expect(cluster.annotations()).toEqual({ 'node-21': expectedNodeAnnotations(21) });
  });
});

describe('a large cluster', () => {
  it('is read in pages, and each of 600 Nodes is patched once', async () => {
    const nodeNumbers = Array.from({ length: 600 }, (_, n) => n + 1);
    await begin(
      nodeNumbers.map((n) => nodeObject(n)),
      nodeNumbers,
    );
    expect(await apply()).toEndWith(0, { stdout: ['Applied and verified: 600 changes.'] });
    expect(cluster.annotations()['node-599']).toEqual(expectedNodeAnnotations(599));
    const count = (verb: string) =>
      cluster.api.requests.filter((request) => request.verb === verb).length;
    // Once to plan and once to read back, 250 a page.
    expect(count('list')).toBe(6);
    expect(count('patch')).toBe(600);
  });
});
