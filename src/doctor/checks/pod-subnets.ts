/** Checks that the Nodes have usable pod subnets, and names the Nodes that `doctor` does not check. */

import { isNodeLease, isReadableLease, type Lease } from '../../flannel/lease.ts';
import { filterPodLeases } from '../../leases/bigip-lease.ts';
import { findOmittedNodes, type OmissionReason } from '../../leases/node-coverage.ts';
import { createLeaseLookupByAddress } from '../../leases/pod-placement.ts';
import type { Plan } from '../../model/change.ts';
import type { Finding, RuleId } from '../../model/finding.ts';
import { parsePodSubnets } from '../../model/kube-node.ts';
import { getKnownPods } from '../../model/pod.ts';
import { getKnownNodes } from '../../model/state.ts';
import { checkSiteAgainstCluster } from '../../plan/nodes/cluster-checks.ts';
import type { Site } from '../../site/site.ts';
import { pluralize, truncatedList } from '../../util/wording.ts';
import type { CheckContextWithLeases, CheckDetails, TrafficEvidence } from '../check.ts';
import { assessImpactOnNodes } from '../check.ts';
import { LIST_FLANNEL_PODS_COMMAND } from '../remediation.ts';
import { hasHealthyPodMember, listClusterMembers, needsNoPodPath } from '../site-traffic.ts';
import { RULES_BREAKING_NODE_PORTS } from '../waivers.ts';
import { checkOldPodAddresses } from './old-addresses.ts';

/** `doctor` reports most warnings about Nodes as failures. Warnings of these rules stay warnings, because pods may still be reachable. */
const RULES_WITH_UNCHANGED_SEVERITY: readonly RuleId[] = [
  'network-differs',
  'gateway-shared',
  'node-address-in-network',
  'config-unreadable',
];

/** Checks that the Nodes have usable pod subnets, in a cluster whose CNI plugin stores them in Kubernetes. */
export function checkNodePodSubnets(sitePlan: Plan, context: CheckContextWithLeases): void {
  const { site, observed, results } = context;
  const findings = checkSiteAgainstCluster(site, observed).concat(observed.clusterWarning ?? []);
  const skippedNodeFindings = findings.filter(({ rule }) => rule === 'node-on-hybrid-overlay');
  const cniFindings = findings.filter(({ rule }) => rule === 'network-differs');
  // Findings about particular nodes are left to `checkOldPodAddresses`, which also names the affected pods.
  const replacedFindings = cniFindings.filter(({ nodes }) => nodes !== undefined);
  for (const finding of findings) {
    if (skippedNodeFindings.includes(finding) || replacedFindings.includes(finding)) continue;
    reportNodeSubnetFinding(finding, context);
  }
  const isWrongCni = cniFindings.some(({ severity }) => severity === 'error');
  if (!isWrongCni && !observed.clusterWarning) checkOldPodAddresses(context);

  checkUsableNodes(sitePlan, context);

  // Report the skipped Nodes last. Once `nodes-lease` has any result, it no longer records a pass for the other Nodes.
  for (const { rule, message, object } of skippedNodeFindings) {
    results.add('nodes-lease', 'skip', { rule, message, subjects: object ? [object] : [] });
  }
}

function checkUsableNodes(sitePlan: Plan, context: CheckContextWithLeases): void {
  const { site, leases, results } = context;
  const podLeases = filterPodLeases(leases, site);
  const usableCount = podLeases.filter(isReadableLease).length;
  if (usableCount > 0) {
    reportNodesWithoutFlannel(podLeases, sitePlan, context);
    const source =
      site.cni === 'flannel'
        ? "a podCIDR and flannel's annotations"
        : `pod subnets from ${site.cni}`;
    results.pass('nodes-lease', `${pluralize(usableCount, 'Node')} with ${source}`);
  } else {
    const status = needsNoPodPath(context.trafficByBigip, site) ? 'warn' : 'fail';
    results.add('nodes-lease', status, describeNoUsableNode(podLeases, site));
  }
}

/** Reports a problem with a Node's pod subnet. `doctor` turns most such warnings into failures, unless the pools show that traffic is unaffected. */
function reportNodeSubnetFinding(finding: Finding, context: CheckContextWithLeases): void {
  const { site, trafficByBigip, results } = context;
  const { rule, nodes, object } = finding;
  const isHarmless =
    (needsNoPodPath(trafficByBigip, site) && !RULES_BREAKING_NODE_PORTS.includes(rule)) ||
    nodes?.every((node) => hasHealthyPodMember(trafficByBigip, node));
  const isFailure =
    !isHarmless && (finding.severity === 'error' || !RULES_WITH_UNCHANGED_SEVERITY.includes(rule));

  const subjects = object ? [object] : [];
  const traffic = isFailure && nodes ? { traffic: assessTrafficImpact(rule, nodes, context) } : {};
  const severity = isFailure ? 'error' : 'warning';
  results.reportFinding('nodes-lease', { ...finding, severity }, { subjects, ...traffic });
}

function assessTrafficImpact(
  rule: RuleId,
  nodes: readonly string[],
  { observed, trafficByBigip }: CheckContextWithLeases,
): TrafficEvidence {
  const hasPods = (name: string) =>
    getKnownPods(observed.pods).some(({ node }) => node === name) ||
    [...trafficByBigip.values()].some((traffic) => traffic.nodes.get(name)?.members.length);
  // A node without a subnet loses no traffic until a pod is scheduled on it.
  const isEmpty = rule === 'node-without-subnet' && !nodes.some(hasPods);
  return isEmpty ? { state: 'at-risk', nodes } : assessImpactOnNodes(trafficByBigip, nodes);
}

/** Reports the Nodes that have a podCIDR but no flannel annotations, so that the path to their pods cannot be checked. */
function reportNodesWithoutFlannel(
  podLeases: readonly Lease[],
  { findings }: Plan,
  { trafficByBigip, results }: CheckContextWithLeases,
): void {
  const names = podLeases
    .filter((lease) => isNodeLease(lease) && lease.subnets.length > 0 && !isReadableLease(lease))
    .map(({ name }) => name);
  if (names.length === 0) return;

  const details = {
    rule: 'node-without-flannel',
    message: `flannel's annotations are missing or invalid on ${truncatedList(names)}, so the path to the pods there cannot be checked.`,
    subjects: names,
    advice: `Check the flannel pods:\n  ${LIST_FLANNEL_PODS_COMMAND}\nIf these nodes do not run flannel, exclude them with a label selector in kubernetes.ignoreNodes.`,
  } as const;
  const nodesInPools = new Set(
    listClusterMembers(trafficByBigip)
      .filter(({ kind }) => kind === 'pod')
      .map(({ node }) => node),
  );
  const lostNodes = names.filter(
    (name) => nodesInPools.has(name) && !hasHealthyPodMember(trafficByBigip, name),
  );
  if (lostNodes.length > 0) {
    results.fail('nodes-lease', { ...details, traffic: { state: 'lost', nodes: lostNodes } });
  } else if (!findings.some(({ rule }) => rule === details.rule)) {
    // Warn only if the plan has no finding for this rule. Otherwise, the check of the BIG-IP's routes prints the same warning.
    results.warn('nodes-lease', details);
  }
}

function describeNoUsableNode(podLeases: readonly Lease[], { cni }: Site): CheckDetails {
  if (cni !== 'flannel') {
    return {
      message: `No Node has a pod subnet from ${cni}, so there are no pods to route to.`,
      advice: 'Check that the kubeconfig points to the correct cluster.',
    };
  }
  if (podLeases.length > 0) {
    return {
      message:
        'No Node has flannel annotations. Either flannel is not running, or the cluster uses a different CNI plugin.',
      advice: `Check the flannel pods:\n  ${LIST_FLANNEL_PODS_COMMAND}`,
    };
  }
  return {
    message: 'No Node has a podCIDR, so there are no pods to route to.',
    advice:
      'Check that the kubeconfig points to the correct cluster, and that kube-controller-manager runs with --allocate-node-cidrs.',
  };
}

/**
 * Reports the Nodes that `doctor` does not check, such as ignored ones. Call it after the other `nodes-lease` checks, which record a pass
 * only if there is no result yet.
 */
export function reportUncheckedNodes(context: CheckContextWithLeases): void {
  const { site, observed, isSiteDerived, results } = context;
  const omittedNodes = findOmittedNodes(getKnownNodes(observed.nodes), site);
  // Only these reasons for not checking a Node need a message here. The others are reported elsewhere.
  const explanations: readonly (readonly [OmissionReason, string])[] = [
    [
      'ignored',
      isSiteDerived
        ? `CIS excludes them with --node-label-selector. In a site file, set kubernetes.ignoreNodes to "${site.kubernetes.ignoreNodes}"`
        : 'Excluded by kubernetes.ignoreNodes',
    ],
    ['virtual-kubelet', 'The pods of a virtual kubelet run outside the pod network'],
    ['no-subnet-yet', `${site.cni} allocates a pod subnet only with the first pod on a Node`],
  ];
  for (const [reason, explanation] of explanations) {
    const names = omittedNodes.get(reason)?.map(({ name }) => name) ?? [];
    if (names.length === 0) continue;
    const message = `Not checked: ${truncatedList(names)}. ${explanation}`;
    results.add('nodes-lease', 'skip', { message, subjects: names });
  }

  const findIgnoredNode = createLeaseLookupByAddress(
    (omittedNodes.get('ignored') ?? []).map((node) => ({
      ...node,
      subnets: parsePodSubnets(node),
    })),
  );
  const unplacedMembers = listClusterMembers(context.trafficByBigip).filter(
    ({ node }) => node === null,
  );
  const usedNames = [
    ...new Set(unplacedMembers.flatMap(({ address }) => findIgnoredNode(address)?.name ?? [])),
  ];
  if (usedNames.length === 0) return;
  results.warn('nodes-lease', {
    message: `Pools have members on ${truncatedList(usedNames)}, but kubernetes.ignoreNodes excludes those Nodes. The paths to their pods are neither checked nor maintained.`,
    subjects: usedNames,
    advice:
      'Narrow kubernetes.ignoreNodes, or exclude the same Nodes with the --node-label-selector of CIS.',
  });
}
