import { getObjectName } from '../../../core/model/bigip/full-paths.ts';
import type {
  Named,
  Policy,
  PolicyCondition,
  PolicyRule,
} from '../../../core/model/bigip/objects.ts';
import { getStringField, getStringListField, getSubcollectionItems } from '../objects.ts';
import type { RestObject } from '../reply.ts';

/** The fields of an LTM policy's `forward` action that name a pool for the request. */
const POOL_FIELDS_OF_ACTION = ['pool', 'fallbackPool'];

const OPERATORS = ['equals', 'startsWith', 'endsWith', 'contains'] as const;

/** Parses an LTM policy that was read with its subcollections. */
export function parsePolicy(policy: RestObject): Named<Policy> {
  const getOrdinal = (rule: RestObject) => Number(getStringField(rule, 'ordinal'));
  const rules = getSubcollectionItems(policy, 'rules').toSorted(
    (a, b) => getOrdinal(a) - getOrdinal(b),
  );
  const pools = rules
    .flatMap((rule) => getSubcollectionItems(rule, 'actions'))
    .flatMap((action) => POOL_FIELDS_OF_ACTION.map((field) => getStringField(action, field)))
    .filter((pool) => pool !== '');
  return {
    path: getStringField(policy, 'fullPath'),
    pools: [...new Set(pools)],
    strategy: getObjectName(getStringField(policy, 'strategy')),
    rules: rules.flatMap((rule) => parseForwardingRule(rule) ?? []),
  };
}

function parseForwardingRule(rule: RestObject): PolicyRule | null {
  const actions = getSubcollectionItems(rule, 'actions');
  const pool = actions.map((action) => getStringField(action, 'pool')).find(Boolean);
  if (pool === undefined) return null;

  const conditions = getSubcollectionItems(rule, 'conditions').map(parseCondition);
  return {
    pool,
    conditions: conditions.filter((condition) => condition !== null),
    ...(conditions.includes(null) && { hasOtherConditions: true }),
  };
}

/** Returns null unless the condition compares the host or path. The values of other conditions may be secrets, such as API keys. */
function parseCondition(body: RestObject): PolicyCondition | null {
  const subject = findSubject(body);
  const operator = OPERATORS.find((name) => body[name] === true);
  const values = getStringListField(body, 'values');
  if (subject === null || operator === undefined || values.length === 0) return null;

  return {
    subject,
    operator,
    values,
    ...(subject === 'path-segment' && { index: Number(body['index']) }),
    ...(body['not'] === true && { isNegated: true }),
    ...(body['caseSensitive'] === true && { isCaseSensitive: true }),
  };
}

/** iControl REST represents each keyword of a condition as a field with the value true, and a header's name as `tmName`. */
function findSubject(body: RestObject): PolicyCondition['subject'] | null {
  if (body['httpHost']) return body['port'] ? null : 'host';
  if (body['httpHeader'])
    return getStringField(body, 'tmName').toLowerCase() === 'host' ? 'host' : null;
  if (!body['httpUri']) return null;
  if (body['pathSegment']) return Number(body['index']) > 0 ? 'path-segment' : null;
  return body['path'] ? 'path' : null;
}
