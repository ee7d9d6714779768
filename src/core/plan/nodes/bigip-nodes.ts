/**
 * When flannel stores its leases in Kubernetes, it learns about tunnel endpoints only from Nodes. Each BIG-IP in VXLAN
 * mode therefore needs a placeholder Node with its subnet, VTEP address and VTEP MAC.
 */

import { addressToString, formatSubnet, sameSubnet } from '../../../util/net/address.ts';
import { isAssignableMac } from '../../../util/net/mac.ts';
import {
  BACKEND_DATA,
  diffBigipNodeAnnotations,
  FLANNEL_ANNOTATION_PREFIX,
  readMacLikeFlanneld,
} from '../../flannel/annotations.ts';
import { parseBackendData } from '../../flannel/lease.ts';
import type { NetworkConfig } from '../../flannel/network-config.ts';
import { findRequiredLeaseVni, isWrongLeaseVni } from '../../flannel/windows-vni.ts';
import {
  findMisaddressedNode,
  resolveSubnetsWithMisaddressedNodes,
} from '../../leases/misaddressed-node.ts';
import { reportWrongVni } from '../../leases/rules.ts';
import { advise, citeCommand } from '../../model/advice.ts';
import { type Change, EMPTY_PLAN, type NodeChange, type Plan } from '../../model/change.ts';
import { liveWarning } from '../../model/finding.ts';
import { type KubeNode, parseIpv4PodSubnet } from '../../model/kube-node.ts';
import type { Risk } from '../../model/risk.ts';
import { getKnownNodes, getObservedDevice, type ObservedState } from '../../model/state.ts';
import { findBigipNode, isUnallocatedSubnet } from '../../site/allocated-subnet.ts';
import {
  type BigIp,
  MAC_FROM_DEVICE,
  routedBigips,
  type Site,
  type TunnelBigIp,
  vxlanBigips,
} from '../../site/site.ts';
import { type ApplyOptions, DEFAULT_APPLY_OPTIONS } from '../options.ts';
import { addListToNodeChange } from '../replaced-lists.ts';
import { buildNodeChange } from './annotations.ts';
import {
  checkBigipNodeAllowed,
  checkDirectRoutingBypass,
  checkUnknownCloudProvider,
  reportSharedTunnelMac,
  reportUnknownTunnelMac,
  reportUnusableTunnelMac,
  warnIfClusterCidrUnreadable,
  warnNodeNeverReady,
} from './bigip-node-findings.ts';
import { assessPodCidrOrder, checkClusterUsesNetwork } from './bigip-node-pod-cidr.ts';
import { checkSelfIpInPodCidr } from './bigip-node-self-ip.ts';
import { checkAllocatedSubnet } from './bigip-node-subnet.ts';
import { checkTunnelMatchesCluster } from './cluster-checks.ts';
import { guardNodeCorrection } from './misaddressed-node.ts';
import { checkNodesRunVxlan } from './node-backend.ts';

/** With `rewrite`, a Node whose VNI is missing or too large is corrected. */
type NodeOptions = Pick<ApplyOptions, 'rewrite' | 'recordsReplacements'>;

/**
 * Plans the placeholder Node of each BIG-IP in VXLAN mode.
 *
 * @param declaredSite the site as in its file, without the subnets that Kubernetes has allocated
 * @param pendingTunnels the names of the BIG-IPs whose tunnel this plan creates
 */
export function planBigipNodes(
  declaredSite: Site,
  observed: ObservedState,
  pendingTunnels: ReadonlySet<string>,
  options: NodeOptions = DEFAULT_APPLY_OPTIONS,
): Plan {
  if (observed.nodes.state !== 'read') return EMPTY_PLAN;
  const nodes = observed.nodes.value;
  const site = resolveSubnetsWithMisaddressedNodes(declaredSite, observed);

  const plans = vxlanBigips(site).map((bigip) => {
    const { name } = bigip;
    const plan = planBigipNode(bigip, site, nodes, observed, {
      ...options,
      isTunnelPending: pendingTunnels.has(name),
    });
    return { ...plan, findings: plan.findings.map((finding) => ({ ...finding, about: name })) };
  });
  // Kubernetes allocates last, so that it cannot choose the subnet that another BIG-IP's new Node needs.
  const changes = plans
    .flatMap((plan) => plan.changes)
    .toSorted((a, b) => Number(awaitsAllocation(a)) - Number(awaitsAllocation(b)));

  const bigipsWithNewNode = vxlanBigips(site).filter(({ name }) =>
    changes.some((change) => change.action === 'create' && change.about === name),
  );
  const findings = [
    ...bigipsWithNewNode.flatMap((bigip) => warnIfClusterCidrUnreadable(bigip, observed)),
    ...plans.flatMap((plan) => plan.findings),
  ];
  return {
    ...EMPTY_PLAN,
    changes,
    findings: findings.map((finding) => ({ ...finding, place: 'nodes' })),
    risks: plans.flatMap((plan) => plan.risks),
  };
}

function awaitsAllocation(change: Change): boolean {
  return change.kind === 'node' && change.action === 'create' && change.podCIDR === null;
}

function planBigipNode(
  bigip: TunnelBigIp,
  site: Site,
  nodes: readonly KubeNode[],
  observed: ObservedState,
  {
    isTunnelPending,
    rewrite,
    recordsReplacements,
  }: NodeOptions & { readonly isTunnelPending: boolean },
): Plan {
  const misaddressedNode = findMisaddressedNode(bigip, site, observed);
  const node = misaddressedNode ?? findBigipNode(bigip, nodes);
  const error =
    checkNodesRunVxlan(bigip, site, observed) ??
    checkTunnelMatchesCluster(bigip, nodes, site, observed) ??
    checkAllocatedSubnet(bigip, node, nodes, site) ??
    checkBigipNodeAllowed(bigip, nodes, node, observed) ??
    checkDirectRoutingBypass(bigip, nodes, site, observed);
  if (error !== null) return { ...EMPTY_PLAN, findings: [error] };

  const mac = isTunnelPending ? MAC_FROM_DEVICE : findTunnelMac(bigip, node, observed);
  if (mac === null) return { ...EMPTY_PLAN, findings: [reportUnknownTunnelMac(bigip, observed)] };
  if (mac !== MAC_FROM_DEVICE && !isAssignableMac(mac))
    return { ...EMPTY_PLAN, findings: [reportUnusableTunnelMac(bigip, mac)] };
  const otherNode = findOtherNodeWithMac(mac, node?.name ?? bigip.name, nodes);
  if (otherNode) return { ...EMPTY_PLAN, findings: [reportSharedTunnelMac(bigip, mac, otherNode)] };

  const bigipFields = {
    about: bigip.name,
    ...(mac === MAC_FROM_DEVICE ? { awaits: bigip.name } : {}),
  };
  const { config } = site.network;
  if (node !== undefined && hasDesiredSubnet(bigip, node)) {
    const { changes, findings } = planAnnotationUpdate(bigip, node, mac, config, rewrite);
    const update = {
      ...EMPTY_PLAN,
      changes: changes.map((change) => ({
        ...addListToNodeChange(change, node, recordsReplacements),
        ...bigipFields,
      })),
      findings: [...checkSelfIpInPodCidr(bigip, node, site, observed), ...findings],
    };
    return misaddressedNode ? guardNodeCorrection(update, bigip, node, observed) : update;
  }

  const creation = { ...buildNodeCreation(bigip, mac, config), ...bigipFields };
  const listedCreation = node ? addListToNodeChange(creation, node, recordsReplacements) : creation;
  return planNodeCreation(bigip, listedCreation, node, site, observed);
}

/** @param node the BIG-IP's existing Node, which has another subnet */
function planNodeCreation(
  bigip: TunnelBigIp,
  creation: NodeChange,
  node: KubeNode | undefined,
  site: Site,
  observed: ObservedState,
): Plan {
  const nodes = getKnownNodes(observed.nodes);
  const networkError = checkClusterUsesNetwork(bigip, nodes, site, observed);
  if (networkError !== null) return { ...EMPTY_PLAN, findings: [networkError] };

  const risks = assessPodCidrOrder(bigip, node, observed);
  if (node === undefined) {
    const findings = [
      ...checkSelfIpInPodCidr(bigip, node, site, observed),
      ...checkUnknownCloudProvider(bigip, nodes),
      ...warnNodeNeverReady(bigip, observed),
    ];
    return { ...EMPTY_PLAN, changes: [creation], findings, risks };
  }

  const replacement = planNodeReplacement(bigip, node, creation);
  return { ...replacement, risks: [...replacement.risks, ...risks] };
}

/** A Node with another subnet must be replaced: a podCIDR is immutable, and flanneld misses one that is added after the annotations. */
function planNodeReplacement(bigip: TunnelBigIp, node: KubeNode, creation: NodeChange): Plan {
  const message = `Node ${node.name} is recreated to change its podCIDR from ${node.podCIDR} to ${formatSubnet(bigip.ipv4.subnet)}. Pods cannot reach ${bigip.name} until the new Node exists.`;
  const risks: Risk[] =
    node.podCIDR === null
      ? []
      : [{ id: 'bigip-node-recreated', place: 'nodes', objects: [node.name], message }];
  return {
    ...EMPTY_PLAN,
    changes: [buildNodeDeletion(node, bigip.name), creation],
    risks,
  };
}

function planAnnotationUpdate(
  bigip: TunnelBigIp,
  node: KubeNode,
  mac: string,
  config: NetworkConfig,
  rewrite: boolean,
): Pick<Plan<NodeChange>, 'changes' | 'findings'> {
  const { vni } = parseBackendData(node.annotations[BACKEND_DATA] ?? '');
  const hasWrongVni = isWrongLeaseVni(vni, config);
  const differences = diffBigipNodeAnnotations(node.annotations, formatPublicIP(bigip), mac, {
    requiredVni: findRequiredLeaseVni(config),
    correctsVni: hasWrongVni && rewrite,
  });
  if (differences.length > 0)
    return { changes: [buildNodeChange(node, differences)], findings: [] };
  return { changes: [], findings: hasWrongVni ? [reportWrongVni(bigip.name, node.name, vni)] : [] };
}

/**
 * Handles the placeholder Nodes of BIG-IPs that were switched to static routes: plans their deletion if `prune` is set,
 * and otherwise warns.
 *
 * @param bigipsNeedingNode the BIG-IPs that still depend on their old tunnel, whose Nodes are never deleted
 */
export function planLeftoverBigipNodes(
  site: Site,
  observed: ObservedState,
  prune: boolean,
  bigipsNeedingNode: readonly BigIp[],
): Plan {
  const nodes = observed.nodes.state === 'read' ? observed.nodes.value : [];
  const leftovers = routedBigips(site).flatMap((bigip) => {
    const node = findBigipNode(bigip, nodes);
    return node ? [{ bigip, node }] : [];
  });
  const pruned = leftovers.filter(({ bigip }) => prune && !bigipsNeedingNode.includes(bigip));
  const retained = leftovers.filter((leftover) => !pruned.includes(leftover));

  return {
    ...EMPTY_PLAN,
    changes: pruned.map(({ bigip, node }) => buildNodeDeletion(node, bigip.name)),
    findings: retained.map(({ bigip, node: { name } }) => {
      const message = `The placeholder Node ${name} is left over from VXLAN mode, which ${bigip.name} no longer uses.`;
      const fix = advise`When ${citeCommand('diff')} reports no changes, run ${citeCommand('apply', '--prune')} to delete the Node.`;
      return { ...liveWarning('other-mode-left', name, message, fix), place: 'nodes' };
    }),
  };
}

/** Plans deleting the placeholder Nodes of the BIG-IPs, except for any BIG-IP that could not be read. */
export function planBigipNodesRemoval(
  bigips: readonly BigIp[],
  { nodes, bigips: readResults }: ObservedState,
): Plan {
  if (nodes.state !== 'read') return EMPTY_PLAN;
  const changes = bigips
    .filter(({ name }) => readResults.get(name)?.state !== 'failed')
    .flatMap((bigip) => {
      const node = findBigipNode(bigip, nodes.value);
      return node ? [buildNodeDeletion(node, bigip.name)] : [];
    });
  return { ...EMPTY_PLAN, changes };
}

function hasDesiredSubnet({ ipv4 }: TunnelBigIp, node: KubeNode): boolean {
  const subnet = parseIpv4PodSubnet(node);
  return subnet !== null && sameSubnet(subnet, ipv4.subnet);
}

/** What a plan shows as the podCIDR of a Node that has none. */
const NO_POD_CIDR = 'none';

/**
 * Builds the change that deletes a BIG-IP's placeholder Node. The annotations are not removed first, because flanneld needs them
 * to delete its route to the BIG-IP.
 */
export function buildNodeDeletion(node: KubeNode, bigipName: string): NodeChange {
  const { annotations, podCIDR } = node;
  const flannelAnnotations = Object.entries(annotations).filter(([key]) =>
    key.startsWith(FLANNEL_ANNOTATION_PREFIX),
  );
  return {
    ...buildNodeChange(node, []),
    action: 'delete',
    about: bigipName,
    before: Object.fromEntries(flannelAnnotations),
    fields: [{ field: 'podCIDR', before: podCIDR ?? NO_POD_CIDR, after: undefined }],
  };
}

/** Returns the podCIDR of the Node that a change deletes, or null if the Node has none. */
export function getDeletedPodCidr({ fields }: NodeChange): string | null {
  const podCIDR = fields.find(({ field }) => field === 'podCIDR')?.before;
  return typeof podCIDR === 'string' && podCIDR !== NO_POD_CIDR ? podCIDR : null;
}

function buildNodeCreation(bigip: TunnelBigIp, mac: string, config: NetworkConfig): NodeChange {
  const { subnet } = bigip.ipv4;
  const podCIDR = isUnallocatedSubnet(subnet) ? null : formatSubnet(subnet);
  const requiredVni = findRequiredLeaseVni(config);
  const annotations = diffBigipNodeAnnotations({}, formatPublicIP(bigip), mac, { requiredVni });
  const change = buildNodeChange({ name: bigip.name, resourceVersion: '' }, annotations);
  const subnetField = {
    field: 'podCIDR',
    before: undefined,
    after: podCIDR ?? 'allocated by Kubernetes',
  };
  return { ...change, action: 'create', fields: [subnetField, ...change.fields], podCIDR };
}

/**
 * Returns the name of a Node other than `ownName` that has this VTEP MAC. A shared MAC breaks traffic, because an FDB has one
 * destination for each MAC.
 */
export function findOtherNodeWithMac(
  mac: string,
  ownName: string,
  nodes: readonly { readonly name: string; readonly annotations: NodeChange['after'] }[],
): string | undefined {
  return nodes.find(
    ({ name, annotations }) => name !== ownName && readMacLikeFlanneld(annotations) === mac,
  )?.name;
}

function formatPublicIP({ ipv4 }: TunnelBigIp): string {
  return addressToString(ipv4.publicIP);
}

/** Returns the tunnel's MAC from the device, or else from the site file, or else from the Node's annotation. */
function findTunnelMac(
  { name, ipv4 }: TunnelBigIp,
  node: KubeNode | undefined,
  observed: ObservedState,
): string | null {
  const mac = getObservedDevice(observed, name)?.mac ?? ipv4.vtepMAC;
  return mac ?? readMacLikeFlanneld(node?.annotations);
}
