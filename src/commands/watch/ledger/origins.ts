// Records whether a change of the leases or Nodes arrived as an event or in a full list. A list may come from a restored snapshot or from
// another cluster. An event cannot, because it continues the state that the same source served before.

import { isDeepStrictEqual } from 'node:util';
import { BACKEND_DATA, parseVtepMacAsJson } from '../../../core/flannel/annotations.ts';
import { getLeaseVtepMac, type Lease } from '../../../core/flannel/lease.ts';
import { buildLeasesFromNodes } from '../../../core/leases/from-nodes.ts';
import { storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import { listLeaseNodeIps, listNodeIps } from '../../../core/leases/node-addresses.ts';
import { type KubeNode, parsePodSubnets } from '../../../core/model/kube-node.ts';
import type { VtepChange } from '../../../core/plan/nodes/vtep-changes.ts';
import type { NodeWatchEvent } from '../../../providers/kubernetes/watch-nodes.ts';
import { formatSubnet } from '../../../util/net/address.ts';
import type { Ledger } from './ledger.ts';

/** An autoscaling cluster reuses its subnets without end, so only this many former addresses are remembered for each. */
const MAX_FORMER_ADDRESSES = 64;

/** Records a change of the leases. For an event, it is enough to pass the leases that the event concerns. */
export function recordLeases(
  ledger: Ledger,
  origin: 'event' | 'list',
  oldLeases: readonly Lease[],
  newLeases: readonly Lease[],
): void {
  const isAffected = origin === 'list' ? () => true : createAffectedLeaseTest(oldLeases, newLeases);
  const before = indexAddressesBySubnet(oldLeases.filter(isAffected));
  const after = indexAddressesBySubnet(newLeases.filter(isAffected));
  if (isDeepStrictEqual(before, after)) return;
  const isUnchanged = (subnet: string) =>
    after.has(subnet) && isDeepStrictEqual(before.get(subnet), after.get(subnet));

  if (origin === 'list') {
    ledger.hasNewList = true;
    const stillValid = [...ledger.events.formerAddresses].filter(([subnet]) => isUnchanged(subnet));
    ledger.events = { formerAddresses: new Map(stillValid), newSubnets: new Set() };
    return;
  }

  const formerAddresses = new Map(ledger.events.formerAddresses);
  for (const [subnet, oldAddresses] of before) {
    if (isUnchanged(subnet)) continue;
    const recorded = [...(formerAddresses.get(subnet) ?? [])];
    const earlier = recorded.filter((address) => !oldAddresses.has(address));
    formerAddresses.set(
      subnet,
      new Set([...earlier, ...oldAddresses].slice(-MAX_FORMER_ADDRESSES)),
    );
  }

  const newSubnets = new Set(ledger.events.newSubnets);
  for (const subnet of after.keys())
    if (!before.has(subnet) && !formerAddresses.has(subnet)) newSubnets.add(subnet);
  ledger.events = { formerAddresses, newSubnets };
}

/** Selects the leases that an event has added, replaced or removed, and those that may share a subnet with them. Indexing all leases is slow. */
function createAffectedLeaseTest(
  oldLeases: readonly Lease[],
  newLeases: readonly Lease[],
): (lease: Lease) => boolean {
  const changedLeases = new Set(oldLeases);
  for (const lease of newLeases) {
    if (changedLeases.has(lease)) changedLeases.delete(lease);
    else changedLeases.add(lease);
  }

  const changedSubnets = [...changedLeases].flatMap(({ subnets }) => subnets);
  const baseAddresses = new Set(changedSubnets.map(({ base }) => base));
  return ({ subnets }) => subnets.some(({ base }) => baseAddresses.has(base));
}

/** @param knownNodes the Nodes by name, before the event is applied */
export function recordNodes(
  ledger: Ledger,
  event: NodeWatchEvent,
  knownNodes: ReadonlyMap<string, KubeNode>,
): void {
  if (event.kind === 'lost') return;
  const toLeases = (nodes: readonly KubeNode[]) =>
    storesSubnetsInKubernetes(ledger.site) ? buildLeasesFromNodes(nodes, ledger.site) : [];

  if (event.kind === 'all') {
    ledger.hasNewList = true;
    for (const node of event.nodes) recordListedNode(ledger, knownNodes.get(node.name), node);
    const listedNames = new Set(event.nodes.map(({ name }) => name));
    for (const name of ledger.formerAddressesByNode.keys())
      if (!listedNames.has(name)) ledger.formerAddressesByNode.delete(name);
    recordLeases(ledger, 'list', toLeases([...knownNodes.values()]), toLeases(event.nodes));
    return;
  }

  const previous = knownNodes.get(event.kind === 'gone' ? event.name : event.node.name);
  if (event.kind === 'gone') ledger.formerAddressesByNode.delete(event.name);
  else recordChangedNode(ledger, previous, event.node);
  const newLeases = event.kind === 'gone' ? [] : toLeases([event.node]);
  recordLeases(ledger, 'event', previous ? toLeases([previous]) : [], newLeases);
}

function recordChangedNode(ledger: Ledger, previous: KubeNode | undefined, node: KubeNode): void {
  for (const subnet of listNewSubnets(previous, node)) ledger.listedAt.delete(subnet);
  if (previous === undefined || previous.uid !== node.uid) {
    ledger.formerAddressesByNode.delete(node.name);
    return;
  }

  const formerAddresses = new Set(ledger.formerAddressesByNode.get(node.name));
  for (const address of listAddressesAndMac(previous)) formerAddresses.add(address);
  for (const address of listAddressesAndMac(node)) formerAddresses.delete(address);
  ledger.formerAddressesByNode.set(node.name, formerAddresses);
}

function recordListedNode(ledger: Ledger, previous: KubeNode | undefined, node: KubeNode): void {
  const isSameMachine =
    previous !== undefined &&
    previous.uid === node.uid &&
    isDeepStrictEqual(listAddressesAndMac(previous), listAddressesAndMac(node));
  if (!isSameMachine) ledger.formerAddressesByNode.delete(node.name);

  for (const subnet of listNewSubnets(isSameMachine ? previous : undefined, node))
    ledger.listedAt.set(subnet, ledger.clock.monotonicMs());
}

/**
 * Records all current differences between leases and Node annotations. Returns those that a list has revealed and no event has altered,
 * and whether any of them is new since the previous call.
 */
export function recordVtepChanges(ledger: Ledger, changes: readonly VtepChange[]) {
  const isKnown = (change: VtepChange) => ledger.listedVtepKeys.has(formatChangeKey(change));
  const candidates = ledger.hasNewList ? changes : changes.filter(isKnown);
  // A list can follow an event before the event's annotation is written.
  const listed = candidates.filter((change) => !isLeaseFromEvent(ledger, change));
  const hasNewChange = !listed.every(isKnown);

  ledger.hasNewList = false;
  ledger.listedVtepKeys = new Set(listed.map(formatChangeKey));
  return { listed, hasNewChange };
}

function isLeaseFromEvent(ledger: Ledger, { subnets }: VtepChange): boolean {
  const { formerAddresses, newSubnets } = ledger.events;
  return subnets
    .map(formatSubnet)
    .some((cidr) => formerAddresses.has(cidr) || newSubnets.has(cidr));
}

function formatChangeKey({ nodeName, annotated, leased }: VtepChange): string {
  return [nodeName, annotated.mac, annotated.publicIP, leased.mac, leased.publicIP].join(' ');
}

/** Maps each leased subnet to the IP and MAC addresses of the node that holds it. */
export function indexAddressesBySubnet(
  leases: readonly Lease[],
): ReadonlyMap<string, ReadonlySet<string>> {
  const addressesBySubnet = new Map<string, ReadonlySet<string>>();
  for (const lease of leases) {
    const mac = getLeaseVtepMac(lease);
    const addresses = [...listLeaseNodeIps(lease), ...(mac === null ? [] : [mac])];
    for (const subnet of lease.subnets.map(formatSubnet)) {
      const otherAddresses = addressesBySubnet.get(subnet) ?? [];
      addressesBySubnet.set(subnet, new Set([...otherAddresses, ...addresses]));
    }
  }
  return addressesBySubnet;
}

/** Lists a Node's IP addresses, and the MAC of its VXLAN device if it has one. */
function listAddressesAndMac(node: KubeNode): string[] {
  const mac = parseVtepMacAsJson(node.annotations[BACKEND_DATA] ?? '')?.toLowerCase();
  return [...listNodeIps(node, { includesAnnotations: true }), ...(mac ? [mac] : [])];
}

function listNewSubnets(previous: KubeNode | undefined, node: KubeNode): string[] {
  const podCIDRs = node.podCIDRs.filter((podCIDR) => !previous?.podCIDRs.includes(podCIDR));
  return parsePodSubnets({ podCIDRs }).map(formatSubnet);
}
