import { describe, expect, it } from 'vitest';
import { buildFlannelAnnotations } from '../../../../../src/core/flannel/annotations.ts';
import { renderFindingFix } from '../../../../../src/core/model/finding.ts';
import type { KubeNode } from '../../../../../src/core/model/kube-node.ts';
import { createReading } from '../../../../../src/core/model/reading.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import { planApply } from '../../../../../src/core/plan/apply.ts';
import {
  diagnoseSite,
  kubeNode,
  NOT_READ,
  read,
} from '../../../commands/doctor/pure/observations.ts';
import { buildSite, NETWORK } from '../../../snapshots.ts';
import { IN_SYNC_DEVICE, UNCONFIGURED_DEVICE } from '../bigip/states.ts';

const PREFIX = 'flannel.alpha.coreos.com';
const ROUTED = { name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' };
const TUNNEL = {
  ...{ name: 'bigip-1', publicIP: '10.1.10.245', vtepMAC: '00:0c:29:2e:db:2e', cis: false },
  ...{ subnet: '10.244.100.0/24', selfIP: '10.244.100.10' },
};

/** A machine with a kubelet and flanneld. */
function machine(n: number, parts: Partial<KubeNode> = {}): KubeNode {
  const annotations = buildFlannelAnnotations(`10.1.10.${n}`, `0a:00:00:00:00:${n}`);
  return kubeNode(n, {
    ...{ podCIDRs: [`10.244.${n}.0/24`], kubelet: 'v1.31.2', annotations },
    ...parts,
  });
}

function withAnnotations(n: number, annotations: Readonly<Record<string, string>>): KubeNode {
  const node = machine(n);
  return { ...node, annotations: { ...node.annotations, ...annotations } };
}

interface Declared {
  readonly bigip: object;
  readonly network?: object;
  readonly flannelConfig?: string;
}

function buildObservedState(
  nodes: readonly KubeNode[],
  { flannelConfig = '' }: Declared,
  device = UNCONFIGURED_DEVICE,
) {
  const bigips = new Map([['bigip-1', read({ device, unsaved: null })]]);
  return {
    ...NO_OPTIONAL_READINGS,
    etcd: NOT_READ,
    host: NOT_READ,
    nodes: read(nodes),
    bigips,
    flannelConfig: createReading(flannelConfig),
  };
}

function siteFor({ bigip, network = NETWORK }: Declared) {
  return buildSite({ subnetManager: 'kubernetes', network, bigips: [bigip] });
}

const WIREGUARD = { [`${PREFIX}/backend-type`]: 'wireguard', [`${PREFIX}/backend-data`]: '{}' };
const OF_WINDOWS = { [`${PREFIX}/backend-data`]: '{"VNI":4096,"VtepMAC":"0a:00:00:00:00:11"}' };
const OF_CLONE = { [`${PREFIX}/backend-data`]: '{"VtepMAC":"0a:00:00:00:00:11"}' };
const CONFIG = JSON.stringify({ ...NETWORK, Backend: { Type: 'vxlan', Port: 4789 } });

describe('a mismatch between the site file and the cluster', () => {
  it.each<[nodes: KubeNode[], declared: Declared, rule: string, values: string[]]>([
    [
      [withAnnotations(11, WIREGUARD)],
      { bigip: TUNNEL },
      'network-differs',
      ['wireguard', 'static-routes'],
    ],
    [
      [withAnnotations(11, OF_WINDOWS)],
      { bigip: TUNNEL },
      'network-differs',
      ['4096', 'specifies 1'],
    ],
    [
      [machine(11)],
      { bigip: TUNNEL, flannelConfig: CONFIG },
      'network-differs',
      ['port 4789', 'specifies 8472'],
    ],
    [
      [machine(11)],
      { bigip: ROUTED, flannelConfig: '{"Network":"10.244.0.0/15","Backend":{"Type":"vxlan"}}' },
      'network-differs',
      ['10.244.0.0/15', 'specifies 10.244.0.0/16'],
    ],
    [
      [machine(11, { podCIDRs: ['10.224.0.0/24'] })],
      { bigip: ROUTED },
      'node-outside-network',
      ['every node', '10.224.0.0/24', '10.244.0.0/16'],
    ],
    [
      [machine(11, { podCIDRs: ['fd00:10:244::/64'] })],
      { bigip: ROUTED },
      'node-outside-network',
      ['fd00:10:244::/64', '10.244.0.0/16'],
    ],
    [
      [machine(11), machine(12, { podCIDRs: [] })],
      { bigip: ROUTED },
      'node-without-subnet',
      ['node-12 has no podCIDR', 'CIDRNotAvailable'],
    ],
    [
      [machine(11), withAnnotations(12, { [`${PREFIX}/public-ip`]: '10.1.10.11' })],
      { bigip: ROUTED },
      'public-ip-shared',
      ['node-11', 'node-12'],
    ],
    [
      [machine(11), withAnnotations(12, OF_CLONE)],
      { bigip: ROUTED },
      'vtep-mac-shared',
      [
        'node-11, node-12',
        `kubectl annotate node node-12 ${PREFIX}/backend-data-\nThen run \`ip link delete flannel.1\` on node-12`,
      ],
    ],
  ])('is reported by diff and doctor, with both values: %#', (nodes, declared, rule, values) => {
    const site = siteFor(declared);
    const observed = buildObservedState(nodes, declared);
    const { findings } = planApply(site, observed, () => true);
    const ruleFindings = findings.filter((finding) => finding.rule === rule);
    expect(ruleFindings).toHaveLength(1);
    for (const value of values)
      expect(`${ruleFindings[0]?.message} ${ruleFindings[0]?.fix}`).toContain(value);
    if (declared.flannelConfig) return;
    const { checks } = diagnoseSite({ site, ...observed, bigip: read(IN_SYNC_DEVICE) });
    expect(checks.filter((check) => check.status === 'fail').map((check) => check.rule)).toContain(
      rule,
    );
  });

  it('leaves the BIG-IP unchanged if no node would use its tunnel', () => {
    const declared = { bigip: TUNNEL };
    const observed = buildObservedState([withAnnotations(11, WIREGUARD)], declared);
    expect(planApply(siteFor(declared), observed, () => true).changes).toEqual([]);
  });

  it('creates no route outside the declared pod network, and does not delete an existing one', () => {
    const declared = { bigip: ROUTED };
    const nodes = [machine(11), machine(12, { podCIDRs: ['192.168.0.0/16'] })];
    const route = {
      path: '/Common/flannel-site-a-192.168.0.0-16',
      network: '192.168.0.0/16',
      gateway: '10.1.10.12',
      description: 'flannel-bigip site-a',
    };
    const changed = (routes: readonly (typeof route)[]) =>
      planApply(
        siteFor(declared),
        buildObservedState(nodes, declared, { ...UNCONFIGURED_DEVICE, routes }),
        () => true,
      )
        .changes.filter((change) => change.kind === 'device' && change.target === 'route')
        .map(({ action, object }) => `${action} ${object}`);
    expect(changed([])).toEqual(['create /Common/flannel-site-a-10.244.11.0-24']);
    expect(changed([route])).toEqual(['create /Common/flannel-site-a-10.244.11.0-24']);
  });
});

it.each([
  ['pod-cidr', 'cilium', 'error', 'Set cni: cilium in the site file.'],
  ['pod-cidr', 'calico', 'warning', 'Ignore this warning if Calico uses host-local IPAM.'],
  ['cilium', 'flannel', 'error', 'Replace cni with subnetManager: kubernetes'],
  [
    'flannel',
    'cilium',
    'warning',
    'Replace subnetManager with cni: cilium in the site file. Ignore this warning if cilium only enforces network policy on top of flannel.',
  ],
] as const)(
  'reports a site file for %s on Nodes that run %s, without reading a BIG-IP',
  (cni, network, severity, fix) => {
    const site = buildSite({
      ...(cni === 'flannel' ? { subnetManager: 'kubernetes' } : { cni }),
      bigips: [ROUTED],
    });
    const observed = {
      ...buildObservedState([machine(11, { network })], { bigip: ROUTED }),
      bigips: new Map(),
    };
    const { findings } = planApply(site, observed, () => true);
    expect(findings.filter(({ rule }) => rule === 'network-differs').map(renderFindingFix)).toEqual(
      [expect.objectContaining({ severity, place: 'nodes', fix: expect.stringContaining(fix) })],
    );
  },
);

it('points to the Calico pod, not the kubelet, when Calico has released a routed block', () => {
  const site = buildSite({ cni: 'calico', network: ['10.48.0.0/16'], bigips: [ROUTED] });
  const node = machine(151, { podCIDRs: ['10.48.0.0/26'] });
  const route = (network: string) => ({
    path: `/Common/pods-site-a-${network.replace('/', '-')}`,
    ...{ network, gateway: '10.1.10.151', description: 'flannel-bigip site-a' },
  });
  const device = {
    ...UNCONFIGURED_DEVICE,
    routes: [route('10.48.0.0/26'), route('10.48.0.64/26')],
  };
  const observed = buildObservedState([node], { bigip: ROUTED }, device);
  const { findings } = planApply(site, observed, () => true);
  expect(findings.filter(({ rule }) => rule === 'route-without-lease')).toMatchObject([
    {
      message:
        'No Node has the pod subnet 10.48.0.64/26, so the route to that subnet is stale and will be deleted.',
      fix: expect.stringContaining('check the calico pod'),
    },
  ]);
});
