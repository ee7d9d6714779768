import { addressToString, findByFamily } from '../../../util/net/address.ts';
import { effectiveVxlanPort } from '../../flannel/compare-config.ts';
import { isReadableLeaseValue } from '../../flannel/lease.ts';
import type { DecodedSnapshot } from '../../flannel/snapshot.ts';
import { listLeasesWithMac } from '../nodes/local-node.ts';
import type { ValidVxlanLease } from '../nodes/match-nodes.ts';
import type { ConfiguredDevice, FamilyName } from './pinned-device.ts';

/** The settings from etcd that `node pin-mac` needs to create a node's VXLAN device. */
export interface PinNetwork {
  readonly vni: number;
  readonly device: ConfiguredDevice;
  /** Returns the VTEP MAC of the lease whose public IP is one of the addresses, or null if there is no such lease. */
  findLeaseMac(family: FamilyName, addresses: readonly string[]): string | null;
  listLeasesWithMac(mac: string): readonly ValidVxlanLease[];
}

/** The VXLAN overhead in bytes. flanneld subtracts it from the config's MTU to get the device's MTU. */
const VXLAN_OVERHEAD = 50;

/** Extracts the VXLAN device settings from flannel's keys. Returns null without a valid config with the vxlan backend. */
export function extractPinMacSettings({
  config,
  leases,
  snapshot,
}: DecodedSnapshot): PinNetwork | null {
  if (config === null || config.backendType.toLowerCase() !== 'vxlan') return null;

  const { vni, gbp, mtu } = config.vxlan;
  // The flannel releases that use etcd's v2 API ignore `MTU` in the network config.
  const hasMtu = snapshot.api !== 'v2' && mtu > VXLAN_OVERHEAD;
  return {
    vni,
    device: { port: effectiveVxlanPort(config), gbp, mtu: hasMtu ? mtu - VXLAN_OVERHEAD : null },
    listLeasesWithMac: (mac) => listLeasesWithMac(leases, mac),
    findLeaseMac(family, addresses) {
      for (const { value } of leases) {
        if (!isReadableLeaseValue(value)) continue;
        const publicIP = findByFamily(family === 'ipv4' ? 4 : 6, value.publicIPs);
        if (publicIP === null || !addresses.includes(addressToString(publicIP))) continue;
        return family === 'ipv4' ? value.vtepMAC : value.vtepMACv6;
      }
      return null;
    },
  };
}
