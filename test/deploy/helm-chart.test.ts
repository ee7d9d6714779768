import { readFileSync } from 'node:fs';
import path from 'node:path';
import type { V1ConfigMap, V1Deployment, V1Job, V1PodSpec } from '@kubernetes/client-node';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import type { LabCluster } from '../lab/kubernetes/cluster.ts';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { startCli, temporaryFolder } from '../support/cli/process.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import {
  CHART,
  CHART_BIGIP,
  CHART_SITE,
  RELEASE,
  renderText,
  runHelm,
  VALUES,
} from '../support/kubernetes/helm.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { prepareContainer } from '../support/kubernetes/pod-from-spec.ts';
import { createRealCluster } from '../support/kubernetes/real-cluster.ts';
import { freePorts } from '../support/network/ports.ts';
import { requirePrograms } from '../support/vitest/required-programs.ts';
import { waitUntil } from '../support/wait.ts';

/** The folder deploy/helm of release 0.9.0. */
const CHART_0_9 = path.resolve('test/data/helm/chart-0.9.0.tar.gz');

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
    cluster = await createRealCluster(etcd);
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

  async function readInstalledSite(namespace: string): Promise<string | undefined> {
    const configMapPath = `/api/v1/namespaces/${namespace}/configmaps/${RELEASE}`;
    const { body } = await cluster.request('admin', 'GET', configMapPath);
    return (body as V1ConfigMap).data?.['flannel-bigip.yaml'];
  }

  const pinCertificate = ({ url, fingerprint }: BigIpSimulator) =>
    `--bigip=${url},fingerprint=${fingerprint}`;

  /** Runs `init` as an administrator, and returns the path of the new site file. */
  async function initSite({ user, password }: BigIpSimulator, ...flags: string[]): Promise<string> {
    const cwd = temporaryFolder();
    const env = {
      KUBECONFIG: cluster.kubeconfig('admin'),
      BIGIP_USERNAME: user,
      BIGIP_PASSWORD: password,
    };
    const args = ['init', '--yes', '--name=site-b', '--network=10.244.0.0/16', ...flags];
    expect(await runCliFast(args, { cwd, env })).toEndWith(0);
    return path.join(cwd, 'flannel-bigip.yaml');
  }

  /** Pipes `helm template` into `kubectl apply`, and prepares the Deployment's container. */
  async function deploy(namespace: string, device: BigIpSimulator, siteFile: string, values = {}) {
    await createNamespace(namespace, device);
    const flags = [`--namespace=${namespace}`, `--set-file=site=${siteFile}`];
    await kubectl(
      ['apply', '--filename=-'],
      await renderText({ ...values, site: undefined }, ...flags),
    );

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

  /** Waits for the Job of the hook, and acts as the Job controller and the kubelet for it. */
  async function runValidationHook(namespace: string, fullname: string): Promise<void> {
    const jobPath = `/apis/batch/v1/namespaces/${namespace}/jobs/${fullname}-validate`;
    // The failed Job of the previous attempt remains until Helm replaces it.
    await waitUntil('the Job of the hook', async () => {
      const { body } = await cluster.must('admin', 'GET', jobPath);
      return (body as V1Job).status?.conditions === undefined;
    });
    const pod = await readWorkload(jobPath);
    expect(await admitPod(namespace, pod)).toMatchObject({ status: 201 });
    const { code } = await (await prepareContainer(cluster, namespace, pod))().result;

    const now = new Date().toISOString();
    const types = code === 0 ? ['SuccessCriteriaMet', 'Complete'] : ['FailureTarget', 'Failed'];
    const conditions = types.map((type) => ({ type, status: 'True' }));
    const status = { conditions, startTime: now, ...(code === 0 && { completionTime: now }) };
    await cluster.must('admin', 'PATCH', `${jobPath}/status`, { status });
  }

  /** Counts all requests that RBAC has denied, including those that flannel-bigip tolerates. */
  async function countDeniedRequests(): Promise<number> {
    const metrics = await kubectl(['get', '--raw=/metrics']);
    expect(metrics).toContain('authorization_attempts_total{result="allowed"}');
    const [, count = 0] =
      /^authorization_attempts_total\{result="no-opinion"\} (\d+)/m.exec(metrics) ?? [];
    return Number(count);
  }

  /** The chart does not allow `doctor` to list IngressClasses, or the five kinds of resources that CIS publishes. */
  const OPTIONAL_DOCTOR_READS = 6;

  const listRoutes = (device: BigIpSimulator) =>
    device.list('net/route').map(({ network, gw }) => `${network} ${gw}`);

  it.each(Object.keys(CNI_FIXTURES))(
    'with %s and the site file from init, apply and doctor work in the pod, and watch adds and prunes routes',
    async (cni) => {
      const device = await startDevice({ selfSigned: true });
      const addNode = await installCni(cni);
      const siteFile = await initSite(device, pinCertificate(device));
      const deployed = await deploy(cni, device, siteFile, { pruneAfter: '1s' });
      expect(await readInstalledSite(cni)).toBe(readFileSync(siteFile, 'utf8'));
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
      expect(await countDeniedRequests()).toBe(deniedBefore + OPTIONAL_DOCTOR_READS);
    },
  );

  it('with the site file from init for an HA pair, watch adds routes to both units', async () => {
    const units = [
      await startDevice({ selfSigned: true, peer: 'bigip-2.example.com' }),
      await startDevice({
        selfSigned: true,
        hostname: 'bigip-2.example.com',
        peer: 'bigip-1.example.com',
        failoverState: 'standby',
        underlay: '10.1.10.246/24',
      }),
    ] as const;
    await installCni('flannel');
    const siteFile = await initSite(units[0], ...units.map(pinCertificate));

    const stopWatch = await startWatch(await deploy('pair', units[0], siteFile));

    await waitUntil('the route on both units', () =>
      units.every((unit) => listRoutes(unit).includes('10.244.151.0/24 10.1.10.151')),
    );
    expect(await stopWatch()).toEndWith(0);
  });

  it("in VXLAN mode, apply creates the tunnel, and watch restores the BIG-IP's Node", async () => {
    const device = await startDevice();
    await installCni('flannel');
    // This site file refers to a kubeconfig and a CA file, which the pod does not have.
    const siteFile = await initSite(
      device,
      `--kubeconfig=${cluster.kubeconfig('admin')}`,
      `--bigip=${device.url},ca=${device.ca},mode=vxlan,subnet=10.244.100.0/24`,
      '--without-cis',
    );
    const deployed = await deploy('vxlan', device, siteFile, {
      bigipCA: readFileSync(device.ca, 'utf8'),
      serviceAccount: { name: 'network' },
    });
    const deniedBefore = await countDeniedRequests();

    expect(await deployed.run(['apply', '--yes']).result).toEndWith(0);
    const stopWatch = await startWatch(deployed);
    await cluster.must('admin', 'DELETE', '/api/v1/nodes/bigip-1');
    await waitUntil("the BIG-IP's Node", () => cluster.node('bigip-1'));

    expect(await deployed.run(['doctor']).result).toEndWith(0);
    expect(await stopWatch()).toEndWith(0);
    expect(await countDeniedRequests()).toBe(deniedBefore + OPTIONAL_DOCTOR_READS);
  });

  it('pauses a release without replacing its pod, and the paused pod is ready and writes nothing', async () => {
    const namespace = 'pause';
    const device = await startDevice({ selfSigned: true });
    await installCni('flannel');
    const site = readFileSync(await initSite(device, pinCertificate(device)), 'utf8');
    await createNamespace(namespace, device);
    const kubeconfig = `--kubeconfig=${cluster.kubeconfig('admin')}`;
    const args = [RELEASE, CHART, '--no-hooks', `--namespace=${namespace}`, kubeconfig];
    expect(await runHelm(['install', ...args], { site })).toEndWith(0);

    const upgrade = ['upgrade', ...args, '--reuse-values', '--set=paused=true'];
    const helm = startCli(upgrade, { command: ['helm'], env: { HOME: cluster.folder } });
    expect(await helm.result).toEndWith(0, { stdout: ['Writes are paused'] });

    const deploymentPath = `/apis/apps/v1/namespaces/${namespace}/deployments/${RELEASE}`;
    const { body } = await cluster.must('admin', 'GET', deploymentPath);
    expect((body as V1Deployment).metadata?.generation).toBe(1);
    const pod = await readWorkload(deploymentPath);
    const stopWatch = await startWatch({
      pod,
      run: await prepareContainer(cluster, namespace, pod),
    });
    expect(await stopWatch()).toEndWith(0, { stderr: ['Set the Helm value paused to false'] });
    expect(listRoutes(device)).toEqual([]);
  });

  it('upgrades a release of 0.9 with --reuse-values, replaces no object, and apply works in the pod', async () => {
    const namespace = 'reuse';
    const device = await startDevice({ selfSigned: true });
    await installCni('flannel');
    const site = readFileSync(await initSite(device, pinCertificate(device)), 'utf8');
    await createNamespace(namespace, device);
    const flags = [`--namespace=${namespace}`, `--kubeconfig=${cluster.kubeconfig('admin')}`];
    const upgrade = (...moreFlags: string[]) =>
      startCli(['upgrade', 'edge', CHART, '--reuse-values', ...flags, ...moreFlags], {
        command: ['helm'],
        env: { HOME: cluster.folder },
      }).result;
    const listObjects = async () => {
      const kinds =
        'deployments,configmaps,serviceaccounts,clusterroles,clusterrolebindings,networkpolicies';
      const columns =
        '--output=custom-columns=:.kind,:.metadata.name,:.metadata.uid,:.spec.selector';
      return kubectl(['get', kinds, '-A', '--selector=app.kubernetes.io/instance=edge', columns]);
    };
    expect(
      await runHelm(['install', 'edge', CHART_0_9, '--no-hooks', ...flags], { site }),
    ).toEndWith(0);
    const objectsBefore = await listObjects();
    expect(objectsBefore).toMatch(/ClusterRoleBinding +edge-flannel-bigip:reuse/);

    const upgraded = upgrade();
    await runValidationHook(namespace, 'edge-flannel-bigip');
    expect(await upgraded).toEndWith(0);

    expect(await listObjects()).toBe(objectsBefore);
    const pod = await readWorkload(
      `/apis/apps/v1/namespaces/${namespace}/deployments/edge-flannel-bigip`,
    );
    expect(pod.containers[0]?.env?.map(({ name }) => name)).not.toContain('BIGIP_PASSWORD');
    const run = await prepareContainer(cluster, namespace, pod);
    expect(await run(['apply', '--yes']).result).toEndWith(0);
    expect(listRoutes(device)).toEqual(['10.244.151.0/24 10.1.10.151']);

    // The API server rejects a change to a Deployment's selector.
    const newValues =
      '--set=commonLabels.team=network,networkPolicy.enabled=true,securityContext.runAsUser=1000';
    expect(await upgrade('--no-hooks', newValues)).toEndWith(0);
    expect(await listObjects()).toMatch(/NetworkPolicy +edge-flannel-bigip/);
  });

  it('without existingSecret, watch and doctor read the password file that extraEnv names', async () => {
    const device = await startDevice({ selfSigned: true });
    await installCni('flannel');
    const deployed = await deploy(
      'own-file',
      device,
      await initSite(device, pinCertificate(device)),
      {
        existingSecret: undefined,
        extraEnv: [
          { name: 'BIGIP_USERNAME', value: device.user },
          { name: 'BIGIP_PASSWORD_FILE', value: '/etc/vault/password' },
        ],
        extraVolumes: [{ name: 'vault', secret: { secretName: VALUES.existingSecret } }],
        extraVolumeMounts: [{ name: 'vault', mountPath: '/etc/vault' }],
      },
    );

    const stopWatch = await startWatch(deployed);

    await waitUntil('the route', () => listRoutes(device).length === 1);
    expect(await deployed.run(['doctor', '--only', 'bigip']).result).toEndWith(0);
    expect(await stopWatch()).toEndWith(0);
  });

  it('names the chart if the service account is missing a permission', async () => {
    const device = await startDevice({ selfSigned: true });
    await installCni('flannel');
    const siteFile = await initSite(device, pinCertificate(device));
    const { run } = await deploy('denied', device, siteFile, { serviceAccount: { name: 'watch' } });
    await kubectl(['delete', 'clusterrolebinding', `${RELEASE}:denied`]);

    const denied = await waitUntil('the denial', async () => {
      const result = await run(['list']).result;
      return result.code !== 0 && result;
    });

    expect(denied).toEndWith(1, { stderr: ['Run `helm upgrade` with the Helm chart'] });
  });

  it('names the manifest if the service account of the kustomization is missing a permission', async () => {
    const namespace = 'flannel-bigip';
    const device = await startDevice();
    const folder = 'deploy/kubernetes/leases-in-kubernetes';
    await createNamespace(namespace, device);
    const manifests = await kubectl(['kustomize', path.resolve(folder)]);
    // The example's address must not be contacted.
    const localManifests = manifests.replace('https://10.1.1.245', device.url);
    const withoutBinding = localManifests
      .split('---\n')
      .filter((text) => !text.includes('kind: ClusterRoleBinding'));
    await kubectl(['apply', '--filename=-'], withoutBinding.join('---\n'));
    const pod = await readWorkload(`/apis/apps/v1/namespaces/${namespace}/deployments/watch`);
    const run = await prepareContainer(cluster, namespace, pod);

    expect(await run(['list']).result).toEndWith(1, { stderr: [`Apply ${folder}/rbac.yaml`] });
  });

  it('installs or upgrades a release only if the site file is valid, and uninstalls it', async () => {
    const namespace = 'upgrade';
    const device = await startDevice();
    await createNamespace(namespace, device);
    const flags = [`--namespace=${namespace}`, `--kubeconfig=${cluster.kubeconfig('admin')}`];
    const readInstalledAddress = async () =>
      parse((await readInstalledSite(namespace)) ?? '')?.bigips[0].publicIP;

    const upgradeTo = async (publicIP: string) => {
      const site = { ...CHART_SITE, bigips: [{ ...CHART_BIGIP, publicIP }] };
      const args = ['upgrade', '--install', RELEASE, CHART, '--timeout=25s', ...flags];
      const upgrade = runHelm(args, { site });
      await runValidationHook(namespace, RELEASE);
      return upgrade;
    };

    expect(await upgradeTo('10.1.10.999')).toEndWith(1, { stderr: ['pre-install'] });
    expect(await readInstalledAddress()).toBeUndefined();

    expect(await upgradeTo('10.1.10.245')).toEndWith(0);
    expect(await readInstalledAddress()).toBe('10.1.10.245');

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

describe(
  'the Helm chart on a real API server',
  requirePrograms('helm', 'kube-apiserver'),
  defineClusterTests,
);
