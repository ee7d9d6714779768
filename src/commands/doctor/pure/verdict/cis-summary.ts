/** Words the parts of the verdict that rest on the cluster alone: what its resources show, and which of them were not read. */

import { mayWatchConfigMaps } from '../../../../core/cis/watchers.ts';
import { listReadItems } from '../../../../core/model/reading.ts';
import { pluralize, truncatedList } from '../../../../util/wording.ts';
import { isCheckApplicable } from '../check.ts';
import {
  isCheckedOnBigip,
  isUnpublished,
  listResourceNames,
  listResourcesOfUnreadCis,
} from '../publications/results.ts';
import { PARTIAL_CIS_LIST } from '../publications/wording.ts';
import type { VerdictInput } from './verdict-evidence.ts';

/** Sums up the checks of CIS for a run without a BIG-IP. */
export function summarizeResources(input: VerdictInput): string[] {
  const { observed, checks } = input;
  if (observed.nodes.state !== 'read')
    return ['The cluster was not read, so no resource was checked.'];

  const isCisStopped = checks.some(
    ({ id, status }) => id === 'cis-running' && (status === 'warn' || status === 'fail'),
  );
  return [
    ...(isCisStopped ? ['CIS is not running.'] : []),
    ...countProblems(input),
    ...formatUnreadInputs(listUnreadInputs(input)),
  ];
}

function countProblems(input: VerdictInput): string[] {
  const { publications, cisResources, cisDeployments } = input;
  const results = publications.filter(({ isRelevant }) => isRelevant);
  const scope = cisResources?.namespace ? ` in the namespace ${cisResources.namespace}` : '';
  if (results.length === 0) {
    const isComplete = listUnreadInputs(input).length === 0 && publications.length === 0;
    return [`No resource for CIS was ${isComplete ? 'found' : 'checked'}${scope}.`];
  }

  const total = `${pluralize(listResourceNames(results).length, 'resource')}${scope}`;
  const blocked = listResourceNames(results.filter(isUnpublished));
  const suspect = listResourceNames(results.filter(({ cause }) => cause !== null)).filter(
    (name) => !blocked.includes(name),
  );
  const sentences: string[] = [];
  if (blocked.length > 0)
    sentences.push(`${blocked.length} of ${total} cannot be published: ${truncatedList(blocked)}.`);
  if (suspect.length > 0) {
    const subject = `${suspect.length} ${blocked.length > 0 ? 'more' : `of ${total}`}`;
    const verb = suspect.length === 1 ? 'has' : 'have';
    sentences.push(`${subject} ${verb} a problem: ${truncatedList(suspect)}.`);
  }
  const unwatched = listResourcesOfUnreadCis(results, cisDeployments);
  if (unwatched.length > 0)
    sentences.push(
      `Cannot tell whether a CIS watches ${truncatedList(unwatched)}, because ${PARTIAL_CIS_LIST}.`,
    );
  if (sentences.length > 0) return sentences;

  return listReadItems(cisDeployments).length > 0
    ? [`The cluster shows no problem with ${total}.`]
    : [`Cannot tell whether a CIS watches ${total}, because no CIS Deployment is visible.`];
}

/** Names the resources that have a problem in the cluster, and of which the BIG-IP does not show whether they are published. */
export function describeUncheckedProblems({ publications }: VerdictInput): string[] {
  const unpublished = new Set(listResourceNames(publications.filter(isUnpublished)));
  const results = publications.filter(
    (result) => result.isRelevant && result.cause !== null && !isCheckedOnBigip(result),
  );
  const names = listResourceNames(results).filter((name) => !unpublished.has(name));
  return names.length > 0 ? [`The cluster shows a problem with ${truncatedList(names)}.`] : [];
}

/** Many sites run no CIS, so beside a BIG-IP the unread resources are named only if the cluster shows that it uses CIS. */
export function describeUnreadCisInputs(input: VerdictInput): string[] {
  const { checks, cisDeployments, publications } = input;
  const isChecked = checks.some(
    (check) => check.id === 'cis-publications' && isCheckApplicable(check),
  );
  const usesCis =
    listReadItems(cisDeployments).length > 0 || publications.some(({ isRelevant }) => isRelevant);
  return isChecked && usesCis ? formatUnreadInputs(listUnreadInputs(input)) : [];
}

function listUnreadInputs(input: VerdictInput): string[] {
  const { cisResources, cisDeployments, observed } = input;
  if (cisResources === undefined) return [];

  const kinds = cisResources.unread.map(({ kind }) => kind);
  return [
    ...(cisDeployments.state === 'read' ? [] : ['the CIS Deployments']),
    ...(observed.services.state === 'read' ? [] : ['the Services']),
    ...(mayUseConfigMaps(input) ? ['AS3 ConfigMaps'] : []),
    ...(kinds.length > 0 ? [`the resources of the kind ${kinds.join(', ')}`] : []),
  ];
}

/** A CIS for Ingresses or Routes also watches ConfigMaps by default. The ConfigMaps count only if AS3 labels exist, or if that CIS watches no other resource. */
function mayUseConfigMaps({ cisDeployments, publications }: VerdictInput): boolean {
  const hasAs3Labels = publications.some(({ publication }) => publication.poolPath !== undefined);
  const instances = listReadItems(cisDeployments);
  if (instances.length === 0) return hasAs3Labels;

  return instances
    .filter(mayWatchConfigMaps)
    .some(
      (cis) =>
        hasAs3Labels || !publications.some(({ publication }) => publication.watchers.includes(cis)),
    );
}

function formatUnreadInputs(inputs: readonly string[]): string[] {
  return inputs.length > 0 ? [`Not read: ${inputs.join(', ')}.`] : [];
}
