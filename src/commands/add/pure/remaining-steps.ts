import { effectiveVxlanPort } from '../../../core/flannel/compare-config.ts';
import type { Lease } from '../../../core/flannel/lease.ts';
import { filterNodeLeases } from '../../../core/leases/bigip-lease.ts';
import { RESTORE_EMPTY_ETCD } from '../../../core/leases/lost-keys.ts';
import { type Advice, advise, citeCommand, onOwnLine } from '../../../core/model/advice.ts';
import type { KubeNode } from '../../../core/model/kube-node.ts';
import {
  matchManagedNodesToLeases,
  PIN_MAC_COMMANDS,
} from '../../../core/plan/nodes/annotations.ts';
import { addressToString, formatSubnet } from '../../../util/net/address.ts';
import { type AddedSite, getIpv4Range } from './added-site.ts';

/**
 * Lists, in order, what the user must do after `add` has written the lease.
 *
 * @param nodes empty if the Nodes were not read
 */
export function listRemainingSteps(
  { site, bigip }: AddedSite,
  leases: readonly Lease[],
  nodes: readonly KubeNode[],
): Advice[] {
  const hasNodeLeases = filterNodeLeases(leases, [bigip]).length > 0;
  const hasAnnotatedNodes = matchManagedNodesToLeases(nodes, leases, site).matched.length > 0;

  const { config } = site.network;
  const { subnet, publicIP, selfIP } = bigip.ipv4;
  const prefixLength = getIpv4Range(site).network.length;
  const selfIpDescription = selfIP
    ? `the self IP ${addressToString(selfIP)}/${prefixLength}`
    : `a self IP in ${formatSubnet(subnet)} with the network's mask, /${prefixLength}`;
  const ping = {
    ...citeCommand('doctor ping', selfIP ? addressToString(selfIP) : 'SELF-IP'),
    overrides: { kubeconfig: undefined, context: undefined },
  };

  return [
    ...(hasNodeLeases
      ? []
      : [advise`In a new cluster, start flanneld on the nodes. ${RESTORE_EMPTY_ETCD}`]),
    `On the BIG-IP, check the tunnel: local address ${addressToString(publicIP)}, key ${config.vxlan.vni}, UDP port ${effectiveVxlanPort(config)}, and ${selfIpDescription}.`,
    hasAnnotatedNodes
      ? 'Start F5 Container Ingress Services (CIS), and publish a Service.'
      : 'For F5 Container Ingress Services (CIS), run this command again with --kubeconfig to annotate the Nodes. Then start CIS, and publish a Service.',
    advise`As root on a node with a pod of that Service, ping that self IP:${onOwnLine(ping)}`,
    ...(hasAnnotatedNodes
      ? [
          advise`A node's next reboot changes its MAC, which breaks its annotations. To prevent that, run as root on each node:${PIN_MAC_COMMANDS}`,
        ]
      : []),
    advise`To use diff and watch, create a site file:${onOwnLine(citeCommand('init', '--from-live'))}`,
  ];
}
