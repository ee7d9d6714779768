import {
  addressToString,
  formatSubnet,
  isInSubnet,
  type Subnet,
  subnetRange,
} from '../../../util/net/address.ts';
import { isMulticastMac, isZeroMac } from '../../../util/net/mac.ts';
import { type ConfigLocation, checkRangeExcludesBigips } from '../../allocation/range-findings.ts';
import type { AllocationRange, NetworkConfig } from '../../flannel/network-config.ts';
import { type FileFinding, fileError, fileWarning } from '../../model/finding.ts';
import { isUnallocatedSubnet } from '../allocated-subnet.ts';
import { BIGIP_KEYS_BY_FAMILY } from '../read-bigip.ts';
import type { BigIpFamily, LocatedRoutedBigip, LocatedTunnelBigip } from '../site.ts';
import { checkBigipSubnet, checkSubnetOverlaps } from './bigip-subnet.ts';
import { checkMacSourceAndTunnelName } from './management.ts';

type LocatedBigip = LocatedTunnelBigip | LocatedRoutedBigip;

/** The VXLAN tunnel endpoint (VTEP) of a BIG-IP for one address family, with its position in the site file. */
interface Vtep extends BigIpFamily {
  readonly name: string;
  /** The JSON pointer of the BIG-IP's entry. */
  readonly path: string;
  /** The names of the site file keys for this address family, such as `publicIP` for IPv4 and `publicIPv6` for IPv6. */
  readonly keys: (typeof BIGIP_KEYS_BY_FAMILY)[4 | 6];
}

/** A VTEP cannot have an unspecified, loopback, multicast, reserved or IPv6 link-local address. */
const UNUSABLE_VTEP_NETWORKS: readonly Subnet[] = [
  { family: 4, base: 0n, length: 8 },
  { family: 4, base: 127n << 24n, length: 8 },
  { family: 4, base: 224n << 24n, length: 3 },
  { family: 6, base: 0n, length: 127 },
  { family: 6, base: 0xffn << 120n, length: 8 },
  { family: 6, base: 0xfe80n << 112n, length: 10 },
];

/** Validates the BIG-IPs in VXLAN mode against each other and against flannel's network config. */
export function checkVxlanBigips(
  bigips: readonly LocatedTunnelBigip[],
  network: NetworkConfig,
  location: ConfigLocation,
): FileFinding[] {
  return [
    ...bigips.flatMap(checkMacSourceAndTunnelName),
    ...bigips.flatMap((bigip) => checkFamiliesMatchNetwork(bigip, network)),
    ...checkVteps(listVteps(bigips, 4), network.ipv4, location),
    ...checkVteps(listVteps(bigips, 6), network.ipv6, location),
  ];
}

/** Checks that the IPv4 VTEP MACs are usable and unique. Call this after reading the MACs from the BIG-IPs. */
export function checkVtepMacs(bigips: readonly LocatedTunnelBigip[]): FileFinding[] {
  const vteps = listVteps(bigips, 4);
  return [...vteps.flatMap(checkMacIsUnicast), ...checkMacsAreUnique(vteps)];
}

/**
 * Checks that each BIG-IP has its own name and management URL. In static-routes mode, each must
 * also have its own self IP.
 */
export function checkBigipsAreDistinct(bigips: readonly LocatedBigip[]): FileFinding[] {
  const duplicateNames = findDuplicates(bigips, ({ bigip }) => bigip.name);
  const duplicateUrls = findDuplicates(bigips, ({ bigip }) => bigip.management?.url ?? null);
  return [
    ...duplicateNames.map(({ path, bigip }) =>
      fileError('bigip-name-duplicate', `${path}/name`, `Two BIG-IPs are named ${bigip.name}.`),
    ),
    ...duplicateUrls.map(({ path, bigip }) => {
      const message = `${bigip.name} has the same management URL as another BIG-IP. Each device of an HA pair needs its own URL.`;
      const fix = "Use this device's own management address.";
      // Each device of an HA pair is configured through its own URL, as in F5's guide for CIS with flannel.
      return fileError('management-duplicate', `${path}/management/url`, message, fix);
    }),
    ...checkRoutedSelfIpsAreUnique(bigips, 'publicIP'),
    ...checkRoutedSelfIpsAreUnique(bigips, 'publicIPv6'),
  ];
}

/**
 * Warns if two BIG-IPs in static-routes mode have the same self IP in the site file. This is only a warning, because flannel-bigip
 * does not direct any traffic to that address.
 */
function checkRoutedSelfIpsAreUnique(
  bigips: readonly LocatedBigip[],
  key: 'publicIP' | 'publicIPv6',
): FileFinding[] {
  const index = key === 'publicIP' ? 0 : 1;
  const getAddress = ({ bigip }: LocatedBigip) => {
    const address = bigip.mode === 'static-routes' ? bigip.publicIPs[index] : undefined;
    return address === undefined ? null : addressToString(address);
  };
  return findDuplicates(bigips, getAddress).map((duplicate) => {
    const message = `${getAddress(duplicate)} is also the ${key} of another BIG-IP.`;
    const fix = "Use this device's non-floating self IP in the nodes' network.";
    return fileWarning('public-ip-duplicate', `${duplicate.path}/${key}`, message, fix);
  });
}

/** Returns the items that repeat the key of an earlier item. Items with a null key are ignored. */
function findDuplicates<T>(items: readonly T[], getKey: (item: T) => string | null): T[] {
  const seenKeys = new Set<string>();
  return items.filter((item) => {
    const key = getKey(item);
    if (key === null) return false;
    const isDuplicate = seenKeys.has(key);
    seenKeys.add(key);
    return isDuplicate;
  });
}

/**
 * Checks that a BIG-IP has settings for exactly the address families of the pod network. flanneld
 * hangs or crashes on a lease with other families.
 */
function checkFamiliesMatchNetwork(
  { bigip, path, ipv6Keys }: LocatedTunnelBigip,
  network: NetworkConfig,
): FileFinding[] {
  // A lease with the wrong address families hangs or crashes flannel v0.20 and v0.28.9.
  const rule = 'family-mismatch';
  if (network.ipv4 === null) {
    const message =
      'IPv4 is disabled in the pod network, but a BIG-IP in VXLAN mode needs an IPv4 subnet.';
    return [
      fileError(
        rule,
        `${path}/subnet`,
        message,
        'Set EnableIPv4: true and Network in the network section.',
      ),
    ];
  }

  if (network.ipv6 === null) {
    if (ipv6Keys.length === 0) return [];
    const message = `${bigip.name} sets ${ipv6Keys.join(', ')}, but the pod network is IPv4-only. flanneld v0.20 would hang on this BIG-IP's subnet lease and stop processing all other leases.`;
    const fix = `Remove ${ipv6Keys.join(', ')}, or make the pod network dual-stack.`;
    return [fileError(rule, `${path}/${ipv6Keys[0]}`, message, fix)];
  }

  const missingKeys = ['ipv6Subnet', 'publicIPv6', 'vtepMACv6'].filter(
    (key) => !ipv6Keys.includes(key),
  );
  if (missingKeys.length === 0) return [];
  const message = `The pod network is dual-stack, but ${bigip.name} is missing ${missingKeys.join(', ')}. Its subnet lease would be IPv4-only, which crashes flanneld on any node that needs a new subnet.`;
  return [fileError(rule, path, message, `Add ${missingKeys.join(', ')}.`)];
}

function listVteps(bigips: readonly LocatedTunnelBigip[], family: 4 | 6): Vtep[] {
  return bigips.flatMap(({ bigip, path }) => {
    const settings = family === 4 ? bigip.ipv4 : bigip.ipv6;
    if (settings === null) return [];
    return [{ ...settings, name: bigip.name, path, keys: BIGIP_KEYS_BY_FAMILY[family] }];
  });
}

function getFieldPointer({ path, keys }: Vtep, field: keyof Vtep['keys']): string {
  return `${path}/${keys[field]}`;
}

function checkVteps(
  vteps: readonly Vtep[],
  range: AllocationRange | null,
  location: ConfigLocation,
): FileFinding[] {
  if (range === null) return [];
  const declaredSubnets = vteps
    .filter(({ subnet }) => !isUnallocatedSubnet(subnet))
    .map((vtep) => ({
      name: vtep.name,
      subnet: vtep.subnet,
      path: getFieldPointer(vtep, 'subnet'),
    }));
  return [
    ...checkRangeExcludesBigips(declaredSubnets, range, location),
    ...declaredSubnets.flatMap(({ subnet, path }) => checkBigipSubnet(subnet, range, path)),
    ...vteps.flatMap((vtep) => checkVtepAddress(vtep, range)),
    ...vteps.flatMap(checkMacIsUnicast),
    ...vteps.flatMap((vtep) => checkTunnelSelfIp(vtep, getFieldPointer(vtep, 'selfIP'))),
    ...checkSubnetOverlaps(declaredSubnets),
    ...checkPublicIPsAreUnique(vteps),
    ...checkMacsAreUnique(vteps),
  ];
}

function checkPublicIPsAreUnique(vteps: readonly Vtep[]): FileFinding[] {
  return findDuplicates(vteps, ({ publicIP }) => addressToString(publicIP)).map((vtep) => {
    const message = `${addressToString(vtep.publicIP)} is also the ${vtep.keys.publicIP} of another BIG-IP.`;
    return fileError('public-ip-duplicate', getFieldPointer(vtep, 'publicIP'), message);
  });
}

function checkMacsAreUnique(vteps: readonly Vtep[]): FileFinding[] {
  return findDuplicates(vteps, ({ vtepMAC }) => vtepMAC).map((vtep) => {
    const message = `${vtep.vtepMAC} is also the VTEP MAC of another BIG-IP.`;
    // VTEP MACs must be unique, because flannel's VXLAN backend maps each MAC to one public IP.
    return fileError('vtep-mac-duplicate', getFieldPointer(vtep, 'vtepMAC'), message);
  });
}

function checkVtepAddress(vtep: Vtep, range: AllocationRange): FileFinding[] {
  const path = getFieldPointer(vtep, 'publicIP');
  const address = addressToString(vtep.publicIP);
  const isUnusable = UNUSABLE_VTEP_NETWORKS.some((network) => isInSubnet(vtep.publicIP, network));
  if (isUnusable)
    // RFC 6890 and RFC 4291, sections 2.5 and 2.7, define the special-purpose addresses.
    return [
      fileError(
        'public-ip-unusable',
        path,
        `${address} is a special-purpose address, so it cannot be a VTEP address.`,
      ),
    ];

  if (!isInSubnet(vtep.publicIP, range.network)) return [];
  const message = `The VTEP address ${address} is inside the pod network ${formatSubnet(range.network)}. The tunnel's own packets would be routed into the tunnel.`;
  // A VTEP address must be in the underlay network, not in the overlay (RFC 7348, section 4).
  return [
    fileError(
      'public-ip-in-network',
      path,
      message,
      "Use the BIG-IP's underlay self IP, through which it reaches the nodes.",
    ),
  ];
}

function checkMacIsUnicast(vtep: Vtep): FileFinding[] {
  const mac = vtep.vtepMAC;
  if (mac === null || !(isZeroMac(mac) || isMulticastMac(mac))) return [];

  const defect = isZeroMac(mac) ? 'all zeros' : 'a multicast address (group bit set)';
  const message = `The VTEP MAC ${mac} is ${defect}. A tunnel needs a unicast MAC address.`;
  // A MAC with the IEEE 802 group bit set cannot identify a single interface.
  return [fileError('vtep-mac-unusable', getFieldPointer(vtep, 'vtepMAC'), message)];
}

export function checkTunnelSelfIp({ selfIP, subnet }: BigIpFamily, path: string): FileFinding[] {
  if (selfIP === null) return [];
  const address = addressToString(selfIP);
  const cidr = formatSubnet(subnet);
  const { first, last } = subnetRange(subnet);

  if (selfIP.value < first || selfIP.value > last) {
    const message = `The self IP ${address} is outside the BIG-IP's subnet ${cidr}. Nodes route only that subnet to the BIG-IP, so their replies would not reach it.`;
    // F5's guide for CIS with flannel also puts the self IP inside the BIG-IP's subnet.
    return [fileError('self-ip-outside', path, message, `Use an address in ${cidr}.`)];
  }
  if (selfIP.value === first) {
    const message = `The self IP ${address} is the first address of ${cidr}, which flannel uses for the VTEP.`;
    // flannel's VXLAN backend uses a subnet's first address as the next hop. The last address is the broadcast address
    // (RFC 919).
    return [
      fileError(
        'self-ip-reserved',
        path,
        message,
        'Choose another self IP, such as the second address of the subnet.',
      ),
    ];
  }
  if (selfIP.value === last && subnet.family === 4) {
    return [
      fileError(
        'self-ip-reserved',
        path,
        `The self IP ${address} is the broadcast address of ${cidr}.`,
      ),
    ];
  }
  return [];
}
