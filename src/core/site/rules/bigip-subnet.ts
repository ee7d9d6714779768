import { formatSubnet, type Subnet, subnetsOverlap } from '../../../util/net/address.ts';
import { toAddressSet } from '../../../util/net/cidr.ts';
import type { AllocationRange } from '../../flannel/network-config.ts';
import { type FileFinding, fileError, fileWarning } from '../../model/finding.ts';

/** A BIG-IP's subnet, with the BIG-IP's name and the JSON pointer at which to report findings. */
export interface NamedSubnet {
  readonly name: string;
  readonly subnet: Subnet;
  readonly path: string;
}

/** Checks that a BIG-IP's subnet is inside the pod network, is not its first subnet, and has a suitable prefix length. */
export function checkBigipSubnet(
  subnet: Subnet,
  range: AllocationRange,
  path: string,
): FileFinding[] {
  const cidr = formatSubnet(subnet);
  const network = formatSubnet(range.network);
  const addresses = toAddressSet(subnet);
  if (subnet.family !== range.family || !addresses.inside(toAddressSet(range.network))) {
    const message = `The BIG-IP subnet ${cidr} is outside the pod network ${network}.`;
    // flannel's NAT rules masquerade traffic from pods to addresses outside `Network`, which would include the BIG-IP.
    return [fileError('bigip-outside-network', path, message)];
  }

  const findings: FileFinding[] = [];
  const firstSubnet = { ...range.network, length: range.subnetLen };
  if (addresses.isOverlapping(toAddressSet(firstSubnet))) {
    const message = `The BIG-IP subnet ${cidr} is the first subnet of the pod network ${network}. Nodes would use the network address as a next hop.`;
    // flannel avoids this subnet too: its default `SubnetMin` is the second subnet of the pod network.
    findings.push(
      fileError(
        'bigip-first-subnet',
        path,
        message,
        'Give the BIG-IP another subnet of the pod network.',
      ),
    );
  }

  const maxPrefixLength = subnet.family === 4 ? 30 : 126;
  if (subnet.length > maxPrefixLength) {
    const message = `The BIG-IP subnet ${cidr} is too small. It must hold a self IP in addition to its first address, which flannel uses for the VTEP.`;
    findings.push(
      fileError('bigip-subnet-length', path, message, `Use a /${range.subnetLen} subnet.`),
    );
  } else if (subnet.length !== range.subnetLen) {
    const message = `The BIG-IP subnet ${cidr} differs in size from the node subnets, which are /${range.subnetLen}.`;
    const fix = `Use a /${range.subnetLen} subnet, unless the difference is intentional.`;
    findings.push(fileWarning('bigip-subnet-length', path, message, fix));
  }
  return findings;
}

/** Reports each pair of overlapping subnets once, at the subnet that is declared later. */
export function checkSubnetOverlaps(subnets: readonly NamedSubnet[]): FileFinding[] {
  return subnets.flatMap(({ subnet, path }, index) =>
    subnets
      .slice(0, index)
      .filter((earlier) => subnetsOverlap(subnet, earlier.subnet))
      .map((earlier) => {
        const message = `The subnet ${formatSubnet(subnet)} overlaps ${formatSubnet(earlier.subnet)}, which is reserved for ${earlier.name}.`;
        // flannel names the etcd key of a lease after its subnet, so two BIG-IPs with the same subnet would overwrite each other's
        // lease.
        return fileError('bigip-subnet-overlap', path, message);
      }),
  );
}
