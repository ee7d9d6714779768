import { type Advice, advise } from '../../../core/model/advice.ts';
import { isMarkedUp } from '../../../core/traffic/member-state.ts';
import type { Diagnosis } from './diagnose.ts';
import { acceptsTcp, suggestRealRequests } from './fixes/probe-command.ts';
import { hasTestedPort } from './verdict/verdict-evidence.ts';

/** Says that passed checks prove no client request, and offers to send some to the least tested pool. Returns null if no application could get one. */
export function offerProbe({
  trafficByBigip,
  applications,
}: Pick<Diagnosis, 'trafficByBigip' | 'applications'>): Advice | null {
  const traffic = [...trafficByBigip.values()].find(({ isActive }) => isActive);
  const exposed = (applications.get(traffic?.bigip.name ?? '') ?? []).filter(
    ({ pool }) => !pool.isControlPlane && pool.virtualServers.some(({ isEnabled }) => isEnabled),
  );
  const serving = exposed.filter(({ servingCount }) => servingCount > 0);
  const servingTcp = serving.filter(({ pool }) => pool.virtualServers.some(acceptsTcp));
  const leastTested =
    [
      servingTcp.filter(({ pool }) => !pool.members.some(isMarkedUp)),
      servingTcp.filter(({ pool }) => !hasTestedPort(pool)),
      servingTcp,
    ].find((candidates) => candidates.length > 0) ?? serving;
  const example = leastTested.find(({ problem }) => problem !== null) ?? leastTested[0];
  if (traffic === undefined || example === undefined) return null;
  return advise`doctor sent no client request. To test an application, ${suggestRealRequests(example.pool, traffic)}`;
}

export function describePassedRun(probeOffer: Advice | null): Advice {
  return advise`No check failed, but ${probeOffer ?? 'doctor sent no client request.'}`;
}
