import {
  adaptRangeFindingToLeases,
  describeEnclosedSubnets,
  MOVE_SUBNET_ADVICE,
} from '../../../../../core/allocation/range-findings.ts';
import { isBigipLease } from '../../../../../core/leases/bigip-lease.ts';
import { advise, citeCommand } from '../../../../../core/model/advice.ts';
import type { FileFinding } from '../../../../../core/model/finding.ts';
import { getKnownNodes } from '../../../../../core/model/state.ts';
import { listBigipSubnets } from '../../../../../core/site/site.ts';
import { assignReservationsToNodes } from '../../../../init/pure/existing/reservation-owners.ts';
import type { CheckContext } from '../../check-context.ts';

/** Gives a `range-includes-bigip` finding a fix with which every node keeps its subnet. Returns any other finding unchanged. */
export function reviseRangeFinding(
  fileFinding: FileFinding,
  { site, observed: { etcd, nodes }, isSiteDerived }: CheckContext,
): FileFinding {
  if (fileFinding.rule !== 'range-includes-bigip' || etcd.state !== 'read') return fileFinding;

  const { etcdState } = assignReservationsToNodes(etcd.value.keys, getKnownNodes(nodes));
  // A BIG-IP's lease that was written with a TTL is not a node's.
  const leases = (etcdState?.leases ?? []).map((lease) =>
    lease.stored.expires && site.bigips.some((bigip) => isBigipLease(lease, bigip))
      ? { ...lease, holder: 'reservation' as const }
      : lease,
  );
  const { finding, verdict } = adaptRangeFindingToLeases(
    fileFinding,
    site.network.config,
    listBigipSubnets(site),
    leases,
  );
  if (verdict?.kind !== 'between-nodes') return finding;

  const obstacle = describeEnclosedSubnets(verdict.includedSubnets);
  if (!isSiteDerived) {
    const fix = advise`${obstacle} Either ${MOVE_SUBNET_ADVICE}, or keep the range and never delete the BIG-IP's lease. To keep the range, add these lines to the site file, and run ${citeCommand('apply')}:
  ignore:
    - { rule: range-includes-bigip, reason: Nodes are on both sides. }`;
    return { ...finding, fix };
  }
  if (verdict.unleasedSubnets.length > 0) {
    const fix = `${obstacle} Restore the missing BIG-IP lease with init and apply, or ${MOVE_SUBNET_ADVICE}.`;
    return { ...finding, fix };
  }
  const fix = `${obstacle} Keep the range, and do not delete a BIG-IP's lease.`;
  const message = `${finding.message} Only the BIG-IP's lease prevents that allocation.`;
  return { ...finding, severity: 'warning', message, fix };
}
