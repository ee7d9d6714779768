import { formatRangeBounds } from '../../../../core/allocation/capacity.ts';
import { proposeFreeSubnet } from '../../../../core/allocation/propose-subnet.ts';
import { MOVE_SUBNET_IMPACT } from '../../../../core/allocation/range-findings.ts';
import { includesSubnet } from '../../../../core/allocation/verdict.ts';
import { isBetweenNodes, widenRangeToNodes } from '../../../../core/allocation/widen-range.ts';
import { isBigipSubnetInRange } from '../../../../core/flannel/allocation.ts';
import { isNodeLease, type Lease } from '../../../../core/flannel/lease.ts';
import { type Advice, advise, citeCommand, onOwnLine } from '../../../../core/model/advice.ts';
import { type FileFinding, fileError, fileWarning } from '../../../../core/model/finding.ts';
import { formatSubnet, type Subnet, subnetsOverlap } from '../../../../util/net/address.ts';
import { describeLeases } from './cluster.ts';
import type { RangeContext, Suggestion } from './suggest-range.ts';

/** `isAccepted` is true if the user has accepted a range that includes the subnet, as a last resort. */
type SubnetContext = RangeContext & Readonly<{ suggestion: Suggestion; isAccepted: boolean }>;

const RULE = 'range-includes-bigip';
const ADD_FLAGS = '--keep-range --public-ip IP --vtep-mac MAC';

/** Finds a lease with a TTL that overlaps a subnet. */
export function findHolder(subnet: Subnet, leases: readonly Lease[]): Lease | undefined {
  const overlaps = ({ subnets }: Lease) => subnets.some((held) => subnetsOverlap(held, subnet));
  return leases.filter(isNodeLease).find(overlaps);
}

/** Reports a BIG-IP's subnet that a node has, or could get. Only the warning about a subnet that its lease protects can be ignored. */
export function checkSubnet(subnet: Subnet, context: SubnetContext): FileFinding[] {
  const finding = judgeSubnet(subnet, context);
  if (finding === null) return [];
  const isConfirmed = finding.severity === 'error';
  if (context.givenSubnets.includes(subnet)) return [{ ...finding, isConfirmed }];

  // A node may own the lease that a script writes.
  const { rule, path, message, fix } = finding;
  const origin = "This file writes a lease that looks like a BIG-IP's.";
  return [{ ...fileWarning(rule, path, `${origin} ${message}`, fix), isConfirmed }];
}

function judgeSubnet(subnet: Subnet, context: SubnetContext): FileFinding | null {
  const { range, path, leases, suggestion, isAccepted } = context;
  const subject = `the BIG-IP's subnet ${formatSubnet(subnet)}`;
  const isIncluded = isBigipSubnetInRange(subnet, range);
  const writeLease = adviseWritingLease(subnet, context);

  const holder = findHolder(subnet, leases);
  if (holder !== undefined) {
    const message = `The lease ${describeLeases([holder])} uses ${subject}, and has a TTL, as the leases of nodes do.`;
    const fix = advise`If that IP is a node's, check --bigip-subnet, or ${adviseOtherSubnet(context)} If it is the BIG-IP's own, replace it with a lease without TTL. ${writeLease}`;
    return fileError(isIncluded ? RULE : 'subnet-held-by-node', path, message, fix);
  }
  if (!isBetweenNodes(subnet, range, leases)) {
    const message = `The allocation range ${formatRangeBounds(range)} includes ${subject}. Whenever the BIG-IP's lease is missing, flannel can give that subnet to a node.`;
    if (isAccepted) return fileWarning(RULE, path, message, 'Do not delete that lease.');
    return isIncluded ? { ...fileError(RULE, path, message), ...suggestion } : null;
  }

  const bothSides = `Nodes lie on both sides of ${subject}, so the allocation range has to include it.`;
  const reservations = leases.filter(({ subnets }) => includesSubnet(subnets, subnet));
  if (reservations.length > 0) {
    const message = `${bothSides} Only the lease ${describeLeases(reservations)} keeps nodes off that subnet.`;
    const fix = `Do not delete that lease. The offline validate in CI cannot see it, and needs --ignore ${RULE}. With --strict, this run needs that flag too. It hides this finding.`;
    return isIncluded ? fileWarning(RULE, path, message, fix) : null;
  }
  const message = `${bothSides} The subnet has no lease in etcd, so a new node could take it.`;
  const fix = advise`To keep the subnet, write the BIG-IP's lease to etcd. ${writeLease}\nThen run this command again. Alternatively, ${adviseOtherSubnet(context)}`;
  return fileError(RULE, path, message, fix);
}

function adviseWritingLease(subnet: Subnet, { network }: RangeContext): Advice {
  const init = citeCommand('init', '--from-live');
  if (network.ipv6 !== null)
    return advise`A dual-stack lease needs a site file. Create one with the command below. Enter the BIG-IP with both of its subnets under bigips, and the rule ${RULE} under ignore. Then apply that file.${onOwnLine(init)}`;
  const add = citeCommand('add', formatSubnet(subnet), ADD_FLAGS);
  return advise`Run this command with the local address and the MAC of the BIG-IP's tunnel:${onOwnLine(add)}`;
}

function adviseOtherSubnet({ range, leases }: RangeContext): string {
  const subnet = proposeFreeSubnet(widenRangeToNodes(range, leases), leases);
  const isUsable = subnet !== null && !isBetweenNodes(subnet, range, leases);
  return `give the BIG-IP another subnet${isUsable ? `, such as ${formatSubnet(subnet)}` : ''}. ${MOVE_SUBNET_IMPACT}`;
}
