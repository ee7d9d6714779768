// The BIG-IP shows whether a publication works. If it does not work, the cluster's resources are searched for the cause.

import {
  CauseFinder,
  type PublicationCause,
  preventsPublication,
} from '../../../../core/cis/causes.ts';
import { formatDeploymentName } from '../../../../core/cis/deployment.ts';
import { mayHaveUnreadCis } from '../../../../core/cis/known-deployments.ts';
import {
  formatResource,
  isNameOfResource,
  type Publication,
} from '../../../../core/cis/publication.ts';
import { type CisCluster, listPublications } from '../../../../core/cis/publications.ts';
import { getPartition } from '../../../../core/model/bigip/full-paths.ts';
import type { CisDeployment } from '../../../../core/model/cis.ts';
import { getReadValue, listReadItems } from '../../../../core/model/reading.ts';
import type { PublicationMatch } from '../../../../core/traffic/requests/publication-match.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import type { Observations } from '../check.ts';
import { listPossibleCis } from '../cis-availability.ts';
import { findContestedPartition } from '../fixes/cis-start.ts';

/** One publication on one BIG-IP. */
export interface PublicationResult {
  readonly publication: Publication;
  /** Null if no BIG-IP was read. */
  readonly bigip: string | null;
  readonly match: PublicationMatch | null;
  /** False for a resource of another BIG-IP or of another ingress controller, which only `doctor trace` names, and for an ignored one. */
  readonly isRelevant: boolean;
  readonly isIgnored: boolean;
  readonly isForOtherBigip: boolean;
  /** True if the publication is on the BIG-IP, but its pools have no members. */
  readonly isEmpty: boolean;
  /** Set if the publication is unpublished or empty, or if its status reports an error. Unless it works, any cause in the cluster counts too. */
  readonly cause: PublicationCause | null;
}

type DeclaredInput = Pick<
  Observations,
  'cisResources' | 'cisLogs' | 'cisDeployments' | 'observed' | 'ignoredNames'
>;

/** Lists what the cluster asks CIS to publish. The list is empty if the resources were not read, as in `watch`. */
export function listDeclaredPublications(input: DeclaredInput): readonly Publication[] {
  const cluster = viewCisCluster(input);
  return cluster ? listPublications(cluster) : [];
}

function viewCisCluster({
  cisResources,
  cisLogs,
  cisDeployments,
  observed,
}: DeclaredInput): CisCluster | null {
  if (cisResources === undefined) return null;
  return {
    resources: cisResources,
    deployments: listReadItems(cisDeployments),
    services: getReadValue(observed.services),
    logs: cisLogs,
  };
}

export function evaluatePublications(
  input: DeclaredInput,
  units: readonly Traffic[],
): PublicationResult[] {
  const cluster = viewCisCluster(input);
  if (cluster === null) return [];

  const publications = units[0]?.options.publications ?? listPublications(cluster);
  const causes = new CauseFinder(cluster, publications);
  const results =
    units.length > 0
      ? units.flatMap((traffic) => evaluateOnUnit(traffic, causes))
      : publications.map((publication) => evaluateWithoutBigip(publication, causes));

  const { ignoredNames = [] } = input;
  return results.map((result) =>
    ignoredNames.some((name) => isNameOfResource(name, result.publication.resource))
      ? { ...result, isRelevant: false, isIgnored: true }
      : result,
  );
}

function evaluateWithoutBigip(publication: Publication, causes: CauseFinder): PublicationResult {
  return {
    publication,
    bigip: null,
    match: null,
    isRelevant: isMeantForCis(publication),
    isIgnored: false,
    isForOtherBigip: false,
    isEmpty: false,
    cause: causes.findWithoutBigip(publication),
  };
}

function evaluateOnUnit(traffic: Traffic, causes: CauseFinder): PublicationResult[] {
  const { cisDeployments = [] } = traffic.cluster.state;
  const unitInstances = new Set(listPossibleCis(traffic).map(formatDeploymentName));
  const mayManageUnit = (cis: CisDeployment) => unitInstances.has(formatDeploymentName(cis));
  const emptyPools = new Set(
    traffic.ownPools.filter(({ members }) => members.length === 0).map(({ path }) => path),
  );

  return traffic.publications.map((match) => {
    const { publication, state, pools } = match;
    const instances = publication.watchers.length > 0 ? publication.watchers : cisDeployments;
    const isForOtherBigip =
      state !== 'published' && instances.length > 0 && !instances.some(mayManageUnit);
    const isEmpty =
      state === 'published' && pools.length > 0 && pools.every((pool) => emptyPools.has(pool));

    const findCause = () => {
      if (state === 'published' && !isEmpty) return findStatusError(publication);
      // The BIG-IP does not show that the application works, so whatever the cluster shows still holds.
      if (state === 'not-checked' || isForOtherBigip) return causes.findWithoutBigip(publication);

      const unitWatchers = publication.watchers.filter(mayManageUnit);
      const watchers = unitWatchers.length > 0 ? unitWatchers : publication.watchers;
      const cause = causes.explainFailure(publication, watchers);
      return isEmpty && isExplainedByLackOfPods(cause, publication, traffic)
        ? causes.findWithoutBigip(publication)
        : cause;
    };
    return {
      publication,
      bigip: traffic.bigip.name,
      match,
      isRelevant: isMeantForCis(publication) && !isForOtherBigip,
      isIgnored: false,
      isForOtherBigip,
      isEmpty,
      cause: addContestedPartition(findCause(), match, traffic),
    };
  });
}

function addContestedPartition(
  cause: PublicationCause | null,
  { gap, pools: [pool] }: PublicationMatch,
  traffic: Traffic,
): PublicationCause | null {
  if (cause?.id !== 'unknown' && cause?.id !== 'cis-unavailable') return cause;
  const contestedPartition =
    gap === 'foreign-pool' && pool
      ? getPartition(pool)
      : findContestedPartition(cause.watchers, traffic);
  return { ...cause, contestedPartition };
}

/** The pool of a Service without ready pods is rightly empty, whatever the log of CIS says. */
function isExplainedByLackOfPods(
  cause: PublicationCause | null,
  { service }: Publication,
  { cluster }: Traffic,
): boolean {
  if (cause?.id !== 'unknown' && cause?.id !== 'log') return false;
  const pods = cluster.getEndpoints()?.listPods(service ?? '') ?? [];
  return !pods.some(({ isReady }) => isReady);
}

function findStatusError({ resource, watchers }: Publication): PublicationCause | null {
  return resource.statusError === undefined ? null : { id: 'status', watchers, lines: [] };
}

export function isMeantForCis({ watchers, resource }: Publication): boolean {
  return watchers.length > 0 || resource.hasF5Sign;
}

/** If no BIG-IP shows the answer, only a cause that certainly prevents publication counts. */
export function isUnpublished(result: PublicationResult): boolean {
  const { isRelevant, match, cause, publication } = result;
  if (!isRelevant) return false;
  if (isCheckedOnBigip(result)) return match?.state === 'unpublished';
  return cause !== null && preventsPublication(cause, publication);
}

export function isCheckedOnBigip({ match }: PublicationResult): boolean {
  return match !== null && match.state !== 'not-checked';
}

/** Lists the distinct resources of some results, as `KIND/NAMESPACE/NAME`. */
export function listResourceNames(results: readonly PublicationResult[]): string[] {
  return [...new Set(results.map(({ publication }) => formatResource(publication.resource)))];
}

/** Lists the resources that show no problem, but that only a CIS whose Deployment was not read can watch. */
export function listResourcesOfUnreadCis(
  results: readonly PublicationResult[],
  cisDeployments: Observations['cisDeployments'],
): string[] {
  if (!mayHaveUnreadCis(listReadItems(cisDeployments))) return [];
  return listResourceNames(
    results.filter(({ publication, cause }) => publication.watchers.length === 0 && cause === null),
  );
}

/** Lists the instances whose log may name a cause that the resources do not show. */
export function listCisLogsToRead(results: readonly PublicationResult[]): CisDeployment[] {
  const needsLog = (result: PublicationResult) => {
    const { isRelevant, isEmpty, cause } = result;
    if (!isRelevant) return false;
    if (cause === null) return isEmpty || !isCheckedOnBigip(result);
    return cause.id === 'unknown' || cause.id === 'status';
  };
  return [...new Set(results.filter(needsLog).flatMap(({ publication }) => publication.watchers))];
}
