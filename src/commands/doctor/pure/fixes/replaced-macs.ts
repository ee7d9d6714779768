// A Node whose MAC differs from its lease in etcd has usually rebooted. After a restore of etcd, however, the lease is the outdated one.
// Only the pool members of a BIG-IP tell the two apart.

import type { Change } from '../../../../core/model/change.ts';
import { listCisBigips, listVtepChanges } from '../../../../core/plan/nodes/vtep-changes.ts';
import { truncatedList } from '../../../../util/wording.ts';
import type { Observations } from '../check.ts';

/** Describes the impact of changes that replace the MACs of Nodes. Returns an empty string if none does, or if the pools were read. */
export function warnOfUncheckedMacChanges(
  changes: readonly Change[],
  { site, observed }: Observations,
): string {
  const changedNodes = new Set(
    changes.filter(({ kind }) => kind === 'node').map(({ object }) => object),
  );
  const arePoolsRead = listCisBigips(site)
    .map(({ name }) => observed.bigips.get(name))
    .some((bigip) => bigip?.state === 'read' && bigip.value.unreadPools === undefined);
  if (changedNodes.size === 0 || arePoolsRead) return '';

  const names = listVtepChanges(site, observed)
    .filter(({ annotated, leased }) => annotated.mac !== leased.mac)
    .map(({ nodeName }) => nodeName)
    .filter((name) => changedNodes.has(name));
  if (names.length === 0) return '';
  return `The VTEP MAC in the annotations of ${truncatedList(names)} is replaced with the one in etcd. If etcd was restored from a snapshot, its MAC may be outdated, and would cut off the pods there. In that case, restart flanneld on every node first, and run doctor again.`;
}
