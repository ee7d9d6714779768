import type { BigipDocument } from '../../generated/documents.ts';
import { isObject } from '../../util/json-object.ts';
import {
  type Address,
  clearHostBits,
  containsAddress,
  formatSubnet,
  hasHostBits,
  parseAddress,
  type Subnet,
} from '../../util/net/address.ts';
import { parseMac } from '../../util/net/mac.ts';
import { formatPointerSegment, type SourceNode, toPlainValue } from '../../util/syntax/ast.ts';
import { parseLenientSubnet } from '../flannel/lenient-cidr.ts';
import type { NetworkConfig } from '../flannel/network-config.ts';
import { advise, citeCommand } from '../model/advice.ts';
import { type FileFinding, fileError } from '../model/finding.ts';
import { defaultTunnelSelfIP, UNALLOCATED_SUBNET } from './allocated-subnet.ts';
import { readManagementSection } from './read-management.ts';
import {
  type BigIpFamily,
  type LocatedRoutedBigip,
  type LocatedTunnelBigip,
  MAC_FROM_DEVICE,
  RESERVED_PROVIDER_NAMES,
  type RoutedBigIp,
} from './site.ts';

/** The names of a BIG-IP's tunnel settings in the site file, for IPv4 and for IPv6. */
export const BIGIP_KEYS_BY_FAMILY = {
  4: { subnet: 'subnet', publicIP: 'publicIP', vtepMAC: 'vtepMAC', selfIP: 'selfIP' },
  6: { subnet: 'ipv6Subnet', publicIP: 'publicIPv6', vtepMAC: 'vtepMACv6', selfIP: 'selfIPv6' },
} as const;

const IPV6_KEYS = Object.values(BIGIP_KEYS_BY_FAMILY[6]);

/** The keys of a BIG-IP entry that are not allowed in mode `static-routes`. */
export const VXLAN_ONLY_KEYS = [
  'subnet',
  'vtepMAC',
  'selfIP',
  'cis',
  'podRoutes',
  ...IPV6_KEYS.filter((key) => key !== 'publicIPv6'),
] as const;

/** One item of the site file's `bigips` list, before validation. */
type RawEntry = Partial<Record<keyof BigipDocument, unknown>>;

/** A string value of a BIG-IP entry, with its key and JSON pointer for error messages. */
interface TextField {
  readonly text: string;
  readonly path: string;
  readonly key: string;
}

/** Parses the entries of a site file's `bigips` list, and collects findings about invalid values. */
export class BigipEntryReader {
  readonly network: NetworkConfig | null;
  readonly isInKubernetes: boolean;
  readonly findings: FileFinding[] = [];

  /**
   * @param network the site's network config, which provides the expected subnet length
   * @param isInKubernetes true if leases are stored in Kubernetes, which allocates omitted subnets
   */
  constructor(network: NetworkConfig | null = null, isInKubernetes = false) {
    this.network = network;
    this.isInKubernetes = isInKubernetes;
  }

  /**
   * Parses one item of the site file's `bigips` list.
   *
   * @param path the JSON pointer of the entry
   * @returns null if a required value is missing or invalid
   */
  read(node: SourceNode, path: string): LocatedTunnelBigip | LocatedRoutedBigip | null {
    const entry = toPlainValue(node) as RawEntry | null;
    if (!isObject(entry) || typeof entry.name !== 'string') return null;
    const name = RESERVED_PROVIDER_NAMES.includes(entry.name) ? `bigip/${entry.name}` : entry.name;
    const { findings, ...access } = readManagementSection(entry.management, `${path}/management`);
    this.findings.push(...findings);

    const { mode } = entry;
    if (mode === 'static-routes')
      return this.readStaticRoutesEntry({ ...entry, mode }, name, path, access);

    const vtepMAC = this.resolveVtepMac(entry, name, path);
    const ipv4 = this.readTunnelSettings({ ...entry, vtepMAC }, path, 4);
    const ipv6 = this.readTunnelSettings(entry, path, 6);
    if (ipv4 === null) return null;

    const bigip = {
      mode: 'vxlan',
      name,
      ipv4,
      ipv6,
      cis: entry.cis !== false,
      podRoutes: entry.podRoutes === true,
      entry: entry as BigipDocument,
      ...access,
    } as const;
    return { bigip, path, ipv6Keys: IPV6_KEYS.filter((key) => entry[key] !== undefined) };
  }

  /** `vtepMAC` may be omitted if `management.url` is set, because the MAC can then be read from the device. */
  private resolveVtepMac({ vtepMAC, management }: RawEntry, name: string, path: string): unknown {
    const { url } = (management ?? {}) as { url?: unknown };
    if (vtepMAC !== undefined || url !== undefined) return vtepMAC ?? MAC_FROM_DEVICE;

    const message = `Missing required key "vtepMAC" in ${name}.`;
    const fix = 'Add vtepMAC, or add management.url so that the MAC can be read from the BIG-IP.';
    const finding = fileError('missing-key', path, message, fix);
    this.findings.push({ ...finding, missingKey: 'management/url' });
    return undefined;
  }

  private readStaticRoutesEntry(
    entry: RawEntry & { readonly mode: 'static-routes' },
    name: string,
    path: string,
    access: Pick<RoutedBigIp, 'management' | 'names'>,
  ): LocatedRoutedBigip | null {
    for (const key of VXLAN_ONLY_KEYS) {
      if (entry[key] === undefined) continue;
      const message = `${key} applies only to mode vxlan, but ${name} uses mode static-routes.`;
      const fix = advise`Remove ${key}. To delete the old tunnel from the BIG-IP, run ${citeCommand('apply', '--prune')}.`;
      this.findings.push(fileError('key-of-other-mode', `${path}/${key}`, message, fix));
    }

    const primaryFamily = this.network?.ipv4 === null ? 6 : 4;
    const publicIP = this.readAddress(getTextField(entry, path, 'publicIP'), primaryFamily);
    const publicIPv6 = this.readAddress(getTextField(entry, path, 'publicIPv6'), 6);
    const gateways = this.readGateways(entry, path);
    if (publicIP === null) return null;

    const publicIPs = [publicIP, ...(publicIPv6 ? [publicIPv6] : [])] as const;
    const { mode } = entry;
    const bigip = { mode, name, publicIPs, gateways, entry: entry as BigipDocument, ...access };
    return { bigip, path };
  }

  private readGateways(entry: RawEntry, entryPath: string): Map<string, Address> {
    const gateways = new Map<string, Address>();
    for (const [key, value] of Object.entries((entry.gateways ?? {}) as Record<string, unknown>)) {
      const path = `${entryPath}/gateways${formatPointerSegment(key)}`;
      const family = key.includes(':') ? 6 : 4;
      const subnet = this.readSubnet({ text: key, path, key: 'The gateways key' }, family);
      const address = this.readAddress({ text: String(value), path, key: 'The gateway' }, family);
      if (subnet !== null && address !== null) gateways.set(formatSubnet(subnet), address);
    }
    return gateways;
  }

  private readTunnelSettings(entry: RawEntry, path: string, family: 4 | 6): BigIpFamily | null {
    const keys = BIGIP_KEYS_BY_FAMILY[family];
    const isAllocatedByKubernetes = this.isInKubernetes && entry.subnet === undefined;
    const subnet = isAllocatedByKubernetes
      ? UNALLOCATED_SUBNET
      : this.readSubnet(getTextField(entry, path, keys.subnet), family, { mayBeSelfIp: true });
    const publicIP = this.readAddress(getTextField(entry, path, keys.publicIP), family);
    const vtepMAC = this.readMac(getTextField(entry, path, keys.vtepMAC), family);
    const selfIP = this.readAddress(getTextField(entry, path, keys.selfIP), family);
    if (subnet === null || publicIP === null || vtepMAC === null) return null;

    return {
      subnet,
      publicIP,
      vtepMAC: vtepMAC === MAC_FROM_DEVICE ? null : vtepMAC,
      selfIP: isAllocatedByKubernetes ? defaultTunnelSelfIP(subnet) : selfIP,
    };
  }

  private readSubnet(
    field: TextField | null,
    family: 4 | 6,
    { mayBeSelfIp = false } = {},
  ): Subnet | null {
    if (field === null) return null;
    const subnet = parseLenientSubnet(field.text);
    if (subnet === null || subnet.family !== family) {
      const example = family === 4 ? '10.244.100.0/24' : 'fd00:10:244:64::/64';
      const message = `${field.key} ${JSON.stringify(field.text)} is not an IPv${family} subnet.`;
      return this.rejectValue(field.path, message, `Use CIDR notation, such as ${example}.`);
    }
    if (!hasHostBits(subnet)) return subnet;

    // The prefix length is more often wrong than the address, so suggest the node subnets' length if that leaves no host bits.
    const range = family === 4 ? this.network?.ipv4 : this.network?.ipv6;
    const resized = { ...subnet, length: range?.subnetLen ?? subnet.length };
    // A tunnel's self IP, such as 10.244.100.10/16, has a mask that covers the whole network.
    const isSelfIp =
      mayBeSelfIp &&
      range &&
      subnet.length <= range.network.length &&
      containsAddress(range.network, subnet.base);
    const isLengthWrong = isSelfIp || !hasHostBits(resized);
    const corrected = formatSubnet(clearHostBits(isLengthWrong ? resized : subnet));
    const message = `${field.key} ${field.text} has host bits set. The kernel would reject flannel's route to this subnet.`;
    // flannel clears host bits in `Network`, but no version clears them in a lease. This is therefore an error, not a warning.
    const finding = fileError('host-bits', field.path, message, `Change it to ${corrected}.`);
    this.findings.push({ ...finding, correction: { value: corrected } });
    // Discard the subnet, so that other rules do not report consequences of the same mistake.
    return null;
  }

  private readAddress(field: TextField | null, family: 4 | 6): Address | null {
    if (field === null) return null;
    const address = parseAddress(field.text);
    if (address?.family === family) return address;

    const message = `${field.key} ${JSON.stringify(field.text)} is not an IPv${family} address.`;
    const fix = 'Use a plain IP address without a prefix length.';
    return this.rejectValue(field.path, message, fix);
  }

  private readMac(field: TextField | null, family: 4 | 6): string | null {
    if (field === null) return null;
    if (field.text === MAC_FROM_DEVICE && family === 4) return MAC_FROM_DEVICE;
    const mac = parseMac(field.text);
    if (mac !== null) return mac;

    const message = `${field.key} ${JSON.stringify(field.text)} is not a MAC address.`;
    return this.rejectValue(
      field.path,
      message,
      'Use six hexadecimal octets, such as 00:0c:29:2e:db:2e.',
    );
  }

  private rejectValue(path: string, message: string, fix: string): null {
    // Addresses are validated by the same rules as in Go's `net` package, which flannel uses.
    this.findings.push(fileError('wrong-value', path, message, fix));
    return null;
  }
}

function getTextField(entry: RawEntry, path: string, key: keyof BigipDocument): TextField | null {
  const text = entry[key];
  return typeof text === 'string' ? { text, path: `${path}/${key}`, key } : null;
}
