import type { RuleId, Severity } from '../../../../../src/core/model/finding.ts';
import type { Edit } from './sites.ts';

/** `what is there → what replaces it`, or several of these. */
type Edits = string | readonly string[];

/**
 * A document that breaks a rule: where, by which edits (the mark stands where the finding must),
 * and the edits that come close without breaking it there.
 */
export type Case = readonly [
  path: string,
  base: string,
  broken: Edits,
  nearMiss: Edits,
  severity?: Severity,
];

export type Cases = Partial<Record<RuleId, readonly Case[]>>;

export interface RuleCase {
  readonly rule: string;
  readonly severity: Severity;
  readonly path: string;
  readonly base: string;
  readonly broken: readonly Edit[];
  readonly nearMiss: readonly Edit[];
}

export function ruleCases(cases: Cases): RuleCase[] {
  return Object.entries(cases).flatMap(([rule, ofRule]) =>
    ofRule.map(([path, base, broken, nearMiss, severity = 'error']) => ({
      rule,
      severity,
      path,
      base,
      broken: pairsOf(broken),
      nearMiss: pairsOf(nearMiss),
    })),
  );
}

const pairsOf = (edits: Edits): Edit[] =>
  [edits].flat().map((edit) => {
    const [from = '', to = ''] = edit.split(' → ');
    return [from, to];
  });
