import { formatSubnet, type Subnet } from '../../../util/net/address.ts';
import { type ConfigLocation, checkRangeExcludesBigips } from '../../allocation/range-findings.ts';
import type { NetworkConfig } from '../../flannel/network-config.ts';
import { type FileFinding, fileError } from '../../model/finding.ts';
import { checkBigipSubnet, checkSubnetOverlaps } from './bigip-subnet.ts';

/** Checks a network config against BIG-IP subnets that are not declared in the file, such as those from `--bigip-subnet`. */
export function checkReservedSubnets(
  subnets: readonly Subnet[],
  network: NetworkConfig,
  location: ConfigLocation,
): FileFinding[] {
  return ([4, 6] as const).flatMap((family): FileFinding[] => {
    const familySubnets = subnets.filter((subnet) => subnet.family === family);
    const [firstSubnet] = familySubnets;
    if (firstSubnet === undefined) return [];

    const range = family === 4 ? network.ipv4 : network.ipv6;
    const path = location.findFieldPath(family === 4 ? 'Network' : 'IPv6Network') ?? location.base;
    if (range === null) {
      const message = `The BIG-IP subnet ${formatSubnet(firstSubnet)} is IPv${family}, but the pod network has no IPv${family}.`;
      return [fileError('family-mismatch', path, message)];
    }

    const reservations = familySubnets.map((subnet) => ({ subnet, name: 'the BIG-IP', path }));
    const checkGivenSubnet = (subnet: Subnet) => {
      const given = { subnet, network: range.network };
      return checkBigipSubnet(subnet, range, path).map((finding) => ({ ...finding, given }));
    };
    return [
      ...checkRangeExcludesBigips(reservations, range, location),
      ...familySubnets.flatMap(checkGivenSubnet),
      ...checkSubnetOverlaps(reservations),
    ];
  });
}
