// A lease whose MAC differs from an idle tunnel may have the MAC of the active unit, or a wrong one. Only the active unit shows which.

import { advise, citeCommand, ifSiteFile } from '../../../../../core/model/advice.ts';
import type { Change } from '../../../../../core/model/change.ts';
import { findIdleMac, findIdleMacWrite } from '../../../../../core/plan/cut-off/idle-mac.ts';
import type { CheckContext } from '../../check-context.ts';
import type { ProblemDetails } from '../../findings.ts';

/** Returns the details that replace the general ones if the changes to a BIG-IP's lease or Node may cut off the active unit. */
export function describeIdleMacDrift(
  name: string,
  changes: readonly Change[],
  holder: 'lease' | 'Node',
  { site, observed }: CheckContext,
): Partial<ProblemDetails> {
  const write = findIdleMacWrite(findIdleMac(name, observed), changes, observed, site);
  if (write === null || write.currentMac === write.mac) return {};

  const { currentMac, mac, cause, fix } = write;
  const firstStep = ifSiteFile(fix, 'Run doctor again, and pass the active unit with --bigip.');
  const correction = ifSiteFile(
    advise`run ${citeCommand('apply')} while management.url leads to that unit`,
    `write that MAC to the ${holder} manually`,
  );
  const withoutFix = { expected: undefined, remediation: undefined };
  if (currentMac === null)
    return { ...withoutFix, advice: advise`${cause} ${firstStep}\nThen ${correction}.` };

  return {
    ...withoutFix,
    message: `The ${holder} of ${name} has the MAC ${currentMac}, but the tunnel on ${name} has ${mac}. ${cause}`,
    advice: advise`${firstStep}\nIf the active unit's tunnel has ${currentMac}, the MAC in the ${holder} is right, and replacing it would cut off that unit.\nOnly if the active unit's tunnel has another MAC, ${correction}.`,
  };
}
