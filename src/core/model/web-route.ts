/** The resources with which an ingress controller or gateway selects an application. Support bundles store them in this form. */

import type { UnreadKind } from './cis-resource.ts';

export interface WebRoutes {
  readonly routes: readonly WebRoute[];
  readonly gateways: readonly Gateway[];
  /** The Services of the type ExternalName, as `NAMESPACE/NAME`. The list of Services omits them. This list may be empty if no route uses one. */
  readonly externalNames: readonly string[];
  readonly unread: readonly UnreadKind<string>[];
}

export interface WebRoute {
  readonly kind: 'Ingress' | 'HTTPRoute';
  /** The resource, as `NAMESPACE/NAME`. */
  readonly name: string;
  readonly className?: string | undefined;
  /** The IP addresses and host names in the status of an Ingress. */
  readonly addresses?: readonly string[];
  /** The Gateways of an HTTPRoute. */
  readonly parents?: readonly RouteParent[];
  /** Present if an HTTPRoute also attaches to a ListenerSet, which adds listeners to a Gateway. ListenerSets are not read. */
  readonly hasListenerSet?: true;
  readonly rules: readonly WebRule[];
}

export interface WebRule {
  /** A host may start with `*.`. An empty list matches every host. */
  readonly hosts: readonly string[];
  readonly path: string;
  /** `default`: the rule takes the requests that no other rule matches. `unspecified`: the controller decides what the path means. */
  readonly pathType: 'exact' | 'prefix' | 'unspecified' | 'regular-expression' | 'default';
  /** Omits the backends whose weight is 0. */
  readonly backends: readonly WebBackend[];
  /** Present if something other than the host and path decides where a request goes. */
  readonly obstacle?: 'condition' | 'redirect' | 'extension' | 'other-backend' | 'no-backend';
}

export interface WebBackend {
  /** The Service, as `NAMESPACE/NAME`. */
  readonly service: string;
  readonly port: number | string | null;
}

export interface RouteParent {
  /** The Gateway, as `NAMESPACE/NAME`. */
  readonly gateway: string;
  /** The name of a listener, if the route attaches only to that one. */
  readonly sectionName?: string | undefined;
  readonly port?: number | undefined;
  /** Present if the Gateway has never accepted or rejected the route. */
  readonly hasNoStatus?: true;
  /** The Gateway's explanation, if it reports `Accepted: False` for the route's current generation. */
  readonly rejection?: string | undefined;
  /** The Gateway's explanation, if it reports `ResolvedRefs: False` for the route's current generation. */
  readonly unresolvedReference?: string | undefined;
}

export interface Gateway {
  /** The Gateway, as `NAMESPACE/NAME`. */
  readonly name: string;
  /** The IP addresses and host names in the Gateway's status. */
  readonly addresses: readonly string[];
  /** The listeners for HTTP and HTTPS. */
  readonly listeners: readonly GatewayListener[];
}

interface GatewayListener {
  readonly name: string;
  readonly port: number;
  readonly hosts: WebRule['hosts'];
}
