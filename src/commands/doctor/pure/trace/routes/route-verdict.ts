// Adds the hops behind an ingress controller to the verdict of a trace.

import { formatRoute } from '../../../../../core/ingress/attachments.ts';
import { getReadValue } from '../../../../../core/model/reading.ts';
import { truncatedList, withFullStop } from '../../../../../util/wording.ts';
import type { TargetSources } from '../known-targets.ts';
import { describeUnreadResources } from '../notes.ts';
import { nameSubject, type ResolvedTarget } from '../subject.ts';
import type { TraceVerdict } from '../trace-verdict.ts';
import type { TracedPool } from '../traced-pools.ts';
import { hasPoolOfIngressLink, listForwardedRequests } from './forwarded-requests.ts';
import {
  type ForwardedRequest,
  findRoutesOfHost,
  leadsToPool,
  type TracedRoute,
  traceRoutes,
} from './traced-routes.ts';

interface RouteResult extends TraceVerdict {
  readonly routes: readonly TracedRoute[];
  readonly notes: readonly string[];
}

/** @param verdict the verdict on the BIG-IP's hops. If that has failed, it keeps its cause, which a request meets first. */
export function followRoutes(
  target: ResolvedTarget,
  pools: readonly TracedPool[],
  verdict: TraceVerdict,
  sources: TargetSources,
): RouteResult {
  const { webTarget } = target;
  const requests = webTarget ? listForwardedRequests(webTarget, pools) : [];
  const routes = traceRoutes(requests, sources);
  if (routes.length > 0) {
    const fullVerdict = verdict.ok ? addRouteResults(verdict, target, routes) : verdict;
    return { ...fullVerdict, routes, notes: [] };
  }

  const notes = webTarget ? explainMissingRoute(target, webTarget.host, requests, sources) : [];
  if (!verdict.ok || !hasPoolOfIngressLink(pools, sources)) return { ...verdict, routes, notes };

  const limit = webTarget
    ? 'Only the ingress controller was checked, because no Ingress or HTTPRoute for this host is known behind it.'
    : 'Only the ingress controller was checked. To check an application behind it, trace its URL.';
  return { ok: true, message: `${verdict.message} ${limit}`, routes, notes };
}

function addRouteResults(
  { message }: TraceVerdict,
  { subject }: ResolvedTarget,
  routes: readonly TracedRoute[],
): TraceVerdict {
  const hops = routes.flatMap((route) => route.hops);
  const brokenHop = hops.find(({ status }) => status === 'fail');
  if (brokenHop) {
    return {
      ok: false,
      message: `${nameSubject(subject)} has a broken hop behind the ingress controller. ${withFullStop(brokenHop.text)}`,
    };
  }

  const names = truncatedList([...new Set(routes.flatMap(({ resources }) => resources))]);
  const statuses = hops.map(({ status }) => status);
  const summarize = () => {
    if (statuses.includes('warn')) return `The hop through ${names} has a warning.`;
    if (statuses.includes('skip')) return `The hop through ${names} was not checked completely.`;
    return `Behind the ingress controller, the backends of ${names} have ready pods.`;
  };
  return { ok: true, message: `${message} ${summarize()}` };
}

/** Names the routes that have the host but were not followed, and the kinds that were not read although they may have it. */
function explainMissingRoute(
  { unjoinedResources }: ResolvedTarget,
  host: string,
  requests: readonly ForwardedRequest[],
  sources: TargetSources,
): string[] {
  const mayBeController =
    unjoinedResources || requests.some((request) => !request.isSelectedByHost);
  const unreadNotes = mayBeController
    ? describeUnreadResources(getReadValue(sources.observed.webRoutes))
    : [];
  const { routes, addresses } = findRoutesOfHost(host, sources);
  const isApplication = requests.some((request) =>
    routes.some(({ rules }) => leadsToPool(rules, request)),
  );
  if (routes.length === 0 || isApplication) return unreadNotes;

  const names = truncatedList(routes.map(formatRoute));
  const linkedRequests = requests.map((request) => ({ ...request, link: 'address-flag' as const }));
  const isJoinedByFlag = traceRoutes(linkedRequests, sources).length > 0;
  const notes = [
    requests.length > 0 &&
      `The trace did not follow ${names}, because nothing shows that this request arrives there.`,
    addresses.length > 0 &&
      `The cluster reports the address ${truncatedList(addresses)} for the host.`,
    isJoinedByFlag &&
      "If the pool is the ingress controller, pass the virtual server's address in --address.",
  ];
  return [...notes.filter((note) => note !== false), ...unreadNotes];
}
