import {
  describeEnclosedSubnets,
  MOVE_SUBNET_ADVICE,
  MOVE_SUBNET_IMPACT,
} from '../../../../../core/allocation/range-findings.ts';
import { adaptRangeFindingToLeases } from '../../../../../core/leases/site-range.ts';
import { advise, citeCommand } from '../../../../../core/model/advice.ts';
import type { FileFinding } from '../../../../../core/model/finding.ts';
import { getKnownNodes } from '../../../../../core/model/state.ts';
import { assignReservationsToNodes } from '../../../../init/pure/existing/reservation-owners.ts';
import type { CheckContext } from '../../check-context.ts';

/** Gives a `range-includes-bigip` finding a fix with which every node keeps its subnet. Returns any other finding unchanged. */
export function reviseRangeFinding(
  fileFinding: FileFinding,
  { site, observed: { etcd, nodes }, isSiteDerived }: CheckContext,
): FileFinding {
  if (fileFinding.rule !== 'range-includes-bigip' || etcd.state !== 'read') return fileFinding;

  const { etcdState } = assignReservationsToNodes(etcd.value.keys, getKnownNodes(nodes));
  const leases = etcdState?.leases ?? [];
  const { finding, verdict } = adaptRangeFindingToLeases(fileFinding, site, leases);
  if (verdict?.kind !== 'between-nodes') return finding;

  const obstacle = describeEnclosedSubnets(verdict.includedSubnets);
  if (!isSiteDerived) {
    const fix = advise`${obstacle} Either ${MOVE_SUBNET_ADVICE}, or keep the range and never delete the BIG-IP's lease. ${MOVE_SUBNET_IMPACT} To keep the range, add this entry under ignore in the site file, and run ${citeCommand('apply')}:
  - { rule: range-includes-bigip, reason: Nodes are on both sides. }`;
    return { ...finding, fix };
  }
  if (verdict.unleasedSubnets.length > 0) {
    const fix = `${obstacle} Restore the missing BIG-IP lease with init and apply, or ${MOVE_SUBNET_ADVICE}. ${MOVE_SUBNET_IMPACT}`;
    return { ...finding, fix };
  }
  const fix = `${obstacle} Keep the range, and do not delete a BIG-IP's lease.`;
  const message = `${finding.message} Only the BIG-IP's lease prevents that allocation.`;
  return { ...finding, severity: 'warning', message, fix };
}
