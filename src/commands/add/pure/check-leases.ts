// These checks compare the BIG-IP with the leases in etcd. Where `apply` would skip the BIG-IP's lease or only warn, `add`
// refuses the whole plan, and proposes a subnet that works.

import { MOVE_SUBNET_IMPACT } from '../../../core/allocation/range-findings.ts';
import { listLeaseDestinations } from '../../../core/flannel/destinations.ts';
import {
  isNodeLease,
  isReadableLeaseValue,
  leasePublicIPs,
  listLeaseMacs,
} from '../../../core/flannel/lease.ts';
import type { AllocationRange } from '../../../core/flannel/network-config.ts';
import type { StoredLease } from '../../../core/flannel/snapshot.ts';
import {
  hasBigipPublicIP,
  hasReservationKey,
  matchesReservation,
} from '../../../core/leases/bigip-lease.ts';
import { findBigipSubnetHeldByNode, formatLeaseArgument } from '../../../core/leases/rules.ts';
import { type Advice, advise, citeCommand } from '../../../core/model/advice.ts';
import type { Change } from '../../../core/model/change.ts';
import type { Finding } from '../../../core/model/finding.ts';
import type { Risk } from '../../../core/model/risk.ts';
import type { TunnelBigIp } from '../../../core/site/site.ts';
import { addressToString, formatSubnet } from '../../../util/net/address.ts';
import { NEW_SELF_IP_ADVICE, suggestWorkingSubnet } from './choose-subnet.ts';
import { createRefusal } from './refusal.ts';
import type { AddRequest } from './request.ts';

/**
 * Finds the lease that the BIG-IP's lease keeps or replaces. A lease with a TTL is a node's, unless it has the BIG-IP's public IP
 * and MAC, as after a manual write with a TTL.
 */
export function findCurrentLease(
  bigip: TunnelBigIp,
  leases: readonly StoredLease[],
): StoredLease | undefined {
  const lease = leases.find((candidate) => hasReservationKey(candidate, bigip));
  if (lease === undefined || !isNodeLease(lease)) return lease;
  const hasBigipValues =
    isReadableLeaseValue(lease.value) && matchesReservation(lease.value, bigip);
  return hasBigipValues && lease.stored.expires ? lease : undefined;
}

/** Reports the first lease that has the BIG-IP's public IP, MAC or subnet, apart from the lease that the BIG-IP keeps or replaces. */
export function checkOtherLeases(
  bigip: TunnelBigIp,
  range: AllocationRange,
  leases: readonly StoredLease[],
  request: AddRequest,
): Finding | null {
  const currentLease = findCurrentLease(bigip, leases);
  const otherLeases = leases.filter((lease) => lease !== currentLease);
  const { subnet, publicIP, vtepMAC, selfIP } = bigip.ipv4;

  const subnetHolder = otherLeases.find((lease) => findBigipSubnetHeldByNode(lease, bigip));
  if (subnetHolder) {
    const selfIpAdvice = selfIP ? ` ${NEW_SELF_IP_ADVICE}` : '';
    return createRefusal(
      isNodeLease(subnetHolder) ? 'subnet-held-by-node' : 'subnets-overlap',
      `The subnet ${formatSubnet(subnet)} is in use by ${describeLease(subnetHolder)}.`,
      suggestWorkingSubnet(range, leases, request) + selfIpAdvice,
    );
  }

  const ipHolder = otherLeases.find((lease) => hasBigipPublicIP(lease, [bigip]));
  if (ipHolder) {
    return createRefusal(
      isNodeLease(ipHolder) ? 'public-ip-of-node' : 'public-ip-shared',
      `The public IP ${addressToString(publicIP)} is in use by ${describeLease(ipHolder)}.`,
      advise`Pass the BIG-IP's own non-floating self IP to --public-ip.${suggestReusingLease(ipHolder)}`,
    );
  }

  const macHolder = otherLeases.find((lease) => listLeaseMacs(lease).includes(vtepMAC ?? ''));
  if (macHolder === undefined) return null;
  return createRefusal(
    isNodeLease(macHolder) ? 'vtep-mac-of-node' : 'vtep-mac-shared',
    `The MAC ${vtepMAC} is in use by ${describeLease(macHolder)}.`,
    advise`Pass the MAC of the BIG-IP's own tunnel to --vtep-mac.${suggestReusingLease(macHolder)}`,
  );
}

function describeLease(lease: StoredLease): string {
  const [publicIP] = leasePublicIPs(lease);
  const address = publicIP === undefined ? '' : ` (${addressToString(publicIP)})`;
  return isNodeLease(lease)
    ? `the node with the lease ${lease.name}${address}`
    : `the lease ${lease.name}${address}, which has no TTL`;
}

function suggestReusingLease(lease: StoredLease): Advice {
  if (isNodeLease(lease)) return '';
  const remove = citeCommand('remove', formatLeaseArgument(lease));
  return advise` If that lease is this BIG-IP's, pass its subnet instead. To move the BIG-IP to another subnet, run ${remove} first. ${MOVE_SUBNET_IMPACT}`;
}

/**
 * Describes the risk of replacing a lease that has a TTL, or that flanneld cannot use. Without a site file, nothing shows that the lease
 * belongs to this BIG-IP. The engine assesses the replacement of any other lease.
 */
export function assessLeaseReplacement(
  changes: readonly Change[],
  leases: readonly StoredLease[],
): Risk[] {
  return changes.flatMap(({ kind, object }): Risk[] => {
    const lease = kind === 'lease' && leases.find((candidate) => candidate.object === object);
    if (!lease) return [];
    const isUsable = listLeaseDestinations(lease, (type) => type === 'vxlan').length > 0;
    if (isUsable && !lease.stored.expires) return [];

    const message = lease.stored.expires
      ? `The lease ${lease.name} has a TTL, as the leases of nodes do. If it belongs to a node, that node loses its subnet when flanneld restarts.`
      : `This plan replaces ${describeLease(lease)}. If that lease belongs to another BIG-IP or to a node, traffic to its subnet is lost.`;
    return [{ id: 'foreign-lease-changed', place: 'etcd', objects: [object], message }];
  });
}
