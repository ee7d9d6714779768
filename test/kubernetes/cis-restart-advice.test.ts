// CIS does not notice that a Node was annotated, so the commands that annotate say when it needs a restart.

import { describe, expect, it, onTestFinished } from 'vitest';
import { BACKEND_DATA, PUBLIC_IP } from '../../src/core/flannel/annotations.ts';
import { expectedNodeAnnotations, startCluster } from '../support/kubernetes/cluster.ts';
import type { NodeObject } from '../support/kubernetes/node-store.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';

const APPLY = ['apply', '--only', 'nodes', '--yes'];
const ANNOTATE = ['node', 'annotate', '--node', 'node-22', '--yes'];
const ADVICE = [
  'If CIS already publishes pods on node-22, restart CIS',
  'annotate every Node that has a published pod',
  'may interrupt traffic',
  'rollout restart',
];
const VNI_FIRST = { [BACKEND_DATA]: '{"VNI":1,"VtepMAC":"5a:7d:2e:91:00:16"}' };

function annotatedNode(number: number, overrides: Record<string, string | undefined> = {}) {
  const annotations = { ...expectedNodeAnnotations(number), ...overrides };
  return nodeObject(number, { annotations: JSON.parse(JSON.stringify(annotations)) });
}

const rebootedNode = (number: number) =>
  annotatedNode(number, { [BACKEND_DATA]: '{"VtepMAC":"5a:7d:2e:91:00:ff"}' });
const withCisVersion = (version: string) =>
  `${DEFAULT_SITE_YAML}kubernetes: { cisVersion: ${version} }\n`;

async function start(nodes: readonly NodeObject[], site = DEFAULT_SITE_YAML) {
  const cluster = await startCluster(nodes, [21, 22], site);
  onTestFinished(() => cluster.api.stop());
  return cluster;
}

describe.each([
  ['apply', APPLY],
  ['node annotate', ANNOTATE],
])('%s', (_, args) => {
  const run = async (node: NodeObject, site?: string, ...flags: string[]) =>
    (await start([annotatedNode(21), node], site)).runAs('annotator', [...args, ...flags]);

  it.each([
    ['no annotations', nodeObject(22), undefined],
    ['no public-ip', annotatedNode(22, { [PUBLIC_IP]: undefined }), undefined],
    ['unparsable backend-data', annotatedNode(22, { [BACKEND_DATA]: 'null' }), undefined],
    ['the VNI first, and CIS is old', annotatedNode(22, VNI_FIRST), withCisVersion('1.14.0')],
    ['the VNI first, and CIS may be old', annotatedNode(22, VNI_FIRST), undefined],
  ])('advises a restart if the Node had %s', async (_, node, site) => {
    expect(await run(node, site)).toEndWith(0, { stderr: ADVICE });
  });

  const backendType = 'flannel.alpha.coreos.com/backend-type';
  const staticRoutes = DEFAULT_SITE_YAML.replace(
    / {4}subnet:.*/s,
    '    mode: static-routes\n    publicIP: 10.1.10.245\n',
  );
  it.each([
    ['nothing changes', annotatedNode(22), undefined],
    ['CIS reads none of the changes', annotatedNode(22, { [backendType]: undefined }), undefined],
    ['only the FDB record changes', annotatedNode(22, { [PUBLIC_IP]: '10.1.10.99' }), undefined],
    ['CIS reads the old format', annotatedNode(22, VNI_FIRST), withCisVersion('2.16.1')],
    ['there is no CIS', nodeObject(22), `${DEFAULT_SITE_YAML}    cis: false\n`],
    ['the pods have routes', nodeObject(22), `${DEFAULT_SITE_YAML}    podRoutes: true\n`],
    ['there is no tunnel', nodeObject(22), staticRoutes],
  ])('advises no restart if %s', async (_, node, site) => {
    expect(await run(node, site)).toEndWith(0, { stderr: '' });
  });

  it('advises no restart in a dry run', async () => {
    expect(await run(nodeObject(22), undefined, '--dry-run')).toEndWith(0, { stderr: '' });
  });

  it('keeps the advice out of the JSON report', async () => {
    const result = await run(nodeObject(22), undefined, '-o', 'json');
    expect(result).toEndWith(0, { stderr: ADVICE });
    expect(JSON.parse(result.stdout).problems).toEqual([]);
  });

  it('mentions no interruption for a release that has none', async () => {
    const { stderr } = await run(nodeObject(22), withCisVersion('2.13.1'));
    expect(stderr).toContain('restart CIS');
    expect(stderr).not.toContain('interrupt');
  });
});

it('the warning about a new MAC replaces the advice, and names the Nodes that stay without annotations', async () => {
  const cluster = await start([rebootedNode(21), nodeObject(22), nodeObject(23)]);
  const { stdout, stderr } = await cluster.runAs('annotator', APPLY);
  expect(stdout).toMatch(/Restart CIS.*Not annotated: node-23\..*may interrupt.*doctor ping/s);
  expect(stderr).not.toContain('restart CIS');
});

it.each([
  ['a new MAC', rebootedNode(22), '', /^Next: restart CIS, .*flannel-bigip doctor/],
  ['a new MAC without CIS', rebootedNode(22), '    cis: false\n', /^Next: flannel-bigip doctor/],
  ['no change', annotatedNode(22), '', /^Next: flannel-bigip doctor/],
])('the last line of apply after %s', async (_, node, setting, lastLine) => {
  const cluster = await start([annotatedNode(21), node], `${DEFAULT_SITE_YAML}${setting}`);
  await cluster.runAs('annotator', ['apply', '--only', 'etcd', '--confirm', 'site-a']);
  const { stdout } = await cluster.runAs('annotator', ['apply', '--yes'], { columns: 200 });
  expect(stdout.trimEnd().split('\n').at(-1)).toMatch(lastLine);
});

it('the advice names a Node without a lease, unless the site file ignores it', async () => {
  const apply = async (site: string) =>
    (await start([annotatedNode(21), nodeObject(22), nodeObject(23)], site)).runAs(
      'annotator',
      APPLY,
    );
  expect((await apply(DEFAULT_SITE_YAML)).stderr).toContain('Not annotated: node-23.');

  const site = `${DEFAULT_SITE_YAML}kubernetes: { ignoreNodes: kubernetes.io/hostname=node-23 }\n`;
  expect((await apply(site)).stderr).not.toContain('node-23');
});

it('apply gives the advice even if it fails otherwise, because its next run has nothing to annotate', async () => {
  const site = `${DEFAULT_SITE_YAML}    management: { url: "https://127.0.0.1:1" }\n`;
  const cluster = await start([annotatedNode(21), nodeObject(22)], site);
  const env = { BIGIP_USERNAME: 'admin', BIGIP_PASSWORD: 'secret' };
  const args = ['apply', '--only', 'nodes,bigip', '--yes'];
  expect(await cluster.runAs('annotator', args, { env })).toEndWith(1, { stderr: ADVICE });
});

it.each([
  ['a new Node', nodeObject(22)],
  ['a new MAC', rebootedNode(22)],
])(
  "the restart after %s needs an administrator, and not the node's credentials",
  async (_, node) => {
    const onNode = await (await start([node])).runAs('system:node:node-22', ANNOTATE);
    const output = `${onNode.stdout}${onNode.stderr}`;
    expect(output).toMatch(/administrator.*\n +kubectl get deployments.*\n +kubectl -n NAMESPACE/);
    expect(output).not.toMatch(/kubectl --|doctor ping .*--kubeconfig (?!ADMIN)/);

    const env = { NODE_NAME: 'node-22' };
    const withToken = await (await start([node])).runAs(
      'annotator',
      ['node', 'annotate', '--yes'],
      { env },
    );
    expect(`${withToken.stdout}${withToken.stderr}`).toMatch(/\n +kubectl -n NAMESPACE/);

    for (const args of [APPLY, ANNOTATE]) {
      const byAdministrator = await (await start([node])).runAs('admin', args);
      expect(`${byAdministrator.stdout}${byAdministrator.stderr}`).toMatch(
        /kubectl --kubeconfig \S+ -n NAMESPACE rollout restart/,
      );
    }
  },
);
