// The fix for a derived site starts with `init`, so `doctor --bigip` reports what `init` would do with the allocation range.

import type { FileFinding } from '../../../../core/model/finding.ts';
import { assignReservationsToNodes } from '../../../init/pure/existing/reservation-owners.ts';
import {
  assessRangeFinding,
  describeEnclosedSubnets,
  MOVE_SUBNET_ADVICE,
} from '../../../init/pure/range-advice.ts';
import type { Observations } from '../check.ts';
import { findTakenBigipSubnets } from '../checks/etcd/taken-subnet.ts';

/** Adapts a `range-includes-bigip` finding to the leases in etcd. Returns any other finding unchanged. */
export function adaptRangeFindingToLeases(
  finding: FileFinding,
  { site, observed: { etcd, nodes } }: Observations,
): FileFinding {
  if (finding.rule !== 'range-includes-bigip' || etcd.state !== 'read') return finding;

  const knownNodes = nodes.state === 'read' ? nodes.value : [];
  const leases = assignReservationsToNodes(etcd.value.keys, knownNodes).etcdState?.leases ?? [];
  const assessment = assessRangeFinding(finding, site, leases);
  if (assessment === null) return finding;
  if (assessment.suggestion) return { ...finding, ...assessment.suggestion };

  const { correction: _, ...uncorrectable } = finding;
  if (findTakenBigipSubnets(leases, site).nodes.length > 0) {
    const fix = `A node already holds a BIG-IP's subnet. To leave that node's pods running, ${MOVE_SUBNET_ADVICE}.`;
    return { ...uncorrectable, fix };
  }

  const obstacle = describeEnclosedSubnets(assessment.includedSubnets);
  if (assessment.unleasedSubnets.length > 0) {
    const fix = `${obstacle} Restore the missing BIG-IP lease with init and apply, or ${MOVE_SUBNET_ADVICE}.`;
    return { ...uncorrectable, fix };
  }
  const fix = `${obstacle} Keep the range, and do not delete a BIG-IP's lease.`;
  const message = `${finding.message} Only the BIG-IP's lease prevents that allocation.`;
  return { ...uncorrectable, severity: 'warning', message, fix };
}
