import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { listReadItems } from '../../src/core/model/reading.ts';
import { KubernetesProvider } from '../../src/providers/kubernetes/provider.ts';
import { systemClock } from '../../src/system-clock.ts';
import type { LabCluster } from '../lab/kubernetes/cluster.ts';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { useWatch } from '../support/cli/watch.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { createRealCluster } from '../support/kubernetes/real-cluster.ts';
import { serviceOf } from '../support/kubernetes/services.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { siteFileHeader } from '../support/sites.ts';
import { requirePrograms } from '../support/vitest/required-programs.ts';
import { waitUntil } from '../support/wait.ts';

const GROUP = 'crd.projectcalico.org';
const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const BLOCKS = `/apis/${GROUP}/v1/blockaffinities`;

/** What the account for the network team may do. */
function readerRules(): readonly { readonly resources: readonly string[] }[] {
  const documents = parseAllDocuments(readFileSync('deploy/kubernetes/reader.yaml', 'utf8'));
  return documents.map((document) => document.toJS()).find(({ kind }) => kind === 'ClusterRole')
    .rules;
}

const TEXT = { type: 'string' };
const arraySchema = (items: object) => ({ type: 'array', items });

/** In a schema: an object that has all of these. */
function objectSchema(properties: Readonly<Record<string, object>>) {
  return { type: 'object', properties, required: Object.keys(properties) };
}

/** Calico's own definition, without its checks. */
const DEFINITION = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: `blockaffinities.${GROUP}` },
  spec: {
    group: GROUP,
    names: { kind: 'BlockAffinity', plural: 'blockaffinities', singular: 'blockaffinity' },
    scope: 'Cluster',
    versions: [
      {
        ...{ name: 'v1', served: true, storage: true },
        schema: {
          openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
        },
      },
    ],
  },
};

const POLICIES = '/apis/k8s.ovn.org/v1/adminpolicybasedexternalroutes';

/** The OVN-Kubernetes schema, limited to the fields that flannel-bigip writes. */
const POLICY_DEFINITION = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'adminpolicybasedexternalroutes.k8s.ovn.org' },
  spec: {
    group: 'k8s.ovn.org',
    names: { kind: 'AdminPolicyBasedExternalRoute', plural: 'adminpolicybasedexternalroutes' },
    scope: 'Cluster',
    versions: [
      {
        ...{ name: 'v1', served: true, storage: true },
        schema: {
          openAPIV3Schema: objectSchema({
            spec: objectSchema({
              from: objectSchema({
                namespaceSelector: objectSchema({
                  matchExpressions: arraySchema(
                    objectSchema({
                      ...{ key: TEXT, operator: TEXT },
                      values: arraySchema(TEXT),
                    }),
                  ),
                }),
              }),
              nextHops: objectSchema({
                static: arraySchema(
                  objectSchema({ ip: { ...TEXT, pattern: '^(\\d{1,3}\\.){3}\\d{1,3}$' } }),
                ),
              }),
            }),
          }),
        },
      },
    ],
  },
};

/** Calico's own API server, which does not run. */
const DOWN = {
  apiVersion: 'apiregistration.k8s.io/v1',
  kind: 'APIService',
  metadata: { name: 'v3.projectcalico.org' },
  spec: {
    ...{ group: 'projectcalico.org', version: 'v3' },
    ...{ groupPriorityMinimum: 1500, versionPriority: 200, insecureSkipTLSVerify: true },
    service: { name: 'calico-api', namespace: 'calico-system' },
  },
};

function block(node: string, cidr: string) {
  const spec = { cidr, deleted: 'false', node, state: 'confirmed', type: 'host' };
  const name = `${node}-${cidr.replace(/[./]/g, '-')}`;
  return { apiVersion: `${GROUP}/v1`, kind: 'BlockAffinity', metadata: { name }, spec };
}

const device = useBigipSimulators();
const startWatch = useWatch();

/** Creates a Node as the kubelet and the CNI plugin describe it. No pod uses its podCIDR. */
function createNode(
  n: number,
  parts: { annotations?: Record<string, string>; reason?: string } = {},
) {
  const { annotations = {}, reason } = parts;
  const conditions = reason ? [{ type: 'NetworkUnavailable', status: 'False', reason }] : [];
  const podCIDR = `10.244.${n}.0/24`;
  return {
    ...nodeObject(n, { annotations }),
    spec: { podCIDR, podCIDRs: [podCIDR] },
    status: {
      addresses: [{ type: 'InternalIP', address: `10.1.10.${n}` }],
      conditions: [{ type: 'Ready', status: 'True' }, ...conditions],
    },
  };
}

function createOvnNode(n: number, subnet: string | readonly string[]) {
  const subnets = { default: subnet, 'other.net': ['10.210.0.0/24'] };
  return createNode(n, { annotations: { 'k8s.ovn.org/node-subnets': JSON.stringify(subnets) } });
}

function createCiliumNode(n: number, ipam: object) {
  const metadata = { name: `node-${n}` };
  return { apiVersion: 'cilium.io/v2', kind: 'CiliumNode', metadata, spec: { ipam } };
}

const CALICO_NODES = [151, 152].map((n) =>
  createNode(n, {
    reason: 'CalicoIsUp',
    // Its own address may be in a network that the BIG-IP is not in.
    annotations: { 'projectcalico.org/IPv4Address': `172.30.0.${n}/24` },
  }),
);

function affinity(node: string, cidr: string, extraSpec: object) {
  const { spec, ...rest } = block(node, cidr);
  return { ...rest, spec: { ...spec, ...extraSpec } };
}

/** What `kubectl get ... -o json` prints in each network, and the routes that follow. */
const LISTS: Readonly<
  Record<string, readonly [items: readonly object[], routes: readonly string[]]>
> = {
  'ovn-kubernetes': [
    [createOvnNode(151, ['10.48.4.0/23']), createOvnNode(152, '10.48.6.0/23')],
    ['10.48.4.0/23 gw 10.1.10.151', '10.48.6.0/23 gw 10.1.10.152'],
  ],
  cilium: [
    [
      ...[151, 152].map((n) => createNode(n, { reason: 'CiliumIsUp' })),
      createCiliumNode(151, { podCIDRs: ['10.48.1.0/24'] }),
      createCiliumNode(152, {
        pools: { allocated: [{ cidrs: ['10.48.2.0/27', '10.48.2.32/27'] }] },
      }),
    ],
    ['10.48.1.0/24 gw 10.1.10.151', '10.48.2.0/27 gw 10.1.10.152', '10.48.2.32/27 gw 10.1.10.152'],
  ],
  calico: [
    [
      ...CALICO_NODES,
      block('node-151', '10.48.0.0/26'),
      affinity('node-152', '10.48.0.64/26', { state: 'pendingDeletion' }),
      affinity('node-152', '10.48.0.128/26', { state: 'pending' }),
      affinity('node-152', '10.48.0.192/26', { deleted: true }),
      affinity('virtual:services', '10.48.1.0/26', { type: 'virtual' }),
      block('node-153', '10.48.1.64/26'),
    ],
    ['10.48.0.0/26 gw 10.1.10.151', '10.48.0.64/26 gw 10.1.10.152'],
  ],
  'pod-cidr': [
    [createNode(151), createNode(152)],
    ['10.244.151.0/24 gw 10.1.10.151', '10.244.152.0/24 gw 10.1.10.152'],
  ],
};

function listed(cni: string, items: readonly object[], words = ['diff', '--tmsh']) {
  const range = cni === 'pod-cidr' ? '10.244.0.0/16' : '10.48.0.0/16';
  const cwd = temporaryFolder({
    'nodes.json': JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
    'flannel-bigip.yaml': `${siteFileHeader('site-a')}cni: ${cni}
network: { Network: ${range} }
kubernetes: { nodeList: nodes.json }
bigips: [{ name: bigip-1, mode: static-routes, publicIP: 10.1.10.245 }]
`,
  });
  return runBuiltCli(words, { cwd });
}

describe("a node list with the CNI plugin's custom resources", () => {
  it.each(Object.entries(LISTS))(
    'gives each subnet of %s a route',
    async (cni, [items, routes]) => {
      const { stdout, stderr } = await listed(cni, items);
      const createdRoutes = [
        ...stdout.matchAll(/^create net route pods-site-a-\S+ network (.*) desc/gm),
      ];
      expect({ createdRoutes: createdRoutes.map(([, route]) => route), stderr }).toEqual({
        createdRoutes: routes,
        stderr: expect.stringMatching(/^\nThis output assumes .*\n {2}ssh .*\n$/),
      });
    },
  );

  it.each([
    ['cilium', '10.48.0.0/16', 3],
    ['calico', '10.48.0.0/26,10.48.0.64/26', 2],
    ['pod-cidr', '10.244.0.0/16', 2],
  ])('lets init detect the CNI plugin %s', async (cni, networks, routes) => {
    const [items] = LISTS[cni] ?? [[]];
    const cwd = temporaryFolder({ 'nodes.json': JSON.stringify({ kind: 'List', items }) });
    const unit = 'name=bigip-1,publicIP=10.1.10.245,publicIPv6=fd00:1::245';
    const network = ['--network', networks, '--ipv6-network', 'fd00:48::/48'];
    const words = ['init', '--yes', '--node-list', 'nodes.json', ...network, '--bigip', unit];
    expect(await runBuiltCli(words, { cwd })).toEndWith(0);
    const { stdout } = await runBuiltCli(['diff', '--tmsh'], { cwd });
    expect(stdout.match(/^create net route/gm)).toHaveLength(routes);
  });

  it('creates no routes if its pod IPs are not allocated per node', async () => {
    const pods = [2, 3, 4, 5, 6, 7].map((n) => [`10.244.151.${n}`, `node-${151 + (n % 2)}`]);
    const items = [createNode(151), createNode(152), sliceOf('web', Object.fromEntries(pods))];
    const { stdout } = await listed('pod-cidr', items);
    expect(stdout).toContain('Pod IPs in this cluster are not allocated from per-node subnets');
    expect(stdout).not.toMatch(/^create/m);
  });

  it('is requested with the kubectl command that creates it', async () => {
    const cwd = temporaryFolder({
      'flannel-bigip.yaml': `${siteFileHeader('site-a')}cni: calico
network: [10.48.0.0/16]
`,
    });
    expect(await runBuiltCli(['diff'], { cwd })).toEndWith(64, {
      stderr: [
        'Cannot read the pod subnets of site-a from Kubernetes',
        'kubectl get nodes,blockaffinities.projectcalico.org,endpointslices -A -o json',
      ],
    });
  });

  it('rejects doctor --only host, because the site does not use flannel', async () => {
    const args = ['doctor', '--only', 'host'];
    const { code, stderr } = await listed('calico', LISTS['calico']?.[0] ?? [], args);
    expect([code, stderr]).toEqual([64, expect.stringContaining('site site-a uses calico')]);
  });

  it('is listed without a site file', async () => {
    const [items] = LISTS['cilium'] ?? [[]];
    const cwd = temporaryFolder({ 'nodes.json': JSON.stringify({ kind: 'List', items }) });
    const { stdout } = await runBuiltCli(['list', '--node-list', 'nodes.json'], { cwd });
    expect(stdout).toMatch(/^SUBNET +PUBLIC IP +KIND +NAME +PROBLEMS\n10\.48\.1\.0\/24 /);
  });

  it('creates no route to a subnet outside the pod network, and names the key to change', async () => {
    const spec = { podCIDR: '10.99.1.0/24', podCIDRs: ['10.99.1.0/24'] };
    expect(await listed('pod-cidr', [{ ...createNode(151), spec }])).toEndWith(2, {
      stdout: [
        "List all of the cluster's pod networks in the site file, for example network: [",
        'a peer. No routes can be added because of the errors above.',
      ],
    });
  });

  it.each([
    ['calico', 'cilium', 'contains no CiliumNode objects'],
    ['ovn-kubernetes', 'pod-cidr', 'The Nodes indicate that the CNI plugin is ovn-kubernetes'],
  ])('of %s is rejected for cni: %s', async (network, cni, reason) => {
    const { stdout, stderr } = await listed(cni, LISTS[network]?.[0] ?? []);
    expect(`${stdout}${stderr}`).toContain(reason);
    expect(stdout).not.toMatch(/^create/m);
  });
});

describe('blocks of Calico in a real Kubernetes', requirePrograms('kube-apiserver'), () => {
  const etcd = useEtcd();
  let cluster: LabCluster;

  beforeAll(async () => {
    cluster = await createRealCluster(etcd, '10.48.0.0/16');
    await cluster.serve();
    const create = (where: string, object: object) => cluster.must('admin', 'POST', where, object);
    await create(DEFINITIONS, DEFINITION);
    await create('/apis/apiregistration.k8s.io/v1/apiservices', DOWN);
    for (const n of [151, 152]) await create('/api/v1/nodes', nodeObject(n));
    const rules = readerRules();
    const rulesWithout = (resource: string) =>
      rules.filter((rule) => !rule.resources.includes(resource));
    await cluster.allow('reader', rules);
    await cluster.allow('reader-without-pods', rulesWithout('endpointslices'));
    await cluster.allow('reader-without-services', rulesWithout('services'));
    await cluster.allow('stranger', rulesWithout('blockaffinities'));
    // The API server lets users see its APIs only some time after its start.
    const isServed = async () => {
      const requests = [
        cluster.request('admin', 'GET', BLOCKS),
        cluster.request('reader', 'GET', '/apis'),
      ];
      return (await Promise.all(requests)).every(({ status }) => status === 200);
    };
    await waitUntil('the blocks to be served', isServed);
    await create(BLOCKS, block('node-151', '10.48.0.0/26'));
    await create(BLOCKS, block('node-151', '10.48.0.64/26'));
    await create(BLOCKS, block('node-152', '10.48.0.128/26'));
    await create('/api/v1/namespaces', { metadata: { name: 'shop' } });
    const pods = [2, 3, 4, 130, 131, 132].map((n) => [
      `10.48.0.${n}`,
      `node-${n < 64 ? 151 : 152}`,
    ]);
    const slices = '/apis/discovery.k8s.io/v1/namespaces/shop/endpointslices';
    await create(slices, sliceOf('web', Object.fromEntries(pods)));
  });

  afterAll(() => cluster.stop());

  async function siteFor(user: string, cni = 'calico') {
    const unit = await device();
    const site = new BigIpSite([unit], {
      'flannel-bigip.yaml': `${siteFileHeader('site-a')}cni: ${cni}
network: { Network: 10.48.0.0/16 }
kubernetes: { kubeconfig: "${cluster.kubeconfig(user)}" }
bigips:
  - name: bigip-1
    mode: static-routes
    publicIP: 10.1.10.245
    management: { url: "${unit.url}", ca: "${unit.ca}" }
`,
    });
    const routes = () => unit.list('net/route').map(({ network, gw }) => `${network} ${gw}`);
    return { site, routes };
  }

  it('are detected by init, which confirms them with pod IPs if permitted', async () => {
    const init = (user: string) => {
      const line = ['init', '--yes', '--without-bigip', '--network', '10.48.0.0/16', '-f', '-'];
      const words = [...line, '--kubeconfig', cluster.kubeconfig(user)];
      return runBuiltCli(words, { cwd: temporaryFolder() });
    };
    const proof = 'The CNI plugin is calico. 6 of 6 pod IPs are in a pod subnet of their node';
    expect(await init('reader')).toEndWith(0, { stdout: ['cni: calico'], stderr: [proof] });
    expect(await init('reader-without-pods')).toEndWith(0, {
      stdout: ['cni: calico'],
      stderr: ['were not read: no permission to list endpointslices'],
    });
  });

  it('have Services that the reader may list, unlike an account with the older permissions', async () => {
    await cluster.must(
      'admin',
      'POST',
      '/api/v1/namespaces/shop/services',
      serviceOf('web', { type: 'NodePort' }),
    );
    // The API server creates its own EndpointSlice some time after it has started.
    const apiSlicePath = '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes';
    const readApiSlice = () => cluster.request('admin', 'GET', apiSlicePath);
    await waitUntil(
      'the slice of the API server',
      async () => (await readApiSlice()).status === 200,
    );
    const createProvider = (user: string) =>
      new KubernetesProvider({
        ...{ kubeconfig: cluster.kubeconfig(user), env: {}, stderr: process.stderr },
        ...{ lendTerminal: null, timeout: 10_000, clock: systemClock },
      });

    const port = {
      name: '',
      protocol: 'TCP',
      port: 80,
      targetPort: 8080,
      nodePort: expect.any(Number),
    };
    const { services } = await createProvider('reader').readServiceSlices([]);
    expect(listReadItems(services)).toContainEqual({
      name: 'shop/web',
      ports: [port],
      clusterIPs: [expect.any(String)],
    });
    expect(await createProvider('reader').listCisDeployments()).toEqual([]);

    const denied = await createProvider('reader-without-services').readServiceSlices([]);
    expect(denied.services).toEqual({
      state: 'denied',
      why: expect.stringContaining('no permission to list services'),
    });
    expect(listReadItems(denied.serviceSlices)).toMatchObject([
      { service: 'default/kubernetes', isCustom: true },
      { service: expect.stringMatching(/^shop\//) },
    ]);
  });

  it('get a route each, and watch follows a block to its new node', async () => {
    const { site, routes } = await siteFor('reader');
    const [first, second] = ['10.48.0.0/26 10.1.10.151', '10.48.0.128/26 10.1.10.152'];
    expect(await site.run(['apply', '--yes'])).toEndWith(0, { stderr: '' });
    expect(routes()).toEqual([first, second, '10.48.0.64/26 10.1.10.151']);
    const watching = startWatch(['watch'], { cwd: site.folder, env: site.env });
    await watching.clock.advanceUntil('watch to look at the cluster', () =>
      watching.stderr().includes('In sync with the site file'),
    );
    const { metadata } = block('node-151', '10.48.0.64/26');
    await cluster.must('admin', 'DELETE', `${BLOCKS}/${metadata.name}`);
    await cluster.must('admin', 'POST', BLOCKS, block('node-152', '10.48.0.64/26'));
    await watching.clock.advanceUntil(
      'the new gateway',
      () => routes()[2] === '10.48.0.64/26 10.1.10.152',
    );
    watching.sendSignal('SIGTERM');
    expect(await watching.result).toEndWith(0);
  });

  it('accepts the OpenShift policy that diff prints, which resolves the return path finding', async () => {
    await cluster.must('admin', 'POST', DEFINITIONS, POLICY_DEFINITION);
    for (const [n, subnet] of [
      [151, '10.48.0.0/25'],
      [152, '10.48.0.128/25'],
    ]) {
      const annotations = { 'k8s.ovn.org/node-subnets': JSON.stringify({ default: subnet }) };
      await cluster.must('admin', 'PATCH', `/api/v1/nodes/node-${n}`, {
        metadata: { annotations },
      });
    }
    const isServed = async () => (await cluster.request('admin', 'GET', POLICIES)).status === 200;
    await waitUntil('the objects to be served', isServed);
    const { site } = await siteFor('reader', 'ovn-kubernetes');
    const [unit] = site.devices;
    unit?.put('ltm/pool', {
      name: 'web',
      members: [{ name: '10.48.0.2:80', address: '10.48.0.2', state: 'down' }],
    });
    const readProblems = async () => {
      const { stdout } = await site.run(['diff', '-o', 'json']);
      const { problems } = JSON.parse(stdout) as { problems: { rule: string; fix: string }[] };
      return problems.filter(({ rule }) => rule === 'no-way-back');
    };
    const { url, fingerprint } = unit ?? {};
    const pair = ['--bigip', `${url},fingerprint=${fingerprint}`, '--network', '10.48.0.0/16'];
    const words = ['init', '--yes', '-f', '-', '--kubeconfig', cluster.kubeconfig('reader')];
    expect((await site.run([...words, ...pair])).stderr).toContain('values: ["shop"]');
    const [problem] = await readProblems();
    const pasted =
      problem?.fix.replace(/^\S.*\n?/gm, '').replace(/kubectl .*apply -f -/, 'cat') ?? '';
    const { stdout } = spawnSync('sh', ['-c', pasted.replaceAll(/^/gm, '    ')]);
    await cluster.must('admin', 'POST', POLICIES, parse(String(stdout)));
    expect(await readProblems()).toEqual([]);
  });

  it('are never replaced by podCIDRs for an account that may not read them', async () => {
    const { site, routes } = await siteFor('stranger');
    expect(await site.run(['apply', '--yes'])).toEndWith(1, {
      stderr: [
        `reader.yaml, which defines a service account that can read blockaffinities.${GROUP}`,
      ],
    });
    expect(routes()).toEqual([]);
  });
});
