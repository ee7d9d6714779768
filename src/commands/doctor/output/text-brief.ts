/** Formats the checks of the abridged report, which a terminal shows by default. */

import { escapeUnprintable, type Style } from '../../../io/output/terminal/style.ts';
import { wrapLine } from '../../../io/output/terminal/width.ts';
import type { Check } from '../pure/check.ts';
import type { GroupedReport } from '../pure/report/cause-groups.ts';
import { type Explanation, listExplanations } from '../pure/report/explanations.ts';
import { listBriefLines } from './brief-checks.ts';
import { formatExplanation, formatStatusMarker } from './text-parts.ts';

/** @param leadingCause is only named, because the end of the report explains it */
export function formatBriefChecks(
  checks: readonly Check[],
  grouped: GroupedReport | null,
  leadingCause: Explanation | undefined,
  style: Style,
): string {
  const explanations = listExplanations(checks, grouped).filter((item) => item !== leadingCause);
  const explainedChecks = checks.filter(
    (check) => check === leadingCause || explanations.includes(check) || grouped?.covers(check),
  );
  // Other results may be "caused by" this check.
  const pointers = checks
    .filter((check) => check === leadingCause)
    .map(({ id, status }) => `${formatStatusMarker(status, style)} ${id}: see below`);
  const otherLines = listBriefLines(checks, explainedChecks).map(({ status, text, isMinor }) => {
    const marker = formatStatusMarker(status, style);
    const line = wrapLine(`${marker} ${escapeUnprintable(text)}`, style, 2);
    return isMinor ? style.colour.dim(line) : line;
  });
  return [
    ...pointers,
    ...explanations.flatMap((explanation) => formatExplanation(explanation, style)),
    ...otherLines,
  ].join('\n');
}
