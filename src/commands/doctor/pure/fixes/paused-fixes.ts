// Users pause `watch` to roll a change back. The live state then differs from the site file on purpose, and `apply` would repeat the change.

import { type Advice, listCommands } from '../../../../core/model/advice.ts';
import type { Check } from '../check.ts';

const PAUSE_ADVICE =
  '`watch` is paused, for example for a rollback, which `apply` would undo. Make sure that the site file is correct, end the pause, and then run doctor again.';

/** Replaces a result's advice if the result recommends `apply`. A remediation remains only if it does not run `apply`. */
export function withholdApply(check: Check<Advice>): Check<Advice> {
  const { remediation, advice = '' } = check;
  if (remediation?.commands.some(runsApply))
    return { ...check, remediation: undefined, advice: PAUSE_ADVICE };
  return runsApply(advice) ? { ...check, advice: PAUSE_ADVICE } : check;
}

function runsApply(advice: Advice): boolean {
  return listCommands(advice).some(({ name }) => name === 'apply');
}
