/**
 * With `--node-label-selector`, CIS creates pool members only for pods on the Nodes that match the selector. A BIG-IP needs no
 * path to the other Nodes. This file finds those Nodes, and the value of `kubernetes.ignoreNodes` that excludes them.
 */

import { truncatedList } from '../../../util/wording.ts';
import type { KnownCis } from '../../cis/known-deployments.ts';
import { filterManagedNodes, isMachineNode } from '../../leases/from-nodes.ts';
import { getObservedLeases, storesSubnetsInKubernetes } from '../../leases/leases.ts';
import { advise } from '../../model/advice.ts';
import type { Plan } from '../../model/change.ts';
import type { CisDeployment } from '../../model/cis.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import { listReadItems } from '../../model/reading.ts';
import { getKnownNodes, getObservedDevice, type ObservedState } from '../../model/state.ts';
import { listNegatedRequirements, parseLabelSelector } from '../../site/label-selector.ts';
import type { Site } from '../../site/site.ts';
import { suggestSiteEdit } from '../../site/snippets.ts';
import { ClusterView } from '../../traffic/cluster-view.ts';
import { Traffic } from '../../traffic/traffic.ts';

export const HOSTNAME_LABEL = 'kubernetes.io/hostname';

interface SelectorInput extends Pick<KnownCis, 'cisDeployments'> {
  readonly site: Site;
  readonly observed: ObservedState;
}

interface NodeExclusion {
  /** The names of the Nodes that CIS's node selector excludes, and that `kubernetes.ignoreNodes` does not exclude yet. */
  readonly nodeNames: readonly string[];
  /** The new value for `kubernetes.ignoreNodes`: a label selector that matches `nodeNames` and the Nodes that are already ignored. */
  readonly ignoreNodes: string;
}

/** Lists the node selectors of the CIS Deployments. The list is empty if any Deployment uses every Node, or if none is known. */
export function listCisNodeSelectors(deployments: readonly CisDeployment[]): readonly string[] {
  const selectors = deployments.flatMap(({ nodeSelector }) => nodeSelector ?? []);
  return selectors.length === deployments.length ? [...new Set(selectors)] : [];
}

/**
 * Finds the Nodes that no CIS Deployment selects and that run no pool member. Returns null if there are none, or if no label selector
 * matches exactly those Nodes.
 */
export function findNodesUnusedByCis(input: SelectorInput): NodeExclusion | null {
  const { site, observed, cisDeployments } = input;
  const cisSelectors = listCisNodeSelectors(listReadItems(cisDeployments));
  // `ignoreNodes` would not help if the leases are in etcd, because an ignored Node's lease still gets a route.
  if (cisSelectors.length === 0 || !storesSubnetsInKubernetes(site)) return null;

  const matchers = cisSelectors.map(parseLabelSelector);
  const isUsedByCis = ({ labels }: KubeNode) =>
    matchers.some((matches) => matches?.(labels) ?? true);
  const nodesWithPodMembers = findNodesWithPodMembers(input);

  const machines = getKnownNodes(observed.nodes).filter(isMachineNode);
  const managedMachines = filterManagedNodes(machines, site);
  const neededMachines = new Set(
    managedMachines.filter((node) => isUsedByCis(node) || nodesWithPodMembers.has(node.name)),
  );
  const nodeNames = managedMachines
    .filter((node) => !neededMachines.has(node))
    .map(({ name }) => name);
  // A CIS selector that matches no Node is probably a typo, so it does not justify ignoring all Nodes.
  if (nodeNames.length === 0 || !machines.some(isUsedByCis)) return null;

  const ignoreNodes = chooseIgnoreNodesSelector(cisSelectors, machines, neededMachines);
  return ignoreNodes === undefined ? null : { nodeNames, ignoreNodes };
}

/** Returns the names of the nodes that run a pod which is a pool member on one of the site's BIG-IPs. */
function findNodesWithPodMembers({
  site,
  observed,
  cisDeployments,
}: SelectorInput): ReadonlySet<string> {
  const state = { cisDeployments: listReadItems(cisDeployments), ...observed };
  const cluster = new ClusterView(site, getObservedLeases(observed, site) ?? [], state);
  const members = site.bigips.flatMap((bigip) => {
    const device = getObservedDevice(observed, bigip.name);
    return device === null ? [] : new Traffic(bigip, device, cluster).clusterMembers;
  });
  return new Set(members.flatMap(({ kind, node }) => (kind === 'pod' && node ? [node] : [])));
}

/**
 * Chooses a label selector that matches exactly the Nodes outside `neededMachines`. The negation of CIS's selector is preferred, because it
 * also covers future Nodes. Not every selector can be negated, so the fallback lists host names.
 */
function chooseIgnoreNodesSelector(
  cisSelectors: readonly string[],
  machines: readonly KubeNode[],
  neededMachines: ReadonlySet<KubeNode>,
): string | undefined {
  const hostnames = machines
    .filter((node) => !neededMachines.has(node))
    .flatMap(({ labels }) => labels[HOSTNAME_LABEL] ?? []);
  const negations = cisSelectors.map(listNegatedRequirements);
  const candidates = [
    ...(negations.every(({ length }) => length === 1) ? [negations.join(',')] : []),
    ...negations.flat(),
    `${HOSTNAME_LABEL} in (${hostnames.join(',')})`,
  ];
  return candidates.find((candidate) => {
    const isIgnored = parseLabelSelector(candidate);
    return machines.every((node) => isIgnored?.(node.labels) === !neededMachines.has(node));
  });
}

/** Returns a copy of the site whose `kubernetes.ignoreNodes` also excludes the Nodes outside CIS's `--node-label-selector`. */
export function ignoreNodesLeftOutByCis(input: SelectorInput): Site {
  const { site } = input;
  const exclusion = findNodesUnusedByCis(input);
  if (exclusion === null) return site;
  return { ...site, kubernetes: { ...site.kubernetes, ignoreNodes: exclusion.ignoreNodes } };
}

/** If CIS's node selector excludes a node that the BIG-IP cannot reach, starts that finding's fix with the advice to set `kubernetes.ignoreNodes`. */
export function addIgnoreNodesAdvice(plan: Plan, input: SelectorInput): Plan {
  const exclusion = findNodesUnusedByCis(input);
  if (exclusion === null) return plan;

  const { nodeNames, ignoreNodes } = exclusion;
  const leftOutNames = new Set(nodeNames);
  const cisSelectors = listCisNodeSelectors(listReadItems(input.cisDeployments)).join(' and ');
  const offer = advise`CIS ignores ${truncatedList(nodeNames)}, because it runs with --node-label-selector ${cisSelectors}. ${suggestSiteEdit({ ignoreNodes }, 'kubernetes')}`;
  const findings = plan.findings.map((finding) => {
    const { rule, nodes = [], fix = '' } = finding;
    if (rule !== 'gateway-unreachable' || !nodes.some((name) => leftOutNames.has(name))) {
      return finding;
    }
    return {
      ...finding,
      fix: advise`${offer}\nFor nodes that the BIG-IP must reach, continue as follows. ${fix}`,
    };
  });
  return { ...plan, findings };
}
