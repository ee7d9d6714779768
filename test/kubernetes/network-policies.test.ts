/** What `doctor` reads of the cluster to explain silent pods: NetworkPolicies, and the NetworkUnavailable condition of Nodes. */
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { readSupportBundle } from '../../src/commands/doctor/files/support-bundle.ts';
import { decodeObservedState } from '../../src/commands/doctor/pure/bundle/bundle.ts';
import { getReadValue } from '../../src/core/model/reading.ts';
import { ClusterView } from '../../src/core/traffic/cluster-view.ts';
import { KubernetesProvider } from '../../src/providers/kubernetes/provider.ts';
import { systemClock } from '../../src/system-clock.ts';
import type { LabCluster } from '../lab/kubernetes/cluster.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import {
  ExistingSetup,
  NODES,
  PODS,
  putPool,
  serveCluster,
  serveFlannelCluster,
} from '../support/existing-setup.ts';
import type { ApiServer } from '../support/kubernetes/api-server.ts';
import type { NodeObject } from '../support/kubernetes/node-store.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { createRealCluster } from '../support/kubernetes/real-cluster.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { requirePrograms } from '../support/vitest/required-programs.ts';
import { waitUntil } from '../support/wait.ts';
import { buildSite } from '../unit/snapshots.ts';

const startBigip = useBigipSimulators();

const POD_IPS = Object.keys(PODS);
const SHOP_POLICIES_PATH = '/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies';

const buildPolicy = (name: string, policyTypes?: readonly string[], namespace = 'shop') => ({
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  metadata: { name, namespace },
  spec: { podSelector: {}, policyTypes },
});

const POLICIES = [
  buildPolicy('both', ['Ingress', 'Egress']),
  buildPolicy('egress-only', ['Egress']),
  buildPolicy('without-types'),
  buildPolicy('elsewhere', ['Ingress'], 'default'),
];
const SHOP_INGRESS_POLICIES = ['both', 'without-types'];

function withNetworkUnavailable(node: NodeObject, status: 'True' | 'False'): NodeObject {
  const conditions = [
    { type: 'Ready', status: 'True' },
    { type: 'NetworkUnavailable', status },
  ];
  return { ...node, status: { ...(node['status'] as object), conditions } };
}

async function startRoutedBigip(state: 'up' | 'down', members = POD_IPS, arePodsPinged = true) {
  const bigip = await startBigip({ isAnswering: (ip) => arePodsPinged || !POD_IPS.includes(ip) });
  bigip.put('net/route', { name: 'node-151', network: '10.244.23.0/24', gw: '10.1.10.151' });
  bigip.put('net/route', { name: 'node-152', network: '10.244.61.0/24', gw: '10.1.10.152' });
  if (members.length > 0) putPool(bigip, 'web', members, state);
  return bigip;
}

/** Writes a support bundle, and returns what the diagnosis of that bundle knows about the cluster. */
async function readClusterFromBundle(setup: ExistingSetup): Promise<ClusterView> {
  expect(await setup.doctor(['bundle', 'case.tar.gz'])).toEndWith(0);
  const observed = decodeObservedState(await readSupportBundle('case.tar.gz', setup.folder));
  return new ClusterView(buildSite({}), [], observed);
}

const listPolicyRequests = ({ requestedUrls }: ApiServer) =>
  requestedUrls.filter((url) => url.includes('networkpolicies'));

describe('NetworkPolicies', () => {
  it('are read for members that are down, and stored by name if they restrict ingress', async () => {
    const { api, setup } = await serveCluster([await startRoutedBigip('down')]);
    api.addObjects(POLICIES);

    const cluster = await readClusterFromBundle(setup);
    expect(getReadValue(cluster.state.ingressPolicies)).toEqual([
      { namespace: 'shop', names: SHOP_INGRESS_POLICIES },
    ]);
    expect(cluster.listIngressPolicies('shop')).toEqual(SHOP_INGRESS_POLICIES);
    expect(cluster.listIngressPolicies('default')).toBeNull();
    expect(listPolicyRequests(api)).toHaveLength(1);
  });

  it('are read for pods that are in no pool and ignore pings', async () => {
    const { setup } = await serveCluster([await startRoutedBigip('down', [], false)]);
    expect((await readClusterFromBundle(setup)).listIngressPolicies('shop')).toEqual([]);
  });

  it('are not read if only a terminating pod is down', async () => {
    const bigip = await startRoutedBigip('up');
    const members = [...POD_IPS, '10.244.23.99'].map((address) => {
      return { name: `${address}:80`, address, state: POD_IPS.includes(address) ? 'up' : 'down' };
    });
    bigip.put('ltm/pool', { name: 'web', monitor: '/Common/http', members });
    const slice = sliceOf('web', { ...PODS, '10.244.23.99': 'node-151' });
    const api = await serveFlannelCluster(NODES, [slice]);

    const setup = new ExistingSetup([bigip], ['--kubeconfig', api.kubeconfig('admin')]);
    expect(await setup.doctor()).toEndWith(0);
    expect(listPolicyRequests(api)).toEqual([]);
  });

  it.each([403, 500])('are not retried after HTTP %i, which changes no result', async (status) => {
    const { api, setup } = await serveCluster([await startRoutedBigip('down')]);
    const listResults = async () => {
      const { code, checks } = await setup.diagnose();
      return [code, ...checks.map((check) => `${check.id} ${check.status}`)];
    };
    const resultsWithPolicies = await listResults();

    api.listFailures.set(SHOP_POLICIES_PATH, status);
    expect(await listResults()).toEqual(resultsWithPolicies);
    expect(listPolicyRequests(api)).toHaveLength(2);
    expect((await readClusterFromBundle(setup)).listIngressPolicies('shop')).toBeNull();
  });

  it('are read in at most 20 namespaces', async () => {
    const bigip = await startRoutedBigip('up');
    const slices = Array.from({ length: 25 }, (_, index) => {
      const ip = `10.244.23.${10 + index}`;
      putPool(bigip, `app-${index}`, [ip], 'down');
      const slice = sliceOf('app', { [ip]: 'node-151' });
      return { ...slice, metadata: { ...slice.metadata, namespace: `team-${index}` } };
    });
    const api = await serveFlannelCluster(NODES, [sliceOf('web', PODS), ...slices]);

    await new ExistingSetup([bigip], ['--kubeconfig', api.kubeconfig('admin')]).doctor();
    expect(listPolicyRequests(api)).toHaveLength(20);
  });

  it('stay unknown if the first page has none that restricts ingress', async () => {
    const { api, setup } = await serveCluster([await startRoutedBigip('down')]);
    api.addObjects(Array.from({ length: 500 }, (_, index) => buildPolicy(`e${index}`, ['Egress'])));
    api.addObjects(POLICIES);
    expect((await readClusterFromBundle(setup)).listIngressPolicies('shop')).toBeNull();
  });

  it.each([
    ['policies in that namespace', POLICIES, SHOP_INGRESS_POLICIES],
    ['policies only in another namespace', POLICIES.slice(-1), []],
    ['no policies', [], null],
    ["only Calico's policies", [{ ...buildPolicy('a'), apiVersion: 'projectcalico.org/v3' }], null],
  ])('are taken from an export that has %s', async (_, policies, expectedNames) => {
    const setup = new ExistingSetup([await startRoutedBigip('down')], ['--node-list', 'all.json']);
    const items = [...NODES, sliceOf('web', PODS), ...policies];
    writeFileSync(path.join(setup.folder, 'all.json'), JSON.stringify({ kind: 'List', items }));
    expect((await readClusterFromBundle(setup)).listIngressPolicies('shop')).toEqual(expectedNames);
  });
});

const connect = (kubeconfig: string) =>
  new KubernetesProvider({
    kubeconfig,
    env: {},
    stderr: process.stderr,
    lendTerminal: null,
    timeout: 10_000,
    clock: systemClock,
  });

it('a change of the NetworkUnavailable condition is no event for watch', async () => {
  const api = await serveFlannelCluster([withNetworkUnavailable(leaseNode(151, 23), 'False')]);
  const controller = new AbortController();
  const nodeLists = connect(api.kubeconfig('reader')).follow(controller.signal);
  await nodeLists.next();

  api.store.update(withNetworkUnavailable(api.store.get('node-151'), 'True'));
  api.store.create(leaseNode(152, 61));
  const { value: nextList } = await nodeLists.next();
  controller.abort();
  await nodeLists.return();
  expect(nextList).toMatchObject({ value: [{ name: 'node-151' }, { name: 'node-152' }] });
});

describe('a real API server', requirePrograms('kube-apiserver'), () => {
  const etcd = useEtcd();
  let cluster: LabCluster;

  beforeAll(async () => {
    cluster = await createRealCluster(etcd);
    await cluster.serve();
    const create = (url: string, object: object) => cluster.must('admin', 'POST', url, object);
    await create('/api/v1/nodes', withNetworkUnavailable(leaseNode(151, 23), 'True'));
    await create('/api/v1/nodes', withNetworkUnavailable(leaseNode(152, 61), 'False'));
    await create('/api/v1/namespaces', { metadata: { name: 'shop' } });
    await create('/apis/discovery.k8s.io/v1/namespaces/shop/endpointslices', sliceOf('web', PODS));
    for (const policy of POLICIES)
      await create(SHOP_POLICIES_PATH.replace('shop', policy.metadata.namespace), policy);

    const manifests = parseAllDocuments(readFileSync('deploy/kubernetes/reader.yaml', 'utf8'));
    const { rules }: { rules: { resources: string[] }[] } = manifests
      .map((manifest) => manifest.toJS())
      .find(({ kind }) => kind === 'ClusterRole');
    const otherRules = rules.filter(({ resources }) => !resources.includes('networkpolicies'));
    for (const [user, userRules] of Object.entries({ reader: rules, limited: otherRules })) {
      await cluster.allow(user, userRules);
      const listNodes = () => cluster.request(user, 'GET', '/api/v1/nodes');
      await waitUntil(`the role of ${user}`, async () => (await listNodes()).status === 200);
    }
  });
  afterAll(() => cluster.stop());

  const ACCOUNTS = [
    ['reader.yaml', 'reader', SHOP_INGRESS_POLICIES],
    ['a role without NetworkPolicies', 'limited', null],
  ] as const;

  it.each(ACCOUNTS)('gives doctor what %s may read', async (_, user, expectedNames) => {
    const flags = ['--kubeconfig', cluster.kubeconfig(user)];
    const view = await readClusterFromBundle(
      new ExistingSetup([await startRoutedBigip('down')], flags),
    );
    expect(view.listIngressPolicies('shop')).toEqual(expectedNames);
    expect(view.isNetworkUnavailable('node-151')).toBe(true);
    expect(view.isNetworkUnavailable('node-152')).toBe(false);
  });

  it.each(ACCOUNTS)('exports what %s may read, as the manual says', async (_, user, names) => {
    const bigip = await startRoutedBigip('down');
    const setup = new ExistingSetup([bigip], ['--node-list', 'cluster.json']);
    const [script = ''] =
      /^kinds=[^`]*/m.exec(readFileSync('docs/reference/permissions.md', 'utf8')) ?? [];
    const env = {
      PATH: process.env['PATH'],
      HOME: setup.home,
      KUBECONFIG: cluster.kubeconfig(user),
    };
    await promisify(execFile)('sh', ['-c', script], { cwd: setup.folder, env });
    expect((await readClusterFromBundle(setup)).listIngressPolicies('shop')).toEqual(names);
  });
});
