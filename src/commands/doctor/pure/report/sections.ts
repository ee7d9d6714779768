/** Arranges the results of `doctor` for the text and HTML reports. JSON and JUnit do not use this module, because they list every result. */

import type { BigIp } from '../../../../core/site/site.ts';
import { groupBy } from '../../../../util/group-by.ts';
import {
  type Check,
  type CheckId,
  CIS_CHECKS,
  findFirstFailure,
  isCheckApplicable,
  listSectionCheckIds,
  POOL_CHECKS,
} from '../check.ts';
import type { Diagnosis } from '../diagnose.ts';

export interface DisplaySection {
  readonly title: string;
  readonly checks: readonly Check[];
}

const DISPLAY_SECTIONS: readonly { title: string; ids: readonly CheckId[] }[] = [
  { title: 'Configuration', ids: listSectionCheckIds('site') },
  { title: 'etcd', ids: listSectionCheckIds('etcd') },
  { title: 'This node', ids: listSectionCheckIds('host') },
  { title: 'BIG-IP', ids: listSectionCheckIds('bigip') },
  {
    title: 'Routes to pods',
    ids: listSectionCheckIds('back').filter(
      (id) => id !== 'bigip-way-back' && !CIS_CHECKS.includes(id) && !POOL_CHECKS.includes(id),
    ),
  },
  { title: 'Return path', ids: ['bigip-way-back'] },
  { title: 'CIS', ids: CIS_CHECKS },
  { title: 'Connectivity', ids: [...POOL_CHECKS, ...listSectionCheckIds('packets')] },
];

/**
 * Groups the checks of a diagnosis under the headings of the report. Checks that do not apply to the
 * site are omitted, and a problem that several BIG-IPs share is listed once.
 */
export function listDisplaySections(diagnosis: Diagnosis): DisplaySection[] {
  return groupChecksForDisplay(diagnosis.checks, diagnosis.site.bigips);
}

/**
 * Groups any list of checks under the headings of the report, and lists a problem that several BIG-IPs share only once.
 *
 * @param bigips the site's BIG-IPs, used to merge errors that differ only in the management address
 */
export function groupChecksForDisplay(
  allChecks: readonly Check[],
  bigips: readonly BigIp[],
): DisplaySection[] {
  // If `--only` selects nothing that applies, the report shows why instead of being empty.
  const applicable = omitContradictedPoolCounts(allChecks.filter(isCheckApplicable));
  const checks = mergeAcrossBigips(applicable.length > 0 ? applicable : allChecks, bigips);
  return DISPLAY_SECTIONS.map(({ title, ids }) => ({
    title,
    checks: checks.filter(({ id }) => ids.includes(id)),
  })).filter((section) => section.checks.length > 0);
}

/** `bigip-pools` counts the members that are up as a pass. Beside a failure of the same check and BIG-IP, that pass reads as a contradiction. */
function omitContradictedPoolCounts(checks: readonly Check[]): readonly Check[] {
  const failedBigips = new Set(
    checks
      .filter(({ id, status, outcome }) => id === 'bigip-pools' && (outcome ?? status) === 'fail')
      .flatMap(({ subjects }) => subjects),
  );
  const isContradicted = ({ id, status, subjects }: Check) =>
    id === 'bigip-pools' && status === 'pass' && subjects.some((name) => failedBigips.has(name));
  return checks.filter((check) => !isContradicted(check));
}

/** In a site with several BIG-IPs, merges the results that differ only in the BIG-IP that they name. Passed checks stay separate. */
function mergeAcrossBigips(checks: readonly Check[], bigips: readonly BigIp[]): readonly Check[] {
  const bigipNames = new Set(
    checks.filter(({ id }) => id === 'bigip-reachable').flatMap(({ subjects }) => subjects),
  );
  if (bigipNames.size < 2) return checks;

  const readUnits = checks.filter(
    ({ id, status }) => id === 'bigip-reachable' && status === 'pass',
  );
  const addresses = new Set(bigips.flatMap(listManagementAddresses));
  const groups = groupBy(checks, (check) => {
    const { status, subjects, message } = check;
    const concernsBigips = subjects.length > 0 && subjects.every((name) => bigipNames.has(name));
    if (status === 'pass' || !concernsBigips) return JSON.stringify(check);

    const words = splitMessageWithoutBigipNames(message, subjects).filter(
      (word) => !addresses.has(word),
    );
    return JSON.stringify({ ...check, subjects: null, effect: null, pools: null, message: words });
  });

  return [...groups.values()].flatMap((group) => {
    const [first] = group;
    if (first.status === 'pass') return group;

    const subjects = [...new Set(group.flatMap((check) => check.subjects))];
    const message = group.some((check) => check.message !== first.message)
      ? mergeMessages(group)
      : first.message;
    const words = splitWords(message);
    // If a pool has the same message on every unit, that message is about its pods.
    const isAboutCluster =
      first.pools && group.length === readUnits.length && message === first.message;
    const prefix = subjects.filter(
      (name) => !isAboutCluster && bigipNames.has(name) && !words.includes(name),
    );
    // The same problem loses traffic only on the active unit.
    const effect = findFirstFailure(group)?.effect;
    return {
      ...first,
      subjects,
      effect,
      message: prefix.length ? `${prefix.join(', ')}: ${message}` : message,
    };
  });
}

/** Lists the forms in which an error can mention a BIG-IP's management address: as a URL, and as `host:port`. */
function listManagementAddresses({ management }: BigIp): string[] {
  if (management === null || !URL.canParse(management.url)) return [];
  const { origin, host } = new URL(management.url);
  return [management.url, origin, host];
}

/** Splits a message into words and separators. Comparing whole words keeps bigip-10 from matching bigip-1. */
function splitWords(message: string): string[] {
  return message.split(/([\s,;()]+|[.:](?=\s|$))/);
}

/** Splits a message into words, removes a leading `bigip-1: `, and replaces other mentions of the name with "the BIG-IP". */
function splitMessageWithoutBigipNames(message: string, bigipNames: readonly string[]): string[] {
  const prefix = `${bigipNames.join(', ')}: `;
  const words = splitWords(message.startsWith(prefix) ? message.slice(prefix.length) : message);
  return words.map((word, index) => {
    if (!bigipNames.includes(word)) return word;
    const startsSentence = /(^|\. )$/.test(words.slice(0, index).join(''));
    return startsSentence ? 'The BIG-IP' : 'the BIG-IP';
  });
}

/** Combines messages that differ only in BIG-IP names and management addresses. The result lists every address. */
function mergeMessages(checks: readonly Check[]): string {
  const messages = checks.map(({ message, subjects }) =>
    splitMessageWithoutBigipNames(message, subjects),
  );
  const [firstMessage = []] = messages;
  const merged = firstMessage
    .map((_, index) => [...new Set(messages.map((words) => words[index]))].join(', '))
    .join('');

  // "Each BIG-IP" is singular like "The BIG-IP", so the verb that follows stays correct.
  return merged.replace(/The BIG-IP at ((?:\S+, )+\S*\w)/g, 'Each BIG-IP ($1)');
}
