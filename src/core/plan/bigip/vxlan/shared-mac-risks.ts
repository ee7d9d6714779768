// When the FDB record of a shared MAC moves to the newer lease (see `shared-macs.ts`), the other lease's subnet becomes unreachable.
// That subnet is usually abandoned, so its loss is a risk only while it has pool members that may be working.

import { formatSubnet } from '../../../../util/net/address.ts';
import { createLeaseLookupByAddress } from '../../../leases/pod-placement.ts';
import { stripRouteDomain } from '../../../model/bigip/addresses.ts';
import { scopeToRouteDomain } from '../../../model/bigip/device-state.ts';
import { resolveDeviceNames } from '../../../site/route-domain.ts';
import { isInService } from '../../../traffic/member-state.ts';
import { toValidVxlanLease } from '../../nodes/match-nodes.ts';
import type { BigipRisk, PlanImpact } from '../plan-impact.ts';

/** Reports the subnets that lose their FDB record to another lease while they have a member that is neither down nor forced offline. */
export function assessSupersededSubnets(impact: PlanImpact): BigipRisk[] {
  const { bigip, before } = impact;
  const superseded = listSupersededSubnets(impact);
  if (superseded.length === 0) return [];

  const findSuperseded = createLeaseLookupByAddress(superseded);
  const subnetsInUse = new Set(
    scopeToRouteDomain(before, resolveDeviceNames(bigip).routeDomain)
      .members.filter(isInService)
      .flatMap(({ address }) => findSuperseded(address) ?? []),
  );
  return [...subnetsInUse].map(({ trace, successor }) => {
    const subnet = formatSubnet(trace.subnet);
    const message = `${trace.lease.name} and ${successor.name} have the same VTEP MAC ${successor.mac}. ${bigip.name} would point its FDB record at ${successor.publicIP}, and no longer reach the pool members in ${subnet}, which are not down.`;
    return { id: 'members-redirected', objects: [subnet], message };
  });
}

/** Returns the impact of a plan without the lost subnets that `assessSupersededSubnets` covers. */
export function omitSupersededSubnets(impact: PlanImpact): PlanImpact {
  const superseded = new Set(listSupersededSubnets(impact).map(({ trace }) => trace));
  return { ...impact, lost: impact.lost.filter((trace) => !superseded.has(trace)) };
}

/** Lists the lost subnets whose route leads to another lease with the same MAC after the plan. */
function listSupersededSubnets({ lost, nodes, moves }: PlanImpact) {
  if (lost.length === 0) return [];
  const newTargetBySubnet = new Map(
    moves.map(({ network, to }) => [stripRouteDomain(network), to]),
  );
  const leaseByVtep = new Map(
    nodes
      .flatMap((lease) => toValidVxlanLease(lease) ?? [])
      .map((lease) => [`${lease.mac} ${lease.publicIP}`, lease]),
  );

  return lost.flatMap((trace) => {
    const lease = trace.usesTunnel ? toValidVxlanLease(trace.lease) : null;
    const newTarget = newTargetBySubnet.get(formatSubnet(trace.subnet));
    const successor = lease && leaseByVtep.get(`${lease.mac} ${newTarget}`);
    if (!successor || successor.publicIP === lease.publicIP) return [];
    return [{ trace, successor, subnets: [trace.subnet] }];
  });
}
