import { groupBy } from '../../../util/group-by.ts';
import type { Policy, PolicyCondition, PolicyRule } from '../../model/bigip/objects.ts';
import { type ClientRequest, listRequestKeys, splitPathSegments } from './request-keys.ts';

interface IndexEntry {
  readonly rule: PolicyRule;
  readonly position: number;
}

/** Finds the rules of one LTM policy that apply to a request, without evaluating all of them. */
export class PolicyIndex {
  private readonly policy: Policy;
  readonly #entriesByKey: ReadonlyMap<string, readonly IndexEntry[]>;

  constructor(policy: Policy) {
    this.policy = policy;
    const entries = (policy.rules ?? []).flatMap((rule, position) =>
      listRuleKeys(rule).map((key) => ({ key, rule, position })),
    );
    this.#entriesByKey = groupBy(entries, ({ key }) => key);
  }

  /** Lists the rules that may select the pool. There are several only if the host and path do not decide between them. */
  findRules(request: ClientRequest, port: string | undefined): PolicyRule[] {
    const rules = listRequestKeys(request)
      .flatMap((key) => this.#entriesByKey.get(key.toLowerCase()) ?? [])
      .filter(({ rule }) => rule.conditions.every((condition) => isMet(condition, request, port)))
      .sort((a, b) => a.position - b.position)
      .map(({ rule }) => rule);
    if (this.policy.strategy !== 'first-match') return rules;

    const firstCertain = rules.findIndex(({ hasOtherConditions }) => !hasOtherConditions);
    return firstCertain < 0 ? rules : rules.slice(0, firstCertain + 1);
  }
}

/** Lists the hosts and wildcards to which a rule is limited. The list is empty if the rule may apply to other hosts. */
export function listRuleHosts({ conditions }: PolicyRule): string[] {
  const condition = conditions.find(({ subject, isNegated }) => subject === 'host' && !isNegated);
  if (condition === undefined) return [];

  const hosts = [
    ...new Set(condition.values.map((value) => value.toLowerCase().replace(/:\d+$/, ''))),
  ];
  if (condition.operator === 'equals') return hosts;
  const areDomains =
    condition.operator === 'endsWith' && hosts.every((host) => host.startsWith('.'));
  return areDomains ? hosts.map((domain) => `*${domain}`) : [];
}

/** Lists the segments with which a path must start for a rule to apply. */
export function listLeadingSegments({ conditions }: PolicyRule): string[] {
  const exactConditions = conditions.filter(
    ({ operator, values, isNegated }) => operator === 'equals' && values.length === 1 && !isNegated,
  );
  const segments: string[] = [];
  for (;;) {
    const segment = exactConditions.find(({ index }) => index === segments.length + 1)?.values[0];
    if (!segment) return segments;
    segments.push(segment);
  }
}

function listRuleKeys(rule: PolicyRule): string[] {
  const hosts = listRuleHosts(rule);
  const segments = listLeadingSegments(rule);
  return (hosts.length > 0 ? hosts : ['']).map((host) =>
    [host, ...segments].join('/').toLowerCase(),
  );
}

function isMet(
  condition: PolicyCondition,
  request: ClientRequest,
  port: string | undefined,
): boolean {
  const { operator, isCaseSensitive, isNegated } = condition;
  const normalize = (text: string) => (isCaseSensitive ? text : text.toLowerCase());
  const hasMatch = listComparedTexts(condition, request, port).some((text) =>
    condition.values.some((value) => COMPARISONS[operator](normalize(text), normalize(value))),
  );
  return isNegated ? !hasMatch : hasMatch;
}

const COMPARISONS: Record<PolicyCondition['operator'], (text: string, value: string) => boolean> = {
  equals: (text, value) => text === value,
  startsWith: (text, value) => text.startsWith(value),
  endsWith: (text, value) => text.endsWith(value),
  contains: (text, value) => text.includes(value),
};

function listComparedTexts(
  { subject, index = 1 }: PolicyCondition,
  { host, path }: ClientRequest,
  port: string | undefined,
): string[] {
  if (subject === 'path') return [path || '/'];
  if (subject === 'path-segment') return [splitPathSegments(path)[index - 1] ?? ''];
  // A Host header may include the port.
  return host === null ? [] : [host, `${host}:${port}`];
}
