/**
 * In VXLAN mode, each BIG-IP has a reservation: a flannel lease without TTL that tells nodes its subnet, VTEP address
 * and VTEP MAC. This file builds reservations and distinguishes them from the leases of nodes.
 */

import { addressToString, findByFamily, sameAddress } from '../../util/net/address.ts';
import { oncePerObjectAndSettings } from '../../util/once-per-object.ts';
import { isNodeLease, type Lease, type LeaseValue, leasePublicIPs } from '../flannel/lease.ts';
import { formatLeaseKey } from '../flannel/lease-key.ts';
import type { NetworkConfig } from '../flannel/network-config.ts';
import { findRequiredLeaseVni } from '../flannel/windows-vni.ts';
import {
  type BigIp,
  listBigipPublicIPs,
  MAC_FROM_DEVICE,
  type Site,
  type TunnelBigIp,
} from '../site/site.ts';

/** Returns whether a lease has both the BIG-IP's subnet as its key and the BIG-IP's public IP. The lease's TTL is ignored. */
export function isBigipLease(lease: Lease, bigip: BigIp): boolean {
  return hasReservationKey(lease, bigip) && hasBigipPublicIP(lease, [bigip]);
}

/**
 * Returns whether a lease's etcd key names the BIG-IP's subnet. Always false in static-routes mode, where a BIG-IP has
 * no subnet.
 */
export function hasReservationKey(lease: Lease, bigip: BigIp): boolean {
  return bigip.mode === 'vxlan' && lease.name === formatReservationKey(bigip);
}

/** Finds the BIG-IP whose subnet a lease reserves. Returns undefined if a node or an unrelated reservation holds the lease. */
export function findBigipForLease(lease: Lease, bigips: readonly BigIp[]): BigIp | undefined {
  return bigips.find(
    (bigip) =>
      hasReservationKey(lease, bigip) && (!isNodeLease(lease) || isBigipLease(lease, bigip)),
  );
}

/** Formats the name of the etcd key under `subnets/` that holds a BIG-IP's lease, such as `10.244.100.0-24`. */
export function formatReservationKey({ ipv4, ipv6 }: TunnelBigIp): string {
  return formatLeaseKey(ipv6 ? [ipv4.subnet, ipv6.subnet] : [ipv4.subnet]);
}

/** Returns the leases of running nodes: those that expire and do not belong to one of the BIG-IPs. */
export function filterNodeLeases<L extends Lease>(
  leases: readonly L[],
  bigips: readonly BigIp[],
): L[] {
  return leases.filter(
    (lease) => isNodeLease(lease) && !bigips.some((bigip) => isBigipLease(lease, bigip)),
  );
}

/**
 * Returns the leases whose pods a BIG-IP must reach, which excludes the leases of the site's BIG-IPs. Other reservations
 * are included, because a reservation can belong to a node (flannel, Documentation/reservations.md).
 */
export function filterPodLeases<L extends Lease>(
  leases: readonly L[],
  { bigips }: Pick<Site, 'bigips'>,
): readonly L[] {
  // Returning the same list each time lets the callers share what they derive from it.
  const podLeases: readonly Lease[] = selectPodLeases(leases, bigips);
  return podLeases as readonly L[];
}

const selectPodLeases = oncePerObjectAndSettings(
  (leases: readonly Lease[], bigips: Site['bigips']) =>
    leases.filter((lease) => {
      if (lease.hasPods === false) return false;
      if (isNodeLease(lease)) return !bigips.some((bigip) => isBigipLease(lease, bigip));
      return (
        lease.subnets.length > 0 &&
        !hasBigipPublicIP(lease, bigips) &&
        !bigips.some((bigip) => hasReservationKey(lease, bigip))
      );
    }),
);

/** Returns whether a lease has the public IP of one of the BIG-IPs. */
export function hasBigipPublicIP(lease: Lease, bigips: readonly BigIp[]): boolean {
  const leaseIPs = leasePublicIPs(lease);
  return bigips.some((bigip) =>
    listBigipPublicIPs(bigip).some((bigipIP) => leaseIPs.some((ip) => sameAddress(ip, bigipIP))),
  );
}

/** Lists the public IPs and MACs that the site file gives a BIG-IP's tunnel. */
export function listDeclaredAddresses(bigip: BigIp): string[] {
  if (bigip.mode !== 'vxlan') return [];
  return [bigip.ipv4, bigip.ipv6 ?? []]
    .flat()
    .flatMap(({ publicIP, vtepMAC }) => [addressToString(publicIP), vtepMAC ?? []].flat());
}

/** The JSON value of a BIG-IP's reservation. The keys are in the order in which flannel writes them. */
export interface ReservationDocument {
  PublicIP: string;
  PublicIPv6?: string;
  BackendType: 'vxlan';
  BackendData: BackendData;
  BackendV6Data?: BackendData;
  /** See `replaced-addresses.ts`. */
  Replaced?: readonly string[];
}

interface BackendData {
  VNI?: number;
  VtepMAC: string;
}

/** Builds the `BackendData` of a reservation. It has a VNI only if the network's nodes may need one. */
export function buildBackendData(mac: string, config: NetworkConfig | null): BackendData {
  const vni = findRequiredLeaseVni(config);
  return vni === undefined ? { VtepMAC: mac } : { VNI: vni, VtepMAC: mac };
}

/**
 * Builds the value of a BIG-IP's reservation, with the placeholder `device` for a MAC that has not been read yet.
 * The value has either all IPv6 fields or none, because flanneld hangs or crashes on a partial set.
 */
export function buildReservation(
  { ipv4, ipv6 }: TunnelBigIp,
  config: NetworkConfig | null,
): ReservationDocument {
  return {
    PublicIP: addressToString(ipv4.publicIP),
    ...(ipv6 ? { PublicIPv6: addressToString(ipv6.publicIP) } : {}),
    BackendType: 'vxlan',
    BackendData: buildBackendData(ipv4.vtepMAC ?? MAC_FROM_DEVICE, config),
    ...(ipv6 ? { BackendV6Data: buildBackendData(ipv6.vtepMAC ?? MAC_FROM_DEVICE, config) } : {}),
  };
}

/** Returns whether a lease's value is equivalent to the BIG-IP's desired reservation, regardless of formatting. */
export function matchesReservation(value: LeaseValue, { ipv4, ipv6 }: TunnelBigIp): boolean {
  return (
    // A BIG-IP whose MAC has not been read yet matches no lease, not even a lease without a MAC.
    ipv4.vtepMAC !== null &&
    value.backendType === 'vxlan' &&
    value.vtepMAC === ipv4.vtepMAC &&
    findByFamily(4, value.publicIPs)?.value === ipv4.publicIP.value &&
    findByFamily(6, value.publicIPs)?.value === ipv6?.publicIP.value &&
    value.vtepMACv6 === (ipv6?.vtepMAC ?? null)
  );
}
