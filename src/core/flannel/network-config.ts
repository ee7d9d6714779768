/**
 * Evaluates a network config with exactly the defaults and checks that flannel applies.
 *
 * Two reference versions cover all releases: v0.12.0 represents those that read etcd's v2 store (up to v0.17), and
 * v0.20.0 those that read the v3 store (v0.18 and later). The logic follows `subnet/config.go` in both versions.
 * Their actual results are recorded in test/data/flannel-config-cases.json.
 */

import {
  type Family,
  formatAddress,
  formatSubnet,
  type Subnet,
  subnetSize,
} from '../../util/net/address.ts';
import {
  type AddressSet,
  getLastSubnetBase,
  spanSubnets,
  toAddressSet,
} from '../../util/net/cidr.ts';
import {
  formatPointerSegment,
  type ObjectEntry,
  type SourceNode,
  type Span,
} from '../../util/syntax/ast.ts';
import {
  type DecodedConfig,
  decodeBackendType,
  decodeConfig,
  decodeVxlanSettings,
  V0_12_FIELDS,
  V0_20_FIELDS,
  type VxlanSettings,
} from './config-fields.ts';
import { type FieldEntry, getEffectiveValue } from './go-decode.ts';

/** The flannel versions whose config validation flannel-bigip reproduces. */
export type FlannelVersion = 'v0.12.0' | 'v0.20.0';

/** The range from which flannel allocates node subnets in one address family. */
export interface AllocationRange {
  readonly family: Family;
  /** The value of `Network` or `IPv6Network`, with host bits cleared. */
  readonly network: Subnet;
  /** The prefix length of each node's subnet. */
  readonly subnetLen: number;
  /** The base address of the first subnet that flannel may allocate. */
  readonly subnetMin: bigint;
  /** The base address of the last subnet that flannel may allocate. */
  readonly subnetMax: bigint;
}

/** The effective network config that flanneld uses, with all defaults applied. */
export interface NetworkConfig {
  readonly ipv4: AllocationRange | null;
  readonly ipv6: AllocationRange | null;
  /** `Backend.Type` in its original case. It is empty if `Backend` has no type. Messages use `describeBackend` instead. */
  readonly backendType: string;
  /** Present if `Backend` is missing. `backendType` is then `udp`, although flannel v0.29.0 and later use vxlan. */
  readonly usesDefaultBackend?: true;
  readonly vxlan: VxlanSettings;
}

/** A value in a network config that flannel rejects or crashes on. */
interface Rejection {
  readonly message: string;
  readonly path: string;
  readonly span: Span;
}

/**
 * The outcome of loading a network config in flannel: the effective config, or the reasons why flanneld fails to
 * start.
 */
export interface ConfigEvaluation {
  readonly config: NetworkConfig | null;
  readonly rejections: readonly Rejection[];
  /**
   * True if IPv4 is enabled but `Network` is not set. flannel v0.12 then uses 0.0.0.0/0, and later releases fail to
   * start.
   */
  readonly networkMissing: boolean;
}

/** Validates a network config and applies its defaults, as the given flannel version does. */
export function evaluateNetworkConfig(
  root: SourceNode,
  version: FlannelVersion,
  decoded: DecodedConfig | null = decodeConfig(root),
): ConfigEvaluation {
  if (decoded === null) {
    const message = `The network config must be a JSON object, not ${root.raw.slice(0, 20)}.`;
    return {
      config: null,
      rejections: [{ message, path: '', span: root.span }],
      networkMissing: false,
    };
  }
  return new ConfigEvaluator(decoded, root, version).evaluate();
}

/** The config key names and prefix length limits of each address family. */
const FAMILY_RULES = {
  4: {
    network: 'Network',
    len: 'SubnetLen',
    min: 'SubnetMin',
    max: 'SubnetMax',
    maxLen: 30,
    smallestNetwork: 28,
    defaultLen: 24,
  },
  6: {
    network: 'IPv6Network',
    len: 'IPv6SubnetLen',
    min: 'IPv6SubnetMin',
    max: 'IPv6SubnetMax',
    maxLen: 126,
    smallestNetwork: 124,
    defaultLen: 64,
  },
} as const;

/** Returns the names of the config keys that bound flannel's allocation range, e.g. `SubnetMin` and `SubnetMax`. */
export function getRangeBoundKeys(family: Family) {
  const { min, max } = FAMILY_RULES[family];
  return [min, max] as const;
}

class ConfigEvaluator {
  readonly decoded: DecodedConfig;
  readonly root: SourceNode;
  readonly version: FlannelVersion;
  readonly #rejections: Rejection[] = [];

  constructor(decoded: DecodedConfig, root: SourceNode, version: FlannelVersion) {
    this.decoded = decoded;
    this.root = root;
    this.version = version;
  }

  evaluate(): ConfigEvaluation {
    const isV012 = this.version === 'v0.12.0';
    const supportedFields = isV012 ? V0_12_FIELDS : V0_20_FIELDS;
    for (const name of supportedFields) this.rejectDecodeErrors(this.decoded[name]);
    const backendType = this.readBackendType();

    const { EnableIPv4, EnableIPv6, Network } = this.decoded;
    const isIpv4Enabled = isV012 || (getEffectiveValue(EnableIPv4) ?? true);
    const isIpv6Enabled = !isV012 && (getEffectiveValue(EnableIPv6) ?? false);
    const networkMissing =
      isIpv4Enabled &&
      Network.every((field) => field.decodeError === undefined) &&
      isUnsetNetwork(getEffectiveValue(Network));
    const ipv4 = isIpv4Enabled ? this.resolveRange(4) : null;
    const ipv6 = isIpv6Enabled ? this.resolveRange(6) : null;

    const rejections = this.#rejections;
    if (rejections.length > 0 || (networkMissing && !isV012)) {
      return { config: null, rejections, networkMissing };
    }
    const config: NetworkConfig = {
      ipv4,
      ipv6,
      backendType,
      ...(this.decoded.Backend.length === 0 && { usesDefaultBackend: true }),
      vxlan: decodeVxlanSettings(this.decoded),
    };
    return { config, rejections, networkMissing };
  }

  private reject(message: string, entry?: ObjectEntry): void {
    this.#rejections.push({
      message,
      path: entry ? formatPointerSegment(entry.key) : '',
      span: entry?.value.span ?? this.root.span,
    });
  }

  private rejectDecodeErrors(entries: readonly FieldEntry[]): void {
    for (const { entry, decodeError, crashesFlannel } of entries) {
      if (decodeError === undefined) continue;
      this.reject(
        `${entry.key} ${decodeError}.${crashesFlannel ? ' flannel crashes on this value.' : ''}`,
        entry,
      );
    }
  }

  private readBackendType(): string {
    const entry = this.decoded.Backend.at(-1)?.entry;
    if (entry === undefined) return 'udp';
    const { kind, raw } = entry.value;
    if (kind !== 'object' && kind !== 'null') {
      this.reject(`Backend must be an object with a Type key, not ${raw.slice(0, 40)}.`, entry);
    }

    const fields = decodeBackendType(entry.value);
    for (const type of fields.Type) {
      if (type.decodeError === undefined) continue;
      this.#rejections.push({
        message: `Backend.${type.entry.key} ${type.decodeError}.`,
        path: `${formatPointerSegment(entry.key)}${formatPointerSegment(type.entry.key)}`,
        span: type.entry.value.span,
      });
    }
    return getEffectiveValue(fields.Type) ?? '';
  }

  /**
   * Computes the allocation range of one address family. Returns null if its network or subnet length is missing or
   * invalid.
   */
  private resolveRange(family: Family): AllocationRange | null {
    const rules = FAMILY_RULES[family];
    const fields = this.decoded;
    const networkEntry = fields[rules.network].at(-1)?.entry;
    if (fields[rules.network].some((field) => field.decodeError !== undefined)) return null;
    const network = getEffectiveValue(fields[rules.network]);
    if (isUnsetNetwork(network) && family === 6) {
      this.reject('IPv6Network is required when EnableIPv6 is true.', networkEntry);
    }
    if (isUnsetNetwork(network) && (family === 6 || this.version !== 'v0.12.0')) return null;

    const effectiveNetwork = network ?? { family, base: 0n, length: 0 };
    const subnetLen = this.resolveSubnetLen(family, effectiveNetwork, networkEntry);
    if (subnetLen === null) return null;

    const defaults = getDefaultAllocationRange(effectiveNetwork, subnetLen);
    return {
      ...defaults,
      subnetMin: this.readRangeBound('min', defaults) ?? defaults.subnetMin,
      subnetMax: this.readRangeBound('max', defaults) ?? defaults.subnetMax,
    };
  }

  private resolveSubnetLen(
    family: Family,
    network: Subnet,
    networkEntry?: ObjectEntry,
  ): number | null {
    const rules = FAMILY_RULES[family];
    const configuredLength = getEffectiveValue<'uint'>(this.decoded[rules.len]) ?? 0n;
    const entry = this.decoded[rules.len].at(-1)?.entry;
    if (configuredLength === 0n) {
      if (network.length > rules.smallestNetwork) {
        const text = `${rules.network} ${formatSubnet(network)} is too small`;
        this.reject(
          `${text}. The smallest allowed network is a /${rules.smallestNetwork}.`,
          networkEntry,
        );
        return null;
      }
      return network.length <= rules.defaultLen - 2 ? rules.defaultLen : network.length + 2;
    }

    if (configuredLength > BigInt(rules.maxLen)) {
      this.reject(`${rules.len} must be at most ${rules.maxLen}, not ${configuredLength}.`, entry);
      return null;
    }
    if (configuredLength < BigInt(network.length + 2)) {
      const requirement = `${rules.network} ${formatSubnet(network)} must hold at least four subnets`;
      this.reject(`${rules.len} ${configuredLength} is too short. ${requirement}.`, entry);
      return null;
    }
    return Number(configuredLength);
  }

  /**
   * Validates `SubnetMin` or `SubnetMax` and returns its address. Returns null if the key is missing or the address
   * is all zeros.
   */
  private readRangeBound(
    bound: 'min' | 'max',
    { family, network, subnetLen }: AllocationRange,
  ): bigint | null {
    const name = FAMILY_RULES[family][bound];
    const field = this.decoded[name];
    const value = getEffectiveValue<'ipv4' | 'ipv6'>(field) ?? 0n;
    if (value === 0n) return null;

    const entry = field.at(-1)?.entry;
    const text = `${name} ${formatAddress(family, value)}`;
    const nodeSubnet = toAddressSet({ family, base: value, length: subnetLen });
    const boundary = nodeSubnet.getFirst().getValue();
    if (!toAddressSet(network).contains(nodeSubnet)) {
      const networkKey = FAMILY_RULES[family].network;
      this.reject(`${text} is outside ${networkKey} ${formatSubnet(network)}.`, entry);
    } else if (value !== boundary) {
      const lowerBoundary = formatAddress(family, boundary);
      this.reject(
        `${text} is not on a subnet boundary. The nearest lower boundary is ${lowerBoundary}.`,
        entry,
      );
    }
    return value;
  }
}

function isUnsetNetwork(network: Subnet | undefined): boolean {
  return network === undefined || (network.base === 0n && network.length === 0);
}

/** Lists the allocation range of each address family that a config enables. */
export function listRanges(config: NetworkConfig | null | undefined): AllocationRange[] {
  return [config?.ipv4, config?.ipv6].flatMap((range) => range ?? []);
}

export function listNetworks(config: NetworkConfig | undefined): Subnet[] {
  return listRanges(config).map(({ network }) => network);
}

/** Returns whether a network config selects the vxlan backend. Ignores case. */
export function isVxlan(config: NetworkConfig): boolean {
  return config.backendType.toLowerCase() === 'vxlan';
}

/** Returns the range that flannel uses without `SubnetMin` and `SubnetMax`: all subnets of the network except the first. */
export function getDefaultAllocationRange(network: Subnet, subnetLen: number): AllocationRange {
  const { family } = network;
  const base = toAddressSet(network).getFirst().getValue();
  const firstSubnet = toAddressSet({ family, base, length: subnetLen });
  const subnetMin = firstSubnet.getLast().nextIPNumber().getValue();
  const subnetMax = getLastSubnetBase(network, subnetLen);
  return { family, network, subnetLen, subnetMin, subnetMax };
}

/** Returns the addresses that flannel can allocate to nodes, or null if `SubnetMax` is below `SubnetMin`. */
export function getAllocatableAddresses(range: AllocationRange): AddressSet | null {
  const { family, subnetLen: length, subnetMin, subnetMax } = range;
  if (subnetMax < subnetMin) return null;
  return spanSubnets({ family, base: subnetMin, length }, { family, base: subnetMax, length });
}

/** Counts the subnets in flannel's allocation range. Returns 0 if `SubnetMax` is below `SubnetMin`. */
export function countAllocatableSubnets(range: AllocationRange): bigint {
  const addressCount = getAllocatableAddresses(range)?.getSize() ?? 0n;
  return addressCount / subnetSize(range.family, range.subnetLen);
}

/** Returns the first and last IP address of flannel's allocation range as plain numbers, for loops over leases. */
export function rangeAddresses(range: AllocationRange): { first: bigint; last: bigint } {
  return {
    first: range.subnetMin,
    last: range.subnetMax + subnetSize(range.family, range.subnetLen) - 1n,
  };
}
