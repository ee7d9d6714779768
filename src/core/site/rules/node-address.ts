import { addressToString, formatSubnet, isInSubnet } from '../../../util/net/address.ts';
import { truncatedList } from '../../../util/wording.ts';
import { isNodeLease, type Lease, leasePublicIPs } from '../../flannel/lease.ts';
import { listRanges, type NetworkConfig } from '../../flannel/network-config.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';

/** Warns about nodes whose own IP is inside flannel's pod network, once for each address family. */
export function checkNodeAddresses(leases: readonly Lease[], config: NetworkConfig): Finding[] {
  return listRanges(config).flatMap((range) => {
    const affectedNodes = leases.filter(isNodeLease).flatMap((lease) => {
      const address = leasePublicIPs(lease).find((ip) => isInSubnet(ip, range.network));
      return address ? [{ lease, address }] : [];
    });
    const [firstNode] = affectedNodes;
    if (firstNode === undefined) return [];

    const key = range.family === 4 ? 'Network' : 'IPv6Network';
    const names = affectedNodes.map(
      ({ lease, address }) => `${lease.name} (${addressToString(address)})`,
    );
    const message = `${key} ${formatSubnet(range.network)} contains the node IP of ${truncatedList(names)}. A pod subnet that includes a node's IP makes that node unreachable.`;
    const fix = `Use a pod network that does not overlap the nodes' network. If flanneld chose the wrong interface, start it with --iface set to the Node's IP. If a node's subnet changes, its pods are cut off until you recreate them.`;
    // flannel's routes and NAT rules treat every address in `Network` as a pod address.
    return [liveWarning('node-address-in-network', firstNode.lease.object, message, fix)];
  });
}
