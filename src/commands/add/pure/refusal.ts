import type { Advice } from '../../../core/model/advice.ts';
import { type Finding, liveError, type RuleId } from '../../../core/model/finding.ts';

/** Creates the error with which `add` refuses to write anything. It becomes the only content of the plan. */
export function createRefusal(rule: RuleId, message: string, fix: Advice): Finding {
  return { ...liveError(rule, undefined, message, fix), place: 'etcd' };
}
