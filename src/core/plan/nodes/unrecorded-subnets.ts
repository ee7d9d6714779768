// If a BIG-IP's entry has no `management`, `subnet` or `selfIP`, only its Node records the subnet that Kubernetes has allocated. A
// deleted Node then returns with another subnet, and no command can notice that the tunnel's self IP is outside it.

import { formatSubnet, parseSubnet, type Subnet } from '../../../util/net/address.ts';
import { storesSubnetsInKubernetes } from '../../leases/leases.ts';
import { resolveSubnetsWithMisaddressedNodes } from '../../leases/misaddressed-node.ts';
import { type Advice, advise } from '../../model/advice.ts';
import type { Plan } from '../../model/change.ts';
import { liveWarning } from '../../model/finding.ts';
import type { ObservedState, WriteResult } from '../../model/state.ts';
import { isUnallocatedSubnet } from '../../site/allocated-subnet.ts';
import { type Site, type TunnelBigIp, vxlanBigips } from '../../site/site.ts';
import { suggestSelfIpEdit } from '../../site/snippets.ts';

/** Adds a warning for each BIG-IP whose subnet only its Node records. */
export function warnOfUnrecordedSubnets(plan: Plan, site: Site, observed: ObservedState): Plan {
  // An error about the Node may require another subnet.
  const hasError = ({ name }: TunnelBigIp) =>
    plan.findings.some(({ about, severity }) => about === name && severity === 'error');

  const warnings = listBigipsWithoutRecord(resolveSubnetsWithMisaddressedNodes(site, observed))
    .filter((bigip) => !isUnallocatedSubnet(bigip.ipv4.subnet) && !hasError(bigip))
    .map((bigip) => {
      const { message, fix } = explainUnrecordedSubnet(bigip, bigip.ipv4.subnet);
      const warning = liveWarning('self-ip-undeclared', undefined, message, fix);
      return { ...warning, place: 'nodes' };
    });
  return { ...plan, findings: [...plan.findings, ...warnings] };
}

/** Returns a paragraph for each BIG-IP whose new Node is the only record of its subnet. */
export function adviseOnAllocatedSubnets(written: readonly WriteResult[], site: Site): Advice[] {
  return listBigipsWithoutRecord(site).flatMap((bigip) => {
    const creation = written.find(({ change, podCIDR }) => change.about === bigip.name && podCIDR);
    const subnet = parseSubnet(creation?.podCIDR ?? '');
    if (subnet === null) return [];

    const { message, fix } = explainUnrecordedSubnet(bigip, subnet);
    return [advise`${message} ${fix}`];
  });
}

function listBigipsWithoutRecord(site: Site): TunnelBigIp[] {
  if (!storesSubnetsInKubernetes(site)) return [];
  return vxlanBigips(site).filter(
    ({ management, entry }) =>
      management === null && entry.subnet === undefined && entry.selfIP === undefined,
  );
}

function explainUnrecordedSubnet(bigip: TunnelBigIp, subnet: Subnet) {
  const cidr = formatSubnet(subnet);
  const edit = suggestSelfIpEdit({ ...bigip, ipv4: { ...bigip.ipv4, subnet } });
  return {
    message: `Only the Node of ${bigip.name} records the subnet ${cidr}. If that Node is deleted, it can return with another subnet, and pods then cannot reach ${bigip.name}.`,
    fix: advise`${edit} If the tunnel already has another self IP in ${cidr}, keep it, and set selfIP to that address instead.`,
  };
}
