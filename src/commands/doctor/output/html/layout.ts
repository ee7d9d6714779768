/**
 * The layout that the report of `doctor` and the status page of `watch` share: the banner, the worst pools, the problems beside the diagram,
 * the other pools, and then the checks that found no problem.
 */

import type { Diagnosis } from '../../pure/diagnose.ts';
import { listDisplaySections } from '../../pure/report/sections.ts';
import { buildTopology } from '../../pure/report/topology.ts';
import { buildBannerSummary, renderBanner } from './banner.ts';
import { type Problem, renderOtherChecks, renderProblems } from './check-lists.ts';
import { htmlElement, Markup, plainElement } from './element.ts';
import { drawAddressMaps } from './map-drawing.ts';
import { renderPoolTables, renderScope } from './pool-table.ts';
import { drawSite } from './site-drawing.ts';
import { PAGE_CSS } from './style.ts';

interface PageContent {
  readonly heading: string;
  /** Says which command produced the page, and when. */
  readonly origin: Markup;
  /** The results of the checks, or null if `watch` has not read the site's state yet. */
  readonly diagnosis: Diagnosis | null;
  readonly problems: readonly Problem[];
  /** Additional paragraphs at the end of the banner. */
  readonly bannerNotes?: readonly string[];
  /** "Next step" for `doctor`, or "Recent changes" for `watch`. It follows the problems, or the diagram if there are no problems. */
  readonly extraSection: Markup | null;
  /** The interval at which the browser reloads the page. Zero or undefined disables reloading. */
  readonly reloadSeconds?: number;
}

/** Renders a self-contained HTML document, without scripts or external resources. It is also well-formed XML. */
export function renderPage(content: PageContent): string {
  const {
    heading,
    origin,
    diagnosis,
    problems,
    bannerNotes = [],
    extraSection,
    reloadSeconds,
  } = content;
  const topology = diagnosis && buildTopology(diagnosis);
  const sections = diagnosis ? listDisplaySections(diagnosis) : [];
  const checks = sections.flatMap((section) => section.checks);
  const summary = buildBannerSummary(diagnosis, topology, problems, checks);

  const diagram =
    topology &&
    renderSection('Nodes and BIG-IPs', wrapInDrawingContainer(drawSite(topology, diagnosis)));
  const problemList = renderProblems(problems, checks);
  const leftColumn =
    problemList && plainElement('div', renderSection('Problems', problemList), extraSection);
  const overview = leftColumn
    ? htmlElement('div', { class: 'columns' }, leftColumn, diagram)
    : [diagram, extraSection];
  const poolTables = diagnosis && renderPoolTables(diagnosis);
  const otherChecks = renderOtherChecks(sections, problems);
  const addressMaps = diagnosis ? drawAddressMaps(diagnosis).map(wrapInDrawingContainer) : [];

  const body = plainElement(
    'body',
    plainElement('h1', heading),
    origin,
    diagnosis && renderScope(diagnosis),
    renderBanner({ ...summary, details: [...summary.details, ...bannerNotes] }),
    poolTables?.first ? renderSection('Pools', poolTables.first) : null,
    overview,
    poolTables?.others ? renderSection('Other pools', poolTables.others) : null,
    otherChecks && renderSection(problemList ? 'Other checks' : 'Checks', otherChecks),
    addressMaps.length > 0 ? renderSection('Subnet allocation', ...addressMaps) : null,
  );
  const head = renderHead(`${heading}: ${summary.headline}`, reloadSeconds);
  return `<!DOCTYPE html>\n${htmlElement('html', { lang: 'en' }, head, body).text}\n`;
}

export function renderSection(title: string, ...content: readonly Markup[]): Markup {
  return plainElement('section', plainElement('h2', title), content);
}

function wrapInDrawingContainer(drawing: Markup): Markup {
  return htmlElement('div', { class: 'drawing' }, drawing);
}

function renderHead(title: string, reloadSeconds: number | undefined): Markup {
  return plainElement(
    'head',
    htmlElement('meta', { charset: 'utf-8' }),
    htmlElement('meta', { name: 'viewport', content: 'width=device-width, initial-scale=1' }),
    reloadSeconds ? htmlElement('meta', { 'http-equiv': 'refresh', content: reloadSeconds }) : null,
    plainElement('title', title),
    // Escaping would break the CSS selectors. It is safe to skip because the CSS is a constant.
    plainElement('style', new Markup(PAGE_CSS)),
  );
}
