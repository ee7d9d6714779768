// When a BIG-IP's lease differs from the site file, either of them may have changed. `watch` tells the two cases apart by remembering
// the entry of the site file that each lease matched last. With leases in Kubernetes, the lease is the BIG-IP's Node.

import { isDeepStrictEqual } from 'node:util';
import { formatReservationKey, matchesReservation } from '../../../core/leases/bigip-lease.ts';
import { storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import type { AddressHistory } from '../../../core/leases/replaced-addresses.ts';
import { hasAddress } from '../../../core/model/bigip/device-state.ts';
import { getTunnelAddress } from '../../../core/model/bigip/objects.ts';
import { getObservedDevice, type ObservedState } from '../../../core/model/state.ts';
import { type Site, type TunnelBigIp, vxlanBigips } from '../../../core/site/site.ts';
import { hasIdleTunnel } from '../../../core/traffic/routing/idle-tunnel.ts';
import { addressToString } from '../../../util/net/address.ts';
import { findLeaseIP, findLeaseValue, readAddressHistory } from './observed-lease.ts';

/** The store is part of an entry's identity, because the same key in another cluster may be the lease of another BIG-IP. */
interface Entry {
  readonly bigip: TunnelBigIp;
  readonly store: Site['kubernetes' | 'etcd'];
}

interface Match {
  readonly entry: Entry;
  readonly mac: string | null;
  /** True if the tunnel has had the lease's MAC, which proves that the entry's URL leads to the holder of the lease. */
  readonly hasMatchedTunnel: boolean;
  /** The lease's list of replaced addresses. Null if the entry's MAC was unknown, so that the entry seemed to match any MAC. */
  readonly replaced: readonly string[] | null;
}

interface LeaseLocation {
  readonly key: string;
  readonly store: Entry['store'];
}

/** The addresses of a lease that had a list, or matched its entry. They apply only while the entry has the same key in the same store. */
interface RememberedHistory {
  readonly location: LeaseLocation;
  readonly history: AddressHistory;
}

/** Remembers the entry that each BIG-IP's lease matched last, and the lease's list of replaced addresses. It survives a reload, but not a restart. */
export class MatchedEntries {
  readonly #matchByName = new Map<string, Match>();
  readonly #historyByName = new Map<string, RememberedHistory>();

  /** Call this before each plan of the BIG-IPs' leases. */
  record(site: Site, observed: ObservedState): void {
    const bigips = vxlanBigips(site);
    for (const valueByName of [this.#matchByName, this.#historyByName]) {
      for (const name of valueByName.keys()) {
        if (!bigips.some((bigip) => bigip.name === name)) valueByName.delete(name);
      }
    }
    for (const bigip of bigips) {
      const hasMatched = this.recordMatch(bigip, site, observed);
      const history = readAddressHistory(bigip, site, observed);
      if (hasMatched || history.replaced.length > 0)
        this.#historyByName.set(bigip.name, { location: locateLease(bigip, site), history });
    }
  }

  /** Returns the addresses of a BIG-IP's lease. If another client has deleted or overwritten the lease's list, the last known one applies. */
  findAddressHistory(bigip: TunnelBigIp, site: Site, observed: ObservedState): AddressHistory {
    const history = readAddressHistory(bigip, site, observed);
    const remembered = this.#historyByName.get(bigip.name);
    const isSameLease = isDeepStrictEqual(remembered?.location, locateLease(bigip, site));
    return history.replaced.length === 0 && remembered && isSameLease
      ? remembered.history
      : history;
  }

  /** Returns whether the BIG-IP's entry is the one that its lease matched last, whatever else the site file has changed. */
  hasMatched(bigip: TunnelBigIp): boolean {
    return isDeepStrictEqual(this.#matchByName.get(bigip.name)?.entry.bigip, bigip);
  }

  /** Returns whether writing the entry's public IP with this MAC restores a lease that matched this very entry. */
  isRestoredBy(
    bigip: TunnelBigIp,
    mac: string | null,
    site: Site,
    observed: ObservedState,
  ): boolean {
    const match = this.findMatch(bigip, site);
    const device = getObservedDevice(observed, bigip.name);
    if (match === undefined || device?.tunnel === null) return false;

    const isCurrentMac = mac === findLeaseValue(bigip, site, observed)?.vtepMAC;
    return isCurrentMac || mac === match.mac || (match.hasMatchedTunnel && mac === device?.mac);
  }

  /** Returns the IP in a BIG-IP's lease if both the device and the entry lack it, and the lease has never matched that entry. */
  findUnmatchedForeignIP(bigip: TunnelBigIp, site: Site, observed: ObservedState): string | null {
    const device = getObservedDevice(observed, bigip.name);
    if (!device?.tunnel || this.findMatch(bigip, site) !== undefined) return null;

    const leaseIP = findLeaseIP(bigip, site, observed);
    const isKnown =
      leaseIP === addressToString(bigip.ipv4.publicIP) || hasAddress(device, leaseIP ?? '');
    return isKnown ? null : leaseIP;
  }

  /** Returns whether the lease has the same list of replaced addresses as when it last matched this very entry. */
  isNothingReplacedSinceMatch(bigip: TunnelBigIp, site: Site, observed: ObservedState): boolean {
    const { replaced } = this.findAddressHistory(bigip, site, observed);
    return isDeepStrictEqual(this.findMatch(bigip, site)?.replaced, replaced);
  }

  /** @returns whether the lease matches the entry */
  private recordMatch(bigip: TunnelBigIp, site: Site, observed: ObservedState): boolean {
    const value = findLeaseValue(bigip, site, observed);
    if (value === null) return false;

    const { name, ipv4 } = bigip;
    const device = getObservedDevice(observed, name);
    const tunnelAddress = device?.tunnel && getTunnelAddress(device.tunnel);
    const hasTunnelAddress = value.publicIPs.some((ip) => addressToString(ip) === tunnelAddress);
    const hasFollowedTunnel = hasTunnelAddress && tunnelAddress !== addressToString(ipv4.publicIP);
    const knownMac = device?.mac ?? ipv4.vtepMAC;
    const hasOtherMac = knownMac !== null && knownMac !== value.vtepMAC;
    const mayHaveFollowedFailover = hasOtherMac && device !== null && hasIdleTunnel(device);
    if (hasFollowedTunnel || mayHaveFollowedFailover) {
      // Restoring the entry could undo a real move. That stays true if the BIG-IP becomes unreadable.
      this.#matchByName.delete(name);
      return false;
    }

    const previous = this.findMatch(bigip, site);
    const mac = knownMac ?? previous?.mac ?? value.vtepMAC;
    if (!matchesReservation(value, { ...bigip, ipv4: { ...ipv4, vtepMAC: mac } })) return false;

    const hasMatchedTunnel = mac === device?.mac || previous?.hasMatchedTunnel === true;
    const isMacKnown = hasMatchedTunnel || ipv4.vtepMAC !== null;
    const replaced = isMacKnown ? readAddressHistory(bigip, site, observed).replaced : null;
    const entry = identifyEntry(bigip, site);
    this.#matchByName.set(name, { entry, mac, hasMatchedTunnel, replaced });
    return true;
  }

  private findMatch(bigip: TunnelBigIp, site: Site): Match | undefined {
    const match = this.#matchByName.get(bigip.name);
    return isDeepStrictEqual(match?.entry, identifyEntry(bigip, site)) ? match : undefined;
  }
}

function identifyEntry(bigip: TunnelBigIp, site: Site): Entry {
  return { bigip, store: storesSubnetsInKubernetes(site) ? site.kubernetes : site.etcd };
}

/** A BIG-IP's Node keeps its name if it moves to another subnet. */
function locateLease(bigip: TunnelBigIp, site: Site): LeaseLocation {
  const key = storesSubnetsInKubernetes(site) ? bigip.name : formatReservationKey(bigip);
  return { key, store: identifyEntry(bigip, site).store };
}
