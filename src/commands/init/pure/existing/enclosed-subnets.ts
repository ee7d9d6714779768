// In a manual setup, flannel may have allocated node subnets on both sides of a BIG-IP's subnet. No allocation range can then exclude
// that subnet without taking a subnet from a running node. `init` keeps the range, and has the site file ignore the rule against it.

import { describeEnclosedSubnets } from '../../../../core/allocation/range-findings.ts';
import { assessAllocationRange } from '../../../../core/allocation/verdict.ts';
import { getRangeBoundKeys } from '../../../../core/flannel/network-config.ts';
import { isAddressInSubnet } from '../../../../core/model/bigip/addresses.ts';
import { formatSubnet, type Subnet } from '../../../../util/net/address.ts';
import { type InitFacts, listDraftBigipSubnets } from '../answers.ts';
import { type FlannelDocument, parseDraftNetworkConfig, type SiteDraft } from '../site-draft.ts';
import { importNetworkConfig } from './import-live.ts';

/**
 * Ignores the rule `range-includes-bigip` in a new site file if its range is the one in etcd, and every BIG-IP subnet in that range
 * is already in use: it has a lease, or a self IP on a tunnel. In the second case, `apply` restores the lease.
 */
export function keepRangeAroundEnclosedSubnets(
  draft: SiteDraft,
  { etcdState, existing, bigipsByUrl }: InitFacts,
): { readonly draft: SiteDraft; readonly warnings: readonly string[] } {
  const unchanged = { draft, warnings: [] };
  const config = parseDraftNetworkConfig(draft);
  const liveNetwork = etcdState && importNetworkConfig(etcdState)?.network;
  if (existing || config === null || !liveNetwork) return unchanged;

  const tunnels = [...bigipsByUrl.values()].flatMap((bigip) => bigip.tunnels);
  const tunnelSelfIPs = tunnels.flatMap(({ selfIPs }) => selfIPs);
  const hasSelfIP = (subnet: Subnet) => tunnelSelfIPs.some((ip) => isAddressInSubnet(ip, subnet));

  const leaseWarnings: string[] = [];
  const enclosedSubnets: Subnet[] = [];
  for (const range of [config.ipv4, config.ipv6].filter((candidate) => candidate !== null)) {
    const bigipSubnets = listDraftBigipSubnets(draft, range.family);
    const verdict = assessAllocationRange(range, bigipSubnets, etcdState.leases);
    if (verdict.kind === 'excluded') continue;

    const isLiveRange = getRangeBoundKeys(range.family).every(
      (key) => (draft.network as FlannelDocument)[key] === liveNetwork[key],
    );
    if (!isLiveRange || !verdict.unleasedSubnets.every(hasSelfIP)) return unchanged;
    enclosedSubnets.push(...verdict.includedSubnets);
    leaseWarnings.push(...verdict.unleasedSubnets.map(describeMissingLease));
  }
  if (enclosedSubnets.length === 0) return unchanged;

  const reason = describeEnclosedSubnets(enclosedSubnets);
  const warning = `${reason} The site file therefore keeps the allocation range, and ignores the rule range-includes-bigip. flannel does not allocate a subnet while its lease exists, so do not delete a BIG-IP's lease.`;
  return {
    draft: {
      ...draft,
      ignore: [...(draft.ignore ?? []), { rule: 'range-includes-bigip', reason }],
    },
    warnings: [warning, ...leaseWarnings],
  };
}

function describeMissingLease(subnet: Subnet): string {
  return `The lease of ${formatSubnet(subnet)} is missing. Until apply restores the lease, flannel can allocate that subnet to a new node.`;
}
