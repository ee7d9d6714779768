// Reads the HTTPRoutes and Gateways of the Gateway API. An export may lack the defaults that the API server fills in.

import { readField, readInteger, readList, readText, readTexts } from '../cis/fields.ts';
import { readQualifiedName } from '../cis/reader.ts';
import type { Gateway, RouteParent, WebRoute, WebRule } from '../model/web-route.ts';

export const GATEWAY_API_GROUP = 'gateway.networking.k8s.io';

/** The second kind is the experimental form of the first. */
const LISTENER_SET_KINDS = ['ListenerSet', 'XListenerSet'];

const PATH_TYPES: ReadonlyMap<string, WebRule['pathType']> = new Map([
  ['Exact', 'exact'],
  ['PathPrefix', 'prefix'],
]);

export function readGateway(gateway: unknown): Gateway {
  const listeners = readList(gateway, 'spec', 'listeners').filter((listener) =>
    ['HTTP', 'HTTPS'].includes(readText(listener, 'protocol') ?? ''),
  );
  return {
    name: readQualifiedName(gateway).name,
    addresses: readList(gateway, 'status', 'addresses').flatMap(
      (address) => readText(address, 'value') ?? [],
    ),
    listeners: listeners.map((listener) => ({
      name: readText(listener, 'name') ?? '',
      port: readInteger(listener, 'port') ?? 0,
      hosts: [readText(listener, 'hostname') ?? []].flat(),
    })),
  };
}

export function readHttpRoute(route: unknown): WebRoute {
  const { name, namespace } = readQualifiedName(route);
  const hosts = readTexts(route, 'spec', 'hostnames');
  const references = readList(route, 'spec', 'parentRefs');
  const hasListenerSet = references.some((reference) =>
    LISTENER_SET_KINDS.includes(readText(reference, 'kind') ?? ''),
  );
  const parents = references
    .flatMap((reference) => readParent(reference, namespace) ?? [])
    .map((parent) => ({ ...parent, ...readParentStatus(route, parent, namespace) }));
  const rules = orDefault(readList(route, 'spec', 'rules')).flatMap((rule) =>
    orDefault(readList(rule, 'matches')).map((match) => ({
      hosts,
      ...readRule(rule, match, namespace),
    })),
  );
  return { kind: 'HTTPRoute', name, parents, ...(hasListenerSet && { hasListenerSet }), rules };
}

/** An absent list of rules or matches stands for one entry, whose fields all have their defaults. */
function orDefault(entries: readonly unknown[]): readonly unknown[] {
  return entries.length > 0 ? entries : [{}];
}

/** Returns null if the parent is not a Gateway, such as a Service of a service mesh. */
function readParent(reference: unknown, routeNamespace: string): RouteParent | null {
  const group = readField(reference, 'group') ?? GATEWAY_API_GROUP;
  const kind = readText(reference, 'kind') ?? 'Gateway';
  if (group !== GATEWAY_API_GROUP || kind !== 'Gateway') return null;
  return {
    gateway: qualifyReference(reference, routeNamespace),
    sectionName: readText(reference, 'sectionName'),
    port: readInteger(reference, 'port'),
  };
}

function readParentStatus(
  route: unknown,
  { gateway, sectionName, port }: RouteParent,
  namespace: string,
): Pick<RouteParent, 'hasNoStatus' | 'rejection' | 'unresolvedReference'> {
  const generation = readInteger(route, 'metadata', 'generation');
  const allConditions = readList(route, 'status', 'parents')
    .filter((status) => {
      const other = readParent(readField(status, 'parentRef'), namespace);
      return other?.gateway === gateway && other.sectionName === sectionName && other.port === port;
    })
    .flatMap((status) => readList(status, 'conditions'));
  const hasStatus = allConditions.some(
    (condition) =>
      readText(condition, 'type') === 'Accepted' && readText(condition, 'status') !== 'Unknown',
  );
  const conditions = allConditions.filter(
    (condition) => readInteger(condition, 'observedGeneration') === generation,
  );

  // Several controllers can report on one parent, such as a Gateway's former controller.
  const explainFalseCondition = (type: string) => {
    const reports = conditions.filter((condition) => readText(condition, 'type') === type);
    if (reports.length === 0 || reports.some((report) => readText(report, 'status') !== 'False'))
      return undefined;
    return readText(reports[0], 'message') ?? readText(reports[0], 'reason') ?? 'no reason given';
  };
  return {
    ...(!hasStatus && { hasNoStatus: true }),
    rejection: explainFalseCondition('Accepted'),
    unresolvedReference: explainFalseCondition('ResolvedRefs'),
  };
}

function readRule(rule: unknown, match: unknown, namespace: string): Omit<WebRule, 'hosts'> {
  const references = readList(rule, 'backendRefs').filter(
    (reference) => readInteger(reference, 'weight') !== 0,
  );
  const obstacle = findObstacle(rule, match, references);
  const pathType = readText(match, 'path', 'type') ?? 'PathPrefix';
  return {
    path: readText(match, 'path', 'value') ?? '/',
    pathType: PATH_TYPES.get(pathType) ?? 'regular-expression',
    backends: references.filter(isService).map((reference) => ({
      service: qualifyReference(reference, namespace),
      port: readInteger(reference, 'port') ?? null,
    })),
    ...(obstacle && { obstacle }),
  };
}

function findObstacle(
  rule: unknown,
  match: unknown,
  references: readonly unknown[],
): WebRule['obstacle'] {
  const conditions = [...readList(match, 'headers'), ...readList(match, 'queryParams')];
  if (conditions.length > 0 || readText(match, 'method')) return 'condition';

  const filterTypes = [rule, ...references]
    .flatMap((owner) => readList(owner, 'filters'))
    .map((filter) => readText(filter, 'type'));
  if (filterTypes.includes('RequestRedirect')) return 'redirect';
  if (filterTypes.includes('ExtensionRef')) return 'extension';
  if (references.length === 0) return 'no-backend';
  return references.every(isService) ? undefined : 'other-backend';
}

function isService(reference: unknown): boolean {
  return !readText(reference, 'group') && (readText(reference, 'kind') ?? 'Service') === 'Service';
}

function qualifyReference(reference: unknown, defaultNamespace: string): string {
  return `${readText(reference, 'namespace') ?? defaultNamespace}/${readText(reference, 'name')}`;
}
