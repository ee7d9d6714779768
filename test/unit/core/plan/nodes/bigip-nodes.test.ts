import { describe, expect, it } from 'vitest';
import {
  BACKEND_DATA,
  buildFlannelAnnotations,
} from '../../../../../src/core/flannel/annotations.ts';
import { renderFindingFix } from '../../../../../src/core/model/finding.ts';
import type { KubeNode } from '../../../../../src/core/model/kube-node.ts';
import { createReading } from '../../../../../src/core/model/reading.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import { completeChangeWithMac } from '../../../../../src/core/plan/etcd/macs.ts';
import { planBigipNodes } from '../../../../../src/core/plan/nodes/bigip-nodes.ts';
import { kubeNode, read } from '../../../commands/doctor/pure/observations.ts';
import { rendered } from '../../../rendered.ts';
import { buildSite, NETWORK } from '../../../snapshots.ts';
import { UNCONFIGURED_DEVICE } from '../bigip/states.ts';

const MAC = '00:0c:29:2e:db:2e';
const UNIT = { name: 'bigip-1', publicIP: '10.1.10.245', vtepMAC: MAC };
const NEAR = {
  ...UNCONFIGURED_DEVICE,
  selfIps: [{ ...UNCONFIGURED_DEVICE.selfIps[0], address: '10.1.10.245/24' }],
};

function machine(n: number, parts: Partial<KubeNode> = {}): KubeNode {
  const podCIDR = `10.244.${n}.0/24`;
  return kubeNode(n, { podCIDR, podCIDRs: [podCIDR], kubelet: 'v1.31.2', ...parts });
}

/** Builds a manually created Node for the BIG-IP. */
function buildManualNode(parts: Partial<KubeNode> = {}): KubeNode {
  const annotations = buildFlannelAnnotations('10.1.10.245', '00:00:00:00:00:01');
  return { ...machine(99), name: 'f5', kubelet: undefined, annotations, ...parts };
}

function buildObservedState(nodes: readonly KubeNode[], clusterCidr: string | null = null) {
  return {
    ...NO_OPTIONAL_READINGS,
    etcd: { state: 'skipped', why: '' } as const,
    host: { state: 'skipped', why: '' } as const,
    nodes: read(nodes),
    bigips: new Map([
      ['bigip-1', read({ device: NEAR as typeof UNCONFIGURED_DEVICE, unsaved: null })],
    ]),
    daemonSets: createReading(['monitoring/agent']),
    clusterCidr: createReading(clusterCidr),
  };
}

function plan(
  nodes: readonly KubeNode[],
  extraFields: object = {},
  network: object = NETWORK,
  clusterCidr: string | null = '10.244.0.0/16',
) {
  const site = buildSite({
    subnetManager: 'kubernetes',
    network,
    bigips: [{ ...UNIT, ...extraFields }],
  });
  const { changes, findings, risks } = planBigipNodes(
    site,
    buildObservedState(nodes, clusterCidr),
    new Set(),
  );
  return {
    changes: changes.map(({ action, object }) => `${action} ${object}`),
    rules: findings.map(({ rule, severity }) => `${severity} ${rule}`),
    messages: findings.map(({ message }) => message).join(),
    fixes: findings.map(({ fix }) => fix),
    risks,
    fields: changes.flatMap(({ fields }) => fields),
  };
}

describe('the placeholder Node of a BIG-IP', () => {
  it('is created, with a warning about DaemonSet pods that will stay Pending', () => {
    const { changes, rules, messages } = plan([machine(11)]);
    expect({ changes, rules }).toEqual({
      changes: ['create bigip-1'],
      rules: ['warning node-never-ready'],
    });
    expect(messages).toContain('DaemonSet pods on this Node will stay Pending: monitoring/agent.');
  });

  it.each([
    ['a cloud would delete it', { providerID: 'aws:///eu-west-1a/i-0abc' }, 'cloud-deletes-node'],
    [
      'Oracle Cloud would delete it',
      { providerID: 'ocid1.instance.oc1.phx.abc' },
      'cloud-deletes-node',
    ],
    ['Alibaba Cloud would delete it', { providerID: 'cn-hangzhou.i-bp1abc' }, 'cloud-deletes-node'],
    ['a machine has its name', { name: 'bigip-1' }, 'node-name-taken'],
  ])('is not created when %s', (_, parts, rule) => {
    expect(plan([machine(11, parts)])).toMatchObject({ changes: [], rules: [`error ${rule}`] });
  });

  it.each([
    ['k3s://node-11', []],
    ['rke2://node-11', []],
    ['kind://docker/kind/node-11', []],
    ['metal3://metal3/host-11/machine-11', []],
    ['byoh://host-11', ['warning cloud-deletes-node']],
  ])(
    'is created with the providerID %s, and warns only about an unknown provider: %j',
    (providerID, warnings) => {
      expect(plan([machine(11, { providerID })])).toMatchObject({
        changes: ['create bigip-1'],
        rules: [...warnings, 'warning node-never-ready'],
      });
    },
  );

  it('is not created when one machine of many is in a cloud', () => {
    const nodes = [{ providerID: 'byoh://host-11' }, { providerID: 'azure:///vm-12' }];
    expect(plan(nodes.map((parts, i) => machine(11 + i, parts))).changes).toEqual([]);
  });

  it('is not created when nodes would send packets past the tunnel', () => {
    const network = { ...NETWORK, Backend: { Type: 'vxlan', DirectRouting: true } };
    expect(plan([machine(11)], {}, network).rules).toEqual(['error vxlan-direct-routing']);
  });

  it('is adopted if it was created manually, and its MAC is updated in place', () => {
    expect(plan([machine(11), buildManualNode()])).toMatchObject({
      changes: ['update f5'],
      risks: [],
    });
  });

  it('is not changed if only its labels differ', () => {
    const labels = { 'topology.kubernetes.io/region': 'bigip' };
    const annotations = buildFlannelAnnotations('10.1.10.245', UNCONFIGURED_DEVICE.mac ?? MAC);
    expect(plan([machine(11), buildManualNode({ labels, annotations })]).changes).toEqual([]);
  });

  const withBackendData = (text: string) =>
    buildManualNode({
      annotations: { ...buildFlannelAnnotations('10.1.10.245', MAC), [BACKEND_DATA]: text },
      isReady: false,
    });

  it.each([
    `{"VNI":1,"VtepMAC":"${MAC}"}`,
    `{ "vtepmac": "${MAC.toUpperCase()}" }`,
    `{"VtepMAC":"${MAC.replaceAll(':', '-')}"}`,
  ])('is not changed if flanneld reads the right MAC from %s', (text) => {
    expect(plan([machine(11), withBackendData(text)])).toMatchObject({ changes: [], rules: [] });
  });

  it('keeps its VNI when its MAC is updated', () => {
    const node = withBackendData('{"VNI":4096,"VtepMAC":"02:00:00:00:00:01"}');
    expect(plan([machine(11), node]).fields).toMatchObject([
      { after: `{"VtepMAC":"${MAC}","VNI":4096}` },
    ]);
  });

  it('is an error if its MAC is one that the site file would reject', () => {
    const node = withBackendData('{"VtepMAC":"01:00:5e:00:00:01"}');
    const fields = { vtepMAC: undefined, management: { url: 'https://bigip' } };
    expect(plan([machine(11), node], fields).rules).toEqual(['error vtep-mac-unusable']);
  });

  it.each([
    ['10.9.50.0/24', ['error bigip-outside-network']],
    ['10.244.50.0/31', ['error bigip-subnet-length']],
    // Kubernetes allocates the first subnet like any other, and it works.
    ['10.244.0.0/24', []],
  ])('with the podCIDR %s has the findings %j', (podCIDR, rules) => {
    const node = buildManualNode({ podCIDR, podCIDRs: [podCIDR] });
    expect(plan([machine(11), node]).rules).toEqual(rules);
  });

  it("is not blamed if the nodes are outside the site file's pod network too", () => {
    const { fixes } = plan(
      [machine(11), buildManualNode()],
      {},
      { Network: '10.42.0.0/16', Backend: { Type: 'vxlan' } },
    );
    expect(fixes.map(String)).toEqual([expect.stringContaining('Set network.Network')]);
  });

  it('is recreated if it has no podCIDR, because flanneld misses one that is added later', () => {
    const none = { name: 'bigip-1', podCIDR: null, podCIDRs: [], annotations: {} };
    const { changes, risks } = plan([machine(11), buildManualNode(none)]);
    expect({ changes, risks }).toEqual({
      changes: ['delete bigip-1', 'create bigip-1'],
      risks: [],
    });
  });

  it.each([
    ['an error if the subnet is outside the cluster CIDR', '10.244.0.0/18', 'error'],
    ['a warning if the cluster CIDR cannot be read', null, 'warning'],
  ])('with a declared subnet is %s', (_, cidr, severity) => {
    const { rules } = plan([machine(11)], { subnet: '10.244.100.0/24' }, NETWORK, cidr);
    expect(rules[0]).toBe(`${severity} outside-cluster-cidr`);
  });

  it('is no risk if Kubernetes allocates its subnet, although IPv6 comes first', () => {
    const podCIDR = 'fd00:244:0:11::/64';
    const nodes = [machine(11, { podCIDR, podCIDRs: [podCIDR, '10.244.11.0/24'] })];
    expect(plan(nodes)).toMatchObject({ changes: ['create bigip-1'], risks: [] });
    expect(plan(nodes, { subnet: '10.244.100.0/24' }).risks).toMatchObject([
      { id: 'first-pod-cidr-ipv6' },
    ]);
  });

  it("is not recreated with another subnet if all machines are outside the site's network", () => {
    const moved = machine(11, { podCIDR: '10.80.11.0/24', podCIDRs: ['10.80.11.0/24'] });
    const nodes = [moved, buildManualNode({ isReady: false })];
    const { changes, rules } = plan(nodes, { subnet: '10.244.100.0/24' }, NETWORK, null);
    expect({ changes, rules }).toEqual({ changes: [], rules: ['error outside-cluster-cidr'] });
  });

  it("gets the subnet of selfIP, with the prefix length of the machines' podCIDRs", () => {
    const otherDevice = buildManualNode({ annotations: {} });
    const node = machine(11, { podCIDR: '10.244.11.0/25', podCIDRs: ['10.244.11.0/25'] });
    const { fields } = plan([otherDevice, node], { selfIP: '10.244.254.254' });
    expect(fields[0]).toMatchObject({ field: 'podCIDR', after: '10.244.254.128/25' });
  });

  it.each(['10.244.99.7', '10.244.254.254'])('keeps its podCIDR with the selfIP %s', (selfIP) => {
    expect(plan([machine(11), buildManualNode()], { selfIP }).changes).toEqual(['update f5']);
  });

  it.each([
    [{ selfIP: '10.244.100.1' }, 'selfIP key'],
    [{ subnet: '10.244.100.0/24', selfIP: '10.244.100.1' }, 'subnet and selfIP keys'],
    [{ subnet: '10.244.100.0/24' }, 'subnet key'],
  ])('with %j outside the cluster CIDR advises removing the %s', (keys, text) => {
    expect(plan([machine(11)], keys, NETWORK, '10.244.0.0/18').fixes.map(String)).toEqual([
      `Remove the ${text} from the site file, so that Kubernetes allocates a free subnet.`,
    ]);
    expect(String(plan([machine(11)], keys, NETWORK, null).fixes[0])).toContain(
      `If the tunnel has no self IP in that subnet yet, you can instead remove the ${text}`,
    );
  });

  it('is not created when another tunnel has its MAC, which nodes could not tell apart', () => {
    const twin = buildManualNode({
      annotations: buildFlannelAnnotations('10.1.10.246', UNCONFIGURED_DEVICE.mac ?? MAC),
    });
    expect(rendered(plan([machine(11), twin]))).toMatchObject({
      changes: [],
      rules: ['error vtep-mac-shared'],
      fixes: [expect.stringContaining('flannel-bigip remove bigip-1 --only bigip-1`, then')],
    });
    const leftoverNodeFirst =
      /^Is the Node \S+ left over from this BIG-IP.*delete that Node, and then restart flanneld.*Recreate/;
    expect(rendered(plan([machine(11), twin]))).toMatchObject({
      fixes: [expect.stringMatching(leftoverNodeFirst)],
    });
  });

  it('does not get the MAC that the other unit of a pair got in the same run', () => {
    const bigips = [
      UNIT,
      { name: 'bigip-2', publicIP: '10.1.10.246', vtepMAC: MAC.replace('2e', '3e') },
    ];
    const site = buildSite({ subnetManager: 'kubernetes', network: NETWORK, bigips });
    const observed = buildObservedState([machine(11)]);
    const [firstChange, secondChange] = planBigipNodes(
      site,
      observed,
      new Set(['bigip-1', 'bigip-2']),
    ).changes;
    if (firstChange?.kind !== 'node' || secondChange?.kind !== 'node')
      throw new Error('no Nodes are planned');
    const written = completeChangeWithMac(firstChange, MAC, observed, []);
    expect(written).toMatchObject({ object: 'bigip-1' });
    const others = 'rule' in written ? [] : [written];
    expect(completeChangeWithMac(secondChange, MAC, observed, others)).toMatchObject({
      rule: 'vtep-mac-shared',
    });
  });

  const TAKEN_SUBNET = { subnet: '10.244.11.0/24' };
  const BIGIP_NODE = {
    name: 'bigip-1',
    podCIDR: TAKEN_SUBNET.subnet,
    podCIDRs: [TAKEN_SUBNET.subnet],
  };
  it.each([
    [
      'has no Node yet',
      TAKEN_SUBNET,
      {},
      /^Remove the subnet key from the site file, so that Kubernetes allocates a free subnet\.$/,
    ],
    [
      'has it, too',
      TAKEN_SUBNET,
      BIGIP_NODE,
      /^Remove the subnet key .* Next, run `flannel-bigip remove bigip-1 --only nodes/,
    ],
    [
      'got it from Kubernetes',
      {},
      BIGIP_NODE,
      /^Run `flannel-bigip remove bigip-1 --only nodes`\. Immediately afterwards, run/,
    ],
    [
      'has another one',
      TAKEN_SUBNET,
      { name: 'bigip-1' },
      /^Remove the subnet key from the site file, so that Kubernetes allocates a free subnet\.$/,
    ],
  ])(
    "is not created with a real Node's podCIDR, when the BIG-IP %s",
    (_, extraFields, nodeFields, fix) => {
      const { rules, fixes } = plan(
        [machine(11), ...('name' in nodeFields ? [buildManualNode(nodeFields)] : [])],
        extraFields,
      );
      expect(rules).toEqual(['error subnet-held-by-node']);
      expect(rendered(fixes[0])).toMatch(fix);
    },
  );

  it('is recreated for a different subnet, which is a disruptive change', () => {
    const { changes, risks } = plan([machine(11), buildManualNode()], {
      subnet: '10.244.100.0/24',
    });
    expect(changes).toEqual(['delete f5', 'create bigip-1']);
    expect(risks).toHaveLength(1);
  });
});

describe('in a network with the VNI of Windows nodes', () => {
  const network = { ...NETWORK, Backend: { Type: 'vxlan', VNI: 4096 } };
  const site = buildSite({ subnetManager: 'kubernetes', network, bigips: [UNIT] });
  const planNodes = (nodes: readonly KubeNode[], rewrite = false) =>
    planBigipNodes(site, buildObservedState(nodes, '10.244.0.0/16'), new Set(), {
      rewrite,
      recordsReplacements: false,
    });
  const BACKEND_DATA = 'flannel.alpha.coreos.com/backend-data';

  it('a new Node has the VNI, and an existing one gets it only with --rewrite', () => {
    const after = { [BACKEND_DATA]: '{"VtepMAC":"00:0c:29:2e:db:2e","VNI":4096}' };
    expect(planNodes([machine(11)]).changes).toMatchObject([{ action: 'create', after }]);

    const annotations = buildFlannelAnnotations('10.1.10.245', '00:0c:29:2e:db:2e');
    const nodes = [machine(11), buildManualNode({ annotations })];
    expect(planNodes(nodes)).toMatchObject({ changes: [], findings: [{ rule: 'lease-no-vni' }] });
    expect(planNodes(nodes, true)).toMatchObject({
      changes: [{ action: 'update', after }],
      findings: [],
    });
  });
});

describe('in a network with a VNI near 65536', () => {
  const BACKEND_DATA = 'flannel.alpha.coreos.com/backend-data';
  const WITHOUT_VNI = { [BACKEND_DATA]: '{"VtepMAC":"00:0c:29:2e:db:2e"}' };
  const buildNetwork = (VNI: number) => ({ ...NETWORK, Backend: { Type: 'vxlan', VNI } });

  function planWithVni(
    vni: number,
    nodes: readonly KubeNode[],
    { rewrite = false, configMapVni = 0 } = {},
  ) {
    const site = buildSite({
      subnetManager: 'kubernetes',
      network: buildNetwork(vni),
      bigips: [UNIT],
    });
    const observed = buildObservedState(nodes, '10.244.0.0/16');
    const configMap = configMapVni
      ? { flannelConfig: createReading(JSON.stringify(buildNetwork(configMapVni))) }
      : {};
    return planBigipNodes(site, { ...observed, ...configMap }, new Set(), {
      rewrite,
      recordsReplacements: false,
    });
  }

  function buildMachineWithVni(vni: number): KubeNode {
    const node = machine(11);
    const backendData = `{"VNI":${vni},"VtepMAC":"0a:00:00:00:00:11"}`;
    return { ...node, annotations: { ...node.annotations, [BACKEND_DATA]: backendData } };
  }

  function buildNodeWithOversizedVni(publicIP: string): KubeNode {
    const annotations = buildFlannelAnnotations(publicIP, '00:0c:29:2e:db:2e');
    const backendData = '{"VtepMAC":"00:0c:29:2e:db:2e","VNI":100000}';
    return buildManualNode({
      name: 'bigip-1',
      annotations: { ...annotations, [BACKEND_DATA]: backendData },
    });
  }

  it.each([
    [65_535, { [BACKEND_DATA]: '{"VtepMAC":"00:0c:29:2e:db:2e","VNI":65535}' }],
    [65_536, WITHOUT_VNI],
  ])('a new Node has the VNI only if it fits into 16 bits (%i)', (vni, after) => {
    expect(planWithVni(vni, [machine(11)]).changes).toMatchObject([{ action: 'create', after }]);
  });

  it('a larger VNI on the Node is a warning, and --rewrite or any other update removes it', () => {
    const nodes = [machine(11), buildNodeWithOversizedVni('10.1.10.245')];
    expect(planWithVni(100_000, nodes)).toMatchObject({
      changes: [],
      findings: [{ rule: 'lease-no-vni' }],
    });

    const update = { changes: [{ action: 'update', after: WITHOUT_VNI }], findings: [] };
    expect(planWithVni(100_000, nodes, { rewrite: true })).toMatchObject(update);
    expect(
      planWithVni(100_000, [machine(11), buildNodeWithOversizedVni('10.1.10.9')]),
    ).toMatchObject(update);
  });

  it.each([100_000, 34_464])('a node that publishes VNI %i agrees with VNI 100000', (vni) => {
    expect(planWithVni(100_000, [buildMachineWithVni(vni)]).changes).toMatchObject([
      { action: 'create' },
    ]);
  });

  it('a node that publishes any other VNI does not agree', () => {
    expect(planWithVni(100_000, [buildMachineWithVni(34_465)]).findings).toMatchObject([
      { rule: 'network-differs' },
    ]);
  });

  it.each([1, 34_464])("a site file with VNI %i is told the ConfigMap's whole VNI", (vni) => {
    const { findings } = planWithVni(vni, [buildMachineWithVni(34_464)], { configMapVni: 100_000 });
    expect(findings.map(renderFindingFix)).toMatchObject([
      { rule: 'network-differs', fix: expect.stringContaining('100000') },
    ]);
  });
});
