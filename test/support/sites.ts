/** Returns the header lines of a site file. */
export const siteFileHeader = (name: string) => `apiVersion: flannel-bigip/v1
kind: Site
name: ${name}
`;

/**
 * The site file of most end-to-end tests: one BIG-IP with a subnet outside the allocation range.
 */
export const DEFAULT_SITE_YAML = `${siteFileHeader('site-a')}network:
  Network: 10.244.0.0/16
  SubnetMin: 10.244.10.0
  SubnetMax: 10.244.99.0
  SubnetLen: 24
  Backend: { Type: vxlan }
bigips:
  - name: bigip-1
    subnet: 10.244.100.0/24
    publicIP: 10.1.10.245
    vtepMAC: 00:0c:29:2e:db:2e
    selfIP: 10.244.100.10
`;

/** The default site file with a second BIG-IP. */
export const HA_PAIR_SITE_YAML = `${DEFAULT_SITE_YAML}  - name: bigip-2
    subnet: 10.244.101.0/24
    publicIP: 10.1.10.246
    vtepMAC: 00:0c:29:2e:db:3e
    selfIP: 10.244.101.10
`;

export const ETCD_PREFIX = '/coreos.com/network';

export const CONFIG_VALUE =
  '{"Network":"10.244.0.0/16","SubnetMin":"10.244.10.0","SubnetMax":"10.244.99.0","SubnetLen":24,"Backend":{"Type":"vxlan"}}';

export const LEASE_VALUE =
  '{"PublicIP":"10.1.10.245","BackendType":"vxlan","BackendData":{"VtepMAC":"00:0c:29:2e:db:2e"}}';

/** Returns the value of a node's lease as flanneld writes it. */
export function nodeLease(publicIP: string, mac: string): string {
  return JSON.stringify({
    PublicIP: publicIP,
    BackendType: 'vxlan',
    BackendData: { VNI: 1, VtepMAC: mac },
  });
}

/**
 * Returns the JSON of a file store. Keys are given relative to the etcd prefix.
 *
 * @param expiringKeys keys that have a TTL, such as node leases
 */
export function storeWith(
  keys: Readonly<Record<string, string>>,
  expiringKeys: Readonly<Record<string, string>> = {},
): string {
  const expires = new Date(Date.now() + 23 * 3_600_000).toISOString();
  const entries = [
    ...Object.entries(keys).map(([name, value]) => [name, { value, revision: 1 }] as const),
    ...Object.entries(expiringKeys).map(
      ([name, value]) => [name, { value, revision: 1, expires }] as const,
    ),
  ].map(([name, entry]) => [`${ETCD_PREFIX}/${name}`, entry]);
  return JSON.stringify({ flannelBigipStore: 1, revision: 1, keys: Object.fromEntries(entries) });
}

/** Adds the list that a lease gets when `add` or `apply` replaces its IP or MAC. */
export const withReplacedList = (lease: string, ...addresses: string[]) =>
  JSON.stringify({ ...JSON.parse(lease), Replaced: addresses });
