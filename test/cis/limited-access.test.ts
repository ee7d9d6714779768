/** Runs `doctor` with the access that people have, on a real API server with RBAC. */
import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { parseAllDocuments } from 'yaml';
import type { LabCluster } from '../lab/kubernetes/cluster.ts';
import { loadAs3Tenants } from '../support/bigip/as3.ts';
import { type BigIpSimulator, startBigIp } from '../support/bigip/device.ts';
import { loadRecording, type RecordedObject, vary } from '../support/cis/recordings.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { startCli, temporaryFolder } from '../support/cli/process.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { ExistingSetup } from '../support/existing-setup.ts';
import { renderText } from '../support/kubernetes/helm.ts';
import { createRealCluster } from '../support/kubernetes/real-cluster.ts';
import { storeWith } from '../support/sites.ts';
import { requirePrograms } from '../support/vitest/required-programs.ts';
import { waitUntil } from '../support/wait.ts';

const RBAC = 'rbac.authorization.k8s.io';
const CHART_ACCOUNT = 'system:serviceaccount:f5:flannel-bigip';
const ONLY_CIS = ['doctor', '--only', 'cis'];
const MISSING_LABEL = 'requires the label f5cr=true';

const DEFINITION = {
  metadata: { name: 'virtualservers.cis.f5.com' },
  spec: {
    group: 'cis.f5.com',
    names: { kind: 'VirtualServer', plural: 'virtualservers' },
    scope: 'Namespaced',
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: {
          openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
        },
      },
    ],
  },
};

const NAMESPACE_RULES = [
  { apiGroups: ['', 'discovery.k8s.io'], resources: ['services', 'endpointslices'] },
  { apiGroups: ['cis.f5.com', 'networking.k8s.io'], resources: ['virtualservers', 'ingresses'] },
].map((rule) => ({ ...rule, verbs: ['list'] }));

const ETCD_SITE = JSON.stringify({
  apiVersion: 'flannel-bigip/v1',
  kind: 'Site',
  name: 'site-a',
  etcd: { endpoints: ['file:store.json'] },
  network: { Network: '10.244.0.0/16', Backend: { Type: 'vxlan' } },
});

function buildCollectionPath({ apiVersion, kind, metadata }: RecordedObject): string {
  const api = apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`;
  const scope = metadata.namespace ? `/namespaces/${metadata.namespace}` : '';
  return `${api}${scope}/${kind.toLowerCase()}s`;
}

function buildVirtualServer(namespace: string, name: string, spec: object): RecordedObject {
  const metadata = { namespace, name, labels: { f5cr: 'true' } };
  return { apiVersion: 'cis.f5.com/v1', kind: 'VirtualServer', metadata, spec };
}

describe('doctor with limited access', requirePrograms('kube-apiserver', 'helm', 'kubectl'), () => {
  const etcd = useEtcd();
  const application = http.createServer((_, response) => response.end());
  let cluster: LabCluster;
  let device: BigIpSimulator;

  const create = (object: RecordedObject) =>
    cluster.must('admin', 'POST', buildCollectionPath(object), object);
  const waitForAccess = (user: string, path: string) =>
    waitUntil(path, async () => (await cluster.request(user, 'GET', path)).status === 200);

  async function run(user: string, args: readonly string[], files: Record<string, string> = {}) {
    const env = { KUBECONFIG: cluster.kubeconfig(user) };
    return runCliFast(args, { cwd: temporaryFolder(files), env });
  }

  async function readVerdict(user: string, ...flags: string[]) {
    const { code, stdout } = await run(user, [...ONLY_CIS, '-o', 'json', ...flags]);
    return { code, ...JSON.parse(stdout).verdict };
  }

  /** `shop/front` works, and `shop/cart` lacks its label. `depot/local` leads to a real server, and `depot/borrowed` to a Service in `shop`. */
  async function createApplications() {
    const { objects, acceptedTenants } = loadRecording('bad-vs-own-partition-no-label');
    loadAs3Tenants(device, acceptedTenants);
    for (const object of vary(objects, { 'https://127.0.0.1:8443': device.url })) {
      const { body } = await create(object);
      if (object.kind !== 'Deployment') continue;
      const statusPath = `${buildCollectionPath(object)}/cis/status`;
      await cluster.must('admin', 'PUT', statusPath, { ...body, status: object['status'] });
    }

    const backend = objects.filter(({ metadata }) => metadata.name.startsWith('web-ui'));
    const moves = { '"shop"': '"depot"', '"clusterIP":"10.96.142.5",': '', '.10"': '.50"' };
    for (const object of vary(backend, moves)) await create(object);
    const pool = { path: '/', service: 'web-ui', servicePort: 80 };
    await create(
      buildVirtualServer('depot', 'local', {
        host: 'depot.example.test',
        virtualServerAddress: '127.0.0.1',
        virtualServerHTTPPort: (application.address() as AddressInfo).port,
        pools: [pool],
      }),
    );
    await create(
      buildVirtualServer('depot', 'borrowed', {
        virtualServerAddress: '198.51.100.30',
        pools: [{ ...pool, service: 'cart', serviceNamespace: 'shop' }],
      }),
    );
  }

  async function createAccounts() {
    const apiVersion = `${RBAC}/v1`;
    const metadata = { name: 'developer', namespace: 'depot' };
    await create({ apiVersion, kind: 'Role', metadata, rules: NAMESPACE_RULES });
    await create({
      apiVersion,
      kind: 'RoleBinding',
      metadata,
      roleRef: { apiGroup: RBAC, kind: 'Role', name: 'developer' },
      subjects: [{ apiGroup: RBAC, kind: 'User', name: 'developer' }],
    });

    const chart = parseAllDocuments(await renderText({}, '--namespace=f5'));
    for (const manifest of chart.map((document) => document.toJS()))
      if (manifest?.kind.startsWith('ClusterRole')) await create(manifest);
    await waitForAccess('developer', '/api/v1/namespaces/depot/services');
    await waitForAccess(CHART_ACCOUNT, '/api/v1/services');
  }

  beforeAll(async () => {
    cluster = await createRealCluster(etcd);
    device = await startBigIp({ underlay: '192.0.2.5/24', restrictions: { isRemote: true } });
    await once(application.listen(0, '127.0.0.1'), 'listening');
    await cluster.serve();

    const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
    await cluster.must('admin', 'POST', definitions, DEFINITION);
    await waitForAccess('admin', '/apis/cis.f5.com/v1/virtualservers');
    await waitForAccess('admin', '/apis/cis.f5.com/v1');
    await createApplications();
    await createAccounts();
  });
  afterAll(async () => {
    cluster.stop();
    application.close();
    await device.stop();
  });

  it('names the same cause with a remote BIG-IP account as without a BIG-IP', async () => {
    const setup = new ExistingSetup([device], ['--kubeconfig', cluster.kubeconfig('admin')]);
    const { stdout } = await setup.doctor();

    expect(stdout).toContain(MISSING_LABEL);
    expect(stdout).toMatch(/Not published: .*VirtualServer\/shop\/cart/);
    expect(await setup.doctor(['trace', 'cart.example.test'])).toEndWith(2, {
      stdout: [MISSING_LABEL],
    });
  });

  it('gives --only cis a different verdict for a broken, a healthy and an unread cluster', async () => {
    const common = { code: 0, traffic: 'not-verified' };
    expect(await readVerdict('admin')).toMatchObject({
      ...common,
      unpublished: 1,
      message: expect.stringMatching(/^1 of 4 resources cannot be published: VirtualServer\/shop/),
    });
    expect(await readVerdict('admin', '-n', 'depot')).toMatchObject({
      ...common,
      unpublished: 0,
      message: expect.stringMatching(/^The cluster shows no problem with 2 resources in the name/),
    });
    expect(await readVerdict('nobody')).toMatchObject({
      ...common,
      unpublished: 0,
      message: expect.stringMatching(/^No resource for CIS was checked\. Not read: .*Services/),
    });
  });

  it("uses kubectl's context beside a site file that names no cluster", async () => {
    const files = { 'flannel-bigip.yaml': ETCD_SITE, 'store.json': storeWith({}) };
    expect(await run('admin', ONLY_CIS, files)).toEndWith(0, { stdout: [MISSING_LABEL] });
    expect(await run('admin', ['doctor', '-n', 'shop'], files)).toEndWith(64, {
      stderr: ['only without a BIG-IP'],
    });
  });

  it("says what the chart's account cannot read, and prints commands that grant it", async () => {
    const { code, stdout } = await run(CHART_ACCOUNT, ONLY_CIS);
    expect(code).toBe(0);
    expect(stdout).toContain('Not read: the resources of the kind VirtualServer.');

    const commands = stdout.match(/kubectl create .*/g) ?? [];
    const home = temporaryFolder();
    const env = { KUBECONFIG: cluster.kubeconfig('admin'), HOME: home };
    expect(commands).toHaveLength(2);
    for (const command of commands)
      expect(await startCli(['-c', command], { command: ['sh'], env }).result).toEndWith(0);
    await waitForAccess(CHART_ACCOUNT, '/apis/cis.f5.com/v1/virtualservers');

    const { stdout: secondReport } = await run(CHART_ACCOUNT, ONLY_CIS);
    expect(secondReport).toContain(MISSING_LABEL);
    expect(secondReport).not.toContain('Not read');
  });

  it('says that AS3 ConfigMaps were not read, if a CIS has nothing else to publish', async () => {
    const objects = loadRecording('ok-as3-configmap').objects;
    const deployments = objects.filter(({ kind }) => kind === 'Deployment');
    const [cis] = vary(deployments, { '"metadata":{"name":"cis"': '"metadata":{"name":"as3"' });
    await create(cis as RecordedObject);
    const path = `${buildCollectionPath(cis as RecordedObject)}/as3`;
    onTestFinished(async () => void (await cluster.must('admin', 'DELETE', path)));

    expect((await readVerdict('admin')).message).toContain('Not read: AS3 ConfigMaps.');
  });

  describe('trace with only a kubeconfig', () => {
    const trace = (user: string, ...args: string[]) => run(user, ['doctor', 'trace', ...args]);

    it('passes only after a successful probe', async () => {
      expect(await trace('admin', 'depot.example.test')).toEndWith(2, {
        stdout: ['Watched by kube-system/cis', 'no BIG-IP was read', '2/2 ready', 'Add --probe'],
      });
      expect(await trace('admin', 'depot.example.test', '--probe')).toEndWith(0, {
        stdout: ['4 of 4 answered', 'answers requests from this host'],
      });
    });

    it('names the broken hop', async () => {
      const { code, stdout } = await trace('admin', 'shop/cart', '-o', 'json');
      const [backend] = JSON.parse(stdout).backends.filter(
        ({ resource }: { resource: string }) => resource === 'VirtualServer/shop/cart',
      );

      expect(code).toBe(2);
      expect(backend.hops).toMatchObject([
        { label: 'Resource', status: 'pass' },
        { label: 'CIS', status: 'fail', text: expect.stringContaining(MISSING_LABEL) },
        { label: 'Virtual server', status: 'skip' },
        { label: 'Pool', status: 'skip' },
        { label: 'Service', status: 'pass' },
        { label: 'Pods', status: 'pass' },
      ]);
    });

    it('does not replace a BIG-IP that cannot be read', async () => {
      const setup = new ExistingSetup([device], ['--kubeconfig', cluster.kubeconfig('admin')]);
      const env = { BIGIP_PASSWORD: 'wrong' };
      expect(await setup.doctor(['trace', 'depot/web-ui', '--probe'], { env })).toEndWith(2, {
        stderr: ['without the pools of a BIG-IP'],
      });
    });

    it('works in the one namespace that an account may read', async () => {
      expect(await trace('developer', 'depot/web-ui', '-n', 'depot', '--probe')).toEndWith(0, {
        stdout: ['Not checked: no permission to list deployments', '4 of 4 answered'],
      });
      expect(await trace('developer', 'VirtualServer/depot/borrowed', '-n', 'depot')).toEndWith(2, {
        stdout: ['shop/cart is in another namespace', 'is not verified'],
      });
      expect(await trace('developer', 'shop/web-ui', '-n', 'depot')).toEndWith(2, {
        stderr: ['Only the namespace depot was read'],
      });
    });
  });

  it('checks one namespace, and takes a Service in another one as unknown', async () => {
    expect(await run('developer', ONLY_CIS)).toEndWith(0, { stdout: ['--namespace NAMESPACE'] });

    const { stdout } = await run('developer', [...ONLY_CIS, '--namespace', 'depot', '-o', 'json']);
    expect(JSON.parse(stdout)).toMatchObject({
      verdict: { message: expect.stringContaining('Not read: the CIS Deployments.') },
      publications: [
        { resource: 'VirtualServer/depot/borrowed', cause: null },
        { resource: 'VirtualServer/depot/local', cause: null },
      ],
    });
  });
});
