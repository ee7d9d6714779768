import { type Advice, joinAdvice } from '../../../core/model/advice.ts';
import { CliError } from '../../../core/model/errors.ts';
import { type Finding, liveError, type RuleId } from '../../../core/model/finding.ts';
import { withoutFullStop } from '../../../util/wording.ts';

/** Creates the error with which `add` refuses to write anything. In JSON output, it is the only error of an empty plan. */
export function createRefusal(rule: RuleId, message: string, fix: Advice): Finding {
  return { ...liveError(rule, undefined, message, fix), place: 'etcd' };
}

/** In text output, a refusal has no plan to show. It is printed once, as the command's error. */
export function convertRefusalToError(refusal: Finding, warnings: readonly Finding[]): CliError {
  const fixes = [refusal, ...warnings].flatMap(({ fix }) => fix ?? []);
  return new CliError(`${withoutFullStop(refusal.message)} [${refusal.rule}].`, {
    fix: joinAdvice(fixes, '\n'),
  });
}
