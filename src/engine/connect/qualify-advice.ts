import type { Plan } from '../../core/model/change.ts';
import { renderPlanAdvice } from '../../core/model/finding.ts';
import type { CommandContext } from '../../io/command-line/define-command.ts';

/**
 * Returns a function that adds this run's site and connection flags to the commands that a plan
 * recommends, so that they work when pasted. With JSON or YAML output, the function returns the plan unchanged.
 */
export function createAdviceFlagAppender(
  flags: Readonly<Record<string, unknown>>,
  { formatCommand }: Pick<CommandContext, 'formatCommand'>,
): (plan: Plan) => Plan {
  if (flags['output'] !== 'table') return (plan) => plan;
  return (plan) => renderPlanAdvice(plan, formatCommand);
}
