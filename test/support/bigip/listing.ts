/** Converts stored objects to the items of a collection, as `expandSubcollections` and `$select` request them. */
import { describePoolMembers, toSubcollection } from './pool-members.ts';
import type { JsonFields } from './types.ts';

/** For each collection with a subcollection: the stored field, and a function that returns the subcollection's items. */
const SUBCOLLECTIONS: Readonly<
  Record<string, readonly [field: string, describe: (object: JsonFields) => JsonFields[]]>
> = {
  'ltm/pool': ['members', describePoolMembers],
  'ltm/policy': ['rules', describePolicyRules],
  'ltm/virtual': ['policies', describeAttachedPolicies],
};

export function describeListedObject(
  collection: string,
  object: JsonFields,
  query: URLSearchParams,
): JsonFields {
  const isExpanded = query.get('expandSubcollections') === 'true';
  const described = describeSubcollection(collection, object, isExpanded);
  const selectedPaths = query.get('$select')?.split(',');
  if (selectedPaths === undefined) return described;
  return Object.assign({}, ...selectedPaths.map((path) => selectField(described, path.split('/'))));
}

function describeSubcollection(
  collection: string,
  object: JsonFields,
  isExpanded: boolean,
): JsonFields {
  const subcollection = SUBCOLLECTIONS[collection];
  if (subcollection === undefined) return object;

  const [field, describe] = subcollection;
  const { [field]: _, ...otherFields } = object;
  if (!isExpanded) return otherFields;
  return { ...otherFields, [`${field}Reference`]: toSubcollection(describe(object)) };
}

/** Keeps one field of an object. A path such as `policiesReference/items/fullPath` selects a field of each item in a subcollection. */
function selectField(value: unknown, [field, ...rest]: readonly string[]): unknown {
  if (field === undefined || value === undefined) return value;
  if (Array.isArray(value)) return value.map((item) => selectField(item, [field, ...rest]));
  return { [field]: selectField((value as JsonFields)[field], rest) };
}

/** A test gives each rule of an LTM policy a list of `actions`. A BIG-IP names the actions by their position. */
function describePolicyRules({ rules = [] }: JsonFields): JsonFields[] {
  return (rules as readonly { readonly actions: readonly JsonFields[] }[]).map(
    ({ actions }, ordinal) => ({
      kind: 'tm:ltm:policy:rules:rulesstate',
      name: `rule-${ordinal}`,
      ordinal,
      actionsReference: toSubcollection(
        actions.map((action, index) => ({
          kind: 'tm:ltm:policy:rules:actions:actionsstate',
          name: String(index),
          ...action,
        })),
      ),
    }),
  );
}

/** A test gives a virtual server the full paths of its `policies`. */
function describeAttachedPolicies({ policies = [] }: JsonFields): JsonFields[] {
  return (policies as readonly string[]).map((fullPath) => ({
    kind: 'tm:ltm:virtual:policies:policiesstate',
    name: fullPath.split('/').at(-1),
    partition: fullPath.split('/')[1],
    fullPath,
  }));
}
