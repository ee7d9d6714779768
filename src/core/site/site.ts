import type { BigipDocument, EtcdDocument, SiteDocument } from '../../generated/documents.ts';
import { type Address, type Family, findByFamily, type Subnet } from '../../util/net/address.ts';
import type { NetworkConfig } from '../flannel/network-config.ts';
import type { CniName } from '../model/kube-node.ts';

/** The desired state of one cluster and its BIG-IPs, as parsed from a site file. */
export interface Site {
  readonly name: string;
  /** The site's name before a rename. `apply --adopt` takes over the BIG-IP objects whose description contains this name. */
  readonly formerName?: string;
  /** The expected ID of the etcd or Kubernetes cluster that stores the pod subnets. */
  readonly clusterId?: string;
  /** The system that stores the pod subnets of the nodes. */
  readonly subnetManager: 'etcd' | 'kubernetes';
  /** The cluster's CNI plugin. All plugins except flannel require the `kubernetes` subnet manager. */
  readonly cni: CniName;
  readonly etcd: EtcdSettings;
  readonly network: DeclaredNetwork;
  /** The BIG-IPs, in the order in which the site file lists them. */
  readonly bigips: readonly BigIp[];
  /** The site file's `kubernetes` section. Its paths are relative to the site file. */
  readonly kubernetes: NonNullable<SiteDocument['kubernetes']>;
  /** The full paths of the pools that `doctor` does not check. Plans still treat a change that could cut off their members as risky. */
  readonly ignorePools?: readonly string[];
}

/** The site file's `etcd` section. Its paths are relative to the site file. */
export type EtcdSettings = Omit<EtcdDocument, 'endpoints'> & {
  readonly endpoints?: readonly string[];
};

/** The site file's `network` section. */
interface DeclaredNetwork {
  /** The JSON text to store in etcd, with the keys in the same order as in the site file. */
  readonly text: string;
  /** The network config with flannel's defaults applied. For other CNI plugins, it holds only the first cluster CIDR of each family. */
  readonly config: NetworkConfig;
  /** The cluster CIDRs from which pods get their addresses. */
  readonly pods: readonly Subnet[];
}

/** The value of `vtepMAC` that tells flannel-bigip to read the MAC from the BIG-IP. */
export const MAC_FROM_DEVICE = 'device';

/** The tunnel settings of a BIG-IP for one address family. */
export interface BigIpFamily {
  /** The pod subnet that is reserved for the BIG-IP, without host bits. */
  readonly subnet: Subnet;
  /** The underlay self IP, which is the tunnel's local address. */
  readonly publicIP: Address;
  /** The tunnel's MAC, in lower case with colons. Null until it has been read from the BIG-IP. */
  readonly vtepMAC: string | null;
  /** The overlay self IP on the tunnel. */
  readonly selfIP: Address | null;
}

/** The values of `--only` that are not BIG-IP names. A BIG-IP that is named `etcd`, for example, is referred to as `bigip/etcd`. */
export const RESERVED_PROVIDER_NAMES: readonly string[] = ['etcd', 'nodes', 'bigip', 'host'];

/** One BIG-IP device of a site. An HA pair has one entry for each device. */
export type BigIp = TunnelBigIp | RoutedBigIp;

/** A BIG-IP in VXLAN mode. It has a lease and a tunnel, so flannel treats it like a node. */
export interface TunnelBigIp {
  readonly mode: 'vxlan';
  /** The name from the site file. Names in `RESERVED_PROVIDER_NAMES` are prefixed, as in `bigip/etcd`. */
  readonly name: string;
  readonly ipv4: BigIpFamily;
  readonly ipv6: BigIpFamily | null;
  /** True if CIS maintains the tunnel's FDB records and ARP entries, false if flannel-bigip does. */
  readonly cis: boolean;
  /**
   * True if flannel-bigip adds a route to each node's pod subnet, in addition to the ARP entries
   * that CIS writes for pods.
   */
  readonly podRoutes: boolean;
  /** The partition, tunnel, profile and route domain, as far as the site file sets them. */
  readonly names: Partial<DeviceNames>;
  /** Null if the site file has no `management.url` for this BIG-IP. */
  readonly management: ManagementEndpoint | null;
  /** The BIG-IP's entry exactly as it is written in the site file. */
  readonly entry: BigipDocument;
}

/** A BIG-IP in static-routes mode. It is in the nodes' layer 2 network, and flannel is unaware of it. */
export interface RoutedBigIp {
  readonly mode: 'static-routes';
  readonly name: string;
  /** The BIG-IP's self IPs in the nodes' network, one per routed address family, primary family first. */
  readonly publicIPs: readonly [Address, ...Address[]];
  /** Next hops that override a node's public IP, keyed by pod subnet, such as `10.244.17.0/24`. */
  readonly gateways: ReadonlyMap<string, Address>;
  readonly names: Partial<DeviceNames>;
  readonly management: ManagementEndpoint | null;
  readonly entry: BigipDocument;
}

/** Returns whether flannel-bigip maintains a route to each node's pods on this BIG-IP, in either mode. */
export function hasPodRoutes(bigip: BigIp): boolean {
  return bigip.mode === 'static-routes' || bigip.podRoutes || !bigip.cis;
}

/** Returns whether `apply` writes flannel's network config to etcd, instead of only reading it. */
export function managesNetworkConfig({ etcd }: Pick<Site, 'etcd'>): boolean {
  return etcd.manageConfig !== false;
}

export function vxlanBigips({ bigips }: Pick<Site, 'bigips'>): readonly TunnelBigIp[] {
  return bigips.filter((bigip) => bigip.mode === 'vxlan');
}

export function findVxlanBigip(site: Pick<Site, 'bigips'>, name: string): TunnelBigIp | undefined {
  return vxlanBigips(site).find((bigip) => bigip.name === name);
}

export function routedBigips({ bigips }: Pick<Site, 'bigips'>): readonly RoutedBigIp[] {
  return bigips.filter((bigip) => bigip.mode === 'static-routes');
}

/** Returns false for a site without BIG-IPs, because their mode is not known. */
export function hasOnlyStaticRoutes({ bigips }: Pick<Site, 'bigips'>): boolean {
  return bigips.length > 0 && bigips.every(({ mode }) => mode === 'static-routes');
}

/**
 * Returns whether a site with leases in etcd depends on flannel's annotations on the Nodes. CIS reads them to fill a tunnel, and a site
 * without BIG-IPs is assumed to keep them for a CIS that it does not describe.
 */
export function needsNodeAnnotations(site: Pick<Site, 'bigips'>): boolean {
  return site.bigips.length === 0 || vxlanBigips(site).some(({ cis }) => cis);
}

/** Lists the underlay self IPs through which a BIG-IP exchanges traffic with the nodes. */
export function listBigipPublicIPs(bigip: BigIp): readonly Address[] {
  if (bigip.mode === 'static-routes') return bigip.publicIPs;
  return bigip.ipv6 ? [bigip.ipv4.publicIP, bigip.ipv6.publicIP] : [bigip.ipv4.publicIP];
}

/**
 * Returns whether a BIG-IP is configured to reach pods in an address family. VXLAN mode covers only
 * IPv4, because F5 does not document a dual-stack tunnel.
 */
export function hasAddressFamily(bigip: BigIp, family: Family): boolean {
  return bigip.mode === 'vxlan' ? family === 4 : findByFamily(family, bigip.publicIPs) !== null;
}

/** The address of a BIG-IP's iControl REST API, and how to verify its certificate. */
export interface ManagementEndpoint {
  /** The URL in the form `https://HOST[:PORT]`, without a path. */
  readonly url: string;
  /** The path of the CA certificate, relative to the site file. */
  readonly ca: string | null;
  /** The certificate's SHA-256 fingerprint, in upper-case hex with colons. */
  readonly fingerprint: string | null;
}

/** Identifies a site's objects on a BIG-IP. The tunnel and profile names exclude the partition. */
export interface DeviceNames {
  readonly partition: string;
  readonly tunnel: string;
  readonly profile: string;
  readonly routeDomain: number;
}

export const DEFAULT_DEVICE_NAMES: DeviceNames = {
  partition: 'Common',
  tunnel: 'fl-tunnel',
  profile: 'fl-vxlan',
  routeDomain: 0,
};

/** A BIG-IP in mode `static-routes`, with the JSON pointer of its entry in the site file. */
export interface LocatedRoutedBigip {
  readonly bigip: RoutedBigIp;
  readonly path: string;
}

/** A BIG-IP in mode `vxlan`, with the JSON pointer of its entry in the site file. */
export interface LocatedTunnelBigip {
  readonly bigip: TunnelBigIp;
  /** The JSON pointer of the entry, such as `/bigips/0`. */
  readonly path: string;
  /**
   * The names of the IPv6 settings in this BIG-IP's entry, such as `ipv6Subnet` and `publicIPv6`.
   */
  readonly ipv6Keys: readonly string[];
}

export function isTunnelEntry(
  entry: LocatedTunnelBigip | LocatedRoutedBigip,
): entry is LocatedTunnelBigip {
  return entry.bigip.mode === 'vxlan';
}

/** Lists the IPv4 and IPv6 subnets that a site reserves for its BIG-IPs. */
export function listBigipSubnets(site: Pick<Site, 'bigips'>): Subnet[] {
  return vxlanBigips(site).flatMap(({ ipv4, ipv6 }) =>
    ipv6 ? [ipv4.subnet, ipv6.subnet] : [ipv4.subnet],
  );
}

interface ClusterSelection {
  readonly kubeconfig?: string | undefined;
  readonly context?: string | undefined;
}

/** Returns whether the `kubernetes` section of a site file names a kubeconfig or a context. */
export function selectsCluster({ kubeconfig, context }: ClusterSelection = {}): boolean {
  return kubeconfig !== undefined || context !== undefined;
}

/** Returns whether a site file's `kubernetes` section sets `context` but not `kubeconfig`, so that kubectl's default kubeconfig applies. */
export function usesDefaultKubeconfig<Section extends ClusterSelection>(
  section: Section,
): section is Section & { readonly context: string } {
  return section.kubeconfig === undefined && section.context !== undefined;
}

/** `watch` needs the API server, so it is no advice for a site that reads its Nodes from a file. */
export function canRunWatch({ kubernetes }: Site): boolean {
  return kubernetes.nodeList === undefined;
}
