import { nameCommand } from '../../../../core/model/advice.ts';
import { pluralize } from '../../../../util/wording.ts';
import type { Diagnosis } from '../../pure/diagnose.ts';
import {
  buildPoolTable,
  POOL_TABLE_HEADER,
  type PoolTableRow,
} from '../../pure/report/pool-table.ts';
import { describeScope, formatScopeLines } from '../../pure/report/scope-summary.ts';
import { htmlElement, type Markup, plainElement } from './element.ts';
import { renderNote } from './prose.ts';
import { STATUS_SYMBOLS } from './status.ts';

const CLASS_BY_STATE = { lost: 'fail', 'at-risk': 'fail', warning: 'warn', ok: 'pass' } as const;

/** The first table is short, so that the problems and their fixes stay near the top of a phone's screen. */
const MAX_FIRST_ROWS = 5;
const MAX_OTHER_ROWS = 100;

const TITLES = POOL_TABLE_HEADER.map((title) => `${title[0]}${title.slice(1).toLowerCase()}`);

interface PoolTables {
  /** The worst pools, and sentences that sum up the rest. Null if no BIG-IP's pools were read. */
  readonly first: Markup | null;
  /** The remaining pools, worst first. Null if there are none. */
  readonly others: Markup | null;
}

/** Renders the pools in two parts. Healthy pools are in the first part only if no pool has a problem. */
export function renderPoolTables(diagnosis: Diagnosis): PoolTables {
  const { rows: problemRows, healthyRows, notes } = buildPoolTable(diagnosis);
  const firstRows = (problemRows.length > 0 ? problemRows : healthyRows).slice(0, MAX_FIRST_ROWS);
  if (firstRows.length === 0 && notes.length === 0) return { first: null, others: null };

  const otherRows = [...problemRows, ...healthyRows].slice(firstRows.length);
  const laterCount = problemRows.length - firstRows.length;
  const laterNote = `${pluralize(laterCount, 'more pool')} ${laterCount === 1 ? 'has' : 'have'} a problem.`;
  const sentences = laterCount > 0 ? [laterNote, ...notes] : notes;
  // A link to an anchor could stop the automatic reload of the status page.
  const pointer = otherRows.length > 0 ? ['See "Other pools" below.'] : [];
  return {
    first: plainElement(
      'div',
      firstRows.length > 0 ? renderTable(firstRows) : null,
      plainElement('p', [...sentences, ...pointer].join(' ')),
    ),
    others: renderOtherPools(otherRows),
  };
}

function renderOtherPools(rows: readonly PoolTableRow[]): Markup | null {
  if (rows.length === 0) return null;
  const omittedNote = `Showing ${MAX_OTHER_ROWS} of ${rows.length} pools. ${nameCommand('doctor', '-o json')} lists all pools.`;
  return plainElement(
    'div',
    rows.length > MAX_OTHER_ROWS ? renderNote(omittedNote) : null,
    renderTable(rows.slice(0, MAX_OTHER_ROWS)),
  );
}

function renderTable(rows: readonly PoolTableRow[]): Markup {
  const header = TITLES.map((title) => htmlElement('th', { scope: 'col' }, title));
  return htmlElement(
    'table',
    { class: 'pools' },
    plainElement('thead', plainElement('tr', header)),
    plainElement('tbody', rows.map(renderRow)),
  );
}

function renderRow({ state, cells }: PoolTableRow): Markup {
  const status = CLASS_BY_STATE[state];
  const cellElements = cells.map((cell, index) =>
    index === cells.length - 1
      ? htmlElement('td', { class: status }, `${STATUS_SYMBOLS[status]} ${cell || 'No problem'}`)
      : htmlElement('td', { class: 'mono', 'data-title': TITLES[index] ?? '' }, cell),
  );
  return plainElement('tr', cellElements);
}

/** Names the cluster and the BIG-IPs. */
export function renderScope(diagnosis: Diagnosis): Markup[] {
  return formatScopeLines(describeScope(diagnosis)).map(([label, text]) =>
    renderNote(`${label}: ${text}`),
  );
}
