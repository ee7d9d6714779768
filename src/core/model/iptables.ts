/**
 * The iptables rules that a forwarded packet passes. Support bundles store these types unchanged, so a rule keeps only the matches that
 * `doctor` can evaluate, and neither its comment nor its text.
 */

export const KNOWN_MATCH_OPTIONS = [
  '-s',
  '-d',
  '-i',
  '-o',
  '-p',
  '--ctstate',
  '--state',
  '--mark',
] as const;

export interface IptablesMatch {
  readonly option: (typeof KNOWN_MATCH_OPTIONS)[number];
  readonly value: string;
  readonly isNegated: boolean;
}

export interface IptablesRule {
  readonly matches: readonly IptablesMatch[];
  readonly hasUnknownMatch: boolean;
  /** A target such as `ACCEPT`, or the name of a chain. Empty if the rule only counts packets. */
  readonly target: string;
  /** True for `-g`. After the target chain, the packet then skips the rest of this rule's chain. */
  readonly isGoto: boolean;
}

/** `FORWARD` of the filter table or `POSTROUTING` of the nat table, with the chains that it leads to. */
export interface ForwardingTable {
  /** The command that lists the rules: `iptables` or `iptables-legacy`. */
  readonly tool: string;
  readonly builtInChain: 'FORWARD' | 'POSTROUTING';
  readonly policy: string;
  readonly rulesByChain: Readonly<Record<string, readonly IptablesRule[]>>;
}
