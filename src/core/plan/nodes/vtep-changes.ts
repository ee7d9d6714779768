// CIS builds a BIG-IP's FDB from the Node annotations. If etcd is restored from an old snapshot, its leases have outdated MACs, and
// copying those to the Nodes cuts off every node. A pool member that is up shows that a Node's current annotations work.

import type { Subnet } from '../../../util/net/address.ts';
import { truncatedList } from '../../../util/wording.ts';
import { PUBLIC_IP } from '../../flannel/annotations.ts';
import { getObservedLeases } from '../../leases/leases.ts';
import { createLeaseLookupByAddress } from '../../leases/pod-placement.ts';
import { resolveRouteDomain } from '../../leases/resolve-site.ts';
import { type DeviceState, scopeToRouteDomain } from '../../model/bigip/device-state.ts';
import type { PoolMember } from '../../model/bigip/objects.ts';
import type { Risk } from '../../model/risk.ts';
import { getObservedDevice, type ObservedState } from '../../model/state.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import { type Site, type TunnelBigIp, vxlanBigips } from '../../site/site.ts';
import { isMarkedUp } from '../../traffic/member-state.ts';
import { getResolver, type Resolver } from '../../traffic/routing/resolver.ts';
import { assessReplacedMacs, matchObservedNodes } from './annotations.ts';
import { parseNodeMac, separateSupersededLeases } from './superseded-leases.ts';

/** A Node whose annotations name another VTEP MAC or address than its lease does. */
export interface VtepChange {
  readonly nodeName: string;
  /** The subnets of the Node's lease. */
  readonly subnets: readonly Subnet[];
  /** Without a `public-ip` annotation, CIS uses the Node's address. */
  readonly annotated: { readonly mac: string; readonly publicIP: string | undefined };
  readonly leased: { readonly mac: string; readonly publicIP: string };
}

/** Lists the Nodes whose annotated VTEP would be replaced. A Node without an annotated MAC has nothing to lose, and is omitted. */
export function listVtepChanges(site: Site, observed: ObservedState): VtepChange[] {
  const leases = getObservedLeases(observed, site) ?? [];
  const subnetsByKey = new Map(leases.map(({ object, subnets }) => [object, subnets]));
  const { current } = separateSupersededLeases(matchObservedNodes(observed, site), observed);

  return current.flatMap(({ node, lease: { key, mac, publicIP } }) => {
    const annotatedMac = parseNodeMac(node);
    const annotatedIP = node.annotations[PUBLIC_IP];
    if (!annotatedMac || (annotatedMac === mac && annotatedIP === publicIP)) return [];
    return {
      nodeName: node.name,
      subnets: subnetsByKey.get(key) ?? [],
      annotated: { mac: annotatedMac, publicIP: annotatedIP },
      leased: { mac, publicIP },
    };
  });
}

/** Lists the BIG-IPs whose FDB CIS builds from the Node annotations. */
export function listCisBigips(site: Site): TunnelBigIp[] {
  return vxlanBigips(site).filter(({ cis }) => cis);
}

/** Reports the annotation changes that may replace a working VTEP with an outdated one. */
export function assessVtepChanges(site: Site, observed: ObservedState): Risk[] {
  return [...assessReplacedMacs(observed, site), ...assessLiveMembers(site, observed)];
}

/** Reports the annotation changes that would cut off pool members that are up. A BIG-IP that was not read adds no risk. */
function assessLiveMembers(site: Site, observed: ObservedState): Risk[] {
  const unitsWithMembers = listCisBigips(site).flatMap((bigip) => {
    const device = getObservedDevice(observed, bigip.name);
    return device !== null && device.members.length > 0 ? { bigip, device } : [];
  });
  // Comparing thousands of Nodes with their leases would delay each annotation of `watch`, which plans without the pools.
  if (unitsWithMembers.length === 0) return [];

  const changes = listVtepChanges(site, observed);
  return unitsWithMembers.flatMap(({ bigip, device }) => {
    const nodeNames = [...findLiveMemberPerNode(changes, bigip, device).keys()];
    return nodeNames.length > 0 ? [createVtepInUseRisk(bigip.name, nodeNames)] : [];
  });
}

export function createVtepInUseRisk(bigipName: string, nodeNames: readonly string[]): Risk {
  const objects = nodeNames.toSorted();
  const message = `The annotations of ${truncatedList(objects)} would get another VTEP MAC or address, although ${bigipName} has pool members that are up through the current one. If the leases are outdated, for example because etcd was restored, CIS would cut off those members.`;
  return { id: 'members-redirected', place: 'nodes', objects, message };
}

/**
 * For each Node, finds a pool member that is up and that the BIG-IP reaches through the Node's annotated VTEP.
 *
 * @returns the members by Node name, from as few pools as their order allows
 */
export function findLiveMemberPerNode(
  changes: readonly VtepChange[],
  bigip: TunnelBigIp,
  device: DeviceState,
): ReadonlyMap<string, PoolMember> {
  const resolver = getResolver(device);
  const changesOfUsedVteps = changes.filter(({ annotated, leased }) => {
    const endpoint = resolver.findEndpoint(annotated.mac);
    const isInFdb = endpoint !== null && endpoint === (annotated.publicIP ?? endpoint);
    return isInFdb && (annotated.mac !== leased.mac || endpoint !== leased.publicIP);
  });
  if (changesOfUsedVteps.length === 0) return new Map();

  const { routeDomain } = resolveDeviceNames(resolveRouteDomain(bigip, device));
  const findChange = createChangeLookupByMember(changesOfUsedVteps, resolver);
  const memberByNode = new Map<string, PoolMember>();
  for (const member of scopeToRouteDomain(device, routeDomain).members) {
    const change = isMarkedUp(member) ? findChange(member) : undefined;
    if (change) memberByNode.getOrInsert(change.nodeName, member);
  }
  return memberByNode;
}

/**
 * Creates a function that finds the Node to whose annotated MAC a member's traffic goes. The ARP entries take precedence over the
 * subnets, because an outdated lease can also have an outdated subnet.
 */
function createChangeLookupByMember(
  changes: readonly VtepChange[],
  resolver: Resolver,
): (member: PoolMember) => VtepChange | undefined {
  const changeByMac = new Map(changes.map((change) => [change.annotated.mac, change]));
  const findChangeBySubnet = createLeaseLookupByAddress(changes);

  return ({ address }) => {
    const entry = resolver.resolveAddress(address)?.entry;
    const gateway = entry?.kind === 'route' ? entry.object.gateway : null;
    const arpEntry = resolver.findArpEntry(gateway ?? address);
    if (arpEntry !== null) return changeByMac.get(arpEntry.macAddress);
    // A gateway without a static ARP entry is outside the tunnel.
    return gateway === null ? findChangeBySubnet(address) : undefined;
  };
}
