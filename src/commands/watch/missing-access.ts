import { joinAdvice } from '../../core/model/advice.ts';
import { findMissingAccess, listWritableTargets } from '../../engine/missing-access.ts';
import type { ProviderAccess } from '../../engine/providers.ts';
import { formatProviderNames } from '../../io/output/plan/read-errors.ts';
import type { Condition } from './log.ts';

/** Reports the targets that `watch` should reconcile, but has no credentials or kubeconfig for. They keep `watch` from being ready. */
export function reportMissingAccess(access: ProviderAccess): Condition[] {
  const missingByTarget = findMissingAccess(access);
  const isBigip = (target: string) => access.bigips.has(target);
  // All BIG-IPs share one account. A BIG-IP with static routes is opened even without credentials, and then cannot be read.
  const hasCredentials = !missingByTarget.keys().some(isBigip);
  const usableTargets = listWritableTargets(access).filter(
    (target) => hasCredentials || !isBigip(target),
  );

  return [...missingByTarget].map(([target, { error }]) => {
    const targetName = formatProviderNames([target]);
    const alternative = `If watch should not reconcile ${targetName}, pass --only ${usableTargets.join(',')}.`;
    return {
      about: target === 'nodes' ? 'kubeconfig' : target,
      message: `Continuing without ${targetName}`,
      reason: error.message,
      fix: joinAdvice([error.fix ?? [], alternative].flat(), '\n'),
    };
  });
}
