/** Describes flannel's backends and the keys that each one reads from `Backend`, for releases v0.12.0 to v0.28.9. */

import type { GoType } from './go-decode.ts';

/** The keys of each backend other than `Type`, with their Go types. `any` marks a loosely typed or Windows-only key. */
export const BACKEND_KEYS = {
  vxlan: {
    VNI: 'int',
    Port: 'int',
    GBP: 'bool',
    Learning: 'bool',
    DirectRouting: 'bool',
    MTU: 'int',
    Name: 'any',
    MacPrefix: 'any',
  },
  'host-gw': { Name: 'any', DNSServerList: 'any' },
  udp: { Port: 'int' },
  ipip: { DirectRouting: 'bool' },
  ipsec: { UDPEncap: 'bool', ESPProposal: 'string', PSK: 'string' },
  extension: {
    PreStartupCommand: 'string',
    PostStartupCommand: 'string',
    SubnetAddCommand: 'string',
    SubnetRemoveCommand: 'string',
  },
  alloc: {},
  wireguard: {
    ListenPort: 'int',
    ListenPortV6: 'int',
    PSK: 'string',
    PersistentKeepaliveInterval: 'int',
    Mode: 'string',
    MTU: 'int',
  },
  'tencent-vpc': { AccessKeyID: 'string', AccessKeySecret: 'string' },
  'ali-vpc': { AccessKeyID: 'string', AccessKeySecret: 'string' },
  'aws-vpc': { RouteTableID: 'any' },
  gce: {},
} as const satisfies Record<string, Record<string, GoType>>;

/** Returns the keys that a flannel backend reads other than `Type`, or undefined for an unknown backend. */
export function findBackendKeys(type: string): Readonly<Record<string, GoType>> | undefined {
  return Object.entries(BACKEND_KEYS).find(([name]) => name === type.toLowerCase())?.[1];
}

/** The first (`since`) or last (`until`) minor version of flannel for backends that not every release has. */
export const BACKEND_RELEASES: Readonly<
  Record<string, { readonly since?: number; readonly until?: number }>
> = {
  wireguard: { since: 16 },
  'tencent-vpc': { since: 14 },
  'ali-vpc': { until: 19 },
  'aws-vpc': { until: 19 },
  gce: { until: 19 },
};

/** The keys of all flannel backends. A key in this list is never reported as a misspelling. */
export const ALL_BACKEND_KEYS: readonly string[] = [
  ...new Set([
    'Type',
    ...Object.values(BACKEND_KEYS).flatMap((keys) => Object.keys(keys)),
    // No release reads `ShutdownCommand`, but flannel's examples for the extension backend contain it.
    'ShutdownCommand',
  ]),
];

/** The backend keys whose values are secrets and must be masked in all output. */
export const SECRET_BACKEND_KEYS: readonly string[] = ['PSK', 'AccessKeySecret'];

/**
 * The largest usable VNI for each address family. flannel names its devices `flannel.VNI` and `flannel-v6.VNI`, and
 * Linux limits device names to 15 characters.
 */
export const MAX_VNI = { 4: 9_999_999, 6: 9_999 } as const;

/** The valid values of `Mode` in flannel's wireguard backend. */
export const WIREGUARD_MODES: readonly string[] = ['separate', 'auto', 'ipv4', 'ipv6'];

/** The VNI that flannel uses if the config has none. */
export const DEFAULT_VNI = 1;

/** The UDP port of the Linux kernel's vxlan devices, which flannel uses if `Port` is 0 or missing. */
export const DEFAULT_VXLAN_PORT = 8472;

export const BACKEND_CHANGE_IMPACT =
  'A new backend can interrupt traffic until every flanneld has restarted.';
