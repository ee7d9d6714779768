/** Checks that the Nodes have usable pod subnets, and names the Nodes that `doctor` does not check. */

import { isNodeLease, isReadableLease, type Lease } from '../../../../../core/flannel/lease.ts';
import { filterPodLeases } from '../../../../../core/leases/bigip-lease.ts';
import { findOmittedNodes, type OmissionReason } from '../../../../../core/leases/node-coverage.ts';
import { createLeaseLookupByAddress } from '../../../../../core/leases/pod-placement.ts';
import { type Advice, advise, ifSiteFile } from '../../../../../core/model/advice.ts';
import type { Plan } from '../../../../../core/model/change.ts';
import type { Finding, RuleId } from '../../../../../core/model/finding.ts';
import { parsePodSubnets } from '../../../../../core/model/kube-node.ts';
import { listReadItems } from '../../../../../core/model/reading.ts';
import { getRuleTraits } from '../../../../../core/model/rule-traits.ts';
import { getKnownNodes } from '../../../../../core/model/state.ts';
import { checkSiteAgainstCluster } from '../../../../../core/plan/nodes/cluster-checks.ts';
import type { Site } from '../../../../../core/site/site.ts';
import { pluralize, truncatedList } from '../../../../../util/wording.ts';
import type { CheckContextWithLeases } from '../../check-context.ts';
import type { CheckDetails } from '../../findings.ts';
import { breaksPathsTo, type Impact, MAY_BREAK_ALL_PATHS } from '../../findings.ts';
import { LIST_FLANNEL_PODS_COMMAND } from '../../fixes/remediation.ts';
import {
  assessImpactOnNodes,
  hasHealthyPodMember,
  listClusterMembers,
} from '../../site-traffic.ts';
import { checkOldPodAddresses, checkPodsOutsideNetwork } from './old-addresses.ts';

/** Checks that the Nodes have usable pod subnets, in a cluster whose CNI plugin stores them in Kubernetes. */
export function checkNodePodSubnets(sitePlan: Plan, context: CheckContextWithLeases): void {
  const { site, observed, report } = context;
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
  // A runtime that ignores flannel's subnet on several nodes looks like another CNI plugin.
  else if (!observed.clusterWarning) checkPodsOutsideNetwork(context);

  checkUsableNodes(sitePlan, context);

  for (const { rule, message, object } of skippedNodeFindings) {
    report.skip('nodes-lease', { rule, message, subjects: object ? [object] : [], isAside: true });
  }
}

function checkUsableNodes(sitePlan: Plan, context: CheckContextWithLeases): void {
  const { site, leases, report } = context;
  const podLeases = filterPodLeases(leases, site);
  const usableCount = podLeases.filter(isReadableLease).length;
  if (usableCount > 0) {
    reportNodesWithoutFlannel(podLeases, sitePlan, context);
    const source =
      site.cni === 'flannel'
        ? "a podCIDR and flannel's annotations"
        : `pod subnets from ${site.cni}`;
    report.pass('nodes-lease', `${pluralize(usableCount, 'Node')} with ${source}`);
  } else {
    report.problem('nodes-lease', {
      ...describeNoUsableNode(podLeases, site),
      impact: MAY_BREAK_ALL_PATHS,
    });
  }
}

/** Reports a problem with a Node's pod subnet. `doctor` turns most such warnings into failures, unless the pools show that traffic is unaffected. */
function reportNodeSubnetFinding(finding: Finding, context: CheckContextWithLeases): void {
  const { trafficByBigip, report } = context;
  const { rule, nodes, object } = finding;
  const isHarmless = nodes?.every((node) => hasHealthyPodMember(trafficByBigip, node));
  const isFailure =
    !isHarmless && (finding.severity === 'error' || !getRuleTraits(rule).staysWarning);

  const subjects = object ? [object] : [];
  const impact = nodes ? assessTrafficImpact(rule, nodes, context) : MAY_BREAK_ALL_PATHS;
  const severity = isFailure ? 'error' : 'warning';
  report.planFinding('nodes-lease', { ...finding, severity }, { subjects, impact });
}

function assessTrafficImpact(
  rule: RuleId,
  nodes: readonly string[],
  { observed, trafficByBigip }: CheckContextWithLeases,
): Impact {
  const hasPods = (name: string) =>
    listReadItems(observed.pods).some(({ node }) => node === name) ||
    trafficByBigip.values().some((traffic) => traffic.nodes.get(name)?.members.length);
  // A node without a subnet loses no traffic until a pod is scheduled on it.
  const isEmpty = rule === 'node-without-subnet' && !nodes.some(hasPods);
  return isEmpty ? [{ what: 'later', nodes }] : assessImpactOnNodes(trafficByBigip, nodes);
}

/** Reports the Nodes that have a podCIDR but no flannel annotations, so that the path to their pods cannot be checked. */
function reportNodesWithoutFlannel(
  podLeases: readonly Lease[],
  { findings }: Plan,
  { trafficByBigip, report }: CheckContextWithLeases,
): void {
  const names = podLeases
    .filter((lease) => isNodeLease(lease) && lease.subnets.length > 0 && !isReadableLease(lease))
    .map(({ name }) => name);
  if (names.length === 0) return;

  const alternative = ifSiteFile(
    '\nIf these nodes do not run flannel, exclude them with a label selector in kubernetes.ignoreNodes.',
  );
  const details = {
    rule: 'node-without-flannel',
    message: `flannel's annotations are missing or invalid on ${truncatedList(names)}, so the path to the pods there cannot be checked.`,
    subjects: names,
    advice: advise`Check the flannel pods:\n  ${LIST_FLANNEL_PODS_COMMAND}${alternative}`,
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
    report.problem('nodes-lease', { ...details, impact: breaksPathsTo(lostNodes) });
  } else if (!findings.some(({ rule }) => rule === details.rule)) {
    // Warn only if the plan has no finding for this rule. Otherwise, the check of the BIG-IP's routes prints the same warning.
    report.warn('nodes-lease', details);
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

/** Reports the Nodes that `doctor` does not check, such as ignored ones. */
export function reportUncheckedNodes(context: CheckContextWithLeases): void {
  const { site, observed, report } = context;
  const omittedNodes = findOmittedNodes(getKnownNodes(observed.nodes), site);
  // Only these reasons for not checking a Node need a message here. The others are reported elsewhere.
  const explanations: readonly (readonly [OmissionReason, Advice])[] = [
    [
      'ignored',
      ifSiteFile(
        'Excluded by kubernetes.ignoreNodes',
        `CIS excludes them with --node-label-selector. In a site file, set kubernetes.ignoreNodes to "${site.kubernetes.ignoreNodes}"`,
      ),
    ],
    ['virtual-kubelet', 'The pods of a virtual kubelet run outside the pod network'],
    ['no-subnet-yet', `${site.cni} allocates a pod subnet only with the first pod on a Node`],
  ];
  for (const [reason, explanation] of explanations) {
    const names = omittedNodes.get(reason)?.map(({ name }) => name) ?? [];
    if (names.length === 0) continue;
    const message = advise`Not checked: ${truncatedList(names)}. ${explanation}`;
    report.skip('nodes-lease', { message, subjects: names, isAside: true });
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
  report.warn('nodes-lease', {
    message: `Pools have members on ${truncatedList(usedNames)}, but a label selector excludes those Nodes. The paths to their pods are neither checked nor maintained.`,
    subjects: usedNames,
    isAside: true,
    advice: ifSiteFile(
      'Narrow kubernetes.ignoreNodes, or exclude the same Nodes with the --node-label-selector of CIS.',
      'Make the --node-label-selector of CIS include these Nodes, or move the pods to other Nodes.',
    ),
  });
}
