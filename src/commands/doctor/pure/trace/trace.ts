// `doctor trace` shows one application of a diagnosis. It takes every conclusion about pools and members from that diagnosis, so that it
// cannot disagree with `doctor`.

import type { Traffic } from '../../../../core/traffic/traffic.ts';
import type { Check } from '../check.ts';
import type { Diagnosis } from '../diagnose.ts';
import { findCauses } from './causes.ts';
import { listCurlCommands } from './curl.ts';
import {
  describeRedirects,
  describeUnreadResources,
  describeUnreadSystems,
  describeUntracedPools,
} from './notes.ts';
import type { ProbeResult } from './probe/probe-result.ts';
import type { TracedRequest } from './requests.ts';
import { followRoutes } from './routes/route-verdict.ts';
import { referToUrl } from './routes/service-behind-controller.ts';
import type { TracedRoute } from './routes/traced-routes.ts';
import { startsFromRequests, type TraceSubject } from './subject.ts';
import { resolveTarget } from './target.ts';
import {
  decideTraceVerdict,
  describeStandby,
  rejectUnjoinedHost,
  type TraceVerdict,
} from './trace-verdict.ts';
import { listTraceableUnits } from './traceable-units.ts';
import { type TracedPool, tracePools } from './traced-pools.ts';

export interface Trace extends TraceVerdict {
  readonly subject: TraceSubject;
  /** The subject's requests on the active units, or on the standby units if no unit is active. */
  readonly requests: readonly TracedRequest[];
  /** This cluster's pools on the active units, or on the standby units if no active unit has one. */
  readonly pools: readonly TracedPool[];
  /** The hops behind the pools, if they are an ingress controller. */
  readonly routes: readonly TracedRoute[];
  /** Sentences about the standby units, and about what was not traced. They do not affect `ok`. */
  readonly notes: readonly string[];
  /** The results of `doctor` that explain the problems of `pools`. */
  readonly causes: readonly Check[];
  readonly curlCommands: readonly string[];
  /** Present if the subject has no pool because it is behind an ingress controller. */
  readonly urlToTrace?: string;
  /** The command that traces `urlToTrace`, with the flags of this run. */
  readonly urlCommand?: string;
  /** Like `ok`, but only for the hops up to the pools' members. A failed probe does not show which hop is broken. */
  readonly areHopsOk: boolean;
  /** The results of `--probe`. Absent without that flag. */
  readonly probes?: readonly ProbeResult[];
}

/**
 * Follows one application through a diagnosis. It does no I/O.
 *
 * @param targetText a URL, a host, `KIND/NAMESPACE/NAME`, a Service as `NAMESPACE/NAME`, a pool, or a virtual server's name or address
 * @param address the address of the virtual server, for a URL or a host
 * @throws CliError if no BIG-IP's pools were read, or if the target is unknown or ambiguous
 */
export function traceApplication(
  diagnosis: Diagnosis,
  targetText: string,
  address?: string,
): Trace {
  const units = listTraceableUnits(diagnosis);
  const target = resolveTarget({ target: targetText, address }, units, diagnosis);

  const allPools = units.flatMap((traffic) => tracePools(target, traffic, diagnosis));
  const pools = preferActive(allPools);
  // The resources of other controllers matter only if they are all that the target has.
  const ownRequests = target.requests.filter(({ result }) => result?.isRelevant !== false);
  const allRequests = ownRequests.length > 0 || pools.length > 0 ? ownRequests : target.requests;
  const requests = preferActive(allRequests);
  const findings = { subject: target.subject, requests, pools };

  const untracedNotes = describeUntracedPools(target, units, allPools);
  const hasActivePool = pools.some(({ traffic }) => traffic.isActive);
  const standbys = hasActivePool ? units.filter(({ isActive }) => !isActive) : [];
  const dependsOnResources = startsFromRequests(target.subject) || pools.length === 0;
  const resourceNotes = dependsOnResources ? describeUnreadResources(diagnosis.cisResources) : [];
  const causes = pools
    .filter(({ isIdleInSplit }) => !isIdleInSplit)
    .flatMap(({ application, traffic }) => findCauses(application, traffic.bigip.name, diagnosis));
  const hasNoPool = pools.length === 0 && untracedNotes.length === 0;
  const referral = hasNoPool ? referToUrl(target.subject, requests, diagnosis) : null;
  const verdict = target.unjoinedResources
    ? rejectUnjoinedHost(target.unjoinedResources, units)
    : (referral?.verdict ?? decideTraceVerdict(findings, units, untracedNotes));
  const { notes: routeNotes, ...routeResult } = followRoutes(target, pools, verdict, diagnosis);
  return {
    ...findings,
    ...routeResult,
    ...(referral && { urlToTrace: referral.url }),
    areHopsOk: verdict.ok,
    causes: diagnosis.checks.filter((check) => causes.includes(check)),
    notes: [
      ...describeRedirects(requests),
      ...standbys.map((standby) =>
        describeStandby(standby, { ...findings, requests: allRequests, pools: allPools }),
      ),
      ...(pools.length > 0 ? untracedNotes : []),
      ...describeUnreadSystems(diagnosis),
      ...new Set([...resourceNotes, ...routeNotes]),
    ],
    curlCommands: listCurlCommands(requests),
  };
}

function preferActive<Item extends { readonly traffic: Traffic }>(
  items: readonly Item[],
): readonly Item[] {
  const activeItems = items.filter(({ traffic }) => traffic.isActive);
  return activeItems.length > 0 ? activeItems : items;
}
