import {
  type Advice,
  advise,
  citeCommand,
  inFullReport,
  onOwnLine,
} from '../../../core/model/advice.ts';
import { isMarkedUp } from '../../../core/traffic/member-state.ts';
import type { Diagnosis } from './diagnose.ts';
import { acceptsTcp, suggestRealRequests } from './fixes/probe-command.ts';
import { hasTestedPort, listDownApplications } from './verdict/verdict-evidence.ts';
import { listMentionedApplications } from './verdict/verdict-wording.ts';

/** The abridged report shows the cause of the worst warning instead. */
export const REVIEW_WARNINGS = inFullReport('No check failed. Review the warnings.');

/** Returns whether clients cannot use an application, although no check fails for that. */
export function hasBrokenApplication(diagnosis: Diagnosis<Advice>): boolean {
  return diagnosis.verdict.unpublished > 0 || listDownApplications(diagnosis).length > 0;
}

/** Says where the cause of a broken application is. Returns null if none is broken. */
export function pointToBrokenApplication(diagnosis: Diagnosis<Advice>): Advice | null {
  if (!hasBrokenApplication(diagnosis)) return null;
  const showsCause = diagnosis.checks.some(
    ({ status, pools, isUnpublished }) => status === 'warn' && (pools ?? isUnpublished),
  );
  return showsCause
    ? REVIEW_WARNINGS
    : advise`The selected checks do not show why an application is down or not published. Run all checks:${onOwnLine(citeCommand('doctor'))}`;
}

/**
 * Says that passed checks prove no client request, and offers to send some to a pool that has a problem, or else to the least tested one.
 * Returns null if no application could get a request, or if another one is broken.
 */
export function offerProbe(diagnosis: Diagnosis<Advice>): Advice | null {
  const { trafficByBigip, applications } = diagnosis;
  if (hasBrokenApplication(diagnosis)) return null;

  const traffic = trafficByBigip.values().find(({ isActive }) => isActive);
  const exposed = (applications.get(traffic?.bigip.name ?? '') ?? []).filter(
    ({ pool }) => !pool.isControlPlane && pool.virtualServers.some(({ isEnabled }) => isEnabled),
  );
  const serving = exposed.filter(({ servingCount }) => servingCount > 0);
  const servingTcp = serving.filter(({ pool }) => pool.virtualServers.some(acceptsTcp));
  const leastTested =
    [
      servingTcp.filter(({ problem }) => problem !== null),
      servingTcp.filter(({ pool }) => !pool.members.some(isMarkedUp)),
      servingTcp.filter(({ pool }) => !hasTestedPort(pool)),
      servingTcp,
    ].find((candidates) => candidates.length > 0) ?? serving;
  const example = leastTested.find(({ problem }) => problem !== null) ?? leastTested[0];
  if (traffic === undefined || example === undefined) return null;
  const offer = advise`doctor sent no client request. To test an application, ${suggestRealRequests(example.pool, traffic)}`;
  // The abridged report ends with the cause of a problem instead.
  const hasProblem = listMentionedApplications(diagnosis).length > 0;
  return hasProblem ? inFullReport(offer) : offer;
}

export function describePassedRun(probeOffer: Advice | null): Advice {
  return advise`${inFullReport('No check failed, but ')}${probeOffer ?? 'doctor sent no client request.'}`;
}
