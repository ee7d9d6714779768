import {
  DEFAULT_SITE_YAML as PLAIN,
  HA_PAIR_SITE_YAML as PLAIN_PAIR,
} from '../../../../support/sites.ts';

/** Valid site files, and their edits: each replaces a piece that must be there. */
export type Edit = readonly [from: string, to: string];

/** Rules differ between etcd's stores. */
const onV3 = (site: string) => site.replace('network:', 'etcd:\n  api: v3\nnetwork:');

export const SITE = onV3(PLAIN);

export const PAIR = onV3(PLAIN_PAIR);

export const ROUTED_PAIR = `${SITE.slice(0, SITE.indexOf('bigips:'))}bigips:
  - { name: bigip-1, mode: static-routes, publicIP: 10.1.10.245 }
  - { name: bigip-2, mode: static-routes, publicIP: 10.1.10.246 }
`;

export const DUAL = `${SITE.replace(
  '  SubnetLen: 24\n',
  `  SubnetLen: 24
  EnableIPv6: true
  IPv6Network: fd00:10:244::/48
  IPv6SubnetMin: "fd00:10:244:10::"
  IPv6SubnetMax: "fd00:10:244:63::"
`,
)}    ipv6Subnet: fd00:10:244:64::/64
    publicIPv6: fd00:10:1::245
    vtepMACv6: 00:0c:29:2e:db:2f
    selfIPv6: fd00:10:244:64::10
`;

export const STANDALONE_CONFIG = `{
  "Network": "10.244.0.0/16",
  "SubnetMin": "10.244.10.0",
  "SubnetMax": "10.244.99.0",
  "SubnetLen": 24,
  "Backend": { "Type": "vxlan" }
}
`;

export function edited(base: string, edits: readonly Edit[]): string {
  return edits.reduce((text, [from, to]) => {
    if (!text.includes(from)) throw new Error(`${JSON.stringify(from)} is not in:\n${text}`);
    return text.replace(from, () => to);
  }, base);
}
