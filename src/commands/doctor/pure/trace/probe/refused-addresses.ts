// The address of a virtual server comes from a BIG-IP, and through CIS from anyone who may create a resource. It must not direct a probe
// at a cloud's metadata service, or at every host of a network.

import {
  containsAddress,
  parseAddress,
  parseSubnet,
  toIpv4,
} from '../../../../../util/net/address.ts';

const REFUSED_NETWORKS = {
  'link-local': ['169.254.0.0/16', 'fe80::/10'],
  // AWS, Google Cloud, Alibaba Cloud and Azure also have metadata services at these addresses, which are not link-local.
  'cloud metadata': [
    'fd00:ec2::254/128',
    'fd20:ce::254/128',
    '100.100.100.200/32',
    '168.63.129.16/32',
  ],
  multicast: ['224.0.0.0/4', 'ff00::/8'],
  wildcard: ['0.0.0.0/8', '::/128'],
};

/** Says why no probe may be sent to an address. Returns null if one may. */
export function findReasonToRefuse(ip: string): string | null {
  const parsed = parseAddress(ip);
  if (parsed === null) return 'the address of the virtual server is unknown';

  // An IPv4-mapped IPv6 address reaches the IPv4 host.
  const ipv4Value = toIpv4(parsed);
  const { family, value } = ipv4Value === null ? parsed : { family: 4, value: ipv4Value };
  const isInNetwork = (text: string) => {
    const network = parseSubnet(text);
    return network?.family === family && containsAddress(network, value);
  };
  const [kind] = Object.entries(REFUSED_NETWORKS).find(([, list]) => list.some(isInNetwork)) ?? [];
  return kind === undefined ? null : `${ip} is a ${kind} address`;
}
