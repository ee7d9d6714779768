import { escapeUnprintable, type Style } from '../../../io/output/terminal/style.ts';
import { displayWidth, wrapAfterLabel } from '../../../io/output/terminal/width.ts';
import type { DisplayedStatus } from './displayed-status.ts';
import { formatStatusMarker } from './text-parts.ts';

/** One step in the output of `doctor trace`. */
export interface Hop {
  readonly status: DisplayedStatus;
  readonly label: string;
  readonly text: string;
  /** A second line, which follows a member to its pod. */
  readonly detail?: string;
}

const LABEL_WIDTH = 'Virtual server'.length;

export function formatHops(title: string, hops: readonly Hop[], style: Style): string {
  const heading = style.colour.bold(escapeUnprintable(title));
  return [heading, ...hops.flatMap((hop) => formatHop(hop, style))].join('\n');
}

function formatHop({ status, label, text, detail }: Hop, style: Style): string[] {
  const prefix = `  ${formatStatusMarker(status, style)} ${label.padEnd(LABEL_WIDTH)}  `;
  const line = wrapAfterLabel(prefix, escapeUnprintable(text), style);
  if (detail === undefined) return [line];
  return [line, wrapAfterLabel(' '.repeat(displayWidth(prefix)), escapeUnprintable(detail), style)];
}
