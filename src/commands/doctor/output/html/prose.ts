/** Renders messages, advice and commands as HTML. All text is escaped, so names from a cluster or a BIG-IP cannot add markup. */

import { isVerbatimLine } from '../../../../core/model/advice.ts';
import type { Remediation } from '../../pure/check.ts';
import { describeImpact, formatFixHeading } from '../../pure/fixes/remediation.ts';
import { htmlElement, Markup, plainElement } from './element.ts';

/** Splits a message into text and `code` elements. A backtick without a partner stays as it is. */
export function renderInlineCode(text: string): readonly (Markup | string)[] {
  return text
    .split(/`([^`]+)`/)
    .map((part, index) => (index % 2 === 1 ? plainElement('code', part) : part));
}

export function renderParagraph(text: string): Markup {
  return plainElement('p', renderInlineCode(text));
}

/** Renders a paragraph of secondary, grey text. */
export function renderNote(...content: readonly (Markup | string)[]): Markup {
  const children = content.flatMap((part) =>
    typeof part === 'string' ? renderInlineCode(part) : [part],
  );
  return htmlElement('p', { class: 'quiet' }, children);
}

/** Renders the commands that fix a failed check, and the traffic that they interrupt. */
export function renderRemediationHtml(remediation: Remediation<string>): Markup {
  return plainElement(
    'div',
    renderParagraph(formatFixHeading(remediation)),
    renderCommands(remediation.commands),
    renderNote(`Impact of the fix: ${describeImpact(remediation)}`),
  );
}

/** Renders advice as paragraphs, with its commands and manifests in preformatted blocks. */
export function renderAdviceHtml(advice: string): Markup {
  const blocks: { readonly isVerbatim: boolean; readonly lines: string[] }[] = [];
  for (const line of advice.split('\n')) {
    const isVerbatim = isVerbatimLine(line);
    if (blocks.at(-1)?.isVerbatim !== isVerbatim) blocks.push({ isVerbatim, lines: [] });
    blocks.at(-1)?.lines.push(isVerbatim ? line.slice(2) : line);
  }
  return plainElement(
    'div',
    blocks.flatMap(({ isVerbatim, lines }) =>
      isVerbatim ? [renderCommands(lines)] : lines.filter(Boolean).map(renderParagraph),
    ),
  );
}

function renderCommands(commands: readonly string[]): Markup {
  // The lines are joined as markup because escaping would remove the line breaks.
  const lines = commands.flatMap((command) => command.split('\n'));
  return plainElement(
    'pre',
    new Markup(lines.map((line) => plainElement('code', line).text).join('\n')),
  );
}
