/** A shop with the applications `web` and `cart`, and the usual ways in which `web` stops working. */
import { putMonitor, putPool, putVirtualServer } from '../support/bigip/applications.ts';
import { createScene, type Scene } from '../support/cis/scene.ts';

export const WEB_POOL = '/k8s/Shared/web_8080_shop';
export const WEB_PODS = ['10.244.12.5', '10.244.13.5'];
const CART_PODS = ['10.244.11.6', '10.244.12.6'];
const NODE_IPS = ['10.1.10.11', '10.1.10.12', '10.1.10.13'];
const MONITOR = '/k8s/Shared/health';
const NO_RESPONSE = 'No successful responses received before deadline.';

type SceneOptions = Parameters<typeof createScene>[0];

export const listUp = (addresses: readonly string[], port = 8080) =>
  addresses.map((address) => ({ address, port, state: 'up' as const }));

const listDown = (addresses: readonly string[], reason = NO_RESPONSE, port = 8080) =>
  addresses.map((address) => ({
    address,
    port,
    state: 'down' as const,
    downReason: `${MONITOR}: ${reason} @2026/03/02 03:12:40.`,
  }));

export const withoutReplies = (...prefixes: string[]) => ({
  units: [{ isAnswering: (ip: string) => !prefixes.some((prefix) => ip.startsWith(prefix)) }],
});

export function publish({ device }: Scene, name: string, members: Parameters<typeof putPool>[2]) {
  const pool = `/k8s/Shared/${name}_8080_shop`;
  const destination = `192.0.2.${name.length}:80`;
  putPool(device, pool, members, MONITOR);
  putVirtualServer(device, `/k8s/Shared/${name}`, { destination, pool });
}

/** Starts a site with a monitor, but without applications. */
async function startEmptyShop(options: SceneOptions = {}): Promise<Scene> {
  const scene = await createScene(options);
  const send = 'GET /healthz HTTP/1.1\\r\\nHost: shop.example.test\\r\\n\\r\\n';
  putMonitor(scene.device, 'http', MONITOR, { destination: '*:*', send, recv: '200' });
  return scene;
}

/** Starts a site in which `cart` works. */
export async function startShop(options: SceneOptions = {}): Promise<Scene> {
  const scene = await startEmptyShop(options);
  scene.addService('cart', CART_PODS);
  publish(scene, 'cart', listUp(CART_PODS));
  return scene;
}

async function startShopWithDownPods(pods: string[], reason: string, options?: SceneOptions) {
  const scene = await startShop(options);
  scene.addService('web', pods);
  publish(scene, 'web', listDown(pods, reason));
  return scene;
}

export const markNotReady = (pods: readonly string[]) => ({
  conditions: Object.fromEntries(pods.map((ip) => [ip, { ready: false }])),
});

export const OUTAGES = {
  async 'crashing pods'() {
    const scene = await startShop();
    scene.addService('web', WEB_PODS, markNotReady(WEB_PODS));
    publish(scene, 'web', []);
    return scene;
  },

  async 'a missing route'() {
    const scene = await startShopWithDownPods(
      ['10.244.13.5'],
      NO_RESPONSE,
      withoutReplies('10.244.13.'),
    );
    scene.device.drop('net/route/~Common~node-13');
    return scene;
  },

  'a firewall on one node': () =>
    startShopWithDownPods(
      ['10.244.13.5', '10.244.13.7'],
      NO_RESPONSE,
      withoutReplies('10.244.13.'),
    ),

  async 'a firewall in front of all node ports'() {
    const scene = await startEmptyShop({ cisArgs: ['--pool-member-type=nodeport'] });
    for (const [name, pods, nodePort] of [
      ['web', WEB_PODS, 30080],
      ['cart', CART_PODS, 30081],
    ] as const) {
      scene.addService(name, pods, { nodePort });
      publish(scene, name, listDown(NODE_IPS, NO_RESPONSE, nodePort));
    }
    return scene;
  },

  'a failing health check': () => startShopWithDownPods(WEB_PODS, ' Response Code: 503'),

  'a wrong targetPort': () => startShopWithDownPods(WEB_PODS, 'Unable to connect'),

  async 'a new NetworkPolicy'() {
    const scene = await startShopWithDownPods(WEB_PODS, NO_RESPONSE, withoutReplies(...WEB_PODS));
    scene.api.addObjects([
      {
        apiVersion: 'networking.k8s.io/v1',
        kind: 'NetworkPolicy',
        metadata: { name: 'deny-web', namespace: 'shop' },
        spec: { podSelector: { matchLabels: { app: 'web' } }, policyTypes: ['Ingress'] },
      },
    ]);
    return scene;
  },

  async 'a rollout while CIS is stopped'() {
    const oldPods = ['10.244.12.4', '10.244.13.4'];
    const scene = await startShop({ cisReplicas: 0, ...withoutReplies(...oldPods) });
    scene.addService('web', WEB_PODS);
    publish(scene, 'web', listDown(oldPods));
    return scene;
  },

  async 'a lost node'() {
    const pods = ['10.244.13.5'];
    const scene = await startShop({
      notReadyNodes: [13],
      ...withoutReplies('10.244.13.', '10.1.10.13'),
    });
    scene.addService('web', pods, markNotReady(pods));
    publish(scene, 'web', listDown(pods));
    return scene;
  },

  async 'a VirtualServer with a mistyped Service'() {
    const scene = await startShop();
    scene.addService('web', WEB_PODS);
    scene.api.addObjects([
      {
        apiVersion: 'cis.f5.com/v1',
        kind: 'VirtualServer',
        metadata: { name: 'web', namespace: 'shop', labels: { f5cr: 'true' } },
        spec: {
          virtualServerAddress: '192.0.2.3',
          pools: [{ path: '/', service: 'wbe', servicePort: 80 }],
        },
      },
    ]);
    return scene;
  },
};
