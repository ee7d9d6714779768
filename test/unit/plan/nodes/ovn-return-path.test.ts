import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import type { DeviceState } from '../../../../src/model/bigip/device-state.ts';
import { DEFAULT_FLOATING_TRAFFIC_GROUP } from '../../../../src/model/bigip/objects.ts';
import type { ExternalGateway } from '../../../../src/model/pod.ts';
import type { ObservedState } from '../../../../src/model/state.ts';
import { planApply } from '../../../../src/plan/apply.ts';
import { planRemoval } from '../../../../src/plan/remove.ts';
import { kubeNode, NOT_READ, read } from '../../doctor/observations.ts';
import { buildSite } from '../../snapshots.ts';
import { UNCONFIGURED_DEVICE } from '../bigip/states.ts';

const [OWN, OTHER, SHARED] = ['10.1.10.245', '10.1.10.246', '10.1.10.240'];
const bigips = [OWN, OTHER].map((publicIP, n) => {
  return { name: `bigip-${n + 1}`, mode: 'static-routes', publicIP };
});
const NETWORK = { cni: 'ovn-kubernetes', network: { Network: '10.244.0.0/16' } };
const PAIR = buildSite({ ...NETWORK, bigips });

const selfIp = (address: string, trafficGroup = '/Common/traffic-group-local-only') => ({
  path: `/Common/${address}`,
  address: `${address}/24`,
  ...{ vlan: '/Common/internal', allowService: 'none', trafficGroup },
});
const FLOATS = [selfIp(SHARED, DEFAULT_FLOATING_TRAFFIC_GROUP)];

function unitAt(address: string, parts: Partial<DeviceState> = {}, shared = FLOATS) {
  const peers = [{ hostname: 'other.example.com', failoverState: null }];
  const selfIps = [selfIp(address), ...shared];
  return read({ device: { ...UNCONFIGURED_DEVICE, peers, selfIps, ...parts }, unsaved: null });
}

/** Pods of the namespaces shop and web, each in a pool. */
const PODS = ['shop', 'web'].map((space, n) => ({
  ...{ node: 'node-11', ip: `10.244.11.${n + 2}`, service: `${space}/front` },
}));
const membersThat = (monitored: 'up' | 'down' | null) =>
  PODS.map(({ ip, service }) => ({ pool: `/k8s/${service}`, address: ip, monitored }));
const SERVING = { members: membersThat('down') };

const policy = (
  name: string,
  hops: readonly string[],
  ...namespaces: string[]
): ExternalGateway => ({
  ...{ policy: name, namespaces, hops },
});
const waysOf = (...all: ExternalGateway[]) => ({ knowsPolicies: true, all });

const NODE = kubeNode(11, { podCIDRs: ['10.244.11.0/24'], network: 'ovn-kubernetes' });

function planFindings(parts: Partial<ObservedState>, rule = 'no-way-back', site = PAIR) {
  const bigips = new Map([
    ['bigip-1', unitAt(OWN, SERVING)],
    ['bigip-2', unitAt(OTHER, SERVING)],
  ]);
  const live = {
    ...{ etcd: NOT_READ, host: NOT_READ, nodes: read([NODE]), bigips },
    ...{ pods: PODS, waysOut: waysOf(), ...parts },
  };
  const { findings } = planApply(site, live, () => true);
  return findings.filter((one) => one.rule === rule);
}

/** The object in a finding, as a shell and then kubectl read it. */
function objectIn(fix = '') {
  return parse(/echo '(.*)' \| kubectl apply -f -\n/s.exec(fix)?.[1] ?? '');
}

it('reports the namespaces once for an HA pair, with a policy that uses the floating self IP', () => {
  const [found, ...more] = planFindings({});
  expect(more).toEqual([]);
  expect(found).toMatchObject({ severity: 'error', place: 'nodes' });
  expect(found?.message).toMatch(/pods in shop, web do not reach bigip-1 and bigip-2/);
  expect(found?.fix).toContain('needs a forwarding virtual server');
  expect(objectIn(found?.fix?.toString())).toMatchObject({
    metadata: { name: 'bigip-site-a' },
    spec: {
      from: { namespaceSelector: { matchExpressions: [{ values: ['shop', 'web'] }] } },
      nextHops: { static: [{ ip: SHARED }] },
    },
  });
});

it('keeps the namespaces of an existing policy in the suggested manifest', () => {
  const [found] = planFindings({
    waysOut: waysOf(policy('bigip-site-a', [SHARED], 'shop', 'old')),
  });
  expect(found?.message).toContain('pods in web do');
  const { from } = objectIn(found?.fix?.toString()).spec;
  expect(from.namespaceSelector.matchExpressions[0].values).toEqual(['old', 'shop', 'web']);
});

it('uses publicIP as the next hop for a single BIG-IP whose self IPs are unknown', () => {
  const alone = buildSite({ ...NETWORK, bigips: bigips.slice(0, 1) });
  const listed = read({ device: { ...UNCONFIGURED_DEVICE, selfIps: [] }, unsaved: null });
  for (const bigips of [new Map(), new Map([['bigip-1', listed]])]) {
    const [found] = planFindings({ bigips }, 'no-way-back', alone);
    expect(objectIn(found?.fix?.toString()).spec.nextHops).toEqual({ static: [{ ip: OWN }] });
    const far = { bigips, nodes: read([{ ...NODE, internalIPs: ['10.7.7.11'], annotations: {} }]) };
    expect(planFindings(far, 'no-way-back', alone)).toEqual([]);
    expect(planFindings(far, 'gateway-unreachable', alone)).toHaveLength(1);
  }
});

it('does not overwrite a policy that may be newer than the node list file', () => {
  const listed = buildSite({ ...NETWORK, bigips, kubernetes: { nodeList: 'nodes.json' } });
  const [found] = planFindings({}, 'no-way-back', listed);
  expect(found?.fix).toContain('as follows. Make the BIG-IP');
  expect(found?.fix).toMatch(
    /^Export a new node list first.*kubectl create -f -\nImpact: all egress traffic/s,
  );
});

it('does not count a policy that still has the NAMESPACE placeholder as a return path', () => {
  const waysOut = waysOf(policy('bigip-site-a', [SHARED], 'NAMESPACE'));
  const idle = new Map([['bigip-1', unitAt(OWN)]]);
  expect(planFindings({ waysOut, bigips: idle })).toHaveLength(1);
});

it("explains that OVN-Kubernetes accepts traffic only on br-ex if the BIG-IP is outside the nodes' network", () => {
  const parts = { nodes: read([{ ...NODE, internalIPs: ['10.7.7.11'], annotations: {} }]) };
  expect(planFindings(parts)).toEqual([]);
  const [found] = planFindings(parts, 'gateway-unreachable');
  expect(found?.fix).toMatch(
    /a self IP in 10.7.7.0\/24 on bigip-1\. .*only on br-ex.*ipForwarding/,
  );
  expect(found?.fix).not.toContain('kubernetes.nodes');
});

const ALL = ['shop', 'web'];
it.each<[what: string, parts: Partial<ObservedState>]>([
  [
    'the namespaces have the BIG-IP as their external gateway',
    { waysOut: waysOf(policy('f5', [SHARED], ...ALL)) },
  ],
  [
    'pool monitors are up, as with BGP',
    { bigips: new Map([['bigip-1', unitAt(OWN, { members: membersThat('up') })]]) },
  ],
  [
    'no pool has a pod yet, and some namespace uses the BIG-IP as its gateway',
    {
      bigips: new Map([['bigip-1', unitAt(OWN)]]),
      waysOut: waysOf(policy('f5', [SHARED], 'shop')),
    },
  ],
  [
    'an old cluster has the annotation',
    {
      waysOut: {
        knowsPolicies: false,
        all: ALL.map((one) => ({ policy: null, namespaces: [one], hops: [SHARED] })),
      },
    },
  ],
])('reports nothing if %s', (_, parts) => {
  expect(planFindings(parts)).toEqual([]);
});

describe('reports', () => {
  const bare = (parts: Partial<DeviceState>) =>
    new Map([
      ['bigip-1', unitAt(OWN, parts, [])],
      ['bigip-2', unitAt(OTHER, parts, [])],
    ]);
  const annotation = { policy: null, namespaces: ALL, hops: [SHARED] };
  it.each<
    [what: string, parts: Partial<ObservedState>, severity: string, message: RegExp, fix: string]
  >([
    [
      'the missing return path once, before any pool has a pod',
      { bigips: new Map([['bigip-1', unitAt(OWN)]]) },
      'warning',
      /^Replies from pods will not reach bigip-1\. /,
      'values: ["NAMESPACE"]',
    ],
    [
      'that a pair needs a floating self IP first',
      { bigips: bare(SERVING) },
      'error',
      /^bigip-1 and bigip-2 have no floating self IP/,
      'tmsh create net self /Common/flannel-traffic-group-1 address A-FREE-ADDRESS/24 vlan /Common/internal',
    ],
    [
      'that the policy has the addresses of both units',
      { waysOut: waysOf(policy('both', [OWN, OTHER], ...ALL)) },
      'error',
      /^The AdminPolicyBasedExternalRoute both sends egress traffic from shop, web to 10.1.10.245 and 10.1.10.246 instead of 10.1.10.240\.$/,
      `kubectl patch adminpolicybasedexternalroute both --type merge -p '{"spec":{"nextHops":{"static":[{"ip":"${SHARED}"}]}}}'`,
    ],
    [
      'that the namespaces use a different gateway',
      { waysOut: waysOf(policy('firewall', ['10.1.10.1'], ...ALL)) },
      'error',
      /sends egress traffic from shop, web to 10.1.10.1/,
      'Ask the owner of firewall',
    ],
    [
      'that newer releases ignore the annotation',
      { waysOut: waysOf(annotation) },
      'warning',
      /shop, web to .* is configured with a namespace annotation, which newer releases/,
      'kind: AdminPolicyBasedExternalRoute',
    ],
    [
      'an annotation as the fix if the cluster does not support policies',
      { waysOut: { knowsPolicies: false, all: [] } },
      'error',
      /^Replies from pods in shop, web/,
      `kubectl annotate namespace shop web k8s.ovn.org/routing-external-gws=${SHARED}`,
    ],
    [
      'the missing return path once if no BIG-IP was read',
      { bigips: new Map() },
      'warning',
      /^Replies from pods will not reach bigip-1 and bigip-2\. /,
      'nextHops: { static: [{ ip: "FLOATING-SELF-IP" }] }',
    ],
    [
      'an unverified return path, with a manifest that overwrites no policy',
      { waysOut: 'this account may not list them' },
      'warning',
      /^Cannot verify the return path .*: this account may not list them\.$/,
      "' | kubectl create -f -",
    ],
    [
      'an unverified return path, with an annotation if the nodes are too old for policies',
      { waysOut: 'not read', nodes: read([{ ...NODE, kubelet: 'v1.24.6' }]) },
      'warning',
      /^Cannot verify the return path/,
      `kubectl annotate namespace shop web k8s.ovn.org/routing-external-gws=${SHARED}`,
    ],
  ])('%s', (_, parts, severity, message, fix) => {
    const found = planFindings(parts);
    expect(found).toEqual([
      expect.objectContaining({ severity, message: expect.stringMatching(message) }),
    ]);
    expect(found[0]?.fix).toContain(fix);
  });
});

it('warns before removing a BIG-IP that may be an external gateway', () => {
  const route = {
    ...{ path: `/Common/pods-${PAIR.name}-10.244.11.0-24`, network: '10.244.11.0/24' },
    ...{ gateway: '10.1.10.11', description: `flannel-bigip ${PAIR.name}` },
  };
  const bigips = new Map([['bigip-1', unitAt(OWN, { routes: [route] })]]);
  const live = { etcd: NOT_READ, host: NOT_READ, nodes: read([NODE]), bigips, pods: PODS };
  const { findings } = planRemoval(['bigip-1'], live, PAIR, () => true, false);
  expect(findings).toContainEqual(
    expect.objectContaining({
      rule: 'no-way-back',
      message: expect.stringContaining('Namespaces that use bigip-1 as their external gateway'),
    }),
  );
});
