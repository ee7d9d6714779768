/** Declares the keys that flannel reads from its network config, with their Go types. */

import type { SourceNode } from '../../util/syntax/ast.ts';
import { DEFAULT_VNI } from './backends.ts';
import { type DecodedStruct, decodeStruct, getEffectiveValue } from './go-decode.ts';

export const CONFIG_FIELDS = {
  Network: 'ipv4net',
  SubnetLen: 'uint',
  SubnetMin: 'ipv4',
  SubnetMax: 'ipv4',
  Backend: 'any',
  EnableIPv4: 'bool',
  EnableIPv6: 'bool',
  IPv6Network: 'ipv6net',
  IPv6SubnetLen: 'uint',
  IPv6SubnetMin: 'ipv6',
  IPv6SubnetMax: 'ipv6',
  EnableNFTables: 'bool',
} as const;

export type ConfigField = keyof typeof CONFIG_FIELDS;

/** The network config keys that flannel v0.12.0 reads. It ignores all other keys. */
export const V0_12_FIELDS: readonly ConfigField[] = [
  'Network',
  'SubnetLen',
  'SubnetMin',
  'SubnetMax',
  'Backend',
];

/** The network config keys that flannel v0.20.0 reads. */
export const V0_20_FIELDS: readonly ConfigField[] = (
  Object.keys(CONFIG_FIELDS) as ConfigField[]
).filter((name) => name !== 'EnableNFTables');

export type DecodedConfig = DecodedStruct<typeof CONFIG_FIELDS>;

/**
 * Decodes the top-level keys of a network config as flannel does. JSON `null` counts as an empty config. Returns
 * null for any other value that is not an object.
 */
export function decodeConfig(root: SourceNode): DecodedConfig | null {
  if (root.kind === 'object') return decodeStruct(root.entries, CONFIG_FIELDS);
  return root.kind === 'null' ? decodeStruct([], CONFIG_FIELDS) : null;
}

const BACKEND_TYPE_FIELD = { Type: 'string' } as const;

/** Decodes the `Type` key from the `Backend` value of a network config. */
export function decodeBackendType(backend: SourceNode): DecodedStruct<typeof BACKEND_TYPE_FIELD> {
  return decodeStruct(backend.kind === 'object' ? backend.entries : [], BACKEND_TYPE_FIELD);
}

/** The settings of flannel's vxlan backend, with defaults applied. A `port` of 0 selects the kernel's default. */
export interface VxlanSettings {
  readonly vni: number;
  readonly port: number;
  readonly gbp: boolean;
  /**
   * The MTU of the underlay network, which is larger than that of the VXLAN device. 0 selects the MTU of the host
   * interface. flannel reads this key since v0.21.3.
   */
  readonly mtu: number;
  readonly directRouting: boolean;
}

const VXLAN_FIELDS = {
  VNI: 'int',
  Port: 'int',
  GBP: 'bool',
  MTU: 'int',
  DirectRouting: 'bool',
} as const;

/** Reads the vxlan backend's settings from a decoded network config, and applies flannel's defaults. */
export function decodeVxlanSettings(decoded: DecodedConfig): VxlanSettings {
  const backend = decoded.Backend.at(-1)?.entry.value;
  const entries = backend?.kind === 'object' ? backend.entries : [];
  const fields = decodeStruct(entries, VXLAN_FIELDS);
  return {
    vni: Number(getEffectiveValue(fields.VNI) ?? DEFAULT_VNI),
    port: Number(getEffectiveValue(fields.Port) ?? 0n),
    gbp: getEffectiveValue(fields.GBP) ?? false,
    mtu: Number(getEffectiveValue(fields.MTU) ?? 0n),
    directRouting: getEffectiveValue(fields.DirectRouting) ?? false,
  };
}
