import { quoteShellWord } from '../../../../util/shell-quote.ts';
import type { DeviceState } from '../../../model/bigip/device-state.ts';
import { getObjectName } from '../../../model/bigip/full-paths.ts';

/** Appears in suggested commands where the user has to fill in an unused IP address. */
export const FREE_ADDRESS_PLACEHOLDER = 'A-FREE-ADDRESS';

/**
 * Suggests how to add a floating self IP to a VLAN on which the BIG-IP already has a self IP.
 *
 * @returns the tmsh command (`line`), its `impact`, and the instructions for using it (`advice`)
 */
export function suggestFloatingSelfIp(
  { selfIps }: Pick<DeviceState, 'selfIps'>,
  vlan: string,
  trafficGroup: string,
) {
  const existingAddress = selfIps.find((selfIp) => selfIp.vlan === vlan)?.address ?? '';
  const address = existingAddress.replace(/^[^%/]*/, FREE_ADDRESS_PLACEHOLDER);

  const defaultPath = `/Common/flannel-${getObjectName(trafficGroup)}`;
  // A floating self IP for nodes in another VLAN may already have the default name.
  const isDefaultTaken = selfIps.some(({ path }) => path === defaultPath);
  const path = isDefaultTaken ? `${defaultPath}-${getObjectName(vlan)}` : defaultPath;
  return {
    line: `tmsh create net self ${quoteShellWord(path)} address ${address} vlan ${quoteShellWord(vlan)} traffic-group ${quoteShellWord(trafficGroup)} allow-service none`,
    // SNAT automap prefers a floating self IP on any VLAN to a non-floating one (F5 article K7336).
    impact: `Virtual servers with SNAT automap in ${trafficGroup} then use the new address for all servers on ${vlan}, and may use it on VLANs without a floating self IP. Those servers must accept it.`,
    advice: `Replace ${FREE_ADDRESS_PLACEHOLDER} with an unused IP in the node network. On an HA pair, create the self IP on one unit only. ConfigSync copies it to the peer.`,
  };
}
