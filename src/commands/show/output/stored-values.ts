import { formatFieldLine, formatFieldValues } from '../../../io/output/plan/change-lines.ts';
import { escapeUnprintable, type Style } from '../../../io/output/terminal/style.ts';
import { wrapLine } from '../../../io/output/terminal/width.ts';
import { pluralize } from '../../../util/wording.ts';
import type { StoredValue } from '../pure/review.ts';

/**
 * Formats a value in a backup, with the field lines of a plan that would delete it.
 *
 * @param etcdPrefix removed from etcd keys to shorten them
 */
export function formatValueLines(
  { place, kind, object, value, fields }: StoredValue,
  etcdPrefix: string,
  style: Style,
): string[] {
  const title = `    ${escapeUnprintable(place === 'etcd' ? object.replace(etcdPrefix, '') : object)}`;
  // A backup can hold thousands of node leases, so each gets a single line.
  if (kind === 'node-lease') {
    const values = fields.map(
      (field) => `${escapeUnprintable(field.field)} ${formatFieldValues(field, 'delete')}`,
    );
    return [
      wrapLine(`${title}    ${[style.colour.dim('expires'), ...values].join(', ')}`, style, 6),
    ];
  }

  const notes = [
    ...(kind === 'reservation' ? ['never expires'] : []),
    ...(kind === 'object' && value === null ? ['had no value'] : []),
  ];
  return [
    [title, ...notes.map((note) => style.colour.dim(note))].join('    '),
    ...fields.map((field) => formatFieldLine(field, 'delete', style)),
  ];
}

export function summarizeStoredKeys(values: readonly StoredValue[]): string {
  const count = (kind: StoredValue['kind']) => values.filter((value) => value.kind === kind).length;
  const config = count('config') > 0 ? 'the network config' : 'no network config';
  return `The backup holds ${config}, ${pluralize(count('reservation'), 'reservation')} and ${pluralize(count('node-lease'), 'node lease')}.`;
}
