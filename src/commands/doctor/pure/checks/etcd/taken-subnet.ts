import { keepsSubnetOnRestart } from '../../../../../core/flannel/allocation.ts';
import type { StoredLease } from '../../../../../core/flannel/snapshot.ts';
import { filterNodeLeases } from '../../../../../core/leases/bigip-lease.ts';
import {
  APPLY_AFTER_NODE_HAS_MOVED,
  findBigipSubnetHeldByNode,
  formatLeaseArgument,
  OTHER_SUBNET_FIX,
} from '../../../../../core/leases/rules.ts';
import { advise, citeCommand } from '../../../../../core/model/advice.ts';
import type { EtcdChange } from '../../../../../core/model/change.ts';
import { formatLeasePublicIP } from '../../../../../core/plan/nodes/match-nodes.ts';
import { type Site, type TunnelBigIp, vxlanBigips } from '../../../../../core/site/site.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { CheckContext } from '../../check-context.ts';
import { failureOf, MAY_BREAK_ALL_PATHS } from '../../findings.ts';
import { createFlanneldRestartFix, formatExpectedAndFound } from '../../fixes/remediation.ts';

/** Finds the BIG-IPs whose subnet flannel has allocated to a node, and the leases of those nodes. */
export function findTakenBigipSubnets(leases: readonly StoredLease[], site: Site) {
  const nodeLeases = filterNodeLeases(leases, site.bigips);
  const holdsSubnet = (lease: StoredLease, bigip: TunnelBigIp) =>
    findBigipSubnetHeldByNode(lease, bigip) !== undefined;

  const bigips = vxlanBigips(site).filter((bigip) =>
    nodeLeases.some((lease) => holdsSubnet(lease, bigip)),
  );
  const nodes = nodeLeases.filter((lease) => bigips.some((bigip) => holdsSubnet(lease, bigip)));
  return { bigips, nodes };
}

/**
 * Reports nodes that hold the subnet of a BIG-IP. flannel moves a node to another subnet only when
 * its flanneld restarts with an allocation range that excludes the current subnet.
 */
export function reportTakenBigipSubnets(
  { bigips, nodes }: ReturnType<typeof findTakenBigipSubnets>,
  configChange: EtcdChange | undefined,
  { site, report }: CheckContext,
): void {
  const bigipNames = bigips.map(({ name }) => name);
  const nodeIPs = nodes.map((node) => formatLeasePublicIP(node) ?? node.name);
  const nodeList = truncatedList(nodeIPs);
  const reason = configChange ? ' The allocation range in etcd includes that subnet.' : '';
  const applyCommand = citeCommand('apply');
  const restartFix = createFlanneldRestartFix(configChange ? [applyCommand] : [], { on: nodeIPs });
  const remediation = {
    purpose:
      'Do not paste these commands together, because the last one must wait until the node has moved.',
    commands: [...restartFix.commands, applyCommand],
    interrupts: `The pods on ${nodeList} will lose connectivity, because a restart of flanneld gives their node a new subnet. Drain the node first, and recreate the pods afterwards.`,
  };
  const unreadable = nodes.find((node) => formatLeasePublicIP(node) === null);
  const isAnyNodeStaying = nodes.some((node) => keepsSubnetOnRestart(node, site.network.config));

  report.problem(configChange ? 'etcd-config' : 'etcd-bigip-lease', {
    rule: 'subnet-held-by-node',
    message: `flannel has allocated the subnet of ${truncatedList(bigipNames)} to node ${nodeList}.${reason}`,
    subjects: bigipNames,
    ...(configChange ? formatExpectedAndFound(configChange.fields) : {}),
    ...(isAnyNodeStaying
      ? { advice: OTHER_SUBNET_FIX }
      : { remediation, advice: APPLY_AFTER_NODE_HAS_MOVED }),
    ...(unreadable && {
      message: `Lease ${unreadable.name} has a BIG-IP's subnet and a TTL, but no readable public IP. It may be a node's, or the BIG-IP's own.`,
      remediation: undefined,
      advice: advise`If a node has that subnet in its subnet.env, give the BIG-IP another subnet. Otherwise, run ${citeCommand('remove', formatLeaseArgument(unreadable), '--force')}, restart flanneld on every node, and run ${applyCommand}.`,
    }),
    impact: MAY_BREAK_ALL_PATHS,
  });
  if (configChange) {
    const message = "The BIG-IP's lease cannot be written while another lease has its subnet";
    report.problem('etcd-bigip-lease', {
      message,
      subjects: bigipNames,
      causedBy: [failureOf(['etcd-config'])],
      impact: MAY_BREAK_ALL_PATHS,
    });
  }
}
