/** Lists the results of the checks. A check appears either among the problems or in the table of other checks, never in both. */

import { groupBy } from '../../../../util/group-by.ts';
import { docsPageUrl, REPOSITORY_URL } from '../../../../util/project.ts';
import { type Check, type CheckId, findFirstFailure } from '../../pure/check.ts';
import { getDisplayedStatus } from '../displayed-status.ts';
import { htmlElement, type Markup, plainElement } from './element.ts';
import {
  renderAdviceHtml,
  renderInlineCode,
  renderNote,
  renderParagraph,
  renderRemediationHtml,
} from './prose.ts';
import { STATUS_LABELS, STATUS_SYMBOLS } from './status.ts';

/** An item in the problem list of an HTML page: a failed check, a warning, or an ongoing problem that `watch` reports. */
export interface Problem
  extends Pick<
    Check,
    'status' | 'message' | 'expected' | 'found' | 'remediation' | 'advice' | 'rule'
  > {
  /** The id of the check. Absent if `watch` reports the problem and no check of `doctor` corresponds to it. */
  readonly id?: CheckId | undefined;
  /** Says when the problem began. It is set only on the status page of `watch`. */
  readonly age?: string;
}

export function isProblem({ status }: Check): boolean {
  return status === 'fail' || status === 'warn';
}

/** Lists the failure to fix first, then the other failures, then the warnings. */
export function listProblemChecks(checks: readonly Check[]): readonly Check[] {
  const firstFailure = findFirstFailure(checks);
  const rank = (check: Check) => (check === firstFailure ? 0 : check.status === 'fail' ? 1 : 2);
  return checks.filter(isProblem).toSorted((a, b) => rank(a) - rank(b));
}

/** Renders each problem with its fix. If the same check has other results, such as a pass on another BIG-IP, they are shown below its first problem. */
export function renderProblems(
  problems: readonly Problem[],
  checks: readonly Check[],
): Markup | null {
  if (problems.length === 0) return null;

  const items = problems.map((problem) => {
    const isFirstOfCheck = problems.find(({ id }) => id === problem.id) === problem;
    const otherResults = checks.filter((check) => check.id === problem.id && !isProblem(check));
    return renderProblem(problem, isFirstOfCheck ? otherResults : []);
  });
  return htmlElement('ul', { class: 'news' }, items);
}

/** Renders a table with one row for each check that is not listed as a problem. Returns null if there is no such check. */
export function renderOtherChecks(
  sections: readonly { readonly title: string; readonly checks: readonly Check[] }[],
  problems: readonly Problem[],
): Markup | null {
  const problemIds = new Set(problems.map(({ id }) => id));
  const rowGroups = sections.flatMap(({ title, checks }) => {
    const otherChecks = checks.filter((check) => !problemIds.has(check.id) && !isProblem(check));
    const rows = [...groupBy(otherChecks, ({ id }) => id)].map(([id, results]) =>
      plainElement(
        'tr',
        htmlElement('td', { class: 'id mono' }, id),
        plainElement('td', results.map(renderResult)),
      ),
    );
    const header = plainElement('tr', htmlElement('th', { colspan: 2, scope: 'rowgroup' }, title));
    return rows.length > 0 ? [plainElement('tbody', header, rows)] : [];
  });
  return rowGroups.length > 0 ? plainElement('table', rowGroups) : null;
}

function renderProblem(problem: Problem, otherResults: readonly Check[]): Markup {
  const { id, status, message, age, expected, found, remediation, advice } = problem;
  const label = `${STATUS_SYMBOLS[status]} ${status === 'fail' ? 'Failure' : 'Warning'}`;
  const comparison = [
    ...renderDefinition('Expected', expected),
    ...renderDefinition('Found', found),
  ];
  return htmlElement(
    'li',
    { class: status },
    plainElement('h3', label, id ? [' ', htmlElement('span', { class: 'id mono' }, id)] : null),
    renderParagraph(message),
    age === undefined ? null : renderNote(age),
    comparison.length > 0 ? plainElement('dl', comparison) : null,
    remediation ? renderRemediationHtml(remediation) : null,
    advice ? renderAdviceHtml(advice) : null,
    otherResults.map(({ message, because }) => {
      const symptom = because ? `, as a symptom of ${because}` : '';
      return renderNote(`This check also reported${symptom}: ${message}`);
    }),
    renderNote(renderDocsLink(problem)),
  );
}

function renderDefinition(term: string, value: string | undefined): Markup[] {
  if (value === undefined) return [];
  return [plainElement('dt', term), htmlElement('dd', { class: 'mono' }, renderInlineCode(value))];
}

/** Links to the manual's page for a problem. If this build has no repository URL, it shows the page's file name as plain text. */
function renderDocsLink(problem: Problem): Markup {
  const page = findManualPage(problem);
  if (REPOSITORY_URL === null) return plainElement('span', `Manual: docs/${page}`);
  return htmlElement('a', { href: docsPageUrl(page) }, 'Documentation');
}

/** Returns the manual's page for a problem's rule or check. For a problem with neither, returns the page about `watch`. */
function findManualPage({ id, rule }: Problem): string {
  if (rule) return `reference/rules.md#${rule}`;
  if (id) return 'reference/doctor.md#checks';
  return 'reference/watch.md#what-watch-only-reports';
}

/** Renders a result that is not listed among the problems. */
function renderResult(check: Check): Markup {
  const { message, because, remediation, advice } = check;
  const status = getDisplayedStatus(check);
  return htmlElement(
    'div',
    { class: 'result' },
    htmlElement('b', { class: status, title: STATUS_LABELS[status] }, STATUS_SYMBOLS[status]),
    plainElement(
      'div',
      renderParagraph(message),
      because ? renderNote(`Caused by ${because}`) : null,
      remediation ? renderRemediationHtml(remediation) : null,
      advice ? renderAdviceHtml(advice) : null,
    ),
  );
}
