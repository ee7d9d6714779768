import { joinAdvice } from '../../core/model/advice.ts';
import { suggestOnlyFlag } from '../../core/model/coverage.ts';
import { findMissingAccess, listWritableTargets } from '../../engine/missing-access.ts';
import type { ProviderAccess } from '../../engine/providers.ts';
import { formatProviderNames } from '../../io/output/plan/read-errors.ts';
import type { Condition } from './log.ts';

/** Reports the targets that `watch` should reconcile, but has no credentials or kubeconfig for. They keep `watch` from being ready. */
export function reportMissingAccess(access: ProviderAccess): Condition[] {
  return [...findMissingAccess(access)].map(([target, { error }]) => {
    const targetName = formatProviderNames([target]);
    const alternative = suggestOnlyFlag(targetName, listWritableTargets(access));
    return {
      about: target === 'nodes' ? 'kubeconfig' : target,
      message: `Continuing without ${targetName}`,
      reason: error.message,
      fix: joinAdvice([error.fix ?? [], alternative].flat(), '\n'),
    };
  });
}
