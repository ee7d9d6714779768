/**
 * Finds the firewall rule that drops a probe's packets, by comparing the iptables counters before
 * and after the probe.
 */
import type { ChainPosition, DropRule, NftChain, PacketDrops } from '../../core/model/host.ts';
import type { Clock } from '../../util/clock.ts';
import { groupBy } from '../../util/group-by.ts';
import { runHostProgram } from './run.ts';

/** A host may use the nftables and the legacy backend of iptables at the same time. */
const IPTABLES_TOOLS = ['iptables', 'iptables-legacy'];

/** After the probes, nothing is sent for this long, to measure how much unrelated traffic each firewall rule drops. */
const BASELINE_INTERVAL_MS = 1_000;

/** Reads the iptables rules that drop packets, with their counters. Returns null without root access. */
export async function readDropRules(): Promise<readonly DropRule[] | null> {
  const results = await Promise.all(
    IPTABLES_TOOLS.map((tool) => runHostProgram(`${tool}-save`, ['-c'])),
  );
  if (results.some(({ error }) => error !== null && error.code !== 'ENOENT')) return null;
  return results.flatMap(({ stdout }, index) =>
    parseDropRules(stdout, IPTABLES_TOOLS[index] ?? ''),
  );
}

/**
 * Sends probe packets, and identifies the firewall rules on this host that dropped them.
 *
 * @param sendProbes sends `probeCount` packets, and returns whether any was lost
 */
export async function measureFilterDrops(
  sendProbes: () => Promise<boolean>,
  probeCount: number,
  clock: Clock,
): Promise<PacketDrops> {
  const before = await readDropRules();
  const hasLoss = await sendProbes();
  const after = hasLoss ? await readDropRules() : null;
  if (before === null || after === null) return { droppedBy: null, nftChains: [] };

  let droppedBy: readonly DropRule[] | null = findRulesDroppingProbes(
    before,
    after,
    after,
    probeCount,
  );
  if (droppedBy.length > 0) {
    await clock.sleep(BASELINE_INTERVAL_MS);
    const afterBaseline = await readDropRules();
    droppedBy = afterBaseline && findRulesDroppingProbes(before, after, afterBaseline, probeCount);
  }
  return { droppedBy, nftChains: await readNftChains() };
}

/**
 * Parses the output of `iptables-save -c`. Returns the rules and chain policies that drop packets.
 */
export function parseDropRules(text: string, tool: string): DropRule[] {
  const tableSections = text.split(/^\*/m).slice(1);
  return tableSections.flatMap((section) => {
    const [table = '', ...lines] = section.split('\n');
    return findDropsInTable(lines).map((drop) => ({ tool, table, ...drop }));
  });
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

/**
 * Returns the firewall rules that dropped the probe packets. To exclude unrelated traffic, a rule
 * must have dropped at least `probeCount` more packets during the probe than in the idle period
 * after it.
 *
 * @param before the counters before the probe
 * @param after the counters immediately after the probe
 * @param afterBaseline the counters after the idle period
 */
export function findRulesDroppingProbes(
  before: readonly DropRule[],
  after: readonly DropRule[],
  afterBaseline: readonly DropRule[],
  probeCount: number,
): DropRule[] {
  const countsBefore = indexPacketCounts(before);
  const countsAfterBaseline = indexPacketCounts(afterBaseline);
  return after.flatMap((rule) => {
    const key = buildRuleKey(rule);
    const probeDrops = rule.packets - (countsBefore.get(key) ?? 0);
    const baselineDrops = (countsAfterBaseline.get(key) ?? rule.packets) - rule.packets;
    return probeDrops - baselineDrops >= probeCount ? [{ ...rule, packets: probeDrops }] : [];
  });
}

function indexPacketCounts(rules: readonly DropRule[]): Map<string, number> {
  return new Map(rules.map((rule) => [buildRuleKey(rule), rule.packets]));
}

function buildRuleKey({ tool, table, rule, number }: DropRule): string {
  return `${tool} ${table} ${rule} ${number}`;
}

interface NftChainJson {
  readonly family: string;
  readonly table: string;
  readonly name: string;
  readonly type?: string;
  readonly hook?: string;
}

/** Reads the nftables base chains that iptables does not list, such as firewalld's. Requires root and `nft`. */
async function readNftChains(): Promise<NftChain[]> {
  const { error, stdout } = await runHostProgram('nft', ['-j', 'list', 'chains']);
  if (error !== null) return [];

  const { nftables } = JSON.parse(stdout) as { nftables: { chain?: NftChainJson }[] };
  return nftables.flatMap(({ chain }): NftChain[] => {
    if (chain?.type !== 'filter' || chain.hook === undefined) return [];
    const { family, table, name, hook } = chain;
    const isIptablesTable = /^ip6?$/.test(family) && /^(filter|mangle|raw|security)$/.test(table);
    return isIptablesTable ? [] : [{ hook, name: `${family} ${table} ${name}` }];
  });
}
