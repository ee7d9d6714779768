import { effectiveVxlanPort } from '../../../../core/flannel/compare-config.ts';
import { type Advice, advise, citeCommand } from '../../../../core/model/advice.ts';
import { stripRouteDomain } from '../../../../core/model/bigip/addresses.ts';
import type { DeviceState } from '../../../../core/model/bigip/device-state.ts';
import type { PacketTrace } from '../../../../core/model/host.ts';
import type { HostNode } from '../../../../core/plan/host/host-node.ts';
import type { TunnelBigIp } from '../../../../core/site/site.ts';
import { addressToString } from '../../../../util/net/address.ts';

const PUBLISH_ADVICE =
  'Container Ingress Services (CIS) writes FDB records for annotated Nodes, and ARP entries only for pool members. Start CIS, publish a Service, and repeat the test as root on a node that runs one of its pods. To see the entries, run `tmsh show net fdb` and `tmsh list net arp`.';

/**
 * Lists the reasons for which a BIG-IP may not reply to pings from this node, each with its fix. The node cannot tell them apart.
 *
 * @param device the BIG-IP's state if it was read. Other checks then examine its tunnel and FDB records.
 */
export function listBigipSilenceCauses(
  { cis, ipv4 }: TunnelBigIp,
  device: DeviceState | null,
  { to: selfIP, pings: [ping] }: PacketTrace,
  { config, deviceName }: HostNode,
): Advice[] {
  const missingEntries = ping?.isPod
    ? `The BIG-IP has no entries for this pod yet. ${PUBLISH_ADVICE}`
    : `The BIG-IP has no entries for ${deviceName}, which sent the pings because no pod was found. ${PUBLISH_ADVICE}`;
  if (device !== null) {
    const hasArpEntry = device.arp.some(
      ({ ipAddress }) => stripRouteDomain(ipAddress) === ping?.from,
    );
    return cis && !hasArpEntry ? [missingEntries] : [];
  }

  const mac = ipv4.vtepMAC === null ? '' : ` (${ipv4.vtepMAC})`;
  const wrongTunnel = `The lease has a wrong MAC, or the tunnel is misconfigured. Compare the lease's MAC${mac} with \`tmsh show net tunnels tunnel all-properties\`. The tunnel needs the local address ${addressToString(ipv4.publicIP)}, key ${config.vxlan.vni}, UDP port ${effectiveVxlanPort(config)} and the self IP ${selfIP}.`;
  const unappliedEntries = advise`The BIG-IP has no entries for this node yet. To see whether any are missing, run ${citeCommand('diff')}.`;
  return [wrongTunnel, cis ? missingEntries : unappliedEntries];
}
