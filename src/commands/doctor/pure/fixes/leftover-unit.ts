// A flanneld that was started manually may run beside a leftover unit with another etcd prefix. Starting that unit would move the node to
// another flannel network, and so would a fix that is based on the keys under the unit's prefix.

import type { LeftoverUnit } from '../../../../core/flannel/flanneld-unit.ts';
import { type Advice, advise } from '../../../../core/model/advice.ts';
import type { ObservedState } from '../../../../core/model/state.ts';
import { escapeUnprintable } from '../../../../util/printable.ts';
import { formatShellOption } from '../../../../util/shell-quote.ts';
import { type Check, CIS_CHECKS, getCheckTraits } from '../check.ts';

export function describeLeftoverUnit({ name, prefix, runningPrefix }: LeftoverUnit): string {
  return escapeUnprintable(
    `flanneld runs outside ${name} with the prefix ${runningPrefix}, but that unit has the prefix ${prefix}.`,
  );
}

export function hasReadLeftoverPrefix({ etcd, leftoverUnit }: ObservedState): boolean {
  return etcd.state === 'read' && etcd.value.keys.snapshot.prefix === leftoverUnit?.prefix;
}

/** Adds a warning to failures and to flannel's other problems. Those of flannel lose their fix if `doctor` has read the unit's prefix. */
export function warnAboutLeftoverUnit(
  check: Check<Advice>,
  observed: ObservedState,
): Check<Advice> {
  const { leftoverUnit } = observed;
  const { id, status, advice } = check;
  const { provider, testsAccess } = getCheckTraits(id);
  const isAboutFlannel = provider !== 'bigip' && !testsAccess && !CIS_CHECKS.includes(id);
  const needsWarning = status === 'fail' || (status === 'warn' && isAboutFlannel);
  if (!leftoverUnit || !needsWarning) return check;

  const warning = `On this host, ${describeLeftoverUnit(leftoverUnit)} Starting the unit, or restarting a Docker that depends on it, can cut off the pods.`;
  if (!isAboutFlannel || !hasReadLeftoverPrefix(observed))
    return { ...check, advice: advice ? advise`${warning}\n${advice}` : warning };

  const flag = escapeUnprintable(formatShellOption('prefix', leftoverUnit.runningPrefix));
  const nextStep = `This result is for the unit's prefix. Before you change anything, run doctor again with \`${flag}\`.`;
  return { ...check, remediation: undefined, advice: `${warning}\n${nextStep}` };
}
