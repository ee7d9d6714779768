import { type Check, isHealthy } from '../pure/check.ts';
import type { Diagnosis } from '../pure/diagnose.ts';
import { toPublicationRow } from '../pure/publications/rows.ts';
import { listIgnoredItems } from '../pure/report/ignored-items.ts';
import { listPoolRows } from '../pure/report/pool-table.ts';
import { describeScope } from '../pure/report/scope-summary.ts';

/** Builds the output of `doctor -o json`. */
export function doctorReportToJson(diagnosis: Diagnosis): Record<string, unknown> {
  const { checks, nextStep } = diagnosis;
  const { traffic, atRisk, unpublished, message } = diagnosis.verdict;
  return {
    ...describeScope(diagnosis),
    ok: isHealthy(checks),
    verdict: { traffic, atRisk, unpublished, message },
    nextStep,
    pools: listPoolRows(diagnosis),
    publications: diagnosis.publications
      .filter(({ isRelevant }) => isRelevant)
      .map(toPublicationRow),
    ...(diagnosis.ignoredNames && { ignored: listIgnoredItems(diagnosis) }),
    checks: checks.map(checkToJson),
  };
}

/** Converts the result of a `doctor` check to JSON. Scripts depend on these field names, so they must not change. */
export function checkToJson(check: Check): Record<string, unknown> {
  const { subjects, remediation } = check;
  return {
    id: check.id,
    status: check.status,
    subject: subjects.length === 1 ? subjects[0] : null,
    subjects,
    message: check.message,
    expected: check.expected,
    found: check.found,
    fix: remediation?.commands ?? [],
    interrupts: remediation?.interrupts,
    advice: [remediation?.purpose, check.advice].filter(Boolean).join(' ') || undefined,
    rule: check.rule,
    because: check.because,
  };
}
