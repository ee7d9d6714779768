import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { WIZARD_PROVIDERS } from '../../src/commands/init/connect.ts';
import { ClusterReader } from '../../src/commands/init/wizard/read-cluster.ts';
import type { DecodedSnapshot } from '../../src/core/flannel/snapshot.ts';
import type { Runtime } from '../../src/io/output/runtime.ts';
import { systemClock } from '../../src/system-clock.ts';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import {
  buildCluster,
  type ClusterShape,
  UNSUPPORTED_CLUSTERS,
} from '../support/kubernetes/unsupported-clusters.ts';
import { siteFileHeader } from '../support/sites.ts';
import { buildSnapshot, node } from '../unit/snapshots.ts';

const startBigip = useBigipSimulators();

async function serve(shape: ClusterShape) {
  const { nodes, slices } = buildCluster(shape);
  const api = await startApiServer(nodes);
  onTestFinished(() => api.stop());
  api.lists.set('/apis/discovery.k8s.io/v1/endpointslices', slices);
  if (shape.objects) api.lists.set(shape.objects.path, shape.objects.items);
  const items = [...nodes, ...slices, ...(shape.objects?.items ?? [])];
  return { kubeconfig: api.kubeconfig('admin'), nodeList: JSON.stringify({ kind: 'List', items }) };
}

it.each([
  ['AWS VPC CNI', 'pod-cidr'],
  ['Cilium in ENI mode', 'cilium'],
  ['OpenShift SDN', 'ovn-kubernetes'],
  ["Calico's etcd datastore", 'calico'],
] as const)('every command explains a cluster with %s', async (name, cni) => {
  const { kubeconfig, nodeList } = await serve(UNSUPPORTED_CLUSTERS[name]);
  const bigip = await startBigip();
  const site = new BigIpSite([bigip]);
  const nodeListFile = path.join(site.folder, 'nodes.json');
  writeFileSync(nodeListFile, nodeList);
  const siteFile = path.join(site.folder, 'manual.yaml');

  const expectRejection = async (args: readonly string[], status: number) => {
    const result = await site.run(args);
    const output = `${result.stdout} ${result.stderr}`.replace(/\s+/g, ' ');
    expect(result).toEndWith(status);
    expect(output).toContain(name);
    expect(output).not.toMatch(/netmask|flannel-bigip init|Failed to read/);
  };

  for (const [flag, key, file] of [
    ['--kubeconfig', 'kubeconfig', kubeconfig],
    ['--node-list', 'nodeList', nodeListFile],
  ] as const) {
    await expectRejection(['init', '--yes', '--without-bigip', '-f', 'new.yaml', flag, file], 1);
    expect(existsSync(path.join(site.folder, 'new.yaml'))).toBe(false);

    writeFileSync(
      siteFile,
      `${siteFileHeader('manual')}cni: ${cni}
kubernetes: { ${key}: ${file} }
network: [10.244.0.0/16]
bigips:
  - name: bigip-1
    mode: static-routes
    publicIP: 10.1.10.245
    management: { url: "${bigip.url}", ca: ${bigip.ca} }
`,
    );
    await expectRejection(['diff', '-f', siteFile], 1);
  }

  await expectRejection(['doctor', '-f', siteFile], 2);
  await expectRejection(['apply', '--yes', '-f', siteFile], 1);
  expect(await site.run(['remove', 'bigip-1', '--yes', '-f', siteFile])).toEndWith(0);
  expect(
    bigip.requests.filter(({ method, path }) => method !== 'GET' && path.includes('/net/')),
  ).toEqual([]);
});

it.each([
  ['--kubeconfig', 'kubeconfig'],
  ['--node-list', 'nodeList'],
] as const)(
  'every command warns about a leftover annotation and continues, with %s',
  async (flag, key) => {
    const { kubeconfig, nodeList } = await serve(UNSUPPORTED_CLUSTERS['Kube-OVN']);
    const source = key === 'nodeList' ? 'nodes.json' : kubeconfig;
    const bigip = await startBigip();
    const site = new BigIpSite([bigip], {
      'nodes.json': nodeList,
      'flannel-bigip.yaml': `${siteFileHeader('manual')}cni: pod-cidr
kubernetes: { ${key}: ${source} }
network: [10.244.0.0/16]
bigips:
  - name: bigip-1
    mode: static-routes
    publicIP: 10.1.10.245
    management: { url: "${bigip.url}", ca: ${bigip.ca} }
`,
    });

    const expectWarning = async (args: readonly string[], status: number) => {
      const result = await site.run(args);
      const output = `${result.stdout} ${result.stderr}`.replace(/[\s#]+/g, ' ');
      expect(result).toEndWith(status);
      expect(output).toMatch(
        /may use Kube-OVN\. Found .* on Nodes node-1.*needs the IPs of five pods/,
      );
      return output;
    };

    await expectWarning(['init', '--yes', '--without-bigip', '-f', 'new.yaml', flag, source], 0);
    expect(await expectWarning(['diff', '--tmsh'], 2)).toMatch(/create net route .*10\.244\.2\.0/);
    await expectWarning(['diff', '--only', 'bigip-1'], 2);
    await expectWarning(['apply', '--yes'], 0);
    await expectWarning(['diff'], 0);
    await expectWarning(['doctor'], 0);
    expect(await site.run(['doctor', 'bundle', 'case.tar.gz'])).toEndWith(0);
    await expectWarning(['doctor', '--from', 'case.tar.gz'], 0);
  },
);

it('adds inconclusive evidence to the error if the pod subnets cannot be read', async () => {
  const { kubeconfig } = await serve({ reason: 'CalicoIsUp' });
  const site = new BigIpSite([await startBigip()], {
    'flannel-bigip.yaml': `${siteFileHeader('manual')}cni: calico
kubernetes: { kubeconfig: ${kubeconfig} }
network: [10.244.0.0/16]
bigips: [{ name: bigip-1, mode: static-routes, publicIP: 10.1.10.245 }]
`,
  });
  const result = await site.run(['diff']);
  expect(result).toEndWith(1);
  expect(`${result.stdout} ${result.stderr}`.replace(/\s+/g, ' ')).toMatch(
    /resource type BlockAffinity\. This cluster may use Calico's etcd datastore/,
  );
});

it('init assumes flannel with etcd for an unidentified CNI plugin only if something points to etcd', async () => {
  const { kubeconfig } = await serve({ cloud: 'aws', podIp: (n, pod) => `10.244.${n}.${pod}` });
  const { stdin, stderr } = process;
  const runtime = { cwd: '/', env: {}, stdin, stderr, clock: systemClock } as unknown as Runtime;
  const find = (etcdSelectedBy: 'host' | null, etcdState: DecodedSnapshot | null) =>
    new ClusterReader(
      { kubeconfig },
      '/',
      etcdSelectedBy,
      async () => etcdState,
      runtime,
      WIZARD_PROVIDERS,
    ).find();

  await expect(find(null, null)).rejects.toMatchObject({
    exit: 1,
    message: expect.stringMatching(
      /^Could not identify the CNI plugin\..* 10\.244\.1\.2 on node-1/,
    ),
    fix: expect.stringMatching(/--endpoints.*`cni`/),
  });
  expect(await find('host', null)).toBeNull();
  expect(await find(null, buildSnapshot({ leases: [node(20)] }))).toBeNull();
});

it('init asks for etcd if the annotated Nodes in a node list have no podCIDR', async () => {
  const { metadata, ...rest } = leaseNode(151, 23);
  const annotations = {
    ...metadata.annotations,
    'flannel.alpha.coreos.com/backend-data': '{"VtepMAC":"5a:7d:2e:91:00:97"}',
  };
  const items = [{ ...rest, metadata: { ...metadata, annotations }, spec: {} }];
  const site = new BigIpSite([await startBigip()], { 'nodes.json': JSON.stringify({ items }) });

  const flags = ['--node-list', 'nodes.json', '--network', '10.244.0.0/16', '-f', 'new.yaml'];
  const result = await site.run(['init', '--yes', '--without-bigip', ...flags]);
  expect(result).toEndWith(1, { stderr: ['--endpoints'] });
  expect(existsSync(path.join(site.folder, 'new.yaml'))).toBe(false);
});

it('diff says that flannel-bigip may not be needed if the self IP is in the pod network', async () => {
  const site = new BigIpSite([await startBigip()], {
    'flannel-bigip.yaml': `${siteFileHeader('manual')}cni: pod-cidr
network: [10.50.0.0/16]
bigips: [{ name: bigip-1, mode: static-routes, publicIP: 10.50.3.10 }]
`,
  });
  const { stdout, stderr } = await site.run(['diff']);
  expect(`${stdout} ${stderr}`.replace(/\s+/g, ' ')).toContain('flannel-bigip is not needed');
});

it('init does not ask for --endpoints if it is passed together with a node list', async () => {
  const items = [nodeObject(151)];
  const site = new BigIpSite([await startBigip()], { 'nodes.json': JSON.stringify({ items }) });
  const flags = ['--node-list', 'nodes.json', '--network', '10.244.0.0/16', '-f', 'new.yaml'];
  const etcdFlags = ['--endpoints', 'http://127.0.0.1:2379', '--offline'];
  expect(await site.run(['init', '--yes', '--without-bigip', ...flags, ...etcdFlags])).toEndWith(0);
});
