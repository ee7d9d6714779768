// An ingress controller writes addresses into the status of its Ingresses or Gateways. Unless it is told to write the virtual server's
// address, it writes those of its own Service, or those of the nodes on which it runs.

import { listNodeIps } from '../../../../../core/leases/node-addresses.ts';
import { listReadItems } from '../../../../../core/model/reading.ts';
import { getKnownNodes, type ObservedState } from '../../../../../core/model/state.ts';
import { toCanonicalIP } from '../../../../../core/traffic/pools/service-index.ts';

/** Lists the Services that have any of the addresses, as `NAMESPACE/NAME`. Several Services can share an external address. */
export function findServicesAt(
  addresses: readonly string[],
  { services }: ObservedState,
): string[] {
  const wantedIPs = new Set(addresses.map(toCanonicalIP));
  return listReadItems(services)
    .filter(({ clusterIPs = [], loadBalancerIPs = [] }) =>
      [...clusterIPs, ...loadBalancerIPs].some((ip) => wantedIPs.has(toCanonicalIP(ip))),
    )
    .map(({ name }) => name);
}

/** Addresses of Nodes do not identify a controller, because any controller may run there. Returns true for an empty list too. */
export function areAllNodeAddresses(
  addresses: readonly string[],
  { nodes }: ObservedState,
): boolean {
  const nodeIPs = new Set(
    getKnownNodes(nodes)
      .flatMap((node) => listNodeIps(node))
      .map(toCanonicalIP),
  );
  return addresses.every((address) => nodeIPs.has(toCanonicalIP(address)));
}
