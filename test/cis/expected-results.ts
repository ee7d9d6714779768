/** The right diagnosis of each recording. It follows from what was done to the cluster, and from what the BIG-IP accepted. */
import type { PublicationCause } from '../../src/core/cis/causes.ts';

/** The cause for each resource, by `KIND/NAMESPACE/NAME`. */
export type Causes = Readonly<Record<string, PublicationCause['id']>>;

export interface ExpectedResult {
  /** Resources that serve clients, and get no warning. */
  readonly healthy?: readonly string[];
  /** Resources that serve clients, although their status reports an error. */
  readonly servingWithError?: readonly string[];
  /** Resources that are not on the BIG-IP. */
  readonly unpublished?: Causes;
  /** Unpublished resources of which another port is on the BIG-IP. */
  readonly partlyPublished?: readonly string[];
  /** Resources that are on the BIG-IP, but have an empty pool. */
  readonly empty?: Causes;
  /** Resources whose pool is rightly empty. CIS is not to blame. */
  readonly withoutReadyPods?: readonly string[];
  /** True if the Service of an empty pool has ready pods. Only this makes `doctor` exit with status 2. */
  readonly losesTraffic?: true;
  /** Causes that `--only cis` reports for healthy resources, because only the BIG-IP shows that they serve. */
  readonly suspected?: Causes;
  /** Text that the report must contain. */
  readonly mentions?: readonly string[];
  /** The exit status of `doctor trace` for targets other than the resources. */
  readonly traces?: Readonly<Record<string, 0 | 2>>;
}

const FRONT = 'VirtualServer/shop/front';
const BASKET = 'VirtualServer/shop/basket';
const DB = 'TransportServer/shop/db';
const GATE = 'IngressLink/shop/gate';
const INGRESS = 'Ingress/shop/front';
const ROUTE = 'Route/shop/front';
const SERVICE = 'Service/shop/web-ui';

const SHOP_HOST = 'shop.example.test';
const CART_HOST = 'cart.example.test';
const HTTP_URL = `http://${SHOP_HOST}/`;
const HTTPS_URL = `https://${SHOP_HOST}/`;

export const EXPECTED_RESULTS: Readonly<Record<string, ExpectedResult>> = {
  'bad-as3-422': {
    unpublished: { [BASKET]: 'status', [DB]: 'status', [SERVICE]: 'log' },
    mentions: ['code: 422'],
  },
  'bad-as3-configmap-json': {
    unpublished: { [SERVICE]: 'log' },
    mentions: ['unexpected end of JSON input'],
  },
  'bad-as3-configmap-no-sharenodes': {
    unpublished: { [SERVICE]: 'log' },
    mentions: ['shareNodes'],
  },
  'bad-as3-configmap-schema': { unpublished: { [SERVICE]: 'log' }, mentions: ['virtualPort'] },
  // Only the AS3 ConfigMap, which is never read, connects the empty pool with this cluster.
  'bad-as3-configmap-unlabelled-service': { traces: { 'shop/web-ui': 2 } },
  'bad-clusterip-in-nodeport': { empty: { [FRONT]: 'no-node-port' }, losesTraffic: true },
  'bad-endpointslice-only': {
    empty: { [FRONT]: 'log' },
    losesTraffic: true,
    mentions: ['Endpoints could not be fetched'],
  },
  'bad-ingress-as3-422': { unpublished: { [INGRESS]: 'log' }, mentions: ['code: 422'] },
  'bad-ingress-in-crd-mode': { unpublished: { [INGRESS]: 'not-watched' } },
  // Port 443 reaches the pool, but without TLS. Profiles are not read, so only the log shows the fault.
  'bad-ingress-missing-secret': { healthy: [INGRESS], suspected: { [INGRESS]: 'log' } },
  'bad-ingress-no-address': { unpublished: { [INGRESS]: 'no-address' } },
  'bad-ingress-no-address-blocks-others': {
    unpublished: { [INGRESS]: 'log', 'Ingress/shop/basket': 'no-address' },
  },
  'bad-ingress-no-class-object': {
    unpublished: { [INGRESS]: 'not-watched' },
    mentions: ['IngressClass'],
  },
  'bad-ingress-wrong-class': { unpublished: { [INGRESS]: 'not-watched' } },
  'bad-ipam-absent': {
    unpublished: { [BASKET]: 'no-address', [SERVICE]: 'no-address' },
    mentions: ['IPAM'],
  },
  'bad-missing-secret': { unpublished: { [FRONT]: 'status' }, mentions: ['TLS profile not found'] },
  'bad-missing-service': {
    empty: { [FRONT]: 'service-missing', [DB]: 'service-missing' },
    unpublished: { [GATE]: 'service-missing' },
  },
  'bad-missing-tlsprofile': { unpublished: { [FRONT]: 'status' } },
  'bad-no-address': {
    unpublished: { [FRONT]: 'no-address', [DB]: 'no-address' },
    mentions: ['--ipam'],
  },
  'bad-il-unlabelled-no-service': { unpublished: { [GATE]: 'service-missing' } },
  // CIS gives the virtual servers for TCP and UDP the same name, so only one of them exists.
  'bad-lb-tcp-and-udp': { unpublished: { [SERVICE]: 'unknown' }, partlyPublished: [SERVICE] },
  'bad-vs-no-service-port': {
    unpublished: { [FRONT]: 'status' },
    mentions: ['ServicePort is not provided'],
  },
  'bad-vs-own-partition-no-label': {
    healthy: [FRONT],
    unpublished: { 'VirtualServer/shop/cart': 'not-watched' },
  },
  'bad-vs-wildcard-ab': {
    unpublished: { [FRONT]: 'unknown' },
    mentions: ['does not match wildcard hosts'],
    traces: { [HTTP_URL]: 2 },
  },
  'bad-no-f5cr-label': {
    unpublished: { [FRONT]: 'not-watched' },
    mentions: ['f5cr'],
    traces: { [HTTP_URL]: 2, 'shop/web-ui': 2 },
  },
  'bad-nodeport-no-ready-pods': { withoutReadyPods: [FRONT] },
  'bad-route-nextgen': {
    healthy: [ROUTE],
    unpublished: { 'Route/shop/copy': 'conflict' },
    empty: { 'Route/shop/orphan': 'service-missing' },
    mentions: [ROUTE],
  },
  // The Route is valid and admitted, and CIS logs no error.
  'bad-route-nextgen-named-port': { empty: { [ROUTE]: 'unknown' }, losesTraffic: true },
  'bad-same-address': {
    healthy: [FRONT],
    unpublished: { [BASKET]: 'conflict' },
    suspected: { [FRONT]: 'conflict' },
    mentions: [FRONT],
    traces: { [SHOP_HOST]: 0, [CART_HOST]: 2 },
  },
  'bad-same-host-other-address': {
    unpublished: { [FRONT]: 'conflict', [BASKET]: 'conflict' },
    mentions: ['different addresses'],
  },
  'bad-unwatched-namespace': { unpublished: { [FRONT]: 'not-watched' }, mentions: ['--namespace'] },
  'bad-wrong-service-port': { empty: { [FRONT]: 'port-missing' }, losesTraffic: true },

  'later-address-taken': {
    healthy: [BASKET, DB],
    unpublished: { [FRONT]: 'conflict' },
    suspected: { [BASKET]: 'conflict' },
    mentions: [BASKET],
    traces: { [SHOP_HOST]: 2, [CART_HOST]: 0 },
  },
  'later-as3-422': { healthy: [DB], servingWithError: [FRONT, BASKET] },
  'later-as3-422-fixed': { healthy: [FRONT, BASKET, DB] },
  'later-as3-422-retried': { healthy: [BASKET, DB, SERVICE] },
  'later-as3-422-reverted': { healthy: [FRONT, BASKET, DB] },
  // The BIG-IP keeps the earlier tenant, so only the log shows the fault.
  'later-as3-configmap-bad-json': { healthy: [SERVICE], suspected: { [SERVICE]: 'log' } },
  // CIS has had nothing to send since it lost its connection.
  'later-bigip-down': { healthy: [FRONT] },
  // The status is ERROR, but only the log says why.
  'later-bigip-down-edited': { unpublished: { [FRONT]: 'status' }, mentions: ['REST call error'] },
  'later-cis-stopped': {
    unpublished: { [FRONT]: 'cis-unavailable' },
    traces: { 'shop/web-ui': 0 },
  },
  // The Secret is gone, but the BIG-IP keeps the certificate, and the status is OK again.
  'later-error-overwritten': { healthy: [FRONT, DB], suspected: { [FRONT]: 'log' } },
  'later-secret-deleted': { servingWithError: [FRONT] },
  'later-secret-deleted-restart': { servingWithError: [FRONT] },
  'later-service-deleted': {
    empty: { [FRONT]: 'service-missing' },
    traces: { [HTTP_URL]: 0, [`${HTTP_URL}cart/v1/items`]: 2, 'shop/web-ui': 0 },
  },
  'later-spec-invalid-reverted': {
    servingWithError: [FRONT],
    traces: { [`http://${SHOP_HOST}:8000/`]: 0 },
  },
  // CIS does not notice the deletion, and the virtual server keeps working.
  'later-tlsprofile-deleted': { healthy: [FRONT] },
  'later-tlsprofile-misnamed': { unpublished: { [FRONT]: 'status' } },

  'ok-as3-configmap': { healthy: [SERVICE] },
  'ok-as3-configmap-nodeport': { healthy: [SERVICE] },
  'ok-derived-2204-route-domain': { healthy: [FRONT], traces: { [HTTP_URL]: 0 } },
  'ok-il-unlabelled': { healthy: [GATE], traces: { [HTTPS_URL]: 0 } },
  'ok-ing-clientssl': { healthy: [INGRESS], traces: { [HTTPS_URL]: 0 } },
  'ok-ingress': { healthy: [INGRESS], traces: { [`${HTTP_URL}cart`]: 0 } },
  'ok-ingresslink': { healthy: [GATE], traces: { [HTTPS_URL]: 0 } },
  'ok-loadbalancer': { healthy: [SERVICE] },
  'ok-multicluster-ratio': { healthy: [FRONT], traces: { [HTTP_URL]: 0, 'shop/web-ui': 0 } },
  'ok-route-legacy': { healthy: [ROUTE], traces: { [HTTP_URL]: 0 } },
  'ok-route-legacy-passthrough': { healthy: [ROUTE], traces: { [HTTPS_URL]: 0 } },
  'ok-route-nextgen': { healthy: [ROUTE], traces: { [HTTP_URL]: 0 } },
  'ok-ts-tcp': { healthy: [DB] },
  'ok-ts-tls': { healthy: [DB] },
  'ok-ts-udp': { healthy: ['TransportServer/shop/dns'] },
  'ok-two-tenants': { healthy: [FRONT, BASKET, DB] },
  'ok-vs-ab': { healthy: [FRONT], traces: { [HTTP_URL]: 0, 'shop/web-next': 0 } },
  'ok-vs-and-ts': { healthy: [FRONT, DB] },
  'ok-vs-blue-green': { healthy: [FRONT], traces: { [HTTP_URL]: 0 } },
  'ok-vs-default-pool': { healthy: [FRONT], traces: { [`${HTTP_URL}other`]: 0 } },
  'ok-vs-external-endpoints': { healthy: [FRONT], traces: { [HTTP_URL]: 0 } },
  'ok-vs-group-mixed-tls': {
    healthy: [FRONT, 'VirtualServer/depot/stock'],
    traces: { [HTTPS_URL]: 0, 'https://stock.example.test': 0 },
  },
  'ok-vs-host-group': { healthy: [FRONT, BASKET], traces: { [CART_HOST]: 0 } },
  'ok-vs-nodeport': { healthy: [FRONT] },
  'ok-vs-one-path': { healthy: [FRONT], traces: { [HTTP_URL]: 0, [HTTPS_URL]: 2 } },
  'ok-vs-redirect': {
    healthy: [FRONT],
    traces: { [HTTPS_URL]: 0, [HTTP_URL]: 0, [SHOP_HOST]: 0, '198.51.100.10': 0 },
  },
  'ok-vs-reencrypt': { healthy: [FRONT], traces: { [HTTPS_URL]: 0 } },
  'ok-vs-service-namespace': { healthy: [FRONT], traces: { 'depot/stock': 0 } },
  'ok-vs-several-paths': { healthy: [FRONT], traces: { [`${HTTP_URL}cart/v1`]: 0 } },
  'ok-vs-static-members-no-pods': { healthy: [FRONT], traces: { [HTTP_URL]: 0 } },
  'ok-vs-tls-edge': { healthy: [FRONT], traces: { [HTTPS_URL]: 0 } },
  'ok-vs-tls-passthrough': { healthy: [FRONT], traces: { [HTTPS_URL]: 0, 'shop/web-ui': 0 } },
  'ok-vs-wildcard-passthrough': { healthy: [FRONT], traces: { [HTTPS_URL]: 0 } },
};
