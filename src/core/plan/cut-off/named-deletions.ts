// A user who asks to delete an object by name expects to lose its traffic, so `--yes` is enough for that one loss.

import { getLeaseVtepMac } from '../../flannel/lease.ts';
import { hasBigipPublicIP } from '../../leases/bigip-lease.ts';
import type { Change } from '../../model/change.ts';
import type { ObservedState } from '../../model/state.ts';
import type { BigIp } from '../../site/site.ts';

/** Returns whether a change deletes an object, or removes annotations from a Node. */
export function isRemoval(change: Change): boolean {
  if (change.action === 'delete') return true;
  return change.kind === 'node' && Object.values(change.after).includes(null);
}

/** Returns whether `remove NAME` deletes a lease that has only the subnet of that BIG-IP, and may therefore belong to another host. */
export function deletesLeaseOfOtherHost(
  { object, about }: Change,
  namedBigips: readonly BigIp[],
  { etcd }: ObservedState,
): boolean {
  const bigip = namedBigips.find(({ name }) => name === about);
  if (bigip?.mode !== 'vxlan' || etcd.state !== 'read') return false;

  const lease = etcd.value.keys.leases.find((candidate) => candidate.object === object);
  if (lease === undefined) return false;
  return !hasBigipPublicIP(lease, [bigip]) && getLeaseVtepMac(lease) !== bigip.ipv4.vtepMAC;
}
