import { describe, expect, it } from 'vitest';
import type { HostState, PacketTrace } from '../../../../../../src/core/model/host.ts';
import { parseForwardingTables } from '../../../../../../src/providers/host/iptables-text.ts';
import {
  type DockerRules,
  renderDockerRules,
} from '../../../../../support/network/docker-rules.ts';
import {
  DOCKER_28,
  FIREWALLD_06,
  FIREWALLD_06_TRUSTED,
  RHEL,
  RHEL_WITHOUT_REJECT,
} from '../../../../../support/network/stock-firewalls.ts';
import {
  device,
  diagnoseSite,
  host,
  idsOf,
  NOT_READ,
  type Parts,
  read,
  trace,
} from '../observations.ts';

/** By default, the BIG-IP is not read, as without an account. */
function diagnoseNode(state: Partial<HostState>, parts: Parts = {}) {
  return diagnoseSite({
    host: read(host(state)),
    bigip: NOT_READ,
    pings: { answers: {} },
    ...parts,
  }).checks;
}

describe.each(['ACCEPT', 'DROP'] as const)('with the policy %s in FORWARD', (policy) => {
  const listWarnings = (rules: DockerRules, parts?: Parts) => {
    const text = renderDockerRules({ ...rules, policy });
    const checks = diagnoseNode(
      { forwardingTables: parseForwardingTables(text, 'iptables') },
      parts,
    );
    return checks.filter(({ status }) => status === 'warn');
  };

  it.each([
    ["RHEL's rules", RHEL, 6],
    ['firewalld 0.6', FIREWALLD_06, 9],
  ])('the final REJECT of %s is a warning', (_, rules, position) => {
    const command = `iptables -I FORWARD ${position} -s 10.244.0.0/16 -d 10.244.0.0/16 -j ACCEPT`;
    expect(listWarnings(rules)).toMatchObject([{ remediation: { commands: [command] } }]);
  });

  it('the drop of Docker 28 gets advice for DOCKER-USER', () => {
    expect(listWarnings(DOCKER_28)).toMatchObject([
      {
        advice: expect.stringMatching(
          /^Clients may .*\nDocker 28.*\n {2}iptables -I DOCKER-USER -s 10/,
        ),
      },
    ]);
  });

  it.each<[string, DockerRules]>([
    ["RHEL's rules without the REJECT", RHEL_WITHOUT_REJECT],
    ['a trusted zone', FIREWALLD_06_TRUSTED],
    [
      'a REJECT for some addresses',
      { filter: ['-A FORWARD -s 10.244.7.0/24 -j REJECT', '-A FORWARD -j ACCEPT'] },
    ],
  ])('there is no warning with %s', (_, rules) => {
    expect(listWarnings(rules)).toEqual([]);
  });

  it('there is no warning if a monitor reaches a local pod', () => {
    expect(listWarnings(RHEL, { bigip: read(device()) })).toEqual([]);
  });
});

describe("a pod's ping that is answered with Packet filtered", () => {
  function withFilteredPings(filteredBy: string | undefined, parts: Partial<PacketTrace> = {}) {
    const answer = { said: 'Packet filtered' };
    const filteredTrace = trace({
      pings: trace().pings.map((ping) => ({ ...ping, received: 0, ...(ping.isPod && answer) })),
      ...(filteredBy && { filteredBy }),
      moved: { sent: 3, received: 0, unsent: 0, misrouted: 0 },
      droppedBy: [],
      nftChains: [{ hook: 'forward', name: 'inet firewalld filter_FORWARD' }],
      ...parts,
    });
    return { traces: [filteredTrace] };
  }

  it('gets the trusted zone as its fix, with the impact, if this node sent the answer', () => {
    const checks = diagnoseNode(withFilteredPings('10.244.11.1'));
    expect(checks.filter(({ status }) => status === 'fail')).toMatchObject([
      {
        id: 'linux-packet-filter',
        remediation: {
          commands: ['firewall-cmd --zone=trusted --add-source=10.244.0.0/16'],
          interrupts: expect.stringContaining("all of this node's ports"),
        },
      },
    ]);
  });

  it("names this node's firewall even if no chain of nftables was read", () => {
    const checks = diagnoseNode(withFilteredPings('10.244.11.1', { nftChains: [] }));
    expect(checks.filter(({ status }) => status === 'fail')).toMatchObject([
      { id: 'packets', advice: expect.stringMatching(/^This node's firewall must forward/) },
    ]);
  });

  it.each([
    ['the BIG-IP sent the answer', '10.244.100.10'],
    ['an old bundle does not name the sender', undefined],
  ])("does not blame this node's firewall if %s", (_, sender) => {
    expect(idsOf(diagnoseNode(withFilteredPings(sender)), 'fail')).toEqual(['packets']);
  });

  it("stays a warning while monitors reach this node's pods", () => {
    const checks = diagnoseNode(withFilteredPings('10.244.11.1'), { bigip: read(device()) });
    expect([idsOf(checks, 'fail'), idsOf(checks, 'warn')]).toEqual([[], ['packets']]);
  });
});
