// The live state can differ from the site file on purpose. Every `apply` would then undo that, whichever check recommends the command.

import { type Advice, advise, joinAdvice, listCommands } from '../../../../core/model/advice.ts';
import type { Plan } from '../../../../core/model/change.ts';
import type { Finding } from '../../../../core/model/finding.ts';
import { isAboutForeignTunnel } from '../../../../core/plan/bigip/vxlan/foreign-tunnel-risks.ts';
import { listCutOffWarnings } from '../../../../core/plan/cut-off/lease-warnings.ts';
import { warnOfOutdatedSite } from '../../../../core/plan/cut-off/outdated-site.ts';
import { previewWrites } from '../../../../core/plan/gate/gate.ts';
import type { Check, Observations } from '../check.ts';

export const PAUSE_ADVICE =
  '`watch` is paused, for example for a rollback, which `apply` would undo. Make sure that the site file is correct, end the pause, and then run doctor again.';

/** Returns the advice that takes the place of `apply`, if that command would change a lease that is probably right, or take another cluster's pods. */
export function adviseAgainstApply(
  sitePlan: Plan,
  { site, observed, isSiteDerived }: Observations,
): Advice | null {
  const foreignTunnelWarnings = sitePlan.findings.filter(isAboutForeignTunnel);
  if (foreignTunnelWarnings.length > 0) return quoteFindings(foreignTunnelWarnings);

  const writesBigipLease = sitePlan.changes.some(
    ({ kind, about }) => kind !== 'device' && about !== null,
  );
  if (!writesBigipLease) return null;

  const plan = isSiteDerived ? sitePlan : warnOfOutdatedSite(sitePlan, site, observed);
  const cutOffWarnings = listCutOffWarnings(previewWrites(plan, observed), observed, site);
  const objections = [...plan.findings, ...cutOffWarnings].filter(
    ({ blamesSiteFile }) => blamesSiteFile,
  );
  return objections.length === 0 ? null : quoteFindings(objections);
}

function quoteFindings(findings: readonly Finding[]): Advice {
  const paragraphs = findings.map(({ message, fix = '' }) => advise`${message}\n${fix}`);
  return joinAdvice(paragraphs, '\n');
}

/** Replaces a result's advice if the result recommends `apply`. A remediation remains only if it does not run `apply`. */
export function withholdApply(check: Check<Advice>, replacement: Advice): Check<Advice> {
  const { remediation, advice = '' } = check;
  if (remediation?.commands.some(runsApply))
    return { ...check, remediation: undefined, advice: replacement };
  return runsApply(advice) ? { ...check, advice: replacement } : check;
}

function runsApply(advice: Advice): boolean {
  return listCommands(advice).some(({ name }) => name === 'apply');
}
