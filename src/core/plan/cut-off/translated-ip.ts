// Behind NAT, a BIG-IP's lease has an IP that the device lacks. So has a lease with a typo. Only the pool members tell the two apart,
// because a member is up through the tunnel only if the nodes' replies arrive.

import { truncatedList } from '../../../util/wording.ts';
import { type Advice, advise, asSiteEdit, citeCommand } from '../../model/advice.ts';
import { stripRouteDomainAndMask } from '../../model/bigip/addresses.ts';
import { hasAddress } from '../../model/bigip/device-state.ts';
import type { ObservedState } from '../../model/state.ts';
import { isMarkedUp } from '../../traffic/member-state.ts';
import { isBehindTunnel } from '../bigip/vxlan/tunnel-setting-risks.ts';

/** The reason why an IP that a BIG-IP lacks may still lead to its tunnel. */
export interface PossibleTranslation {
  readonly cause: string;
  readonly fix: Advice;
  /** True if a pool member shows that the IP works, and false if the pools are unreadable. */
  readonly isWorking: boolean;
}

/** Returns null if the BIG-IP has the lease's IP, or if no member is up through its tunnel. Pools that were not requested show nothing. */
export function findPossibleTranslation(
  name: string,
  leaseIP: string,
  { bigips }: Pick<ObservedState, 'bigips'>,
): PossibleTranslation | null {
  const result = bigips.get(name);
  if (result?.state !== 'read') return null;
  const { device, unreadPools } = result.value;
  if (device.tunnel === null || hasAddress(device, leaseIP)) return null;

  const natEdit = asSiteEdit(
    `If ${name} is behind NAT, remove its management key from the site file, and set publicIP to ${leaseIP} and vtepMAC to ${device.mac ?? 'the MAC in the lease'}. NAT works only with CIS.`,
  );
  if (unreadPools && unreadPools.state !== 'not-requested') {
    const cause = `${name} does not have the IP ${leaseIP}, which may work through NAT. Only its pools show that, and they could not be read.`;
    return { cause, fix: natEdit, isWorking: false };
  }

  const members = device.members.filter(
    (member) => isMarkedUp(member) && isBehindTunnel(member, device),
  );
  if (members.length === 0) return null;

  const addresses = new Set(members.map(({ address }) => stripRouteDomainAndMask(address)));
  return {
    cause: `${name} does not have the IP ${leaseIP}, but that IP seems to work, perhaps through NAT. These pool members are up through the tunnel: ${truncatedList([...addresses])}.`,
    fix: advise`${natEdit} If the IP is wrong, the members will be down after their monitor's timeout. Only then, run ${citeCommand('apply')}.`,
    isWorking: true,
  };
}
