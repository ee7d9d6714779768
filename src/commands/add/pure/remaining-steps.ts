import { proposeSelfIP } from '../../../core/allocation/propose-subnet.ts';
import { effectiveVxlanPort } from '../../../core/flannel/compare-config.ts';
import { type Advice, advise, citeCommand, onOwnLine } from '../../../core/model/advice.ts';
import { PIN_MAC_COMMANDS } from '../../../core/plan/nodes/annotations.ts';
import { addressToString, formatSubnet } from '../../../util/net/address.ts';
import { type AddedSite, getIpv4Range } from './added-site.ts';

interface NodeProgress {
  readonly hasNodeLeases: boolean;
  /** True if this run has written the Nodes' annotations, or found them correct. */
  readonly hasAnnotatedNodes: boolean;
}

/** Lists, in order, what the user must do after `add` has written the lease. */
export function listRemainingSteps(
  { site, bigip }: AddedSite,
  { hasNodeLeases, hasAnnotatedNodes }: NodeProgress,
): Advice[] {
  const { config } = site.network;
  const { subnet, publicIP, selfIP: givenSelfIP } = bigip.ipv4;
  const selfIP = addressToString(
    givenSelfIP ?? proposeSelfIP(subnet, null) ?? { family: 4, value: subnet.base },
  );
  const selfIpWithMask = `${selfIP}/${getIpv4Range(site).network.length}`;
  const selfIpDescription = givenSelfIP
    ? `the self IP ${selfIpWithMask}`
    : `a self IP in ${formatSubnet(subnet)} with the network's mask, as in ${selfIpWithMask}`;
  const ping = {
    ...citeCommand('doctor ping', selfIP),
    overrides: { kubeconfig: undefined, context: undefined },
  };

  return [
    ...(hasNodeLeases
      ? []
      : ['Start or restart flanneld on every node, so that each gets a lease.']),
    `On the BIG-IP, check the tunnel: local address ${addressToString(publicIP)}, key ${config.vxlan.vni}, UDP port ${effectiveVxlanPort(config)}, and ${selfIpDescription}.`,
    hasAnnotatedNodes
      ? 'Start F5 Container Ingress Services (CIS), and publish a Service.'
      : 'For F5 Container Ingress Services (CIS), run add again with --kubeconfig to annotate the Nodes. Then start CIS, and publish a Service.',
    advise`As root on a node with a pod of that Service, ping ${givenSelfIP ? 'the' : 'your'} self IP:${onOwnLine(ping)}`,
    ...(hasAnnotatedNodes
      ? [
          advise`A node's next reboot changes its MAC, which breaks its annotations. To prevent that, run as root on each node:${PIN_MAC_COMMANDS}`,
        ]
      : []),
    advise`To use diff and watch, create a site file:${onOwnLine(citeCommand('init', '--from-live'))}`,
  ];
}
