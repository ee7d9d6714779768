import {
  countFreeSubnets,
  overlapsAllocationRange,
} from '../../../../../core/flannel/allocation.ts';
import { isNodeLease } from '../../../../../core/flannel/lease.ts';
import type { DecodedSnapshot, StoredLease } from '../../../../../core/flannel/snapshot.ts';
import {
  describeFullRange,
  listFullRanges,
  suggestMoreSubnets,
} from '../../../../../core/leases/free-subnets.ts';
import { adviseOnLeftoverLease, formatLeaseArgument } from '../../../../../core/leases/rules.ts';
import { type Advice, advise, citeCommand, ifSiteFile } from '../../../../../core/model/advice.ts';
import type { KubeNode } from '../../../../../core/model/kube-node.ts';
import { formatLeasePublicIP } from '../../../../../core/plan/nodes/match-nodes.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { CheckContext } from '../../check-context.ts';
import { BREAKS_LATER, type CheckDetails } from '../../findings.ts';
import {
  addImpact,
  createFlanneldRestartFix,
  warnOfNodesOutsideSite,
} from '../../fixes/remediation.ts';
import { isNumberedLikeNode, type UnmatchedNodes } from '../../unmatched-nodes.ts';

/** Fails if flannel's allocation range is full. If Nodes are waiting for a subnet, it suggests removing orphaned leases. */
export function checkRangeExhaustion(
  { config, leases }: DecodedSnapshot,
  unmatched: UnmatchedNodes,
  context: CheckContext,
): void {
  const { report } = context;
  const { nodesWithoutLease, leasesInOtherNetwork, orphanedLeases } = unmatched;
  const [range] = config ? listFullRanges(leases, config) : [];
  if (range === undefined) return;

  const failure = { rule: 'range-nearly-exhausted', impact: BREAKS_LATER } as const;
  const exclusion = warnOfNodesOutsideSite(context);
  const restart = `After enlarging the network, restart flanneld on ${exclusion ? 'all other nodes' : 'each node'}, one at a time.`;
  const nextStep = ifSiteFile(
    advise`Make the change in the site file, then run ${citeCommand('apply')}.`,
    ['Make the change in the network config in etcd.', exclusion, restart]
      .filter(Boolean)
      .join(' '),
  );
  const advice = advise`${suggestMoreSubnets(range, leases)} ${nextStep}`;
  // If leases are in another network than the Nodes, a Node without a matching lease may hold one of them.
  const mayNodesHoldLeases = leasesInOtherNetwork.length > 0 && !unmatched.isFullRangeFirstCause;
  if (nodesWithoutLease.length === 0 || mayNodesHoldLeases) {
    const message = describeFullRange(range);
    report.problem('etcd-range', { ...failure, message, advice });
    return;
  }

  const nodeNames = nodesWithoutLease.map(({ name }) => name);
  const message = `flannel's allocation range is full, so no subnet is available for ${truncatedList(nodeNames)}.`;
  const leasesInRange = leases.filter(({ subnets }) =>
    subnets.some((subnet) => overlapsAllocationRange(subnet, range)),
  );
  const removableLeases = leasesInRange.filter((lease) => orphanedLeases.includes(lease));
  // These leases may belong to second interfaces, so no command deletes them all.
  const doubtfulLeases = leasesInRange.filter((lease) => leasesInOtherNetwork.includes(lease));
  const unmatchedCount = removableLeases.length + doubtfulLeases.length;
  if (unmatchedCount === 0) {
    report.problem('etcd-range', { ...failure, message, subjects: nodeNames, advice });
    return;
  }

  const { total } = countFreeSubnets(range, []);
  const leftoverLease = selectLikelyLeftover(doubtfulLeases, nodesWithoutLease);
  const fix =
    leftoverLease && removableLeases.length === 0
      ? { advice: adviseOnDoubtfulLease(leftoverLease, nodeNames) }
      : suggestRemoval(removableLeases, doubtfulLeases, nodeNames);
  report.problem('etcd-range', {
    ...failure,
    message: `${message} Leases that match no Kubernetes Node take up ${unmatchedCount} of the ${total} subnets.`,
    subjects: nodeNames,
    ...fix,
  });
}

function suggestRemoval(
  removableLeases: readonly StoredLease[],
  doubtfulLeases: readonly StoredLease[],
  nodeNames: readonly string[],
): Pick<CheckDetails, 'remediation' | 'advice'> {
  const leaseArguments = removableLeases.map(formatLeaseArgument);
  const forceFlag = removableLeases.some(isNodeLease) ? ['--force'] : [];
  const removeCommand = citeCommand('remove', ...leaseArguments, ...forceFlag);
  const remediation = addImpact(
    createFlanneldRestartFix([removeCommand], { on: nodeNames }),
    `The hosts of these leases leave the pod network, if they still exist. Ping them first: ${removableLeases.map(formatHost).join(', ')}.`,
  );
  if (doubtfulLeases.length === 0) return { remediation };

  const keptHosts = truncatedList(doubtfulLeases.map(formatHost));
  const advice = `The command keeps each lease whose IP is outside the Nodes' networks, because it may belong to a second interface of a Node: ${keptHosts}.`;
  return { remediation, advice };
}

/** Prefers a lease that does not look like the second interface of a Node. */
function selectLikelyLeftover(
  leases: readonly StoredLease[],
  nodes: readonly KubeNode[],
): StoredLease | undefined {
  const resemblesNode = (lease: StoredLease) =>
    nodes.some((node) => isNumberedLikeNode(formatHost(lease), node));
  return leases.find((lease) => !resemblesNode(lease)) ?? leases[0];
}

function adviseOnDoubtfulLease(lease: StoredLease, nodeNames: readonly string[]): Advice {
  const nodes = truncatedList(nodeNames);
  return advise`The IPs of these leases are outside the Nodes' networks, so some may belong to second interfaces. Compare them with \`ip addr\` on ${nodes}. ${adviseOnLeftoverLease(lease)} Once a subnet is free, restart flanneld on each node that still has no lease.`;
}

function formatHost(lease: StoredLease): string {
  return formatLeasePublicIP(lease) ?? lease.name;
}
