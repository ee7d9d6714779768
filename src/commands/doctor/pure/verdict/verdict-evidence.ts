/** Finds the facts on which both the verdict and its wording rest. */

import { stripRouteDomainAndMask } from '../../../../core/model/bigip/addresses.ts';
import { listReadItems } from '../../../../core/model/reading.ts';
import type { ProviderFilter } from '../../../../core/plan/options.ts';
import type { Application } from '../../../../core/traffic/applications.ts';
import {
  isMarkedDown,
  isMarkedUp,
  rulesOutClosedPort,
} from '../../../../core/traffic/member-state.ts';
import { hasOnlyDisabledVirtualServers } from '../../../../core/traffic/pools/member-service.ts';
import type { Member, Pool } from '../../../../core/traffic/pools/pools.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import type { Check } from '../check.ts';
import type { CheckContext } from '../check-context.ts';
import { isProviderNeededForChecks } from '../check-selection.ts';
import { isUnpublished, listResourceNames } from '../publications/results.ts';
import { isServedByLowerPriority } from '../report/application-wording.ts';

export interface VerdictInput
  extends Pick<
    CheckContext,
    | 'site'
    | 'observed'
    | 'trafficByBigip'
    | 'publications'
    | 'cisDeployments'
    | 'cisResources'
    | 'isSiteDerived'
  > {
  /** The results that `--only` selects. */
  readonly checks: readonly Check<unknown>[];
  readonly allChecks: readonly Check<unknown>[];
  readonly applications: ReadonlyMap<string, readonly Application[]>;
  readonly isSelected: ProviderFilter;
}

export type SiteApplications = Pick<VerdictInput, 'trafficByBigip' | 'applications'>;

export function listUnpublishedResources(
  units: readonly Traffic[],
  { publications }: VerdictInput,
): string[] {
  const results = publications.filter(isUnpublished);
  return listResourceNames(
    results.filter(
      (result) => result.bigip === null || units.some(({ bigip }) => bigip.name === result.bigip),
    ),
  );
}

/** @param losses is empty if only the checks show a loss, because no pool was read */
export function isLossUncertain(
  losses: readonly Application[],
  units: readonly Traffic[],
  input: VerdictInput,
): boolean {
  if (losses.length > 0) return losses.every((loss) => mayStillServe(loss, units));
  return input.checks.every(
    (check) => check.effect !== 'lost' || concernsOnlyIdleNodes(check, input),
  );
}

/** Returns whether a healthy application gives the same observations as this loss. The advice then names both readings. */
function mayStillServe(application: Application, units: readonly Traffic[]): boolean {
  const { problem, members } = application;
  const answersPings = ({ node }: Member) =>
    units.every(({ nodes }) => nodes.get(node ?? '')?.evidence.proof === 'pings');
  const losingMembers = members.filter(({ losesTraffic }) => losesTraffic);
  if (problem === 'node-silent') return losingMembers.every(({ member }) => answersPings(member));
  if (problem === 'wrong-port') return !members.some(({ member }) => isMarkedDown(member));
  return application.isDraining === true || isServedByLowerPriority(application);
}

/** Returns whether a result is about Nodes that have neither a lease nor a known pod. Many masters run no flanneld, and serve no clients. */
function concernsOnlyIdleNodes(
  { rule, subjects }: Check<unknown>,
  { observed }: VerdictInput,
): boolean {
  if (rule !== 'node-without-lease') return false;
  const nodesWithPods = new Set([
    ...listReadItems(observed.pods).map(({ node }) => node),
    ...listReadItems(observed.serviceSlices).flatMap(({ nodeByIP = {} }) =>
      Object.values(nodeByIP),
    ),
  ]);
  return subjects.every((node) => !nodesWithPods.has(node));
}

export function servesClients({ pool, servingCount }: Application): boolean {
  return servingCount > 0 && !hasOnlyDisabledVirtualServers(pool);
}

/**
 * Returns whether an application is down because none of its pods is ready. If all of them are terminating, it may be scaling to zero,
 * and a backend without weight gets no clients.
 */
export function isDown({ problem, pods, hasZeroWeight }: Application): boolean {
  const isWanted = !hasZeroWeight && (pods ?? []).some(({ isTerminating }) => !isTerminating);
  return problem === 'pods-not-ready' && isWanted;
}

export function listDownApplications(model: SiteApplications): Application[] {
  return listLiveApplications(model).filter(isDown);
}

/** Lists the pools of this cluster on the active units. */
export function listLiveApplications({
  trafficByBigip,
  applications,
}: SiteApplications): Application[] {
  return [...trafficByBigip].flatMap(
    ([name, { isActive }]) => (isActive && applications.get(name)) || [],
  );
}

/** Lists the BIG-IPs that were selected, but not read. */
export function listUnreadBigips({ site, trafficByBigip, isSelected }: VerdictInput): string[] {
  return site.bigips
    .map(({ name }) => name)
    .filter((name) => isProviderNeededForChecks(name, isSelected) && !trafficByBigip.has(name));
}

export function hasEvidence(traffic: Traffic): boolean {
  const hasLoadBalancerUp = !traffic.needsPodPaths && traffic.clusterMembers.some(isMarkedUp);
  return hasLoadBalancerUp || listVerifiedNodes(traffic).length > 0;
}

export function hasDownMemberThatReplies({ clusterMembers, options }: Traffic): boolean {
  return clusterMembers.some(
    (member) =>
      member.kind === 'pod' &&
      isMarkedDown(member) &&
      options.pings?.answers[stripRouteDomainAndMask(member.address)] === true,
  );
}

/** If any pool holds pod addresses, a node port that responds verifies nothing. */
export function listVerifiedNodes({ needsPodPaths, nodes, pools }: Traffic): string[] {
  if (!needsPodPaths) {
    // The working members of an ignored pool count too.
    const members = pools.flatMap(({ isRetired, isControlPlane, clusterMembers }) =>
      isRetired || isControlPlane ? [] : clusterMembers,
    );
    return members.filter(isMarkedUp).flatMap(({ node }) => node ?? []);
  }
  return [...nodes.values()].filter(({ state }) => state === 'verified').map(({ node }) => node);
}

export function countServingPools(units: readonly Traffic[], input: VerdictInput): number {
  return new Set(listServingPools(units, input).map(({ path }) => path)).size;
}

export function listServingPools(
  units: readonly Traffic[],
  { applications }: VerdictInput,
): Pool[] {
  return units
    .flatMap(({ bigip }) => applications.get(bigip.name) ?? [])
    .filter(servesClientsFromCluster)
    .map(({ pool }) => pool);
}

/** Pings, ICMP monitors and packet counters give the same results if nothing listens on a pool's port. */
export function hasTestedPort({ members }: Pool): boolean {
  return members.some(rulesOutClosedPort);
}

function servesClientsFromCluster({ pool, servingCount, problem }: Application): boolean {
  const isIdle = problem === 'virtual-server-disabled' || problem === 'served-elsewhere';
  return servingCount > 0 && !isIdle && !pool.isRetired && !pool.isControlPlane;
}
