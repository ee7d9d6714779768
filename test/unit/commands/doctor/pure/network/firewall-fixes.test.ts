import { describe, expect, it } from 'vitest';
import type { DropRule, HostState, PacketTrace } from '../../../../../../src/core/model/host.ts';
import { parseForwardingTables } from '../../../../../../src/providers/host/iptables-text.ts';
import { readPage } from '../../../../../docs/markdown.ts';
import {
  type DockerRules,
  renderDockerRules,
} from '../../../../../support/network/docker-rules.ts';
import {
  DOCKER_28,
  DOCKER_28_RAW_DROP,
  RHEL,
} from '../../../../../support/network/stock-firewalls.ts';
import { diagnoseSite, host, NOT_READ, read, trace } from '../observations.ts';

const CONDITION = "only if a client's request fails";
const SAVING_SECTION = '"Saving a firewall rule" in docs/reference/requirements.md';

const EFFECTS = {
  forwarding: /forwards all traffic between these addresses.*network policies/,
  input: /every host can then send to UDP port 8472.*into the pod network/i,
  output: /send to UDP port 8472 of any host/,
  trustedZone: /this node's ports, and other hosts.*0\.6 and 0\.9, any host with a route/,
};

function findDrop(state: Partial<HostState>) {
  const parts = { host: read(host(state)), bigip: NOT_READ, pings: { answers: {} } };
  return diagnoseSite(parts).checks.find(({ id }) => id === 'linux-packet-filter');
}

function withRules(rules: DockerRules): Partial<HostState> {
  return { forwardingTables: parseForwardingTables(renderDockerRules(rules), 'iptables') };
}

function withLostPings(parts: Partial<PacketTrace>): Partial<HostState> {
  const pings = trace().pings.map((ping) => ({ ...ping, received: 0 }));
  const moved = { sent: 9, received: 0, unsent: 0, misrouted: 0, filtered: 0 };
  return { traces: [trace({ pings, moved, droppedBy: [], ...parts })] };
}

function droppedByIptables(...rules: Partial<DropRule>[]): Partial<HostState> {
  const defaults = {
    tool: 'iptables',
    table: 'filter',
    chain: '',
    rule: '',
    number: 1,
    packets: 9,
  };
  return withLostPings({ droppedBy: rules.map((rule) => ({ ...defaults, ...rule })) });
}

function droppedByNftables(hook: 'input' | 'output' | 'forward', ...names: string[]) {
  const counters = { sent: 9, received: 0, unsent: 0, misrouted: 0, filtered: 0 };
  const evidence = {
    input: { moved: { ...counters, filtered: 9 } },
    output: { moved: { ...counters, unsent: 9 } },
    forward: { filteredBy: '10.244.11.1' },
  }[hook];
  return withLostPings({ ...evidence, nftChains: names.map((name) => ({ hook, name })) });
}

describe.each<[string, Partial<HostState>, string[]]>([
  ['a predicted drop', withRules(RHEL), ['forwarding']],
  ['FORWARD', droppedByIptables({ chain: 'FORWARD' }), ['forwarding']],
  ['INPUT', droppedByIptables({ chain: 'INPUT' }), ['input']],
  ['OUTPUT', droppedByIptables({ chain: 'OUTPUT' }), ['output']],
  [
    'INPUT and FORWARD',
    droppedByIptables({ chain: 'INPUT' }, { chain: 'FORWARD' }),
    ['forwarding', 'input'],
  ],
  ['an input chain', droppedByNftables('input', 'inet site in'), ['input']],
  ['an output chain', droppedByNftables('output', 'inet site out'), ['output']],
  ['two forward chains', droppedByNftables('forward', 'inet a b', 'inet c d'), ['forwarding']],
  ["firewalld's input", droppedByNftables('input', 'inet firewalld filter_INPUT'), ['input']],
  [
    "firewalld's forwarding",
    droppedByNftables('forward', 'inet firewalld filter_FORWARD'),
    ['trustedZone'],
  ],
  [
    'firewalld and another table',
    droppedByNftables('forward', 'inet firewalld filter_FORWARD', 'inet site forward'),
    ['forwarding', 'trustedZone'],
  ],
])('the fix for %s', (_, state, expectedEffects) => {
  it('states each effect of its commands once, and no other', () => {
    const impact = findDrop(state)?.remediation?.interrupts ?? '';
    const effects = Object.entries(EFFECTS).filter(([, pattern]) => pattern.test(impact));
    expect(effects.map(([name]) => name)).toEqual(expectedEffects);

    const sentences = impact.split(/(?<=\.) /);
    expect(sentences).toEqual([...new Set(sentences)]);
  });

  it("starts with its condition, unless the drop is of the tunnel's port, which clients need too", () => {
    const opensPort = expectedEffects.some((effect) => effect === 'input' || effect === 'output');
    expect(findDrop(state)?.remediation?.purpose).toEqual(
      opensPort ? undefined : expect.stringContaining(CONDITION),
    );
  });

  it('names the section about saving', () => {
    expect(findDrop(state)?.advice).toContain(SAVING_SECTION);
  });
});

it('the manual has the section about saving that the fixes name', () => {
  const titles = readPage('docs/reference/requirements.md').map(({ title }) => title);
  expect(titles).toContain('Saving a firewall rule');
});

it('two rules that one command precedes get that command once', () => {
  const entries = [{ chain: 'INPUT', number: 2 }];
  const state = droppedByIptables({ chain: 'A', entries }, { chain: 'B', entries });
  expect(findDrop(state)?.remediation?.commands).toEqual([
    'iptables -I INPUT 2 -p udp --dport 8472 -j ACCEPT',
  ]);
});

it.each([
  ["Docker's chain", withRules(DOCKER_28)],
  ["Docker's raw table", droppedByIptables({ table: 'raw', rule: DOCKER_28_RAW_DROP })],
])('the advice for %s has the rule and the setting, with their effects', (_, state) => {
  const advice = String(findDrop(state)?.advice);
  expect(advice).toMatch(/only if a client's request fails.*\n {2}iptables -I DOCKER-USER/s);
  expect(advice).toMatch(EFFECTS.forwarding);
  expect(advice).toContain(SAVING_SECTION);
  expect(advice).toMatch(/28\.2.*raw table.*"allow-direct-routing": true/);
  expect(advice).toMatch(/restart stops.*containers.*any host with a route.*published port/i);
});

it.each([
  ['another rule in the raw table', { table: 'raw', rule: '-A PREROUTING -i docker0 -j DROP' }],
  ["a rule like Docker's in another table", { table: 'mangle', rule: DOCKER_28_RAW_DROP }],
])('Docker is not blamed for %s', (_, rule) => {
  expect(findDrop(droppedByIptables(rule))?.advice).toMatch(/such as a NetworkPolicy\.$/);
});

it.each([
  ['a network policy', droppedByIptables({ chain: 'KUBE-POD-FW-X' })],
  ['Calico', droppedByNftables('input', 'ip calico filter-INPUT')],
])('the advice for %s has the condition, but no command', (_, state) => {
  const { remediation, advice } = findDrop(state) ?? {};
  expect(remediation).toBeUndefined();
  expect(advice).toContain(CONDITION);
});
