import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { buildFlannelAnnotations } from '../../../../src/core/flannel/annotations.ts';
import type { DeviceState } from '../../../../src/core/model/bigip/device-state.ts';
import type { Finding } from '../../../../src/core/model/finding.ts';
import type { KubeNode } from '../../../../src/core/model/kube-node.ts';
import { createReading } from '../../../../src/core/model/reading.ts';
import { NO_OPTIONAL_READINGS } from '../../../../src/core/model/state.ts';
import { planApply } from '../../../../src/core/plan/apply.ts';
import { checkDocument } from '../../../../src/core/validate/document.ts';
import { kubeNode, NOT_READ, read } from '../../commands/doctor/pure/observations.ts';
import { BIGIP, DUAL_BIGIP, DUAL_NETWORK, NETWORK } from '../../snapshots.ts';
import { IN_SYNC_DEVICE, UNCONFIGURED_DEVICE } from '../plan/bigip/states.ts';

type Entry = Record<string, unknown> & { readonly name: string };
type Document = Record<string, unknown> & { readonly bigips: readonly Entry[] };

const HEAD = { apiVersion: 'flannel-bigip/v1', kind: 'Site', name: 'site-a' };
const management = { url: 'https://10.1.1.245', ca: 'ca.pem' };
const ROUTED = { name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' };
const IN_NODES = { ...HEAD, subnetManager: 'kubernetes', network: NETWORK };

/** The values that a user would substitute for the upper-case placeholders. */
const KNOWN: Readonly<Record<string, string>> = {
  'subnet: PEER-VALUE': 'subnet: 10.244.101.0/24',
  'selfIP: PEER-VALUE': 'selfIP: 10.244.101.10',
  'PEER-SELF-IP': '10.1.10.246',
  'IPV6-SELF-IP': '"fd00:10:1::246"',
  'NODE-IP': '10.1.10.12',
  'PEER-FINGERPRINT': Array(32).fill('AB').join(':'),
};

const VALUE = String.raw`\S+: (?:\{ .*? \}|[^\s,]+)`;
const ENTRY = /(?:entry for \S+ to|\n {2}-) (\{ name: .*? \}(?: \})*)/g;
const KEYS = new RegExp(
  `(?:Set|Replace (\\w+) with) (${VALUE}(?:, ${VALUE})*)(?: (?:under (gateways|management) for|under|for) ([^\\s,]+)| in the site|, and)`,
);

/** The self IP that a finding asks for. */
function selfIpIn({ fix = '' }: Finding): string | null {
  const [, network, address] =
    /reate a self IP in ([\d.]+)\.0\/24|Create the self IP ([\d.]+)/.exec(fix.toString()) ?? [];
  return network ? `${network}.246` : (address ?? null);
}

/** The site file after a person has done what a finding says, and nothing else. */
function followFix(document: Document, finding: Finding): Document {
  const fix = finding.fix?.toString() ?? '';
  const selfIp = selfIpIn(finding);
  const known = selfIp ? { ...KNOWN, 'SELF-IP': selfIp } : KNOWN;
  const text = Object.entries(known).reduce(
    (replaced, [from, to]) => replaced.replaceAll(from, to),
    fix,
  );
  const entries = [...text.matchAll(ENTRY)].map(([, entry = '']) => parse(entry) as Entry);
  const otherBigips = document.bigips.filter(
    (bigip) => !entries.some(({ name }) => name === bigip.name),
  );
  const changed: Document = structuredClone({ ...document, bigips: [...otherBigips, ...entries] });
  const [, removedKeys = '', pairs, inside, where = ''] = KEYS.exec(text) ?? [];
  if (pairs === undefined && entries.length === 0) {
    if (selfIp) return document;
    throw new Error(`nothing to paste in: ${fix}`);
  }
  const unit = changed.bigips.find(({ name }) => name === where);
  const steps = unit ? [inside ?? []].flat() : where.split('.').filter((key) => key !== '');
  const mapping = steps.reduce<Record<string, unknown>>((parent, key) => {
    parent[key] ??= {};
    return parent[key] as Record<string, unknown>;
  }, unit ?? changed);
  delete changed[removedKeys];
  Object.assign(mapping, parse(`{ ${pairs ?? ''} }`));
  return changed;
}

function check(document: Document) {
  return checkDocument(JSON.stringify(document), 'site.json');
}

function machine(n: number, parts: Partial<KubeNode> = {}): KubeNode {
  const annotations = buildFlannelAnnotations(`10.1.10.${n}`, `0a:00:00:00:00:${n}`);
  const nodeFields = { podCIDRs: [`10.244.${n}.0/24`], kubelet: 'v1.31.2', annotations };
  return kubeNode(n, { ...nodeFields, ...parts });
}

function annotated(n: number, extraAnnotations: Readonly<Record<string, string>>): KubeNode {
  return machine(n, { annotations: { ...machine(n).annotations, ...extraAnnotations } });
}

function planned(document: Document, nodes: readonly KubeNode[], device: DeviceState) {
  const { site, findings } = check(document);
  if (site === null) throw new Error(`the file is invalid: ${JSON.stringify(findings)}`);
  const bigips = new Map([['bigip-1', read({ device, unsaved: null })]]);
  const observed = {
    ...NO_OPTIONAL_READINGS,
    etcd: NOT_READ,
    host: NOT_READ,
    nodes: read(nodes),
    bigips,
    flannelConfig: createReading(''),
  };
  return planApply(site, observed, () => true).findings;
}

/** A Node in another network than the BIG-IP. */
function buildRemoteNode(n: number, parts: Partial<KubeNode> = {}): KubeNode {
  const ip = `10.20.30.${n}`;
  const annotations = buildFlannelAnnotations(ip, `0a:00:00:00:00:${n}`);
  return machine(n, { internalIPs: [ip], annotations, ...parts });
}

/** A BIG-IP with another self IP. */
function withSelfIp(device: DeviceState, address: string): DeviceState {
  const extraSelfIps = UNCONFIGURED_DEVICE.selfIps.map((selfIp) => ({
    ...selfIp,
    path: '/Common/nodes',
    address,
  }));
  return { ...device, selfIps: [...device.selfIps, ...extraSelfIps] };
}

const BACKEND = 'flannel.alpha.coreos.com/backend';

type Case = [rule: string, document: Document, nodes: KubeNode[], device?: DeviceState];

it.each<Case>([
  [
    'network-differs',
    { ...IN_NODES, bigips: [BIGIP] },
    [annotated(11, { [`${BACKEND}-type`]: 'wireguard', [`${BACKEND}-data`]: '{}' })],
  ],
  [
    'network-differs',
    { ...IN_NODES, bigips: [{ ...BIGIP, management, cis: false }] },
    [annotated(11, { [`${BACKEND}-data`]: '{"VNI":4096,"VtepMAC":"0a:00:00:00:00:11"}' })],
  ],
  ['network-differs', { ...IN_NODES, bigips: [ROUTED] }, [machine(11, { network: 'cilium' })]],
  [
    'network-differs',
    { ...HEAD, cni: 'cilium', network: ['10.244.0.0/16'], bigips: [ROUTED] },
    [machine(11, { network: 'flannel' })],
  ],
  [
    'leases-in-kubernetes',
    { ...HEAD, network: DUAL_NETWORK, bigips: [DUAL_BIGIP] },
    [machine(11, { hasFlanneld: true })],
  ],
  [
    'self-ip-undeclared',
    { ...IN_NODES, bigips: [{ ...BIGIP, selfIP: undefined, cis: false }] },
    [machine(11)],
  ],
  [
    'cloud-deletes-node',
    { ...IN_NODES, bigips: [{ ...BIGIP, management }] },
    [machine(11, { providerID: 'aws:///eu-west-1a/i-0' })],
  ],
  [
    'vxlan-direct-routing',
    {
      ...IN_NODES,
      network: { ...NETWORK, Backend: { Type: 'vxlan', DirectRouting: true } },
      bigips: [BIGIP],
    },
    [machine(11)],
  ],
  [
    'tunnel-mac',
    { ...IN_NODES, bigips: [{ ...BIGIP, vtepMAC: '00:0c:29:2e:db:99' }] },
    [machine(11)],
    IN_SYNC_DEVICE,
  ],
  [
    'gateway-unreachable',
    { ...IN_NODES, bigips: [ROUTED] },
    [buildRemoteNode(11), buildRemoteNode(12)],
    withSelfIp(UNCONFIGURED_DEVICE, '10.0.0.5/8'),
  ],
  ...['10.20.30.245', '10.9.9.245'].map(
    (publicIP): Case => [
      'gateway-unreachable',
      { ...IN_NODES, bigips: [{ ...ROUTED, publicIP }] },
      [machine(11), buildRemoteNode(12)],
    ],
  ),
  ['gateway-unreachable', { ...IN_NODES, bigips: [ROUTED] }, [machine(11), buildRemoteNode(12)]],
  [
    'gateway-unreachable',
    { ...HEAD, cni: 'calico', network: ['10.244.0.0/16'], bigips: [ROUTED] },
    [machine(11), buildRemoteNode(12, { network: 'calico' })],
  ],
  [
    'gateway-unreachable',
    { ...IN_NODES, bigips: [{ ...ROUTED, management: { routeDomain: 2 } }] },
    [machine(11)],
  ],
  [
    'onboarding-deletes',
    { ...IN_NODES, bigips: [ROUTED] },
    [machine(11)],
    { ...UNCONFIGURED_DEVICE, hasOnboarding: true },
  ],
  ...['object-differs', 'local-address-no-self-ip'].map(
    (rule): Case => [
      rule,
      { ...IN_NODES, bigips: [{ ...BIGIP, management: { ...management, routeDomain: 2 } }] },
      [machine(11)],
      IN_SYNC_DEVICE,
    ],
  ),
  [
    'node-without-flannel',
    {
      ...IN_NODES,
      bigips: [
        ROUTED,
        {
          ...BIGIP,
          name: 'bigip-2',
          publicIP: '10.1.10.246',
          subnet: '10.244.101.0/24',
          selfIP: '10.244.101.10',
          management,
        },
      ],
    },
    [machine(11, { annotations: {}, network: 'calico' })],
  ],
  [
    'peer-missing',
    { ...IN_NODES, bigips: [{ ...BIGIP, management, podRoutes: true }] },
    [machine(11)],
    {
      ...UNCONFIGURED_DEVICE,
      peers: [{ hostname: 'lb2.example.com', failoverState: 'standby', address: '10.1.1.246' }],
    },
  ],
])(
  '%s: applying the fix from diff gives a valid site file and resolves the finding: %#',
  (rule, document, nodes, device = UNCONFIGURED_DEVICE) => {
    const reported = planned(document, nodes, device).find((finding) => finding.rule === rule);
    if (reported === undefined) throw new Error('the case does not show it');
    const selfIp = selfIpIn(reported);
    const fixedDevice = selfIp ? withSelfIp(device, `${selfIp}/24`) : device;
    const remainingRules = planned(followFix(document, reported), nodes, fixedDevice).map(
      (finding) => finding.rule,
    );
    expect(remainingRules).not.toContain(rule);
    if (selfIp) expect(remainingRules).toEqual([]);
  },
);

it.each<[rule: string, document: Document]>([
  ['backend-not-vxlan', { ...HEAD, network: { Network: '10.244.0.0/16' }, bigips: [BIGIP] }],
  ['wrong-value', { ...HEAD, cni: 'calico', network: ['10.48.0.0/16'], bigips: [BIGIP] }],
  ['family-mismatch', { ...IN_NODES, network: DUAL_NETWORK, bigips: [BIGIP] }],
  ['ipv6-not-routed', { ...HEAD, network: DUAL_NETWORK, bigips: [{ ...DUAL_BIGIP, cis: false }] }],
])(
  '%s: applying the fix from validate gives a valid site file and resolves the finding',
  (rule, document) => {
    const reported = check(document).findings.find((finding) => finding.rule === rule);
    if (reported === undefined) throw new Error('the case does not show it');
    const after = check(followFix(document, reported));
    expect(
      after.findings.filter((finding) => finding.severity === 'error' || finding.rule === rule),
    ).toEqual([]);
  },
);

it('reports a missing self IP once, although it makes every node unreachable', () => {
  const document = { ...IN_NODES, bigips: [{ ...ROUTED, publicIP: '10.20.30.245' }] };
  const findings = planned(
    document,
    [buildRemoteNode(11), buildRemoteNode(12)],
    UNCONFIGURED_DEVICE,
  );
  expect(findings.map(({ rule }) => rule)).toEqual(['gateway-unreachable']);
});
