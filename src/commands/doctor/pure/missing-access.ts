import { joinAdvice } from '../../../core/model/advice.ts';
import { type MissingAccess, suggestOnlyFlag } from '../../../core/model/coverage.ts';
import { CliError } from '../../../core/model/errors.ts';
import { listActiveReadResults, type ObservedState } from '../../../core/model/state.ts';
import type { ProviderFilter } from '../../../core/plan/options.ts';
import { CHECKS } from './check.ts';

interface DoctorRequest {
  readonly hasOnlyFlag: boolean;
  readonly hasBigipFlag: boolean;
  readonly isSelected: ProviderFilter;
  readonly isOnNode: boolean;
}

/**
 * Returns the errors of the targets that the user wants checked, but that `doctor` has no access to. Nodes rarely have credentials, so
 * on a node, only a flag asks for such a target.
 */
export function findAccessErrors(
  missingByTarget: ReadonlyMap<string, MissingAccess>,
  observed: ObservedState,
  request: DoctorRequest,
): ReadonlyMap<string, CliError> {
  const readTargets = listActiveReadResults(observed).flatMap(([name, { state }]) =>
    state === 'read' ? [name] : [],
  );

  const errors = new Map<string, CliError>();
  for (const [target, { error }] of missingByTarget) {
    if (!isRequested(target, request)) continue;
    const targetName = target === 'nodes' ? 'the Kubernetes Nodes' : target;
    const alternative = readTargets.length > 0 ? suggestOnlyFlag(targetName, readTargets) : [];
    const fix = joinAdvice([error.fix ?? [], alternative].flat(), '\n');
    errors.set(target, new CliError(error.message, { fix }));
  }
  return errors;
}

/** A target that is read only to explain the checks of another target is not requested. */
function isRequested(
  target: string,
  { hasOnlyFlag, hasBigipFlag, isSelected, isOnNode }: DoctorRequest,
): boolean {
  const kind = target === 'nodes' ? 'nodes' : 'bigip';
  if (!hasOnlyFlag) return !isOnNode || (kind === 'bigip' && hasBigipFlag);
  return (
    isSelected(target) || CHECKS.some(({ id, provider }) => provider === kind && isSelected(id))
  );
}
