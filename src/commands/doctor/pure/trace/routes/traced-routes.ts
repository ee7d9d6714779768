// Follows a request from the pool of an ingress controller to the application. Nothing marks a pool as a controller, so the two tiers are
// joined only by facts: an address in a resource's status, the host of an IngressLink, or `--address`.

import { formatResource } from '../../../../../core/cis/publication.ts';
import {
  ANY_HOST,
  type Attachment,
  formatRoute,
  listAttachments,
  namesHost,
  omitRejected,
  selectByHost,
} from '../../../../../core/ingress/attachments.ts';
import {
  listBypassedRejections,
  type RuleSelection,
  selectRule,
} from '../../../../../core/ingress/select-rule.ts';
import { getReadValue } from '../../../../../core/model/reading.ts';
import type { WebRoute, WebRoutes, WebRule } from '../../../../../core/model/web-route.ts';
import { ServiceIndex, toCanonicalIP } from '../../../../../core/traffic/pools/service-index.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import { isMeantForCis } from '../../publications/results.ts';
import type { TargetSources } from '../known-targets.ts';
import { DEFAULT_PORTS } from '../web-target.ts';
import {
  type BackendReadings,
  listRouteHops,
  listRouteNames,
  type RouteHop,
  warnOfBypassedRejection,
} from './route-hops.ts';
import { areAllNodeAddresses, findServicesAt } from './status-addresses.ts';

/** A request as it leaves a virtual server for a pool. */
export interface ForwardedRequest {
  readonly host: string;
  readonly isHostAnAddress: boolean;
  /** Null stands for every path of the host. */
  readonly path: string | null;
  /** The address and port of the virtual server. */
  readonly address: string;
  readonly port: number | null;
  /** True if the target is a URL with a scheme, so that the request is HTTP on any port. */
  readonly hasScheme: boolean;
  /** The Services of the pool. */
  readonly services: readonly string[];
  /** What says that the pool is the controller for this host. With null, only the status of a resource can say so. */
  readonly link: 'ingress-link' | 'address-flag' | null;
  /** True if the BIG-IP has selected the pool for this very host, as it would for an application. */
  readonly isSelectedByHost: boolean;
}

/** The JSON output has these fields, so they must not be renamed. */
export interface TracedRoute {
  /** The Ingresses and HTTPRoutes, as `KIND/NAMESPACE/NAME`. */
  readonly resources: readonly string[];
  readonly hops: readonly RouteHop[];
}

interface JoinedAttachment extends Attachment {
  /**
   * `own-service`: the status has an address that only the pool's Service has, which proves that the pool is the controller.
   * `shared-service`: another Service has the address too. `address`: the status has the virtual server's address. `link`: only the
   * request's link joins the two.
   */
  readonly joinedBy: 'own-service' | 'shared-service' | 'address' | 'link';
}

const UNCERTAIN_CONTROLLER: RouteHop = {
  label: 'Controller',
  status: 'skip',
  text: 'The BIG-IP selects the pool by this host, so the pool may be the application instead of an ingress controller',
};

const SHARED_ADDRESS: RouteHop = {
  label: 'Controller',
  status: 'skip',
  text: "Another Service shares the address in the resource's status, so the pool may not be the resource's ingress controller",
};

const CATCH_ALL: RouteHop = {
  label: 'Controller',
  status: 'skip',
  text: "The resource names no host, so one of the controller's custom resources may serve this host instead",
};

/** Returns each distinct route once, although a host has a request for each port and unit. */
export function traceRoutes(
  requests: readonly ForwardedRequest[],
  sources: TargetSources,
): TracedRoute[] {
  if (requests.length === 0) return [];
  const slices = getReadValue(sources.observed.serviceSlices);
  const readings = { ...sources.observed, endpoints: slices ? new ServiceIndex(slices) : null };

  const routes = requests.flatMap((request) => traceRequest(request, sources, readings));
  return [...new Map(routes.map((route) => [JSON.stringify(route), route])).values()];
}

/** Finds the routes that name a host, even if their Gateway is unknown, and the addresses that the cluster reports for the host. */
export function findRoutesOfHost(
  host: string,
  sources: TargetSources,
): { routes: WebRoute[]; addresses: string[] } {
  const webRoutes = omitCisIngresses(sources);
  const attachments = listAttachments(webRoutes, host, null).filter(
    ({ hostRank }) => hostRank > ANY_HOST,
  );
  const attachedRoutes = new Set(attachments.map(({ route }) => route));
  return {
    routes: webRoutes.routes.filter((route) => attachedRoutes.has(route) || namesHost(route, host)),
    addresses: [...new Set(attachments.flatMap(({ addresses }) => addresses))],
  };
}

/** If the pool is one of the backends, the BIG-IP sends the request to an application itself. */
export function leadsToPool(rules: readonly WebRule[], { services }: ForwardedRequest): boolean {
  return rules.some(({ backends }) => backends.some(({ service }) => services.includes(service)));
}

/** The BIG-IP applies an Ingress for CIS, so no controller is behind the pool. */
function omitCisIngresses({
  observed,
  publications,
}: TargetSources): Pick<WebRoutes, 'routes' | 'gateways'> {
  const { routes = [], gateways = [] } = getReadValue(observed.webRoutes) ?? {};
  const cisResources = new Set(
    publications
      .filter(({ publication }) => isMeantForCis(publication))
      .map(({ publication }) => formatResource(publication.resource)),
  );
  return { routes: routes.filter((route) => !cisResources.has(formatRoute(route))), gateways };
}

function traceRequest(
  request: ForwardedRequest,
  sources: TargetSources,
  readings: BackendReadings,
): TracedRoute[] {
  const webRoutes = omitCisIngresses(sources);
  const joined = listAttachments(webRoutes, request.host, request.port).flatMap((attachment) => {
    const joinedBy = findJoin(attachment, request, sources);
    return joinedBy === null ? [] : { ...attachment, joinedBy };
  });
  const rivals = [...selectByHost(joined), ...selectByHost(omitRejected(joined))];
  const listenerSetRoutes = webRoutes.routes.filter(
    (route) => route.hasListenerSet && namesHost(route, request.host),
  );
  if ([...rivals, ...listenerSetRoutes].some(({ rules }) => leadsToPool(rules, request))) return [];

  if (listenerSetRoutes.length > 0 && (joined.length > 0 || request.link !== null)) {
    const resources = listenerSetRoutes.map(formatRoute);
    const text = `Not checked: the trace does not read the ListenerSet of ${truncatedList(resources)}`;
    return [{ resources, hops: [{ label: 'Route', status: 'skip', text }] }];
  }

  return listPaths(request, rivals).map((path) => {
    const selection = selectJoinedRule(request, joined, path);
    const selected =
      selection.outcome === 'selected' ? [selection.attachment] : selection.attachments;
    const rejections = listBypassedRejections(joined, path);
    const hops = [
      ...rejections.map(warnOfBypassedRejection),
      ...listRouteHops(selection, path, readings),
    ];
    const isJoinedBy = (join: JoinedAttachment['joinedBy']) =>
      joined.some((attachment) => attachment.joinedBy === join && selected.includes(attachment));
    const mayBeOutranked =
      !request.isHostAnAddress && selected.every(({ hostRank }) => hostRank === ANY_HOST);
    const caveats = [
      ...(mayBeOutranked && isJoinedBy('own-service') ? [CATCH_ALL] : []),
      ...(request.isSelectedByHost && !isJoinedBy('own-service') ? [UNCERTAIN_CONTROLLER] : []),
      ...(isJoinedBy('shared-service') ? [SHARED_ADDRESS] : []),
    ];
    return {
      resources: listRouteNames(selected),
      hops: caveats.length > 0 ? [...caveats, ...hops.map(reduceToWarning)] : hops,
    };
  });
}

/** Returns null if nothing shows that the request arrives at the attachment's controller. */
function findJoin(
  attachment: Attachment,
  request: ForwardedRequest,
  { observed }: TargetSources,
): JoinedAttachment['joinedBy'] | null {
  const { addresses, hostRank } = attachment;
  const isLinked = request.link !== null;
  const isHostNamed = hostRank > ANY_HOST;
  const isWebPort = isLinked || servesPort(attachment, request);
  if (addresses.map(toCanonicalIP).includes(request.address)) return isWebPort ? 'address' : null;

  const owners = findServicesAt(addresses, observed);
  const isBehindPool = (service: string) => request.services.includes(service);
  if (!owners.some(isBehindPool))
    return isLinked && isHostNamed && areAllNodeAddresses(addresses, observed) ? 'link' : null;
  if (!owners.every(isBehindPool)) return isWebPort ? 'shared-service' : null;
  // A controller may forward other protocols on its other ports, such as SSH.
  const isHttp = request.hasScheme || servesPort(attachment, request);
  return isHttp && (isWebPort || isHostNamed) ? 'own-service' : null;
}

/** An address in a status says nothing about its other ports, on which other applications may listen. */
function servesPort({ ports }: Attachment, { port }: ForwardedRequest): boolean {
  return port === null || [...Object.values(DEFAULT_PORTS), ...ports].includes(port);
}

function listPaths({ path }: ForwardedRequest, attachments: readonly Attachment[]): string[] {
  const paths = attachments.flatMap(({ rules }) => rules.map((rule) => path ?? rule.path));
  return [...new Set(paths)];
}

/** An IngressLink names no class, so it does not say which of several resources its controller applies. */
function selectJoinedRule(
  request: ForwardedRequest,
  joined: readonly JoinedAttachment[],
  path: string,
): RuleSelection {
  const attachments = selectByHost(omitRejected(joined));
  const isAmbiguous =
    request.link === 'ingress-link' &&
    listRouteNames(attachments).length > 1 &&
    attachments.some(({ joinedBy }) => joinedBy === 'link');
  return isAmbiguous
    ? { outcome: 'not-checked', attachments, obstacle: 'several-resources' }
    : selectRule(joined, path);
}

function reduceToWarning(hop: RouteHop): RouteHop {
  return hop.status === 'fail' ? { ...hop, status: 'warn' } : hop;
}
