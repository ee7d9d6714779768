import type { Diagnosis } from '../../../doctor/diagnose.ts';
import { buildPoolTable, POOL_TABLE_HEADER } from '../../../doctor/pool-table.ts';
import { describeScope, formatScopeLines } from '../../../doctor/scope-summary.ts';
import { htmlElement, type Markup, plainElement } from './element.ts';
import { renderNote } from './prose.ts';
import { STATUS_SYMBOLS } from './status.ts';

const CLASS_BY_STATE = { lost: 'fail', 'at-risk': 'fail', warning: 'warn', ok: 'pass' } as const;

/** Renders the pools with a problem, and a line for the healthy ones. Returns null if no BIG-IP's pools were read. */
export function renderPoolTable(diagnosis: Diagnosis): Markup | null {
  const { rows, notes } = buildPoolTable(diagnosis);
  if (rows.length === 0 && notes.length === 0) return null;

  const titles = POOL_TABLE_HEADER.map((title) => `${title[0]}${title.slice(1).toLowerCase()}`);
  const header = plainElement(
    'tr',
    titles.map((title) => htmlElement('th', { scope: 'col' }, title)),
  );
  const body = rows.map(({ state, cells }) => {
    const status = CLASS_BY_STATE[state];
    const cellElements = cells.map((cell, index) =>
      index === cells.length - 1
        ? htmlElement('td', { class: status }, `${STATUS_SYMBOLS[status]} ${cell}`)
        : htmlElement('td', { class: 'mono', 'data-title': titles[index] ?? '' }, cell),
    );
    return plainElement('tr', cellElements);
  });
  const table = htmlElement(
    'table',
    { class: 'pools' },
    plainElement('thead', header),
    plainElement('tbody', body),
  );
  return plainElement(
    'div',
    rows.length > 0 ? table : null,
    notes.map((note) => plainElement('p', note)),
  );
}

/** Names the cluster and the BIG-IPs. */
export function renderScope(diagnosis: Diagnosis): Markup[] {
  return formatScopeLines(describeScope(diagnosis)).map(([label, text]) =>
    renderNote(`${label}: ${text}`),
  );
}
