import { expect, it } from 'vitest';
import { buildSiteDraft } from '../../../../../src/commands/init/pure/answers.ts';
import { findAnswerConflict } from '../../../../../src/commands/init/pure/questions/answer-conflicts.ts';
import { findNextSiteQuestion } from '../../../../../src/commands/init/pure/questions/questions.ts';
import {
  findUnlikelyPublicIPWarning,
  validateAnswer,
} from '../../../../../src/commands/init/pure/questions/validate-answer.ts';
import { BIGIP_KEY, buildSnapshot, node, RESERVATION, reservation } from '../../../snapshots.ts';

const URL = 'https://10.1.1.245';

/** What `init` makes of a BIG-IP with self IPs in two networks, beside nodes with these public IPs. */
function modeBeside(...publicIPs: string[]) {
  return modeWith({ Type: 'vxlan' }, publicIPs);
}

type Backend = { readonly Type: string } | undefined;

function askForMode(Backend: Backend, publicIPs: readonly string[]) {
  const leases = publicIPs.map((PublicIP, i) => node(20 + i, { PublicIP }));
  const known = {
    name: 'site-a',
    etcd: {},
    cluster: null,
    etcdState: buildSnapshot({ leases, config: { Network: '10.244.0.0/16', Backend } }),
    bigipsByUrl: new Map([
      [
        URL,
        {
          fingerprint: null,
          selfIps: ['10.1.10.245/24', '10.1.20.245/24'],
          tunnels: [],
          hostname: null,
          peers: [],
          sites: [],
        },
      ],
    ]),
    flagAnswers: new Map(),
  };
  const answers = { name: 'site-a', network: '10.244.0.0/16', 'bigips.0': 'new' };
  const allAnswers = new Map(Object.entries({ ...answers, 'bigips.0.management': URL }));
  const question = findNextSiteQuestion(allAnswers, known);
  const validate = (mode: string) =>
    question && findAnswerConflict(question, mode, allAnswers, known);
  return { question, validate };
}

function modeWith(backend: Backend, publicIPs: readonly string[]) {
  const { id, initial, isSettled, warning } = askForMode(backend, publicIPs).question ?? {};
  return { id, initial, isSettled, warning };
}

it('init asks for the mode, and recommends routes only if they reach every node', () => {
  const id = 'bigips.0.mode';
  expect(modeBeside('10.1.10.151', '10.1.20.152')).toEqual({
    id,
    initial: 'static-routes',
    isSettled: undefined,
    warning: undefined,
  });
  expect(modeBeside('10.1.10.151', '192.168.5.17', '192.168.5.18')).toEqual({
    id,
    initial: 'vxlan',
    isSettled: undefined,
    warning: expect.stringMatching(
      /^Only 1 of 3 nodes shares a network with a self IP of this BIG-IP, such as 10\.1\.10\.245/,
    ),
  });
});

it('init selects static routes if the backend is not vxlan, even for a BIG-IP behind a router', () => {
  expect(modeWith({ Type: 'host-gw' }, ['192.168.5.17'])).toMatchObject({
    initial: 'static-routes',
    warning: expect.stringContaining(
      "A tunnel is not an option, because it requires flannel's vxlan backend",
    ),
  });
});

it('init names both defaults if a config without Backend rules out a tunnel', () => {
  const { question, validate } = askForMode(undefined, ['192.168.5.17']);
  const explanation = /udp before flannel v0\.29\.0, vxlan from v0\.29\.0 on.*"Type": "vxlan"/;
  expect(question).toMatchObject({
    initial: 'static-routes',
    warning: expect.stringMatching(explanation),
  });
  expect(validate('vxlan')).toMatch(explanation);
});

it('init rejects VXLAN mode for a stated udp backend', () => {
  expect(askForMode({ Type: 'udp' }, ['10.1.10.151']).validate('vxlan')).toBe(
    "VXLAN mode requires flannel's vxlan backend, but the backend is udp. Choose static routes.",
  );
});

it("init does not suggest a self IP outside the nodes' network, and warns if one is entered", () => {
  const unit = { fingerprint: null, tunnels: [], hostname: null, peers: [], sites: [] };
  const known = {
    ...{ name: 'site-a', etcd: {}, cluster: null, flagAnswers: new Map() },
    etcdState: buildSnapshot({ leases: [node(20, { PublicIP: '10.1.10.151' })] }),
    bigipsByUrl: new Map([[URL, { ...unit, selfIps: ['10.9.9.245/24'] }]]),
  };
  const answers = new Map([
    ...[['name', 'site-a'] as const, ['network', '10.244.0.0/16'] as const],
    ...[['bigips.0', 'new'] as const, ['bigips.0.management', URL] as const],
    ...[['bigips.0.mode', 'static-routes'] as const, ['bigips.0.name', 'bigip-1'] as const],
  ]);
  const question = findNextSiteQuestion(answers, known);
  expect(question).toMatchObject({ id: 'bigips.0.publicIP', initial: undefined });
  const getWarning = (text: string) =>
    question && findUnlikelyPublicIPWarning(question, text, answers, known);
  expect(getWarning('10.9.9.245')).toContain(
    'outside the networks in which this BIG-IP is expected (10.1.0.0/16)',
  );
  expect(getWarning('10.1.10.245')).toBeNull();
});

it.each([
  ['10.1.10.151', '10.1.10.151 is the IP of a node'],
  ['10.1.10.245', '10.1.10.245 is already the self IP of bigip-1'],
  ['10.1.10.246', null],
])('init accepts a self IP only if no node or other BIG-IP uses it: %s', (text, expectedError) => {
  const known = {
    name: 'site-a',
    etcd: {},
    cluster: null,
    etcdState: buildSnapshot({ leases: [node(20, { PublicIP: '10.1.10.151' })] }),
    bigipsByUrl: new Map(),
    flagAnswers: new Map(),
  };
  const answers = new Map([
    ['network', '10.244.0.0/16'],
    ...[0, 1].flatMap((n): [string, string][] => [
      [`bigips.${n}`, 'new'],
      [`bigips.${n}.mode`, 'static-routes'],
      [`bigips.${n}.name`, `bigip-${n + 1}`],
    ]),
    ['bigips.0.publicIP', '10.1.10.245'],
  ]);
  const question = { id: 'bigips.1.publicIP', message: '' };
  const validationError = validateAnswer(question, text, answers, known);
  expect(validationError?.split('. ')[0] ?? null).toBe(expectedError);
});

/** What init knows before it asks, and of a BIG-IP that answers. */
const KNOWN = {
  name: 'site-a',
  etcd: {},
  cluster: null,
  etcdState: null,
  bigipsByUrl: new Map(),
  flagAnswers: new Map(),
};
const CLUSTER = { cni: 'flannel', kubernetes: { kubeconfig: 'admin.conf' }, nodes: [] } as const;
const UNIT = { fingerprint: null, selfIps: [], tunnels: [], hostname: null, peers: [], sites: [] };
const buildAnswers = (mode: string) =>
  new Map([
    ['name', 'site-a'],
    ['network', '10.244.0.0/16'],
    ['bigips.0', 'new'],
    ['bigips.0.management', URL],
    ['bigips.0.mode', mode],
    ['bigips.0.name', 'bigip-1'],
  ]);

it.each([
  ['dual-stack', { EnableIPv6: true, IPv6Network: 'fd00:10:244::/56' }, 'bigips.0.publicIPv6'],
  ['IPv4 only', {}, 'bigips.1'],
])('init asks for the IPv6 address of a BIG-IP with static routes: %s', (_, ipv6Fields, id) => {
  const network = { Network: '10.244.0.0/16', ...ipv6Fields, Backend: { Type: 'vxlan' } };
  const selfIps = ['10.1.10.245/24', 'fd00::245/64'];
  const units = new Map([[URL, { ...UNIT, selfIps }]]);
  const known = { ...KNOWN, cluster: { ...CLUSTER, network }, bigipsByUrl: units };
  const answers = buildAnswers('static-routes').set('bigips.0.publicIP', '10.1.10.245');
  const question = findNextSiteQuestion(answers, known);
  expect(question?.id).toBe(id);
  if (id.endsWith('v6')) expect(question).toMatchObject({ initial: 'fd00::245', isOptional: true });
});

it.each([
  ['for these nodes, under another name', { name: 'berlin', nodes: ['10.1.10.20'] }, 'berlin'],
  ['for other nodes, under this name', { name: 'site-a', nodes: ['10.1.10.99'] }, 'site-a-2'],
  ['for these nodes, under this name', { name: 'site-a', nodes: ['10.1.10.20'] }, undefined],
  ['for other nodes, under another name', { name: 'berlin', nodes: ['10.1.10.99'] }, undefined],
])("init suggests a site name based on the BIG-IP's existing routes: %s", (_, site, proposed) => {
  const snapshot = buildSnapshot({ leases: [node(20)] });
  const known = {
    ...KNOWN,
    etcdState: snapshot,
    bigipsByUrl: new Map([[URL, { ...UNIT, sites: [site] }]]),
  };
  const answers = buildAnswers('static-routes')
    .set('bigips.0.publicIP', '10.1.10.245')
    .set('bigips.1', 'none');
  const question = findNextSiteQuestion(answers, known);
  expect(question?.initial).toBe(proposed);
  const name = proposed ?? 'site-a';
  expect(buildSiteDraft(answers.set(question?.id ?? '', name), known).name).toBe(name);
  expect(
    findNextSiteQuestion(answers, { ...known, flagAnswers: new Map([['name', 'site-a']]) }),
  ).toBe(null);
});

it.each([
  ['10.244.0.0/16', { EnableIPv6: true, IPv6Network: 'fd00::/48' }, null],
  ['fd00::/48', { EnableIPv4: false, EnableIPv6: true, IPv6Network: 'fd00::/48' }, null],
  ['fd00:9::/48', {}, 'Both fd00:9::/48 and --ipv6-network fd00::/48 are IPv6 CIDRs'],
])('init validates --network %s together with --ipv6-network', (text, ipv6, expectedError) => {
  const known = { ...KNOWN, flagAnswers: new Map([['ipv6-network', 'fd00::/48']]) };
  const answers = new Map([['network', text]]);
  const validationError = validateAnswer({ id: 'network', message: '' }, text, answers, known);
  expect(validationError?.split('. ')[0] ?? null).toBe(expectedError);
  if (expectedError === null) expect(buildSiteDraft(answers, known).network).toMatchObject(ipv6);
});

it('init shows the network config of a cluster without its secrets', () => {
  const network = { Network: '10.244.0.0/16', Backend: { Type: 'ipsec', PSK: 'not-to-be-shown' } };
  const known = { ...KNOWN, cluster: { ...CLUSTER, network } };
  const { note } = findNextSiteQuestion(new Map([['name', 'site-a']]), known) ?? {};
  expect(note).toContain('"Type":"ipsec"');
  expect(note).not.toContain('not-to-be-shown');
});

it('init suggests a self IP in a route domain, and writes the route domain', () => {
  const snapshot = buildSnapshot({ leases: [node(20, { PublicIP: '10.1.10.151' })] });
  const units = new Map([[URL, { ...UNIT, selfIps: ['10.9.0.1/24', '10.1.10.245%2/24'] }]]);
  const known = { ...KNOWN, etcdState: snapshot, bigipsByUrl: units };
  const answers = buildAnswers('static-routes');
  const { id = '', initial = '' } = findNextSiteQuestion(answers, known) ?? {};
  expect({ id, initial }).toEqual({ id: 'bigips.0.publicIP', initial: '10.1.10.245' });
  const [bigip] = buildSiteDraft(answers.set(id, initial), known).bigips;
  expect(bigip?.management).toEqual({ url: URL, routeDomain: 2 });
});

it('init suggests the tunnel self IP that is in the subnet of the existing lease', () => {
  const snapshot = buildSnapshot({ leases: [reservation(BIGIP_KEY, RESERVATION)] });
  const tunnel = { names: { tunnel: 'flannel_vxlan' }, publicIP: '10.1.10.245' };
  const tunnels = [{ ...tunnel, selfIPs: ['10.244.9.9', '10.244.100.10'] }];
  const known = {
    ...KNOWN,
    etcdState: snapshot,
    bigipsByUrl: new Map([[URL, { ...UNIT, tunnels }]]),
  };
  const answers = buildAnswers('vxlan');
  for (const value of ['10.1.10.245', '10.244.100.0/24', '10.244.100.10']) {
    const { id = '', initial = '' } = findNextSiteQuestion(answers, known) ?? {};
    expect(initial).toBe(value);
    answers.set(id, initial);
  }
});
