/**
 * `list -o map` draws each pod network as a grid of characters. Each character ("block") represents
 * one or more node subnets, and shows what uses them.
 */

import { describeConfigLimit } from '../../../core/flannel/exceeded-limits.ts';
import type { AllocationRange } from '../../../core/flannel/network-config.ts';
import type { DecodedSnapshot } from '../../../core/flannel/snapshot.ts';
import {
  type AddressMap,
  type BlockKind,
  buildAddressMap,
  formatSubnetHolder,
  type SubnetHolder,
} from '../../../core/leases/address-map.ts';
import { listMappedNetworks } from '../../../core/leases/mapped-network.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import { resolveAllocatedSubnets } from '../../../core/site/allocated-subnet.ts';
import type { Site } from '../../../core/site/site.ts';
import { escapeUnprintable, type Style } from '../../../io/output/terminal/style.ts';
import { wrapAfterLabel, wrapLine } from '../../../io/output/terminal/width.ts';
import { formatAddress, formatSubnet, subnetSize } from '../../../util/net/address.ts';

/** `list -o map` uses this many columns if the output is not a terminal. */
const DEFAULT_WIDTH = 80;
const MAX_ROWS = 16;
const MIN_COLUMNS = 4;
const LABEL_GAP = '  ';

/** The legend of the subnet chart (`list -o map`) names at most this many subnets of each kind, and counts the rest. */
const MAX_SUBNETS_IN_LEGEND = 8;

/** The character for each kind of subnet in `list -o map`. Each is distinct, so that the map is readable without colour. The legend uses this order. */
const BLOCK_SYMBOLS: Readonly<Record<BlockKind, readonly [unicode: string, ascii: string]>> = {
  node: ['█', '#'],
  partly: ['▒', '+'],
  bigip: ['B', 'B'],
  reservation: ['R', 'R'],
  conflict: ['X', 'X'],
  free: ['░', '-'],
  outside: ['·', '.'],
};

const KINDS_ALWAYS_IN_LEGEND: readonly BlockKind[] = ['node', 'free'];

/**
 * Formats the output of `list -o map`: a grid and a legend for each pod network.
 *
 * @returns null if there is no network to draw; `explainMissingMap` gives the reason
 */
export function formatAddressMaps(
  observed: ObservedState,
  siteFromFile: Site | null,
  style: Style,
): string | null {
  const site = siteFromFile && resolveAllocatedSubnets(siteFromFile, observed);
  const networks = listMappedNetworks(observed, site) ?? [];
  if (networks.length === 0) return null;

  const maps = networks.map((network) => {
    const columnCount = chooseColumnCount(network.range, style);
    const map = buildAddressMap(network, site, columnCount * MAX_ROWS);
    return formatMap(map, Math.min(columnCount, map.blocks.length), style);
  });
  return maps.join('\n\n');
}

/**
 * Explains in one line why `list -o map` has no network to draw.
 *
 * @param etcdKeys null if the leases are stored in Kubernetes Nodes
 * @param location the address from which the leases were read
 */
export function explainMissingMap(etcdKeys: DecodedSnapshot | null, location: string): string {
  if (etcdKeys === null) {
    return 'Cannot draw the address map. The cluster CIDR is unknown because no site file declares it.';
  }
  return escapeUnprintable(
    `Cannot draw the address map for ${location}. ${describeMissingNetwork(etcdKeys)}`,
  );
}

function describeMissingNetwork(etcdKeys: DecodedSnapshot): string {
  if (etcdKeys.snapshot.config === null) return 'There is no network config.';
  if (etcdKeys.config === null)
    return describeConfigLimit(etcdKeys.snapshot) ?? 'The network config is invalid.';
  return 'The network config disables both IPv4 and IPv6.';
}

/** Returns the largest number of columns that fits. It is a power of two, so that rows start at round addresses. */
function chooseColumnCount(range: AllocationRange, style: Style): number {
  const width = style.width || DEFAULT_WIDTH;
  const fits = (count: number) =>
    findLongestLength(listRowAddresses(range, count)) + LABEL_GAP.length + count <= width;

  let columnCount = MIN_COLUMNS;
  while (fits(columnCount * 2)) columnCount *= 2;
  return columnCount;
}

/** Lists the first IP address of each row of the address map. The addresses serve as row labels. */
function listRowAddresses(
  { family, network, subnetLen }: AllocationRange,
  columnCount: number,
): string[] {
  const networkSize = subnetSize(family, network.length);
  const unscaledRowSize = subnetSize(family, subnetLen) * BigInt(columnCount);
  const minRowSize = networkSize / BigInt(MAX_ROWS);
  const rowSize = unscaledRowSize > minRowSize ? unscaledRowSize : minRowSize;

  const addresses: string[] = [];
  for (let offset = 0n; offset < networkSize; offset += rowSize) {
    addresses.push(formatAddress(family, network.base + offset));
  }
  return addresses;
}

function findLongestLength(texts: readonly string[]): number {
  return Math.max(...texts.map((text) => text.length));
}

function formatMap(map: AddressMap, columnCount: number, style: Style): string {
  const labels = listRowAddresses(map.range, columnCount);
  const labelWidth = findLongestLength(labels);
  const rows = labels.map((label, row) => {
    const blocks = map.blocks.slice(row * columnCount, (row + 1) * columnCount);
    return `${label.padEnd(labelWidth)}${LABEL_GAP}${formatRow(blocks, style)}`;
  });
  const heading = wrapLine(formatHeading(map), style, 2);
  return [heading, '', ...rows, '', ...formatLegend(map, style)].join('\n');
}

function formatHeading({ range, subnetsPerBlock, blocks }: AddressMap): string {
  const total = formatCount(subnetsPerBlock * BigInt(blocks.length));
  const blockSize = subnetsPerBlock === 1n ? '1 subnet' : `${formatCount(subnetsPerBlock)} subnets`;
  return `${formatSubnet(range.network)}: ${total} subnets of /${range.subnetLen}, each block is ${blockSize}`;
}

/** Formats a number. Large powers of two, which are common in IPv6 networks, are written as `2^n`. */
function formatCount(count: bigint): string {
  const exponent = count.toString(2).length - 1;
  return exponent >= 20 && count === 1n << BigInt(exponent) ? `2^${exponent}` : String(count);
}

/** Formats a row of blocks. Adjacent blocks of the same kind share one colour code. */
function formatRow(blocks: readonly BlockKind[], style: Style): string {
  let row = '';
  let start = 0;
  while (start < blocks.length) {
    const kind = blocks[start] ?? 'outside';
    let end = start + 1;
    while (blocks[end] === kind) end++;
    row += formatBlocks(kind, end - start, style);
    start = end;
  }
  return row;
}

function formatBlocks(kind: BlockKind, count: number, { colour, unicode }: Style): string {
  const colours: Partial<Record<BlockKind, (text: string) => string>> = {
    conflict: colour.red,
    bigip: colour.cyan,
    reservation: colour.blue,
    node: colour.green,
    partly: colour.green,
    outside: colour.dim,
  };
  const symbols = BLOCK_SYMBOLS[kind][unicode ? 0 : 1].repeat(count);
  return colours[kind]?.(symbols) ?? symbols;
}

function formatLegend(map: AddressMap, style: Style): string[] {
  const visibleKinds = new Set([...KINDS_ALWAYS_IN_LEGEND, ...map.blocks]);
  return (Object.keys(BLOCK_SYMBOLS) as BlockKind[]).flatMap((kind) => {
    const [meaning, ...entries] = describeBlockKind(kind, map);
    if (!visibleKinds.has(kind) && entries.length === 0) return [];
    return [
      wrapAfterLabel(`${formatBlocks(kind, 1, style)} `, escapeUnprintable(meaning), style),
      ...entries.map((entry) => wrapLine(`    ${escapeUnprintable(entry)}`, style, 6)),
    ];
  });
}

/** Returns the legend for one symbol of the subnet chart: its meaning, followed by the subnets that are named individually. */
function describeBlockKind(
  kind: BlockKind,
  map: AddressMap,
): [meaning: string, ...entries: string[]] {
  const { range, capacity, overlaps, nodesOutsideRange, holdersOutsideNetwork } = map;
  const holders = map.holders.filter((holder) => holder.kind === kind);
  switch (kind) {
    case 'node':
      return [`node subnets: ${holders.length}`];
    case 'partly':
      return ['partly used by nodes, partly free'];
    case 'bigip':
      return [`BIG-IPs: ${holders.length}`, ...listLegendLines(holders, describeBigipSubnet)];
    case 'reservation':
      return [`reservations: ${holders.length}`, ...listLegendLines(holders, formatSubnetHolder)];
    case 'conflict':
      return [
        'conflicts',
        ...listLegendLines(
          overlaps,
          ([first, second]) =>
            `${formatSubnetHolder(first)} overlaps ${formatSubnetHolder(second)}`,
        ),
        ...listLegendLines(
          nodesOutsideRange,
          (node) => `the node subnet ${formatSubnetHolder(node)} is not valid in the pod network`,
        ),
      ];
    case 'free': {
      const bounds = [range.subnetMin, range.subnetMax].map((bound) =>
        formatAddress(range.family, bound),
      );
      const counts = `${formatCount(capacity.free)} of ${formatCount(capacity.total)}`;
      return [`free: ${counts} subnets left in the allocation range ${bounds.join(' .. ')}`];
    }
    case 'outside':
      return [
        'outside the allocation range',
        ...listLegendLines(
          holdersOutsideNetwork,
          (holder) => `${formatSubnetHolder(holder)} is outside the pod network`,
        ),
      ];
  }
}

function describeBigipSubnet(holder: SubnetHolder): string {
  return `${formatSubnetHolder(holder)}${holder.hasLease ? '' : ' (no lease yet)'}`;
}

function listLegendLines<T>(items: readonly T[], describe: (item: T) => string): string[] {
  const entries = items.slice(0, MAX_SUBNETS_IN_LEGEND).map(describe);
  const omittedCount = items.length - MAX_SUBNETS_IN_LEGEND;
  return omittedCount > 0 ? [...entries, `and ${omittedCount} more`] : entries;
}
