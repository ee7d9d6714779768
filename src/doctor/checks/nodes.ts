import {
  BACKEND_DATA,
  PUBLIC_IP,
  parseVtepMacAsJson,
  parseVtepMacByQuotes,
} from '../../flannel/annotations.ts';
import type { StoreApi } from '../../flannel/snapshot.ts';
import { filterManagedNodes } from '../../leases/from-nodes.ts';
import type { NodeChange, Plan } from '../../model/change.ts';
import { type Finding, liveError } from '../../model/finding.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import type { HostNode } from '../../plan/host/host-node.ts';
import { getCisBehavior } from '../../plan/nodes/cis.ts';
import { vxlanBigips } from '../../site/site.ts';
import { truncatedList } from '../../util/wording.ts';
import type { CheckContext, CheckDetails, CheckResults, TrafficEvidence } from '../check.ts';
import { assessImpactOnNodes } from '../check.ts';
import { createFlanneldRestartFix, suggestApply } from '../remediation.ts';
import {
  reportAddressMismatch,
  reportChangedNodeAddresses,
  type UnmatchedNodes,
} from '../unmatched-nodes.ts';

/** Checks that each Kubernetes Node has a lease in etcd. If a BIG-IP uses VXLAN, it also checks the Node data that CIS reads. */
export function checkNodesAgainstEtcd(
  nodes: readonly KubeNode[],
  unmatched: UnmatchedNodes,
  api: StoreApi,
  plan: Plan,
  localNode: HostNode | null,
  { site, cisVersion, trafficByBigip, results }: CheckContext,
): void {
  const noLeasesFinding = plan.findings.find(({ rule }) => rule === 'no-node-leases');
  if (noLeasesFinding) {
    reportFlanneldNotStarted(noLeasesFinding, results);
    return;
  }

  const needsAnnotations = vxlanBigips(site).length > 0;
  const localIP = localNode?.publicIP ?? '';
  const localNodeName = nodes.find(({ internalIPs }) => internalIPs.includes(localIP))?.name;

  reportChangedNodeAddresses(unmatched, trafficByBigip, results);
  const alreadyReported = reportAddressMismatch(
    unmatched,
    needsAnnotations,
    trafficByBigip,
    results,
  );
  const missingLeases = needsAnnotations
    ? []
    : unmatched.nodesWithoutLease.map(createMissingLeaseError);
  for (const finding of [...plan.findings, ...missingLeases]) {
    // `stale-arp-entry` warns about what would happen after `apply`, so it is not a current problem.
    if (finding.rule === 'stale-arp-entry' || alreadyReported.has(finding.object ?? '')) continue;
    const traffic = assessImpactOnNodes(trafficByBigip, finding.nodes ?? [finding.object ?? '']);
    reportNodeFinding(finding, traffic, finding.object === localNodeName, api, results);
  }

  if (nodes.length === 0) {
    results.skip(['nodes-lease', 'nodes-annotations', 'nodes-cis'], 'The cluster has no Nodes');
    return;
  }
  const managedCount = filterManagedNodes(nodes, site).length;
  const scope = managedCount < nodes.length ? 'Every Node that is not ignored' : 'Every Node';
  results.pass('nodes-lease', `${scope} has a flannel lease (${managedCount} in total)`);
  if (!needsAnnotations) return;

  checkAnnotations(plan, cisVersion, results);
  checkNodesIgnoredByCis(nodes, cisVersion, results);
}

/** Reports once, instead of for each Node, that no node has a lease. A check of etcd has usually failed for the same reason. */
function reportFlanneldNotStarted(finding: Finding, results: CheckResults): void {
  const reason = 'No node has a lease yet';
  const cause = results.findFailure(['etcd-store', 'etcd-config', 'etcd-leases']);
  if (cause) results.skip('nodes-lease', reason, cause);
  else results.reportFinding('nodes-lease', { ...finding, severity: 'error' }, {});
  results.skip(['nodes-annotations', 'nodes-cis'], reason, cause ?? 'nodes-lease');
}

function reportNodeFinding(
  finding: Finding,
  traffic: TrafficEvidence,
  isLocalNode: boolean,
  api: StoreApi,
  results: CheckResults,
): void {
  const { rule, object: nodeName = '', message } = finding;
  const isLeaseMissing = rule === 'node-without-lease';
  const cause =
    (isLeaseMissing && results.findFailure(['etcd-range'])) ||
    (isLocalNode && results.findFailure(['linux-flanneld', 'linux-node']));
  if (cause) {
    const outcome = finding.severity === 'error' ? 'fail' : 'warn';
    results.reportSymptom('nodes-lease', outcome, message, cause, nodeName);
    return;
  }

  const fix = isLeaseMissing ? suggestLeaseRecovery(nodeName, api, results) : {};
  results.reportFinding('nodes-lease', finding, {
    subjects: [nodeName],
    ...(finding.severity === 'error' ? { traffic } : {}),
    ...fix,
  });
}

/**
 * Suggests restarting flanneld so that a node acquires a new lease. With etcd v2, it gives instructions instead of a command, because old
 * flannel releases reclaim their former subnet even if another node now uses it.
 */
function suggestLeaseRecovery(
  nodeName: string,
  api: StoreApi,
  results: CheckResults,
): Partial<CheckDetails> {
  if (api === 'v3') return { remediation: createFlanneldRestartFix([], { on: nodeName }) };
  const advice = `Compare /run/flannel/subnet.env on ${nodeName} with the output of \`${results.formatCommand('list')}\`. If another node now holds that subnet, delete the file, because flannel v0.8 to v0.17 would reclaim the subnet. Then restart flanneld on ${nodeName}.`;
  return { advice };
}

function createMissingLeaseError({ name }: KubeNode): Finding {
  const message = `${name} has no flannel lease, so its pods are reachable only through leftover routes. A lease expires after flanneld has been stopped for a day.`;
  const fix =
    'If the node does not run flannel, add one of its labels to kubernetes.ignoreNodes in the site file.';
  return liveError('node-without-lease', name, message, fix);
}

function checkAnnotations(plan: Plan, cisVersion: string | null, results: CheckResults): void {
  const changes = plan.changes as readonly NodeChange[];
  const fix = suggestApply(plan, results);
  const parseMac = getCisBehavior(cisVersion)?.parsesMacByQuotes
    ? parseVtepMacByQuotes
    : parseVtepMacAsJson;
  const changesOnlyFormat = ({ before, after }: NodeChange) =>
    after?.[PUBLIC_IP] === undefined &&
    parseMac(before?.[BACKEND_DATA] ?? '') === parseMac(after?.[BACKEND_DATA] ?? '');
  const mismatches = changes.filter((change) => !changesOnlyFormat(change));
  const [example] = mismatches;
  const leaseFailure = results.findFailure(['nodes-lease']);

  if (example !== undefined) {
    const names = mismatches.map(({ object }) => object);
    results.fail('nodes-annotations', {
      // CIS 1.4 to 2.20 writes no ARP entries while a pool member's Node has no MAC annotation (`vxlanMgr.go`).
      rule: 'node-not-annotated',
      message: `The flannel annotations on ${truncatedList(names)} do not match the lease in etcd, so the BIG-IP cannot reach the pods there.`,
      subjects: names,
      expected: example.after?.[BACKEND_DATA] ?? example.after?.[PUBLIC_IP] ?? undefined,
      found: example.before?.[BACKEND_DATA] ?? example.before?.[PUBLIC_IP] ?? 'no such annotation',
      advice:
        'Make sure that every Node is annotated. CIS writes no ARP entries at all while any Node is missing its annotations.',
      ...fix,
    });
  } else if (changes.length > 0) {
    const names = changes.map(({ object }) => object);
    results.warn('nodes-annotations', {
      message: `The flannel annotations on ${truncatedList(names)} use a format that older CIS releases misread (up to 1.14.0, and 2.0.0 to 2.2.1).`,
      subjects: names,
      ...fix,
    });
  } else if (leaseFailure) {
    results.add('nodes-annotations', 'skip', {
      message: 'Some Nodes have no lease to compare with their annotations',
      because: leaseFailure,
      outcome: 'inconclusive',
    });
  } else {
    results.pass('nodes-annotations', "Every Node's annotations match its lease");
  }
}

/** Returns whether Kubernetes itself sets the taint while a Node is down, and removes it when the Node recovers. */
function isNodeConditionTaint(key: string): boolean {
  return /^node\.kubernetes\.io\//.test(key);
}

/** Reports tainted and unready Nodes, for which some CIS releases write no FDB record. */
function checkNodesIgnoredByCis(
  nodes: readonly KubeNode[],
  cisVersion: string | null,
  results: CheckResults,
): void {
  const cisBehavior = getCisBehavior(cisVersion);
  const mayIgnoreTainted = cisBehavior?.ignoresTaintedNodes !== false;
  const mayIgnoreUnready = cisBehavior?.ignoresUnreadyNodes !== false;

  const taintedNodes = nodes.filter(({ noExecute }) => !noExecute.every(isNodeConditionTaint));
  if (taintedNodes.length > 0 && mayIgnoreTainted) {
    const names = taintedNodes.map(({ name }) => name);
    const [untaintArguments] = taintedNodes.flatMap(({ name, noExecute }) =>
      noExecute
        .filter((key) => !isNodeConditionTaint(key))
        .map((key) => `${name} ${key}:NoExecute-`),
    );
    results.add('nodes-cis', cisBehavior ? 'fail' : 'warn', {
      message: `CIS 1.9.1 to 2.14.0 creates no FDB record for a Node with a NoExecute taint. Affected Nodes: ${truncatedList(names)}.`,
      subjects: names,
      advice: `Upgrade to CIS 2.15.0 or later. Alternatively, if any pod may run on the Node, remove the taint:\n  kubectl taint node ${untaintArguments}`,
    });
  }

  const unreadyNames = nodes
    .filter(
      ({ isReady, noExecute }) =>
        (isReady === false && mayIgnoreUnready) ||
        (noExecute.some(isNodeConditionTaint) && mayIgnoreTainted),
    )
    .map(({ name }) => name);
  if (unreadyNames.length > 0) {
    results.add('nodes-cis', cisBehavior?.ignoresTaintedNodes ? 'fail' : 'warn', {
      message: `CIS creates no FDB record for a Node that is not Ready. Affected Nodes: ${truncatedList(unreadyNames)}.`,
      subjects: unreadyNames,
      advice: `Run \`kubectl describe node ${unreadyNames[0]}\` to see why the Node is not Ready.`,
    });
  }
  results.pass('nodes-cis', 'No Node is ignored by CIS');
}
