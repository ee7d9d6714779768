import { describe, expect, it } from 'vitest';
import {
  createBundleRecord,
  decodeObservedState,
} from '../../../../../../src/commands/doctor/pure/bundle/bundle.ts';
import {
  findCausesOfLoss,
  listDockerObstacles,
} from '../../../../../../src/commands/doctor/pure/causes/ping-causes.ts';
import {
  createNoPingSentError,
  resolvePingDestinations,
} from '../../../../../../src/commands/doctor/pure/ping.ts';
import { reportBigipsWithoutPings } from '../../../../../../src/commands/doctor/pure/ping-replies.ts';
import { buildTopology } from '../../../../../../src/commands/doctor/pure/report/topology.ts';
import type { HostState, PacketTrace } from '../../../../../../src/core/model/host.ts';
import { parseForwardingTables } from '../../../../../../src/providers/host/iptables-text.ts';
import { diagnose } from '../../../../../support/diagnosis.ts';
import {
  type DockerRules,
  dockerMasquerading,
  FLANNELD_FORWARDING,
  FLANNELD_NAT,
  KUBE_PROXY_FORWARDING,
  KUBE_PROXY_NAT,
  renderDockerRules,
} from '../../../../../support/network/docker-rules.ts';
import { BIGIP, buildSite } from '../../../../snapshots.ts';
import { ROUTED_BIGIP } from '../node-cluster.ts';
import {
  device,
  diagnoseSite,
  failed,
  host,
  idsOf,
  link,
  macOf,
  NOT_READ,
  type Parts,
  read,
  trace,
} from '../observations.ts';

const MASQUERADING = dockerMasquerading('10.244.11.0/24');

function withRules(rules: DockerRules): Partial<HostState> {
  return { forwardingTables: parseForwardingTables(renderDockerRules(rules), 'iptables') };
}

function withLostPings(parts: Partial<PacketTrace> = {}): Partial<HostState> {
  const { pings, moved } = trace();
  const loss = {
    pings: pings.map((ping) => ({ ...ping, received: 0 })),
    moved: { ...moved, received: 0 },
    droppedBy: [],
  };
  return { traces: [trace({ ...loss, ...parts })] };
}

function withBridges(addressByName: Record<string, string>): Partial<HostState> {
  const bridges = Object.entries(addressByName).map(([name, cidr]) => {
    const [address = '', length] = cidr.split('/');
    return link(name, { kind: 'bridge', addresses: [{ address, length: Number(length) }] });
  });
  return { links: [...host().links.filter(({ kind }) => kind !== 'bridge'), ...bridges] };
}

function withSubnetEnv(text: string): Partial<HostState> {
  return { subnetEnv: { path: '/run/flannel/subnet.env', text } };
}

/** By default, the BIG-IP is not read, as without an account. */
function diagnoseNode(state: Partial<HostState>, parts: Parts = {}) {
  return diagnoseSite({
    host: read(host(state)),
    bigip: NOT_READ,
    pings: { answers: {} },
    ...parts,
  });
}

function findCheck(id: string, state: Partial<HostState>, parts: Parts = {}) {
  return diagnoseNode(state, parts).checks.find((check) => check.id === id);
}

describe("a pod's lost pings", () => {
  const withNat = (nat: string[], parts: Partial<PacketTrace> = {}) => ({
    ...withRules({ nat, filter: FLANNELD_FORWARDING }),
    ...withLostPings(parts),
  });

  it.each([
    ["Docker's rule", [MASQUERADING]],
    ["Docker's rule after kube-proxy's", [...KUBE_PROXY_NAT, MASQUERADING]],
    ["Docker's rule before flanneld's", [MASQUERADING, ...FLANNELD_NAT]],
    [
      "Docker's rule after an exemption that only leaves its own chain",
      [
        '-A POSTROUTING -j FLANNEL-POSTRTG',
        ...FLANNELD_NAT.map((rule) => rule.replace('POSTROUTING', 'FLANNEL-POSTRTG')),
        MASQUERADING,
      ],
    ],
  ])('fail, but show no lost traffic, with %s', (_, nat) => {
    expect(findCheck('packets', withNat(nat))).toMatchObject({
      status: 'fail',
      effect: 'broken',
      advice: expect.stringMatching(/^Possible causes:\n- This node masquerades.*wrong MAC/s),
    });
    expect(diagnoseNode(withNat(nat)).verdict.traffic).not.toBe('lost');
  });

  it.each([
    ['no NAT', []],
    ["flanneld's rules before Docker's", [...FLANNELD_NAT, MASQUERADING]],
    ["only kube-proxy's rules", KUBE_PROXY_NAT],
    ['the rule of another bridge', [dockerMasquerading('172.17.0.0/16')]],
    ['a rule for another interface', ['-A POSTROUTING -o eth+ -j MASQUERADE']],
    ['a rule for TCP', ['-A POSTROUTING -p tcp -j MASQUERADE']],
    ['a possible exemption', ['-A POSTROUTING -m set --match-set a dst -j ACCEPT', MASQUERADING]],
  ])('are not blamed on masquerading with %s', (_, nat) => {
    const check = findCheck('packets', withNat(nat));
    expect(check).toMatchObject({ status: 'fail', effect: 'lost' });
    expect(check?.advice).not.toContain('masquerade');
  });

  const inputPolicy = { tool: 'iptables', table: 'filter', chain: 'INPUT', number: null };
  const deviceEntry = { path: '/Common/n', ipAddress: '10.244.11.0', macAddress: macOf(11) };
  it.each<[string, Partial<PacketTrace>, Parts]>([
    ['there is no CIS', {}, { site: buildSite({ bigips: [{ ...BIGIP, cis: false }] }) }],
    [
      'the BIG-IP has an ARP entry for the device',
      {},
      { bigip: read(device({ arp: [...device().arp, { ...deviceEntry, description: null }] })) },
    ],
    [
      'a rule dropped them',
      { droppedBy: [{ ...inputPolicy, rule: '-P INPUT DROP', packets: 9 }] },
      {},
    ],
    ['the port is closed', { underlay: { ping: 'answers', udp: 'refused' } }, {}],
    ['they did not leave', { moved: { sent: 0, received: 0, unsent: 9, misrouted: 0 } }, {}],
  ])('get the same report with and without masquerading if %s', (_, traceParts, parts) => {
    expect(diagnoseNode(withNat([MASQUERADING], traceParts), parts).checks).toEqual(
      diagnoseNode(withNat([], traceParts), parts).checks,
    );
  });

  it('may mean that traffic is lost now, and not only later', () => {
    expect(JSON.stringify(diagnoseNode(withNat([MASQUERADING])).verdict)).toContain(
      'Traffic may be lost, because packets failed.',
    );
  });

  it.each([
    [{ '10.244.11.2': true }, 'did reply to a ping from bigip-1'],
    [{ '10.244.11.2': false }, '10.244.11.2 on this node was lost too. If'],
    [{ '10.244.11.2': false, '10.244.11.3': true }, 'did reply to a ping from bigip-1'],
    [{ '10.244.11.0': false, '10.244.12.2': true }, 'Ping a pool member from the BIG-IP'],
  ])("are compared with the BIG-IP's own pings to local pods: %j", (answers, conclusion) => {
    const parts = { bigip: read(device({ members: [] })), pings: { answers } };
    expect(findCheck('packets', withNat([MASQUERADING]), parts)).toMatchObject({
      status: 'fail',
      advice: expect.stringContaining(conclusion),
    });
  });

  it('need no other cause if a stale member is silent while the monitors are up', () => {
    const parts = { bigip: read(device()), pings: { answers: { '10.244.11.77': false } } };
    expect(findCheck('packets', withNat([MASQUERADING]), parts)?.advice).toContain(
      'Ping a pool member',
    );
  });

  it('stay a warning while the monitors are up, which names the masquerading', () => {
    expect(findCheck('packets', withNat([MASQUERADING]), { bigip: read(device()) })).toMatchObject({
      status: 'warn',
      advice: expect.stringMatching(/^This node masquerades/),
    });
  });

  it('do not outweigh the monitors on a node that has other traffic', () => {
    const state = withNat([MASQUERADING], { moved: trace().moved });
    const diagnosis = diagnoseNode(state, { bigip: read(device()) });
    expect(idsOf(diagnosis.checks, 'fail')).toEqual(['packets']);
    expect(diagnosis.verdict.traffic).not.toBe('lost');
    expect(buildTopology(diagnosis).nodes[0]?.state).toBe('verified');
  });
});

describe("the flannel device's lost pings, if ps is unreadable,", () => {
  const fromDevice = { from: '10.244.11.0', isPod: false, received: 0 };
  const pings = trace().pings.map((ping) => ({ ...ping, ...fromDevice }));
  const state = { ...withLostPings({ pings }), pod: null, podSearchFailedIn: 'ps' } as const;

  it('fail, but name ps first and show no lost traffic', () => {
    expect(findCheck('packets', state)).toMatchObject({
      status: 'fail',
      effect: 'broken',
      advice: expect.stringMatching(/^Possible causes:\n- .*`ps` failed.*proves nothing/),
    });
  });

  it('show lost traffic if the BIG-IP should reply to the device', () => {
    const site = buildSite({ bigips: [{ ...BIGIP, cis: false }] });
    expect(findCheck('packets', state, { site })?.effect).toBe('lost');
  });
});

describe("Docker's policy DROP in FORWARD", () => {
  const checkFilter = (state: Partial<HostState>, parts?: Parts) =>
    findCheck('linux-packet-filter', state, parts);

  it.each([
    ['no other rule', []],
    ["kube-proxy's rules", KUBE_PROXY_FORWARDING],
    ['a rule of the state module', ['-A FORWARD -m state --state RELATED,ESTABLISHED -j ACCEPT']],
    ['a rule for another network', ['-A FORWARD -d 192.168.122.0/24 -j ACCEPT']],
    ['a rule for pings', ['-A FORWARD -p icmp -j ACCEPT']],
    ['a chain that nothing calls', ['-A FLANNEL-FWD -j ACCEPT']],
    ['a rule after a RETURN', ['-A DOCKER-USER -j ACCEPT']],
    ['a rule after a goto', ['-A FORWARD -g DOCKER', '-A FORWARD -j ACCEPT']],
    ['a rule that logs', ['-A FORWARD -m comment --comment "-j ACCEPT" -j LOG --log-prefix "a b"']],
  ])('is a warning with %s', (_, filter) => {
    const { checks } = diagnoseNode(withRules({ filter }));
    expect(idsOf(checks, 'fail')).toEqual([]);
    expect(checks.filter(({ id }) => id === 'linux-packet-filter')).toMatchObject([
      {
        status: 'warn',
        remediation: {
          commands: ['iptables -A FORWARD -s 10.244.0.0/16 -d 10.244.0.0/16 -j ACCEPT'],
        },
      },
    ]);
  });

  it("keeps the diagram from taking a pod's ping for a verified path", () => {
    const drawNode = (rules: DockerRules) => buildTopology(diagnoseNode(withRules(rules))).nodes[0];
    expect(drawNode({})?.state).toBe('unknown');
    expect(drawNode({ filter: FLANNELD_FORWARDING })?.state).toBe('verified');
  });

  it('gets a fix that precedes a final REJECT', () => {
    const filter = ['-A FORWARD -j REJECT --reject-with icmp-host-prohibited'];
    expect(checkFilter(withRules({ filter }))?.remediation?.commands).toEqual([
      'iptables -I FORWARD 6 -s 10.244.0.0/16 -d 10.244.0.0/16 -j ACCEPT',
    ]);
  });

  it.each([
    ['precedes a rule that rejects all of TCP', '-p tcp -j REJECT --reject-with tcp-reset', 6],
    ['leaves one blocked port blocked', '-p tcp -m tcp --dport 22 -j REJECT', 7],
  ])('gets a fix that %s', (_, rule, position) => {
    const filter = [`-A FORWARD ${rule}`, '-A FORWARD -j REJECT'];
    expect(checkFilter(withRules({ filter }))?.remediation?.commands).toEqual([
      `iptables -I FORWARD ${position} -s 10.244.0.0/16 -d 10.244.0.0/16 -j ACCEPT`,
    ]);
  });

  it.each([
    ['a rule for UDP', ['-A FORWARD -p udp -j ACCEPT']],
    ["flanneld's rules", FLANNELD_FORWARDING],
    ['FLANNEL-FWD', ['-A FORWARD -j FLANNEL-FWD', '-A FLANNEL-FWD -s 10.244.0.0/16 -j ACCEPT']],
    ['a rule for all', ['-A FORWARD -j ACCEPT']],
    ['a rule for the bridge', ['-A FORWARD -o docker0 -j ACCEPT']],
    ['a wildcard', ['-A FORWARD -i flannel+ -j ACCEPT']],
    ['a wider network', ['-A FORWARD -d 10.0.0.0/8 -j ACCEPT']],
    ['a rule for the BIG-IP', ['-A FORWARD -s 10.244.100.10/32 -j ACCEPT']],
    ['a rule for one port', ['-A DOCKER -d 10.244.11.2/32 -p tcp -m tcp --dport 80 -j ACCEPT']],
    ['a rule for new connections', ['-A FORWARD -m state --state NEW,ESTABLISHED -j ACCEPT']],
    ['a negated state', ['-A FORWARD -m conntrack ! --ctstate INVALID -j ACCEPT']],
    ['an unknown match', ['-A FORWARD -m set --match-set pods dst -j ACCEPT']],
    ["a mark that is not kube-proxy's", ['-A FORWARD -m mark --mark 0x10000/0x10000 -j ACCEPT']],
    ['an unknown target', ['-A FORWARD -j NFQUEUE --queue-num 1']],
    ['a possible drop', ['-A FORWARD -m socket -j DROP', ...FLANNELD_FORWARDING]],
    ['an option in a comment', ['-A FORWARD -m comment --comment "-i" -j ACCEPT']],
  ])('is no warning with %s', (_, filter) => {
    expect(checkFilter(withRules({ filter }))?.status).toBe('pass');
  });

  it.each([
    ['the policy was changed', withRules({ policy: 'ACCEPT' })],
    ['the rules are unreadable', {}],
    [
      'the pods are on another bridge',
      { ...withRules({}), ...withBridges({ docker0: '172.17.0.1/16', cni0: '10.244.11.1/24' }) },
    ],
    [
      "another bridge has the node's subnet too",
      { ...withRules({}), ...withBridges({ docker0: '10.244.11.1/24', cni0: '10.244.11.1/24' }) },
    ],
  ])('is no warning if %s', (_, state) => {
    expect(checkFilter(state)?.status).toBe('pass');
  });

  it('is no warning if the BIG-IP has static routes, which do not use the tunnel', () => {
    const state = withRules({ filter: ['-A FORWARD -i eth0 -j ACCEPT'] });
    expect(checkFilter(state, { site: buildSite({ bigips: [ROUTED_BIGIP] }) })?.status).not.toBe(
      'warn',
    );
  });

  it('is a warning if the monitors only ping, and the rules forward only pings', () => {
    const members = device().members.map((member) => ({
      ...member,
      hasIcmpMonitor: true as const,
    }));
    const state = withRules({ filter: ['-A FORWARD -p icmp -j ACCEPT'] });
    expect(checkFilter(state, { bigip: read(device({ members })) })?.status).toBe('warn');
    expect(checkFilter(state, { bigip: read(device()) })?.status).toBe('pass');
  });

  it('is no warning if a monitor reaches a local pod', () => {
    expect(checkFilter(withRules({}), { bigip: read(device()) })?.status).toBe('pass');
  });

  it.each([
    ['10.244.11.2', 'pass'],
    ['10.244.11.0', 'warn'],
    ['10.244.12.2', 'warn'],
  ])('is outweighed only by the reply of a local pod: %s', (address, status) => {
    const parts = { bigip: read(device({ members: [] })), pings: { answers: { [address]: true } } };
    expect(checkFilter(withRules({}), parts)?.status).toBe(status);
  });
});

describe("a bridge without the node's subnet", () => {
  it("is not checked, and gets Docker's address and option named", () => {
    expect(findCheck('linux-bridge', withBridges({ docker0: '172.17.0.1/16' }))).toMatchObject({
      status: 'skip',
      message: expect.stringMatching(/172\.17\.0\.1\/16.*If pods use.*--bip=10\.244\.11\.1\/24/),
    });
  });

  it('does not matter beside the bridge of a CNI plugin', () => {
    const state = withBridges({ docker0: '172.17.0.1/16', cni0: '10.244.11.1/24' });
    expect(findCheck('linux-bridge', state)?.status).toBe('pass');
  });
});

describe("Docker's containers outside the node's subnet", () => {
  const { links: idleLinks = [] } = withBridges({ docker0: '172.17.0.1/16' });
  const links = [...idleLinks, link('veth1', { kind: 'veth', master: 'docker0' })];
  const withoutBip = { links, hasCniConfig: false, pod: null };
  const withRoute = (dst: string, kind: string) => ({
    ...withoutBip,
    links: [...links, link('other', { kind })],
    routes: [...host().routes, { dst, dev: 'other', gateway: null, metric: 0, type: 'unicast' }],
  });

  it('must be stopped before the restart if Docker has live-restore', () => {
    const condition = /If Docker has live-restore enabled, stop its containers first/;
    expect(findCheck('linux-bridge', withoutBip)?.advice).toMatch(condition);
    const withFormerSubnet = withBridges({ docker0: '10.244.77.1/24' });
    expect(findCheck('linux-bridge', withFormerSubnet)?.advice).toMatch(condition);
  });

  it('are a warning that names --bip, and says what a restart of Docker stops', () => {
    const { checks } = diagnoseNode(withoutBip);
    expect(idsOf(checks, 'fail')).toEqual([]);
    expect(checks.find(({ id }) => id === 'linux-bridge')).toMatchObject({
      status: 'warn',
      message: expect.stringMatching(/172\.17\.0\.1\/16.*--bip=10\.244\.11\.1\/24/),
      advice: expect.stringMatching(/not pods.*change nothing.*stops all containers/s),
    });
  });

  it.each<[string, Partial<HostState>]>([
    ['a default route through a veth, as on a node in a container', withRoute('default', 'veth')],
    ['a route to another subnet through a veth', withRoute('10.244.12.7', 'veth')],
    ["a route to the node's subnet that leads to no veth", withRoute('10.244.11.0/24', 'dummy')],
    ['an unreadable FDB', { ...withoutBip, unreadTables: ['fdb'] }],
  ])('are a warning in spite of %s', (_, state) => {
    expect(findCheck('linux-bridge', state)?.status).toBe('warn');
  });

  it.each<[string, Partial<HostState>]>([
    ['on a CNI node without pods', { ...withoutBip, hasCniConfig: true }],
    ["beside Canal's route to a pod", withRoute('10.244.11.7', 'veth')],
    ['if the CNI config is unknown, as in an older support bundle', { links }],
    ['if the routes are unreadable', { ...withoutBip, routes: [], unreadTables: ['route'] }],
    [
      'if docker0 has no IPv4 address',
      {
        ...withoutBip,
        links: links.map((item) => (item.name === 'docker0' ? link('docker0') : item)),
      },
    ],
    ['if Docker has no container', { ...withoutBip, links: idleLinks }],
    [
      'if the container is on another bridge',
      { ...withoutBip, links: [...idleLinks, link('veth1', { kind: 'veth', master: 'br-1' })] },
    ],
    [
      "if docker0's only port is no container",
      { ...withoutBip, links: [...idleLinks, link('eth1', { master: 'docker0' })] },
    ],
  ])('are no warning %s', (_, state) => {
    expect(findCheck('linux-bridge', state)?.status).toBe('skip');
  });

  function explainLostPings(state: Partial<HostState>) {
    const pings = trace().pings.map((ping) => ({
      ...ping,
      from: '10.244.11.0',
      isPod: false,
      received: 0,
    }));
    const diagnosis = diagnoseNode({ ...state, ...withLostPings({ pings }) });
    const destinations = resolvePingDestinations([], diagnosis.site);
    return [
      ...findCausesOfLoss(destinations, new Set(['bigip-1']), diagnosis),
      ...listDockerObstacles(diagnosis),
    ];
  }

  it('are the first cause that doctor ping gives, and the MAC remains a later one', () => {
    expect(explainLostPings(withoutBip)).toMatchObject([
      { id: 'packets', advice: expect.stringMatching(/causes:\n- [^\n]*--bip.*wrong MAC/s) },
      { id: 'linux-bridge', status: 'warn' },
    ]);
  });

  it.each<[string, Partial<HostState>]>([
    ['on a CNI node without pods', { ...withoutBip, hasCniConfig: true }],
    [
      'beside the bridge of a CNI plugin',
      {
        ...withoutBip,
        links: [...links, link('cni0', { addresses: [{ address: '10.244.11.1', length: 24 }] })],
      },
    ],
  ])('are no cause for doctor ping %s', (_, state) => {
    const checks = explainLostPings(state);
    expect(checks[0]?.advice).toMatch(/causes:\n- The lease has a wrong MAC/);
    expect(idsOf(checks, 'warn')).toEqual([]);
  });

  it('are found in a support bundle too', () => {
    const live = diagnoseNode(withoutBip);
    const stored = JSON.parse(JSON.stringify(createBundleRecord('site: text', live, [])));
    const { checks } = diagnose({ ...live, observed: decodeObservedState(stored) });
    expect(idsOf(checks, 'warn')).toContain('linux-bridge');
  });
});

it.each([
  ['DOCKER_OPT_BIP="--bip=10.244.11.1/24"\nDOCKER_OPT_MTU="--mtu=1450"\n', 'pass'],
  ['DOCKER_OPT_BIP="--bip=10.244.12.1/24"\n', 'warn'],
  ['DOCKER_OPT_BIP="--bip=10.244.100.1/24"\n', 'warn'],
  ['FLANNEL_SUBNET=10.244.11.1/24\nDOCKER_OPT_BIP="--bip=10.244.12.1/24"\n', 'pass'],
  ['FLANNEL_SUBNET=10.244.12.1/24\n', 'fail'],
  ['FLANNEL_SUBNET=none\n', 'skip'],
  ['FLANNEL_MTU=1450\n', 'skip'],
  ['', 'skip'],
])('a subnet.env with %j has the status %s', (text, status) => {
  expect(findCheck('linux-subnet-env', withSubnetEnv(text))?.status).toBe(status);
});

it('doctor ping says so if only the node, and not the BIG-IP, has pinged a pod', () => {
  expect(reportBigipsWithoutPings(diagnoseSite())).toEqual([]);
  expect(
    reportBigipsWithoutPings(diagnoseSite({ pings: { answers: {}, failure: 'denied' } })),
  ).toMatchObject([
    { status: 'skip', message: expect.stringContaining('bigip-1 sent no ping: denied') },
  ]);
});

it('doctor ping says why a BIG-IP could not be read', () => {
  const diagnosis = { ...diagnoseSite({ bigip: failed('Wrong password.') }), pings: new Map() };
  const pods = resolvePingDestinations(['10.244.11.2'], diagnosis.site);
  expect(reportBigipsWithoutPings(diagnosis)[0]?.message).toContain('Wrong password.');
  expect(createNoPingSentError(diagnosis, pods).message).toBe('Wrong password.');
});

it("doctor ping names --bip for a pod on Docker's default network", () => {
  expect(() => resolvePingDestinations(['172.17.0.2'], buildSite())).toThrow(
    expect.objectContaining({ fix: expect.stringContaining('--bip') }),
  );
});

it('a support bundle gives the same results, without the comments of the rules', () => {
  const live = diagnoseNode({
    ...withRules({ nat: [MASQUERADING], filter: KUBE_PROXY_FORWARDING }),
    ...withLostPings(),
    ...withSubnetEnv('DOCKER_OPT_BIP="--bip=10.244.12.1/24"\n'),
  });
  const text = JSON.stringify(createBundleRecord('site: text', live, []));

  expect(diagnose({ ...live, observed: decodeObservedState(JSON.parse(text)) }).checks).toEqual(
    live.checks,
  );
  expect(text).not.toContain('forwarding rules');
});
