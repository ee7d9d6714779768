// Checks the hops behind an ingress controller: the rule of an Ingress or HTTPRoute, and the Services to which it leads.

import { findServicePort } from '../../../../../core/cis/publication.ts';
import { type Attachment, formatRoute } from '../../../../../core/ingress/attachments.ts';
import type { Obstacle, RuleSelection } from '../../../../../core/ingress/select-rule.ts';
import { getReadValue } from '../../../../../core/model/reading.ts';
import type { ObservedState } from '../../../../../core/model/state.ts';
import type { WebBackend, WebRoute, WebRule } from '../../../../../core/model/web-route.ts';
import type { ServiceIndex } from '../../../../../core/traffic/pools/service-index.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { CheckStatus } from '../../check.ts';

/** The JSON output has these fields, so they must not be renamed. */
export interface RouteHop {
  readonly label: 'Controller' | 'Route' | 'Service';
  readonly status: CheckStatus;
  readonly text: string;
}

export interface BackendReadings extends Pick<ObservedState, 'services' | 'webRoutes'> {
  /** Null if the EndpointSlices were not read. */
  readonly endpoints: ServiceIndex | null;
}

const OBSTACLE_PREDICATES: Record<Obstacle, string> = {
  'several-resources': 'all fit the request',
  'regular-expression': 'has a path for this host that may be a regular expression',
  'unspecified-path': 'leaves it to the controller whether the path matches',
  condition: 'also matches on a header, a query parameter or the method',
  redirect: 'redirects the request',
  extension: "has a filter of the controller's own",
  'other-backend': 'has a backend that is not a Service',
  'no-backend': 'has no backend with a weight above 0',
};

export function listRouteHops(
  selection: RuleSelection,
  path: string,
  readings: BackendReadings,
): RouteHop[] {
  const label = 'Route';
  if (selection.outcome !== 'selected') {
    const names = truncatedList(listRouteNames(selection.attachments));
    if (selection.outcome === 'no-rule')
      return [{ label, status: 'warn', text: `No rule of ${names} matches ${path}` }];
    const text = `Not checked: ${names} ${OBSTACLE_PREDICATES[selection.obstacle]}`;
    return [{ label, status: 'skip', text }];
  }

  const { attachment, rule } = selection;
  const { route, parent } = attachment;
  if (parent?.rejection) return [{ label, status: 'fail', text: describeRejection(attachment) }];

  const serviceHops = rule.backends.map(
    (backend): RouteHop => ({ label: 'Service', ...checkBackend(backend, route, readings) }),
  );
  return [{ label, ...checkRoute(attachment, rule) }, ...serviceHops];
}

export function warnOfBypassedRejection(attachment: Attachment): RouteHop {
  const text = `A less specific route gets the request, because ${describeRejection(attachment)}`;
  return { label: 'Route', status: 'warn', text };
}

function describeRejection({ route, parent }: Attachment): string {
  return `Gateway ${parent?.gateway} has not accepted ${formatRoute(route)}: ${parent?.rejection}`;
}

function checkRoute({ route, parent }: Attachment, rule: WebRule): Omit<RouteHop, 'label'> {
  const match = rule.pathType === 'default' ? 'default backend' : rule.path;
  const summary = `${formatRoute(route)}: ${match}${parent ? `, on Gateway ${parent.gateway}` : ''}`;
  if (parent?.unresolvedReference) {
    const text = `${summary}. A reference is not resolved, which may concern another path: ${parent.unresolvedReference}`;
    return { status: 'warn', text };
  }
  return parent?.hasNoStatus
    ? {
        status: 'skip',
        text: `${summary}. Not checked: the route has no status that says whether the Gateway accepts it`,
      }
    : { status: 'pass', text: summary };
}

export function listRouteNames(attachments: readonly Attachment[]): string[] {
  return [...new Set(attachments.map(({ route }) => formatRoute(route)))];
}

/** The Gateway API fails the share of a backend without endpoints. Unlike CIS, it does not send that share to the other backends. */
function checkBackend(
  { service: name, port }: WebBackend,
  { kind }: WebRoute,
  { services, endpoints, webRoutes }: BackendReadings,
): Omit<RouteHop, 'label'> {
  const skip = (reason: string) => ({ status: 'skip', text: `Not checked: ${reason}` }) as const;
  const { externalNames = [], unread = [] } = getReadValue(webRoutes) ?? {};
  if (externalNames.includes(name)) return skip(`${name} is an ExternalName Service`);
  if (services.state !== 'read' || unread.some((resources) => resources.kind === 'Service'))
    return skip(`${name}, because the Services were not read`);

  const reportAbsence = (problem: string): Omit<RouteHop, 'label'> =>
    kind === 'HTTPRoute'
      ? { status: 'fail', text: problem }
      : { status: 'warn', text: `${problem}. An annotation or scaling to zero can make that work` };
  const service = services.value.find((candidate) => candidate.name === name);
  if (service === undefined) return reportAbsence(`The Service ${name} does not exist`);
  if (endpoints === null) return skip(`${name}, because the EndpointSlices were not read`);
  if (!endpoints.areAllEndpointsPods(name)) return skip(`${name} has endpoints that are not pods`);

  // The last pods of a Service that is being scaled to zero are terminating.
  const pods = endpoints.listPods(name).filter(({ isTerminating }) => !isTerminating);
  if (pods.length === 0) return reportAbsence(`The Service ${name} has no endpoints`);

  const readyCount = pods.filter(({ isReady }) => isReady).length;
  const readiness = `${readyCount}/${pods.length} pods ready`;
  if (readyCount === 0) return { status: 'fail', text: `${name} has no ready pod (${readiness})` };
  return findServicePort(service, port)
    ? { status: 'pass', text: `${name}, ${readiness}` }
    : { status: 'warn', text: `${name} has no port ${port} (${readiness})` };
}
