/**
 * Follows the first packet of a connection through iptables rules. A rule matches the packet certainly, not at all, or possibly. A packet
 * can therefore have several outcomes, and a caller may only conclude what holds for all of them.
 */
import type { ChainPosition } from '../../../../core/model/host.ts';
import type {
  ForwardingTable,
  IptablesMatch,
  IptablesRule,
} from '../../../../core/model/iptables.ts';
import { ownValue } from '../../../../util/json-object.ts';
import {
  parseSubnet,
  type Subnet,
  subnetContains,
  subnetsOverlap,
} from '../../../../util/net/address.ts';

/** A packet from some address in `source` to some address in `destination`. It is not addressed to a Service. */
export interface FirstPacket {
  readonly source: Subnet;
  readonly destination: Subnet;
  /** Absent in POSTROUTING, where no rule can test it. */
  readonly inInterface?: string;
  readonly outInterface: string;
  /** `not-icmp` stands for any protocol except ICMP, including TCP. */
  readonly protocol: 'icmp' | 'tcp' | 'not-icmp';
}

/** A rule or chain policy that may decide what happens to a packet. */
export interface Outcome extends ChainPosition {
  readonly target: string;
}

/** Whether a packet matches. Null if that cannot be told. */
type MatchResult = boolean | null;

/** The ways in which a packet may leave a chain. `undecided` means that it continues in the calling chain. */
type ChainExits = ReadonlySet<Outcome | 'undecided'>;

interface Walk extends Pick<ForwardingTable, 'rulesByChain'> {
  readonly packet: FirstPacket;
  /** The chains that were already followed. Many rules may jump to the same chain. */
  readonly exitsByChain: Map<string, ChainExits>;
}

const FINAL_TARGETS = ['ACCEPT', 'DROP', 'REJECT', 'MASQUERADE', 'SNAT'];
const CONTINUING_TARGETS = ['', 'LOG', 'NFLOG', 'MARK', 'CONNMARK', 'TCPMSS'];

const PROTOCOL_BY_NUMBER: Readonly<Record<string, string>> = { 1: 'icmp', 6: 'tcp' };

/** These chains of kube-proxy test a mark that it sets only on packets to a Service. */
const KUBE_PROXY_CHAINS = ['KUBE-FORWARD', 'KUBE-POSTROUTING'];

/** A first packet that is addressed directly to its destination has none of these conntrack states. */
const IMPOSSIBLE_STATES = ['ESTABLISHED', 'RELATED', 'INVALID', 'DNAT'];

/** Lists the possible outcomes for a packet, in the order in which it would reach them. */
export function listPossibleOutcomes(
  { builtInChain, policy, rulesByChain }: ForwardingTable,
  packet: FirstPacket,
): Outcome[] {
  const exits = followChain(builtInChain, { rulesByChain, packet, exitsByChain: new Map() });
  const policyOutcome = { chain: builtInChain, number: null, target: policy };
  return [...exits].map((exit) => (exit === 'undecided' ? policyOutcome : exit));
}

function followChain(chain: string, walk: Walk): ChainExits {
  const exits = new Set<Outcome | 'undecided'>();
  walk.exitsByChain.set(chain, exits);

  for (const [index, rule] of (ownValue(walk.rulesByChain, chain) ?? []).entries()) {
    const isMatch = matchRule(rule, chain, walk.packet);
    if (isMatch === false) continue;

    const targetExits = followTarget({ chain, number: index + 1, target: rule.target }, walk);
    const endsChain = rule.isGoto || rule.target === 'RETURN';
    for (const exit of targetExits) {
      if (exit !== 'undecided' || endsChain) exits.add(exit);
    }
    const mayReachNextRule = isMatch === null || (targetExits.has('undecided') && !endsChain);
    if (!mayReachNextRule) return exits;
  }
  return exits.add('undecided');
}

function followTarget(outcome: Outcome, walk: Walk): ChainExits {
  const { target } = outcome;
  const isChain = ownValue(walk.rulesByChain, target) !== undefined;
  if (isChain) return walk.exitsByChain.get(target) ?? followChain(target, walk);
  if (FINAL_TARGETS.includes(target)) return new Set([outcome]);
  if (target === 'RETURN' || CONTINUING_TARGETS.includes(target)) return new Set(['undecided']);
  return new Set([outcome, 'undecided']);
}

function matchRule(rule: IptablesRule, chain: string, packet: FirstPacket): MatchResult {
  const results = rule.matches.map((match) => {
    const result = matchOption(match, chain, packet);
    return result !== null && match.isNegated ? !result : result;
  });
  if (results.includes(false)) return false;
  return rule.hasUnknownMatch || results.includes(null) ? null : true;
}

function matchOption(
  { option, value }: IptablesMatch,
  chain: string,
  packet: FirstPacket,
): MatchResult {
  switch (option) {
    case '-s':
      return matchNetwork(value, packet.source);
    case '-d':
      return matchNetwork(value, packet.destination);
    case '-i':
      return matchInterface(value, packet.inInterface);
    case '-o':
      return matchInterface(value, packet.outInterface);
    case '-p':
      return matchProtocol(value, packet);
    case '--ctstate':
    case '--state':
      return matchStates(value.split(','));
    case '--mark':
      return KUBE_PROXY_CHAINS.includes(chain) ? false : null;
  }
}

function matchNetwork(text: string, addresses: Subnet): MatchResult {
  const network = parseSubnet(text);
  if (network === null) return null;
  if (subnetContains(network, addresses)) return true;
  return subnetsOverlap(network, addresses) ? null : false;
}

function matchInterface(pattern: string, name: string | undefined): MatchResult {
  if (name === undefined) return null;
  return pattern.endsWith('+') ? name.startsWith(pattern.slice(0, -1)) : name === pattern;
}

function matchProtocol(value: string, { protocol }: FirstPacket): MatchResult {
  const name = ownValue(PROTOCOL_BY_NUMBER, value) ?? value;
  if (protocol !== 'not-icmp') return name === protocol;
  return name === 'icmp' ? false : null;
}

function matchStates(states: readonly string[]): MatchResult {
  if (states.includes('NEW')) return true;
  return states.every((state) => IMPOSSIBLE_STATES.includes(state)) ? false : null;
}
