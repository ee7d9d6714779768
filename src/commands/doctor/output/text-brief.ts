/** Formats the checks of the abridged report, which a terminal shows by default. */

import { escapeUnprintable, type Style } from '../../../io/output/terminal/style.ts';
import { wrapLine } from '../../../io/output/terminal/width.ts';
import type { Check } from '../pure/check.ts';
import type { Diagnosis } from '../pure/diagnose.ts';
import type { GroupedReport } from '../pure/report/cause-groups.ts';
import { groupChecksForDisplay } from '../pure/report/sections.ts';
import { listBriefLines } from './brief-checks.ts';
import type { DisplayedStatus } from './displayed-status.ts';
import { formatCauseGroup } from './text-causes.ts';
import {
  formatFix,
  formatNextStep,
  formatStatusMarker,
  formatValues,
  selectChecksToExplain,
} from './text-parts.ts';

/** @param grouped replaces the results about single pools and resources, unless it is null */
export function formatBriefChecks(
  diagnosis: Diagnosis,
  grouped: GroupedReport | null,
  style: Style,
): string {
  const { site, nextStep, fixNotes } = diagnosis;
  const checks = groupChecksForDisplay(diagnosis.checks, site.bigips).flatMap(
    (section) => section.checks,
  );
  const coveredChecks = checks.filter((check) => grouped?.covers(check));
  const explainedChecks = selectChecksToExplain(checks).filter(
    (check) => !coveredChecks.includes(check),
  );

  const formatLine = (status: DisplayedStatus, text: string) =>
    wrapLine(`${formatStatusMarker(status, style)} ${text}`, style, 2);
  const explain = (check: Check) => [
    formatLine(check.status, `${style.colour.bold(check.id)}: ${escapeUnprintable(check.message)}`),
    ...formatValues(check, style),
    ...formatFix(check, style),
  ];
  const explanations = [
    ...explainedChecks.filter(({ status }) => status === 'fail').flatMap(explain),
    ...(grouped?.groups ?? []).flatMap((group) => formatCauseGroup(group, style)),
    ...explainedChecks.filter(({ status }) => status !== 'fail').flatMap(explain),
  ];
  const otherLines = listBriefLines(checks, [...explainedChecks, ...coveredChecks]).map(
    ({ status, text, isMinor }) => {
      const line = formatLine(status, escapeUnprintable(text));
      return isMinor ? style.colour.dim(line) : line;
    },
  );
  const noteLines = fixNotes?.flatMap((advice) => formatFix({ advice }, style)) ?? [];
  const nextStepLines = nextStep && !fixNotes ? [formatNextStep(nextStep, style)] : [];
  return [...explanations, ...noteLines, ...otherLines, ...nextStepLines].join('\n');
}
