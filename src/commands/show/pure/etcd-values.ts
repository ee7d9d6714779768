// A plan prints only the fields of a value, and a config or lease that flannel cannot read may have none. A review must show such a value
// too, and must mask it like any other: a misplaced key under `subnets/` can hold a network config with its secret.

import {
  diffConfigDocuments,
  type FieldChange,
  parseConfigDocument,
} from '../../../core/flannel/compare-config.ts';
import type { EtcdChange } from '../../../core/model/change.ts';
import { diffLeaseFields, TTL_REMOVED_FIELD } from '../../../core/plan/etcd/key-changes.ts';
import { isObject } from '../../../util/json-object.ts';

/** Returns the change with fields that cover all of its old and new value. */
export function listAllFields(change: EtcdChange): EtcdChange {
  const before = decodeText(change.before);
  const after = decodeText(change.after);
  const isDescribed =
    change.fields.length > 0 && [change.before, change.after].every(isNullOrObject);
  if (isDescribed) return change;

  const diffFields = change.kind === 'config' ? diffConfigDocuments : diffLeaseFields;
  const fields = [
    ...diffUnstructuredValues(before, after),
    ...diffFields(isObject(before) ? before : null, isObject(after) ? after : null),
    ...change.fields.filter(({ field }) => field === TTL_REMOVED_FIELD.field),
  ];
  return { ...change, before, after, fields };
}

/** Parses text as JSON, also if it was quoted twice. Other text is masked if it may contain a secret. */
function decodeText(value: unknown): unknown {
  if (typeof value !== 'string') return value;
  const document = parseConfigDocument(value);
  return document === value ? value : decodeText(document);
}

function diffUnstructuredValues(oldValue: unknown, newValue: unknown): FieldChange[] {
  const [before, after] = [oldValue, newValue].map((value) =>
    isNullOrObject(value) ? undefined : value,
  );
  return before === after ? [] : [{ field: '(unreadable value)', before, after }];
}

function isNullOrObject(value: unknown): boolean {
  return value === null || isObject(value);
}
