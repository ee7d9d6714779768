import { advise, citeCommand, ifSiteFile } from '../../core/model/advice.ts';
import { CliError } from '../../core/model/errors.ts';
import { truncatedList } from '../../util/wording.ts';

/** `apply --plan` may run without the site file from which the plan was created. */
export const SAVE_PLAN_COMMAND = ifSiteFile(
  citeCommand('diff', '--save', 'FILE'),
  citeCommand('diff', '--save', 'FILE', '--file', 'SITE-FILE'),
);

const NEW_PLAN_FIX = advise`Create a new plan with ${SAVE_PLAN_COMMAND}.`;

/** The maximum number of values or changes that an error about a stale plan lists. */
const MAX_LISTED_DIFFERENCES = 5;

/**
 * Creates the error that rejects a saved plan.
 *
 * @param cause a lower-case clause that follows "because"
 */
export function createStalePlanError(cause: string): CliError {
  return new CliError(`The saved plan is stale because ${cause}. Nothing was written.`, {
    fix: NEW_PLAN_FIX,
  });
}

/** Creates the error that rejects a saved plan because the named values have changed. */
export function createValuesChangedError(names: readonly string[]): CliError {
  return createStalePlanError(
    `${truncatedList(names, MAX_LISTED_DIFFERENCES)} changed after the plan was created`,
  );
}

/** Creates the error that rejects a saved plan because a new plan would not write the same values to the named objects. */
export function createNewPlanDiffersError(objects: readonly string[]): CliError {
  return createStalePlanError(
    `a new plan would have different changes for ${truncatedList(objects, MAX_LISTED_DIFFERENCES)}`,
  );
}
