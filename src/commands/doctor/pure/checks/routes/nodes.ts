import { listCisDeploymentsUsingTunnel } from '../../../../../core/cis/known-deployments.ts';
import { getCisBehavior } from '../../../../../core/cis/releases.ts';
import {
  BACKEND_DATA,
  PUBLIC_IP,
  parseVtepMacAsJson,
  parseVtepMacByQuotes,
} from '../../../../../core/flannel/annotations.ts';
import type { Snapshot } from '../../../../../core/flannel/snapshot.ts';
import { filterManagedNodes } from '../../../../../core/leases/from-nodes.ts';
import { advise, citeCommand, ifSiteFile, listCommands } from '../../../../../core/model/advice.ts';
import type { NodeChange, Plan } from '../../../../../core/model/change.ts';
import { type Finding, liveError } from '../../../../../core/model/finding.ts';
import type { KubeNode } from '../../../../../core/model/kube-node.ts';
import { listReadItems } from '../../../../../core/model/reading.ts';
import { getRuleTraits } from '../../../../../core/model/rule-traits.ts';
import type { HostNode } from '../../../../../core/plan/host/host-node.ts';
import { listNodesWithFlanneldMac } from '../../../../../core/plan/nodes/mac-replacements.ts';
import {
  createLeaseLookupByNode,
  IGNORE_NODE_ADVICE,
} from '../../../../../core/plan/nodes/match-nodes.ts';
import { adviseOnKubernetesLeases } from '../../../../../core/plan/nodes/subnet-manager.ts';
import { vxlanBigips } from '../../../../../core/site/site.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import {
  describeTaintedNodes,
  describeUnreadyNodes,
  selectSkippedNodes,
} from '../../causes/skipped-nodes.ts';
import type { CheckContext } from '../../check-context.ts';
import type { CheckDetails, Report } from '../../findings.ts';
import { BREAKS_NOTHING, failureOf, MAY_BREAK_ALL_PATHS } from '../../findings.ts';
import { warnOfAnyRejectedDeclaration } from '../../fixes/rejected-declaration.ts';
import {
  addImpact,
  createFlanneldRestartFix,
  NEW_SUBNET_IMPACT,
  suggestApply,
} from '../../fixes/remediation.ts';
import { assessImpactOnNodes } from '../../site-traffic.ts';
import {
  reportAddressMismatch,
  reportChangedNodeAddresses,
  suggestUsingNodeIp,
  type UnmatchedNodes,
} from '../../unmatched-nodes.ts';

/** Checks that each Kubernetes Node has a lease in etcd. If CIS manages a tunnel, it also checks the Node data that CIS reads. */
export function checkNodesAgainstEtcd(
  nodes: readonly KubeNode[],
  unmatched: UnmatchedNodes,
  snapshot: Snapshot,
  plan: Plan,
  localNode: HostNode | null,
  context: CheckContext,
): void {
  const { site, trafficByBigip, report } = context;
  const noLeasesFinding = plan.findings.find(({ rule }) => rule === 'no-node-leases');
  if (noLeasesFinding) {
    reportFlanneldNotStarted(noLeasesFinding, report);
    return;
  }

  const hasTunnel = vxlanBigips(site).length > 0;
  const needsAnnotations = doesCisReadAnnotations(context);
  const localIP = localNode?.publicIP ?? '';
  const localNodeName = nodes.find(({ internalIPs }) => internalIPs.includes(localIP))?.name;

  reportChangedNodeAddresses(unmatched, trafficByBigip, report);
  const alreadyReported = reportAddressMismatch(
    unmatched,
    needsAnnotations,
    trafficByBigip,
    report,
  );
  const findings = needsAnnotations
    ? plan.findings
    : [
        ...plan.findings.filter(({ rule }) => getRuleTraits(rule).topic !== 'unmatched-node'),
        ...unmatched.nodesWithoutLease.map(createMissingLeaseError),
      ];
  for (const finding of findings) {
    if (!isCurrentProblem(finding, context) || alreadyReported.has(finding.object ?? '')) continue;
    const isLocalNode = finding.object === localNodeName;
    const warnedFinding = addDeclarationWarning(finding, context);
    reportNodeFinding(warnedFinding, isLocalNode, snapshot, unmatched, context);
  }

  if (nodes.length === 0) {
    report.skip(['nodes-lease', 'nodes-annotations', 'nodes-cis'], 'The cluster has no Nodes');
    return;
  }
  const managedCount = filterManagedNodes(nodes, site).length;
  const scope = managedCount < nodes.length ? 'Every Node that is not ignored' : 'Every Node';
  report.pass('nodes-lease', `${scope} has a flannel lease (${managedCount} in total)`);
  if (needsAnnotations) {
    checkAnnotations(plan, unmatched, context);
    checkNodesIgnoredByCis(omitIgnoredNodesWithoutLease(nodes, context), context);
  } else if (hasTunnel) {
    report.skipNotApplicable(
      ['nodes-annotations', 'nodes-cis'],
      'Not needed, because no BIG-IP uses CIS for its tunnel',
    );
  }
}

/** An ignored Node without a lease has no pods that need an FDB record. */
function omitIgnoredNodesWithoutLease(
  nodes: readonly KubeNode[],
  { site, leases }: CheckContext,
): readonly KubeNode[] {
  const managedNodes = new Set(filterManagedNodes(nodes, site));
  const findLeases = createLeaseLookupByNode(leases ?? [], site.kubernetes.nodes);
  return nodes.filter((node) => managedNodes.has(node) || findLeases(node).length > 0);
}

function isCurrentProblem({ rule }: Finding, context: CheckContext): boolean {
  // This rule warns about what would happen after `apply`.
  if (rule === 'stale-arp-entry') return false;
  // The check of the annotations reports this rule.
  if (rule === 'lease-superseded') return false;

  // Without a site file, a BIG-IP that was not read is assumed to use static routes, although it may have a tunnel.
  const { site, isSiteDerived, trafficByBigip } = context;
  const isModeAssumed = isSiteDerived === true && trafficByBigip.size < site.bigips.length;
  return !(rule === 'other-mode-left' && isModeAssumed);
}

/** Returns whether the site file or a CIS Deployment says that CIS manages a tunnel. Nothing else reads the annotations of the Nodes. */
function doesCisReadAnnotations({ site, cisDeployments, trafficByBigip }: CheckContext): boolean {
  const deployments = listReadItems(cisDeployments);
  return vxlanBigips(site).some(({ name, cis }) => {
    if (cis) return true;
    const tunnelPath = trafficByBigip.get(name)?.device.tunnel?.path;
    // If the tunnel was not read, any --flannel-name may refer to it.
    return tunnelPath === undefined
      ? deployments.some(({ tunnel }) => tunnel !== null)
      : listCisDeploymentsUsingTunnel(tunnelPath, deployments).length > 0;
  });
}

/** Reports once, instead of for each Node, that no node has a lease. A check of etcd has usually failed for the same reason. */
function reportFlanneldNotStarted(finding: Finding, report: Report): void {
  const etcdChecks = ['etcd-store', 'etcd-config', 'etcd-leases'] as const;
  report.planFinding(
    'nodes-lease',
    { ...finding, severity: 'error' },
    { impact: MAY_BREAK_ALL_PATHS, causedBy: [failureOf(etcdChecks)] },
  );
  report.skip(['nodes-annotations', 'nodes-cis'], {
    message: 'No node has a lease yet',
    causedBy: [failureOf([...etcdChecks, 'nodes-lease'])],
  });
}

/** The commands that give a cloned node a new MAC are followed by a restart of CIS. */
function addDeclarationWarning(finding: Finding, context: CheckContext): Finding {
  const { fix = '' } = finding;
  if (!listCommands(fix).some(({ name }) => name === 'node pin-mac')) return finding;
  return { ...finding, fix: advise`${fix}${warnOfAnyRejectedDeclaration(context)}` };
}

function reportNodeFinding(
  finding: Finding,
  isLocalNode: boolean,
  snapshot: Snapshot,
  { nodesWithoutLease, orphanedLeases, isFullRangeFirstCause }: UnmatchedNodes,
  { trafficByBigip, report }: CheckContext,
): void {
  const { rule, object: nodeName = '' } = finding;
  const isLeaseMissing = rule === 'node-without-lease';
  const causedBy = [
    ...(isLeaseMissing ? [failureOf(['etcd-range'])] : []),
    ...(isLeaseMissing && snapshot.config === null ? [failureOf(['etcd-config'])] : []),
    ...(isLocalNode ? [failureOf(['linux-flanneld', 'linux-node'])] : []),
  ];
  const fix = isLeaseMissing ? suggestLeaseRecovery(nodeName, snapshot) : {};

  const mayUseWrongInterface =
    (isLeaseMissing || rule === 'lease-without-node') &&
    nodesWithoutLease.length > 0 &&
    orphanedLeases.length > 0 &&
    !isFullRangeFirstCause;
  const node = nodesWithoutLease.find(({ name }) => name === nodeName) ?? nodesWithoutLease[0];
  const usualAdvice = fix.advice ?? finding.fix ?? '';
  const advice = mayUseWrongInterface
    ? advise`${usualAdvice}\n${suggestUsingNodeIp(node)}`
    : usualAdvice;
  const impact = assessImpactOnNodes(trafficByBigip, finding.nodes ?? [nodeName]);
  const details = { subjects: [nodeName], impact, causedBy, ...fix, advice };
  report.planFinding('nodes-lease', finding, details);
}

/**
 * Suggests restarting flanneld so that a node acquires a new lease. With etcd v2, it gives instructions instead of a command, because old
 * flannel releases reclaim their former subnet even if another node now uses it.
 */
function suggestLeaseRecovery(nodeName: string, { api, config }: Snapshot): Partial<CheckDetails> {
  if (config === null)
    return {
      advice: 'First restore the network config in etcd. A restarted flanneld would wait for it.',
    };
  const restartFix = createFlanneldRestartFix([], { on: [nodeName] });
  if (api === 'v3') return { remediation: addImpact(restartFix, NEW_SUBNET_IMPACT) };
  const advice = advise`Compare /run/flannel/subnet.env on ${nodeName} with the output of ${citeCommand('list')}. If another node now holds that subnet, delete the file, because flannel v0.8 to v0.17 would reclaim the subnet. Then restart flanneld on ${nodeName}. ${IGNORE_NODE_ADVICE}`;
  return { advice };
}

function createMissingLeaseError({ name }: KubeNode): Finding {
  const message = `${name} has no flannel lease, so its pods are reachable only through leftover routes. A lease expires after flanneld has been stopped for a day.`;
  return liveError('node-without-lease', name, message, ifSiteFile(IGNORE_NODE_ADVICE));
}

function checkAnnotations(
  plan: Plan,
  { nodesWithoutLease }: UnmatchedNodes,
  context: CheckContext,
): void {
  const { cisVersion, report } = context;
  const supersededWarning = plan.findings.find(({ rule }) => rule === 'lease-superseded');
  if (supersededWarning)
    report.planFinding('nodes-annotations', supersededWarning, { impact: BREAKS_NOTHING });
  const namesWithFlanneldMac = listNodesWithFlanneldMac(plan.risks);
  if (namesWithFlanneldMac.length > 0) reportMacsFromFlanneld(namesWithFlanneldMac, plan, context);

  const reportedNames = new Set(namesWithFlanneldMac);
  const changes = (plan.changes as readonly NodeChange[]).filter(
    ({ object }) => !reportedNames.has(object),
  );
  const fix = suggestApply(plan);
  const parseMac = getCisBehavior(cisVersion)?.parsesMacByQuotes
    ? parseVtepMacByQuotes
    : parseVtepMacAsJson;
  const changesOnlyFormat = ({ before, after }: NodeChange) =>
    after?.[PUBLIC_IP] === undefined &&
    parseMac(before?.[BACKEND_DATA] ?? '') === parseMac(after?.[BACKEND_DATA] ?? '');
  const mismatches = changes.filter((change) => !changesOnlyFormat(change));
  const [example] = mismatches;

  if (example !== undefined) {
    const names = mismatches.map(({ object }) => object);
    report.problem('nodes-annotations', {
      // CIS 1.4 to 2.20 writes no ARP entries while a pool member's Node has no MAC annotation (`vxlanMgr.go`).
      rule: 'node-not-annotated',
      message: `The flannel annotations on ${truncatedList(names)} do not match the lease in etcd, so the BIG-IP cannot reach the pods there.`,
      subjects: names,
      expected: example.after?.[BACKEND_DATA] ?? example.after?.[PUBLIC_IP] ?? undefined,
      found: example.before?.[BACKEND_DATA] ?? example.before?.[PUBLIC_IP] ?? 'no such annotation',
      advice:
        'CIS writes no ARP entries for any node while a Node with a pool member is missing its annotations.',
      ...fix,
      impact: MAY_BREAK_ALL_PATHS,
    });
  } else if (changes.length > 0) {
    const names = changes.map(({ object }) => object);
    report.warn('nodes-annotations', {
      message: `The flannel annotations on ${truncatedList(names)} use a format that older CIS releases misread (up to 1.14.0, and 2.0.0 to 2.2.1).`,
      subjects: names,
      ...fix,
    });
  } else if (nodesWithoutLease.length > 0) {
    report.inconclusive('nodes-annotations', {
      message: 'Some Nodes have no lease to compare with their annotations',
      causedBy: [failureOf(['nodes-lease'])],
    });
  } else {
    report.pass('nodes-annotations', "Every Node's annotations match its lease");
  }
}

/** The Nodes look the same after a move to `--kube-subnet-mgr` and after a move back, so the report names both readings. */
function reportMacsFromFlanneld(
  names: readonly string[],
  plan: Plan,
  { site, report }: CheckContext,
): void {
  const fix = suggestApply(plan);
  const readings = advise`If flanneld runs with --kube-subnet-mgr, the Nodes are right, so do not copy the leases. ${adviseOnKubernetesLeases(site.bigips)}`;
  const lastStep =
    fix.advice ??
    advise`Only if flanneld has moved back to etcd, run ${citeCommand('apply')}, and confirm the change.`;
  report.problem('nodes-annotations', {
    rule: 'node-not-annotated',
    message: `flanneld wrote the VTEP MAC of ${truncatedList(names)} while it ran with --kube-subnet-mgr, and etcd has another MAC. One of the two is outdated.`,
    subjects: names,
    advice: advise`Check flanneld's command line on ${names[0] ?? ''}. ${readings}\n${lastStep}`,
    impact: MAY_BREAK_ALL_PATHS,
  });
}

/** Reports tainted and unready Nodes, for which some CIS releases write no FDB record. */
function checkNodesIgnoredByCis(
  nodes: readonly KubeNode[],
  { cisVersion, report }: CheckContext,
): void {
  const { taintedNodes, unreadyNodes } = selectSkippedNodes(nodes, [cisVersion]);
  if (taintedNodes.length > 0) {
    const impact = getCisBehavior(cisVersion) ? MAY_BREAK_ALL_PATHS : BREAKS_NOTHING;
    report.problem('nodes-cis', { ...describeTaintedNodes(taintedNodes), impact });
  }
  // If a pool still needs one of these Nodes, the check of the FDB records fails.
  if (unreadyNodes.length > 0) report.warn('nodes-cis', describeUnreadyNodes(unreadyNodes));
  report.pass('nodes-cis', 'No Node is ignored by CIS');
}
