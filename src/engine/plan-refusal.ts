// A printed plan already contains its errors and their fixes. If the user sees the plan next to the error that ends
// the run, that error only refers to the plan. Otherwise, as with `-o json` or `> plan.txt`, it gives the reasons.

import type { Plan } from '../core/model/change.ts';
import { CliError } from '../core/model/errors.ts';
import {
  combineRejectionsAndReadError,
  findIncompletePlanError,
  type listReasonsNotToWrite,
} from './failures.ts';

type Rejections = Readonly<ReturnType<typeof listReasonsNotToWrite>>;

const PLAN_REFERENCE = 'See the errors in the plan above.';

/**
 * Builds the error for a plan that cannot be applied completely. Returns null if the whole plan can be applied.
 *
 * @param isPlanVisible true if the plan is printed to the same destination as the error
 */
export function buildUnappliablePlanError(
  plan: Plan,
  rejections: Rejections,
  readError: CliError | null,
  isPlanVisible: boolean,
): CliError | null {
  const reasons = isPlanVisible ? replaceReasonsShownInPlan(rejections) : rejections;
  const error = combineRejectionsAndReadError(reasons, readError);
  if (error !== null) return error;

  const incompletePlanError = findIncompletePlanError(plan);
  if (incompletePlanError === null || !isPlanVisible) return incompletePlanError;
  return new CliError(`Some changes cannot be made. ${PLAN_REFERENCE}`);
}

/** Replaces the reasons that the printed plan already shows with one "see the plan above" for each provider. */
function replaceReasonsShownInPlan(rejections: Rejections): Rejections {
  const shownRejections = rejections.filter(({ isInPlan }) => isInPlan);
  const providerNames = new Set(shownRejections.map(({ place }) => place));
  return [
    ...rejections.filter(({ isInPlan }) => !isInPlan),
    ...[...providerNames].map((place) => ({ place, why: PLAN_REFERENCE })),
  ];
}
