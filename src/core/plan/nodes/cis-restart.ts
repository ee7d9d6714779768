/** Finds the changes of Node annotations after which a running CIS needs a restart, because it does not notice them. */

import { truncatedList } from '../../../util/wording.ts';
import { isAnnotatedForCis, isMacMisreadByOldCis } from '../../cis/node-annotations.ts';
import { getCisBehavior } from '../../cis/releases.ts';
import { type CisRestart, explainHowToRestart } from '../../cis/restart.ts';
import { BACKEND_DATA, PUBLIC_IP } from '../../flannel/annotations.ts';
import { filterManagedNodes } from '../../leases/from-nodes.ts';
import type { Change, Plan } from '../../model/change.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import { getKnownNodes, type ObservedState, type WriteResult } from '../../model/state.ts';
import { hasPodRoutes, type Site } from '../../site/site.ts';

export interface FinishedRun {
  readonly plan: Plan;
  /** The state before the writes. */
  readonly observed: ObservedState;
  readonly written: readonly WriteResult[];
}

/** Lists the changes whose writes have succeeded. */
export function listWrittenChanges({ written }: FinishedRun): Change[] {
  return written.filter(({ status }) => status === 'done').map(({ change }) => change);
}

/** Returns the advice for a run that has made the annotations of some Nodes usable for CIS, and otherwise null. */
export function adviseOnNewAnnotations(run: FinishedRun, site: Site | null): string | null {
  if (!needsAnnotationAdvice(run.plan, site)) return null;

  const nodes = getKnownNodes(run.observed.nodes);
  const changes = listWrittenChanges(run);
  const names = listNodesMadeUsable(nodes, changes, site);
  if (names.length === 0) return null;

  const instructions = explainHowToRestart(assessCisRestart(nodes, changes, site));
  return `Container Ingress Services (CIS) does not notice new annotations. If CIS already publishes pods on ${truncatedList(names)}, restart CIS. ${instructions}`;
}

/** Returns whether traffic depends on the ARP entries of CIS, and the plan does not already say what CIS needs. */
export function needsAnnotationAdvice(plan: Plan, site: Site | null): boolean {
  const bigips = site?.bigips ?? [];
  const hasRoutesInstead = bigips.length > 0 && bigips.every(hasPodRoutes);
  return !hasRoutesInstead && !warnsAboutStaleArpEntries(plan);
}

/** That warning has its own advice to restart CIS, and to pin the MACs. */
export function warnsAboutStaleArpEntries({ findings }: Plan): boolean {
  return findings.some(({ rule }) => rule === 'stale-arp-entry');
}

/** Lists the names of the Nodes whose annotations CIS can use only after the changes. A release that is unknown may be an old one. */
export function listNodesMadeUsable(
  nodes: readonly KubeNode[],
  changes: readonly Change[],
  site: Site | null,
): string[] {
  const mayBeOldCis =
    getCisBehavior(site?.kubernetes.cisVersion ?? null)?.parsesMacByQuotes ?? true;
  const isUsable = (node: KubeNode) =>
    isAnnotatedForCis(node) && !(mayBeOldCis && isMacMisreadByOldCis(node));
  const annotatedNames = collectAnnotatedNames(changes);
  return nodes
    .filter((node) => annotatedNames.has(node.name) && !isUsable(node))
    .map(({ name }) => name);
}

/** Collects what a plan knows about a restart of CIS that follows its changes. It does not know which Nodes have published pods. */
export function assessCisRestart(
  nodes: readonly KubeNode[],
  changes: readonly Change[],
  site: Site | null,
): CisRestart {
  const annotatedNames = collectAnnotatedNames(changes);
  const unannotatedNodes = filterManagedNodes(nodes, site)
    .filter((node) => !annotatedNames.has(node.name) && !isAnnotatedForCis(node))
    .map(({ name }) => name);
  return { cisVersion: site?.kubernetes.cisVersion ?? null, unannotatedNodes };
}

/** Collects the names of the machines' Nodes on which the changes set an annotation that CIS reads. */
function collectAnnotatedNames(changes: readonly Change[]): ReadonlySet<string> {
  const annotates = (change: Change) =>
    change.kind === 'node' &&
    change.about === null &&
    Boolean(change.after?.[BACKEND_DATA] ?? change.after?.[PUBLIC_IP]);
  return new Set(changes.filter(annotates).map(({ object }) => object));
}
