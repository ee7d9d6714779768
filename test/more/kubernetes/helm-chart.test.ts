import { readFileSync } from 'node:fs';
import path from 'node:path';
import type { V1ClusterRole, V1Deployment, V1Job, V1PodSpec } from '@kubernetes/client-node';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { parse, parseAllDocuments, stringify } from 'yaml';
import { LabCluster } from '../../lab/kubernetes/cluster.ts';
import type { BigIpSimulator } from '../../support/bigip/device.ts';
import { useBigipSimulators } from '../../support/bigip/use-simulators.ts';
import { startCli, temporaryFolder } from '../../support/cli/process.ts';
import { useEtcd } from '../../support/etcd/use-etcd.ts';
import { leaseNode, nodeObject } from '../../support/kubernetes/nodes.ts';
import { prepareContainer } from '../../support/kubernetes/pod-from-spec.ts';
import { freePorts } from '../../support/network/ports.ts';
import { requirePrograms } from '../../support/vitest/required-programs.ts';
import { waitUntil } from '../../support/wait.ts';

const CHART = path.resolve('deploy/helm');
const RELEASE = 'flannel-bigip';

const BIGIP = { name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' };
const TUNNEL = { mode: 'vxlan', subnet: '10.244.100.0/24', selfIP: '10.244.100.10', cis: false };
const SITE = {
  apiVersion: 'flannel-bigip/v1',
  kind: 'Site',
  name: 'site-b',
  subnetManager: 'kubernetes',
  network: { Network: '10.244.0.0/16', Backend: { Type: 'vxlan' } },
  bigips: [BIGIP],
};
const VALUES = {
  image: { repository: 'registry.example.com/flannel-bigip' },
  existingSecret: 'bigip-login',
  site: SITE,
};
const MONITORING = {
  podMonitor: { enabled: true, labels: { release: 'prometheus' } },
  prometheusRule: { enabled: true, labels: { release: 'prometheus' } },
};

const siteWithCni = (cni: string) =>
  cni === 'flannel' ? SITE : { ...SITE, subnetManager: undefined, cni, network: ['10.244.0.0/16'] };

/** Runs Helm with the default test values and these overrides. */
function runHelm(args: readonly string[], overrides: object = {}) {
  const folder = temporaryFolder({ 'values.yaml': stringify({ ...VALUES, ...overrides }) });
  const options = { command: ['helm'] as const, cwd: folder, env: { HOME: folder } };
  return startCli([...args, '--values=values.yaml'], options).result;
}

async function renderText(overrides: object = {}, ...flags: string[]): Promise<string> {
  const result = await runHelm(['template', RELEASE, CHART, ...flags], overrides);
  expect(result).toEndWith(0);
  return result.stdout;
}

/** Renders the chart, and returns a function that finds the first object of a kind. */
async function render(overrides: object = {}, ...flags: string[]) {
  const objects = parseAllDocuments(await renderText(overrides, ...flags)).map((doc) => doc.toJS());
  return (kind: string) => objects.find((object) => object.kind === kind);
}

function defineTemplateTests(): void {
  it('passes helm lint', async () => {
    expect(await runHelm(['lint', '--strict', CHART], MONITORING)).toEndWith(0);
  });

  it.each([
    ['no image repository', { image: {} }, /image.repository/],
    ['no Secret', { existingSecret: '' }, /existingSecret/],
    ['no site', { site: undefined }, /site/],
    ['an unknown value', { replicas: 2 }, /replicas/],
    ['a duration without a unit', { pruneAfter: '10' }, /pruneAfter/],
    ['a duration that watch rejects as too long', { pruneAfter: '720h' }, /pruneAfter/],
    ['an interval that watch rejects as too short', { interval: '4s' }, /interval/],
    ['a file name instead of a CA', { bigipCA: 'ca.pem' }, /bigipCA/],
    ['a file name instead of a site', { site: 'site.yaml' }, /--set-file site=/],
    ['leases in etcd', { site: { ...SITE, subnetManager: undefined } }, /leases in etcd/],
    ['a kubeconfig', { site: { ...SITE, kubernetes: { kubeconfig: 'x' } } }, /service account/],
    [
      'a missing CA',
      { site: { ...SITE, bigips: [{ ...BIGIP, management: { ca: 'bigip-ca.pem' } }] } },
      /--set-file bigipCA=/,
    ],
  ])('rejects values with %s', async (_, overrides, message) => {
    const result = await runHelm(['template', RELEASE, CHART], overrides);
    expect(result).toEndWith(1);
    expect(result.stderr).toMatch(message);
  });

  it('renders the same site file from YAML and from text, with large integers intact', async () => {
    const site = { ...SITE, network: { ...SITE.network, Backend: { VNI: 16_000_000 } } };
    for (const value of [site, `# A comment\n---\n${stringify(site)}`]) {
      const find = await render({ site: value }, '--no-hooks');
      const text = find('ConfigMap').data['flannel-bigip.yaml'];
      expect(text).toContain('VNI: 16000000\n');
      expect(parse(text)).toEqual(site);
    }
  });

  it('runs one pod of this version, and replaces it when the site file changes', async () => {
    const { spec } = (await render({ pruneAfter: '10m' }))('Deployment');
    const changed = (await render({ site: { ...SITE, name: 'site-c' } }))('Deployment');
    const { version } = JSON.parse(readFileSync('package.json', 'utf8'));

    expect(spec).toMatchObject({ replicas: 1, strategy: { type: 'Recreate' } });
    expect(spec.template.spec.containers[0].image).toBe(`${VALUES.image.repository}:${version}`);
    expect(spec.template.spec.containers[0].args).toContain('--prune-after=10m');
    expect(changed.spec.template.spec.containers[0].args.join()).not.toContain('--prune-after');
    expect(changed.spec.template.metadata).not.toEqual(spec.template.metadata);
  });

  it('runs as a monitor without permission to write, with dryRun', async () => {
    const site = { ...SITE, bigips: [{ ...BIGIP, mode: 'vxlan' }] };
    const findObject = await render({ site, dryRun: true, interval: '30s' });

    const { args } = findObject('Deployment').spec.template.spec.containers[0];
    expect(args).toEqual(expect.arrayContaining(['--dry-run', '--interval=30s']));
    expect(JSON.stringify(findObject('ClusterRole'))).not.toMatch(/"(create|patch|delete)"/);
  });

  it("sets no user, group or SELinux context, as OpenShift's restricted-v2 requires", async () => {
    expect(await renderText()).not.toMatch(
      /(runAsUser|runAsGroup|fsGroup|supplementalGroups|seLinuxOptions):/,
    );
  });

  it('monitors only the pod of watch, with the shipped alert rules', async () => {
    const find = await render(MONITORING);
    const { selector, template } = find('Deployment').spec;
    const alerts = parse(readFileSync(`${CHART}/files/alerts.yaml`, 'utf8'));

    expect(find('PrometheusRule').spec).toEqual(alerts);
    expect(find('PrometheusRule').metadata.labels.release).toBe('prometheus');
    expect(find('PodMonitor').metadata.labels.release).toBe('prometheus');
    expect(find('PodMonitor').spec).toMatchObject({
      selector,
      podMetricsEndpoints: [{ port: template.spec.containers[0].ports[0].name }],
    });
    expect(find('Job').spec.template.metadata.labels).not.toMatchObject(selector.matchLabels);
  });

  const FLANNEL_RULES = ['configmaps get', 'daemonsets list'];
  it.each([
    ['pod-cidr', siteWithCni('pod-cidr'), []],
    ['calico', siteWithCni('calico'), ['blockaffinities list,watch']],
    ['cilium', siteWithCni('cilium'), ['ciliumnodes list,watch']],
    [
      'ovn-kubernetes',
      siteWithCni('ovn-kubernetes'),
      ['adminpolicybasedexternalroutes list', 'namespaces list'],
    ],
    ['flannel with static routes', SITE, FLANNEL_RULES],
    [
      'flannel in the default VXLAN mode',
      { ...SITE, bigips: [BIGIP, { name: 'bigip-2', publicIP: '10.1.10.246' }] },
      [...FLANNEL_RULES, 'nodes create', 'nodes patch,delete bigip-2'],
    ],
  ])('grants only the permissions that %s needs', async (_, site, extraRules) => {
    const { rules = [] }: V1ClusterRole = (await render({ site }))('ClusterRole');
    const summaries = rules.map(({ resources, verbs, resourceNames = '' }) =>
      `${resources} ${verbs} ${verbs.includes('patch') ? resourceNames : ''}`.trim(),
    );
    const commonRules = ['nodes get,list,watch', 'endpointslices list', 'deployments list'];
    expect(summaries).toEqual([...commonRules, ...extraRules]);
  });
}

/** Returns a CustomResourceDefinition that accepts any fields. */
function defineResource(group: string, version: string, kind: string, plural: string) {
  const schema = {
    openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      names: { kind, plural },
      scope: 'Cluster',
      versions: [{ name: version, served: true, storage: true, schema }],
    },
  };
}

interface CniFixture {
  readonly definition?: ReturnType<typeof defineResource>;
  /** Returns the objects that give `node-N` the pod subnet 10.244.N.0/24. */
  nodeObjects(nodeNumber: number): readonly object[];
}

const subnetOf = (nodeNumber: number) => `10.244.${nodeNumber}.0/24`;

const CNI_FIXTURES: Readonly<Record<string, CniFixture>> = {
  flannel: { nodeObjects: (n) => [leaseNode(n, n)] },
  calico: {
    definition: defineResource('crd.projectcalico.org', 'v1', 'BlockAffinity', 'blockaffinities'),
    nodeObjects: (n) => [
      nodeObject(n),
      {
        apiVersion: 'crd.projectcalico.org/v1',
        kind: 'BlockAffinity',
        metadata: { name: `node-${n}` },
        spec: { cidr: subnetOf(n), node: `node-${n}`, state: 'confirmed', deleted: 'false' },
      },
    ],
  },
  cilium: {
    definition: defineResource('cilium.io', 'v2', 'CiliumNode', 'ciliumnodes'),
    nodeObjects: (n) => [
      nodeObject(n),
      {
        apiVersion: 'cilium.io/v2',
        kind: 'CiliumNode',
        metadata: { name: `node-${n}` },
        spec: { ipam: { podCIDRs: [subnetOf(n)] } },
      },
    ],
  },
  'ovn-kubernetes': {
    nodeObjects: (n) => [
      nodeObject(n, {
        annotations: { 'k8s.ovn.org/node-subnets': JSON.stringify({ default: [subnetOf(n)] }) },
      }),
    ],
  },
};

function defineClusterTests(): void {
  const etcd = useEtcd();
  const startDevice = useBigipSimulators();
  let cluster: LabCluster;

  beforeAll(async () => {
    const [port = 0] = await freePorts(1);
    const addresses = { etcd: etcd.endpoints[0] ?? '', port };
    cluster = new LabCluster(temporaryFolder(), '10.244.0.0/16', addresses);
    await cluster.serve();
    // The API server creates its default roles and namespaces shortly after it starts.
    await waitUntil('the API server to be ready', () => kubectl(['get', '--raw=/readyz']));
    return () => cluster.stop();
  });

  async function kubectl(args: readonly string[], input = ''): Promise<string> {
    const env = { KUBECONFIG: cluster.kubeconfig('admin'), HOME: cluster.folder };
    const result = await startCli(args, { command: ['kubectl'], env, input }).result;
    expect(result).toEndWith(0);
    return result.stdout;
  }

  const create = (collection: string, object: object) =>
    cluster.must('admin', 'POST', collection, object);

  /** Creates a namespace that enforces the restricted Pod Security Standard, and the Secret in it. */
  async function createNamespace(name: string, { user, password }: BigIpSimulator): Promise<void> {
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    await create('/api/v1/namespaces', { metadata: { name, labels } });
    await create(`/api/v1/namespaces/${name}/serviceaccounts`, { metadata: { name: 'default' } });
    await create(`/api/v1/namespaces/${name}/secrets`, {
      metadata: { name: VALUES.existingSecret },
      // `kubectl create secret --from-file` retains the newline at the end of a file.
      stringData: { username: user, password: `${password}\n` },
    });
  }

  /** Submits a Pod to admission, which only warns about Deployments and Jobs. */
  const admitPod = (namespace: string, spec: V1PodSpec) =>
    cluster.request('admin', 'POST', `/api/v1/namespaces/${namespace}/pods`, {
      metadata: { generateName: 'pod-' },
      spec,
    });

  async function readWorkload(collectionItem: string): Promise<V1PodSpec> {
    const { body } = await cluster.must('admin', 'GET', collectionItem);
    return (body as V1Deployment | V1Job).spec?.template.spec ?? { containers: [] };
  }

  /** Creates the plugin's custom resource and a first Node, and returns a function that adds a Node. */
  async function installCni(cni: string) {
    const { definition, nodeObjects } = CNI_FIXTURES[cni] as CniFixture;
    const { group, versions, names } = definition?.spec ?? {};
    const customPath = `/apis/${group}/${versions?.[0]?.name}/${names?.plural}`;
    const definitionsPath = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
    onTestFinished(async () => {
      await cluster.must('admin', 'DELETE', '/api/v1/nodes');
      await cluster.must('admin', 'DELETE', definitionsPath);
    });
    if (definition) {
      await create(definitionsPath, definition);
      await waitUntil('the custom resource', () => cluster.must('admin', 'GET', customPath));
    }

    const addNode = async (nodeNumber: number) => {
      const [node = {}, assignment] = nodeObjects(nodeNumber);
      await create('/api/v1/nodes', node);
      if (assignment === undefined) return;
      // For a resource that was just defined, the API server delays a POST by two seconds, but not an apply.
      const flags = ['--server-side', '--validate=false', '--filename=-'];
      await kubectl(['apply', ...flags], JSON.stringify(assignment));
    };
    await addNode(151);
    return addNode;
  }

  function valuesFor({ url, ca }: BigIpSimulator, cni: string, bigipOverrides: object = {}) {
    const bigip = { ...BIGIP, ...bigipOverrides, management: { url, ca: 'bigip-ca.pem' } };
    return { site: { ...siteWithCni(cni), bigips: [bigip] }, bigipCA: readFileSync(ca, 'utf8') };
  }

  /** Pipes `helm template` into `kubectl apply`, and prepares the Deployment's container. */
  async function deploy(namespace: string, device: BigIpSimulator, values: object) {
    await createNamespace(namespace, device);
    await kubectl(['apply', '--filename=-'], await renderText(values, `--namespace=${namespace}`));

    const pod = await readWorkload(`/apis/apps/v1/namespaces/${namespace}/deployments/${RELEASE}`);
    expect(await admitPod(namespace, pod)).toMatchObject({ status: 201 });
    return { pod, run: await prepareContainer(cluster, namespace, pod) };
  }

  /** Runs `watch` with the rendered arguments, on a free port, until the test ends. */
  async function startWatch({ pod, run }: Awaited<ReturnType<typeof deploy>>) {
    const [port = 0] = await freePorts(1);
    const { args = [], ports = [], readinessProbe, livenessProbe } = pod.containers[0] ?? {};
    const listenFlag = `--listen=:${ports[0]?.containerPort}`;
    expect(args).toContain(listenFlag);

    const watch = run(args.map((arg) => (arg === listenFlag ? `--listen=127.0.0.1:${port}` : arg)));
    const stop = () => {
      watch.child.kill('SIGTERM');
      return watch.result;
    };
    onTestFinished(async () => void (await stop()));
    for (const probe of [livenessProbe, readinessProbe]) {
      const url = `http://127.0.0.1:${port}${probe?.httpGet?.path}`;
      await waitUntil(url, async () => (await fetch(url)).ok);
    }
    return stop;
  }

  /** Counts all requests that RBAC has denied, including those that flannel-bigip tolerates. */
  async function countDeniedRequests(): Promise<number> {
    const metrics = await kubectl(['get', '--raw=/metrics']);
    expect(metrics).toContain('authorization_attempts_total{result="allowed"}');
    const [, count = 0] =
      /^authorization_attempts_total\{result="no-opinion"\} (\d+)/m.exec(metrics) ?? [];
    return Number(count);
  }

  const listRoutes = (device: BigIpSimulator) =>
    device.list('net/route').map(({ network, gw }) => `${network} ${gw}`);

  it.each(Object.keys(CNI_FIXTURES))(
    'with %s, apply and doctor work in the pod, and watch adds and prunes routes',
    async (cni) => {
      const device = await startDevice();
      const addNode = await installCni(cni);
      const deployed = await deploy(cni, device, { ...valuesFor(device, cni), pruneAfter: '1s' });
      const deniedBefore = await countDeniedRequests();

      expect(await deployed.run(['apply', '--yes']).result).toEndWith(0);
      expect(listRoutes(device)).toEqual(['10.244.151.0/24 10.1.10.151']);

      const stopWatch = await startWatch(deployed);
      await addNode(152);
      await waitUntil('the route of the new Node', () =>
        listRoutes(device).includes('10.244.152.0/24 10.1.10.152'),
      );

      expect(await deployed.run(['doctor']).result).toEndWith(0);

      await cluster.deleteNode('node-151');
      await waitUntil('the stale route to be pruned', () => listRoutes(device).length === 1);

      expect(await stopWatch()).toEndWith(0);
      expect(await countDeniedRequests()).toBe(deniedBefore);
    },
  );

  it("in VXLAN mode, apply creates the tunnel, and watch restores the BIG-IP's Node", async () => {
    const device = await startDevice();
    await installCni('flannel');
    const deployed = await deploy('vxlan', device, valuesFor(device, 'flannel', TUNNEL));
    const deniedBefore = await countDeniedRequests();

    expect(await deployed.run(['apply', '--yes']).result).toEndWith(0);
    const stopWatch = await startWatch(deployed);
    await cluster.must('admin', 'DELETE', '/api/v1/nodes/bigip-1');
    await waitUntil("the BIG-IP's Node", () => cluster.node('bigip-1'));

    expect(await deployed.run(['doctor']).result).toEndWith(0);
    expect(await stopWatch()).toEndWith(0);
    expect(await countDeniedRequests()).toBe(deniedBefore);
  });

  it('upgrades a release only if the new site file is valid, and uninstalls it', async () => {
    const namespace = 'upgrade';
    const device = await startDevice();
    await createNamespace(namespace, device);
    const flags = [`--namespace=${namespace}`, `--kubeconfig=${cluster.kubeconfig('admin')}`];
    const jobPath = `/apis/batch/v1/namespaces/${namespace}/jobs/${RELEASE}-validate`;
    const readInstalledAddress = async () => {
      const configMapPath = `/api/v1/namespaces/${namespace}/configmaps/${RELEASE}`;
      const { body } = await cluster.must('admin', 'GET', configMapPath);
      const { 'flannel-bigip.yaml': text = '' } = body['data'] as Record<string, string>;
      return parse(text).bigips[0].publicIP;
    };

    /** Runs `helm upgrade`, and acts as the Job controller and the kubelet for its hook. */
    const upgradeTo = async (publicIP: string) => {
      const values = valuesFor(device, 'flannel', { publicIP });
      const upgrade = runHelm(['upgrade', RELEASE, CHART, '--timeout=25s', ...flags], values);
      const pod = await waitUntil('the Job of the hook', () => readWorkload(jobPath));
      expect(await admitPod(namespace, pod)).toMatchObject({ status: 201 });
      const { code } = await (await prepareContainer(cluster, namespace, pod))().result;

      const now = new Date().toISOString();
      const types = code === 0 ? ['SuccessCriteriaMet', 'Complete'] : ['FailureTarget', 'Failed'];
      const conditions = types.map((type) => ({ type, status: 'True' }));
      const status = { conditions, startTime: now, ...(code === 0 && { completionTime: now }) };
      await cluster.must('admin', 'PATCH', `${jobPath}/status`, { status });
      return upgrade;
    };

    const values = valuesFor(device, 'flannel');
    expect(await runHelm(['install', RELEASE, CHART, ...flags], values)).toEndWith(0);

    expect(await upgradeTo('10.1.10.246')).toEndWith(0);
    expect(await readInstalledAddress()).toBe('10.1.10.246');

    expect(await upgradeTo('10.1.10.999')).toEndWith(1);
    expect(await readInstalledAddress()).toBe('10.1.10.246');

    const env = { HOME: cluster.folder };
    const uninstall = startCli(['uninstall', RELEASE, ...flags], { command: ['helm'], env });
    expect(await uninstall.result).toEndWith(0);
    expect(await kubectl(['get', 'clusterroles', '--output=name'])).not.toContain(`:${namespace}`);
  });

  it('is tested on a server that rejects unrestricted pods and counts denied requests', async () => {
    const deniedBefore = await countDeniedRequests();
    await cluster.request('stranger', 'GET', '/api/v1/nodes');
    expect(await countDeniedRequests()).toBe(deniedBefore + 1);

    await createNamespace('control', await startDevice());
    const pod = { containers: [{ name: 'watch', image: VALUES.image.repository }] };
    const { status, body } = await admitPod('control', pod);
    expect([status, body['message']]).toEqual([403, expect.stringContaining('PodSecurity')]);
  });
}

it('the chart has the version of the package', () => {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
  const chart = parse(readFileSync(`${CHART}/Chart.yaml`, 'utf8'));
  expect(chart).toMatchObject({ version, appVersion: version });
});

describe('the templates of the Helm chart', requirePrograms('helm'), defineTemplateTests);
describe(
  'the Helm chart on a real API server',
  requirePrograms('helm', 'kube-apiserver'),
  defineClusterTests,
);
