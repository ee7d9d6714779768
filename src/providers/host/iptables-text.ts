/** Parses the output of `iptables-save -c`. */
import type { ChainPosition, DropRule } from '../../core/model/host.ts';
import {
  type ForwardingTable,
  type IptablesMatch,
  type IptablesRule,
  KNOWN_MATCH_OPTIONS,
} from '../../core/model/iptables.ts';
import { groupBy } from '../../util/group-by.ts';

const FORWARDING_CHAINS = [
  { table: 'filter', builtInChain: 'FORWARD' },
  { table: 'nat', builtInChain: 'POSTROUTING' },
] as const;

/** These modules test nothing but their options. */
const KNOWN_MODULES = ['comment', 'conntrack', 'state', 'mark'];

const QUOTED_TEXT = /"(?:[^"\\]|\\.)*"/g;

/** A host without any table has empty output. */
export function isIptablesSaveOutput(text: string): boolean {
  return joinQuotedLines(text)
    .split('\n')
    .every((line) => /^($|[#*:]|COMMIT$|\[\d+:\d+\] -A )/.test(line));
}

/** Returns the rules and chain policies that drop packets. */
export function parseDropRules(text: string, tool: string): DropRule[] {
  return [...splitTables(text)].flatMap(([table, lines]) =>
    findDropsInTable(lines).map((drop) => ({ tool, table, ...drop })),
  );
}

/** Returns the rules that a forwarded packet can reach. */
export function parseForwardingTables(text: string, tool: string): ForwardingTable[] {
  const linesByTable = splitTables(text);
  return FORWARDING_CHAINS.flatMap(({ table, builtInChain }) => {
    const lines = linesByTable.get(table) ?? [];
    const policy = parseChainPolicies(lines).find(({ chain }) => chain === builtInChain)?.policy;
    if (policy === undefined) return [];
    return { tool, builtInChain, policy, rulesByChain: parseReachableChains(builtInChain, lines) };
  });
}

/** A rule's comment may have line breaks. */
function joinQuotedLines(text: string): string {
  return text.replace(QUOTED_TEXT, (quoted) => quoted.replaceAll('\n', ' '));
}

function splitTables(text: string): Map<string, string[]> {
  const sections = joinQuotedLines(text)
    .split(/^\*/m)
    .slice(1)
    .map((section) => section.split('\n'));
  return new Map(sections.map(([table = '', ...lines]) => [table, lines]));
}

function parseReachableChains(
  firstChain: string,
  lines: readonly string[],
): ForwardingTable['rulesByChain'] {
  const chainNames = new Set(lines.flatMap((line) => /^:(\S+)/.exec(line)?.[1] ?? []));
  const linesByChain = groupBy(parseChainRules(lines), ({ chain }) => chain);

  const rulesByChain = new Map<string, IptablesRule[]>();
  const addChain = (name: string): void => {
    if (!chainNames.has(name) || rulesByChain.has(name)) return;
    const rules = (linesByChain.get(name) ?? []).map(({ rule }) => parseRule(rule));
    rulesByChain.set(name, rules);
    for (const { target } of rules) addChain(target);
  };
  addChain(firstChain);
  return Object.fromEntries(rulesByChain);
}

/** Parses a rule such as `-A FORWARD -i docker0 ! -o docker0 -j ACCEPT`. */
function parseRule(text: string): IptablesRule {
  // Comments and other free text may look like options.
  const withoutFreeText = text.replace(QUOTED_TEXT, 'TEXT').replace(/ --comment \S+/g, '');
  const [conditions = '', jump, target = ''] = withoutFreeText.split(/ -([jg]) (\S+)/);

  const matches: IptablesMatch[] = [];
  let hasUnknownMatch = false;
  for (const [, negation, name, value = ''] of conditions.matchAll(
    /( !)? (-\S+)(?: ([^!\s-]\S*))?/g,
  )) {
    const option = KNOWN_MATCH_OPTIONS.find((known) => known === name);
    if (option) matches.push({ option, value, isNegated: negation !== undefined });
    else if (name !== '-m' || !KNOWN_MODULES.includes(value)) hasUnknownMatch = true;
  }
  return { matches, hasUnknownMatch, target, isGoto: jump === 'g' };
}

function findDropsInTable(lines: readonly string[]): Omit<DropRule, 'tool' | 'table'>[] {
  const policies = parseChainPolicies(lines);
  const rules = parseChainRules(lines);
  const drops = [
    ...policies.filter(({ policy }) => policy === 'DROP'),
    ...rules.filter(({ target }) => target === 'DROP' || target === 'REJECT'),
  ];

  // Follow the jumps backwards from a rule to its entry points: the rules in built-in chains, such as INPUT, that lead
  // to it.
  const rulesByTarget = groupBy(rules, ({ target }) => target);
  const builtInChains = new Set(policies.map(({ chain }) => chain));
  const findEntryPoints = ({ chain, number }: ChainPosition): ChainPosition[] =>
    builtInChains.has(chain)
      ? [{ chain, number }]
      : (rulesByTarget.get(chain) ?? []).flatMap(findEntryPoints);

  return drops.map(({ chain, rule, number, packets }) => {
    const entryPointsByChain = groupBy(findEntryPoints({ chain, number }), (entry) => entry.chain);
    const entries = [...entryPointsByChain.values()].map(findEarliestPosition);
    return { chain, rule, number, packets, entries };
  });
}

function parseChainPolicies(lines: readonly string[]) {
  return lines.flatMap((line) => {
    const [, chain = '', policy = '', packets] = /^:(\S+) ([A-Z]+) \[(\d+):/.exec(line) ?? [];
    const rule = `-P ${chain} ${policy}`;
    return chain ? [{ chain, policy, rule, number: null, packets: Number(packets) }] : [];
  });
}

function parseChainRules(lines: readonly string[]) {
  const ruleCountByChain = new Map<string, number>();
  return lines.flatMap((line) => {
    const [, packets, rule = '', chain = ''] = /^\[(\d+):\d+\] (-A (\S+).*)/.exec(line) ?? [];
    if (packets === undefined) return [];

    const number = (ruleCountByChain.get(chain) ?? 0) + 1;
    ruleCountByChain.set(chain, number);
    // Match only after the last quote, because a quoted comment may contain `-j` too.
    const target = / -[jg] ([^\s"]+)[^"]*$/.exec(rule)?.[1] ?? '';
    return [{ chain, target, rule, number, packets: Number(packets) }];
  });
}

function findEarliestPosition(positions: readonly ChainPosition[]): ChainPosition {
  return positions.reduce((earliest, position) =>
    (position.number ?? 0) < (earliest.number ?? 0) ? position : earliest,
  );
}
