import { findLinkWithAddress, type HostState } from '../../../../core/model/host.ts';
import type { TunnelBigIp } from '../../../../core/site/site.ts';
import { addressToString } from '../../../../util/net/address.ts';

/** Names the interface of this host that has a BIG-IP's self IP. Returns null if there is none. */
export function explainLocalSelfIp({ name, ipv4 }: TunnelBigIp, host: HostState) {
  const selfIP = ipv4.selfIP && addressToString(ipv4.selfIP);
  const link = findLinkWithAddress(host, selfIP);
  if (link === undefined) return null;

  return {
    message: `This host's interface ${link.name} has ${selfIP}, which is the self IP of ${name}. Packets to that address never leave this host.`,
    subjects: [name],
    advice: `Give ${link.name} an address outside the subnet of ${name}, or delete the interface if it is unused.`,
  };
}
