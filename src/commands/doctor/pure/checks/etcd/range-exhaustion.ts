import {
  countFreeSubnets,
  overlapsAllocationRange,
} from '../../../../../core/flannel/allocation.ts';
import { isNodeLease } from '../../../../../core/flannel/lease.ts';
import type { DecodedSnapshot } from '../../../../../core/flannel/snapshot.ts';
import {
  describeFullRange,
  listFullRanges,
  suggestMoreSubnets,
} from '../../../../../core/leases/free-subnets.ts';
import { formatLeaseArgument } from '../../../../../core/leases/rules.ts';
import { advise, citeCommand, ifSiteFile } from '../../../../../core/model/advice.ts';
import { formatLeasePublicIP } from '../../../../../core/plan/nodes/match-nodes.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { CheckContext } from '../../check-context.ts';
import { BREAKS_LATER } from '../../findings.ts';
import {
  addImpact,
  createFlanneldRestartFix,
  warnOfNodesOutsideSite,
} from '../../fixes/remediation.ts';
import type { UnmatchedNodes } from '../../unmatched-nodes.ts';

/** Fails if flannel's allocation range is full. If Nodes are waiting for a subnet, it suggests removing orphaned leases. */
export function checkRangeExhaustion(
  { config, leases }: DecodedSnapshot,
  { nodesWithoutLease, leasesInOtherNetwork, orphanedLeases }: UnmatchedNodes,
  context: CheckContext,
): void {
  const { report } = context;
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
  if (nodesWithoutLease.length === 0 || leasesInOtherNetwork.length > 0) {
    const message = describeFullRange(range);
    report.problem('etcd-range', { ...failure, message, advice });
    return;
  }

  const nodeNames = nodesWithoutLease.map(({ name }) => name);
  const message = `flannel's allocation range is full, so no subnet is available for ${truncatedList(nodeNames)}.`;
  const removableLeases = leases.filter(
    (lease) =>
      orphanedLeases.includes(lease) &&
      lease.subnets.some((subnet) => overlapsAllocationRange(subnet, range)),
  );
  if (removableLeases.length === 0) {
    report.problem('etcd-range', { ...failure, message, subjects: nodeNames, advice });
    return;
  }

  const { total } = countFreeSubnets(range, []);
  const leaseArguments = removableLeases.map(formatLeaseArgument);
  const forceFlag = removableLeases.some(isNodeLease) ? ['--force'] : [];
  const removeCommand = citeCommand('remove', ...leaseArguments, ...forceFlag);
  const hosts = removableLeases.map((lease) => formatLeasePublicIP(lease) ?? lease.name).join(', ');
  report.problem('etcd-range', {
    ...failure,
    message: `${message} Leases that match no Kubernetes Node take up ${removableLeases.length} of the ${total} subnets.`,
    subjects: nodeNames,
    remediation: addImpact(
      createFlanneldRestartFix([removeCommand], { on: nodeNames }),
      `The hosts of these leases leave the pod network, if they still exist. Ping them first: ${hosts}.`,
    ),
  });
}
