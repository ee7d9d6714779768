import { parseJsonObject } from '../../util/json-object.ts';
import {
  type Address,
  addressToString,
  type Family,
  findByFamily,
  parseIpv4,
  type Subnet,
} from '../../util/net/address.ts';
import { parseMac } from '../../util/net/mac.ts';
import { type SourceNode, toPlainValue } from '../../util/syntax/ast.ts';
import { findExceededParseLimit, parseJsonText } from '../../util/syntax/json.ts';
import { decodeStruct, getEffectiveValue } from './go-decode.ts';

/**
 * The pod subnets that are allocated to a node or reserved, whether they are stored in etcd or on a Node. Also used
 * for CNI plugins other than flannel.
 */
export interface Lease {
  /** The name of the lease key in etcd, e.g. `10.244.23.0-24`, or the name of the Node. */
  readonly name: string;
  /** The object that stores the lease, as a `Change` identifies it: the full etcd key, or the name of the Node. */
  readonly object: string;
  /**
   * The subnets with host bits cleared, IPv4 first. flannel allocates one per address family. Empty if the key is
   * invalid.
   */
  readonly subnets: readonly Subnet[];
  /** True if the subnet in the key has host bits set, which makes the kernel reject flannel's route. */
  readonly hasHostBits?: true;
  /** The decoded value of the lease, or a lower-case phrase that explains why it cannot be decoded. */
  readonly value: LeaseValue | string;
  /**
   * `node` if a running node renews the lease. A `reservation` never expires, and may belong to a node or a BIG-IP,
   * or be unused.
   */
  readonly holder: 'node' | 'reservation';
  /** False if no pods can run in the lease's subnets because the Node has no kubelet, as with the placeholder Node of a BIG-IP. */
  readonly hasPods?: false;
  /** True if Kubernetes reports that the Node is not Ready. */
  readonly isUnready?: true;
  /** The NotReady Nodes that have the addresses or a pod subnet of this Ready Node. See `core/leases/leftover-nodes.ts`. */
  readonly leftoverNodes?: readonly Lease[];
  /** The IPv4 and IPv6 addresses of the node or BIG-IP that holds the lease, with the preferred next hop first. */
  readonly addresses: readonly Address[];
  /** The addresses of the node's other interfaces, with prefix lengths. They are next hops only if the site file names them. */
  readonly secondaryAddresses?: readonly string[];
  /** The name of the CNI plugin that has annotated the Node, such as `calico`. */
  readonly network?: string | undefined;
}

/** Returns the IPv4 subnet of a lease, which is the one that VXLAN tunnels use, or null if there is none. */
export function ipv4Subnet(lease: Pick<Lease, 'subnets'> | undefined): Subnet | null {
  return findByFamily(4, lease?.subnets ?? []);
}

/** Returns whether a lease's value could be decoded. If not, the value is the reason. */
export function isReadableLeaseValue(value: Lease['value']): value is LeaseValue {
  return typeof value !== 'string';
}

/** A lease whose value could be decoded. */
export type ReadableLease = Lease & { readonly value: LeaseValue };

/** Returns whether flannel-bigip could parse both the subnet in a lease's key and the lease's JSON value. */
export function isReadableLease<L extends Lease>(lease: L): lease is L & ReadableLease {
  return lease.subnets.length > 0 && isReadableLeaseValue(lease.value);
}

/** Returns the node addresses in a lease's `PublicIP` and `PublicIPv6` fields, or none if its value is invalid. */
export function leasePublicIPs({ value }: Pick<Lease, 'value'>): readonly Address[] {
  return isReadableLeaseValue(value) ? value.publicIPs : [];
}

/** Lists the VTEP MACs of a lease, in both address families. A lease whose key or value is unreadable has none. */
export function listLeaseMacs(lease: Lease): string[] {
  return isReadableLease(lease) ? listMacs(lease.value) : [];
}

function listMacs({ vtepMAC, vtepMACv6 }: LeaseValue): string[] {
  return [vtepMAC, vtepMACv6].filter((mac) => mac !== null);
}

/** Lists the public IPs and VTEP MACs in a lease's value, in both address families, or none if the value is invalid. */
export function listLeaseAddresses({ value }: Pick<Lease, 'value'>): string[] {
  if (!isReadableLeaseValue(value)) return [];
  return [...value.publicIPs.map(addressToString), ...listMacs(value)];
}

/** Returns whether a lease belongs to a running node, as opposed to being a reservation. */
export function isNodeLease({ holder }: Lease): boolean {
  return holder === 'node';
}

/** The value of a lease as flannel decodes it. Missing or invalid fields are null. */
export interface LeaseValue {
  /** Holds at most one address per address family. */
  readonly publicIPs: readonly Address[];
  readonly backendType: string | null;
  /** The MAC address of the IPv4 VXLAN device, in lower case with colons. */
  readonly vtepMAC: string | null;
  readonly vtepMACv6: string | null;
  readonly vni: number | null;
}

const LEASE_FIELDS = {
  PublicIP: 'ipv4',
  PublicIPv6: 'ipv6',
  BackendType: 'string',
  BackendData: 'any',
  BackendV6Data: 'any',
} as const;

const VXLAN_DATA_FIELDS = { VNI: 'int', VtepMAC: 'string' } as const;

/** Parses the JSON value of a flannel lease. Returns a string with the reason if it is invalid or exceeds an input limit. */
export function parseLeaseValue(text: string): LeaseValue | string {
  return parseCanonicalLease(text) ?? parseNonCanonicalLease(text);
}

/**
 * Matches a lease value exactly as any flanneld release writes it. This is a fast path, because fully parsing
 * thousands of leases is slow. The groups capture the public IP, backend type, VNI and VTEP MAC.
 */
const CANONICAL_LEASE =
  /^\{"PublicIP":"([\d.]+)",(?:"PublicIPv6":null,)?"BackendType":"([\w-]+)","BackendData":\{(?:"VNI":(0|[1-9]\d{0,7}),)?"VtepMAC":"([\da-f:]+)"\}(?:,"BackendV6Data":null)?\}$/;

/** Parses a lease value that has exactly the format that flanneld writes. Returns null for any other text. */
function parseCanonicalLease(text: string): LeaseValue | null {
  const match = CANONICAL_LEASE.exec(text);
  if (match === null) return null;

  const [, address = '', backendType = null, vni, mac = ''] = match;
  const publicIP = parseIpv4(address);
  if (publicIP === null) return null;
  return {
    publicIPs: [{ family: 4, value: publicIP }],
    backendType,
    vtepMAC: parseMac(mac),
    vtepMACv6: null,
    vni: vni === undefined ? null : Number(vni),
  };
}

function parseNonCanonicalLease(text: string): LeaseValue | string {
  const parsed = parseJsonText(text);
  if (!parsed.ok) {
    if (text === '') return 'the value is empty';
    return `the value ${findExceededParseLimit(text) ?? 'is not valid JSON'}`;
  }
  const node = parsed.root;
  if (node.kind !== 'object') return 'the value is not a JSON object';

  const fields = decodeStruct(node.entries, LEASE_FIELDS);
  const invalidField = Object.values(fields)
    .flat()
    .find((field) => field.decodeError !== undefined);
  if (invalidField) return `${invalidField.entry.key} ${invalidField.decodeError}`;

  const ipv4Data = decodeVxlanData(getEffectiveValue(fields.BackendData));
  const ipv6Data = decodeVxlanData(getEffectiveValue(fields.BackendV6Data));
  return {
    publicIPs: [
      ...toAddressList(4, getEffectiveValue(fields.PublicIP)),
      ...toAddressList(6, getEffectiveValue(fields.PublicIPv6)),
    ],
    backendType: getEffectiveValue(fields.BackendType) ?? null,
    vtepMAC: ipv4Data.vtepMAC,
    vtepMACv6: ipv6Data.vtepMAC,
    vni: ipv4Data.vni,
  };
}

function toAddressList(family: Family, value: bigint | undefined): Address[] {
  return value === undefined ? [] : [{ family, value }];
}

/** Parses the VTEP MAC and VNI in a Node's `backend-data` annotation. Missing or invalid fields are null. */
export function parseBackendData(text: string): Pick<LeaseValue, 'vtepMAC' | 'vni'> {
  const exceedsLimit = findExceededParseLimit(text) !== null;
  const parsed = parseJsonText(exceedsLimit ? omitNestedFields(text) : text);
  return decodeVxlanData(parsed.ok ? parsed.root : undefined);
}

/** Kubernetes limits the annotations of one object to 256 KiB in total. */
const MAX_ANNOTATION_LENGTH = 256 * 1024;

/**
 * Keeps only the scalar fields of an annotation's JSON object, so that the MAC can be read even if another field exceeds the
 * parser's limits. Returns `{}` for invalid JSON, and for a text that is too long to be an annotation.
 */
function omitNestedFields(text: string): string {
  const fields = text.length > MAX_ANNOTATION_LENGTH ? null : parseJsonObject(text);
  const scalarFields = Object.entries(fields ?? {}).filter(
    ([, value]) => typeof value !== 'object',
  );
  return JSON.stringify(Object.fromEntries(scalarFields));
}

/** Parses the value of a lease into plain data for display. Invalid JSON is returned as text. */
export function parseLeaseDocument(text: string): unknown {
  const parsed = parseJsonText(text);
  return parsed.ok ? toPlainValue(parsed.root) : text;
}

function decodeVxlanData(node: SourceNode | undefined): Pick<LeaseValue, 'vtepMAC' | 'vni'> {
  if (node?.kind !== 'object') return { vtepMAC: null, vni: null };
  const fields = decodeStruct(node.entries, VXLAN_DATA_FIELDS);
  const vni = getEffectiveValue(fields.VNI);
  return {
    vtepMAC: parseMac(getEffectiveValue(fields.VtepMAC) ?? ''),
    vni: vni === undefined ? null : Number(vni),
  };
}

/** Returns the IPv4 VTEP MAC of a lease, or null if the lease has none or is unreadable. */
export function getLeaseVtepMac({ value }: Lease): string | null {
  return isReadableLeaseValue(value) ? value.vtepMAC : null;
}
