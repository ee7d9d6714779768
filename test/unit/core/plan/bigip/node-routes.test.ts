import { describe, expect, it } from 'vitest';
import { buildLeasesFromNodes } from '../../../../../src/core/leases/from-nodes.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import { renderFindingFix } from '../../../../../src/core/model/finding.ts';
import type { KubeNode } from '../../../../../src/core/model/kube-node.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import { checkPublicIpsNearNodes } from '../../../../../src/core/plan/bigip/routes/off-link-nodes.ts';
import { parseKubeNode } from '../../../../../src/providers/kubernetes/nodes.ts';
import { leaseNode, nodeObject } from '../../../../support/kubernetes/nodes.ts';
import { siteFileHeader } from '../../../../support/sites.ts';
import { read } from '../../../commands/doctor/pure/observations.ts';
import { buildEditedSite, planFirstBigipRoutes, UNCONFIGURED_DEVICE } from './states.ts';

const PUBLIC_IP = 'flannel.alpha.coreos.com/public-ip';

/** A Node that is a lease, by the last number of its address and the third one of its podCIDR. */
function buildNode(
  n: number,
  subnet: number,
  parts: { ips?: string[]; publicIP?: string } = {},
): KubeNode {
  const node = parseKubeNode(leaseNode(n, subnet));
  const { ips = node.internalIPs, publicIP = node.annotations[PUBLIC_IP] ?? '' } = parts;
  return { ...node, internalIPs: ips, annotations: { ...node.annotations, [PUBLIC_IP]: publicIP } };
}

function siteWith(extraYaml = '') {
  return buildEditedSite(
    () => `${siteFileHeader('site-b')}subnetManager: kubernetes
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips:
  - name: bigip-1
    mode: static-routes
    publicIP: 10.1.10.245
${extraYaml}`,
  );
}

function plan(nodes: readonly KubeNode[], state = UNCONFIGURED_DEVICE, extraYaml = '') {
  const site = siteWith(extraYaml);
  const planned = planFirstBigipRoutes(site, state, buildLeasesFromNodes(nodes, site));
  return {
    ...planned,
    routes: planned.after.routes.map(({ network, gateway }) => `${network} ${gateway}`),
    rules: planned.findings.map(({ rule, severity }) => `${severity} ${rule}`),
  };
}

const TWO = [buildNode(151, 23), buildNode(152, 24)];
const BOTH = ['10.244.23.0/24 10.1.10.151', '10.244.24.0/24 10.1.10.152'];
const CONFIGURED_DEVICE = plan(TWO).after;

/** A BIG-IP with more self IPs than its public one. */
function withSelfIps(...addresses: string[]): DeviceState {
  const [underlay] = UNCONFIGURED_DEVICE.selfIps;
  const extraSelfIps = addresses.map((address, i) => {
    const vlan = address.startsWith('10.9.') ? '/Common/gre' : `/Common/vlan-${i}`;
    return {
      ...underlay,
      address,
      vlan,
      path: `/Common/${i}`,
    } as (typeof UNCONFIGURED_DEVICE.selfIps)[number];
  });
  const gre = { path: '/Common/gre', key: 0, localAddress: '10.1.10.245', profile: '/Common/gre' };
  return {
    ...UNCONFIGURED_DEVICE,
    selfIps: [...extraSelfIps, ...UNCONFIGURED_DEVICE.selfIps],
    otherTunnels: [gre],
  };
}

describe('the gateway of the route to a Node is', () => {
  it.each([
    ['its InternalIP in the network of the BIG-IP', { ips: ['192.168.5.1', '10.1.10.7'] }],
    ["flannel's address, if only that is there", { ips: ['192.168.5.1'], publicIP: '10.1.10.7' }],
  ])('%s', (_, parts) => {
    expect(plan([buildNode(151, 23, parts)]).routes).toEqual(['10.244.23.0/24 10.1.10.7']);
  });

  const TWO_NETWORKS = withSelfIps('10.1.20.245/24', '10.1.20.250/24', '10.1.30.245/24');

  it.each<[string, string[], DeviceState, string]>([
    ['in any network of the BIG-IP', ['192.168.5.1', '10.1.20.160'], TWO_NETWORKS, '10.1.20.160'],
    ['best near publicIP', ['10.1.20.160', '10.1.10.7'], TWO_NETWORKS, '10.1.10.7'],
    ['or else the first one', ['10.1.30.160', '10.1.20.160'], TWO_NETWORKS, '10.1.30.160'],
    ['not in one as wide as 10.0.0.0/8', ['10.20.30.7'], withSelfIps('10.0.0.5/8'), ''],
    ['not behind a tunnel', ['10.9.0.7'], withSelfIps('10.9.0.245/24'), ''],
    ['not among the pods', ['10.244.9.7'], withSelfIps('10.244.9.1/24'), ''],
  ])('its own address, %s', (_, ips, state, gateway) => {
    const node = buildNode(151, 23, { ips, publicIP: ips[0] ?? '' });
    const { after, routes, rules } = plan([node], state);
    expect({ routes, rules }).toEqual(
      gateway === ''
        ? { routes: [], rules: ['error gateway-unreachable'] }
        : { routes: [`10.244.23.0/24 ${gateway}`], rules: [] },
    );
    // A unit may list its self IPs in another order, and a Node its addresses.
    const [selfIps, others] = [state.selfIps.toReversed(), ips.toReversed()];
    const again = buildNode(151, 23, { ips: others, publicIP: ips[0] ?? '' });
    expect(plan([again], { ...after, selfIps }).steps).toEqual([]);
  });

  it('the address that kubernetes.nodes declares, wherever it is', () => {
    const extraYaml = 'kubernetes: { nodes: { node-151: 192.168.5.1 } }\n';
    const others = UNCONFIGURED_DEVICE.selfIps.map((selfIp) => ({
      ...selfIp,
      address: '192.168.5.245/24',
    }));
    const state = { ...UNCONFIGURED_DEVICE, selfIps: [...UNCONFIGURED_DEVICE.selfIps, ...others] };
    expect(plan([buildNode(151, 23)], state, extraYaml).routes).toEqual([
      '10.244.23.0/24 192.168.5.1',
    ]);
  });

  it('the same address as before when the Node gets a virtual one too', () => {
    const moved = buildNode(151, 23, { ips: ['10.1.10.200', '10.1.10.151'] });
    expect(plan([moved, buildNode(152, 24)], CONFIGURED_DEVICE).steps).toEqual([]);
  });

  it('never an IP of another Node, even if flannel uses it', () => {
    const unrelatedNode = buildNode(153, 25, { ips: ['192.168.5.3'], publicIP: '10.1.10.151' });
    const { routes, rules } = plan([...TWO, unrelatedNode], CONFIGURED_DEVICE);
    expect({ routes, rules }).toEqual({
      routes: BOTH,
      rules: ['error gateway-shared'],
    });
  });

  it('unchanged, with an error, if another Node now reports that IP', () => {
    // The virtual 10.1.10.151 was at node-151 first.
    const moved = [buildNode(151, 23), buildNode(152, 24, { ips: ['10.1.10.151'] })];
    const { routes, findings } = plan(moved, CONFIGURED_DEVICE);
    expect(routes).toEqual(BOTH);
    expect(findings).toMatchObject([
      { severity: 'error', object: 'node-151', message: expect.stringContaining('for node-152') },
      {
        severity: 'warning',
        object: 'node-152',
        message: expect.stringContaining('keeps its gateway'),
      },
    ]);
    // Kubernetes still has it for both, and it may be virtual.
    const nodeOverride = 'kubernetes: { nodes: { node-151: 10.1.10.161 } }\n';
    expect(plan(moved, UNCONFIGURED_DEVICE, nodeOverride)).toMatchObject({
      routes: ['10.244.23.0/24 10.1.10.161'],
      findings: [
        {
          object: 'node-152',
          rule: 'gateway-shared',
          message: expect.stringContaining('10.1.10.151'),
        },
      ],
    });
    const declared = 'kubernetes: { nodes: { node-151: 10.1.10.161, node-152: 10.1.10.152 } }\n';
    expect(plan(moved, CONFIGURED_DEVICE, declared)).toMatchObject({
      routes: ['10.244.24.0/24 10.1.10.152', '10.244.23.0/24 10.1.10.161'],
      findings: [],
    });
  });
});

describe('if the self IPs are unknown, the gateway of the route to a Node is', () => {
  const UNLISTED = { ...UNCONFIGURED_DEVICE, selfIps: [] };

  it.each([
    ["flannel's address, if only that is close to the BIG-IP", ['192.168.5.1'], '10.1.10.7'],
    ['the closest InternalIP', ['10.1.20.7', '10.1.10.7'], '10.1.20.7'],
    ["its InternalIP, if flannel's address is as close", ['10.1.10.7'], '10.1.10.240'],
    ['its only address, however far', ['10.1.10.7'], '10.1.10.7'],
  ])('%s', (_, ips, publicIP) => {
    const { routes } = plan([buildNode(151, 23, { ips, publicIP })], UNLISTED);
    expect(routes).toEqual(['10.244.23.0/24 10.1.10.7']);
  });

  it('the same address as before, though another one is closer', () => {
    const ips = ['10.1.20.151'];
    const { after } = plan([buildNode(151, 23, { ips, publicIP: '10.1.20.151' })], UNLISTED);
    const moved = buildNode(151, 23, { ips: [...ips, '10.1.10.7'], publicIP: '10.1.20.151' });
    expect(plan([moved], after).steps).toEqual([]);
  });

  it.each([
    ['equally close', ['10.1.10.7', '10.1.10.8']],
    ['equally far', ['192.168.5.1', '172.16.5.1']],
  ])('no address where two are %s', (_, ips) => {
    const { routes, findings } = plan(
      [buildNode(151, 23, { ips, publicIP: ips[0] ?? '' })],
      UNLISTED,
    );
    expect(routes).toEqual([]);
    expect(findings).toMatchObject([{ rule: 'gateway-unreachable', severity: 'error' }]);
  });
});

describe('the Nodes of another cluster', () => {
  it('are reported as a disruptive change, even without flannel', () => {
    const calico = parseKubeNode({ ...nodeObject(51), spec: { podCIDR: '10.244.23.0/24' } });
    const { risks, rules } = plan([calico], CONFIGURED_DEVICE);
    expect(rules).toContain('warning other-cluster');
    expect(risks).toContainEqual(expect.stringContaining('another cluster'));
  });

  it('are not suspected where a Node has lost its annotations', () => {
    const unannotated = { ...buildNode(151, 23), annotations: {} };
    expect(plan([unannotated, buildNode(162, 24)], CONFIGURED_DEVICE).rules).toEqual([
      'warning node-without-flannel',
    ]);
  });
});

it('advises recreating the Node with the same podCIDR when its route is deleted', () => {
  const { findings } = plan(TWO.slice(0, 1), CONFIGURED_DEVICE);
  expect(findings).toMatchObject([
    { rule: 'route-without-lease', message: expect.stringContaining('10.244.24.0/24') },
  ]);
  expect(findings[0]?.fix).toMatch(
    /recreate its Node object with the same podCIDR\. Then restart the kubelet/,
  );
});

describe('of two Nodes with one podCIDR, the one to delete is', () => {
  const twins = [buildNode(151, 23), buildNode(152, 23)];
  const getFix = (unready: readonly number[], network?: 'calico') => {
    const nodes = twins.map((twin, i) => ({ ...twin, isReady: !unready.includes(i), network }));
    return plan(nodes).findings.find(({ rule }) => rule === 'gateway-shared')?.fix;
  };
  const forgotten = (name: string) =>
    `  kubectl annotate node ${name} flannel.alpha.coreos.com/kube-subnet-manager-\n  kubectl delete node ${name}\nThen restart kube-controller-manager`;

  it('the one that is not Ready, after removing its flannel annotation', () => {
    expect(getFix([0])).toContain(
      `node-151 is not Ready. If its machine no longer exists, run:\n${forgotten('node-151')}`,
    );
  });

  it.each([[[]], [[0, 1]]])(
    'drained first if both have the same readiness (not Ready: %j)',
    (unready) => {
      expect(getFix(unready)).toContain(
        `kubectl drain node-152 --ignore-daemonsets\n${forgotten('node-152')}`,
      );
      expect(getFix(unready)).toMatch(/Reboot node-152.*labels and taints/);
    },
  );
});

it.each([
  ['10.20.30', '10.1.10.245/24', 'Create a self IP in 10.20.30.0/24 on bigip-1'],
  ['10.1.10', '10.1.10.245/29', '(10.1.10.245/29) to that of the node network'],
  ['10.1.10', '192.168.5.245/24', 'Create the self IP 10.1.10.245 on the VLAN of the nodes'],
])(
  'reports the missing self IP once for nodes in %s if the BIG-IP has only %s',
  (net, address, fix) => {
    const nodes = [151, 152].map((n) =>
      buildNode(n, n, { ips: [`${net}.${n}`], publicIP: `${net}.${n}` }),
    );
    const selfIps = UNCONFIGURED_DEVICE.selfIps.map((selfIp) => ({ ...selfIp, address }));
    expect(
      plan(nodes, { ...UNCONFIGURED_DEVICE, selfIps }).findings.map(renderFindingFix),
    ).toMatchObject([
      { rule: 'gateway-unreachable', severity: 'error', fix: expect.stringContaining(fix) },
    ]);
  },
);

it('reports all node networks without a self IP in one finding', () => {
  const far = [20, 20, 30].map((net, i) => {
    const ip = `10.1.${net}.${i + 1}`;
    return buildNode(i + 1, i + 1, { ips: [ip], publicIP: ip });
  });
  // Setting the same address in the site file results in the same fix.
  for (const extraYaml of ['', 'kubernetes: { nodes: { node-1: 10.1.20.1 } }\n']) {
    const { routes, findings } = plan([...TWO, ...far], UNCONFIGURED_DEVICE, extraYaml);
    expect(routes).toEqual(BOTH);
    expect(findings.map(renderFindingFix)).toMatchObject([
      {
        message: expect.stringMatching(/network of 10.1.[23]0.\d, .* pods on node-/),
        fix: expect.stringMatching(
          /Create a self IP on bigip-1 in each of 10.1.[23]0.0\/24, 10.1.[23]0.0\/24/,
        ),
      },
    ]);
  }
  const both = withSelfIps('10.1.20.245/24', '10.1.30.245/24');
  expect(plan([...TWO, ...far], both)).toMatchObject({ routes: { length: 5 }, findings: [] });
});

describe('if the self IPs are unknown, a publicIP far from the nodes is reported', () => {
  const skipped = { state: 'skipped', why: '' } as const;
  const far = { ips: ['172.16.5.20'], publicIP: '172.16.5.20' };
  it.each<[when: string, nodes: readonly KubeNode[], more: string, count: number]>([
    ['if it shares no /16 with any', [buildNode(151, 23, far)], '', 1],
    ['but not if one is near', [buildNode(151, 23, far), buildNode(152, 24)], '', 0],
    ['nor in the same /16', [buildNode(151, 23, { ips: ['10.1.99.7'] })], '', 0],
    [
      'nor with gateways',
      [buildNode(151, 23, far)],
      '    gateways: { 10.244.23.0/24: 172.16.5.20 }\n',
      0,
    ],
    ['nor without nodes', [], '', 0],
  ])('%s', (_, nodes, extraYaml, count) => {
    const observed = {
      ...NO_OPTIONAL_READINGS,
      etcd: skipped,
      host: skipped,
      bigips: new Map(),
      nodes: read(nodes),
    };
    const findings = checkPublicIpsNearNodes(siteWith(extraYaml), observed);
    expect(findings.map(({ rule, severity }) => `${severity} ${rule}`)).toEqual(
      Array(count).fill('warning gateway-unreachable'),
    );
  });
});
