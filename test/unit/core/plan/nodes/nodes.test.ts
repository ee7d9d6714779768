import { describe, expect, it } from 'vitest';
import {
  BACKEND_DATA,
  buildFlannelAnnotations,
  PUBLIC_IP,
} from '../../../../../src/core/flannel/annotations.ts';
import type { StoredKey } from '../../../../../src/core/flannel/snapshot.ts';
import { renderFindingFix } from '../../../../../src/core/model/finding.ts';
import type { KubeNode } from '../../../../../src/core/model/kube-node.ts';
import {
  planAnnotations,
  planAnnotationsRemoval,
} from '../../../../../src/core/plan/nodes/annotations.ts';
import {
  matchNodesToLeases,
  type NodeMatchOptions,
} from '../../../../../src/core/plan/nodes/match-nodes.ts';
import {
  BIGIP,
  BIGIP_KEY,
  buildEtcdOnlyState,
  buildSite,
  buildSnapshot,
  node as lease,
  RESERVATION,
  reservation,
} from '../../../snapshots.ts';

function kubeNode(n: number, parts: Partial<KubeNode> = {}): KubeNode {
  return {
    name: `node-${n}`,
    resourceVersion: String(n),
    internalIPs: [`10.1.10.${n}`],
    externalIPs: [],
    podCIDR: null,
    podCIDRs: [],
    labels: {},
    annotations: {},
    isReady: true,
    noExecute: [],
    ...parts,
  };
}

const macOf = (n: number) => `0a:00:00:00:00:${n.toString(16).padStart(2, '0')}`;

const optionsOf = (options: Partial<NodeMatchOptions>) => ({
  bigips: buildSite().bigips,
  publicIPsByNode: {},
  isPartial: false,
  ignoredNodes: [],
  ...options,
});

function match(
  nodes: readonly KubeNode[],
  leases: readonly StoredKey[],
  options: Partial<NodeMatchOptions> = {},
) {
  const { matched, findings } = matchNodesToLeases(
    nodes,
    buildSnapshot({ leases }).leases,
    optionsOf(options),
  );
  return {
    matches: matched.map(({ node, lease: { name } }) => [node.name, name]),
    rules: findings.map(({ rule, severity, object }) => [
      rule,
      severity,
      object?.replace(/^.*\//, ''),
    ]),
    fixes: findings.map(({ fix }) => fix),
  };
}

describe('a lease', () => {
  it.each([
    ['an InternalIP', { internalIPs: ['10.9.9.9', '10.1.10.21'] }],
    ['an ExternalIP', { internalIPs: ['10.9.9.9'], externalIPs: ['10.1.10.21'] }],
    [
      'the present annotation',
      { internalIPs: ['10.9.9.9'], annotations: { [PUBLIC_IP]: '10.1.10.21' } },
    ],
  ])('is matched to the Node that has its public IP as %s', (_, parts) => {
    expect(match([kubeNode(21, parts)], [lease(21)]).matches).toEqual([
      ['node-21', '10.244.21.0-24'],
    ]);
  });

  it('is matched through kubernetes.nodes if no address of the Node matches', () => {
    const nodes = [kubeNode(21, { internalIPs: ['10.9.9.9'] })];
    const map = { 'node-21': '10.1.10.21', toString: '10.1.10.22' };
    expect(match(nodes, [lease(21)], { publicIPsByNode: map }).matches).toEqual([
      ['node-21', '10.244.21.0-24'],
    ]);
  });

  it('is matched by InternalIP in preference to all other addresses', () => {
    const parts = { externalIPs: ['10.1.10.22'], annotations: { [PUBLIC_IP]: '10.1.10.22' } };
    const result = match([kubeNode(21, parts)], [lease(21), lease(22)], {
      publicIPsByNode: { 'node-21': '10.1.10.22' },
    });
    expect(result.matches).toEqual([['node-21', '10.244.21.0-24']]);
    expect(result.rules).toEqual([['lease-without-node', 'warning', '10.244.22.0-24']]);
  });

  it('of a BIG-IP is never treated as a node lease, even if it has a TTL', () => {
    for (const bigipEntry of [
      reservation(BIGIP_KEY, RESERVATION),
      { ...reservation(BIGIP_KEY, RESERVATION), expires: true },
    ]) {
      expect(match([], [bigipEntry])).toMatchObject({ matches: [], rules: [] });
    }
  });

  it('without a TTL is matched to the Node that has its public IP', () => {
    const permanentLease = { ...lease(21), expires: false };
    expect(
      match([kubeNode(21)], [permanentLease, reservation('10.244.7.0-24', '{}')]).matches,
    ).toEqual([['node-21', '10.244.21.0-24']]);
  });

  it.each([
    ['of another backend', { BackendType: 'udp' }],
    ['without a MAC', { BackendData: {} }],
    ['with a multicast MAC', { BackendData: { VtepMAC: '01:00:5e:00:00:01' } }],
    ['with a MAC of zeroes', { BackendData: { VtepMAC: '00:00:00:00:00:00' } }],
    ['that is not JSON', 'x'],
  ])('%s is reported and matches no Node', (_, value) => {
    const result = match([kubeNode(21)], [lease(21, value)]);
    expect(result.matches).toEqual([]);
    expect(result.rules).toEqual([
      ['node-without-lease', 'error', 'node-21'],
      ['lease-without-node', 'warning', '10.244.21.0-24'],
    ]);
  });
});

describe('a failed or ambiguous match', () => {
  it('is an error when two Nodes have one public IP', () => {
    const twin = kubeNode(22, { internalIPs: ['10.1.10.21'] });
    const result = match([kubeNode(21), twin, kubeNode(23)], [lease(21), lease(23)]);
    expect(result.rules).toEqual([['public-ip-shared', 'error', 'node-21']]);
    expect(result.matches).toEqual([['node-23', '10.244.23.0-24']]);
  });

  it('is an error when two Nodes have one MAC', () => {
    const twin = lease(22, { BackendData: { VtepMAC: macOf(21) } });
    const result = match([kubeNode(21), kubeNode(22)], [lease(21), twin]);
    expect(result.rules).toEqual([['vtep-mac-shared', 'error', 'node-21']]);
    expect(result.matches).toEqual([]);
  });

  it('leaves a shared MAC to the Node that is annotated with it, and replaces it on all others', () => {
    const twin = (n: number) => lease(n, { BackendData: { VtepMAC: macOf(22) } });
    const original = kubeNode(22, {
      annotations: buildFlannelAnnotations('10.1.10.22', macOf(22)),
    });
    const { fixes } = match([kubeNode(21), original, kubeNode(23)], [21, 22, 23].map(twin));

    expect(String(fixes[0]).match(/(?<=--mac \S+ {2}# on ).*/g)).toEqual(['node-21', 'node-23']);
    expect(String(fixes[0])).toContain('Docker restarts too');
  });

  it.each([
    [
      null,
      'On the other node, start the kubelet with --node-ip',
      '--mac 0a:f1:0a:01:0a:16  # on node-22\n  systemctl restart flanneld  # on node-22\n  systemctl restart flanneld  # on node-21',
    ],
    [false, 'run `kubectl delete node node-22`', 'run `kubectl delete node node-22`'],
  ])('has a fix that names the Node (Ready: %j)', (isReady, ofIP, ofMac) => {
    const moved = kubeNode(22, { internalIPs: ['10.1.10.21'], isReady });
    const sameIP = match([kubeNode(21), moved], [lease(21)]);
    const twin = lease(22, { BackendData: { VtepMAC: macOf(21) } });
    const sameMac = match([kubeNode(21), kubeNode(22, { isReady })], [lease(21), twin]);
    expect(String(sameIP.fixes[0])).toContain(ofIP);
    expect(String(sameMac.fixes[0])).toContain(ofMac);
  });

  it('is an error when the addresses of a Node lead to two leases', () => {
    const both = kubeNode(21, { internalIPs: ['10.1.10.21', '10.1.10.22'] });
    const same = lease(23, { PublicIP: '10.1.10.24' });
    const again = lease(24, { PublicIP: '10.1.10.24' });
    const result = match([both, kubeNode(24)], [lease(21), lease(22), same, again]);
    expect(result.rules).toEqual([
      ['node-ambiguous', 'error', 'node-21'],
      ['node-ambiguous', 'error', 'node-24'],
    ]);
    expect(result.matches).toEqual([]);
  });

  it.each([
    ['the same MAC', macOf(21), true],
    ['different MACs', macOf(22), false],
  ])('says whether flanneld needs a restart if two such leases have %s', (_, VtepMAC, isNeeded) => {
    const both = kubeNode(21, { internalIPs: ['10.1.10.21', '10.1.10.22'] });
    const { fixes } = match([both], [lease(21), lease(22, { BackendData: { VtepMAC } })]);
    expect(String(fixes[0]).includes('restart flanneld on node-21')).toBe(isNeeded);
  });

  it('reports Nodes without a lease, and leases without a Node only if all Nodes were read', () => {
    const [nodes, leases] = [[kubeNode(21)], [lease(22)]];
    expect(match(nodes, leases).rules).toEqual([
      ['node-without-lease', 'error', 'node-21'],
      ['lease-without-node', 'warning', '10.244.22.0-24'],
    ]);
    expect(match(nodes, leases, { isPartial: true }).rules).toEqual([
      ['node-without-lease', 'error', 'node-21'],
    ]);
  });
});

describe('the plan for Node annotations', () => {
  const plan = (nodes: readonly KubeNode[], leases: readonly StoredKey[], site = buildSite()) =>
    planAnnotations(
      {
        ...buildEtcdOnlyState(buildSnapshot({ leases })),
        nodes: { state: 'read', at: '', value: nodes },
      },
      site,
    );

  it('updates only the annotations that are wrong', () => {
    const right = kubeNode(22, { annotations: buildFlannelAnnotations('10.1.10.22', macOf(22)) });
    const stale = kubeNode(21, { annotations: buildFlannelAnnotations('10.1.10.21', macOf(99)) });
    const { changes } = plan([right, stale], [lease(21), lease(22)]);

    expect(changes).toEqual([
      expect.objectContaining({
        place: 'nodes',
        action: 'update',
        object: 'node-21',
        before: { [BACKEND_DATA]: `{"VtepMAC":"${macOf(99)}"}` },
        after: { [BACKEND_DATA]: `{"VtepMAC":"${macOf(21)}"}` },
        resourceVersion: '21',
      }),
    ]);
  });

  it('warns once about stale ARP entries when the MAC of Ready Nodes changes', () => {
    const stale = (n: number, isReady: boolean | null) =>
      kubeNode(n, { isReady, annotations: buildFlannelAnnotations(`10.1.10.${n}`, macOf(99)) });
    const nodes = [stale(21, true), stale(22, null), stale(23, false), kubeNode(24)];
    const { findings } = plan(
      nodes,
      [21, 22, 23, 24].map((n) => lease(n)),
    );

    expect(findings.map(renderFindingFix)).toEqual([
      {
        rule: 'stale-arp-entry',
        severity: 'warning',
        message:
          "The VTEP MAC of node-21, node-22 changes while the Node is Ready. CIS will keep the old MAC in the BIG-IP's ARP entries for the pods on that Node.",
        fix: expect.stringMatching(/rollout restart.*node pin-mac/s),
        place: 'nodes',
        object: 'node-21',
      },
    ]);
    const routed = buildSite({ bigips: [{ ...BIGIP, podRoutes: true }] });
    expect(plan([stale(21, true)], [lease(21)], routed).findings).toEqual([]);
  });

  it('removes only the four managed annotations', () => {
    const annotations = { [PUBLIC_IP]: '10.1.10.21', 'example.org/mine': 'x' };
    const { changes } = planAnnotationsRemoval([kubeNode(22), kubeNode(21, { annotations })]);

    expect(changes.map(({ object, before, after }) => [object, before, after])).toEqual([
      ['node-21', { [PUBLIC_IP]: '10.1.10.21' }, { [PUBLIC_IP]: null }],
    ]);
  });
});
