import { proposeBigipSubnet, proposeSelfIP } from '../../../../core/allocation/propose-subnet.ts';
import { listLeasedSubnets } from '../../../../core/allocation/verdict.ts';
import { filterNodeLeases } from '../../../../core/leases/bigip-lease.ts';
import {
  isAddressInSubnet,
  stripRouteDomainAndMask,
} from '../../../../core/model/bigip/addresses.ts';
import { isFloating } from '../../../../core/model/bigip/objects.ts';
import { BIGIP_KEYS_BY_FAMILY } from '../../../../core/site/read-bigip.ts';
import {
  addressToString,
  clearHostBits,
  formatSubnet,
  parseAddress,
  parseIpv4,
  parseSubnet,
} from '../../../../util/net/address.ts';
import {
  type BigipField,
  type DiscoveredBigip,
  type DiscoveredTunnel,
  type InitFacts,
  listDraftBigipSubnets,
} from '../answers.ts';
import { findMatchingReservation, generateBigipName } from '../existing/import-live.ts';
import { type PartialBigip, parseDraftNetworkConfig, type SiteDraft } from '../site-draft.ts';
import { suggestPublicIP } from './suggest-self-ip.ts';

/**
 * Suggests the default value for one field of a new BIG-IP entry, or undefined if there is none.
 *
 * @param draft the site with only the BIG-IPs that precede the new one
 */
export function suggestBigipField(
  field: BigipField,
  bigip: PartialBigip,
  draft: SiteDraft,
  facts: InitFacts,
): string | undefined {
  const { etcdState } = facts;
  const reservation =
    etcdState === null ? undefined : findMatchingReservation(draft, etcdState, bigip);
  // A BIG-IP with a lease usually has a self IP on its tunnel. Suggest none, because a suggestion could differ from it.
  const isConfigured = reservation !== undefined && reservation.subnet === bigip.subnet;
  const discovered = facts.bigipsByUrl.get(bigip.management?.url ?? '');
  const selfIps = discovered?.selfIps ?? [];

  switch (field) {
    case 'name':
      return generateBigipName(draft.bigips);
    case 'subnet':
      return reservation?.subnet ?? suggestFreeSubnet(draft, facts, 4);
    case 'ipv6Subnet':
      return reservation?.ipv6Subnet ?? suggestFreeSubnet(draft, facts, 6);
    case 'publicIP':
      return suggestPublicIP(selfIps, bigip.mode === 'static-routes', facts);
    case 'publicIPv6':
      return findSoleIpv6Address(selfIps);
    case 'selfIP':
      return isConfigured && mayHaveOverlaySelfIP(discovered, draft)
        ? undefined
        : suggestOverlaySelfIP(bigip, draft, 4);
    case 'selfIPv6':
      return isConfigured ? undefined : suggestOverlaySelfIP(bigip, draft, 6);
    default:
      return undefined;
  }
}

/**
 * Says where a suggested value comes from if it is the only candidate, so that `init` need not prompt for it. Returns undefined otherwise.
 *
 * @param draft the site with only the BIG-IPs that precede the new one
 */
export function describeKnownValue(
  field: BigipField,
  value: string | undefined,
  bigip: PartialBigip,
  draft: SiteDraft,
  { etcdState, bigipsByUrl }: InitFacts,
): string | undefined {
  if (value === undefined) return undefined;
  if (field === 'subnet' || field === 'ipv6Subnet') {
    const reservation = etcdState && findMatchingReservation(draft, etcdState, bigip);
    return reservation?.[field] === value
      ? `The BIG-IP's lease in etcd reserves ${value}.`
      : undefined;
  }
  if (field !== 'publicIP') return undefined;

  const { selfIps, device } = bigipsByUrl.get(bigip.management?.url ?? '') ?? {};
  const candidates = (device?.selfIps ?? [])
    .filter((selfIp) => selfIps?.includes(selfIp.address) && !isFloating(selfIp))
    .map(({ address }) => stripRouteDomainAndMask(address));
  const isOnlyCandidate = candidates.length === 1 && candidates[0] === value;
  return isOnlyCandidate
    ? `The BIG-IP's only non-floating self IP on a VLAN is ${value}.`
    : undefined;
}

/**
 * Derives a field of a BIG-IP entry from a tunnel that already exists on the device.
 *
 * @param preferredSubnet the subnet to choose if the tunnel has self IPs in several
 */
export function readFieldFromTunnel(
  field: BigipField,
  { publicIP, selfIPs }: DiscoveredTunnel,
  bigip: PartialBigip,
  draft: SiteDraft,
  preferredSubnet: string | undefined,
): string | undefined {
  if (field === 'publicIP') return publicIP;
  if (field === 'selfIP') {
    const bigipSubnet = parseSubnet(bigip.subnet ?? '');
    return selfIPs.find((address) => isAddressInSubnet(address, bigipSubnet));
  }

  const range = parseDraftNetworkConfig(draft)?.ipv4;
  if (field !== 'subnet' || !range) return undefined;
  const subnets = selfIPs
    .filter((address) => isAddressInSubnet(address, range.network))
    .map((address) => parseIpv4(address) ?? 0n)
    .map((base) => formatSubnet(clearHostBits({ family: 4, base, length: range.subnetLen })));
  return subnets.find((subnet) => subnet === preferredSubnet) ?? subnets[0];
}

/** Returns false if the BIG-IP was read and has no self IP in the cluster CIDR, as after the device was replaced. */
function mayHaveOverlaySelfIP(discovered: DiscoveredBigip | undefined, draft: SiteDraft): boolean {
  const clusterCidr = parseDraftNetworkConfig(draft)?.ipv4?.network ?? null;
  return (
    discovered?.device?.selfIps.some(({ address }) => isAddressInSubnet(address, clusterCidr)) ??
    true
  );
}

function findSoleIpv6Address(selfIps: readonly string[]): string | undefined {
  const addresses = selfIps
    .map((text) => stripRouteDomainAndMask(text))
    .filter((text) => text.includes(':'));
  return addresses.length === 1 ? addresses[0] : undefined;
}

function suggestFreeSubnet(draft: SiteDraft, facts: InitFacts, family: 4 | 6): string | undefined {
  const config = parseDraftNetworkConfig(draft);
  const range = family === 4 ? config?.ipv4 : config?.ipv6;
  if (!range) return undefined;

  const leases = facts.etcdState?.leases ?? [];
  const usedSubnets = [
    ...listLeasedSubnets(leases, family),
    ...listDraftBigipSubnets(draft, family),
  ];
  const subnet = proposeBigipSubnet(
    range,
    usedSubnets,
    listLeasedSubnets(filterNodeLeases(leases, []), family),
  );
  return subnet === null ? undefined : formatSubnet(subnet);
}

function suggestOverlaySelfIP(
  bigip: PartialBigip,
  draft: SiteDraft,
  family: 4 | 6,
): string | undefined {
  const keys = BIGIP_KEYS_BY_FAMILY[family];
  const subnet = parseSubnet(bigip[keys.subnet] ?? '');
  if (subnet === null) return undefined;

  const previousBigip = draft.bigips.findLast((entry) => entry[keys.selfIP] !== undefined);
  const previousSubnet = parseSubnet(previousBigip?.[keys.subnet] ?? '');
  const previousSelfIP = parseAddress(previousBigip?.[keys.selfIP] ?? '');
  const previous =
    previousSubnet && previousSelfIP ? { subnet: previousSubnet, selfIP: previousSelfIP } : null;
  const selfIP = proposeSelfIP(subnet, previous);
  return selfIP === null ? undefined : addressToString(selfIP);
}
