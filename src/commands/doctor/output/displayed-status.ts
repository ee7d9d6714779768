/**
 * In JSON output, the status `skip` covers checks that did not run, and also checks that ran but were inconclusive or only showed a symptom of
 * another failure. The text and HTML reports distinguish these cases.
 */
import type { Check, CheckStatus, SkippedOutcome } from '../pure/check.ts';

export type DisplayedStatus = CheckStatus | SkippedOutcome;

export function getDisplayedStatus({ status, outcome }: Check): DisplayedStatus {
  return outcome ?? status;
}

export function listChecksNotRun(checks: readonly Check[]): readonly Check[] {
  return checks.filter((check) => getDisplayedStatus(check) === 'skip');
}

/** Formats how many checks were inconclusive or only showed a symptom of another failure, such as `1 inconclusive`. Zero counts are omitted. */
export function formatInconclusiveAndSymptomCounts(checks: readonly Check[]): string[] {
  const outcomes = checks.flatMap(({ outcome }) => outcome ?? []);
  const inconclusiveCount = outcomes.filter((outcome) => outcome === 'inconclusive').length;
  const symptomCount = outcomes.length - inconclusiveCount;
  return [
    ...(symptomCount > 0 ? [`${symptomCount} caused by another failure`] : []),
    ...(inconclusiveCount > 0 ? [`${inconclusiveCount} inconclusive`] : []),
  ];
}
