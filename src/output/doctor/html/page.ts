/** Renders the report of `doctor -o html`, and the sections that it shares with the status page of `watch`. */

import {
  type Check,
  type CheckStatus,
  findFirstFailure,
  isCheckApplicable,
  type Remediation,
} from '../../../doctor/check.ts';
import type { Diagnosis } from '../../../doctor/diagnose.ts';
import { describeImpact, introduceCommands } from '../../../doctor/remediation.ts';
import { listDisplaySections } from '../../../doctor/sections.ts';
import { reachVerdict, type Verdict } from '../../../doctor/verdict.ts';
import { isVerbatimLine } from '../../../model/advice.ts';
import { pluralize } from '../../../util/wording.ts';
import { htmlElement, Markup, plainElement } from './element.ts';
import { drawAddressMaps } from './map-drawing.ts';
import { drawPacketPath } from './path-drawing.ts';
import { drawSite } from './site-drawing.ts';
import { STATUS_LABELS, STATUS_SYMBOLS } from './status.ts';
import { PAGE_CSS } from './style.ts';

interface DocumentOptions {
  readonly title: string;
  readonly bodyClass?: string;
  /** The page does not reload itself if this is zero or absent. */
  readonly reloadSeconds?: number;
}

/** Renders the results of `doctor` as a complete HTML document. */
export function renderDoctorPage(fullDiagnosis: Diagnosis): string {
  const diagnosis = omitInapplicableChecks(fullDiagnosis);
  const { site, takenAt, nextStep } = diagnosis;
  const checks = listDisplaySections(diagnosis).flatMap((section) => section.checks);
  const title = `flannel-bigip doctor: ${site.name}`;
  const firstFailure = findFirstFailure(checks);

  return renderHtmlDocument(
    { title },
    plainElement('h1', title),
    renderNote(`Checked at ${takenAt}${describeHost(diagnosis)}`),
    renderSummary(checks, reachVerdict(diagnosis.checks)),
    firstFailure ? renderFirstFailure(firstFailure) : null,
    nextStep === undefined ? null : renderNextStep(nextStep),
    renderSiteSection(diagnosis),
    ...renderDetailSections(diagnosis),
  );
}

/** Removes the checks for features that the site does not use. */
export function omitInapplicableChecks(diagnosis: Diagnosis): Diagnosis {
  return { ...diagnosis, checks: diagnosis.checks.filter(isCheckApplicable) };
}

/** Renders a self-contained HTML document, without scripts or external resources. It is also well-formed XML. */
export function renderHtmlDocument(
  { title, bodyClass, reloadSeconds }: DocumentOptions,
  ...children: readonly (Markup | null)[]
): string {
  const head = plainElement(
    'head',
    htmlElement('meta', { charset: 'utf-8' }),
    htmlElement('meta', { name: 'viewport', content: 'width=device-width, initial-scale=1' }),
    reloadSeconds ? htmlElement('meta', { 'http-equiv': 'refresh', content: reloadSeconds }) : null,
    plainElement('title', title),
    // Escaping would break the CSS selectors. It is safe to skip because the CSS is a constant.
    plainElement('style', new Markup(PAGE_CSS)),
  );
  const body = htmlElement('body', bodyClass ? { class: bodyClass } : {}, ...children);
  return `<!DOCTYPE html>\n${htmlElement('html', { lang: 'en' }, head, body).text}\n`;
}

/** Renders the section with the diagram of nodes and BIG-IPs. */
export function renderSiteSection(diagnosis: Diagnosis): Markup {
  return renderDrawingSection('Nodes and BIG-IPs', [drawSite(diagnosis)]);
}

/** Renders the packet path, the address maps, and a table for each section of checks. */
export function renderDetailSections(diagnosis: Diagnosis): readonly Markup[] {
  const sections = listDisplaySections(diagnosis);
  const addressMaps = drawAddressMaps(diagnosis);
  return [
    renderDrawingSection('Checks along the packet path', [drawPacketPath(sections)]),
    ...(addressMaps.length > 0 ? [renderDrawingSection('Subnet allocation', addressMaps)] : []),
    ...sections.map(({ title, checks }) => renderCheckTable(title, checks)),
  ];
}

function describeHost({ observed: { host }, localNode }: Diagnosis): string {
  if (host.state !== 'read') return '';
  const address = localNode?.publicIP ? ` (${localNode.publicIP})` : '';
  return ` on ${host.value.hostname}${address}`;
}

function renderSummary(checks: readonly Check[], { traffic, message }: Verdict): Markup {
  const count = (status: CheckStatus) => checks.filter((check) => check.status === status).length;
  const failureCount = count('fail');
  const summary = [
    `${failureCount} failed`,
    pluralize(count('warn'), 'warning'),
    `${count('pass')} passed`,
    `${count('skip')} not checked`,
  ].join(', ');
  const statusWithoutFailure = traffic === 'verified' ? 'pass' : 'warn';
  return renderStatusBanner(
    failureCount > 0 ? 'fail' : statusWithoutFailure,
    `${message} ${summary}`,
  );
}

/** Renders the coloured bar that shows the overall result at the top of a page. */
export function renderStatusBanner(status: CheckStatus, text: string): Markup {
  const attributes = { class: `verdict ${status}`, role: 'status' };
  return htmlElement('div', attributes, `${STATUS_SYMBOLS[status]} ${text}`);
}

function renderFirstFailure(check: Check): Markup {
  const { id, message, expected, found: actual, remediation, advice } = check;
  const comparison = [
    ...renderDefinition('Expected', expected),
    ...renderDefinition('Found', actual),
  ];
  const panel = htmlElement(
    'div',
    { class: 'fault' },
    plainElement('p', htmlElement('strong', { class: 'fail' }, `${STATUS_SYMBOLS.fail} ${id}`)),
    plainElement('p', message),
    comparison.length > 0 ? plainElement('dl', comparison) : null,
    remediation === undefined ? null : renderRemediationHtml(remediation),
    advice === undefined ? null : renderAdviceHtml(advice),
  );
  return plainElement('section', plainElement('h2', 'First failure'), panel);
}

function renderNextStep(nextStep: string): Markup {
  return plainElement('section', plainElement('h2', 'Next step'), renderAdviceHtml(nextStep));
}

function renderDefinition(term: string, value: string | undefined): Markup[] {
  if (value === undefined) return [];
  return [plainElement('dt', term), htmlElement('dd', { class: 'mono' }, value)];
}

/** Renders the commands that fix a failed check, and the traffic that they interrupt. */
export function renderRemediationHtml(remediation: Remediation<string>): Markup {
  const impact = renderNote(`Impact of the fix: ${describeImpact(remediation)}`);
  return plainElement(
    'div',
    plainElement('p', introduceCommands(remediation)),
    renderCommands(remediation.commands),
    impact,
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
    blocks.map(({ isVerbatim, lines }) =>
      isVerbatim ? renderCommands(lines) : plainElement('p', lines.join(' ')),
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

/** Renders a paragraph of secondary, grey text. */
export function renderNote(...content: readonly (Markup | string)[]): Markup {
  return htmlElement('p', { class: 'quiet' }, ...content);
}

function renderDrawingSection(title: string, drawings: readonly Markup[]): Markup {
  const panels = drawings.map((drawing) => htmlElement('div', { class: 'drawing' }, drawing));
  return plainElement('section', plainElement('h2', title), panels);
}

function renderCheckTable(title: string, checks: readonly Check[]): Markup {
  const headerCells = ['', 'Check', 'Result'].map((text) =>
    htmlElement('th', { scope: 'col' }, text),
  );
  const table = plainElement(
    'table',
    plainElement('thead', plainElement('tr', headerCells)),
    plainElement('tbody', checks.map(renderCheckRow)),
  );
  return plainElement('section', plainElement('h2', title), table);
}

function renderCheckRow(check: Check): Markup {
  const { id, status, message, expected, found: actual, remediation, advice, because } = check;
  const detailsCell = plainElement(
    'td',
    message,
    expected !== undefined && status !== 'pass' ? renderNote(`Expected: ${expected}`) : null,
    actual !== undefined && status !== 'pass' ? renderNote(`Found: ${actual}`) : null,
    because ? renderNote(`Caused by ${because}`) : null,
    remediation === undefined ? null : renderCommands(remediation.commands),
    advice === undefined ? null : renderAdviceHtml(advice),
  );
  return plainElement(
    'tr',
    htmlElement('td', { class: status, title: STATUS_LABELS[status] }, STATUS_SYMBOLS[status]),
    htmlElement('td', { class: 'id mono' }, id),
    detailsCell,
  );
}
