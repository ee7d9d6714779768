import { escapeUnprintable, type Style } from '../../../io/output/terminal/style.ts';
import { wrapLine } from '../../../io/output/terminal/width.ts';
import { truncatedList } from '../../../util/wording.ts';
import type { CauseGroup } from '../pure/report/cause-groups.ts';
import { formatFix, formatStatusMarker } from './text-parts.ts';

const MAX_NAMES = 30;

/** Formats one cause: what is wrong, the applications that it affects, and the fix. */
export function formatCauseGroup(group: CauseGroup, style: Style): string[] {
  const { checkId, status, message, effect, names, advice } = group;
  const heading = `${formatStatusMarker(status, style)} ${style.colour.bold(checkId)}: ${escapeUnprintable(message)}`;
  const list = escapeUnprintable(truncatedList(names, MAX_NAMES));
  return [
    wrapLine(heading, style, 2),
    wrapLine(`  ${effect}: ${list}`, style, 2),
    ...formatFix({ advice }, style),
  ];
}
