/** `doctor trace` follows an Ingress and an HTTPRoute on a real API server, with the permissions of `reader.yaml`. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import type { LabCluster } from '../lab/kubernetes/cluster.ts';
import { putPool, putVirtualServer } from '../support/bigip/applications.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { ExistingSetup, NODES, PODS } from '../support/existing-setup.ts';
import { createRealCluster } from '../support/kubernetes/real-cluster.ts';
import { serviceOf } from '../support/kubernetes/services.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import {
  gatewayOf,
  httpRouteOf,
  ingressOf,
  ruleOf,
  VIP,
} from '../support/kubernetes/web-routes.ts';
import { requirePrograms } from '../support/vitest/required-programs.ts';
import { waitUntil } from '../support/wait.ts';

const GROUP = 'gateway.networking.k8s.io';
const GATEWAY_API = `/apis/${GROUP}/v1/namespaces/shop`;

const buildDefinition = (kind: string, plural: string) => ({
  metadata: {
    name: `${plural}.${GROUP}`,
    annotations: { 'api-approved.kubernetes.io': 'unapproved, for a test' },
  },
  spec: {
    group: GROUP,
    scope: 'Namespaced',
    names: { kind, plural },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        subresources: { status: {} },
        schema: {
          openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
        },
      },
    ],
  },
});

describe('a real API server', requirePrograms('kube-apiserver'), () => {
  const startBigip = useBigipSimulators();
  const etcd = useEtcd();
  let cluster: LabCluster;

  const create = (url: string, object: object) => cluster.must('admin', 'POST', url, object);

  /** The API server ignores the status of a new object. */
  async function createWithStatus(
    url: string,
    object: { metadata: { name: string }; status: object },
  ) {
    const { body: created } = await create(url, object);
    const statusUrl = `${url}/${object.metadata.name}/status`;
    return cluster.must('admin', 'PUT', statusUrl, { ...created, status: object.status });
  }

  async function createApplications() {
    const deadSlice = sliceOf('dead', { '10.244.61.7': 'node-152' });
    const endpoints = deadSlice.endpoints.map((item) => ({
      ...item,
      conditions: { ready: false },
    }));
    const slices = [
      sliceOf('nginx', PODS),
      sliceOf('web', { '10.244.23.6': 'node-151' }),
      { ...deadSlice, endpoints },
    ];
    for (const slice of slices)
      await create('/apis/discovery.k8s.io/v1/namespaces/shop/endpointslices', slice);

    const services = ['nginx', 'web', 'dead'].map((name) => serviceOf(name));
    const alias = serviceOf('alias', { type: 'ExternalName', externalName: 'example.test' });
    for (const service of [...services, alias])
      await create('/api/v1/namespaces/shop/services', service);
  }

  async function createRoutes() {
    await createWithStatus(
      '/apis/networking.k8s.io/v1/namespaces/shop/ingresses',
      ingressOf({ '/': 'web', '/dead': 'dead', '/alias': 'alias' }, { host: 'ingress.test' }),
    );
    for (const [kind, plural] of Object.entries({ Gateway: 'gateways', HTTPRoute: 'httproutes' })) {
      await create(
        '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
        buildDefinition(kind, plural),
      );
      const list = () => cluster.request('admin', 'GET', `${GATEWAY_API}/${plural}`);
      await waitUntil(`the kind ${kind}`, async () => (await list()).status === 200);
    }
    await createWithStatus(`${GATEWAY_API}/gateways`, gatewayOf());

    const createRoute = (name: string, failures: string[]) =>
      createWithStatus(
        `${GATEWAY_API}/httproutes`,
        httpRouteOf([ruleOf('/', { web: 1 })], {
          name,
          hostnames: [`${name}.test`],
          parents: [{ failures }],
        }),
      );
    await createRoute('accepted', []);
    await createRoute('rejected', ['Accepted']);
    // A change of the spec starts a new generation, on which the Gateway has not reported yet.
    const { body: edited } = await createRoute('edited', ['Accepted']);
    const spec = { ...(edited['spec'] as object), rules: [ruleOf('/', { web: 2 })] };
    await cluster.must('admin', 'PUT', `${GATEWAY_API}/httproutes/edited`, { ...edited, spec });
  }

  beforeAll(async () => {
    cluster = await createRealCluster(etcd);
    await cluster.serve();
    for (const node of NODES) await create('/api/v1/nodes', node);
    await create('/api/v1/namespaces', { metadata: { name: 'shop' } });
    await createApplications();
    await createRoutes();

    const manifests = parseAllDocuments(readFileSync('deploy/kubernetes/reader.yaml', 'utf8'));
    const { rules }: { rules: { apiGroups: string[] }[] } = manifests
      .map((manifest) => manifest.toJS())
      .find(({ kind }) => kind === 'ClusterRole');
    const otherRules = rules.filter(({ apiGroups }) => !apiGroups.includes(GROUP));
    for (const [user, userRules] of Object.entries({ reader: rules, limited: otherRules })) {
      await cluster.allow(user, userRules);
      const listNodes = () => cluster.request(user, 'GET', '/api/v1/nodes');
      await waitUntil(`the role of ${user}`, async () => (await listNodes()).status === 200);
    }
  });
  afterAll(() => cluster.stop());

  async function createSetup(clusterFlags: readonly string[]) {
    const bigip = await startBigip({});
    bigip.put('net/route', { name: 'node-151', network: '10.244.23.0/24', gw: '10.1.10.151' });
    bigip.put('net/route', { name: 'node-152', network: '10.244.61.0/24', gw: '10.1.10.152' });
    const members = Object.keys(PODS).map((address) => ({
      address,
      port: 8080,
      state: 'up' as const,
    }));
    putPool(bigip, '/Common/ingress', members);
    putVirtualServer(bigip, '/Common/ingress', {
      pool: '/Common/ingress',
      destination: `${VIP}:443`,
    });
    return new ExistingSetup([bigip], clusterFlags);
  }

  async function expectTrace(setup: ExistingSetup, args: string[], code: number, part: string) {
    const result = await setup.doctor(['trace', ...args]);
    const text = `${result.stdout}${result.stderr}`.replace(/\s+/g, ' ');
    expect(result.code, text).toBe(code);
    expect(text).toContain(part);
  }

  it.each([
    ['https://ingress.test/', 0, 'Ingress/shop/front have ready pods'],
    ['https://ingress.test/dead', 2, 'shop/dead has no ready pod'],
    ['https://ingress.test/alias', 0, 'shop/alias is an ExternalName Service'],
    ['https://accepted.test/', 0, 'HTTPRoute/shop/accepted have ready pods'],
    ['https://rejected.test/', 2, 'has not accepted HTTPRoute/shop/rejected'],
    ['https://edited.test/', 0, 'HTTPRoute/shop/edited have ready pods'],
  ])('gives %s the status %i', async (url, code, part) => {
    const setup = await createSetup(['--kubeconfig', cluster.kubeconfig('reader')]);
    await expectTrace(setup, [url], code, part);
  });

  it('names the kinds that an older role may not list, and still follows an Ingress', async () => {
    const setup = await createSetup(['--kubeconfig', cluster.kubeconfig('limited')]);
    await expectTrace(setup, ['https://ingress.test/dead'], 2, 'shop/dead has no ready pod');
    const denial = 'HTTPRoute resources were not read: no permission';
    await expectTrace(setup, ['https://rejected.test/', '--address', VIP], 0, denial);
  });

  it.each([
    ['reader', 2, 'has not accepted'],
    ['limited', 0, 'no broken hop'],
  ])(
    "exports what the account %s may read, with the manual's commands",
    async (user, code, part) => {
      const setup = await createSetup(['--node-list', 'cluster.json']);
      const [script = ''] =
        /^kinds=[^`]*/m.exec(readFileSync('docs/reference/permissions.md', 'utf8')) ?? [];
      const env = {
        PATH: process.env['PATH'],
        HOME: setup.home,
        KUBECONFIG: cluster.kubeconfig(user),
      };
      await promisify(execFile)('sh', ['-c', script], { cwd: setup.folder, env });
      await expectTrace(setup, ['https://rejected.test/', '--address', VIP], code, part);
    },
  );
});
