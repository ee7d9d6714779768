// Reads the Ingresses, HTTPRoutes and Gateways, from the API server or from an export. Only `doctor trace` and `doctor bundle` need them,
// and every read is optional.

import { readText } from '../../core/cis/fields.ts';
import { readQualifiedName } from '../../core/cis/reader.ts';
import {
  GATEWAY_API_GROUP,
  readGateway,
  readHttpRoute,
} from '../../core/ingress/read-gateway-api.ts';
import { readIngressRoute } from '../../core/ingress/read-ingress.ts';
import type { KubeService } from '../../core/model/service.ts';
import type { WebRoutes } from '../../core/model/web-route.ts';
import { listOptionalKind } from './cis-resources.ts';
import type { KubernetesClient } from './client.ts';
import { SERVICES_PATH } from './services.ts';

const INGRESSES_PATH = '/apis/networking.k8s.io/v1/ingresses';
const GATEWAY_API_PATH = `/apis/${GATEWAY_API_GROUP}/v1`;

/**
 * Lists every kind in parallel. It never throws.
 *
 * @param knownServices the Services that were read already. Only a backend that is not among them can be an ExternalName Service.
 */
export async function listWebRoutes(
  client: KubernetesClient,
  knownServices: readonly KubeService[],
): Promise<WebRoutes> {
  const [ingresses, httpRoutes, gateways] = await Promise.all([
    listOptionalKind(client, 'Ingress', INGRESSES_PATH, readIngressRoute),
    listOptionalKind(client, 'HTTPRoute', `${GATEWAY_API_PATH}/httproutes`, readHttpRoute),
    listOptionalKind(client, 'Gateway', `${GATEWAY_API_PATH}/gateways`, readGateway),
  ]);
  const routes = [...ingresses.items, ...httpRoutes.items];
  const knownNames = new Set(knownServices.map(({ name }) => name));
  const backends = routes.flatMap(({ rules }) => rules).flatMap((rule) => rule.backends);
  const aliases = backends.some(({ service }) => !knownNames.has(service))
    ? await listOptionalKind(client, 'Service', SERVICES_PATH, readExternalName)
    : { items: [], unread: [] };
  return {
    routes,
    gateways: gateways.items,
    externalNames: aliases.items,
    unread: [...ingresses.unread, ...httpRoutes.unread, ...gateways.unread, ...aliases.unread],
  };
}

/** Extracts the routes from the items of a `kubectl get` export. The API group must match, because Istio also has a kind Gateway. */
export function extractWebRoutes(items: readonly unknown[]): WebRoutes {
  const select = (apiVersionPrefix: string, kind: string) =>
    items.filter(
      (item) =>
        readText(item, 'kind') === kind &&
        readText(item, 'apiVersion')?.startsWith(apiVersionPrefix),
    );
  return {
    routes: [
      ...select('networking.k8s.io/', 'Ingress').map(readIngressRoute),
      ...select(`${GATEWAY_API_GROUP}/`, 'HTTPRoute').map(readHttpRoute),
    ],
    gateways: select(`${GATEWAY_API_GROUP}/`, 'Gateway').map(readGateway),
    externalNames: select('v1', 'Service').flatMap((service) => readExternalName(service) ?? []),
    unread: [],
  };
}

function readExternalName(service: unknown): string | null {
  const isExternalName = readText(service, 'spec', 'type') === 'ExternalName';
  return isExternalName ? readQualifiedName(service).name : null;
}
