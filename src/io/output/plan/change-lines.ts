import { type FieldChange, maskConfigField } from '../../../core/flannel/compare-config.ts';
import { RESOURCE_KINDS } from '../../../core/model/bigip/kinds.ts';
import type { Change, ChangeAction, NodeChange } from '../../../core/model/change.ts';
import { UNRECORDED_TTL } from '../../../core/plan/etcd/raw-values.ts';
import { formatSecondsAsDuration } from '../../../util/wording.ts';
import { escapeUnprintable, type Style } from '../terminal/style.ts';
import { wrapAfterLabel, wrapLine } from '../terminal/width.ts';
import { formatActionTitle } from './change-groups.ts';

const FIELD_NAME_WIDTH = 22;

const NUMBER_OR_BOOLEAN = /^([-+]?\d+(\.\d+)?(e[-+]?\d+)?|true|false)$/i;

/**
 * Formats one change of a plan as a title, followed by a line for each changed field.
 *
 * @param etcdPrefix removed from etcd keys to shorten them
 */
export function formatChangeLines(change: Change, etcdPrefix: string, style: Style): string[] {
  const name = change.place === 'etcd' ? change.object.replace(etcdPrefix, '') : change.object;
  const title = `  ${formatActionTitle(change.action, escapeUnprintable(name), style)}`;
  // A plan can change thousands of Nodes, so each gets a single line.
  if (change.kind === 'node')
    return [wrapLine(`${title}    ${formatAnnotationChanges(change)}`, style, 6)];

  const description = describeChange(change);
  const titleLine =
    description === '' ? title : wrapLine(`${title}    ${style.colour.dim(description)}`, style, 6);
  const fields =
    change.kind === 'config' ? change.fields.map(quoteAmbiguousStrings) : change.fields;
  return [titleLine, ...fields.map((field) => formatFieldLine(field, change.action, style))];
}

/** Keeps the quotes of a string that looks like a number or boolean. In a network config, flannel accepts 8472, but rejects "8472". */
function quoteAmbiguousStrings(fieldChange: FieldChange): FieldChange {
  const quote = (value: unknown) =>
    typeof value === 'string' && NUMBER_OR_BOOLEAN.test(value) ? `"${value}"` : value;
  return { ...fieldChange, before: quote(fieldChange.before), after: quote(fieldChange.after) };
}

function describeChange(change: Change): string {
  if (change.kind === 'device') {
    const unsavedSince =
      change.target === 'saved-config' ? change.before?.['unsavedSince'] : undefined;
    if (unsavedSince === undefined) return RESOURCE_KINDS[change.target].label;
    return `save the changes of an interrupted run (${formatValue(unsavedSince)})`;
  }

  const { about: subject, action, ttl } = change;
  const notes = subject === null ? [] : [escapeUnprintable(subject)];
  if (action === 'rewrite') notes.push('rewritten with the same value');
  if ('awaits' in change && change.awaits) notes.push(`MAC will be read from ${change.awaits}`);

  const showsExpiry = action !== 'delete' && (action !== 'rewrite' || ttl !== null);
  if (change.kind === 'lease' && showsExpiry) notes.push(describeExpiry(ttl));
  return notes.join(', ');
}

function describeExpiry(ttl: number | null): string {
  if (ttl === null) return 'never expires';
  return ttl === UNRECORDED_TTL ? 'expires' : `expires in ${formatSecondsAsDuration(ttl)}`;
}

function formatAnnotationChanges({ fields }: NodeChange): string {
  const annotations = fields.map(({ field, before, after }) => {
    const oldValue = before === undefined ? '' : `${formatValue(before)} -> `;
    return `${escapeUnprintable(field)} ${oldValue}${formatValue(after)}`;
  });
  return annotations.join(', ');
}

export function formatFieldLine(
  fieldChange: FieldChange,
  action: ChangeAction,
  style: Style,
): string {
  const name = escapeUnprintable(fieldChange.field).padEnd(FIELD_NAME_WIDTH);
  return wrapAfterLabel(`      ${name} `, formatFieldValues(fieldChange, action), style);
}

export function formatFieldValues(
  { field, before, after, byDefault }: FieldChange,
  action: ChangeAction,
): string {
  const formatMasked = (value: unknown) => formatValue(maskConfigField(field, value));
  if (field === 'expires') return 'yes -> never';
  if (action === 'create') return formatMasked(after);
  if (action === 'delete') return formatMasked(before);

  const unsetText = byDefault === undefined ? '(not set)' : `${formatMasked(byDefault)} (default)`;
  const formatOptional = (value: unknown) =>
    value === undefined ? unsetText : formatMasked(value);
  return `${formatOptional(before)} -> ${formatOptional(after)}`;
}

function formatValue(value: unknown): string {
  if (value === undefined) return '(not set)';
  return escapeUnprintable(typeof value === 'string' ? value : JSON.stringify(value));
}
