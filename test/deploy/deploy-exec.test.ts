// Commands that an operator runs with `kubectl exec` in the pod of the kustomization.
import { execFile, execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import type { V1ConfigMap, V1Deployment } from '@kubernetes/client-node';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import packageJson from '../../package.json' with { type: 'json' };
import type { LabCluster } from '../lab/kubernetes/cluster.ts';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { startPod } from '../support/kubernetes/pod.ts';
import { createRealCluster } from '../support/kubernetes/real-cluster.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { requirePrograms } from '../support/vitest/required-programs.ts';
import { waitUntil } from '../support/wait.ts';

const FOLDER = 'deploy/kubernetes/leases-in-kubernetes';
const POLICIES = '/apis/k8s.ovn.org/v1/adminpolicybasedexternalroutes';
const POLICY_DEFINITION = {
  metadata: { name: 'adminpolicybasedexternalroutes.k8s.ovn.org' },
  spec: {
    group: 'k8s.ovn.org',
    names: { kind: 'AdminPolicyBasedExternalRoute', plural: 'adminpolicybasedexternalroutes' },
    scope: 'Cluster',
    versions: [
      { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } },
    ],
  },
};

const ovnNode = (nodeNumber: number, subnet: string) =>
  nodeObject(nodeNumber, {
    annotations: { 'k8s.ovn.org/node-subnets': JSON.stringify({ default: [subnet] }) },
  });

it('the image has the command on PATH, and as its entrypoint', () => {
  const dockerfile = readFileSync('deploy/Dockerfile', 'utf8');
  const binFolder = temporaryFolder();
  const relocate = (pattern: RegExp) =>
    (pattern.exec(dockerfile)?.[1] ?? '')
      .replace('/app/', `${process.cwd()}/`)
      .replace('/usr/local/bin/', `${binFolder}/`);
  execFileSync('sh', ['-c', relocate(/^RUN (ln .*)$/m)]);
  const entrypoint: string[] = JSON.parse(relocate(/^ENTRYPOINT (.*)$/m));
  const env = { PATH: `${binFolder}:${path.dirname(process.execPath)}` };

  for (const [program = '', ...args] of [['flannel-bigip'], entrypoint]) {
    const output = execFileSync(program, [...args, '--version'], { env, encoding: 'utf8' });
    expect(output).toContain(packageJson.version);
  }
});

describe('in the pod of the kustomization', requirePrograms('kube-apiserver'), () => {
  const objects = parseAllDocuments(
    execFileSync('kubectl', ['kustomize', FOLDER], { encoding: 'utf8' }),
  ).map((document) => document.toJS());
  const deployment: V1Deployment = objects.find(({ kind }) => kind === 'Deployment');
  const configMap: V1ConfigMap = objects.find(({ kind }) => kind === 'ConfigMap');
  const { containers = [], volumes = [] } = deployment.spec?.template.spec ?? {};
  const { env = [], volumeMounts = [], workingDir } = containers[0] ?? {};
  const findMountPath = ({ name }: { name: string }) =>
    volumeMounts.find((mount) => mount.name === name)?.mountPath ?? '';

  const etcd = useEtcd();
  const startDevice = useBigipSimulators();
  let cluster: LabCluster;
  const create = (collection: string, object: object) =>
    cluster.must('admin', 'POST', collection, object);
  const kubectl = (...args: string[]) =>
    promisify(execFile)('kubectl', ['--kubeconfig', cluster.kubeconfig('admin'), ...args], {
      env: { ...process.env, HOME: cluster.folder },
    });

  /** Returns a kubeconfig with a token of a service account in the pod's namespace. */
  async function createKubeconfig(serviceAccount: string): Promise<string> {
    const { stdout } = await kubectl('-n', 'flannel-bigip', 'create', 'token', serviceAccount);
    const { clusters } = JSON.parse(readFileSync(cluster.kubeconfig('admin'), 'utf8'));
    const file = path.join(cluster.folder, `${serviceAccount}.json`);
    writeFileSync(file, JSON.stringify({ clusters, users: [{ user: { token: stdout.trim() } }] }));
    return file;
  }

  const kubeconfigs = { watch: '', admin: '' };
  beforeAll(async () => {
    cluster = await createRealCluster(etcd);
    await cluster.serve();
    await create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', POLICY_DEFINITION);
    // A violation of Pod Security is a warning for a Deployment.
    await kubectl('apply', '--warnings-as-errors', '-k', FOLDER);
    await create('/api/v1/namespaces/flannel-bigip/serviceaccounts', {
      metadata: { name: 'admin' },
    });
    await cluster.allow('system:serviceaccount:flannel-bigip:admin', [
      { apiGroups: ['*'], resources: ['*'], verbs: ['*'] },
    ]);
    kubeconfigs.watch = await createKubeconfig('watch');
    kubeconfigs.admin = await createKubeconfig('admin');

    const slice = sliceOf('web', { '10.244.23.2': 'node-151' });
    await create('/api/v1/namespaces', { metadata: { name: 'shop' } });
    await create('/apis/discovery.k8s.io/v1/namespaces/shop/endpointslices', slice);
    await create('/api/v1/namespaces', { metadata: { name: 'kube-flannel' } });
    await create('/api/v1/namespaces/kube-flannel/configmaps', {
      metadata: { name: 'kube-flannel-cfg' },
      data: { 'net-conf.json': '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}' },
    });
    const isServed = async () => (await cluster.request('admin', 'GET', POLICIES)).status === 200;
    await waitUntil('external gateway policies to be served', isServed);
  });
  afterAll(() => cluster.stop());

  /** Runs a command with the container's files, environment and working directory. */
  async function exec(device: BigIpSimulator, cni: string, kubeconfig: string, args: string[]) {
    // A Secret that is created with --from-file keeps the file's line break.
    const secret: Record<string, string> = {
      username: device.user,
      password: `${device.password}\n`,
    };
    const [siteFolder] = volumes.filter((volume) => volume.configMap).map(findMountPath);
    const files = Object.entries(configMap.data ?? {}).map(([name, text]) => [
      `${siteFolder}/${name}`,
      text
        .replace('https://10.1.1.245', device.url)
        .replace(/(00:){31}00/, device.fingerprint)
        .replace(/^subnetManager: .*\nnetwork: .*/m, (lines) =>
          cni === 'flannel' ? lines : `cni: ${cni}\nnetwork: { Network: 10.244.0.0/16 }`,
        ),
    ]);
    const [secretFolder] = volumes.filter((volume) => volume.secret).map(findMountPath);
    const secretFiles = Object.entries(secret).map(([key, text]) => [
      `${secretFolder}/${key}`,
      text,
    ]);
    const variables = env.map(({ name, value, valueFrom }) => [
      name,
      value ?? secret[valueFrom?.secretKeyRef?.key ?? ''],
    ]);
    const result = await startPod({
      files: Object.fromEntries([...files, ...secretFiles]),
      env: Object.fromEntries(variables),
      emptyDirs: volumes.filter((volume) => volume.emptyDir).map(findMountPath),
      // OpenShift assigns user IDs like this one.
      user: 1_000_680_000,
      args: [...args, '-o', 'json'],
      workingDir,
      kubeconfig,
    }).result;
    expect(result.stdout, result.stderr).not.toBe('');
    return JSON.parse(result.stdout);
  }

  it('the environment has no key of the Secret except the user name', () => {
    expect(env.flatMap(({ valueFrom }) => valueFrom?.secretKeyRef?.key ?? [])).toEqual([
      'username',
    ]);
  });

  it.each([
    ['flannel', leaseNode(151, 23)],
    ['ovn-kubernetes', ovnNode(151, '10.244.23.0/24')],
  ])(
    'apply makes a backup, and doctor sees as much as an administrator, with %s',
    async (cni, node) => {
      await cluster.deleteNode('node-151');
      await create('/api/v1/nodes', node);
      const device = await startDevice();

      const applied = await exec(device, cni, kubeconfigs.watch, ['apply', '--yes']);
      const asWatch = await exec(device, cni, kubeconfigs.watch, ['doctor']);
      const asAdmin = await exec(device, cni, kubeconfigs.admin, ['doctor']);

      expect(applied).toMatchObject({
        outcome: 'applied',
        backups: [expect.stringMatching(/^\/var\/lib\/state\//)],
      });
      expect(device.list('net/route')).toMatchObject([
        { network: '10.244.23.0/24', gw: '10.1.10.151' },
      ]);
      expect(asWatch.checks).not.toHaveLength(0);
      expect(asWatch.checks).toEqual(asAdmin.checks);
    },
  );
});
