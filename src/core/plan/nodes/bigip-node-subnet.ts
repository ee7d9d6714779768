// A BIG-IP's subnet may come from its Node or its tunnel instead of the site file. Validation has not seen such a subnet, so the
// same rules are applied to it here.

import { addressToString, formatSubnet } from '../../../util/net/address.ts';
import { quoteShellWord } from '../../../util/shell-quote.ts';
import { type Advice, advise, asSiteEdit, citeCommand } from '../../model/advice.ts';
import { type Finding, liveError } from '../../model/finding.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import { isUnallocatedSubnet } from '../../site/allocated-subnet.ts';
import { checkBigipSubnet } from '../../site/rules/bigip-subnet.ts';
import { checkTunnelSelfIp } from '../../site/rules/bigips.ts';
import type { Site, TunnelBigIp } from '../../site/site.ts';
import { areAllMachinesOutside } from './bigip-node-pod-cidr.ts';

/** Returns the error for a subnet that the site file could not declare for this BIG-IP, or null. */
export function checkAllocatedSubnet(
  { name, entry, ipv4 }: TunnelBigIp,
  bigipNode: KubeNode | undefined,
  nodes: readonly KubeNode[],
  { network }: Site,
): Finding | null {
  const { subnet, selfIP } = ipv4;
  const range = network.config.ipv4;
  if (range === null || isUnallocatedSubnet(subnet)) return null;

  const selectsSubnet = !bigipNode && selfIP !== null && addressToString(selfIP) === entry.selfIP;
  const [selfIpError] = selectsSubnet ? checkTunnelSelfIp(ipv4, '') : [];
  if (selfIpError) {
    const { rule, message, fix } = selfIpError;
    return { ...liveError(rule, name, message, fix), leavesOut: true };
  }

  // Unlike flannel, Kubernetes also allocates the first subnet of the pod network, and that subnet works.
  const violation = checkBigipSubnet(subnet, range, '').find(
    ({ rule, severity }) => severity === 'error' && rule !== 'bigip-first-subnet',
  );
  if (violation === undefined) return null;

  const source = bigipNode ? `the podCIDR of Node ${bigipNode.name}` : "the tunnel's self IP";
  const message = `${violation.message} ${name} has this subnet from ${source}.`;
  const fix = areAllMachinesOutside(range.network, nodes)
    ? asSiteEdit(
        `The nodes are outside ${formatSubnet(range.network)} too. Set network.Network in the site file to the cluster CIDR.`,
      )
    : adviseReplacingSubnet(name, bigipNode);
  return { ...liveError(violation.rule, bigipNode?.name ?? name, message, fix), leavesOut: true };
}

function adviseReplacingSubnet(name: string, bigipNode: KubeNode | undefined): Advice {
  const withNewSubnet = asSiteEdit(`Set subnet and selfIP for ${name} in the site file.`);
  if (bigipNode === undefined) return withNewSubnet;
  return advise`A podCIDR cannot be changed, so the Node must be recreated. Run \`kubectl delete node ${quoteShellWord(bigipNode.name)}\`, and then ${citeCommand('apply')}. If the tunnel has a self IP in a free subnet of the pod network, the new Node gets that subnet. Pods cannot reach ${name} between the two commands.`;
}
