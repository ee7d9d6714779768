// Finds the allocation range that includes every node, and excludes each BIG-IP subnet that does not lie between nodes.

import { formatRangeEdit, MOVE_SUBNET_IMPACT } from '../../../../core/allocation/range-findings.ts';
import { assessAllocationRange, listReservations } from '../../../../core/allocation/verdict.ts';
import { widenRange, widenRangeToNodes } from '../../../../core/allocation/widen-range.ts';
import { isBigipSubnetInRange } from '../../../../core/flannel/allocation.ts';
import type { AllocationRange, NetworkConfig } from '../../../../core/flannel/network-config.ts';
import {
  adviseOnWaitingNodes,
  canWidenRange,
  countUnleasedSubnets,
  isNearlyFull,
} from '../../../../core/leases/free-subnets.ts';
import type { FileFinding } from '../../../../core/model/finding.ts';
import { formatSubnet, type Subnet, subnetContains } from '../../../../util/net/address.ts';
import { pluralize } from '../../../../util/wording.ts';
import { type Cluster, describeLeases, isSubnetLeased } from './cluster.ts';

/** A cluster, with the file's allocation range of one address family. */
export interface RangeContext extends Cluster {
  readonly network: NetworkConfig;
  readonly range: AllocationRange;
  /** The JSON pointer at which findings about the range are reported. */
  readonly path: string;
  /** False if a node does not fit `Network`, `SubnetLen` or the address families, which has its own error. */
  readonly doNodesFit: boolean;
  readonly etcdRange: AllocationRange | null;
  /** The given subnets, and those for which the file writes a lease that looks like a BIG-IP's. */
  readonly bigipSubnets: readonly Subnet[];
}

export type Suggestion = Pick<FileFinding, 'fix' | 'correction'>;

/** Moves each end only as far as needed. A nearly full result is extended towards the ends of etcd's range. */
export function proposeRange(context: RangeContext): AllocationRange {
  const { range, etcdRange, bigipSubnets, leases, otherReservations } = context;
  const exclude = (current: AllocationRange, subnet: Subnet) => {
    const verdict = assessAllocationRange(current, [subnet], leases);
    return verdict.kind === 'can-narrow' ? verdict.narrowedRange : current;
  };
  const closest = bigipSubnets.reduce(exclude, widenRangeToNodes(range, leases));
  if (closest.subnetMin === range.subnetMin && closest.subnetMax === range.subnetMax) return range;
  if (etcdRange === null || !isNearlyFull(closest, leases)) return closest;

  const { family, subnetLen: length, subnetMin, subnetMax } = etcdRange;
  const etcdEnds = [subnetMin, subnetMax].map((base) => ({ family, base, length }));
  const extended = widenRange(closest, etcdEnds);
  // The file may exclude a lease without TTL on purpose.
  const reservations = listReservations(otherReservations, { inside: extended, outside: closest });
  const reservedSubnets = reservations.flatMap(({ subnets }) => subnets);
  return [...bigipSubnets, ...reservedSubnets].reduce(exclude, extended);
}

/** Returns the fix that names a new range. It has a correction only if nothing had to be guessed. */
export function suggestRange(newRange: AllocationRange, context: RangeContext): Suggestion {
  const { settings, correction } = formatRangeEdit(newRange);
  const freeCount = Number(countUnleasedSubnets(newRange, context.leases).free);
  const result = `the checked nodes, and has ${pluralize(freeCount, 'free subnet')}`;
  const guess = findGuess(newRange, context);
  if (guess === null) return { fix: `Set ${settings}. That range includes ${result}.`, correction };
  const fix = `A range with ${settings} includes ${result}. --fix does not write it, because ${guess}`;
  return { fix };
}

/** Returns a clause that says why a new range may cut off a node or a BIG-IP, or null. */
function findGuess(newRange: AllocationRange, context: RangeContext): string | null {
  const { range, etcdRange, givenSubnets, leases, otherReservations } = context;
  if (context.configCount > 1)
    return 'the file has several configs that may be for this network. Use the range only in the config for this etcd and prefix.';
  if (!givenSubnets.some((subnet) => subnetContains(range.network, subnet)))
    return `no BIG-IP subnet in ${formatSubnet(range.network)} was given, and the range may include one. Pass each with --bigip-subnet.`;

  const unleasedSubnet = context.bigipSubnets
    .filter((subnet) => isBigipSubnetInRange(subnet, newRange))
    .find((subnet) => !isSubnetLeased(subnet, leases));
  if (unleasedSubnet !== undefined)
    return `it includes ${formatSubnet(unleasedSubnet)}, which has no lease. Write that lease first.`;

  const droppedLeases = [range, etcdRange ?? range].flatMap((oldRange) =>
    listReservations(otherReservations, { inside: oldRange, outside: newRange }),
  );
  if (droppedLeases.length === 0) return null;
  return `it leaves out leases without a TTL: ${describeLeases([...new Set(droppedLeases)])}. If such a lease is a node's, do not use this range, which would cut off its pods. If it is a BIG-IP's, pass its subnet with --bigip-subnet.`;
}

/** Returns whether the range includes a subnet with its own lease without TTL, and would be nearly full if `--fix` narrowed it. */
export function mayStayInRange(subnet: Subnet, context: RangeContext): boolean {
  const { range, leases, readableReservations } = context;
  if (!isSubnetLeased(subnet, readableReservations)) return false;
  return isBigipSubnetInRange(subnet, range) && isNearlyFull(proposeRange(context), leases);
}

/** Says how a nearly full range can grow past a BIG-IP's subnet. Returns null if no such subnet limits the range. */
export function adviseOnFullRange(range: AllocationRange, context: RangeContext): string | null {
  const limitingSubnets = context.bigipSubnets
    .filter((subnet) => !isBigipSubnetInRange(subnet, range))
    .filter((subnet) => mayStayInRange(subnet, { ...context, range: widenRange(range, [subnet]) }));
  if (limitingSubnets.length === 0 || !canWidenRange(range, context.leases)) return null;
  return `Widen the range at its other end if there is room. To widen it past ${limitingSubnets.map(formatSubnet).join(' and ')}, first move the BIG-IP to another subnet. ${MOVE_SUBNET_IMPACT} Alternatively, widen the range and pass --ignore range-includes-bigip. Only the BIG-IP's lease then keeps nodes off its subnet.${adviseOnWaitingNodes(range, context.leases)}`;
}
