/** Checks a site file against the cluster, for sites whose pod subnets are stored in Kubernetes. */

import { groupBy } from '../../../util/group-by.ts';
import { formatSubnet, type Subnet, sameSubnet } from '../../../util/net/address.ts';
import { quoteShellWord } from '../../../util/shell-quote.ts';
import { parseJsonText } from '../../../util/syntax/json.ts';
import { truncatedList } from '../../../util/wording.ts';
import { CNI_DRIVERS, findCniDriver } from '../../cni/registry.ts';
import { BACKEND_DATA, KUBE_SUBNET_MANAGER } from '../../flannel/annotations.ts';
import { BACKEND_CHANGE_IMPACT, DEFAULT_VNI } from '../../flannel/backends.ts';
import { effectiveVxlanPort } from '../../flannel/compare-config.ts';
import { describeBackend } from '../../flannel/default-backend.ts';
import { describeLimitExceededByValue } from '../../flannel/exceeded-limits.ts';
import {
  getLeaseVtepMac,
  isNodeLease,
  isReadableLeaseValue,
  type Lease,
  leasePublicIPs,
  parseBackendData,
} from '../../flannel/lease.ts';
import {
  evaluateNetworkConfig,
  isVxlan,
  type NetworkConfig,
} from '../../flannel/network-config.ts';
import { matchesPublishedVni } from '../../flannel/windows-vni.ts';
import { buildLeasesFromNodes, isMachineNode } from '../../leases/from-nodes.ts';
import { isRoutableSubnet, usesPodCidr } from '../../leases/leases.ts';
import { findOmittedNodes } from '../../leases/node-coverage.ts';
import { type Advice, advise, asSiteEdit, citeCommand, nameCommand } from '../../model/advice.ts';
import { type Finding, liveError, liveWarning, type RuleId } from '../../model/finding.ts';
import type { CniName, KubeNode } from '../../model/kube-node.ts';
import type { Pod } from '../../model/pod.ts';
import { getReadValue, listReadItems } from '../../model/reading.ts';
import type { ObservedState } from '../../model/state.ts';
import { checkNodeAddresses } from '../../site/rules/node-address.ts';
import { type Site, type TunnelBigIp, vxlanBigips } from '../../site/site.ts';
import { suggestCniEdit, suggestSiteEdit } from '../../site/snippets.ts';
import { checkNodesRunVxlan } from './node-backend.ts';
import { checkHybridOverlayNodes } from './ovn/hybrid-overlay.ts';
import { checkPodPlacement } from './pods.ts';
import { checkUnusedSubnetAssignments } from './shared-subnet.ts';

/**
 * Compares the site file with the cluster's Nodes, pods and flannel ConfigMap. Reports each contradiction, and each
 * Node whose pods cannot be reached.
 *
 * @param isCniMismatchReported true if the caller has already reported that the cluster uses a different CNI plugin
 */
export function checkSiteAgainstCluster(
  site: Site,
  observed: ObservedState,
  isCniMismatchReported = false,
): Finding[] {
  if (observed.nodes.state !== 'read') return [];
  const nodes = observed.nodes.value;
  const pods = listReadItems(observed.pods);
  const leases = buildLeasesFromNodes(nodes, site).filter(
    (lease) => isNodeLease(lease) && lease.subnets.length > 0,
  );

  const cniMismatch = isCniMismatchReported
    ? null
    : checkCniMatchesCluster(leases, site, observed.ignoresPods ? null : pods);
  // A machine that was reinstalled under a new name leaves behind an unready Node with the same address.
  const unreadyNames = new Set(
    nodes.filter(({ isReady }) => isReady === false).map(({ name }) => name),
  );
  const activeLeases = leases.filter(({ object }) => !unreadyNames.has(object));

  const findings = [
    ...(cniMismatch ? [cniMismatch] : []),
    ...checkUnusedSubnetAssignments(leases, site, pods),
    ...checkConfigMapWithinLimits(observed),
    ...checkConfigMapNetwork(site, getReadValue(observed.flannelConfig)),
    ...checkConfigMapBackend(site, observed),
    ...checkSubnetsInPodNetwork(leases, site),
    ...checkNodeBackends(leases, site),
    // With other CNI plugins, the pod network may contain the nodes' addresses on purpose: Cilium defaults to 10.0.0.0/8.
    ...(site.cni === 'flannel' ? checkNodeAddresses(leases, site.network.config) : []),
    ...checkNodesHaveSubnets(nodes, site),
    ...checkHybridOverlayNodes(site, observed),
    ...checkDuplicateVteps(activeLeases, site),
  ];
  return findings.map((finding) => ({ ...finding, place: 'nodes' }));
}

/** Checks that the nodes use the same VNI and port as a BIG-IP's tunnel. Returns the first mismatch, or null. */
export function checkTunnelMatchesCluster(
  { name }: TunnelBigIp,
  nodes: readonly KubeNode[],
  { network }: Site,
  { flannelConfig }: ObservedState,
): Finding | null {
  const toError = (message: string, fix: Advice): Finding => ({
    ...liveError('network-differs', name, message, fix),
    about: name,
    leavesOut: true,
  });

  const siteVni = network.config.vxlan.vni;
  const clusterConfig = parseFlannelConfig(getReadValue(flannelConfig));
  const vnis = collectNodeVnis(nodes, clusterConfig?.vxlan.vni ?? siteVni);
  if (vnis.size > 0 && !vnis.has(siteVni)) {
    const message = `The nodes use VNI ${[...vnis].join(' and ')}, but the site file specifies ${siteVni}. The nodes would drop all traffic from ${name}.`;
    return toError(message, suggestSiteEdit({ VNI: [...vnis][0] }, 'network.Backend'));
  }

  if (clusterConfig === null) return null;
  const clusterPort = effectiveVxlanPort(clusterConfig);
  const sitePort = effectiveVxlanPort(network.config);
  if (clusterPort === sitePort) return null;
  const message = `flannel's ConfigMap uses VXLAN port ${clusterPort}, but the site file specifies ${sitePort}. Traffic from ${name} would not reach the nodes.`;
  return toError(message, suggestSiteEdit({ Port: clusterPort }, 'network.Backend'));
}

/**
 * Collects the VNIs in the annotations that flanneld wrote. Old releases of flannel do not publish their VNI.
 *
 * @param expectedVni replaces a published VNI that equals its low 16 bits, because some releases publish only those
 */
export function collectNodeVnis(
  nodes: readonly KubeNode[],
  expectedVni: number = DEFAULT_VNI,
): ReadonlySet<number> {
  const flannelNodes = nodes.filter(
    (node) => node.annotations[KUBE_SUBNET_MANAGER] === 'true' && isMachineNode(node),
  );
  const publishedVnis = flannelNodes.flatMap(
    ({ annotations }) => parseBackendData(annotations[BACKEND_DATA] ?? '').vni ?? [],
  );
  return new Set(
    publishedVnis.map((vni) => (matchesPublishedVni(expectedVni, vni) ? expectedVni : vni)),
  );
}

/** Parses the network config from flannel's ConfigMap. Returns null if it was not read, is invalid or exceeds an input limit. */
export function parseFlannelConfig(text: string | null): NetworkConfig | null {
  const parsed = text === null ? null : parseJsonText(text);
  return parsed?.ok ? evaluateNetworkConfig(parsed.root, 'v0.20.0').config : null;
}

/** Warns if flannel's ConfigMap exceeds an input limit, because the site file then cannot be compared with it. */
function checkConfigMapWithinLimits({ flannelConfig }: ObservedState): Finding[] {
  const exceededLimit = describeLimitExceededByValue(
    "flannel's ConfigMap",
    getReadValue(flannelConfig) ?? '',
  );
  if (exceededLimit === null) return [];
  const message = `${exceededLimit} The site file was not compared with flannel's ConfigMap.`;
  const fix = 'Check that the site file has the same network and backend as net-conf.json.';
  return [liveWarning('config-unreadable', undefined, message, fix)];
}

function checkConfigMapNetwork({ network }: Site, configText: string | null): Finding[] {
  const clusterConfig = parseFlannelConfig(configText);
  if (clusterConfig === null) return [];

  return (['ipv4', 'ipv6'] as const).flatMap((family): Finding[] => {
    const clusterNetwork = clusterConfig[family]?.network;
    const siteNetwork = network.config[family]?.network;
    if (!clusterNetwork || !siteNetwork || sameSubnet(clusterNetwork, siteNetwork)) return [];

    const message = `flannel's ConfigMap uses the pod network ${formatSubnet(clusterNetwork)}, but the site file specifies ${formatSubnet(siteNetwork)}.`;
    const fix = asSiteEdit(
      'Set the same pod network in the site file and the ConfigMap. flanneld reads its ConfigMap only at startup.',
    );
    return [liveWarning('network-differs', undefined, message, fix)];
  });
}

/** Warns if flannel's ConfigMap no longer has the vxlan backend while nodes still run it. The tunnel then fails when flanneld restarts. */
function checkConfigMapBackend(site: Site, observed: ObservedState): Finding[] {
  const [bigip] = vxlanBigips(site);
  const config = parseFlannelConfig(getReadValue(observed.flannelConfig));
  if (bigip === undefined || config === null || isVxlan(config)) return [];
  if (checkNodesRunVxlan(bigip, site, observed) !== null) return [];

  const message = config.usesDefaultBackend
    ? `flannel's ConfigMap has no Backend, so the backend is ${describeBackend(config)}. A node whose flanneld restarts with udp stops using the VXLAN tunnel of ${bigip.name}.`
    : `flannel's ConfigMap specifies the backend ${config.backendType}. Each node stops using the VXLAN tunnel of ${bigip.name} when its flanneld restarts.`;
  const fix =
    'Set the backend in the ConfigMap to vxlan, or use mode: static-routes, which works with every backend.';
  return [liveWarning('network-differs', undefined, message, fix)];
}

/** Warns about nodes that a tunnel cannot reach because they use a backend other than vxlan. */
function checkNodeBackends(leases: readonly Lease[], site: Site): Finding[] {
  const annotatedNodes = leases.flatMap(({ object, value }) =>
    isReadableLeaseValue(value) ? [{ name: object, backend: value.backendType ?? 'none' }] : [],
  );
  const otherNodes = annotatedNodes.filter(({ backend }) => backend !== 'vxlan');
  // If no node uses vxlan, `checkNodesRunVxlan` rejects the tunnel as a whole.
  if (vxlanBigips(site).length === 0 || otherNodes.length === annotatedNodes.length) return [];

  return [...groupBy(otherNodes, ({ backend }) => backend)].map(([backend, nodes]) => {
    const names = nodes.map(({ name }) => name);
    const message = `The VXLAN tunnel does not reach the pods on ${truncatedList(names)}. flannel uses the backend ${backend} there instead of vxlan.`;
    const fix = `Configure the vxlan backend on every node and restart flanneld, or use mode: static-routes, which works with every backend. ${BACKEND_CHANGE_IMPACT}`;
    return { ...liveWarning('lease-other-backend', names[0], message, fix), nodes: names };
  });
}

/** Reports nodes whose subnets lie outside the site's pod network, because they get no routes. */
function checkSubnetsInPodNetwork(leases: readonly Lease[], site: Site): Finding[] {
  const isOutside = (subnet: Subnet) => !isRoutableSubnet(subnet, site);

  return ([4, 6] as const).flatMap((family): Finding[] => {
    const networks = site.network.pods.filter((network) => network.family === family);
    const outsideLeases = leases.filter(({ subnets }) => {
      const familySubnets = subnets.filter((subnet) => subnet.family === family);
      return familySubnets.length > 0 ? familySubnets.some(isOutside) : subnets.every(isOutside);
    });
    const [firstLease] = outsideLeases;
    if (firstLease === undefined || networks.length === 0) return [];

    const example = firstLease.subnets.find(isOutside) ?? firstLease.subnets[0];
    const affectedNodes =
      outsideLeases.length === leases.length
        ? 'every node'
        : truncatedList(outsideLeases.map(({ object }) => object));
    const message = `The pod subnet of ${affectedNodes} is outside the site file's pod network ${networks.map(formatSubnet).join(', ')} (for example, ${example && formatSubnet(example)}). No routes are created for such subnets.`;
    const configKey = family === 4 ? 'Network' : 'IPv6Network';
    const fix =
      site.cni === 'flannel'
        ? asSiteEdit(
            `Set network.${configKey} in the site file to the cluster CIDR. Check ${configKey} in flannel's net-conf.json too, because flanneld cannot start on a node whose subnet is outside that network.`,
          )
        : asSiteEdit(
            "List all of the cluster's pod networks in the site file, for example network: [10.48.0.0/16, 10.99.0.0/16].",
          );
    // flanneld rejects a Node whose podCIDR is outside its network, with the error "doesn't contain PodCIDR".
    return [
      {
        ...liveError('node-outside-network', firstLease.object, message, fix),
        leavesOut: true,
        nodes: outsideLeases.map(({ name }) => name),
      },
    ];
  });
}

/** Warns about Nodes on which no pod can start because they have no subnet. Nodes without a real kubelet are exempt. */
function checkNodesHaveSubnets(nodes: readonly KubeNode[], site: Site): Finding[] {
  const { cni } = site;
  const isPodCidr = usesPodCidr(site);
  const nodesWithoutSubnet = findOmittedNodes(nodes, site).get('no-subnet') ?? [];
  return nodesWithoutSubnet.map(({ name }) => {
    const message = `Node ${name} has no ${isPodCidr ? 'podCIDR' : `pod subnet from ${cni}`}. Pods cannot start on it, and no route is created for it.`;
    const fix = isPodCidr
      ? `Run \`kubectl describe node ${quoteShellWord(name)}\`. A CIDRNotAvailable event means that the cluster CIDR is exhausted. Otherwise, check that kube-controller-manager runs with --allocate-node-cidrs.`
      : `Check the ${cni} pod on ${name}.`;
    return { ...liveWarning('node-without-subnet', name, message, fix), nodes: [name] };
  });
}

/** Warns about nodes that share a public IP or VTEP MAC, because traffic reaches only one of them. */
function checkDuplicateVteps(leases: readonly Lease[], { network }: Site): Finding[] {
  const reportDuplicates = (
    rule: RuleId,
    getKey: (lease: Lease) => string,
    sharedSetting: string,
    buildFix: (node: string) => string,
  ) =>
    [...groupBy(leases, getKey)].flatMap(([key, group]) => {
      if (key === '' || group.length === 1) return [];
      const names = group.map(({ object }) => object);
      const message = `Nodes ${truncatedList(names)} have the same ${sharedSetting}. Other nodes can reach the pods on only one of them.`;
      return {
        ...liveWarning(rule, names[0], message, buildFix(names.at(-1) ?? '')),
        nodes: names,
      };
    });

  const getPublicIPs = (lease: Lease) =>
    leasePublicIPs(lease)
      .map(({ value }) => value)
      .join(' ');
  const buildPublicIpFix = () => "Start flanneld with --iface set to the Node's IP.";

  const getMac = (lease: Lease) => getLeaseVtepMac(lease) ?? '';
  // The annotation must be removed too, because flanneld reuses the MAC in it since v0.24.1.
  const buildMacFix = (node: string) =>
    [
      `Give ${node} a new VTEP MAC. First remove its annotation:`,
      `  kubectl annotate node ${quoteShellWord(node)} ${BACKEND_DATA}-`,
      `Then run \`ip link delete flannel.${network.config.vxlan.vni}\` on ${node}, and restart its flanneld. The node's pods are unreachable until flanneld is running again.`,
      `If ${node} has a pinned MAC, save the new one there with ${nameCommand('node pin-mac', '--adopt')}.`,
      `Finally, restart flanneld on all other nodes, because they may still send traffic for the old MAC to ${node}.`,
    ].join('\n');

  return [
    ...reportDuplicates('public-ip-shared', getPublicIPs, 'public IP', buildPublicIpFix),
    ...reportDuplicates(
      'vtep-mac-shared',
      getMac,
      'VTEP MAC, which is typical of cloned machines',
      buildMacFix,
    ),
  ];
}

/**
 * Checks that the cluster uses the CNI plugin that the site file names, since routes would otherwise point to the wrong subnets.
 * The plugin is detected from pod IPs. Node annotations are used only if there are too few pods, because annotations remain after
 * a migration to another plugin.
 *
 * @param pods null in `watch`, which plans without pod IPs
 * @returns the mismatch, or null if there is none
 */
export function checkCniMatchesCluster(
  leases: readonly Lease[],
  site: Site,
  pods: readonly Pod[] | null,
): Finding | null {
  const { cni } = site;
  const podVerdict = checkPodPlacement(leases, site, pods ?? []);
  if (podVerdict === 'right') return null;
  if (podVerdict !== 'unknown') return podVerdict;

  const indicatedCnis = new Set(leases.flatMap(({ network }) => network ?? []));
  const [otherCni] = indicatedCnis;
  if (otherCni === undefined || indicatedCnis.has(cni)) return null;
  // flannel uses podCIDRs, so every `cni` value that routes by podCIDR works on a flannel cluster.
  if (CNI_DRIVERS[cni].usesNodePodCidr && otherCni === 'flannel') return null;
  // If a Node is missing flannel's annotations, another check already reports that.
  if (cni === 'flannel' && leases.some(({ value }) => !isReadableLeaseValue(value))) return null;

  const exception = describeHarmlessCniMismatch(cni, otherCni, pods);
  const message = `The Nodes indicate that the CNI plugin is ${otherCni}, but the site file specifies ${cni === 'flannel' ? 'flannel' : `cni: ${cni}`}.`;
  const fix = advise`${suggestCniEdit(otherCni, site)}${exception ? advise` Ignore this warning if ${exception}.` : ''}`;
  return (exception ? liveWarning : liveError)('network-differs', undefined, message, fix);
}

/** Describes the case in which the site file is correct although the Nodes indicate another plugin. Null if there is none. */
function describeHarmlessCniMismatch(cni: CniName, otherCni: string, pods: readonly Pod[] | null) {
  if (cni === 'flannel') return `${otherCni} only enforces network policy on top of flannel`;
  const podCidrMode = findCniDriver(otherCni)?.podCidrMode;
  if (CNI_DRIVERS[cni].usesNodePodCidr && podCidrMode) return podCidrMode.condition;
  return pods === null
    ? advise`${citeCommand('diff')}, which also checks pod IPs, reports no mismatch`
    : null;
}
