/**
 * A pool member that has an address in the cluster CIDR, but is no pod of the cluster: a virtual machine behind the default route,
 * or a pod of another cluster that has its own route. It shares its subnet with the pods of a node, or with those of a node that
 * joins later. A BIG-IP can then reach either the server or those pods.
 */
import type { ForeignServerOptions } from '../histories/history.ts';
import { formatPodSubnet } from './addresses.ts';
import { DEFAULT_GATEWAY, type Entries, findNextHop } from './forwarding.ts';

const OTHER_CLUSTER_NODE = '10.1.10.180';

export interface ForeignServer extends ForeignServerOptions {
  readonly address: string;
  readonly subnet: string;
  /** The only next hop that delivers packets to the server. */
  readonly gateway: string;
}

export function createForeignServer(options: ForeignServerOptions): ForeignServer {
  const subnet = formatPodSubnet(options.subnetIndex);
  const gateway = options.kind === 'virtual-machine' ? DEFAULT_GATEWAY : OTHER_CLUSTER_NODE;
  return { ...options, address: subnet.replace('0/24', '77'), subnet, gateway };
}

/** Returns whether the requests of a BIG-IP with these entries truly arrive at the server. */
export function reachesForeignServer(
  entries: Entries,
  { address, gateway }: ForeignServer,
): boolean {
  return findNextHop(entries, address)?.address === gateway;
}
