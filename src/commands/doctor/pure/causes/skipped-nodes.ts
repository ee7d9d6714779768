// Container Ingress Services (CIS) writes no FDB record for a Node that is tainted or not Ready, depending on its release. Neither waiting
// nor a restart of CIS brings back such a record.

import { getCisBehavior } from '../../../../core/cis/releases.ts';
import { listLeaseNodeIps } from '../../../../core/leases/node-addresses.ts';
import { type Advice, advise, citeCommand, joinAdvice } from '../../../../core/model/advice.ts';
import { stripRouteDomainAndMask } from '../../../../core/model/bigip/addresses.ts';
import type { KubeNode } from '../../../../core/model/kube-node.ts';
import { getKnownNodes } from '../../../../core/model/state.ts';
import type { SubnetPath } from '../../../../core/traffic/paths/paths.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { groupBy } from '../../../../util/group-by.ts';
import { quoteShellWord } from '../../../../util/shell-quote.ts';
import { truncatedList } from '../../../../util/wording.ts';
import type { CheckContext } from '../check-context.ts';
import { selectCisDeployments } from '../fixes/cis-restart.ts';

const UNKNOWN_RELEASE_ADVICE = advise`The release of CIS is unknown. If it is already 2.15.0 or later, the taint is not the cause, so look for errors in the log of CIS. To get the fix for your release, run ${citeCommand('doctor', '--cis-version VERSION')}.`;

interface SkippedNodes {
  readonly taintedNodes: readonly KubeNode[];
  readonly unreadyNodes: readonly KubeNode[];
}

interface SkipExplanation {
  readonly advice: Advice;
  /** The paths whose FDB records are missing for another reason. */
  readonly otherPaths: readonly SubnetPath[];
}

/** Returns whether Kubernetes itself sets the taint while a Node is down, and removes it when the Node recovers. */
function isNodeConditionTaint(key: string): boolean {
  return /^node\.kubernetes\.io\//.test(key);
}

/**
 * Selects the Nodes that any of these releases of CIS may skip. A Node can be in both lists.
 *
 * @param versions has null for a release that is unknown
 */
export function selectSkippedNodes(
  nodes: readonly KubeNode[],
  versions: readonly (string | null)[],
): SkippedNodes {
  const behaviors = versions.map(getCisBehavior);
  const maySkipTainted = behaviors.some((behavior) => behavior?.ignoresTaintedNodes !== false);
  const maySkipUnready = behaviors.some((behavior) => behavior?.ignoresUnreadyNodes !== false);
  return {
    taintedNodes: nodes.filter(
      ({ noExecute }) => maySkipTainted && !noExecute.every(isNodeConditionTaint),
    ),
    unreadyNodes: nodes.filter(
      ({ isReady, noExecute }) =>
        (maySkipUnready && isReady === false) ||
        (maySkipTainted && noExecute.some(isNodeConditionTaint)),
    ),
  };
}

export function describeTaintedNodes(nodes: readonly KubeNode[]) {
  const names = nodes.map(({ name }) => name);
  const [untaintArguments] = nodes.flatMap(({ name, noExecute }) =>
    noExecute
      .filter((key) => !isNodeConditionTaint(key))
      .map((key) => `${quoteShellWord(name)} ${quoteShellWord(key)}:NoExecute-`),
  );
  return {
    message: `CIS 1.9.1 to 2.14.0 creates no FDB record for a Node with a NoExecute taint. Affected Nodes: ${truncatedList(names)}.`,
    subjects: names,
    advice: `Upgrade to CIS 2.15.0 or later. Alternatively, if any pod may run on the Node, remove the taint:\n  kubectl taint node ${untaintArguments}`,
  };
}

export function describeUnreadyNodes(nodes: readonly KubeNode[]) {
  const names = nodes.map(({ name }) => name);
  return {
    message: `CIS creates no FDB record for a Node that is not Ready. Affected Nodes: ${truncatedList(names)}.`,
    subjects: names,
    advice: `Run \`kubectl describe node ${quoteShellWord(names[0] ?? '')}\` to see why the Node is not Ready.`,
  };
}

/** Explains missing FDB records with the taints or conditions of their Nodes. Returns null if those explain none of the records. */
export function explainSkippedNodes(
  lostPaths: readonly SubnetPath[],
  traffic: Traffic,
  context: CheckContext,
): SkipExplanation | null {
  // Without any record, CIS may not be writing to this tunnel at all.
  if (traffic.device.fdb.length === 0) return null;

  const versions = listTunnelCisVersions(traffic, context);
  const nodesByPath = mapPathsToNodesWithoutRecord(lostPaths, traffic);
  const skippedPaths = new Set(
    lostPaths.filter((path) => areAllSkipped(nodesByPath.get(path) ?? [], versions)),
  );
  if (skippedPaths.size === 0) return null;

  const nodes = new Set([...skippedPaths].flatMap((path) => nodesByPath.get(path) ?? []));
  const { taintedNodes, unreadyNodes } = selectSkippedNodes([...nodes], versions);
  const causes = [
    ...(unreadyNodes.length > 0 ? [describeUnreadyNodes(unreadyNodes)] : []),
    ...(taintedNodes.length > 0 ? [describeTaintedNodes(taintedNodes)] : []),
  ];
  const isTaintInDoubt = taintedNodes.length > 0 && !versions.every(getCisBehavior);
  const lines = [
    ...causes.map(({ message, advice }) => `${message} ${advice}`),
    ...(isTaintInDoubt ? [UNKNOWN_RELEASE_ADVICE] : []),
  ];
  return {
    advice: joinAdvice(lines, '\n'),
    otherPaths: lostPaths.filter((path) => !skippedPaths.has(path)),
  };
}

/** A leftover Node may have the same address as a working one, for which CIS then writes the record. */
function areAllSkipped(nodes: readonly KubeNode[], versions: readonly (string | null)[]): boolean {
  const { taintedNodes, unreadyNodes } = selectSkippedNodes(nodes, versions);
  return nodes.length > 0 && new Set([...taintedNodes, ...unreadyNodes]).size === nodes.length;
}

/** Lists the releases of the CIS that may write to a BIG-IP's tunnel. The list is empty if every known Deployment has another tunnel, or none. */
function listTunnelCisVersions(traffic: Traffic, context: CheckContext): (string | null)[] {
  const { cisVersion } = context;
  const { allDeployments, tunnelDeployments, unitDeployments } = selectCisDeployments(
    traffic,
    context,
  );
  if (allDeployments.length === 0) return [cisVersion];

  const candidates = unitDeployments.length > 0 ? unitDeployments : tunnelDeployments;
  return candidates.map(({ version }) => cisVersion ?? version);
}

/** A record that leads to a node shows that CIS does not skip its Node, even if the record has an outdated MAC. */
function mapPathsToNodesWithoutRecord(
  paths: readonly SubnetPath[],
  { device, cluster }: Traffic,
): ReadonlyMap<SubnetPath, readonly KubeNode[]> {
  const endpoints = new Set(device.fdb.map(({ endpoint }) => stripRouteDomainAndMask(endpoint)));
  const aliases = getKnownNodes(cluster.state.nodes).flatMap((node) =>
    [...new Set(cluster.listNodeAliases(node.name))].map((alias) => ({ alias, node })),
  );
  const nodesByAlias = groupBy(aliases, ({ alias }) => alias);

  const entries = paths
    .filter(({ missing }) => missing?.reason === 'no-record')
    .filter(({ lease }) => !listLeaseNodeIps(lease).some((ip) => endpoints.has(ip)))
    .map((path) => [path, (nodesByAlias.get(path.node) ?? []).map(({ node }) => node)] as const);
  return new Map(entries);
}
