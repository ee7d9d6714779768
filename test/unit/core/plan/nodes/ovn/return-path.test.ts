import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { diagnose } from '../../../../../../src/commands/doctor/pure/diagnose.ts';
import { listCommands } from '../../../../../../src/core/model/advice.ts';
import type { DeviceState } from '../../../../../../src/core/model/bigip/device-state.ts';
import { DEFAULT_FLOATING_TRAFFIC_GROUP } from '../../../../../../src/core/model/bigip/objects.ts';
import type { ExternalGateway } from '../../../../../../src/core/model/pod.ts';
import { createFailedReading, createReading } from '../../../../../../src/core/model/reading.ts';
import type { ObservedState } from '../../../../../../src/core/model/state.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../../src/core/model/state.ts';
import { planApply } from '../../../../../../src/core/plan/apply.ts';
import { planRemoval } from '../../../../../../src/core/plan/remove.ts';
import { kubeNode, NOT_READ, read } from '../../../../commands/doctor/pure/observations.ts';
import { buildSite } from '../../../../snapshots.ts';
import { UNCONFIGURED_DEVICE } from '../../bigip/states.ts';

const [SELF_IP, PEER_IP, FLOATING_IP] = ['10.1.10.245', '10.1.10.246', '10.1.10.240'];
const bigips = [SELF_IP, PEER_IP].map((publicIP, n) => {
  return { name: `bigip-${n + 1}`, mode: 'static-routes', publicIP };
});
const NETWORK = { cni: 'ovn-kubernetes', network: { Network: '10.244.0.0/16' } };
const PAIR = buildSite({ ...NETWORK, bigips });

const selfIp = (address: string, trafficGroup = '/Common/traffic-group-local-only') => ({
  path: `/Common/${address}`,
  address: `${address}/24`,
  ...{ vlan: '/Common/internal', allowService: 'none', trafficGroup },
});
const FLOATS = [selfIp(FLOATING_IP, DEFAULT_FLOATING_TRAFFIC_GROUP)];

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
const buildGateways = (...gateways: ExternalGateway[]) => ({ knowsPolicies: true, all: gateways });

const NODE = kubeNode(11, { podCIDRs: ['10.244.11.0/24'], network: 'ovn-kubernetes' });

function planFindings(parts: Partial<ObservedState>, rule = 'no-way-back', site = PAIR) {
  const bigips = new Map([
    ['bigip-1', unitAt(SELF_IP, SERVING)],
    ['bigip-2', unitAt(PEER_IP, SERVING)],
  ]);
  const observed = {
    ...{ ...NO_OPTIONAL_READINGS, etcd: NOT_READ, host: NOT_READ, nodes: read([NODE]), bigips },
    ...{ pods: createReading(PODS), waysOut: createReading(buildGateways()), ...parts },
  };
  const { findings } = planApply(site, observed, () => true);
  return findings.filter((finding) => finding.rule === rule);
}

/** The object in a finding, as a shell and then kubectl read it. */
function objectIn(fix = '') {
  return parse(/echo '(.*)' \| kubectl apply -f -\n/s.exec(fix)?.[1] ?? '');
}

it('reports the namespaces once for an HA pair, with a policy that uses the floating self IP', () => {
  const [finding, ...otherFindings] = planFindings({});
  expect(otherFindings).toEqual([]);
  expect(finding).toMatchObject({ severity: 'error', place: 'nodes' });
  expect(finding?.message).toMatch(/pods in shop, web do not reach bigip-1 and bigip-2/);
  expect(finding?.fix).toContain('needs a forwarding virtual server');
  expect(objectIn(finding?.fix?.toString())).toMatchObject({
    metadata: { name: 'bigip-site-a' },
    spec: {
      from: { namespaceSelector: { matchExpressions: [{ values: ['shop', 'web'] }] } },
      nextHops: { static: [{ ip: FLOATING_IP }] },
    },
  });
});

it('keeps the namespaces of an existing policy in the suggested manifest', () => {
  const [finding] = planFindings({
    waysOut: createReading(buildGateways(policy('bigip-site-a', [FLOATING_IP], 'shop', 'old'))),
  });
  expect(finding?.message).toContain('pods in web do');
  const { from } = objectIn(finding?.fix?.toString()).spec;
  expect(from.namespaceSelector.matchExpressions[0].values).toEqual(['old', 'shop', 'web']);
});

it('uses publicIP as the next hop for a single BIG-IP whose self IPs are unknown', () => {
  const alone = buildSite({ ...NETWORK, bigips: bigips.slice(0, 1) });
  const listed = read({ device: { ...UNCONFIGURED_DEVICE, selfIps: [] }, unsaved: null });
  for (const bigips of [new Map(), new Map([['bigip-1', listed]])]) {
    const [finding] = planFindings({ bigips }, 'no-way-back', alone);
    expect(objectIn(finding?.fix?.toString()).spec.nextHops).toEqual({ static: [{ ip: SELF_IP }] });
    const far = { bigips, nodes: read([{ ...NODE, internalIPs: ['10.7.7.11'], annotations: {} }]) };
    expect(planFindings(far, 'no-way-back', alone)).toEqual([]);
    expect(planFindings(far, 'gateway-unreachable', alone)).toHaveLength(1);
  }
});

it('does not overwrite a policy that may be newer than the node list file', () => {
  const listed = buildSite({ ...NETWORK, bigips, kubernetes: { nodeList: 'nodes.json' } });
  const [finding] = planFindings({}, 'no-way-back', listed);
  expect(finding?.fix).toContain('following steps. Make the BIG-IP');
  expect(finding?.fix).toMatch(
    /^Export a new node list first.*kubectl create -f -\nImpact of the fix: all egress traffic/s,
  );
});

it('does not count a policy that still has the NAMESPACE placeholder as a return path', () => {
  const waysOut = buildGateways(policy('bigip-site-a', [FLOATING_IP], 'NAMESPACE'));
  const idle = new Map([['bigip-1', unitAt(SELF_IP)]]);
  expect(planFindings({ waysOut: createReading(waysOut), bigips: idle })).toHaveLength(1);
});

it("explains that OVN-Kubernetes accepts traffic only on br-ex if the BIG-IP is outside the nodes' network", () => {
  const parts = { nodes: read([{ ...NODE, internalIPs: ['10.7.7.11'], annotations: {} }]) };
  expect(planFindings(parts)).toEqual([]);
  const [finding] = planFindings(parts, 'gateway-unreachable');
  expect(finding?.fix).toMatch(
    /a self IP in 10.7.7.0\/24 on bigip-1\. .*only on br-ex.*ipForwarding/,
  );
  expect(String(finding?.fix)).not.toContain('kubernetes.nodes');
});

const NAMESPACES = ['shop', 'web'];
it.each<[what: string, parts: Partial<ObservedState>]>([
  [
    'the namespaces have the BIG-IP as their external gateway',
    { waysOut: createReading(buildGateways(policy('f5', [FLOATING_IP], ...NAMESPACES))) },
  ],
  [
    'pool monitors are up, as with BGP',
    { bigips: new Map([['bigip-1', unitAt(SELF_IP, { members: membersThat('up') })]]) },
  ],
  [
    'no pool has a pod yet, and some namespace uses the BIG-IP as its gateway',
    {
      bigips: new Map([['bigip-1', unitAt(SELF_IP)]]),
      waysOut: createReading(buildGateways(policy('f5', [FLOATING_IP], 'shop'))),
    },
  ],
  [
    'an old cluster has the annotation',
    {
      waysOut: createReading({
        knowsPolicies: false,
        all: NAMESPACES.map((name) => ({ policy: null, namespaces: [name], hops: [FLOATING_IP] })),
      }),
    },
  ],
])('reports nothing if %s', (_, parts) => {
  expect(planFindings(parts)).toEqual([]);
});

describe('reports', () => {
  const buildPair = (parts: Partial<DeviceState>) =>
    new Map([
      ['bigip-1', unitAt(SELF_IP, parts, [])],
      ['bigip-2', unitAt(PEER_IP, parts, [])],
    ]);
  const annotation = { policy: null, namespaces: NAMESPACES, hops: [FLOATING_IP] };
  it.each<
    [what: string, parts: Partial<ObservedState>, severity: string, message: RegExp, fix: string]
  >([
    [
      'the missing return path once, before any pool has a pod',
      { bigips: new Map([['bigip-1', unitAt(SELF_IP)]]) },
      'warning',
      /^Replies from pods will not reach bigip-1\. /,
      'values: ["NAMESPACE"]',
    ],
    [
      'that a pair needs a floating self IP first',
      { bigips: buildPair(SERVING) },
      'error',
      /^bigip-1 and bigip-2 have no floating self IP/,
      'tmsh create net self /Common/flannel-traffic-group-1 address A-FREE-ADDRESS/24 vlan /Common/internal',
    ],
    [
      'that a new floating self IP changes the source address of other applications',
      { bigips: buildPair(SERVING) },
      'error',
      /^bigip-1 and bigip-2 have no floating self IP/,
      'Impact of the fix: virtual servers with SNAT automap',
    ],
    [
      'that the policy has the addresses of both units',
      { waysOut: createReading(buildGateways(policy('both', [SELF_IP, PEER_IP], ...NAMESPACES))) },
      'error',
      /^The AdminPolicyBasedExternalRoute both sends egress traffic from shop, web to 10.1.10.245 and 10.1.10.246 instead of 10.1.10.240\.$/,
      `kubectl patch adminpolicybasedexternalroute both --type merge -p '{"spec":{"nextHops":{"static":[{"ip":"${FLOATING_IP}"}]}}}'`,
    ],
    [
      'that the namespaces use a different gateway',
      { waysOut: createReading(buildGateways(policy('firewall', ['10.1.10.1'], ...NAMESPACES))) },
      'error',
      /sends egress traffic from shop, web to 10.1.10.1/,
      'Ask the owner of firewall',
    ],
    [
      'that newer releases ignore the annotation',
      { waysOut: createReading(buildGateways(annotation)) },
      'warning',
      /shop, web to .* is configured with a namespace annotation, which newer releases/,
      'kind: AdminPolicyBasedExternalRoute',
    ],
    [
      'an annotation as the fix if the cluster does not support policies',
      { waysOut: createReading({ knowsPolicies: false, all: [] }) },
      'error',
      /^Replies from pods in shop, web/,
      `kubectl annotate namespace shop web k8s.ovn.org/routing-external-gws=${FLOATING_IP}`,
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
      { waysOut: createFailedReading('this account may not list them') },
      'warning',
      /^Cannot verify the return path .*: this account may not list them\.$/,
      "' | kubectl create -f -",
    ],
    [
      'an unverified return path, with an annotation if the nodes are too old for policies',
      { waysOut: createFailedReading('not read'), nodes: read([{ ...NODE, kubelet: 'v1.24.6' }]) },
      'warning',
      /^Cannot verify the return path/,
      `kubectl annotate namespace shop web k8s.ovn.org/routing-external-gws=${FLOATING_IP}`,
    ],
  ])('%s', (_, parts, severity, message, fix) => {
    const findings = planFindings(parts);
    expect(findings).toEqual([
      expect.objectContaining({ severity, message: expect.stringMatching(message) }),
    ]);
    expect(String(findings[0]?.fix)).toContain(fix);
  });
});

it('warns before removing a BIG-IP that may be an external gateway', () => {
  const route = {
    ...{ path: `/Common/pods-${PAIR.name}-10.244.11.0-24`, network: '10.244.11.0/24' },
    ...{ gateway: '10.1.10.11', description: `flannel-bigip ${PAIR.name}` },
  };
  const bigips = new Map([['bigip-1', unitAt(SELF_IP, { routes: [route] })]]);
  const observed = {
    ...NO_OPTIONAL_READINGS,
    etcd: NOT_READ,
    host: NOT_READ,
    nodes: read([NODE]),
    bigips,
    pods: createReading(PODS),
  };
  const { findings } = planRemoval(['bigip-1'], observed, PAIR, () => true, false);
  expect(findings).toContainEqual(
    expect.objectContaining({
      rule: 'no-way-back',
      message: expect.stringContaining('Namespaces that use bigip-1 as their external gateway'),
    }),
  );
});

it("keeps the command in a fix as data in doctor, so that it gets the user's flags", () => {
  const units = new Map([
    ['bigip-1', unitAt(SELF_IP, SERVING, [])],
    ['bigip-2', unitAt(PEER_IP, SERVING, [])],
  ]);
  const observed = {
    ...{ ...NO_OPTIONAL_READINGS, etcd: NOT_READ, host: NOT_READ, nodes: read([NODE]) },
    ...{ bigips: units, pods: createReading(PODS), waysOut: createReading(buildGateways()) },
  };

  const { checks } = diagnose({
    ...{ site: PAIR, observed, findings: [], pings: new Map() },
    ...{
      takenAt: '2026-01-02T03:04:05.000Z',
      cisVersion: '2.16.1',
      cisDeployments: createReading([]),
    },
  });

  const { advice = '' } = checks.find(({ rule }) => rule === 'no-way-back') ?? {};
  expect(listCommands(advice)).toMatchObject([{ name: 'diff' }]);
});
