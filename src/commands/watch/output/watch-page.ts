/**
 * The status page of `watch` lists problems from two sources: the checks of `doctor`, and the
 * conditions that the reconcilers report. A problem that appears in both is shown only once.
 */

import { getRuleTraits } from '../../../core/model/rule-traits.ts';
import {
  type ActiveCondition,
  CONDITION_KEYS,
  type RestoredObjects,
} from '../../../core/model/watch-status.ts';
import { ownValue } from '../../../util/json-object.ts';
import { pluralize, truncatedList, withFullStop } from '../../../util/wording.ts';
import {
  isProblem,
  listProblemChecks,
  type Problem,
} from '../../doctor/output/html/check-lists.ts';
import { htmlElement, type Markup, plainElement } from '../../doctor/output/html/element.ts';
import { renderPage, renderSection } from '../../doctor/output/html/layout.ts';
import { renderNote } from '../../doctor/output/html/prose.ts';
import type { Check, CheckId } from '../../doctor/pure/check.ts';
import type { Diagnosis } from '../../doctor/pure/diagnose.ts';
import {
  getProblemStartTime,
  type ProblemStartTimes,
} from '../../doctor/pure/problem-start-times.ts';
import { groupChecksForDisplay } from '../../doctor/pure/report/sections.ts';
import { listSkippedTargets } from '../../doctor/pure/skipped-targets.ts';
import { formatElapsed, formatTime } from './times.ts';

const LOCATIONS = { etcd: 'in etcd', nodes: 'in Kubernetes' };

export interface PoolRead {
  readonly bigip: string;
  readonly readAt: Date;
}

export interface WatchPageInput {
  /** The check results for the most recently observed state, or null before the first read. */
  readonly diagnosis: Diagnosis | null;
  readonly since: ProblemStartTimes;
  readonly conditions: readonly ActiveCondition[];
  /** The reads of the pools on which the diagnosis rests. */
  readonly poolReads?: readonly PoolRead[];
  /** The objects that `watch` has restored, newest first. */
  readonly restored: readonly RestoredObjects[];
  readonly autoReload: boolean;
  readonly now: Date;
}

type ProblemSources = Pick<WatchPageInput, 'diagnosis' | 'since' | 'conditions'>;

interface WatchProblem extends Problem {
  readonly since: Date | undefined;
}

const RELOAD_SECONDS = 10;

/** A check of `doctor` and a reconciler can report the same problem. This maps the check's id to the key of the reconciler's condition. */
const CONDITION_KEY_BY_CHECK: Partial<Record<CheckId, (bigip: string) => string>> = {
  'etcd-bigip-lease': CONDITION_KEYS.lease,
  'bigip-fdb': CONDITION_KEYS.routes,
  'bigip-arp': CONDITION_KEYS.routes,
  'bigip-routes': CONDITION_KEYS.routes,
};

/** Renders the HTML status page of `watch` for a phone or a wall display. Current problems come first. */
export function renderWatchPage(input: WatchPageInput): string {
  const { diagnosis, poolReads = [], restored, autoReload, now } = input;
  const reloadLink = autoReload
    ? htmlElement('a', { href: '?paused' }, 'Pause automatic reload')
    : htmlElement('a', { href: '?' }, 'Resume automatic reload');
  const skippedTargets = diagnosis ? listSkippedTargets(diagnosis.site, diagnosis.observed) : [];
  const poolNotes = poolReads.map(
    ({ bigip, readAt }) =>
      `The pools of ${bigip} were read at ${formatTime(readAt, now)} (${formatElapsed(readAt, now)} ago). `,
  );

  return renderPage({
    heading: diagnosis?.site.name ?? 'flannel-bigip watch',
    origin: renderNote(
      `Status of flannel-bigip watch at ${formatTime(now, now)}. `,
      ...poolNotes,
      reloadLink,
    ),
    diagnosis,
    problems: collectProblems(input).map(({ since = now, ...problem }) => ({
      ...problem,
      age: `Since ${formatTime(since, now)} (${formatElapsed(since, now)})`,
    })),
    bannerNotes: skippedTargets.map(
      ({ target, reason }) => `${target} not checked: ${withFullStop(reason)}`,
    ),
    extraSection: renderRecentChanges(restored, now),
    reloadSeconds: autoReload ? RELOAD_SECONDS : 0,
  });
}

/** Returns whether `watch` has read the site's state and has no failure or warning to report. */
export function isWatchedSiteInSync(sources: ProblemSources): boolean {
  return sources.diagnosis !== null && collectProblems(sources).length === 0;
}

/** Lists each problem once: first those that the reconcilers report, then the failed checks of `doctor`, then its warnings. */
function collectProblems({
  diagnosis,
  since,
  conditions,
}: ProblemSources): readonly WatchProblem[] {
  const checks = diagnosis?.checks ?? [];
  const problemChecks = checks.filter(isProblem);
  const unreportedConditions = conditions.filter(
    (condition) => !isConditionShownByDiagnosis(condition, diagnosis),
  );
  const unexplainedChecks = checks.filter(
    (check) => !unreportedConditions.some((condition) => concernsSameProblem(condition, check)),
  );
  const sections = groupChecksForDisplay(unexplainedChecks, diagnosis?.site.bigips ?? []);

  return [
    ...unreportedConditions.map((condition) => conditionToProblem(condition, problemChecks)),
    ...listProblemChecks(sections.flatMap((section) => section.checks)).map((check) => ({
      ...check,
      since: findEarliestProblemStart(check, problemChecks, since),
    })),
  ];
}

/** Returns when a problem began. If the displayed check merges the results of several BIG-IPs, the earliest of their start times counts. */
function findEarliestProblemStart(
  displayed: Check,
  problemChecks: readonly Check[],
  startTimes: ProblemStartTimes,
): Date | undefined {
  const isMerged = ({ id, subjects }: Check) =>
    id === displayed.id && subjects.length === 1 && displayed.subjects.includes(subjects[0] ?? '');
  return [displayed, ...problemChecks.filter(isMerged)]
    .flatMap((check) => getProblemStartTime(startTimes, check) ?? [])
    .toSorted((a, b) => a.getTime() - b.getTime())[0];
}

/** Converts an ongoing problem of `watch` to an item of the status page. If it has no fix, the fix of the matching `doctor` check is used. */
function conditionToProblem(
  condition: ActiveCondition,
  problemChecks: readonly Check[],
): WatchProblem {
  const { fix, since, brief: message = condition.message } = condition;
  const matchingCheck = problemChecks.find((check) => concernsSameProblem(condition, check));
  const { remediation, advice } =
    fix === undefined && matchingCheck ? matchingCheck : { advice: fix };
  const { id, rule } = matchingCheck ?? {};
  return { id, rule, status: 'fail', message, remediation, advice, since };
}

/** Returns whether a check of `doctor` already shows a problem that `watch` reports, so that the status page need not repeat it. */
function isConditionShownByDiagnosis(
  { about: key }: ActiveCondition,
  diagnosis: Diagnosis | null,
): boolean {
  if (diagnosis === null) return false;
  const { observed, site, checks } = diagnosis;

  if (key === CONDITION_KEYS.entries) {
    return checks.some(({ rule }) => getRuleTraits(rule).topic === 'unreadable-entry');
  }
  if (key === CONDITION_KEYS.emptyPrefix) {
    return checks.some((check) => check.id === 'etcd-config' && isProblem(check));
  }
  const routeKeys = [CONDITION_KEYS.oldRoutes, CONDITION_KEYS.cisRoutes];
  if (site.bigips.some(({ name }) => routeKeys.some((formatKey) => key === formatKey(name)))) {
    return checks.some(({ id }) => id === 'bigip-routes');
  }
  const result =
    ownValue({ etcd: observed.etcd, kubernetes: observed.nodes }, key) ?? observed.bigips.get(key);
  return result?.state === 'failed';
}

/** Returns whether a problem that `watch` reports and a check of `doctor` concern the same lease or routes of a BIG-IP. */
function concernsSameProblem({ about: key }: ActiveCondition, { id, subjects }: Check): boolean {
  return subjects.some((subject) => key === CONDITION_KEY_BY_CHECK[id]?.(subject));
}

/** Renders the section of the status page that lists the latest writes of `watch`. Returns null if there are none. */
function renderRecentChanges(changes: readonly RestoredObjects[], now: Date): Markup | null {
  if (changes.length === 0) return null;
  const items = changes.map((change) => renderRecentChange(change, now));
  return renderSection('Recent changes', htmlElement('ul', { class: 'news' }, items));
}

function renderRecentChange({ place, messages, objects, at }: RestoredObjects, now: Date): Markup {
  const omittedCount = objects.length - messages.length;
  const sentences = [
    ...messages,
    ...(omittedCount > 0 ? [`Made ${pluralize(omittedCount, 'similar change')}`] : []),
  ];
  const location = ownValue(LOCATIONS, place) ?? `on ${place}`;
  const details = `${formatTime(at, now)}, ${formatElapsed(at, now)} ago, ${location}: ${truncatedList(objects, 2)}`;
  return plainElement(
    'li',
    sentences.map((sentence) => plainElement('p', `${sentence}.`)),
    renderNote(details),
  );
}
