import { addressToString, formatSubnet, subnetsOverlap } from '../../../util/net/address.ts';
import type { Destination } from '../../flannel/destinations.ts';
import { isNodeLease, type Lease, leasePublicIPs } from '../../flannel/lease.ts';
import { hasBigipPublicIP } from '../../leases/bigip-lease.ts';
import { type Finding, liveWarning, type RuleId } from '../../model/finding.ts';
import { type BigIp, MAC_FROM_DEVICE } from '../../site/site.ts';
import { formatBigipName } from '../bigip-name.ts';
import type { Loss } from './lost-packets.ts';

/** Words the losses of one lease as a condition, because the plan may just as well repair a wrong lease. */
export function describeLosses(
  lease: Lease,
  losses: readonly Loss[],
  bigips: readonly BigIp[],
): Finding {
  // The subnet and the MAC do not identify the holder, because a site file may have copied them from another BIG-IP.
  const name = bigips.find((bigip) => hasBigipPublicIP(lease, [bigip]))?.name;
  const unnamedHolder = isNodeLease(lease) ? 'A node' : 'A BIG-IP or node';
  const subject = name ? formatBigipName(name, 'The') : unnamedHolder;
  const subnets = lease.subnets.map(formatSubnet).join(' and ');
  const publicIPs = leasePublicIPs(lease).map(addressToString).join(' and ');
  const family =
    losses.length < lease.subnets.length ? ` over IPv${losses[0]?.before.subnet.family}` : '';
  const consequence = `${subject} may no longer reach any pod${family} if its current lease ${subnets} (public IP ${publicIPs}) is correct and in use.`;

  const explanations = losses.map((loss) => explainLoss(loss, name));
  const causes = new Set(explanations.map(({ cause }) => cause));
  const checks = new Set(explanations.map(({ check }) => check));
  const message = [consequence, ...causes].join(' ');
  return liveWarning(chooseRule(losses), lease.object, message, [...checks].join(' '));
}

function chooseRule(losses: readonly Loss[]): RuleId {
  if (losses.every(({ after }) => after === null)) return 'bigip-lease-removed';
  const changesOwnMac = ({ before, after }: Loss) =>
    after?.lease.object === before.lease.object && after.mac !== before.mac;
  return losses.some(changesOwnMac) ? 'vtep-mac-unverified' : 'lease-redirected';
}

function explainLoss(
  { before, after }: Loss,
  bigipName: string | undefined,
): { readonly cause: string; readonly check: string } {
  const subnet = formatSubnet(before.subnet);
  if (after === null && isNodeLease(before.lease) && bigipName === undefined) {
    return {
      cause: `Other nodes would have no path to ${subnet}, because the plan removes a lease with the same MAC or an overlapping subnet.`,
      check: `Right after this change, restart flanneld on the node at ${before.publicIP}, so that the other nodes recreate the path.`,
    };
  }
  if (after === null) {
    return {
      cause: `Nodes would have no path to ${subnet}.`,
      check: 'Continue only if no BIG-IP or node uses that subnet any more.',
    };
  }
  if (after.lease.object === before.lease.object) {
    return {
      cause: `The lease would change ${describeNewValues(before, after)}.`,
      check: bigipName
        ? `Before you continue, compare the new values with the tunnel on ${formatBigipName(bigipName)}.`
        : `Before you continue, check that the host at ${before.publicIP} has moved to the new values, or is out of service.`,
    };
  }
  const reason = subnetsOverlap(before.subnet, after.subnet)
    ? 'overlaps that subnet'
    : `has the same MAC ${after.mac}`;
  return {
    cause: `Nodes would send the packets for ${subnet} to ${after.publicIP}, because the lease ${after.lease.name} ${reason}.`,
    check: 'Before you continue, check that each BIG-IP has a subnet and a MAC of its own.',
  };
}

function describeNewValues(before: Destination, after: Destination): string {
  const newMac = after.mac === MAC_FROM_DEVICE ? 'that of the new tunnel' : after.mac;
  return [
    before.publicIP !== after.publicIP &&
      `from the public IP ${before.publicIP} to ${after.publicIP}`,
    before.mac !== after.mac && `from the MAC ${before.mac ?? 'none'} to ${newMac ?? 'none'}`,
  ]
    .filter(Boolean)
    .join(', and ');
}
