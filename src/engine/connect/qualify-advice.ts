import { Parser } from 'yargs/helpers';
import type { Plan } from '../../core/model/change.ts';
import { renderPlanAdvice } from '../../core/model/finding.ts';
import type { CommandContext } from '../../io/command-line/define-command.ts';
import { CONNECTION_OPTIONS, SITE_FILE_OPTION } from '../../io/command-line/options.ts';

/** The camelCase names of the flags that select the site file and the connections. */
const TARGET_FLAGS = Object.keys({ ...SITE_FILE_OPTION, ...CONNECTION_OPTIONS }).map((flag) =>
  Parser.camelCase(flag),
);

/**
 * Returns a function that adds this run's site and connection flags to the commands that a plan
 * recommends, so that they work when pasted. With JSON or YAML output, the function returns the plan unchanged.
 */
export function createAdviceFlagAppender(
  flags: Readonly<Record<string, unknown>>,
  { formatCommand }: Pick<CommandContext, 'formatCommand'>,
): (plan: Plan) => Plan {
  const hasTargetFlags = TARGET_FLAGS.some((name) => flags[name] !== undefined);
  if (flags['output'] !== 'table' || !hasTargetFlags) return (plan) => plan;

  return (plan) => renderPlanAdvice(plan, formatCommand);
}
