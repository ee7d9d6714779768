/** Reports pods whose address is outside the pod subnet of their node, for example because the node once had another subnet. */

import { extractNamespace } from '../../../../../core/cis/publication.ts';
import { CNI_DRIVERS } from '../../../../../core/cni/registry.ts';
import type { Lease } from '../../../../../core/flannel/lease.ts';
import { filterPodLeases } from '../../../../../core/leases/bigip-lease.ts';
import { createLeaseLookupByNodeAddress } from '../../../../../core/leases/former-subnets.ts';
import { filterManagedNodes } from '../../../../../core/leases/from-nodes.ts';
import { storesSubnetsInKubernetes } from '../../../../../core/leases/leases.ts';
import { createLeaseLookupByAddress } from '../../../../../core/leases/pod-placement.ts';
import {
  isAddressInSubnet,
  parseBigipSubnet,
  stripRouteDomainAndMask,
} from '../../../../../core/model/bigip/addresses.ts';
import type { Pod } from '../../../../../core/model/pod.ts';
import { isFromExport, listReadItems } from '../../../../../core/model/reading.ts';
import { getKnownNodes, getObservedDevice } from '../../../../../core/model/state.ts';
import { createLeaseLookupByNode } from '../../../../../core/plan/nodes/match-nodes.ts';
import { scopeToSite } from '../../../../../core/site/route-domain.ts';
import { isMarkedUp, mayCarryTraffic } from '../../../../../core/traffic/member-state.ts';
import { isPathMissing } from '../../../../../core/traffic/paths/paths.ts';
import { getResolver } from '../../../../../core/traffic/routing/resolver.ts';
import { groupBy } from '../../../../../util/group-by.ts';
import { parseAddress } from '../../../../../util/net/address.ts';
import { quoteShellWord } from '../../../../../util/shell-quote.ts';
import { pluralize, truncatedList } from '../../../../../util/wording.ts';
import type { CheckContextWithLeases } from '../../check-context.ts';
import type { CheckDetails } from '../../findings.ts';
import { BREAKS_LATER, type Impact } from '../../findings.ts';
import { listPathNodes } from '../../paths/pod-paths.ts';
import { listClusterMembers } from '../../site-traffic.ts';
import { areAllOutsidePodNetwork, explainPodsOutsideNetwork } from './pods-outside-network.ts';

/** A pod whose IP is outside its node's pod subnet. `lease` is the node's current lease. `node` holds the node's IP if its name is unknown. */
interface StrayPod extends Pick<Pod, 'node' | 'ip' | 'name'> {
  readonly lease: Lease;
}

const MAX_PODS_SHOWN = 10;

/** This advice applies if the BIG-IP has no route to the new subnet yet. Recreating the pods first would make them unreachable. */
const ROUTE_FIRST_ADVICE =
  'These pods may still serve traffic through the old route. First create the missing path to the new subnet, as the BIG-IP checks in this report describe. Then recreate the pods.';

/** The stray pods of one node. */
interface StrayPodGroup {
  readonly lease: Lease;
  readonly pods: readonly StrayPod[];
  /** True if none of the node's known pods lies in the pod network. */
  readonly isOutsideNetwork: boolean;
}

/** Reports each node whose pods have IPs outside its pod subnet. It is a failure if a pool uses one of those pods, and otherwise a warning. */
export function checkOldPodAddresses(context: CheckContextWithLeases): void {
  const { site, observed, trafficByBigip } = context;
  const groups = findNodesOutsidePodNetwork(context);
  // Without a BIG-IP, nothing shows that a single pod in another network, as with Multus, is a problem.
  const hasOnlyEtcdAndCluster =
    !storesSubnetsInKubernetes(site) &&
    trafficByBigip.size === 0 &&
    !isFromExport(observed.serviceSlices);
  const otherGroups = hasOnlyEtcdAndCluster ? [] : findNodesWithStrayPods(context);
  const reportedLeases = new Set(groups.map(({ lease }) => lease));
  reportStrayPods(
    [...groups, ...otherGroups.filter(({ lease }) => !reportedLeases.has(lease))],
    context,
  );
}

/** Reports only the nodes on which no known pod lies in the pod network. */
export function checkPodsOutsideNetwork(context: CheckContextWithLeases): void {
  reportStrayPods(findNodesOutsidePodNetwork(context), context);
}

function findNodesOutsidePodNetwork(context: CheckContextWithLeases): StrayPodGroup[] {
  const { site, observed } = context;
  const knownPods = [...listReadItems(observed.pods), ...(observed.duplicateIpPods ?? [])];
  const strayPods = findPodsOutsideNodeSubnet(knownPods, context);
  if (strayPods.length === 0) return [];

  const podsByNode = groupBy(knownPods, ({ node }) => node);
  return [...groupBy(strayPods, ({ lease }) => lease)].flatMap(([lease, pods]) =>
    areAllOutsidePodNetwork(podsByNode.get(pods[0].node) ?? [], lease, site)
      ? [{ lease, pods, isOutsideNetwork: true }]
      : [],
  );
}

function findNodesWithStrayPods(context: CheckContextWithLeases): StrayPodGroup[] {
  const { observed } = context;
  const strayPods =
    observed.pods.state === 'read'
      ? findPodsOutsideNodeSubnet(observed.pods.value, context)
      : findMembersInFormerSubnets(context);
  const podsByLease = groupBy(strayPods, ({ lease }) => lease);
  return [...podsByLease].map(([lease, pods]) => ({ lease, pods, isOutsideNetwork: false }));
}

function reportStrayPods(
  groups: readonly StrayPodGroup[],
  { observed, trafficByBigip, report }: CheckContextWithLeases,
): void {
  if (groups.length === 0) return;

  const membersByIP = groupBy(listClusterMembers(trafficByBigip), ({ address }) =>
    stripRouteDomainAndMask(address),
  );
  const duplicateIps = new Set(observed.duplicateIpPods?.map(({ ip }) => ip));
  const unroutedNodes = new Set(
    [...trafficByBigip.values()].flatMap(({ paths }) => listPathNodes(paths.filter(isPathMissing))),
  );

  for (const { lease, pods, isOutsideNetwork } of groups) {
    const node = pods[0]?.node ?? lease.name;
    const allMembers = pods.flatMap(({ ip }) => membersByIP.get(ip) ?? []);
    const mustRouteFirst = unroutedNodes.has(lease.name) && allMembers.some(mayCarryTraffic);
    // A trace finds other failures by the member's node, but an address outside the pod network belongs to no node.
    const pools = [...new Set(allMembers.map(({ pool }) => pool))];
    const explanation = isOutsideNetwork
      ? { pools, ...explainPodsOutsideNetwork(node, lease, formatPodList(pods), mustRouteFirst) }
      : {
          message: describePodsOutsideNodeSubnet(node, pods),
          ...(mustRouteFirst ? { advice: ROUTE_FIRST_ADVICE } : suggestRecreatingPods(node, pods)),
        };
    const details = { subjects: [node], ...explanation };

    // A member with a duplicate IP may stand for a pod on another node.
    const members = allMembers.filter(
      ({ address }) => !duplicateIps.has(stripRouteDomainAndMask(address)),
    );
    if (members.length === 0) {
      report.warn('nodes-lease', details);
      continue;
    }
    // A member that is up relies on a stale route, which stops working when another node gets the former subnet.
    const cutOffMembers = members.filter((member) => !isMarkedUp(member));
    // Members are assigned to nodes by subnet. If another node has the former subnet now, include that node too.
    const nodes = [...new Set([lease.name, ...members.flatMap((member) => member.node ?? [])])];
    const impact: Impact =
      cutOffMembers.length > 0
        ? [
            { what: 'members', members: cutOffMembers },
            { what: 'suspected-paths', nodes },
          ]
        : BREAKS_LATER;
    report.problem('nodes-lease', { ...details, impact });
  }
}

/**
 * Finds the pods of Services whose IP is outside their node's pod subnet, or outside all pod subnets if the CNI plugin lets nodes borrow
 * addresses.
 */
function findPodsOutsideNodeSubnet(
  pods: readonly Pod[],
  { site, observed, leases }: CheckContextWithLeases,
): StrayPod[] {
  const podLeases = filterPodLeases(leases, site);
  const findLeaseByAddress = createLeaseLookupByAddress(podLeases);
  const findNodeLeases = createLeaseLookupByNode(podLeases, site.kubernetes.nodes);
  const leaseByNode = new Map(
    storesSubnetsInKubernetes(site)
      ? podLeases.map((lease) => [lease.object, lease])
      : filterManagedNodes(getKnownNodes(observed.nodes), site).flatMap((node) => {
          const [lease, ...otherLeases] = findNodeLeases(node);
          return lease && otherLeases.length === 0 ? [[node.name, lease] as const] : [];
        }),
  );

  const { borrowsAddresses } = CNI_DRIVERS[site.cni];
  const isStray = ({ ip }: Pod, { subnets }: Lease) => {
    const family = parseAddress(ip)?.family;
    // Another check reports nodes without a subnet. Their pods are valid in any node's subnet if the CNI plugin borrows addresses, so only a
    // pod outside all of them is reported.
    if (subnets.length === 0) return borrowsAddresses && findLeaseByAddress(ip) === undefined;
    if (!subnets.some((subnet) => subnet.family === family)) return false;
    return borrowsAddresses
      ? findLeaseByAddress(ip) === undefined
      : !subnets.some((subnet) => isAddressInSubnet(ip, subnet));
  };
  return pods.flatMap((pod) => {
    const lease = leaseByNode.get(pod.node);
    return lease && isStray(pod, lease) ? [{ ...pod, lease }] : [];
  });
}

/** Finds the pool members that are outside all pod subnets, but whose route points to a current node. It is the fallback if pods cannot be listed. */
function findMembersInFormerSubnets(context: CheckContextWithLeases): StrayPod[] {
  const { site, observed, leases, trafficByBigip } = context;
  const members = listClusterMembers(trafficByBigip);
  const unplacedMembers = members.filter(({ kind, node }) => kind === 'pod' && node === null);
  if (unplacedMembers.length === 0) return [];

  const findReturnedNode = createLeaseLookupByNodeAddress(filterPodLeases(leases, site), site);
  const routesToNodes = site.bigips.flatMap(({ name }) => {
    const device = getObservedDevice(observed, name);
    if (device === null) return [];
    const resolver = getResolver(device);
    return scopeToSite(device, site, name).routes.flatMap((route) => {
      const address = resolver.identifyNode(route);
      const lease = findReturnedNode(address);
      const subnet = parseBigipSubnet(route.network);
      // A former pod subnet has the same prefix length as the current one. Any other route merely uses the node as a router.
      if (!subnet || !lease?.subnets.some(({ length }) => length === subnet.length)) return [];
      const node = storesSubnetsInKubernetes(site) ? lease.object : address;
      return [{ subnets: [subnet], lease, node }];
    });
  });

  const findRoute = createLeaseLookupByAddress(routesToNodes);
  const ips = new Set(unplacedMembers.map(({ address }) => stripRouteDomainAndMask(address)));
  return [...ips].flatMap((ip) => {
    const route = findRoute(ip);
    return route ? [{ ip, node: route.node, lease: route.lease }] : [];
  });
}

function describePodsOutsideNodeSubnet(node: string, pods: readonly StrayPod[]): string {
  return `Node ${node} runs ${pluralize(pods.length, 'pod')} with an IP outside the Node's pod subnets: ${formatPodList(pods)}.`;
}

function formatPodList(pods: readonly StrayPod[]): string {
  const labels = pods.map(({ name, ip }) => (name ? `${name} (${ip})` : ip));
  return truncatedList(labels, MAX_PODS_SHOWN);
}

function suggestRecreatingPods(
  node: string,
  pods: readonly StrayPod[],
): Pick<CheckDetails, 'remediation' | 'advice'> {
  const explanation =
    'A pod keeps its address until it is recreated, so restarting the CNI plugin does not help.';
  const bridgeHint = `If the new pods get old addresses or do not start, reboot ${node}, because its pod bridge may have another subnet.`;
  const qualifiedNames = pods.flatMap(({ name }) => name ?? []);
  if (qualifiedNames.length < pods.length) {
    return { advice: `Recreate these pods. ${explanation} ${bridgeHint}` };
  }

  const namesByNamespace = groupBy(qualifiedNames, extractNamespace);
  const commands = [...namesByNamespace].map(([namespace, names]) => {
    const podNames = names.map((name) => quoteShellWord(name.slice(namespace.length + 1)));
    return `kubectl -n ${quoteShellWord(namespace)} delete pod ${podNames.join(' ')}`;
  });
  const interrupts =
    'These pods stop. A pod that has no controller, such as a Deployment, is not recreated.';
  return {
    remediation: { commands, interrupts },
    advice: `${explanation} Also recreate the pods with old addresses that belong to no Service. ${bridgeHint}`,
  };
}
