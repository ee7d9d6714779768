// `doctor trace` through an ingress controller. The expected results are model-labelled.
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { readSupportBundle } from '../../src/commands/doctor/files/support-bundle.ts';
import {
  buildForwardingRule,
  putPolicyRules,
  putPool,
  putVirtualServer,
} from '../support/bigip/applications.ts';
import { createScene, type Scene } from '../support/cis/scene.ts';
import { ExistingSetup } from '../support/existing-setup.ts';
import { serviceOf } from '../support/kubernetes/services.ts';
import {
  gatewayOf,
  HOST,
  httpRouteOf,
  ingressOf,
  ruleOf,
  VIP,
  WEB_LISTENERS,
} from '../support/kubernetes/web-routes.ts';

const CART_URL = `https://${HOST}/cart`;
const CONTROLLER_POOL = '/k8s/Shared/nginx_8080_shop';
const CONTROLLER_PODS = ['10.244.11.7', '10.244.12.7'];
const CONTROLLER_IP = '10.96.0.80';
const EXTERNAL_IP = '192.0.2.81';
const OTHER_CLUSTER_IP = '10.96.0.81';
const OTHER_ADDRESS = '192.0.2.99';
const GATEWAY_API_PATH = '/apis/gateway.networking.k8s.io/v1';

/** A virtual server leads to the controller `nginx`. `web` has a ready pod, `dead` an unready one, and `idle` none. */
async function createSite(objects: readonly object[]) {
  const scene = await createScene();
  scene.addService('nginx', CONTROLLER_PODS, {
    clusterIP: CONTROLLER_IP,
    externalIPs: [EXTERNAL_IP],
  });
  scene.addService('web', ['10.244.13.5'], { clusterIP: OTHER_CLUSTER_IP });
  scene.addService('dead', ['10.244.13.6'], { conditions: { '10.244.13.6': { ready: false } } });
  scene.addService('leaving', ['10.244.13.8'], {
    conditions: { '10.244.13.8': { ready: false, terminating: true } },
  });
  scene.addService('idle', []);
  scene.api.addObjects([serviceOf('alias', { type: 'ExternalName' }), ...objects]);

  const members = CONTROLLER_PODS.map((address) => ({ address, port: 8080, state: 'up' as const }));
  putPool(scene.device, CONTROLLER_POOL, members);
  for (const port of [80, 443]) {
    putVirtualServer(scene.device, `/k8s/Shared/ingress_${port}`, {
      pool: CONTROLLER_POOL,
      destination: `${VIP}:${port}`,
      ipProtocol: 'tcp',
    });
  }
  return scene;
}

function selectControllerByHost(scene: Scene) {
  const rule = buildForwardingRule(CONTROLLER_POOL, {
    httpHost: true,
    host: true,
    equals: true,
    values: [HOST],
  });
  putPolicyRules(scene.device, '/k8s/Shared/hosts', [rule]);
  putVirtualServer(scene.device, '/k8s/Shared/ingress_443', {
    destination: `${VIP}:443`,
    policies: ['/k8s/Shared/hosts'],
  });
}

async function expectTrace(scene: Scene, args: string[], code: number, ...parts: string[]) {
  const { code: actualCode, text } = await scene.run('trace', ...args);
  expect(actualCode, text).toBe(code);
  for (const part of parts) expect(text).toContain(part);
  return text;
}

type Case = readonly [title: string, objects: readonly object[], code: number, text: string];

async function expectCase(...[, objects, code, text]: Case) {
  await expectTrace(await createSite(objects), [CART_URL], code, text);
}

it('lists the Services only once if the first list has every backend', async () => {
  const scene = await createSite([ingressOf({ '/': 'web' })]);
  await expectTrace(scene, [CART_URL], 0, '✓ Service shop/web');

  const listings = scene.api.requestedUrls.filter((url) => url.startsWith('/api/v1/services?'));
  expect(listings).toHaveLength(1);
});

describe('an Ingress whose status has the address', () => {
  const cart = (service: string) => [ingressOf({ '/': 'web', '/cart': service })];

  it.each<Case>([
    ['has ready pods', cart('web'), 0, 'the backends of Ingress/shop/front have ready pods'],
    ['has no ready pod', cart('dead'), 2, 'behind the ingress controller. shop/dead has no ready'],
    ['is scaled to zero', cart('idle'), 0, '! Service The Service shop/idle has no endpoints'],
    ['is being scaled to zero', cart('leaving'), 0, 'shop/leaving has no endpoints'],
    ['has no Service', cart('ssl-redirect'), 0, 'shop/ssl-redirect does not exist. An annotation'],
    ['has an ExternalName Service', cart('alias'), 0, 'Not checked: shop/alias is an ExternalName'],
    ['fails only on a shorter path', [ingressOf({ '/': 'dead', '/cart/': 'web' })], 0, 'shop/web'],
    ['fails only on a path of letters', [ingressOf({ '/': 'web', '/car': 'dead' })], 0, 'shop/web'],
    ['has no rule for the path', [ingressOf({ '/api': 'dead' })], 0, 'No rule of Ingress/shop/f'],
    [
      'has a dead default backend',
      [ingressOf({ '/api': 'web' }, { defaultService: 'dead' })],
      2,
      'default backend',
    ],
    [
      'leaves a partial segment to the controller',
      [ingressOf({ '/': 'dead', '/car': 'web' }, { pathType: 'ImplementationSpecific' })],
      0,
      'Not checked: Ingress/shop/front leaves it to the controller',
    ],
    [
      'has a regular expression for another path',
      [ingressOf({ '/': 'dead' }), ingressOf({ '/c(.*)': 'web' }, { name: 'rewrite' })],
      0,
      'Not checked: Ingress/shop/rewrite has a path for this host that may be a regular expression',
    ],
    [
      'is outranked by an exact path of another Ingress',
      [...cart('dead'), ingressOf({ '/cart': 'web' }, { name: 'exact', pathType: 'Exact' })],
      0,
      '✓ Route Ingress/shop/exact: /cart',
    ],
    [
      'has a canary',
      [...cart('web'), ingressOf({ '/cart': 'dead' }, { name: 'canary' })],
      0,
      'Not checked: Ingress/shop/front, Ingress/shop/canary all fit',
    ],
    [
      'shares the host with an Ingress of another class',
      [ingressOf({ '/': 'web' }), ingressOf({ '/cart': 'dead' }, { name: 'b', className: 'b' })],
      0,
      'all fit the request',
    ],
    [
      'shares the host with an Ingress at another address',
      [...cart('web'), ingressOf({ '/cart': 'dead' }, { name: 'b', address: OTHER_ADDRESS })],
      0,
      '✓ Service shop/web',
    ],
    ['has a wildcard', [ingressOf({ '/': 'dead' }, { host: '*.example.test' })], 2, 'shop/dead'],
    [
      'outranks a wildcard',
      [
        ingressOf({ '/': 'web' }),
        ingressOf({ '/cart': 'dead' }, { name: 'b', host: '*.example.test' }),
      ],
      0,
      '✓ Service shop/web',
    ],
    [
      'has a wildcard for only one of two labels',
      [ingressOf({ '/': 'web' }, { host: '*.test' })],
      2,
      'No resource, Service, pool or virtual server matches',
    ],
  ])('that %s', expectCase);

  it('is checked on every path for a host, and once for both ports', async () => {
    const scene = await createSite(cart('dead'));
    await expectTrace(scene, [`https://${HOST}/`], 0);
    const { code, stdout } = await scene.setup.doctor(['trace', HOST, '-o', 'json']);
    const { routes } = JSON.parse(stdout);
    expect([code, routes.length]).toEqual([2, 2]);
    expect(routes[1]).toEqual({
      resources: ['Ingress/shop/front'],
      hops: [
        { label: 'Route', status: 'pass', text: 'Ingress/shop/front: /cart' },
        { label: 'Service', status: 'fail', text: 'shop/dead has no ready pod (0/1 pods ready)' },
      ],
    });
  });

  it('is not followed if the pool is one of its applications', async () => {
    const scene = await createSite([ingressOf({ '/': 'nginx', '/cart': 'dead' })]);
    expect(await expectTrace(scene, [CART_URL], 0)).not.toContain('ingress controller');
  });

  it('is not followed on another port of the address, unless --address says so', async () => {
    const scene = await createSite([ingressOf({ '/': 'dead' }, { host: null })]);
    putPool(scene.device, '/k8s/Shared/web', [{ address: '10.244.13.5', port: 8080, state: 'up' }]);
    putVirtualServer(scene.device, '/k8s/Shared/web_9000', {
      pool: '/k8s/Shared/web',
      destination: `${VIP}:9000`,
    });
    await expectTrace(scene, [`http://${VIP}/`], 2, 'shop/dead');
    expect(await expectTrace(scene, [`http://${VIP}:9000/`], 0)).not.toContain('shop/dead');
    await expectTrace(scene, [`http://${HOST}:9000/`, '--address', VIP], 2, 'shop/dead');
  });

  it('only warns if the BIG-IP selects the pool by the host, as after a migration', async () => {
    const scene = await createSite(cart('dead'));
    selectControllerByHost(scene);
    await expectTrace(scene, [CART_URL], 0, 'may be the application', '! Service shop/dead');
  });
});

describe('an Ingress whose status has other addresses than the virtual server', () => {
  const withAddress = [CART_URL, '--address', VIP];
  const NODE_IPS = ['10.1.10.11', '10.1.10.12'];
  const ingressAt = (ips: readonly string[], service: string) => ({
    ...ingressOf({ '/': service }),
    status: { loadBalancer: { ingress: ips.map((ip) => ({ ip })) } },
  });

  it.each([
    ["the controller's cluster IP", [CONTROLLER_IP]],
    ["the controller's external IP", [EXTERNAL_IP]],
  ])('is followed with %s, even without --address', async (_, ips) => {
    for (const args of [[CART_URL], withAddress]) {
      await expectTrace(await createSite([ingressAt(ips, 'web')]), args, 0, '✓ Service shop/web');
      await expectTrace(await createSite([ingressAt(ips, 'dead')]), args, 2, '✗ Service shop/dead');
    }
  });

  it.each([
    ['web', 0, '✓ Service shop/web'],
    ['dead', 2, '✗ Service shop/dead'],
  ])(
    'is followed to %s with the addresses of Nodes only by --address',
    async (name, code, part) => {
      const scene = await createSite([ingressAt(NODE_IPS, name)]);
      await expectTrace(scene, [CART_URL], 2, 'pass its address in --address');
      await expectTrace(scene, withAddress, code, part);
    },
  );

  it.each([
    ['the cluster IP of another Service', [OTHER_CLUSTER_IP]],
    ['an unknown address beside those of Nodes', [...NODE_IPS, OTHER_ADDRESS]],
  ])('is not followed with %s', async (_, ips) => {
    const scene = await createSite([ingressAt(ips, 'dead')]);
    await expectTrace(scene, withAddress, 0, 'did not follow Ingress/shop/front');
  });

  it('is broken although the BIG-IP selects the pool by the host', async () => {
    const scene = await createSite([ingressAt([CONTROLLER_IP], 'dead')]);
    selectControllerByHost(scene);
    expect(await expectTrace(scene, [CART_URL], 2)).not.toContain('may be the application');
  });

  it("only warns if another Service shares the address, and so may be the controller's", async () => {
    const sharer = serviceOf('sharer', { externalIPs: [EXTERNAL_IP] });
    const scene = await createSite([sharer, ingressAt([EXTERNAL_IP], 'dead')]);
    selectControllerByHost(scene);
    await expectTrace(scene, [CART_URL], 0, 'may be the application', '! Service shop/dead');
  });

  it.each([
    [[EXTERNAL_IP], 0, '! Service shop/dead'],
    [[OTHER_ADDRESS], 2, '✗ Service shop/dead'],
  ])('has no host and a dead backend, beside a Service at %s', async (externalIPs, code, part) => {
    const ingress = ingressOf({ '/': 'dead' }, { host: null, address: EXTERNAL_IP });
    const scene = await createSite([serviceOf('traefik', { externalIPs }), ingress]);
    const text = await expectTrace(scene, [`https://${VIP}/`], code, part);
    expect(text.includes('Another Service shares the address')).toBe(code === 0);
  });

  it('is followed on another port of the controller only for a URL, because that port may carry SSH', async () => {
    const scene = await createSite([ingressAt([CONTROLLER_IP], 'dead')]);
    const server = { pool: CONTROLLER_POOL, destination: `${VIP}:2222` };
    putVirtualServer(scene.device, '/k8s/Shared/ingress_2222', server);
    const text = await expectTrace(scene, [`${HOST}:2222`, '--address', VIP], 0);
    expect(text).not.toContain('shop/dead');
    await expectTrace(scene, [`https://${HOST}:2222/`, '--address', VIP], 2, '✗ Service shop/dead');
  });

  it('only warns for a host if it has none, because a custom resource may serve that host', async () => {
    const leftover = ingressOf({ '/': 'dead' }, { host: null, address: CONTROLLER_IP });
    const scene = await createSite([leftover]);
    await expectTrace(scene, withAddress, 0, 'The resource names no host', '! Service shop/dead');
  });

  it('does not pass through a virtual server that sends only another host to the controller', async () => {
    const other = {
      ...ingressOf({ '/': 'web' }, { host: 'b.example.test', address: CONTROLLER_IP }),
    };
    const scene = await createSite([other]);
    selectControllerByHost(scene);
    await expectTrace(scene, ['https://b.example.test/'], 2, 'is known to lead there');
  });

  it('is followed in a support bundle', async () => {
    const scene = await createSite([ingressAt([CONTROLLER_IP], 'dead')]);
    await scene.run('bundle', 'case.tar.gz');
    const { stdout } = await scene.setup.run([
      'doctor',
      'trace',
      CART_URL,
      '--from',
      'case.tar.gz',
    ]);
    expect(stdout).toContain('shop/dead has no ready pod');
  });
});

describe('a Service of an Ingress in a cluster without CIS', () => {
  async function createSiteWithoutCis(ingress: object) {
    const scene = await createSite([ingress]);
    scene.api.deployments.length = 0;
    return scene;
  }

  it.each([
    [
      'shop/web',
      '/cart',
      'Service shop/web is behind the ingress controller of Ingress/shop/front',
    ],
    ['shop/web', '/cart(/|$)(.*)', 'is behind the ingress controller'],
    ['Ingress/shop/front', '/cart', 'Ingress/shop/front belongs to an ingress controller'],
  ])('gets a command that traces the URL, for %s at %s', async (target, rulePath, part) => {
    const scene = await createSiteWithoutCis(ingressOf({ [rulePath]: 'web' }));
    const text = await expectTrace(scene, [target], 2, part, `doctor trace ${HOST}/cart --`);
    expect(text).not.toMatch(/CIS|not published/);

    const { urlCommand } = JSON.parse(
      (await scene.setup.doctor(['trace', target, '-o', 'json'])).stdout,
    );
    const { code, stdout } = await scene.setup.run(urlCommand.split(' ').slice(1));
    expect([code, stdout.includes('Behind the ingress controller')], urlCommand).toEqual([0, true]);
  });

  it.each([
    [HOST, `doctor trace ${HOST}/cart --`, 'add --address'],
    [null, 'doctor trace HOST/cart --', 'Replace HOST'],
  ])(
    'gets a command that also works with only port 443, for the host %s',
    async (host, command, hint) => {
      const scene = await createSiteWithoutCis(ingressOf({ '/cart': 'web' }, { host }));
      putVirtualServer(scene.device, '/k8s/Shared/ingress_80', {
        destination: `${OTHER_ADDRESS}:80`,
      });
      await expectTrace(scene, ['shop/web'], 2, command, hint);
      await expectTrace(scene, [`${host ?? VIP}/cart`], 0, '✓ Service shop/web');
    },
  );

  it('gets a command with a scheme if the host has no dot', async () => {
    const scene = await createSiteWithoutCis(ingressOf({ '/web': 'web' }, { host: 'shop' }));
    await expectTrace(scene, ['shop/web'], 2, 'doctor trace http://shop/web --');
  });

  it('gets a command for the same support bundle', async () => {
    const scene = await createSiteWithoutCis(ingressOf({ '/': 'web' }));
    await scene.run('bundle', 'case.tar.gz');
    const { stdout } = await scene.setup.run([
      'doctor',
      'trace',
      'shop/web',
      '--from',
      'case.tar.gz',
    ]);
    expect(stdout).toContain(`doctor trace ${HOST}/ --from case.tar.gz`);
  });

  it('is still reported as unpublished if the Ingress asks for CIS', async () => {
    const scene = await createSiteWithoutCis(ingressOf({ '/': 'web' }, { className: 'f5' }));
    const text = await expectTrace(scene, ['shop/web'], 2, 'Ingress/shop/front is not published');
    expect(text).not.toContain('ingress controller');
  });
});

describe('an HTTPRoute whose Gateway has the address', () => {
  const route = (...args: Parameters<typeof httpRouteOf>) => [gatewayOf(), httpRouteOf(...args)];
  const toWeb = [ruleOf('/', { web: 1 })];
  const toDead = [ruleOf('/', { dead: 1 })];
  const rejected = { failures: ['Accepted'] };
  const redirect = { filters: [{ type: 'RequestRedirect', requestRedirect: { scheme: 'https' } }] };

  it.each<Case>([
    ['has ready pods', route(toWeb), 0, '✓ Route HTTPRoute/shop/front: /, on Gateway shop/edge'],
    ['has no ready pod in one share', route([ruleOf('/', { web: 9, dead: 1 })]), 2, 'shop/dead'],
    ['gives that share no weight', route([ruleOf('/', { web: 9, dead: 0 })]), 0, 'shop/web'],
    ['has no endpoints', route([ruleOf('/', { idle: 1 })]), 2, 'shop/idle has no endpoints'],
    ['has no Service', route([ruleOf('/', { gone: 1 })]), 2, 'shop/gone does not exist'],
    ['has an ExternalName Service', route([ruleOf('/', { alias: 1 })]), 0, 'Not checked'],
    ['has a rule without matches', route([{ backendRefs: [{ name: 'dead' }] }]), 2, 'shop/dead'],
    ['has a wildcard for two labels', route(toDead, { hostnames: ['*.test'] }), 2, 'shop/dead'],
    ['is rejected', route(toWeb, { parents: [rejected] }), 2, 'The gateway explains Accepted'],
    [
      'is rejected because its listener is missing',
      route(toWeb, { parents: [{ ...rejected, sectionName: 'typo' }] }),
      2,
      'Gateway shop/edge has not accepted HTTPRoute/shop/front',
    ],
    [
      'was rejected in an earlier generation',
      route(toWeb, { parents: [{ ...rejected, observedGeneration: 0 }] }),
      0,
      '✓ Route',
    ],
    [
      'is rejected by one listener, and accepted by another',
      route(toWeb, { parents: [{ ...rejected, sectionName: 'typo' }, { sectionName: 'https' }] }),
      0,
      '✓ Route',
    ],
    [
      'is rejected by another Gateway',
      [
        gatewayOf(OTHER_ADDRESS, WEB_LISTENERS, 'internal'),
        ...route(toWeb, { parents: [{ ...rejected, name: 'internal' }, {}] }),
      ],
      0,
      '✓ Route',
    ],
    [
      'has an unresolved reference for another path',
      route([...toWeb, ruleOf('/old', { gone: 1 })], { parents: [{ failures: ['ResolvedRefs'] }] }),
      0,
      'which may concern another path',
    ],
    [
      'stands beside a redirect on the HTTP listener',
      [
        ...route(toDead, { parents: [{ sectionName: 'https' }] }),
        httpRouteOf([redirect], { name: 'redirect', parents: [{ sectionName: 'http' }] }),
      ],
      2,
      'shop/dead',
    ],
    [
      'takes its host from the listener',
      [
        gatewayOf(VIP, [{ ...WEB_LISTENERS[1], hostname: HOST }]),
        httpRouteOf(toDead, { hostnames: [] }),
      ],
      2,
      'shop/dead',
    ],
    [
      'stands beside a dead route on a less specific listener',
      [
        gatewayOf(VIP, [...WEB_LISTENERS, { ...WEB_LISTENERS[1], name: 'shop', hostname: HOST }]),
        httpRouteOf(toWeb, { parents: [{ sectionName: 'shop' }] }),
        httpRouteOf([ruleOf('/cart', { dead: 1 })], {
          name: 'other',
          parents: [{ sectionName: 'https' }],
        }),
      ],
      0,
      '✓ Service shop/web',
    ],
    ['redirects', route([redirect]), 0, 'Not checked: HTTPRoute/shop/front redirects the request'],
    [
      'has a header match',
      route([...toDead, ruleOf('/', { web: 1 }, { headers: [{ name: 'beta', value: 'secret' }] })]),
      0,
      'Not checked: HTTPRoute/shop/front also matches on a header',
    ],
    [
      'has a backend that is no Service',
      route([{ backendRefs: [{ group: 'example.test', kind: 'Bucket', name: 'files' }] }]),
      0,
      'has a backend that is not a Service',
    ],
  ])('that %s', expectCase);

  describe('beside a rejected route', () => {
    const rejectedAt = (rulePath: string) =>
      httpRouteOf([ruleOf(rulePath, { web: 1 })], { name: 'new', parents: [rejected] });
    const WARNING =
      '! Route A less specific route gets the request, because Gateway shop/edge has not accepted HTTPRoute/shop/new';

    it.each<Case>([
      ['has a longer path', [...route(toWeb), rejectedAt('/cart')], 0, WARNING],
      [
        'has a more specific host',
        [...route(toWeb, { hostnames: [] }), rejectedAt('/')],
        0,
        WARNING,
      ],
      [
        'hides a dead backend',
        [...route(toDead), rejectedAt('/')],
        2,
        'shop/dead has no ready pod',
      ],
      [
        'alone fits the path',
        [...route([ruleOf('/api', { web: 1 })]), rejectedAt('/cart')],
        2,
        '✗ Route Gateway',
      ],
    ])('that %s', expectCase);

    it.each(['/', '/cart', '/cart/other'])(
      'decides without a warning if that has the path %s',
      async (rulePath) => {
        const scene = await createSite([
          ...route([ruleOf('/cart', { web: 1 })]),
          rejectedAt(rulePath),
        ]);
        expect(await expectTrace(scene, [CART_URL], 0, '✓ Service shop/web')).not.toContain(
          'shop/new',
        );
      },
    );
  });

  it.each([
    [toWeb, 0, 'The hop through HTTPRoute/shop/front was not checked completely'],
    [toDead, 2, 'shop/dead has no ready pod'],
  ])('is not checked without a status, but its backend is (%#)', async (rules, code, part) => {
    const scene = await createSite([gatewayOf(), { ...httpRouteOf(rules), status: undefined }]);
    await expectTrace(scene, [CART_URL], code, 'Not checked: the route has no status', part);
  });

  it.each([
    ['ListenerSet', HOST, 0, 'does not read the ListenerSet of HTTPRoute/shop/team'],
    ['XListenerSet', HOST, 0, 'does not read the ListenerSet of HTTPRoute/shop/team'],
    ['ListenerSet', 'other.example.test', 2, 'shop/dead has no ready pod'],
  ])('is a dead catch-all beside the route of a %s for %s', async (kind, host, code, part) => {
    const team = httpRouteOf(toWeb, { name: 'team', hostnames: [host], parents: [] });
    const spec = { ...team.spec, parentRefs: [{ kind, name: 'team' }] };
    const scene = await createSite([...route(toDead, { hostnames: [] }), { ...team, spec }]);
    await expectTrace(scene, [CART_URL, '--address', VIP], code, part);
  });

  it('is followed on any port on which the Gateway listens', async () => {
    const listener = { name: 'alt', port: 8443, protocol: 'HTTPS' };
    const scene = await createSite([gatewayOf(VIP, [listener]), httpRouteOf(toDead)]);
    const server = { pool: CONTROLLER_POOL, destination: `${VIP}:8443` };
    putVirtualServer(scene.device, '/k8s/Shared/ingress_8443', server);
    await expectTrace(scene, [`https://${HOST}:8443/`], 2, 'shop/dead has no ready pod');
  });

  it("is not outranked by a rejected route of another host's listener", async () => {
    const admin = { ...WEB_LISTENERS[1], name: 'admin', hostname: 'admin.example.test' };
    const scene = await createSite([
      gatewayOf(VIP, [...WEB_LISTENERS, admin]),
      httpRouteOf(toWeb, { hostnames: [] }),
      httpRouteOf([ruleOf('/cart', { web: 1 })], {
        name: 'admin',
        hostnames: [],
        parents: [{ ...rejected, sectionName: 'admin' }],
      }),
    ]);
    await expectTrace(scene, [CART_URL, '--address', VIP], 0, '✓ Route HTTPRoute/shop/front');
  });

  it('is followed in a support bundle, which has no header values', async () => {
    const canary = ruleOf('/beta', { web: 1 }, { headers: [{ name: 'beta', value: 'hush-hush' }] });
    const scene = await createSite(route([...toDead, canary]));
    await scene.run('bundle', 'case.tar.gz');
    const { webRoutes } = await readSupportBundle('case.tar.gz', scene.setup.folder);
    expect(JSON.stringify(webRoutes)).toContain('/beta');
    expect(JSON.stringify(webRoutes)).not.toContain('hush-hush');

    const { code, stdout } = await scene.setup.run([
      'doctor',
      'trace',
      CART_URL,
      '--from',
      'case.tar.gz',
    ]);
    expect([code, stdout.includes('shop/dead has no ready pod')], stdout).toEqual([2, true]);
  });

  it("is followed in an export, in which Istio's Gateway does not count", async () => {
    const istioGateway = { ...gatewayOf(OTHER_ADDRESS), apiVersion: 'networking.istio.io/v1' };
    const scene = await createSite([...route(toDead), istioGateway]);
    const setup = new ExistingSetup([scene.device], ['--node-list', 'all.json']);
    const nodes = [11, 12, 13].map((number) => scene.api.store.get(`node-${number}`));
    const items = [...nodes, ...[...scene.api.lists.values()].flat()];
    writeFileSync(path.join(setup.folder, 'all.json'), JSON.stringify({ kind: 'List', items }));
    const { code, stdout } = await setup.doctor(['trace', CART_URL]);
    expect([code, stdout.includes('shop/dead has no ready pod')], stdout).toEqual([2, true]);
  });

  it('is read only for the trace of a URL or host', async () => {
    const scene = await createSite(route(toDead));
    const countRequests = () =>
      scene.api.requestedUrls.filter((url) => url.startsWith(GATEWAY_API_PATH)).length;
    await scene.run();
    await expectTrace(scene, ['shop/nginx'], 0);
    expect(countRequests()).toBe(0);
    await expectTrace(scene, [CART_URL], 2);
    expect(countRequests()).toBe(2);
  });
});

describe('a resource without an address', () => {
  const unplaced = (service: string, name = 'front') =>
    ingressOf({ [`/${name === 'front' ? 'cart' : name}`]: service }, { address: null, name });
  const elsewhere = ingressOf({ '/': 'dead' }, { address: OTHER_ADDRESS });
  const withAddress = [CART_URL, '--address', VIP];

  it.each([
    ['an Ingress', [unplaced('web')], 'Ingress/shop/front'],
    ['an HTTPRoute', [gatewayOf(null), httpRouteOf([ruleOf('/', { web: 1 })])], 'HTTPRoute/shop/'],
    ['an Ingress at another address', [elsewhere], `reports the address ${OTHER_ADDRESS}`],
  ])('offers --address for %s, and gives no advice about CIS', async (_, objects, part) => {
    const text = await expectTrace(await createSite(objects), [CART_URL], 2, '--address', part);
    expect(text).not.toMatch(/CIS|did not follow/);
  });

  it.each<Case>([
    ['a working Ingress', [unplaced('web')], 0, '✓ Service shop/web'],
    ['a broken Ingress', [unplaced('dead')], 2, 'shop/dead has no ready pod'],
    ['an Ingress at another address', [elsewhere], 0, `reports the address ${OTHER_ADDRESS}`],
    ['no Ingress', [], 0, `curl --resolve ${HOST}:443:${VIP} ${CART_URL}`],
    [
      'an Ingress without a host',
      [ingressOf({ '/': 'dead' }, { host: null, address: null })],
      0,
      'no broken hop',
    ],
  ])('is joined by --address, with %s', async (_, objects, code, part) => {
    await expectTrace(await createSite(objects), withAddress, code, part);
  });

  it('is named with an offer of --address if the BIG-IP selects a pool by the host', async () => {
    const scene = await createSite([unplaced('dead')]);
    selectControllerByHost(scene);
    await expectTrace(scene, [CART_URL], 0, 'did not follow Ingress/shop/front', 'in --address');
    await expectTrace(scene, withAddress, 0, '! Service shop/dead has no ready pod');
  });

  it('is not mentioned if the pool is its backend', async () => {
    const scene = await createSite([unplaced('nginx')]);
    selectControllerByHost(scene);
    expect(await expectTrace(scene, [CART_URL], 0)).not.toContain('Ingress/shop/front');
  });

  it.each([
    ['whose Gateway is missing', [httpRouteOf([ruleOf('/', { web: 1 })])]],
    [
      'on the listener of another port',
      [gatewayOf(), httpRouteOf([ruleOf('/', { web: 1 })], { parents: [{ sectionName: 'http' }] })],
    ],
  ])('says that a route %s was not followed', async (_, objects) => {
    const scene = await createSite(objects);
    const text = await expectTrace(scene, withAddress, 0, 'did not follow HTTPRoute/shop/front');
    expect(text).not.toContain('--address');
  });

  it.each([
    [[CART_URL, '--address', OTHER_ADDRESS], 2, `accepts TCP on ${OTHER_ADDRESS}:443`],
    [[`https://${HOST}:8443/`, '--address', VIP], 2, `listen on ${VIP}:443, ${VIP}:80`],
    [[CART_URL, '--address', `${VIP}%2`], 2, `accepts TCP on ${VIP}%2:443`],
    [[CART_URL, '--address', `${VIP}:443`], 64, 'A port belongs in the URL'],
    [[CART_URL, '--address', 'lb.example.test'], 64, 'is not an IP address'],
    [['shop/web', '--address', VIP], 64, 'works only with a URL or a host'],
  ])('rejects %j', async (args, code, part) => {
    await expectTrace(await createSite([]), args, code, part);
  });

  describe('behind an IngressLink for its host', () => {
    async function createLinkedSite(objects: readonly object[]) {
      const ingressLink = {
        apiVersion: 'cis.f5.com/v1',
        kind: 'IngressLink',
        metadata: { name: 'link', namespace: 'shop' },
        spec: {
          host: HOST,
          virtualServerAddress: VIP,
          selector: { matchLabels: { app: 'nginx' } },
        },
      };
      const scene = await createSite([ingressLink, ...objects]);
      const [controller] = scene.api.lists.get('/api/v1/services') ?? [];
      Object.assign((controller as { metadata: object }).metadata, { labels: { app: 'nginx' } });
      return scene;
    }
    const url = `http://${HOST}/cart`;
    const ONLY_CONTROLLER = 'Only the ingress controller was checked';

    it.each<Case>([
      ['one that works', [unplaced('web')], 0, '✓ Resource IngressLink/shop/link'],
      ['one that is broken', [unplaced('dead')], 2, 'shop/dead has no ready pod'],
      ['two', [unplaced('dead'), unplaced('web', 'api')], 0, 'all fit the request'],
      ['one at another address', [elsewhere], 0, ONLY_CONTROLLER],
      ['none', [], 0, ONLY_CONTROLLER],
    ])('is joined if there is %s', async (_, objects, code, part) => {
      await expectTrace(await createLinkedSite(objects), [url], code, part);
    });

    it('says that only the controller was checked for a Service', async () => {
      await expectTrace(await createLinkedSite([]), ['shop/nginx'], 0, ONLY_CONTROLLER);
    });

    it('keeps the status if the Gateways cannot be read', async () => {
      const scene = await createLinkedSite([gatewayOf(), httpRouteOf([ruleOf('/', { dead: 1 })])]);
      scene.api.listFailures.set(`${GATEWAY_API_PATH}/gateways`, 500);
      await expectTrace(scene, [url], 0, ONLY_CONTROLLER, 'Gateway resources were not read');
    });
  });
});
