// A Node whose MAC differs from its lease in etcd has usually rebooted. After a restore of etcd, however, the lease is the outdated one.
// Only the monitors of a BIG-IP tell the two apart.

import { createLeaseLookupByAddress } from '../../../../core/leases/pod-placement.ts';
import type { DeviceState } from '../../../../core/model/bigip/device-state.ts';
import type { Change } from '../../../../core/model/change.ts';
import {
  listCisBigips,
  listVtepChanges,
  type VtepChange,
} from '../../../../core/plan/nodes/vtep-changes.ts';
import { scopeToSite } from '../../../../core/site/route-domain.ts';
import { isUntested } from '../../../../core/traffic/member-state.ts';
import { getResolver } from '../../../../core/traffic/routing/resolver.ts';
import { truncatedList } from '../../../../util/wording.ts';
import type { Observations } from '../check.ts';

/** Describes the impact of changes that replace the MACs of Nodes. Returns an empty string if none does, or if monitors would show a loss. */
export function warnOfUncheckedMacChanges(
  changes: readonly Change[],
  { site, observed }: Observations,
): string {
  const changedNodes = new Set(
    changes.filter(({ kind }) => kind === 'node').map(({ object }) => object),
  );
  if (changedNodes.size === 0) return '';

  const macChanges = listVtepChanges(site, observed).filter(
    ({ nodeName, annotated, leased }) => changedNodes.has(nodeName) && annotated.mac !== leased.mac,
  );
  const devicesWithPools = listCisBigips(site).flatMap(({ name }) => {
    const result = observed.bigips.get(name);
    const arePoolsRead = result?.state === 'read' && result.value.unreadPools === undefined;
    return arePoolsRead ? scopeToSite(result.value.device, site, name) : [];
  });
  const uncheckedChanges =
    devicesWithPools.length === 0
      ? macChanges
      : devicesWithPools.flatMap((device) => selectChangesWithUntestedMembers(macChanges, device));

  const names = [...new Set(uncheckedChanges.map(({ nodeName }) => nodeName))];
  if (names.length === 0) return '';
  return `The VTEP MAC in the annotations of ${truncatedList(names)} is replaced with the one in etcd. If etcd was restored from a snapshot, its MAC may be outdated, and would cut off the pods there. In that case, restart flanneld on every node first, and run doctor again.`;
}

/** Selects the changes of a MAC that the BIG-IP still uses for members without a monitor result. */
function selectChangesWithUntestedMembers(
  changes: readonly VtepChange[],
  device: DeviceState,
): VtepChange[] {
  const resolver = getResolver(device);
  const findChange = createLeaseLookupByAddress(
    changes.filter(({ annotated }) => resolver.findEndpoint(annotated.mac) !== null),
  );
  return device.members.filter(isUntested).flatMap(({ address }) => findChange(address) ?? []);
}
