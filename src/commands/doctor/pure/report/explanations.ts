// Decides which problems a report explains, and which of them leads. The leading cause ends the report in a terminal.

import type { Application } from '../../../../core/traffic/applications.ts';
import { type Check, findFirstFailure } from '../check.ts';
import type { Diagnosis } from '../diagnose.ts';
import { listDownApplications } from '../verdict/verdict-evidence.ts';
import { listMentionedApplications } from '../verdict/verdict-wording.ts';
import type { CauseGroup, GroupedReport } from './cause-groups.ts';

/** A problem that a report prints with its fix. */
export type Explanation = Check | CauseGroup;

/** Selects the first failure. If no check failed, it selects the results that have advice. */
export function selectChecksToExplain(checks: readonly Check[]): Check[] {
  const firstFailure = findFirstFailure(checks);
  return firstFailure ? [firstFailure] : checks.filter(hasAdvice);
}

function hasAdvice({ status, outcome, remediation, advice }: Check): boolean {
  const isProblem = status === 'warn' || (status === 'skip' && !outcome);
  return isProblem && Boolean(remediation ?? advice);
}

/**
 * Lists the failure, then the groups, and then the warnings.
 *
 * @param grouped replaces the results about single pools and resources, unless it is null
 */
export function listExplanations(
  checks: readonly Check[],
  grouped: GroupedReport | null,
): Explanation[] {
  const selected = selectChecksToExplain(checks).filter((check) => !grouped?.covers(check));
  return [
    ...selected.filter(({ status }) => status === 'fail'),
    ...(grouped?.groups ?? []),
    ...selected.filter(({ status }) => status !== 'fail'),
  ];
}

/**
 * Finds the cause of the worst problem: lost traffic, an application that is down, another failure, an unpublished resource, or a lesser
 * problem of a pool. Returns undefined if there is none of these.
 */
export function findLeadingCause(
  diagnosis: Diagnosis,
  checks: readonly Check[],
  grouped: GroupedReport | null = null,
): Explanation | undefined {
  const { verdict } = diagnosis;
  const failure = listExplanations(checks, grouped).find(({ status }) => status === 'fail');
  if (verdict.traffic === 'lost') return failure;

  const warnings = [
    ...(grouped?.groups ?? []),
    ...checks.filter((check) => hasAdvice(check) && !grouped?.covers(check)),
  ].filter(({ status }) => status === 'warn');
  return (
    explainFirstPool(listDownApplications(diagnosis), warnings) ??
    failure ??
    warnings.find(explainsUnpublishedResource) ??
    explainFirstPool(listMentionedApplications(diagnosis), warnings)
  );
}

/** Finds the warning about the first application that has one. */
function explainFirstPool(
  applications: readonly Application[],
  warnings: readonly Explanation[],
): Explanation | undefined {
  for (const { pool } of applications) {
    const warning = warnings.find(({ pools }) => pools?.includes(pool.path));
    if (warning) return warning;
  }
  return undefined;
}

function explainsUnpublishedResource(explanation: Explanation): boolean {
  return 'names' in explanation
    ? explanation.effect === 'Not published'
    : explanation.isUnpublished === true;
}
