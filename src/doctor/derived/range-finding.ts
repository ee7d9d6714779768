// Validation sees no leases, so the allocation range that it suggests can exclude a running node. The fix for a derived site starts
// with `init`, so `doctor --bigip` reports what `init` would do with the range instead.

import { getRangeBoundKeys } from '../../flannel/network-config.ts';
import { assessAllocationRange } from '../../init/assess-range.ts';
import { assignReservationsToNodes } from '../../init/reservation-owners.ts';
import type { FileFinding } from '../../model/finding.ts';
import { formatSubnet } from '../../net/address.ts';
import { suggestRangeBounds } from '../../site/rules/bigip-range.ts';
import { vxlanBigips } from '../../site/site.ts';
import type { Observations } from '../check.ts';
import { findTakenBigipSubnets } from '../checks/taken-subnet.ts';

const MOVE_SUBNET_ADVICE = 'give the BIG-IP a subnet above or below the subnets of all nodes';

/** Adapts a `range-includes-bigip` finding to the leases in etcd. Returns any other finding unchanged. */
export function adaptRangeFindingToLeases(
  finding: FileFinding,
  { site, observed: { etcd, nodes } }: Observations,
): FileFinding {
  const { correction, ...uncorrectable } = finding;
  if (finding.rule !== 'range-includes-bigip' || etcd.state !== 'read') return finding;
  if (correction === undefined || !('fields' in correction)) return finding;

  const isIpv6 = getRangeBoundKeys(6).some((key) => key in correction.fields);
  const familyKey = isIpv6 ? 'ipv6' : 'ipv4';
  const range = site.network.config[familyKey];
  if (range === null) return finding;

  const knownNodes = nodes.state === 'read' ? nodes.value : [];
  const leases = assignReservationsToNodes(etcd.value.keys, knownNodes).etcdState?.leases ?? [];
  const bigipSubnets = vxlanBigips(site).flatMap((bigip) => bigip[familyKey]?.subnet ?? []);
  const { includedSubnets, narrowedRange, isProtectedByLeases } = assessAllocationRange(
    range,
    bigipSubnets,
    leases,
  );
  if (narrowedRange) return { ...finding, ...suggestRangeBounds(range.family, narrowedRange) };

  if (findTakenBigipSubnets(leases, site).nodes.length > 0) {
    const fix = `A node already holds a BIG-IP's subnet. To leave that node's pods running, ${MOVE_SUBNET_ADVICE}.`;
    return { ...uncorrectable, fix };
  }

  const subnetList = includedSubnets.map(formatSubnet).join(' and ');
  const obstacle = `A range without ${subnetList} would take subnets from running nodes.`;
  if (!isProtectedByLeases) {
    const fix = `${obstacle} Restore the missing BIG-IP lease, or ${MOVE_SUBNET_ADVICE}.`;
    return { ...uncorrectable, fix };
  }
  const fix = `${obstacle} Keep the range, and do not delete a BIG-IP's lease.`;
  const message = `${finding.message} Only the BIG-IP's lease prevents that allocation.`;
  return { ...uncorrectable, severity: 'warning', message, fix };
}
