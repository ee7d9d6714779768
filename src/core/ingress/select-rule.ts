// Finds the rule that an ingress controller applies to a path, as far as Kubernetes and the Gateway API define it.

import type { WebRule } from '../model/web-route.ts';
import { type Attachment, omitRejected, selectByHost } from './attachments.ts';

export type Obstacle =
  | NonNullable<WebRule['obstacle']>
  | 'several-resources'
  | 'regular-expression'
  | 'unspecified-path';

export type RuleSelection =
  | { readonly outcome: 'selected'; readonly attachment: Attachment; readonly rule: WebRule }
  | { readonly outcome: 'no-rule'; readonly attachments: readonly Attachment[] }
  | {
      readonly outcome: 'not-checked';
      readonly attachments: readonly Attachment[];
      readonly obstacle: Obstacle;
    };

/** With an annotation, some controllers take any path of the host for a regular expression. A dot is too common to count. */
const REGULAR_EXPRESSION_CHARACTER = /[*+?()[\]{}|^$\\]/;

const NO_MATCH = -2;
const DEFAULT_RULE = -1;

/** A Gateway does not apply a route that it has rejected, so such a route is selected only if no other one fits. */
export function selectRule(attachments: readonly Attachment[], path: string): RuleSelection {
  const closest = selectByHost(attachments);
  const applied = selectByHost(omitRejected(attachments));
  const rivals = [...new Set([...closest, ...applied])];
  if (new Set(rivals.map(({ controller }) => controller)).size > 1)
    return notChecked('several-resources', rivals);

  const selection = selectByPath(applied, path);
  return selection.outcome === 'no-rule' ? selectByPath(closest, path) : selection;
}

/** Lists the rejected routes that fit a request more specifically than the route that gets it instead. */
export function listBypassedRejections(
  attachments: readonly Attachment[],
  path: string,
): Attachment[] {
  const rankRules = ({ rules }: Attachment) =>
    Math.max(...rules.map((rule) => rankPath(rule, path)));
  const fitting = attachments.filter((attachment) => rankRules(attachment) > NO_MATCH);
  const applied = selectByHost(omitRejected(attachments)).filter((attachment) =>
    fitting.includes(attachment),
  );
  const outranks = (rejected: Attachment, other: Attachment) =>
    rejected.hostRank === other.hostRank
      ? rankRules(rejected) > rankRules(other)
      : rejected.hostRank > other.hostRank;
  return applied.length === 0
    ? []
    : fitting.filter((candidate) => applied.every((other) => outranks(candidate, other)));
}

function notChecked(obstacle: Obstacle, attachments: readonly Attachment[]): RuleSelection {
  return { outcome: 'not-checked', attachments, obstacle };
}

/** @param attachments must match the host equally well */
function selectByPath(attachments: readonly Attachment[], path: string): RuleSelection {
  const withExpressions = attachments.filter(({ rules }) => rules.some(mayBeRegularExpression));
  if (withExpressions.length > 0) return notChecked('regular-expression', withExpressions);

  const candidates = attachments.flatMap((attachment) =>
    attachment.rules.map((rule) => ({ attachment, rule, rank: rankPath(rule, path) })),
  );
  const bestRank = Math.max(DEFAULT_RULE, ...candidates.map(({ rank }) => rank));
  const winners = candidates.filter(({ rank }) => rank === bestRank);
  // A route can have several parents on one Gateway, and one that is accepted is enough.
  const winner = winners.find(({ attachment }) => !attachment.parent?.hasNoStatus) ?? winners[0];
  if (winner === undefined) return { outcome: 'no-rule', attachments };

  const { attachment, rule } = winner;
  const winningAttachments = winners.map((candidate) => candidate.attachment);
  if (winningAttachments.some(({ route }) => route !== attachment.route))
    return notChecked('several-resources', winningAttachments);
  if (attachment.parent?.rejection) return { outcome: 'selected', attachment, rule };

  const [obstacle] = winners.flatMap((candidate) => candidate.rule.obstacle ?? []);
  if (obstacle) return notChecked(obstacle, [attachment]);
  if (rule.pathType === 'unspecified' && !startsWithSegments(path, rule.path))
    return notChecked('unspecified-path', [attachment]);
  return { outcome: 'selected', attachment, rule };
}

function mayBeRegularExpression({ path, pathType }: WebRule): boolean {
  return pathType === 'regular-expression' || REGULAR_EXPRESSION_CHARACTER.test(path);
}

/** An exact path outranks every prefix, and a longer prefix outranks a shorter one. */
function rankPath({ path: rulePath, pathType }: WebRule, path: string): number {
  if (pathType === 'default') return DEFAULT_RULE;
  if (pathType === 'exact') return rulePath === path ? Number.POSITIVE_INFINITY : NO_MATCH;

  const prefix = rulePath.replace(/\/$/, '');
  const isMatch =
    pathType === 'unspecified' ? path.startsWith(prefix) : startsWithSegments(path, prefix);
  return isMatch ? prefix.length : NO_MATCH;
}

function startsWithSegments(path: string, prefix: string): boolean {
  return `${path}/`.startsWith(`${prefix.replace(/\/$/, '')}/`);
}
