import { isAddressInSubnet, parseBigipSubnet } from '../../../../../core/model/bigip/addresses.ts';
import { scopeToRouteDomain } from '../../../../../core/model/bigip/device-state.ts';
import { resolveDeviceNames } from '../../../../../core/site/route-domain.ts';
import type { AddressPath } from '../../../../../core/traffic/paths/address-paths.ts';
import { isPathNeeded, type NodePaths } from '../../../../../core/traffic/paths/paths.ts';
import { isDefaultEntry } from '../../../../../core/traffic/routing/forwarding-table.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import { addressToString } from '../../../../../util/net/address.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import { breaksPathsTo, type Report } from '../../findings.ts';

/**
 * Reports the nodes whose VXLAN packets the BIG-IP cannot send, because it has no path to the address that flannel has published. If only
 * the default route leads there, that is suspected once the node's members are down.
 */
export function checkTunnelEndpoints(traffic: Traffic, report: Report): void {
  const { name } = traffic.bigip;
  const isCutOff = ({ node, isTunnelEndpoint, cause, egress }: AddressPath) => {
    const nodePaths = traffic.nodes.get(node);
    if (!isTunnelEndpoint || !nodePaths || !isPathNeeded(nodePaths)) return false;
    if (nodePaths.paths.some(({ carriesPackets, usesTunnel }) => carriesPackets || !usesTunnel))
      return false;
    const isOnlyDefaultRoute = egress !== null && isDefaultEntry(egress.entry);
    return (
      cause === 'no-path' ||
      (isOnlyDefaultRoute &&
        nodePaths.state === 'down' &&
        findConnectedAddress(nodePaths, traffic) !== undefined)
    );
  };
  const endpoints = traffic.addressPaths.filter(isCutOff);
  const [example] = endpoints;
  if (example === undefined) return;

  const nodePaths = traffic.nodes.get(example.node);
  const connectedAddress = nodePaths && findConnectedAddress(nodePaths, traffic);
  const route = example.egress === null ? 'no route' : 'only its default route';
  const interfaceAdvice = connectedAddress
    ? `flannel probably uses the wrong interface. Start flanneld with --iface set to each Node's IP, such as ${connectedAddress} on ${example.node}.`
    : 'If flannel uses the wrong interface, start flanneld with --iface set to an IP of the node that the BIG-IP reaches.';
  report.problem('bigip-tunnel', {
    message: `${name} has ${route} to the addresses on which flannel receives VXLAN packets: ${truncatedList(endpoints.map(({ address, node }) => `${address} (${node})`))}.`,
    subjects: [name],
    advice: `${interfaceAdvice} Alternatively, add a route to these addresses on the BIG-IP.`,
    impact: breaksPathsTo(endpoints.map(({ node }) => node)),
  });
}

/** Finds an address of a node that is in one of the BIG-IP's own networks. */
function findConnectedAddress(
  { paths: [path] }: NodePaths,
  { bigip, device }: Traffic,
): string | undefined {
  const { selfIps } = scopeToRouteDomain(device, resolveDeviceNames(bigip).routeDomain);
  const isConnected = (ip: string) =>
    selfIps.some(({ address }) => isAddressInSubnet(ip, parseBigipSubnet(address)));
  return path?.lease.addresses.map(addressToString).find(isConnected);
}
