/** Reports pools whose members differ from the pods of their Service. */

import { type Advice, advise, joinAdvice } from '../../../../../core/model/advice.ts';
import { parseRouteDomain } from '../../../../../core/model/bigip/addresses.ts';
import {
  explainFailedReading,
  isFromExport,
  listReadItems,
} from '../../../../../core/model/reading.ts';
import { resolveDeviceNames } from '../../../../../core/site/route-domain.ts';
import type { PoolDifference } from '../../../../../core/traffic/pools/pool-differences.ts';
import { hasOnlyNodeMembers, type Member } from '../../../../../core/traffic/pools/pools.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import { groupBy } from '../../../../../util/group-by.ts';
import { pluralize, truncatedList } from '../../../../../util/wording.ts';
import type { CheckContext } from '../../check-context.ts';
import { failureOf } from '../../findings.ts';
import { suggestRealRequests } from '../../fixes/probe-command.ts';
import { isUnpublished } from '../../publications/results.ts';
import { adviseOnOutdatedPools, ROLLOUT_NOTE } from './outdated-pools.ts';

const CHECK_ID = 'bigip-pool-members';
const MAX_DESCRIBED_DIFFERENCES = 5;
const MAX_LISTED_ADDRESSES = 10;

export const WRONG_PORT_ADVICE =
  "A member needs the port on which its pod listens. That is the Service's `targetPort`, not its `port`.";

export const AS3_LABELS_ADVICE =
  'CIS fills a pool of an AS3 ConfigMap only if a Service has the labels cis.f5.com/as3-tenant, cis.f5.com/as3-app and cis.f5.com/as3-pool. Annotations do not count.';

const UNLISTED_POD_NOTE =
  'A member that no Service lists may be a terminating pod, because Kubernetes before 1.21 omits those.';

/** A check result without the BIG-IP's name, so that identical results of several BIG-IPs can be merged. */
interface Outcome {
  readonly status: 'pass' | 'warn' | 'skip';
  readonly message: string;
  readonly advice?: Advice;
  readonly pools?: readonly string[];
}

const NO_POOLS: Outcome = {
  status: 'warn',
  message: 'No pool has a pod of this cluster as a member. Routes alone deliver no traffic.',
  advice:
    'Create a virtual server and a pool of pods, for example with CIS and `--pool-member-type=cluster`. flannel-bigip does not create pools.',
};

/** CIS may have created a pool that nothing ties to this cluster, because it has neither members nor a Service. */
const NO_POOLS_FROM_CIS: Outcome = {
  status: 'warn',
  message: 'No pool has a pod or a node of this cluster as a member, although CIS is deployed.',
  advice: `Declare a virtual server in a resource that CIS watches. ${AS3_LABELS_ADVICE}`,
};

export function checkPoolMembers(context: CheckContext): void {
  const { trafficByBigip, report } = context;
  const outcomes: { readonly name: string; readonly outcome: Outcome }[] = [];
  for (const [name, traffic] of trafficByBigip) {
    const retiredPools = new Set(
      traffic.pools.filter(({ isRetired }) => isRetired).map(({ path }) => path),
    );
    const differences =
      traffic.poolDifferences?.filter(({ pool }) => !retiredPools.has(pool)) ?? null;
    if (differences === null) {
      reportUnreadEndpointSlices(context);
      return;
    }
    for (const outcome of describePoolComparison(traffic, differences, context))
      outcomes.push({ name, outcome });
  }

  for (const group of groupBy(outcomes, ({ outcome }) => outcome.message).values()) {
    const { status, message, advice, pools } = group[0].outcome;
    const subjects = group.map(({ name }) => name);
    const details = { message: `${subjects.join(', ')}: ${message}`, subjects, advice, pools };
    if (status === 'warn') report.warn(CHECK_ID, details);
    else if (status === 'pass') report.confirm(CHECK_ID, details);
    else report.skip(CHECK_ID, details);
  }
}

function reportUnreadEndpointSlices({ observed, trafficByBigip, report }: CheckContext): void {
  const { nodes, serviceSlices } = observed;
  const reason = isFromExport(serviceSlices)
    ? 'the Nodes were read from a file, which may be out of date'
    : explainFailedReading(serviceSlices);
  const hasReason = nodes.state === 'read' && reason !== null;
  const message = `EndpointSlices were not read from the API server${hasReason ? `: ${reason}` : ''}`;
  report.skip(CHECK_ID, {
    message,
    subjects: [...trafficByBigip.keys()],
    causedBy: [failureOf(['nodes-reachable'])],
  });
}

function describePoolComparison(
  traffic: Traffic,
  differences: readonly PoolDifference[],
  context: CheckContext,
): Outcome[] {
  const siteDomain = resolveDeviceNames(traffic.bigip).routeDomain;
  const wrongDomainMembers = traffic.pools
    .flatMap(({ members, isIgnored }) => (isIgnored ? [] : members))
    .filter(({ kind }) => kind === 'misplaced');
  const membersByDomain = groupBy(wrongDomainMembers, ({ address }) => parseRouteDomain(address));
  const warnings = [...membersByDomain].map(([domain, members]): Outcome => {
    const addresses = [...new Set(members.map(({ address }) => address))].sort();
    const pools = [...new Set(members.map(({ pool }) => pool))].sort();
    return {
      status: 'warn',
      message: `Pods of this cluster are pool members in route domain ${domain}, but this site's routes are in route domain ${siteDomain}. This affects ${formatAddresses(addresses)} in ${formatPools(pools)}.`,
      advice: suggestMovingMembersToRouteDomain(siteDomain),
      pools,
    };
  });
  if (differences.length > 0) {
    warnings.push({
      status: 'warn',
      message: describeDifferences(differences),
      advice: suggestFixForDifferences(differences, traffic, context),
      pools: differences.map(({ pool }) => pool),
    });
  }
  warnings.push(...compareLocalNodePorts(traffic, context));
  return warnings.length > 0 ? warnings : [summarizeMatchingPools(traffic, context)];
}

/** With Antrea's NodePortLocal, each pod has its own port on its node, so a pool has one member for each pod. */
function compareLocalNodePorts(traffic: Traffic, context: CheckContext): Outcome[] {
  const { clusterPools, cluster } = traffic;
  const types = listReadItems(context.cisDeployments).map(({ poolMemberType }) => poolMemberType);
  if (types.length === 0 || types.some((type) => type !== 'nodeportlocal')) return [];

  const differences = clusterPools.flatMap((pool) => {
    const { path, service, clusterMembers } = pool;
    const pods = service && cluster.getEndpoints()?.listPods(service.name);
    if (!pods || !hasOnlyNodeMembers(clusterMembers)) return [];
    const readyCount = pods.filter(({ isReady }) => isReady).length;
    if (clusterMembers.length >= readyCount && clusterMembers.length <= pods.length) return [];
    const sentence = `Pool ${path} has ${pluralize(clusterMembers.length, 'member')}, but ${service.name} has ${pluralize(readyCount, 'ready pod')}.`;
    return { pool, sentence };
  });
  if (differences.length === 0) return [];

  const sentences = differences.map(({ sentence }) => sentence);
  const pools = differences.map(({ pool }) => pool);
  return [
    {
      status: 'warn',
      message: `With NodePortLocal, a pool needs one member for each pod. ${sentences.slice(0, MAX_DESCRIBED_DIFFERENCES).join(' ')}`,
      advice: `${ROLLOUT_NOTE} ${adviseOnOutdatedPools(pools, traffic, context)}`,
    },
  ];
}

export function suggestMovingMembersToRouteDomain(siteDomain: number): string {
  return `Create the members in route domain ${siteDomain}. If CIS manages them, check its \`--default-route-domain\` argument and the default route domain of its partition.`;
}

function summarizeMatchingPools(
  traffic: Traffic,
  { cisDeployments, publications, applications }: CheckContext,
): Outcome {
  const { pools, clusterPools, ownPools } = traffic;
  // `bigip-pools` reports these pools.
  const mismatchedPools = new Set(
    (applications.get(traffic.bigip.name) ?? [])
      .filter(
        ({ pool, members }) =>
          pool.isRetired ||
          members.some(({ problem }) => problem === 'other-service' || problem === 'wrong-port'),
      )
      .map(({ pool }) => pool.path),
  );
  const matchingPools = clusterPools.filter(({ path }) => !mismatchedPools.has(path));
  const nodePoolCount = matchingPools.filter(({ clusterMembers }) =>
    hasOnlyNodeMembers(clusterMembers),
  ).length;
  const poolCount = matchingPools.length - nodePoolCount;
  const nodePools = `the members of ${pluralize(nodePoolCount, 'pool')} are nodes of this cluster`;
  const podPools = `the members of ${pluralize(poolCount, 'pool')} match the pods of a Service`;
  const summaries = [
    ...(poolCount > 0 ? [podPools] : []),
    ...(nodePoolCount > 0 ? [nodePools] : []),
  ];
  if (summaries.length > 0) return { status: 'pass', message: summaries.join(', and ') };
  if (clusterPools.length > 0)
    return { status: 'skip', message: 'see bigip-pools for the members of its pools' };
  // `cis-publications` says why the pools of declared resources are missing, and `bigip-pools` names those that may be ours.
  if (
    ownPools.length > 0 ||
    publications.some(isUnpublished) ||
    pools.some(({ mayBeOurs }) => mayBeOurs)
  )
    return { status: 'skip', message: 'no pool of this cluster has members to compare' };
  const isMultiCluster = traffic.publications.some(
    ({ state, publication }) =>
      state === 'published' && publication.watchers.some(({ multiCluster }) => multiCluster),
  );
  if (isMultiCluster)
    return {
      status: 'skip',
      message: 'CIS runs in multi-cluster mode, and no pool has a member in this cluster',
    };
  if (!pools.some(({ isIgnored }) => isIgnored))
    return listReadItems(cisDeployments).length > 0 ? NO_POOLS_FROM_CIS : NO_POOLS;
  return { status: 'skip', message: 'no pools of this cluster, apart from ignored ones' };
}

function suggestFixForDifferences(
  differences: readonly PoolDifference[],
  traffic: Traffic,
  context: CheckContext,
): Advice {
  const outdatedPaths = new Set(
    differences
      .filter(({ stale, missing }) => stale.length > 0 || missing.length > 0)
      .map(({ pool }) => pool),
  );
  const pools = traffic.clusterPools.filter(({ path }) => outdatedPaths.has(path));
  const lines: Advice[] = [];
  const hasStaleMembers = differences.some(({ stale }) => stale.length > 0);
  if (hasStaleMembers && traffic.cluster.getEndpoints()?.omitsTerminatingPods)
    lines.push(UNLISTED_POD_NOTE);
  if (pools[0] !== undefined) {
    const test = suggestRealRequests(pools[0], traffic);
    lines.push(
      advise`Differences are normal during a rollout, and for pods without a Service. But a pod may also be stuck, and the pool outdated. To find out, ${test}`,
      `If the differences last, the pool is outdated. ${adviseOnOutdatedPools(pools, traffic, context)}`,
    );
  }
  if (differences.some(({ wrongPort }) => wrongPort !== null)) lines.push(WRONG_PORT_ADVICE);
  return joinAdvice(lines, '\n');
}

/** Describes the first few differences. A Service has a pool for each port, so pools with the same difference share a description. */
function describeDifferences(differences: readonly PoolDifference[]): string {
  const sorted = differences.toSorted((a, b) => a.pool.localeCompare(b.pool));
  const groups = [
    ...groupBy(sorted, ({ pool: _, ...difference }) => JSON.stringify(difference)).values(),
  ];
  const listPools = (group: readonly PoolDifference[]) => [
    ...new Set(group.map(({ pool }) => pool)),
  ];

  const sentences = groups
    .slice(0, MAX_DESCRIBED_DIFFERENCES)
    .flatMap((group) => describeDifference(group[0], listPools(group)));
  const otherPools = listPools(groups.slice(MAX_DESCRIBED_DIFFERENCES).flat());
  if (otherPools.length > 0)
    sentences.push(`There are also differences in ${formatPools(otherPools)}.`);
  return sentences.join(' ');
}

function describeDifference(
  { service, stale, missing, wrongPort }: PoolDifference,
  pools: readonly string[],
): string[] {
  const sentences: string[] = [];
  if (stale.length > 0) {
    const predicate = stale.length === 1 ? 'is not a pod' : 'are not pods';
    const noun = stale.length === 1 ? 'Member' : 'Members';
    sentences.push(
      `${noun} ${formatAddresses(stale)} of ${formatPools(pools)} ${predicate} of any Service.`,
    );
  }
  if (missing.length > 0) {
    const [noun, verb] = missing.length === 1 ? ['pod', 'is'] : ['pods', 'are'];
    sentences.push(
      `Ready ${noun} ${formatAddresses(missing)} of Service ${service} ${verb} missing from ${formatPools(pools)}.`,
    );
  }
  if (wrongPort !== null) {
    const { addresses, memberPorts, targetPorts } = wrongPort;
    const [noun, verb] = addresses.length === 1 ? ['Member', 'uses'] : ['Members', 'use'];
    sentences.push(
      `${noun} ${formatAddresses(addresses)} of ${formatPools(pools)} ${verb} port ${memberPorts.join(' or ')}, but Services reach those pods on port ${targetPorts.join(' or ')}.`,
    );
  }
  return sentences;
}

/** Names the first few pools, e.g. `pools /k8s/a, /k8s/b`. */
export function formatPools(pools: readonly string[]): string {
  return `${pools.length === 1 ? 'pool' : 'pools'} ${truncatedList(pools)}`;
}

export function formatPoolsOfMembers(members: readonly Member[]): string {
  return formatPools([...new Set(members.map(({ pool }) => pool))]);
}

function formatAddresses(addresses: readonly string[]): string {
  return truncatedList(addresses, MAX_LISTED_ADDRESSES);
}
