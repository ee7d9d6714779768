/**
 * Runs the project's original setup: a real Kubernetes 1.18 with its Endpoints controller, and flannel's leases in etcd's v2 store over
 * TLS. The tests play the kubelets, flanneld and CIS. They run in order, and each continues where the previous one has ended.
 */
import { readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { findOldKubernetes } from '../../scripts/test/conda-programs.mjs';
import type { LabCluster } from '../lab/kubernetes/cluster.ts';
import { putPool, putVirtualServer } from '../support/bigip/applications.ts';
import { type BigIpSimulator, startBigIp } from '../support/bigip/device.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { DEFAULT_TEST_NODES, TUNNEL_MACS } from '../support/bigip/site.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { useWatch } from '../support/cli/watch.ts';
import { BIGIP_LEASE_KEY, CONFIG_KEY, formatLeaseKey } from '../support/etcd/etcd-site.ts';
import { createEtcdTestClient, type EtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { ExistingSetup, PODS } from '../support/existing-setup.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { createRealCluster } from '../support/kubernetes/real-cluster.ts';
import { serviceOf } from '../support/kubernetes/services.ts';
import { getTestCertificates } from '../support/network/certificates.ts';
import { ETCD_PREFIX, LEASE_VALUE, nodeLease } from '../support/sites.ts';
import { requireOldKubernetes, skipWithoutV2Store } from '../support/vitest/required-programs.ts';
import { waitUntil } from '../support/wait.ts';

const SHOP = '/api/v1/namespaces/shop';
const POOL = '/k8s/ingress_shop_web';
const POD_IPS = Object.keys(PODS);
const [NODE_1, NODE_2] = DEFAULT_TEST_NODES;
const [BIGIP_MAC = ''] = TUNNEL_MACS;
/** flannel can allocate every subnet, so `add` has to narrow the range. */
const ORIGINAL_CONFIG = '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}';

interface Rule {
  readonly resources: readonly string[];
}

function readRules(manifest: string): Rule[] {
  const documents = parseAllDocuments(readFileSync(`deploy/kubernetes/${manifest}`, 'utf8'));
  return documents.map((document) => document.toJS()).find(({ kind }) => kind === 'ClusterRole')
    .rules;
}

describe('Kubernetes 1.18 with flannel on etcd v2', {
  ...requireOldKubernetes(),
  ...skipWithoutV2Store(),
}, () => {
  const certificates = getTestCertificates();
  const flannelEtcd = useEtcd({ v2: true, tls: certificates });
  const kubernetesEtcd = useEtcd();
  const startWatch = useWatch();
  let cluster: LabCluster;
  let store: EtcdTestClient;
  let bigip: BigIpSimulator;
  let setup: ExistingSetup;
  let rollbackArgs: string[];

  const create = (url: string, object: object) => cluster.must('admin', 'POST', url, object);

  const connectAs = (user: string) => [
    ...['--endpoints', flannelEtcd.endpoints.join(','), '--cacert', certificates.ca],
    ...['--cert', certificates.client.cert, '--key', certificates.client.key],
    ...['--kubeconfig', cluster.kubeconfig(user)],
  ];
  const inspectAs = (user: string) => new ExistingSetup([bigip], connectAs(user));

  const add = () =>
    setup.run([
      ...['add', '10.244.100.0/24', '--public-ip', '10.1.10.245', '--vtep-mac', BIGIP_MAC, '--yes'],
      ...connectAs('annotator'),
    ]);

  const registerNode = (subnet: number, host: number, mac: string) =>
    store.put(formatLeaseKey(subnet), nodeLease(`10.1.10.${host}`, mac), 86_400);

  async function readAnnotatedMac(name: string): Promise<string | undefined> {
    const annotations = (await cluster.node(name))?.metadata.annotations;
    return JSON.parse(annotations?.['flannel.alpha.coreos.com/backend-data'] ?? '{}').VtepMAC;
  }

  /** Waits until the Endpoints controller has listed a pod in a field, or in neither field. */
  const waitForEndpoint = (ip: string, field: 'addresses' | 'notReadyAddresses' | null) =>
    waitUntil(`the Endpoints to show the state of ${ip}`, async () => {
      const { body } = await cluster.must('admin', 'GET', `${SHOP}/endpoints/web`);
      const subsets = (body['subsets'] ?? []) as Record<string, unknown>[];
      if (field === null) return !JSON.stringify(subsets).includes(`"${ip}"`);
      return subsets.some((subset) => JSON.stringify(subset[field] ?? []).includes(`"${ip}"`));
    });

  const namePod = (ip: string) => `web-${ip.replaceAll('.', '-')}`;

  async function setReadiness(podIP: string, isReady: boolean): Promise<void> {
    const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False' }];
    const status = { phase: 'Running', podIP, conditions };
    await cluster.must('admin', 'PATCH', `${SHOP}/pods/${namePod(podIP)}/status`, { status });
    await waitForEndpoint(podIP, isReady ? 'addresses' : 'notReadyAddresses');
  }

  async function startPod(ip: string, nodeName: string): Promise<void> {
    await create(`${SHOP}/pods`, {
      metadata: { name: namePod(ip), labels: { app: 'web' } },
      spec: {
        nodeName,
        automountServiceAccountToken: false,
        containers: [{ name: 'web', image: 'web' }],
      },
    });
    await setReadiness(ip, true);
  }

  const putMembers = (addresses: readonly string[], state: 'up' | 'down') =>
    putPool(
      bigip,
      POOL,
      addresses.map((address) => ({ address, port: 8080, state })),
    );

  async function createShop(): Promise<void> {
    await create('/api/v1/namespaces', { metadata: { name: 'shop' } });
    await create(`${SHOP}/serviceaccounts`, { metadata: { name: 'default' } });
    await create(`${SHOP}/services`, serviceOf('web', { selector: { app: 'web' } }));
    await create('/apis/networking.k8s.io/v1beta1/namespaces/shop/ingresses', {
      metadata: { name: 'web', annotations: { 'virtual-server.f5.com/ip': '192.0.2.80' } },
      spec: { backend: { serviceName: 'web', servicePort: 80 } },
    });
    for (const [ip, node] of Object.entries(PODS)) await startPod(ip, node);
  }

  async function deployCis(): Promise<void> {
    const url = '/apis/apps/v1/namespaces/kube-system/deployments';
    const labels = { app: 'cis' };
    const args = [
      `--bigip-url=${bigip.url}`,
      '--bigip-partition=k8s',
      '--pool-member-type=cluster',
      '--flannel-name=/Common/fl-tunnel',
    ];
    const containers = [{ name: 'cis', image: 'f5networks/k8s-bigip-ctlr:1.14.0', args }];
    await create(url, {
      metadata: { name: 'cis' },
      spec: {
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { containers } },
      },
    });
    const status = { observedGeneration: 1, replicas: 1, readyReplicas: 1, availableReplicas: 1 };
    await cluster.must('admin', 'PATCH', `${url}/cis/status`, { status });
  }

  async function createAccounts(): Promise<void> {
    const reader = readRules('reader.yaml');
    const omitRule = (resource: string) =>
      reader.filter(({ resources }) => !resources.includes(resource));
    const rulesByUser = {
      reader,
      annotator: readRules('rbac.yaml'),
      'without-endpoints': omitRule('endpoints'),
      'without-services': omitRule('services'),
      'without-ingresses': omitRule('ingresses'),
    };
    for (const [user, rules] of Object.entries(rulesByUser)) {
      await cluster.allow(user, rules);
      const listNodes = () => cluster.request(user, 'GET', '/api/v1/nodes');
      await waitUntil(`the role of ${user}`, async () => (await listNodes()).status === 200);
    }
  }

  beforeAll(async () => {
    cluster = await createRealCluster(kubernetesEtcd);
    await cluster.startOldKubernetes(findOldKubernetes() ?? '');
    for (const { number } of DEFAULT_TEST_NODES) await create('/api/v1/nodes', nodeObject(number));
    await createAccounts();
    await createShop();

    store = createEtcdTestClient(flannelEtcd, 'v2');
    await store.put(CONFIG_KEY, ORIGINAL_CONFIG);
    await registerNode(23, 151, NODE_1.mac);
    await registerNode(61, 152, NODE_2.mac);

    bigip = await startBigIp({ macs: TUNNEL_MACS });
    configureVxlanManually(bigip, {
      records: { [NODE_1.mac]: '10.1.10.151', [NODE_2.mac]: '10.1.10.152' },
      arp: { '10.244.23.5': NODE_1.mac, '10.244.61.5': NODE_2.mac },
    });
    putMembers(POD_IPS, 'up');
    putVirtualServer(bigip, '/k8s/ingress_192-0-2-80_80', {
      pool: POOL,
      destination: '192.0.2.80:80',
    });
    setup = inspectAs('annotator');
  }, 120_000);
  afterAll(async () => {
    cluster.stop();
    await bigip.stop();
  });

  it('add writes the lease and annotates the Nodes, with the permissions of rbac.yaml', async () => {
    const result = await add();
    expect(result).toEndWith(0);
    rollbackArgs = extractRollbackArgs(result);
    expect((await store.all())[BIGIP_LEASE_KEY]).toEqual({ value: LEASE_VALUE, expires: false });
    expect(await readAnnotatedMac('node-151')).toBe(NODE_1.mac);
    expect(await readAnnotatedMac('node-152')).toBe(NODE_2.mac);
  });

  it.each(['reader', 'annotator'])(
    'doctor matches the pool with its pods as the %s',
    async (user) => {
      const { code, find } = await inspectAs(user).diagnose();
      expect([code, find('bigip-pool-members')?.status]).toEqual([0, 'pass']);
    },
  );

  it.each(['endpoints', 'services'])(
    'doctor passes without %s, and names the permission',
    async (resource) => {
      const { code, find } = await inspectAs(`without-${resource}`).diagnose();
      expect([code, find('bigip-pool-members')]).toMatchObject([
        0,
        { status: 'skip', message: expect.stringContaining(`no permission to list ${resource} (`) },
      ]);
    },
  );

  it('doctor says that Ingresses were not read if it finds no CIS, and then if it finds one', async () => {
    const { find } = await inspectAs('reader').diagnose();
    expect(find('cis-publications')?.message).toContain('Ingresses were not read');

    await deployCis();
    const { stdout } = await inspectAs('reader').doctor();
    expect(stdout).toContain('Ingresses and AS3 ConfigMaps were not read');
  });

  it.each(['reader', 'without-ingresses'])(
    'doctor tells the user %s why Ingresses were not read',
    async (user) => {
      const { checks } = await inspectAs(user).diagnose();
      const messages = checks
        .filter(({ id }) => id === 'cis-publications')
        .map(({ message }) => message)
        .join('\n');
      expect(messages).toMatch(/Ingress resources were not checked: .* Kubernetes 1\.19/);
      expect(messages).not.toContain('Found no resource');
    },
  );

  it('doctor blames the pods, and not the tunnel, if they are not ready', async () => {
    for (const ip of POD_IPS) await setReadiness(ip, false);
    putMembers(POD_IPS, 'down');
    const { stdout } = await inspectAs('reader').doctor(['-o', 'json']);
    expect(stdout).toContain('"pods-not-ready"');
    expect((await inspectAs('reader').diagnose()).failedIds).toEqual([]);

    for (const ip of POD_IPS) await setReadiness(ip, true);
    putMembers(POD_IPS, 'up');
  });

  it('doctor passes while the pool still has a terminating pod', async () => {
    const oldPod = '10.244.23.7';
    await startPod(oldPod, 'node-151');
    // No kubelet confirms the deletion, so the pod stays terminating.
    await cluster.must('admin', 'DELETE', `${SHOP}/pods/${namePod(oldPod)}`);
    await waitForEndpoint(oldPod, null);
    bigip.put('net/arp', { name: `k8s-${oldPod}`, ipAddress: oldPod, macAddress: NODE_1.mac });
    putPool(bigip, POOL, [
      ...POD_IPS.map((address) => ({ address, port: 8080, state: 'up' as const })),
      { address: oldPod, port: 8080, state: 'up', connections: 9, traffic: 'unanswered' },
    ]);
    const { code, find } = await inspectAs('reader').diagnose();
    expect([code, find('bigip-pool-members')?.status]).toEqual([0, 'warn']);
    putMembers(POD_IPS, 'up');
  });

  it("doctor fails after a node's reboot, and add annotates the new MAC", async () => {
    const mac = '5a:7d:2e:91:0c:55';
    await registerNode(23, 151, mac);
    putPool(bigip, POOL, [
      { address: '10.244.23.5', port: 8080, state: 'down' },
      { address: '10.244.61.5', port: 8080, state: 'up' },
    ]);
    expect((await inspectAs('reader').diagnose()).code).toBe(2);

    expect(await add()).toEndWith(0);
    expect(await readAnnotatedMac('node-151')).toBe(mac);
  });

  it('watch annotates the next MAC, and restores the lease', async () => {
    expect(await setup.run(['init', '--from-live', ...connectAs('annotator')])).toEndWith(0);
    const watch = startWatch(['watch', ...connectAs('annotator')], {
      cwd: setup.folder,
      env: setup.env,
    });

    await registerNode(23, 151, NODE_1.mac);
    await watch.clock.advanceUntil(
      'the annotation',
      async () => (await readAnnotatedMac('node-151')) === NODE_1.mac,
    );
    await store.remove(BIGIP_LEASE_KEY);
    await watch.clock.advanceUntil(
      'the lease',
      async () => (await store.all())[BIGIP_LEASE_KEY]?.value === LEASE_VALUE,
    );
    await watch.stop();
    expect(await watch.result).toEndWith(0);
  });

  it('the rollback of add removes the lease and the annotations, and restores the config', async () => {
    rmSync(path.join(setup.folder, 'flannel-bigip.yaml'));
    expect(await setup.run([...rollbackArgs, '--yes', '--confirm', ETCD_PREFIX])).toEndWith(0);
    const keys = await store.all();
    expect([keys[BIGIP_LEASE_KEY], keys[CONFIG_KEY]?.value]).toEqual([undefined, ORIGINAL_CONFIG]);
    expect(await readAnnotatedMac('node-152')).toBeUndefined();
  });
});
