// Applies the impact of a problem to the rows of the traffic model.

import { getRuleTraits } from '../../../core/model/rule-traits.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import type { Site } from '../../../core/site/site.ts';
import type { ObstructionFinder } from '../../../core/traffic/applications.ts';
import { formatMemberKey } from '../../../core/traffic/member-state.ts';
import {
  isInMaintenance,
  isPathNeeded,
  type NodePaths,
} from '../../../core/traffic/paths/paths.ts';
import type { Traffic } from '../../../core/traffic/traffic.ts';
import { concernsBigip } from './causes/causes.ts';
import { getCheckTraits } from './check.ts';
import type { Breakage, CheckFinding, Impact, Problem } from './findings.ts';
import { reachesEveryNode } from './paths/pod-paths.ts';

export interface ImpactContext {
  readonly site: Site;
  readonly observed: ObservedState;
  readonly trafficByBigip: ReadonlyMap<string, Traffic>;
  /** The lease name of the node on which `doctor` runs. */
  readonly localNode: string | undefined;
}

/** Says why no pool uses the path that a finding is about, as a clause that follows "because". Returns null if a pool may use it. */
export function explainWhyPathIsUnused(
  { id, subjects, rule }: CheckFinding,
  { site, observed, trafficByBigip }: ImpactContext,
): string | null {
  const { serves } = getCheckTraits(id);
  if (!serves || (id === 'nodes-lease' && getRuleTraits(rule).breaksNodePorts)) return null;

  const namedBigips = site.bigips.filter(({ name }) => subjects.includes(name));
  const reasons = (namedBigips.length > 0 ? namedBigips : site.bigips).map(({ name }) => {
    const traffic = trafficByBigip.get(name);
    if (traffic === undefined) return null;
    if (!traffic.needsPodPaths && arePoolsKnown(name, observed))
      return traffic.ownPools.length > 0
        ? 'the pools hold only node addresses'
        : 'CIS puts only node addresses into pools';
    return serves === 'tunnel' && bypassesTunnel(traffic)
      ? 'the pods are reached without the tunnel'
      : null;
  });
  return reasons.includes(null) ? null : (reasons[0] ?? null);
}

function bypassesTunnel(traffic: Traffic): boolean {
  return (
    traffic.bigip.mode === 'vxlan' &&
    !traffic.paths.some(({ usesTunnel }) => usesTunnel) &&
    reachesEveryNode(traffic)
  );
}

/** Says why no client needs the nodes that a problem affects, as a clause that follows "because". Returns null if a client may need one. */
export function explainWhyNodesAreUnused(
  { impact }: Problem,
  { trafficByBigip }: ImpactContext,
): string | null {
  const models = [...trafficByBigip.values()];
  const affectsOnly = (isUnused: (node: NodePaths) => boolean) => {
    const isUnusedEverywhere = (name: string) =>
      models.every(({ nodes, cluster }) => {
        const node = nodes.get(name);
        return node ? isUnused(node) : cluster.isNodeReady(name) === false;
      });
    const namesOnlyUnusedNodes = (breakage: Breakage) =>
      'nodes' in breakage &&
      typeof breakage.nodes === 'object' &&
      breakage.nodes.length > 0 &&
      breakage.nodes.every(isUnusedEverywhere);
    return models.length > 0 && impact.every(namesOnlyUnusedNodes);
  };

  if (affectsOnly(isInMaintenance))
    return 'the affected nodes are NotReady and have no ready pool member';
  return affectsOnly((node) => !isPathNeeded(node))
    ? 'the affected subnets have no Ready Node and no ready pool member'
    : null;
}

/** Collects the nodes whose paths an impact breaks in one of the given ways. Null stands for every node. */
export function collectBrokenNodes(
  impact: Impact,
  kinds: readonly Breakage['what'][],
  { localNode }: ImpactContext,
): ReadonlySet<string> | null {
  const nodeLists = impact.flatMap((breakage) => {
    if (!kinds.some((kind) => kind === breakage.what)) return [];
    const nodes = 'nodes' in breakage ? breakage.nodes : undefined;
    return [nodes === 'local' ? (localNode === undefined ? undefined : [localNode]) : nodes];
  });
  return nodeLists.includes(undefined) ? null : new Set(nodeLists.flatMap((nodes) => nodes ?? []));
}

/** Creates a function that tests whether a problem keeps the clients of a BIG-IP from a member. */
export function createObstructionFinder(
  problem: Problem,
  traffic: Traffic,
  context: ImpactContext,
): ObstructionFinder {
  const { impact } = problem;
  if (!concernsBigip(problem, traffic.bigip.name)) return () => false;

  const brokenNodes = collectBrokenNodes(impact, ['paths'], context);
  const suspectedNodes = collectBrokenNodes(impact, ['suspected-paths'], context);
  const memberKeys = new Set(
    impact.flatMap((breakage) =>
      breakage.what === 'members' ? breakage.members.map(formatMemberKey) : [],
    ),
  );
  const failsTests = (node: string) => {
    const { monitor = null, unansweredPing = null } = traffic.nodes.get(node)?.evidence ?? {};
    return monitor === 'down' || unansweredPing === 'lost' || unansweredPing === 'silent';
  };

  return (member) => {
    const node = member.node ?? '';
    if (memberKeys.has(formatMemberKey(member))) return true;
    if (member.kind !== 'pod') return false;
    return (
      (brokenNodes?.has(node) ?? true) || ((suspectedNodes?.has(node) ?? true) && failsTests(node))
    );
  };
}

/** Returns whether a BIG-IP's pools were read. Otherwise, any of its paths may have clients. */
export function arePoolsKnown(bigipName: string, { bigips, unread }: ObservedState): boolean {
  const result = bigips.get(bigipName);
  return (
    result?.state === 'read' &&
    result.value.unreadPools === undefined &&
    !(unread && result.value.device.members.length === 0 && unread.includes('bigip-pools'))
  );
}
