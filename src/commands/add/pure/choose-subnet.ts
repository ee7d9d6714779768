import {
  proposeFreeSubnet,
  proposeSubnetOutsideRange,
} from '../../../core/allocation/propose-subnet.ts';
import { assessAllocationRange } from '../../../core/allocation/verdict.ts';
import {
  ipv4Subnet,
  isNodeLease,
  type Lease,
  leasePublicIPs,
} from '../../../core/flannel/lease.ts';
import type { AllocationRange } from '../../../core/flannel/network-config.ts';
import { stripMask } from '../../../core/model/bigip/addresses.ts';
import type { Finding } from '../../../core/model/finding.ts';
import {
  addressToString,
  clearHostBits,
  containsAddress,
  formatSubnet,
  parseIpv4,
  type Subnet,
} from '../../../util/net/address.ts';
import { createRefusal } from './refusal.ts';
import type { AddRequest, ConfigFile } from './request.ts';

const NO_WORKING_SUBNET = 'The network has no free subnet above or below the subnets of all nodes.';
const NONE_OUTSIDE_FILE = "No subnet is free outside the file's allocation range.";
const NARROW_FILE = 'Exclude a free subnet from that range, but keep every node inside it.';
const ENLARGE_NETWORK =
  "Enlarge Network in flannel's network config, and choose a subnet in the new part.";

/**
 * Chooses the subnet if the user has named none: the one around the self IP, that of the BIG-IP's lease, or else a free one.
 *
 * @returns a refusal if no subnet works
 */
export function chooseSubnet(
  { publicIP, selfIP, keepRange, configFile }: AddRequest,
  range: AllocationRange,
  leases: readonly Lease[],
): string | Finding {
  const leasedSubnet = findLeasedSubnet(publicIP, leases);
  const selfAddress = parseIpv4(stripMask(selfIP ?? ''));
  if (leasedSubnet && (selfAddress === null || containsAddress(leasedSubnet, selfAddress)))
    return formatSubnet(leasedSubnet);

  if (selfAddress !== null) {
    return formatSubnet(clearHostBits({ family: 4, base: selfAddress, length: range.subnetLen }));
  }

  const freeSubnet = proposeSubnet(range, leases, configFile);
  if (freeSubnet !== null && (keepRange || canExclude(freeSubnet, range, leases)))
    return formatSubnet(freeSubnet);
  if (configFile) return createRefusal('range-includes-bigip', NONE_OUTSIDE_FILE, NARROW_FILE);
  const fix =
    freeSubnet === null
      ? ENLARGE_NETWORK
      : 'To use a subnet between nodes, pass --keep-range, which writes only the lease.';
  return createRefusal('range-includes-bigip', NO_WORKING_SUBNET, fix);
}

/** Finds the subnet of the lease without TTL that has this public IP. */
export function findLeasedSubnet(publicIP: string, leases: readonly Lease[]): Subnet | null {
  return ipv4Subnet(
    leases.find(
      (lease) =>
        !isNodeLease(lease) && leasePublicIPs(lease).map(addressToString).includes(publicIP),
    ),
  );
}

/** The range of a file is never adjusted, so a subnet for it must already lie outside that range. */
function proposeSubnet(
  range: AllocationRange,
  leases: readonly Lease[],
  configFile: ConfigFile | undefined,
): Subnet | null {
  return configFile ? proposeSubnetOutsideRange(range, leases) : proposeFreeSubnet(range, leases);
}

/** Follows `suggestWorkingSubnet` if the tunnel may already have a self IP. */
export const NEW_SELF_IP_ADVICE = 'The tunnel then needs a self IP in that subnet.';

/** Suggests a free subnet that an allocation range can exclude without excluding a node, or that a file's range excludes. */
export function suggestWorkingSubnet(
  range: AllocationRange,
  leases: readonly Lease[],
  { configFile }: AddRequest,
): string {
  const subnet = proposeSubnet(range, leases, configFile);
  if (subnet === null && configFile) return `${NONE_OUTSIDE_FILE} ${NARROW_FILE}`;
  if (subnet === null) return `${NO_WORKING_SUBNET} ${ENLARGE_NETWORK}`;
  return canExclude(subnet, range, leases)
    ? `Choose another subnet, such as ${formatSubnet(subnet)}.`
    : `${NO_WORKING_SUBNET} With --keep-range, you can use ${formatSubnet(subnet)}.`;
}

function canExclude(subnet: Subnet, range: AllocationRange, leases: readonly Lease[]): boolean {
  const { kind } = assessAllocationRange(range, [subnet], leases);
  return kind === 'excluded' || kind === 'can-narrow';
}
