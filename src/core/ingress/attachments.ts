// An attachment ties an Ingress or HTTPRoute to the controller that would apply it. An HTTPRoute has one for each of its Gateways.

import type { Gateway, RouteParent, WebRoute, WebRoutes, WebRule } from '../model/web-route.ts';

export interface Attachment {
  readonly route: WebRoute;
  /** The class of an Ingress, or the Gateway of an HTTPRoute. */
  readonly controller: string | undefined;
  readonly parent?: RouteParent;
  /** The addresses in the status of the Ingress or Gateway. */
  readonly addresses: readonly string[];
  /** The ports of the Gateway's listeners. An Ingress names none. */
  readonly ports: readonly number[];
  /** The rules that match the host most specifically. */
  readonly rules: readonly WebRule[];
  /** Higher for a more specific host. It is `ANY_HOST` if neither the rules nor a listener name the host. */
  readonly hostRank: number;
}

export const ANY_HOST = 0;
const NO_MATCH = -1;
const EXACT_HOST = Number.POSITIVE_INFINITY;

/** Lists the attachments that may take requests for a host. A null port stands for any port. */
export function listAttachments(
  { routes, gateways }: Pick<WebRoutes, 'routes' | 'gateways'>,
  host: string,
  port: number | null,
): Attachment[] {
  const gatewayByName = new Map(gateways.map((gateway) => [gateway.name, gateway]));
  return routes.flatMap((route): Attachment[] => {
    const rank = ({ hosts }: WebRule) => rankHosts(hosts, host, route.kind);
    const hostRank = Math.max(NO_MATCH, ...route.rules.map(rank));
    if (hostRank === NO_MATCH) return [];

    const rules = route.rules.filter((rule) => rank(rule) === hostRank);
    const { className, addresses = [], parents } = route;
    if (parents === undefined)
      return [{ route, controller: className, addresses, ports: [], rules, hostRank }];

    return parents.flatMap((parent) => {
      const gateway = gatewayByName.get(parent.gateway);
      if (gateway === undefined) return [];
      const listenerRank = rankListener(gateway, parent, host, port);
      // A missing listener is a common reason for a rejection, which concerns only the hosts that the route names.
      const isRejectedForHost = parent.rejection !== undefined && hostRank > ANY_HOST;
      if (listenerRank === null || (listenerRank === NO_MATCH && !isRejectedForHost)) return [];
      return {
        route,
        controller: gateway.name,
        parent,
        addresses: gateway.addresses,
        ports: gateway.listeners.map((listener) => listener.port),
        rules,
        hostRank: Math.max(hostRank, listenerRank),
      };
    });
  });
}

/** Selects the attachments that match the host most specifically. */
export function selectByHost<Item extends Attachment>(attachments: readonly Item[]): Item[] {
  const bestRank = Math.max(...attachments.map(({ hostRank }) => hostRank));
  return attachments.filter(({ hostRank }) => hostRank === bestRank);
}

export function omitRejected<Item extends Attachment>(attachments: readonly Item[]): Item[] {
  return attachments.filter(({ parent }) => !parent?.rejection);
}

export function namesHost({ rules, kind }: WebRoute, host: string): boolean {
  return rules.some(({ hosts }) => rankHosts(hosts, host, kind) > ANY_HOST);
}

/**
 * Ranks the host name of the listener through which a route gets the request. A request goes only to the listener with the most specific
 * host name. If the Gateway has no listener on the port, the BIG-IP may translate the port, so all listeners count.
 * Returns null if the route is meant for another port.
 */
function rankListener(
  { listeners }: Gateway,
  parent: RouteParent,
  host: string,
  port: number | null,
): number | null {
  const onPort = listeners.filter((listener) => listener.port === port);
  const candidates = onPort.length > 0 ? onPort : listeners;
  const rank = ({ hosts }: (typeof listeners)[number]) => rankHosts(hosts, host, 'HTTPRoute');
  const bestRank = Math.max(NO_MATCH, ...candidates.map(rank));

  const chosen = listeners.filter(
    (listener) =>
      listener.name === (parent.sectionName ?? listener.name) &&
      listener.port === (parent.port ?? listener.port),
  );
  const chosenCandidates = chosen.filter((listener) => candidates.includes(listener));
  if (chosen.length > 0 && chosenCandidates.length === 0) return null;
  return chosenCandidates.some((listener) => rank(listener) === bestRank) ? bestRank : NO_MATCH;
}

/** The wildcard of an Ingress stands for one label, and that of the Gateway API for one or more. */
function rankHosts(patterns: readonly string[], host: string, kind: WebRoute['kind']): number {
  if (patterns.length === 0) return ANY_HOST;
  const ranks = patterns.map((pattern) => {
    if (!pattern.startsWith('*.')) return pattern === host ? EXACT_HOST : NO_MATCH;
    const suffix = pattern.slice(1);
    const isMatch =
      kind === 'Ingress' ? host.replace(/^[^.]+/, '') === suffix : host.endsWith(suffix);
    return isMatch ? pattern.length : NO_MATCH;
  });
  return Math.max(...ranks);
}

/** Formats a route as `KIND/NAMESPACE/NAME`. */
export function formatRoute({ kind, name }: WebRoute): string {
  return `${kind}/${name}`;
}
