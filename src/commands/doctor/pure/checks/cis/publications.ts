/** Reports the resources that ask CIS for something that the BIG-IP does not do. Every cluster has leftover resources, so this check only warns. */

import { formatResource } from '../../../../../core/cis/publication.ts';
import type { CisResources } from '../../../../../core/model/cis-resource.ts';
import { explainFailedReading, listReadItems } from '../../../../../core/model/reading.ts';
import { groupBy } from '../../../../../util/group-by.ts';
import { pluralize, truncatedList } from '../../../../../util/wording.ts';
import type { CheckContext } from '../../check-context.ts';
import type { Report } from '../../findings.ts';
import { suggestGrantingReads } from '../../fixes/grant-reads.ts';
import { describeCause } from '../../publications/cause-wording.ts';
import {
  isMeantForCis,
  isUnpublished,
  listResourceNames,
  listResourcesOfUnreadCis,
  type PublicationResult,
} from '../../publications/results.ts';
import { describeGap, PARTIAL_CIS_LIST, pointToMissingLabels } from '../../publications/wording.ts';

const CHECK_ID = 'cis-publications';

/** One rejected declaration can affect thousands of resources. The JSON output lists all of them. */
const MAX_WARNINGS_PER_CAUSE = 5;

export function checkPublications(cisResources: CisResources, context: CheckContext): void {
  const { publications, cisDeployments, observed, trafficByBigip, report } = context;
  const results = publications.filter(({ isRelevant }) => isRelevant);

  for (const [reason, unread] of groupBy(cisResources.unread, ({ reason }) => reason)) {
    const kinds = unread.map(({ kind }) => kind).join(', ');
    report.skip(CHECK_ID, {
      message: `${kinds} resources were not checked: ${reason}`,
      advice: suggestGrantingReads(unread, cisResources, listReadItems(cisDeployments)),
      isAside: true,
    });
  }
  const whyServicesAreUnread = explainFailedReading(observed.services);
  if (whyServicesAreUnread !== null && trafficByBigip.size === 0) {
    const message = `The Services were not read: ${whyServicesAreUnread}`;
    report.skip(CHECK_ID, { message, isAside: true });
  }

  const problems = results.filter(({ cause }) => cause !== null);
  for (const group of groupBy(problems, ({ cause }) => cause?.id).values())
    reportResultsWithSameCause(group, report);
  reportUncheckedResults(results, report);
  reportRemainingResults(results, cisResources, context);
  reportProblemsOfOtherBigips(context);
}

function reportResultsWithSameCause(results: readonly PublicationResult[], report: Report): void {
  const groups = [
    ...groupBy(omitMirroredConflicts(results), ({ publication }) =>
      formatResource(publication.resource),
    ).values(),
  ];
  for (const group of groups.slice(0, MAX_WARNINGS_PER_CAUSE)) {
    const result = group.find(isUnpublished) ?? group[0];
    if (!result.cause) continue;
    const subjects = listBigipNames(
      group.filter(({ match }) => match?.state === result.match?.state),
    );
    const { message, advice } = describeCause(result.cause, result.publication);
    report.warn(CHECK_ID, {
      message: `${describeEffect(result, subjects)} ${message}`,
      subjects,
      advice,
      isUnpublished: isUnpublished(result),
    });
  }

  const otherNames = listResourceNames(groups.slice(MAX_WARNINGS_PER_CAUSE).flat());
  if (otherNames.length > 0) {
    const message = `The same kind of problem affects ${truncatedList(otherNames)}. Use -o json to list all resources.`;
    report.warn(CHECK_ID, { message });
  }
}

/** The warning about one of two Services with the same AS3 labels names both, so the other needs none unless it is unpublished. */
function omitMirroredConflicts(results: readonly PublicationResult[]): PublicationResult[] {
  return results.filter((result) => {
    const { cause, publication } = result;
    if (cause?.id !== 'conflict' || cause.over !== 'pool' || isUnpublished(result)) return true;
    const { resource } = publication;
    const isNamedEarlier = ({ cause: otherCause, publication: other }: PublicationResult) =>
      otherCause?.id === 'conflict' &&
      otherCause.other.resource === resource &&
      other.resource.name < resource.name;
    return !results.some(isNamedEarlier);
  });
}

function describeEffect(result: PublicationResult, bigipNames: readonly string[]): string {
  const { publication, match, isEmpty } = result;
  const resource = formatResource(publication.resource);
  const bigips = bigipNames.join(', ');
  if (match === null || match.state === 'not-checked')
    return isUnpublished(result) ? `${resource} cannot be published.` : `${resource}:`;
  if (match.state === 'unpublished')
    return `${resource} is not published on ${bigips}. ${describeGap(match)}`;
  return isEmpty
    ? `${resource} has an empty pool on ${bigips}.`
    : `The last change of ${resource} may not be applied on ${bigips}.`;
}

function reportUncheckedResults(results: readonly PublicationResult[], report: Report): void {
  const unchecked = results.filter(
    (result) => result.match?.state === 'not-checked' && !isUnpublished(result),
  );
  for (const group of groupBy(unchecked, ({ match }) => match?.selection?.doubt).values()) {
    const match = group[0]?.match;
    if (!match) continue;
    const message = `Cannot tell whether the BIG-IP publishes ${truncatedList(listResourceNames(group))}. ${describeGap(match)}`;
    report.skip(CHECK_ID, { message, subjects: listBigipNames(group), isAside: true });
  }
}

function reportRemainingResults(
  results: readonly PublicationResult[],
  cisResources: CisResources,
  { cisDeployments, publications, report }: CheckContext,
): void {
  const published = results.filter(({ match }) => match?.state === 'published');
  if (results.length === 0) {
    report.skip(CHECK_ID, explainWhyNothingWasChecked(publications, cisResources));
  } else if (published.length > 0) {
    const count = pluralize(listResourceNames(published).length, 'resource');
    report.pass(CHECK_ID, `${count} published on ${listBigipNames(published).join(', ')}`);
  } else if (results.every(({ match }) => match === null)) {
    const count = pluralize(listResourceNames(results).length, 'resource');
    const isCisVisible = listReadItems(cisDeployments).length > 0;
    const unwatched = listResourcesOfUnreadCis(results, cisDeployments);
    if (unwatched.length > 0) {
      const message = `Cannot tell whether a CIS watches ${truncatedList(unwatched)}, because ${PARTIAL_CIS_LIST}`;
      report.skip(CHECK_ID, { message, isAside: true });
    } else if (isCisVisible) {
      report.pass(CHECK_ID, `The cluster shows no problem with ${count}. No BIG-IP was compared`);
    } else {
      const message = [
        `Cannot tell whether a CIS watches ${count}`,
        ...pointToMissingLabels(results),
      ];
      report.skip(CHECK_ID, { message: message.join('. '), isAside: true });
    }
  }
}

/** The host in `--bigip-url` may be an alias of a checked BIG-IP, so a cause that the cluster shows is not withheld. */
function reportProblemsOfOtherBigips({ publications, report }: CheckContext): void {
  const ownNames = new Set(listResourceNames(publications.filter(({ isRelevant }) => isRelevant)));
  const results = publications.filter(
    ({ isForOtherBigip, isIgnored, publication, cause }) =>
      isForOtherBigip &&
      !isIgnored &&
      isMeantForCis(publication) &&
      !ownNames.has(formatResource(publication.resource)) &&
      cause !== null,
  );
  for (const group of groupBy(results, ({ cause }) => cause?.id).values()) {
    const [first] = group;
    if (!first?.cause) continue;
    const { message } = describeCause(first.cause, first.publication);
    report.skip(CHECK_ID, {
      message: `The CIS of ${truncatedList(listResourceNames(group))} names another BIG-IP, but the cluster shows a problem. ${message}`,
      isAside: true,
    });
  }
}

function explainWhyNothingWasChecked(
  results: readonly PublicationResult[],
  { unread }: CisResources,
): string {
  if (results.some(({ isIgnored }) => isIgnored)) return 'Every resource is ignored';

  const omitted = results.filter(
    ({ isForOtherBigip, publication }) => isForOtherBigip && isMeantForCis(publication),
  );
  if (omitted.length === 0) {
    return unread.some(({ kind }) => kind === 'Ingress')
      ? 'Ingresses and AS3 ConfigMaps were not read, and no other resource was found'
      : 'Found no resource to check. AS3 ConfigMaps are not read';
  }

  const count = pluralize(listResourceNames(omitted).length, 'resource');
  return `Left out ${count} whose CIS names another host in --bigip-url. A DNS alias is recognized only after CIS has created a pool of this cluster`;
}

function listBigipNames(results: readonly PublicationResult[]): string[] {
  return [...new Set(results.flatMap(({ bigip }) => bigip ?? []))];
}
