// If the site file declares no subnet for a BIG-IP, Kubernetes allocates a podCIDR when the BIG-IP's Node is created. Changes that
// need an address from that subnet are planned with placeholders, and are completed after the Node exists.

import {
  containsAddress,
  formatAddress,
  parseIpv4,
  type Subnet,
} from '../../../../util/net/address.ts';
import { isAddressInSubnet, parseBigipSubnet } from '../../../model/bigip/addresses.ts';
import type { DeviceState } from '../../../model/bigip/device-state.ts';
import type { SelfIp } from '../../../model/bigip/objects.ts';
import { type Change, type DeviceChange, mergePlans, type Plan } from '../../../model/change.ts';
import { type Finding, liveError } from '../../../model/finding.ts';
import { RISK_TRAITS } from '../../../model/risk-traits.ts';
import { UNALLOCATED_SUBNET } from '../../../site/allocated-subnet.ts';
import { VXLAN_ONLY_KEYS } from '../../../site/read-bigip.ts';
import type { Site } from '../../../site/site.ts';

const IPV4_PATTERN = /\b\d{1,3}(?:\.\d{1,3}){3}\b/g;

/** Matches a placeholder such as `podCIDR+10`, which stands for the address at offset 10 in the future subnet. */
export const AWAITED_ADDRESS_PATTERN = /podCIDR\+(\d+)/g;

interface SplitChanges {
  readonly immediate: readonly Change[];
  /** The changes that wait until Kubernetes has allocated the BIG-IP's subnet. */
  readonly deferred: readonly DeviceChange[];
}

/**
 * Splits the plans of BIG-IPs into one plan with the changes that can be applied now, and the changes that must wait for a BIG-IP's podCIDR.
 * Kubernetes allocates it when the BIG-IP's Node is created, so the waiting changes are dropped unless `leasePlans` create that Node.
 */
export function splitChangesAwaitingSubnet(
  devicePlans: readonly Plan[],
  leasePlans: readonly Plan[],
): Pick<SplitChanges, 'deferred'> & { readonly immediate: Plan } {
  const nodeCreations = leasePlans.flatMap(({ changes }) =>
    changes.filter(({ kind, action }) => kind === 'node' && action === 'create'),
  );
  const getsSubnet = ({ place }: Change) => nodeCreations.some(({ about }) => about === place);

  const splits = devicePlans.map((plan) => {
    const { immediate, deferred } = splitAtFirstChangeNeedingPodCidr(plan.changes);
    const immediatePlan = { ...plan, changes: immediate };
    return deferred.every(getsSubnet)
      ? { immediate: immediatePlan, deferred }
      : { immediate: omitTakeovers(immediatePlan), deferred: [] };
  });
  return {
    immediate: mergePlans(splits.map(({ immediate }) => immediate)),
    deferred: splits.flatMap(({ deferred }) => deferred),
  };
}

/** A tunnel without its self IP and its routes takes no traffic from another path. */
function omitTakeovers(plan: Plan): Plan {
  return {
    ...plan,
    risks: plan.risks.filter(({ id }) => !RISK_TRAITS[id].comesFromNewRoute),
    findings: plan.findings.filter(({ rule }) => rule !== 'wider-route'),
  };
}

function splitAtFirstChangeNeedingPodCidr(changes: readonly Change[]): SplitChanges {
  const originals = changes as readonly DeviceChange[];
  const withPlaceholders = originals.map((change) =>
    mapChangeStrings(change, (text) => text.replace(IPV4_PATTERN, toPodCidrPlaceholder)),
  );
  const serialize = (change?: DeviceChange) => JSON.stringify([change?.object, change?.fields]);
  const splitIndex = withPlaceholders.findIndex(
    (change, index) => serialize(change) !== serialize(originals[index]),
  );
  if (splitIndex < 0) return { immediate: changes, deferred: [] };

  return {
    immediate: changes.slice(0, splitIndex),
    deferred: withPlaceholders
      .slice(splitIndex)
      .map((change) => ({ ...change, needs: ['nodes'], awaitsSubnet: true })),
  };
}

/** Replaces an address in the BIG-IP's future podCIDR (`UNALLOCATED_SUBNET`) with `podCIDR+N`. Other addresses are unchanged. */
function toPodCidrPlaceholder(address: string): string {
  const value = parseIpv4(address);
  if (value === null || !containsAddress(UNALLOCATED_SUBNET, value)) return address;
  return `podCIDR+${value - UNALLOCATED_SUBNET.base}`;
}

/** Returns whether an address stands for one in the podCIDR that Kubernetes has yet to allocate. Such an address must not be printed. */
export function isAwaitedAddress(address: string): boolean {
  return isAddressInSubnet(address, UNALLOCATED_SUBNET);
}

/**
 * Returns a planned device whose directly connected networks are those that it has after the allocation. A self IP with the mask of the
 * pod network connects that network, whichever podCIDR it is in. Only the network of such a self IP is meaningful, not its address.
 *
 * @returns the same object if it has no such self IP, because each new object needs its own forwarding table
 */
export function connectAwaitedNetwork(device: DeviceState, site: Site): DeviceState {
  const network = site.network.config.ipv4?.network;
  if (network === undefined) return device;

  const connectsNetwork = ({ address }: SelfIp) =>
    isAwaitedAddress(address) && parseBigipSubnet(address)?.length === network.length;
  if (!device.selfIps.some(connectsNetwork)) return device;

  const baseAddress = formatAddress(4, network.base);
  const selfIps = device.selfIps.map((selfIp) =>
    connectsNetwork(selfIp)
      ? { ...selfIp, address: selfIp.address.replace(IPV4_PATTERN, baseAddress) }
      : selfIp,
  );
  return { ...device, selfIps };
}

/** Replaces the `podCIDR+N` placeholders in a change with addresses of the allocated subnet. Returns an error if the subnet is too small. */
export function resolvePodCidrPlaceholders(
  change: DeviceChange,
  subnet: Subnet,
): DeviceChange | Finding {
  let isTooSmall = false;
  const { awaitsSubnet: _, ...resolvedChange } = mapChangeStrings(change, (text) =>
    text.replace(AWAITED_ADDRESS_PATTERN, (_match, offset: string) => {
      const value = subnet.base + BigInt(offset);
      isTooSmall ||= !containsAddress(subnet, value);
      return formatAddress(4, value);
    }),
  );
  if (!isTooSmall) return resolvedChange;

  const message = `The podCIDR that Kubernetes allocated to ${change.place} is too small. The route to each node needs its own next-hop address from that podCIDR.`;
  const fix = `Set mode: static-routes for ${change.place} in the site file, and omit these keys: ${VXLAN_ONLY_KEYS.join(', ')}.`;
  return liveError('next-hops-exhausted', undefined, message, fix);
}

/** Applies a function to the object path of a change, and to every string in its attributes. */
function mapChangeStrings(change: DeviceChange, transform: (text: string) => string): DeviceChange {
  const mapDeep = <T>(value: T): T => {
    if (typeof value === 'string') return transform(value) as T;
    if (Array.isArray(value)) return value.map(mapDeep) as T;
    if (typeof value !== 'object' || value === null) return value;
    return Object.fromEntries(
      Object.entries(value).map(([key, member]) => [key, mapDeep(member)]),
    ) as T;
  };
  const { object, before, after, fields } = change;
  return { ...change, ...mapDeep({ object, before, after, fields }) };
}
