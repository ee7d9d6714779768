import { formatAddress } from '../../util/net/address.ts';
import { SECRET_MASK } from '../../util/redact.ts';
import { toPlainValue } from '../../util/syntax/ast.ts';
import { parseJsonText } from '../../util/syntax/json.ts';
import {
  ALL_BACKEND_KEYS,
  DEFAULT_VXLAN_PORT,
  findBackendKeys,
  SECRET_BACKEND_KEYS,
} from './backends.ts';
import { CONFIG_FIELDS } from './config-fields.ts';
import { describeBackend } from './default-backend.ts';
import { foldKey, indexByFoldedKey } from './go-decode.ts';
import { isVxlan, type NetworkConfig } from './network-config.ts';

/** A field that differs between two documents. `before` or `after` is undefined if that document omits the field. */
export interface FieldChange {
  /** The dotted path of the field, e.g. `Backend.VNI`. */
  readonly field: string;
  readonly before: unknown;
  readonly after: unknown;
  /** The default that flannel uses for the document that omits the field. */
  readonly byDefault?: unknown;
}

/** The values that flannel treats the same as a missing key. */
const UNSET_VALUES: readonly unknown[] = [undefined, null, false, 0, ''];

/**
 * Maps the dotted path of each field in a network config to its value. Known keys are normalized to flannel's
 * spelling.
 */
function flattenConfig(document: unknown): Map<string, unknown> {
  const fields = new Map<string, unknown>();
  if (typeof document !== 'object' || document === null) return fields;
  for (const [key, value] of Object.entries(document)) {
    const name = CONFIG_KEY_SPELLINGS.get(foldKey(key)) ?? key;
    if (name !== 'Backend' || typeof value !== 'object' || value === null) {
      fields.set(name, value);
      continue;
    }
    for (const [backendKey, memberValue] of Object.entries(value)) {
      fields.set(
        `Backend.${BACKEND_KEY_SPELLINGS.get(foldKey(backendKey)) ?? backendKey}`,
        memberValue,
      );
    }
  }
  return fields;
}

const CONFIG_KEY_SPELLINGS = indexByFoldedKey(CONFIG_FIELDS);
const BACKEND_KEY_SPELLINGS = indexByFoldedKey(ALL_BACKEND_KEYS);

/**
 * Parses a stored network config into a plain value for display. Invalid JSON is returned as text, or as a mask if
 * it may contain a secret.
 */
export function parseConfigDocument(text: string): unknown {
  const parsed = parseJsonText(text);
  if (parsed.ok) return toPlainValue(parsed.root);
  const foldedText = foldKey(text);
  return SECRET_BACKEND_KEYS.some((key) => foldedText.includes(foldKey(key))) ? SECRET_MASK : text;
}

/**
 * Lists the fields that differ between two flannel network configs. Fields of `after` come first, then removed
 * fields.
 */
export function diffConfigDocuments(before: unknown, after: unknown): FieldChange[] {
  return diffFieldMaps(flattenConfig(before), flattenConfig(after));
}

/** Lists the fields whose values differ between two maps. Fields of `after` come first, then removed fields. */
export function diffFieldMaps(
  before: ReadonlyMap<string, unknown>,
  after: ReadonlyMap<string, unknown>,
): FieldChange[] {
  return [...new Set([...after.keys(), ...before.keys()])]
    .map((field) => ({ field, before: before.get(field), after: after.get(field) }))
    .filter((change) => JSON.stringify(change.before) !== JSON.stringify(change.after));
}

/**
 * Sets `byDefault` in each change that adds or removes a field of the network config, to the value that flannel uses without that
 * field.
 */
export function addFlannelDefaults(
  changes: readonly FieldChange[],
  before: NetworkConfig | null,
  after: NetworkConfig,
): FieldChange[] {
  return changes.map((change) => {
    if (change.before !== undefined && change.after !== undefined) return change;
    const config = change.before === undefined ? before : after;
    const byDefault = config === null ? undefined : findFlannelDefault(change.field, config);
    return byDefault === undefined ? change : { ...change, byDefault };
  });
}

/** Returns the value that flannel uses for a field that the config omits, or undefined if it is not known. */
function findFlannelDefault(field: string, config: NetworkConfig): unknown {
  const range = field.startsWith('IPv6') ? config.ipv6 : config.ipv4;
  switch (field.replace(/^IPv6/, '')) {
    case 'SubnetLen':
      return range?.subnetLen;
    case 'SubnetMin':
      return range ? formatAddress(range.family, range.subnetMin) : undefined;
    case 'SubnetMax':
      return range ? formatAddress(range.family, range.subnetMax) : undefined;
    case 'Backend.VNI':
      return isVxlan(config) ? config.vxlan.vni : undefined;
    case 'Backend.Port':
      return isVxlan(config) ? effectiveVxlanPort(config) : undefined;
    default:
      return undefined;
  }
}

/**
 * Returns whether flannel treats two network configs the same. The case and order of keys and explicitly written
 * defaults are ignored.
 */
export function isEquivalentConfig(
  before: { readonly text: string; readonly config: NetworkConfig | null },
  after: { readonly text: string; readonly config: NetworkConfig },
): boolean {
  if (before.config === null) return false;
  if (serializeEffectiveConfig(before.config) !== serializeEffectiveConfig(after.config))
    return false;

  const backendKeys = Object.keys(findBackendKeys(after.config.backendType) ?? {});
  const names = ['EnableNFTables', ...backendKeys.map((key) => `Backend.${key}`)];
  const readRemainingValues = (text: string) => {
    const fields = flattenConfig(parseConfigDocument(text));
    return names.map((name) => {
      const value = fields.get(name);
      // The effective config has the default in place of a quoted number or boolean, although flannel rejects such a value.
      const isCompared = SERIALIZED_BACKEND_FIELDS.includes(name) && typeof value !== 'string';
      return isCompared || UNSET_VALUES.includes(value) ? null : value;
    });
  };
  return (
    JSON.stringify(readRemainingValues(before.text)) ===
    JSON.stringify(readRemainingValues(after.text))
  );
}

/** The backend fields that `serializeEffectiveConfig` already compares, with flannel's defaults applied. */
const SERIALIZED_BACKEND_FIELDS = [
  'Backend.VNI',
  'Backend.Port',
  'Backend.GBP',
  'Backend.DirectRouting',
];

function serializeEffectiveConfig(config: NetworkConfig): string {
  const comparable = {
    ...config,
    // A missing `Backend` is no drift from a stated udp.
    usesDefaultBackend: undefined,
    backendType: config.backendType.toLowerCase(),
    vxlan: isVxlan(config) ? { ...config.vxlan, port: effectiveVxlanPort(config) } : config.vxlan,
  };
  return JSON.stringify(comparable, (_, value: unknown) =>
    typeof value === 'bigint' ? String(value) : value,
  );
}

interface TunnelChange {
  readonly name: 'flannel backend' | 'address family' | 'VNI' | 'VXLAN port';
  readonly before: string | number;
  readonly after: string | number;
}

/** Compares the effective values of the settings that must be identical on all nodes. */
export function listTunnelChanges(current: NetworkConfig, desired: NetworkConfig): TunnelChange[] {
  const formatFamilies = (config: NetworkConfig) =>
    [config.ipv4 && 'IPv4', config.ipv6 && 'IPv6'].filter(Boolean).join(' and ');

  const keepsBackend = current.backendType.toLowerCase() === desired.backendType.toLowerCase();
  const backendChanges: TunnelChange[] = keepsBackend
    ? []
    : [
        {
          name: 'flannel backend',
          before: describeBackend(current),
          after: describeBackend(desired),
        },
      ];

  const settings: TunnelChange[] = [
    ...backendChanges,
    { name: 'address family', before: formatFamilies(current), after: formatFamilies(desired) },
    { name: 'VNI', before: current.vxlan.vni, after: desired.vxlan.vni },
    { name: 'VXLAN port', before: effectiveVxlanPort(current), after: effectiveVxlanPort(desired) },
  ];
  return settings.filter(({ before, after }) => before !== after);
}

/** Returns the UDP port that flannel's VXLAN tunnel uses: the configured port, or else the kernel's default. */
export function effectiveVxlanPort(config: NetworkConfig): number {
  return config.vxlan.port === 0 ? DEFAULT_VXLAN_PORT : config.vxlan.port;
}

/** Matches a secret key inside a text, such as JSON that was quoted once or more. */
const SECRET_KEY_IN_TEXT = new RegExp(`(${SECRET_BACKEND_KEYS.join('|')})[\\\\"'\\s]*:`, 'iu');

/**
 * Returns a copy of a network config in which the values of secret keys, such as `PSK`, are masked. A text that contains such a key is
 * masked as a whole.
 */
export function maskConfigSecrets(value: unknown): unknown {
  if (typeof value === 'string') return SECRET_KEY_IN_TEXT.test(value) ? SECRET_MASK : value;
  if (Array.isArray(value)) return value.map(maskConfigSecrets);
  if (typeof value !== 'object' || value === null) return value;
  const masked = Object.entries(value).map(([key, memberValue]) => [
    key,
    isSecretConfigKey(key) ? SECRET_MASK : maskConfigSecrets(memberValue),
  ]);
  return Object.fromEntries(masked);
}

/** Returns whether a dotted key of the network config, such as `Backend.PSK`, holds a secret. Ignores case. */
export function isSecretConfigKey(key: string): boolean {
  const lastSegment = foldKey(key.slice(key.lastIndexOf('.') + 1));
  return SECRET_BACKEND_KEYS.some((name) => foldKey(name) === lastSegment);
}

/**
 * Masks the value of a network config field if it is a secret, and any secrets nested in it. Undefined is returned
 * unchanged.
 */
export function maskConfigField(field: string, value: unknown): unknown {
  return isSecretConfigKey(field) && value !== undefined ? SECRET_MASK : maskConfigSecrets(value);
}
