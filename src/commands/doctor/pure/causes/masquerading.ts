// Unless flanneld runs with `--ip-masq`, Docker masquerades every connection that a pod starts, also into the tunnel. A pod's ping then
// has the address of the flannel device, which the BIG-IP may not know. Replies to the BIG-IP's own connections keep their source.

import { type Advice, advise } from '../../../../core/model/advice.ts';
import { stripRouteDomain } from '../../../../core/model/bigip/addresses.ts';
import type { DeviceState } from '../../../../core/model/bigip/device-state.ts';
import type { PacketTrace } from '../../../../core/model/host.ts';
import type { HostNode } from '../../../../core/plan/host/host-node.ts';
import { hasPodRoutes, type TunnelBigIp } from '../../../../core/site/site.ts';
import { PING_FROM_BIGIP } from '../../../../core/traffic/tunnel-test.ts';
import { parseSubnet } from '../../../../util/net/address.ts';
import { listPossibleOutcomes } from './iptables-outcomes.ts';

/**
 * Explains that a BIG-IP may not reply to a pod because this node masquerades the pings. Returns null unless the node certainly does
 * that, and also if the BIG-IP should reply to the flannel device.
 *
 * @param bigipState the BIG-IP's state if it was read
 */
export function explainMasqueradedPings(
  bigip: TunnelBigIp,
  bigipState: DeviceState | null,
  trace: PacketTrace,
  node: HostNode,
): Advice | null {
  const address = node.device?.addresses[0]?.address;
  const hasArpEntry = bigipState?.arp.some(
    ({ ipAddress }) => stripRouteDomain(ipAddress) === address,
  );
  if (hasPodRoutes(bigip) || hasArpEntry || !arePodPingsMasqueraded(trace, node)) return null;

  return advise`This node masquerades the pod's pings, as Docker does by default. They leave with the address of ${node.deviceName} (${address ?? 'none'}), for which CIS writes no ARP entry. Their loss therefore proves nothing about clients, and a broken tunnel looks the same. ${PING_FROM_BIGIP}`;
}

function arePodPingsMasqueraded(
  { to, pings: [ping] }: PacketTrace,
  { host, deviceName }: HostNode,
): boolean {
  const source = ping?.isPod ? parseSubnet(`${ping.from}/32`) : null;
  const destination = parseSubnet(`${to}/32`);
  if (source === null || destination === null) return false;

  const packet = { source, destination, outInterface: deviceName, isPing: true };
  return (host.forwardingTables ?? [])
    .filter(({ builtInChain }) => builtInChain === 'POSTROUTING')
    .some((table) =>
      listPossibleOutcomes(table, packet).every(({ target }) => target === 'MASQUERADE'),
    );
}
