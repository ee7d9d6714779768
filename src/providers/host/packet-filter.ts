/**
 * Reads this host's firewall. The rule that drops a probe's packets is found by comparing the iptables counters before and after the
 * probe.
 */
import type { DropRule, NftChain, PacketDrops } from '../../core/model/host.ts';
import type { ForwardingTable } from '../../core/model/iptables.ts';
import type { Clock } from '../../util/clock.ts';
import { isIptablesSaveOutput, parseDropRules, parseForwardingTables } from './iptables-text.ts';
import { runHostProgram } from './run.ts';

/** A host may use the nftables and the legacy backend of iptables at the same time. */
const IPTABLES_TOOLS = ['iptables', 'iptables-legacy'];

/** After the probes, nothing is sent for this long, to measure how much unrelated traffic each firewall rule drops. */
const BASELINE_INTERVAL_MS = 1_000;

/** Returns null if the rules cannot be read, as without root access. */
export async function readForwardingTables(): Promise<ForwardingTable[] | null> {
  const listings = await listIptablesRules();
  return listings?.flatMap(({ text, tool }) => parseForwardingTables(text, tool)) ?? null;
}

/** Reads the iptables rules that drop packets, with their counters. Returns null if they cannot be read. */
export async function readDropRules(): Promise<readonly DropRule[] | null> {
  const listings = await listIptablesRules();
  return listings?.flatMap(({ text, tool }) => parseDropRules(text, tool)) ?? null;
}

/** Returns the output of each installed backend. Returns null if one fails, or prints an unknown format. */
async function listIptablesRules(): Promise<{ tool: string; text: string }[] | null> {
  const results = await Promise.all(
    IPTABLES_TOOLS.map(async (tool) => ({
      tool,
      ...(await runHostProgram(`${tool}-save`, ['-c'])),
    })),
  );
  const installed = results.filter(({ error }) => error?.code !== 'ENOENT');
  if (installed.some(({ error, stdout }) => error || !isIptablesSaveOutput(stdout))) return null;
  return installed.map(({ tool, stdout }) => ({ tool, text: stdout }));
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
  const nftChains = await readNftChains();
  return nftChains ? { droppedBy, nftChains } : { droppedBy, nftChains: [], isIncomplete: true };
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

/** Reads the nftables base chains that iptables does not list, such as firewalld's. Returns null if `nft` is installed, but prints no list. */
async function readNftChains(): Promise<NftChain[] | null> {
  const { error, stdout } = await runHostProgram('nft', ['-j', 'list', 'chains']);
  if (error !== null) return error.code === 'ENOENT' ? [] : null;
  try {
    return parseNftChains(stdout);
  } catch {
    return null;
  }
}

function parseNftChains(json: string): NftChain[] {
  const { nftables } = JSON.parse(json) as { nftables: { chain?: NftChainJson }[] };
  return nftables.flatMap(({ chain }): NftChain[] => {
    if (chain?.type !== 'filter' || chain.hook === undefined) return [];
    const { family, table, name, hook } = chain;
    const isIptablesTable = /^ip6?$/.test(family) && /^(filter|mangle|raw|security)$/.test(table);
    return isIptablesTable ? [] : [{ hook, name: `${family} ${table} ${name}` }];
  });
}
