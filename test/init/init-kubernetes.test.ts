import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { parse } from 'yaml';
import { WIZARD_PROVIDERS } from '../../src/commands/init/connect.ts';
import type { InitOptions } from '../../src/commands/init/pure/options.ts';
import { ClusterReader } from '../../src/commands/init/wizard/read-cluster.ts';
import type { DecodedSnapshot } from '../../src/core/flannel/snapshot.ts';
import type { Runtime } from '../../src/io/output/runtime.ts';
import { systemClock } from '../../src/system-clock.ts';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite, bigipStoreJson } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { DECLINE_APPLY, ENTER, INTERRUPT, runWithPrompts } from '../support/cli/prompts.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import type { NodeObject } from '../support/kubernetes/node-store.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { ApiStatusError } from '../support/kubernetes/status.ts';
import { freePorts } from '../support/network/ports.ts';
import { buildSnapshot, node } from '../unit/snapshots.ts';

const device = useBigipSimulators();
const NODES = [leaseNode(151, 23), leaseNode(152, 61)];
const CONFIG = '{ "Network": "10.244.0.0/16", "SubnetLen": 24, "Backend": { "Type": "vxlan" } }';

/** Removes the VNI, which flannel before v0.14 omits, as does flannel-bigip for CIS. */
function withoutVni(node: NodeObject): NodeObject {
  return JSON.parse(JSON.stringify(node).replace('\\"VNI\\":1,', ''));
}

let api: ApiServer;
let bigip: BigIpSimulator;
let site: BigIpSite;

beforeEach(async () => {
  api = await startApiServer(NODES);
  api.configMaps.set('kube-flannel/configmaps/kube-flannel-cfg', { 'net-conf.json': CONFIG });
  bigip = await device();
  site = new BigIpSite([bigip]);
});
afterEach(() => api.stop());

/** Runs `init` twice, and takes the fingerprint from the error of the first run. */
async function init(...line: readonly string[]) {
  const initArgs = ['init', '--yes', '--force', ...line];
  const refused = await site.run([...initArgs, '--bigip', bigip.url]);
  const fingerprint = /[0-9A-F]{2}(:[0-9A-F]{2}){31}/.exec(refused.stderr)?.[0];
  return site.run([...initArgs, '--bigip', `${bigip.url},fingerprint=${fingerprint}`]);
}

const written = () => parse(readFileSync(path.join(site.folder, 'flannel-bigip.yaml'), 'utf8'));

describe('init when flannel stores its leases in Kubernetes', () => {
  it('writes a site file that apply and doctor accept, from a kubeconfig and a management address', async () => {
    const kubeconfig = api.kubeconfig('admin');
    expect(await init('--kubeconfig', kubeconfig)).toEndWith(0, {
      stderr: ['Found 2 Nodes', 'flannel, which stores its leases in Kubernetes'],
    });
    expect(written()).toMatchObject({
      subnetManager: 'kubernetes',
      kubernetes: { kubeconfig, context: 'test' },
      network: { Network: '10.244.0.0/16', Backend: { Type: 'vxlan' } },
      bigips: [{ mode: 'static-routes', publicIP: '10.1.10.245' }],
    });
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect(await site.run(['doctor'])).toEndWith(0);
  });

  it("prompts for the API server's URL if the kubeconfig points to an unreachable localhost", async () => {
    const [port] = await freePorts(1);
    const kubeconfig = api.kubeconfig('admin');
    const text = readFileSync(kubeconfig, 'utf8');
    writeFileSync(kubeconfig, text.replace(api.url, `https://127.0.0.1:${port}`));
    const line = ['init', '--kubeconfig', kubeconfig, '--without-bigip', '-f', 'new.yaml'];
    expect(
      await runWithPrompts(line, site.folder, [
        ['API server URL:', `${api.url}${ENTER}`],
        ['Site name:', ENTER],
        ['Write new.yaml?', ENTER],
        DECLINE_APPLY,
      ]),
    ).toEndWith(0);
    const { kubernetes } = parse(readFileSync(path.join(site.folder, 'new.yaml'), 'utf8'));
    expect(kubernetes.server).toEqual(api.url);
    expect(await site.run(['list', '-f', 'new.yaml'])).toEndWith(0);
  });

  it("prompts for another subnet if the one from a flag is a Node's", async () => {
    const entry = `${bigip.url},ca=${bigip.ca},name=f5,subnet=10.244.23.0/24`;
    const line = ['init', '--kubeconfig', api.kubeconfig('admin'), '--name', 'a', '--bigip', entry];
    expect(
      await runWithPromptsInProcess(
        line,
        site.folder,
        [
          ['Subnet 10.244.23.0/24 of f5 is already in use as the podCIDR of Node node-151', ''],
          ['f5: pod subnet to reserve: (10.244.255.0/24)', INTERRUPT],
        ],
        { env: site.env },
      ),
    ).toEndWith(130);
  });

  it("offers the subnet of a typed self IP, unless that subnet is a Node's", async () => {
    const entry = `${bigip.url},ca=${bigip.ca},name=f5,subnet=10.244.23.0/24`;
    const line = ['init', '--kubeconfig', api.kubeconfig('admin'), '--name', 'a', '--bigip', entry];
    const clearLine = '\u0015';
    const { screen } = await runWithPromptsInProcess(
      line,
      site.folder,
      [
        ['f5: pod subnet to reserve:', ENTER],
        ['f5: overlay self IP', `10.244.23.10${ENTER}`],
        ['10.244.23.0/24, which cannot be reserved.', `${clearLine}10.244.200.10${ENTER}`],
        ['Reserve 10.244.200.0/24 instead?', ENTER],
        ['run in the cluster?', INTERRUPT],
      ],
      { env: site.env },
    );
    expect(screen).toContain('subnet=10.244.200.0/24');
    expect(screen).not.toContain('If the tunnel already has a self IP');
  });

  it("warns if kubectl's context is a different cluster than the site file's", async () => {
    await init('--kubeconfig', api.kubeconfig('admin'));
    const otherApi = await startApiServer([]);
    const cancelAtPrompt = ['flannel-bigip.yaml already defines the site', INTERRUPT] as const;
    for (const [KUBECONFIG, isOtherCluster] of [
      [otherApi.kubeconfig('admin'), true],
      [api.kubeconfig('admin'), false],
    ] as const) {
      const { screen } = await runWithPrompts(['init'], site.folder, [cancelAtPrompt], {
        env: { KUBECONFIG },
      });
      expect(screen.replace(/\s+/g, '').includes(`anotherclusterat${otherApi.url}`)).toBe(
        isOtherCluster,
      );
    }
    await otherApi.stop();
  });

  it('accepts a node list instead of cluster access', async () => {
    writeFileSync(
      path.join(site.folder, 'nodes.json'),
      JSON.stringify({ kind: 'List', items: NODES }),
    );
    expect(await init('--node-list', 'nodes.json', '--network', '10.244.0.0/16')).toEndWith(0);
    expect(written().kubernetes).toEqual({ nodeList: 'nodes.json' });
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
  });

  it('ignores the default kubeconfig if the selected etcd has node leases', async () => {
    const env = { KUBECONFIG: api.kubeconfig('admin') };
    const line = ['init', '--yes', '--without-bigip', '-f', '-', '--endpoints', 'file:store.json'];
    const { stdout, stderr } = await site.run(line, { env });
    expect(parse(stdout)).toMatchObject({ etcd: { endpoints: [expect.stringMatching(/^file:/)] } });
    expect(stderr).not.toContain('Kubernetes');
  });

  it('finds the kubeconfig that kubectl would use, unless the etcd of this host has nodes', async () => {
    const kubeconfig = api.kubeconfig('admin');
    const env = { KUBECONFIG: `/nowhere:${kubeconfig}` };
    const world = {
      cwd: site.folder,
      env,
      stdin: process.stdin,
      stderr: process.stderr,
      clock: systemClock,
      formatAdvice: String,
    };
    const readWithEtcd = (live: DecodedSnapshot | null) =>
      new ClusterReader(
        {},
        site.folder,
        null,
        async () => live,
        world as unknown as Runtime,
        WIZARD_PROVIDERS,
      ).find();
    expect(await readWithEtcd(buildSnapshot({ leases: [node(20)] }))).toBeNull();
    expect((await readWithEtcd(null))?.kubernetes).toEqual({ context: 'test' });
    // The same for another pod network.
    const subnets = { 'k8s.ovn.org/node-subnets': '{"default":"10.48.4.0/23"}' };
    for (const { metadata } of api.store.all()) api.store.remove(metadata.name);
    api.store.create(nodeObject(153, { annotations: subnets }));
    expect(await readWithEtcd(buildSnapshot({ leases: [node(20)] }))).toBeNull();
    expect(await readWithEtcd(null)).toMatchObject({ cni: 'ovn-kubernetes' });
  });

  it("explains why kubectl's current cluster was not used", async () => {
    const readHint = async (KUBECONFIG: string) => {
      const world = {
        cwd: site.folder,
        env: { KUBECONFIG },
        stdin: process.stdin,
        stderr: process.stderr,
        clock: systemClock,
        formatAdvice: String,
      };
      const read = async () => null;
      const reader = new ClusterReader(
        {},
        site.folder,
        null,
        read,
        world as unknown as Runtime,
        WIZARD_PROVIDERS,
      );
      expect(await reader.find()).toBeNull();
      return reader.hint;
    };
    const kubeconfig = api.kubeconfig('admin');
    await api.stop();
    expect(await readHint(kubeconfig)).toMatch(
      /^Failed to read kubectl's current cluster\. .*--kubeconfig/,
    );
    const hint = await readHint('/nowhere');
    expect(hint).toMatch(
      /^No kubeconfig was found\. Assuming that the cluster uses flannel with etcd\. .*--kubeconfig.*--node-list nodes.json:\n/,
    );
    expect(hint).toContain('\n  kubectl get nodes,endpointslices -A -o json > nodes.json');
  });

  describe('before v0.14, whose annotations are like those for CIS,', () => {
    const find = async (options: InitOptions, live: DecodedSnapshot | null = null) => {
      const env = { KUBECONFIG: api.kubeconfig('admin') };
      const world = {
        cwd: site.folder,
        env,
        stdin: process.stdin,
        stderr: process.stderr,
        clock: systemClock,
        formatAdvice: String,
      } as unknown as Runtime;
      const read = async () => live;
      return new ClusterReader(options, site.folder, null, read, world, WIZARD_PROVIDERS).find();
    };
    const serve = async (nodes: readonly NodeObject[]) => {
      await api.stop();
      api = await startApiServer(nodes.map(withoutVni));
    };

    it('recognises flannel by its ConfigMap', async () => {
      await serve(NODES);
      api.configMaps.set('kube-system/configmaps/kube-flannel-cfg', { 'net-conf.json': CONFIG });
      expect(await find({})).toMatchObject({ network: { Network: '10.244.0.0/16' } });
      expect(await find({}, buildSnapshot({ leases: [node(20)] }))).toBeNull();
    });

    it('recognises flannel without a ConfigMap only in an explicitly selected cluster', async () => {
      await serve(NODES);
      expect(await find({})).toBeNull();
      const contextOptions = { context: 'test' };
      expect(await find(contextOptions)).toMatchObject({ kubernetes: { context: 'test' } });
      expect(await find(contextOptions, buildSnapshot({ leases: [node(20)] }))).toBeNull();
    });

    it('recognises flannel by the FlannelIsUp condition, or by a backend other than vxlan', async () => {
      const flannelUpCondition = {
        type: 'NetworkUnavailable',
        status: 'False',
        reason: 'FlannelIsUp',
      };
      await serve(NODES.map((node) => ({ ...node, status: { conditions: [flannelUpCondition] } })));
      expect(await find({})).toMatchObject({ cni: 'flannel' });
      await serve(
        NODES.map((node) => JSON.parse(JSON.stringify(node).replace('vxlan', 'wireguard'))),
      );
      expect(await find({})).toMatchObject({ cni: 'flannel' });
    });

    it('assumes etcd if the Nodes have no podCIDR', async () => {
      await serve(NODES.map((node) => ({ ...node, spec: {} })));
      expect(await find({ context: 'test' })).toBeNull();
    });
  });

  it.each([
    ['public-ipv6', { EnableIPv6: true, IPv6Network: 'fd00:10:244::/48' }],
    ['other', {}],
  ])("includes the Nodes' IPv6 subnets only if flannel uses them: %s", async (annotation, ipv6) => {
    const items = NODES.map((node, i) => {
      const podCIDRs = [`10.244.${i}.0/24`, `fd00:10:244:${i}::/64`];
      const name = `flannel.alpha.coreos.com/${annotation}`;
      const annotations = { ...node.metadata.annotations, [name]: `fd00::${i}` };
      return {
        ...node,
        metadata: { ...node.metadata, annotations },
        spec: { podCIDR: podCIDRs[0], podCIDRs },
      };
    });
    const input = JSON.stringify({ kind: 'List', items });
    const line = ['init', '--yes', '--without-bigip', '--network', '10.244.0.0/16', '-f', '-'];
    const { stdout } = await site.run([...line, '--node-list', '-'], { input });
    const network = { Network: '10.244.0.0/16', ...ipv6, Backend: { Type: 'vxlan' } };
    expect(parse(stdout).network).toEqual(network);
  });

  it('prefers a cluster flag to etcd settings in the environment', async () => {
    const env = { ETCDCTL_ENDPOINTS: 'file:store.json' };
    const line = ['init', '--yes', '--without-bigip', '-f', '-'];
    const explicitResult = await site.run([...line, '--kubeconfig', api.kubeconfig('admin')], {
      env,
    });
    expect(parse(explicitResult.stdout)).toMatchObject({ subnetManager: 'kubernetes' });
  });

  it('points out the cluster if the selected etcd has no node leases', async () => {
    const env = { KUBECONFIG: api.kubeconfig('admin') };
    const line = ['init', '--yes', '--without-bigip', '-f', '-', '--network', '10.244.0.0/16'];
    writeFileSync(path.join(site.folder, 'empty.json'), bigipStoreJson({}, []));
    const { stdout, stderr } = await site.run([...line, '--endpoints', 'file:empty.json'], { env });
    expect(parse(stdout)).toHaveProperty('etcd');
    expect(stderr.replace(/\s+/g, ' ')).toContain(
      `kubectl's kubeconfig (context test) describes a cluster in which flannel stores its leases in Kubernetes (--kube-subnet-mgr). The selected etcd has no node leases`,
    );
  });

  it('succeeds if the API server fails to return the ConfigMap', async () => {
    vi.spyOn(api.configMaps, 'get').mockImplementation(() => {
      throw new ApiStatusError(500, 'etcdserver: request timed out');
    });
    const line = ['init', '--yes', '--without-bigip', '-f', '-', '--network', '10.244.0.0/16'];
    const kubeconfigArgs = ['--kubeconfig', api.kubeconfig('admin'), '--timeout', '2s'];
    const { stdout } = await site.run([...line, ...kubeconfigArgs]);
    expect(parse(stdout)).toMatchObject({ subnetManager: 'kubernetes' });
  });

  it('rejects a context that is not in the default kubeconfig', async () => {
    const env = { KUBECONFIG: api.kubeconfig('admin') };
    const line = ['init', '--yes', '--without-bigip', '-f', '-', '--context', 'tset'];
    expect(await site.run(line, { env })).toEndWith(64, {
      stderr: ['has no context named "tset"'],
    });
  });

  it('keeps "-" as the node list path for a site file in another folder', async () => {
    const line = ['init', '--yes', '--without-bigip', '--network', '10.244.0.0/16'];
    const input = JSON.stringify({ kind: 'List', items: NODES });
    const folder = path.join(site.folder, 'sites');
    mkdirSync(folder);
    await site.run([...line, '--node-list', '-', '-f', 'sites/a.yaml'], { input });
    expect(parse(readFileSync(path.join(folder, 'a.yaml'), 'utf8')).kubernetes).toEqual({
      nodeList: '-',
    });
  });
});

describe('init detects the CNI plugin from pod IPs:', () => {
  const SLICES = '/apis/discovery.k8s.io/v1/endpointslices';
  const BLOCKS = '/apis/crd.projectcalico.org/v1/blockaffinities';
  const CILIUM_NODES = '/apis/cilium.io/v2/ciliumnodes';
  const NUMBERS = [151, 152];
  const line = ['init', '--yes', '--without-bigip', '-f', '-'];

  /** Nodes with podCIDRs; three pods on each. */
  const serve = (reason: string, podIpFor: (node: number, i: number) => string) => {
    for (const { metadata } of api.store.all()) api.store.remove(metadata.name);
    const conditions = [{ type: 'NetworkUnavailable', status: 'False', reason }];
    for (const n of NUMBERS) {
      const { status, ...node } = nodeObject(n);
      const podCIDR = `10.244.${n}.0/24`;
      const updatedStatus = { ...(status as object), conditions };
      api.store.create({ ...node, spec: { podCIDR, podCIDRs: [podCIDR] }, status: updatedStatus });
    }
    const pods = NUMBERS.flatMap((n) =>
      [2, 3, 4].map((i) => [podIpFor(n, i), `node-${n}`] as const),
    );
    api.lists.set(SLICES, [sliceOf('web', Object.fromEntries(pods))]);
  };
  /** With the kubeconfig that kubectl would use, and with a list of the same objects. */
  const initFromApiAndList = async () => {
    const items = [...api.store.all(), ...[...api.lists.values()].flat()];
    const input = JSON.stringify({ kind: 'List', items });
    return [
      await site.run(line, { env: { KUBECONFIG: api.kubeconfig('admin') } }),
      await site.run([...line, '--node-list', '-'], { input }),
    ];
  };

  it('Calico, although the Nodes indicate Cilium', async () => {
    serve('CiliumIsUp', (n, i) => `10.48.0.${(n - 150) * 64 + i}`);
    const ciliumNodes = NUMBERS.map((n) => ({
      ...{ kind: 'CiliumNode', metadata: { name: `node-${n}` } },
      spec: { ipam: { podCIDRs: [`10.0.${n}.0/24`] } },
    }));
    const blocks = NUMBERS.map((n) => ({
      ...{ kind: 'BlockAffinity', metadata: { name: `block-${n}` } },
      spec: { cidr: `10.48.0.${(n - 150) * 64}/26`, node: `node-${n}`, state: 'confirmed' },
    }));
    api.lists.set(CILIUM_NODES, ciliumNodes).set(BLOCKS, blocks);
    for (const result of await initFromApiAndList()) {
      expect(result).toEndWith(0, {
        stdout: ['cni: calico', '10.48.0.0/16'],
        stderr: [
          'The CNI plugin is calico. 6 of 6 pod IPs are in a pod subnet of their node.',
          'Inferred the cluster CIDR 10.48.0.0/16 from the node subnets. Use --network to override it.',
        ],
      });
    }
  });

  it('Antrea, which does not annotate Nodes', async () => {
    serve('RouteCreated', (n, i) => `10.244.${n}.${i}`);
    for (const result of await initFromApiAndList())
      expect(result).toEndWith(0, { stdout: ['cni: pod-cidr'] });
    // Without pods nothing speaks against it.
    api.lists.clear();
    for (const result of await initFromApiAndList()) {
      expect(result).toEndWith(0, {
        stdout: ['cni: pod-cidr'],
        stderr: ['could not identify the CNI plugin'],
      });
    }
  });

  it('Kube-OVN, which is unsupported', async () => {
    serve('RouteCreated', (n, i) => `10.244.0.${2 * i + (n % 2)}`);
    for (const result of await initFromApiAndList()) {
      expect(result).toEndWith(1, {
        stdout: '',
        stderr: [
          '10.244.0.5 runs on node-151, but 10.244.0.4 runs on node-152',
          'Use NodePort Services',
        ],
      });
    }
  });
});
