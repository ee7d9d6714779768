import { describeRestartPrice, UNKNOWN_CIS } from '../../../../core/cis/restart.ts';
import { effectiveVxlanPort } from '../../../../core/flannel/compare-config.ts';
import { storesSubnetsInKubernetes } from '../../../../core/leases/leases.ts';
import { type Advice, advise, citeCommand, onOwnLine } from '../../../../core/model/advice.ts';
import { type DeviceState, hasArpEntry } from '../../../../core/model/bigip/device-state.ts';
import {
  describeUnreadOutput,
  type HostState,
  type PacketTrace,
} from '../../../../core/model/host.ts';
import type { HostNode } from '../../../../core/plan/host/host-node.ts';
import { formatLeasePublicIP } from '../../../../core/plan/nodes/match-nodes.ts';
import type { Site, TunnelBigIp } from '../../../../core/site/site.ts';
import { addressToString } from '../../../../util/net/address.ts';
import type { CheckContext } from '../check-context.ts';
import { warnOfAnyRejectedDeclaration } from '../fixes/rejected-declaration.ts';
import { INTERFACE_CHANGE_WARNING } from '../unmatched-nodes.ts';

const PUBLISH_ADVICE = `Container Ingress Services (CIS) writes FDB records for annotated Nodes, and ARP entries only for pool members. Start CIS, publish a Service, and repeat the test as root on a node that runs one of its pods. To see the entries, run \`tmsh show net fdb\` and \`tmsh list net arp\`. If CIS published the pod before its Node was annotated, restart CIS. ${describeRestartPrice(UNKNOWN_CIS)}`;

/**
 * Lists the reasons for which a BIG-IP may not reply to pings from this node, each with its fix. The node cannot tell them apart.
 *
 * @param device the BIG-IP's state if it was read. Other checks then examine its tunnel and FDB records.
 */
export function listBigipSilenceCauses(
  { cis, ipv4 }: TunnelBigIp,
  device: DeviceState | null,
  { to: selfIP, pings: [ping] }: PacketTrace,
  node: HostNode,
  context: CheckContext,
): Advice[] {
  const { config, deviceName } = node;
  const publishAdvice = `${PUBLISH_ADVICE}${warnOfAnyRejectedDeclaration(context)}`;
  const missingEntries = ping?.isPod
    ? `The BIG-IP has no entries for this pod yet. ${publishAdvice}`
    : `The BIG-IP has no entries for ${deviceName}, which sent the pings because ${explainMissingPod(node.host)}. ${publishAdvice}`;
  if (device !== null) return cis && !hasArpEntry(device, ping?.from) ? [missingEntries] : [];

  const mac = ipv4.vtepMAC === null ? '' : ` (${ipv4.vtepMAC})`;
  const wrongTunnel = `The lease has a wrong MAC, or the tunnel is misconfigured. Compare the lease's MAC${mac} with \`tmsh show net tunnels tunnel all-properties\`. The tunnel needs the local address ${addressToString(ipv4.publicIP)}, key ${config.vxlan.vni}, UDP port ${effectiveVxlanPort(config)} and the self IP ${selfIP}.`;
  const unappliedEntries = advise`The BIG-IP has no entries for this node yet. To see whether any are missing, run ${citeCommand('diff')}.`;
  const entryCauses = cis
    ? [missingEntries, ...describeOutdatedNodeMac(node, context.site)]
    : [unappliedEntries];
  return [wrongTunnel, ...entryCauses, ...describeWrongInterface(node)];
}

/** The BIG-IP sends its replies to the public IP in the node's lease, which flanneld takes from the interface that it has selected. */
function describeWrongInterface({ lease }: HostNode): string[] {
  const publicIP = lease && formatLeasePublicIP(lease);
  if (!publicIP) return [];
  return [
    `flanneld uses the wrong interface. This node's lease has the public IP ${publicIP}, which the BIG-IP must reach. If it cannot, start flanneld with --iface set to an IP of this node that the BIG-IP and the other nodes reach. ${INTERFACE_CHANGE_WARNING}`,
  ];
}

function explainMissingPod({ podSearchFailedIn }: HostState): string {
  if (podSearchFailedIn === undefined) return 'no pod was found';
  return `this node's pods are unknown: ${describeUnreadOutput(podSearchFailedIn)}`;
}

/** With leases in etcd, a reboot changes the node's MAC, and flanneld does not update the Node annotation from which CIS reads it. */
function describeOutdatedNodeMac({ device }: HostNode, site: Site): Advice[] {
  if (!device?.mac || storesSubnetsInKubernetes(site)) return [];
  const repair = citeCommand('apply', '--only nodes', '--kubeconfig FILE');
  const command = { ...repair, overrides: { kubeconfig: undefined } };
  return [
    advise`The BIG-IP has this node's MAC from before a reboot. If the pod's ARP entry is not ${device.mac}, run this with access to etcd, and then restart CIS as described above:${onOwnLine(command)}`,
  ];
}
