import { describe, expect, it } from 'vitest';
import { formatTrace } from '../../../../../../src/commands/doctor/output/trace.ts';
import { traceToJson } from '../../../../../../src/commands/doctor/output/trace-json.ts';
import { traceApplication } from '../../../../../../src/commands/doctor/pure/trace/trace.ts';
import { readCisResource } from '../../../../../../src/core/cis/registry.ts';
import type { DeviceState } from '../../../../../../src/core/model/bigip/device-state.ts';
import type { PolicyRule } from '../../../../../../src/core/model/bigip/objects.ts';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import { detectStyle } from '../../../../../../src/io/output/terminal/style.ts';
import { extractCisDeployments } from '../../../../../../src/providers/kubernetes/workloads.ts';
import { UNCONFIGURED_DEVICE } from '../../../../core/plan/bigip/states.ts';
import { diagnoseCluster, flannelNode, pod, routeTo } from '../node-cluster.ts';

const HOST = 'shop.example.com';
const FRONT = 'VirtualServer/shop/front';
const WEB = '/k8s/Shared/web_80_shop';
const CART = '/k8s/Shared/cart_80_shop';
const POLICY = '/k8s/Shared/policy';
const WEB_MEMBER = { pool: WEB, address: '10.244.1.5', port: 8080, monitored: 'up' } as const;
const CART_MEMBER = { ...WEB_MEMBER, pool: CART, address: '10.244.1.6' };
const WEB_BACKEND = { path: '/', service: 'web', servicePort: 80 };
const CART_BACKEND = { path: '/cart', service: 'cart', servicePort: 80 };

const SERVER = {
  path: '/k8s/Shared/crd_10_2_1_5_443',
  trafficGroup: '/Common/traffic-group-1',
  destination: '10.2.1.5:443',
  pool: null,
  rules: [],
  policies: [POLICY],
};

const WEB_RULE: PolicyRule = {
  pool: WEB,
  conditions: [{ subject: 'host', operator: 'equals', values: [HOST] }],
};
const CART_RULE: PolicyRule = {
  pool: CART,
  conditions: [
    ...WEB_RULE.conditions,
    { subject: 'path-segment', index: 1, operator: 'equals', values: ['cart'] },
  ],
};

const withRules = (...rules: PolicyRule[]) => ({
  policies: [
    { path: POLICY, strategy: 'first-match', pools: rules.map(({ pool }) => pool), rules },
  ],
});

function buildFront(spec = {}, parts = {}) {
  return readCisResource('VirtualServer', {
    metadata: { namespace: 'shop', name: 'front', labels: { f5cr: 'true' } },
    spec: {
      host: HOST,
      virtualServerAddress: '10.2.1.5',
      tlsProfileName: 'tls',
      pools: [WEB_BACKEND, CART_BACKEND],
      ...spec,
    },
    ...parts,
  });
}

function buildCis(bigipHost: string, extraArgs: readonly string[] = []) {
  const args = [
    `--bigip-url=${bigipHost}`,
    '--bigip-partition=k8s',
    '--custom-resource-mode=true',
    '--pool-member-type=cluster',
    ...extraArgs,
  ];
  const containers = [{ name: 'cis', image: 'f5networks/k8s-bigip-ctlr:2.20.2', args }];
  return extractCisDeployments({
    metadata: { namespace: 'kube-system', name: 'cis' },
    spec: { selector: {}, template: { spec: { containers } } },
  });
}

interface Shop {
  readonly unread?: readonly { kind: 'VirtualServer'; reason: string }[];
  readonly resources?: readonly ReturnType<typeof buildFront>[];
  readonly device?: Partial<DeviceState>;
  readonly cartPods?: readonly string[];
  readonly cis?: ReturnType<typeof buildCis>;
}

function trace(target: string, shop: Shop = {}) {
  const {
    resources = [buildFront()],
    cartPods = [CART_MEMBER.address],
    cis = buildCis(UNCONFIGURED_DEVICE.hostname),
  } = shop;
  const services = Object.entries({ 'shop/web': [WEB_MEMBER.address], 'shop/cart': cartPods });
  const diagnosis = diagnoseCluster({
    nodes: [flannelNode(1)],
    pods: [pod(1, WEB_MEMBER.address)],
    device: {
      routes: [routeTo(1)],
      members: [WEB_MEMBER, CART_MEMBER],
      automap: [SERVER],
      ...withRules(CART_RULE, WEB_RULE),
      ...shop.device,
    },
    cisDeployments: createReading(cis),
    cisResources: {
      resources: resources.filter((resource) => resource !== null),
      unread: shop.unread ?? [],
    },
    observed: {
      cisDeployments: cis,
      serviceSlices: createReading(
        services.map(([service, ready]) => ({
          service,
          ports: [''],
          targetPorts: [8080],
          ready,
          notReady: [],
        })),
      ),
      services: createReading(
        services.map(([name]) => ({
          name,
          ports: [{ name: '', protocol: 'TCP', port: 80, targetPort: 8080 }],
        })),
      ),
    },
  });
  const result = traceApplication(diagnosis, target);
  return {
    ...result,
    pools: result.pools.map(({ application }) => application.pool.path),
    text: formatTrace(result, diagnosis, detectStyle({}, { LANG: 'C.UTF-8' })),
    json: traceToJson(result, diagnosis),
  };
}

const EMPTY_BIGIP = { automap: [], members: [], policies: [] };
const EMPTY_CART = { members: [WEB_MEMBER], emptyPools: [CART] };

describe('tracing a URL, host or resource', () => {
  it.each([
    [`https://${HOST}`, 'url', [WEB]],
    [`https://${HOST}/cart/items`, 'url', [CART]],
    [`https://${HOST}/cartoon`, 'url', [WEB]],
    [`${HOST}/cart`, 'url', [CART]],
    ['SHOP.example.com.', 'host', [CART, WEB]],
    [`${HOST}:443`, 'host', [CART, WEB]],
    ['virtualserver/shop/front', 'resource', [CART, WEB]],
    ['service/shop/web', 'service', [WEB]],
  ])('follows %s to its pools', (target, kind, pools) => {
    expect(trace(target)).toMatchObject({ ok: true, subject: { kind }, pools });
  });

  it('starts at the resource, and prints a curl command without the secrets of the URL', () => {
    const { text, json } = trace(`https://user:secret@${HOST}/cart/a;b?token=secret`);
    expect(text).toMatch(/on bigip-1\n.*Resource +VirtualServer\/shop\/front/);
    expect(text).toContain(
      `No client request was sent. To send one:\n  curl --resolve ${HOST}:443:10.2.1.5 'https://${HOST}/cart/a;b'`,
    );
    expect(text + JSON.stringify(json)).not.toContain('secret');
  });

  it('lists TLS as not checked only where clients may use it', () => {
    const onPort80 = { automap: [{ ...SERVER, destination: '10.2.1.5:80' }] };
    const plainShop = { resources: [buildFront({ tlsProfileName: undefined })], device: onPort80 };
    expect(trace(HOST).text).toMatch(/TLS +Not checked/);
    expect(trace(WEB, { resources: [] }).text).toMatch(/TLS +Not checked/);
    expect(trace(HOST, plainShop).text).not.toContain('TLS');
  });

  it('says which resources were not read', () => {
    const shop: Shop = {
      resources: [],
      unread: [{ kind: 'VirtualServer', reason: 'no permission' }],
    };
    const note = expect.stringContaining('no permission');
    expect(trace(HOST, shop)).toMatchObject({ ok: true, notes: [note] });
    expect(() => trace(FRONT, shop)).toThrow(expect.objectContaining({ fix: note }));
  });

  it('prefers an exact host to a wildcard', () => {
    const resources = [buildFront({ host: '*.example.com' }), buildFront()];
    expect(trace(`https://${HOST}/`, { resources }).json['publications']).toMatchObject([
      { host: HOST },
    ]);
    expect(trace('https://blog.example.com/', { resources }).ok).toBe(false);
  });

  it.each([
    ['host', []],
    ['path', [buildFront({ pools: [WEB_BACKEND] })]],
  ])('follows a %s that only the BIG-IP knows', (_part, resources) => {
    expect(trace(`https://${HOST}/cart`, { resources })).toMatchObject({ ok: true, pools: [CART] });
  });

  it('fails for a path that no rule selects', () => {
    const { ok, message } = trace(`https://${HOST}/blog`, {
      resources: [],
      device: withRules(CART_RULE),
    });
    expect(ok).toBe(false);
    expect(message).toContain(`selects no pool for ${HOST}/blog`);
  });

  it.each(['/k8s/Shared/crd_80_http_redirect_irule_443', '/Common/_sys_https_redirect'])(
    'follows the redirect of %s',
    (rule) => {
      const redirect = {
        ...SERVER,
        path: '/k8s/Shared/crd_80',
        destination: '10.2.1.5:80',
        policies: [],
        rules: [rule],
      };
      expect(
        trace(`http://${HOST}/cart`, { device: { automap: [SERVER, redirect] } }),
      ).toMatchObject({
        ok: true,
        pools: [CART],
        notes: [expect.stringContaining('redirects to HTTPS')],
      });
    },
  );

  it.each([`http://${HOST}/`, 'shop.exampel.com'])(
    'suggests the declared URLs for %s',
    (target) => {
      expect(() => trace(target)).toThrow(
        expect.objectContaining({ exit: 2, fix: expect.stringContaining(`https://${HOST}/cart`) }),
      );
    },
  );
});

describe('the verdict on publications', () => {
  it.each([
    [`https://${HOST}/cart`, false],
    [HOST, false],
    [FRONT, false],
    ['shop/cart', false],
    [`https://${HOST}/`, true],
    ['shop/web', true],
    ['10.2.1.5:443', true],
  ])('with /cart unpublished, %s works: %s', (target, ok) => {
    expect(trace(target, { device: { ...withRules(WEB_RULE), members: [WEB_MEMBER] } }).ok).toBe(
      ok,
    );
  });

  it('passes a Service whose pool works, although another of its publications is missing', () => {
    const resources = [buildFront({ additionalVirtualServerAddresses: ['10.2.1.9'] })];
    expect(trace('shop/web', { resources }).ok).toBe(true);
    expect(trace(FRONT, { resources }).ok).toBe(false);
  });

  it('names the cause of an unpublished Service', () => {
    const resources = [buildFront({}, { metadata: { namespace: 'shop', name: 'front' } })];
    expect(trace('shop/web', { resources, device: EMPTY_BIGIP }).json).toMatchObject({
      ok: false,
      message: expect.stringContaining('f5cr'),
      publications: [{ state: 'unpublished', cause: 'not-watched' }],
    });
  });

  it('fails for an empty pool', () => {
    expect(trace(FRONT, { device: EMPTY_CART, cartPods: [] }).ok).toBe(false);
  });

  it('only warns about an error status while the resource serves', () => {
    const resources = [buildFront({}, { status: { status: 'ERROR', error: 'code 422' } })];
    expect(trace(FRONT, { resources })).toMatchObject({
      ok: true,
      text: expect.stringContaining('code 422'),
    });
  });

  it('names a resource for another BIG-IP', () => {
    expect(trace(FRONT, { cis: buildCis('192.0.2.99'), device: { ...EMPTY_BIGIP } })).toMatchObject(
      {
        ok: false,
        message: expect.stringContaining('another BIG-IP'),
      },
    );
  });

  it('names the Ingress of another controller only if it is the target', () => {
    const paths = [{ path: '/', backend: { service: { name: 'web', port: { number: 80 } } } }];
    const ingress = readCisResource('Ingress', {
      metadata: { namespace: 'shop', name: 'other' },
      spec: { ingressClassName: 'nginx', rules: [{ host: HOST, http: { paths } }] },
    });
    const resources = [buildFront(), ingress];
    expect(trace('Ingress/shop/other', { resources }).message).toContain(
      'Ingress/shop/other is not published',
    );
    for (const target of [HOST, 'shop/web'])
      expect(trace(target, { resources })).toMatchObject({
        ok: true,
        text: expect.not.stringContaining('shop/other'),
      });
  });

  it.each([
    [`https://${HOST}/`, [buildFront()]],
    ['shop/web', []],
  ])('judges the members of %s if only a custom iRule may select the pool', (target, resources) => {
    const device = {
      policies: [],
      automap: [{ ...SERVER, policies: [], rules: ['/Common/choose'] }],
    };
    const members = [{ ...WEB_MEMBER, monitored: 'down' } as const];
    expect(trace(target, { resources, device })).toMatchObject({
      ok: true,
      text: expect.stringContaining('Not checked: /Common/choose'),
    });
    expect(trace(target, { resources, device: { ...device, members } }).ok).toBe(false);
  });
});

describe('tracing a split', () => {
  function buildSplit(
    weight: number,
    device: Partial<DeviceState>,
    [mainPool, otherPool] = [WEB, CART],
  ): Shop {
    const alternateBackends = [{ service: 'cart', weight }];
    const pools = [
      { path: mainPool, share: 1 - weight / 100 },
      { path: otherPool, share: weight / 100 },
    ].filter(({ share }) => share > 0);
    return {
      resources: [
        buildFront({ pools: [{ ...WEB_BACKEND, weight: 100 - weight, alternateBackends }] }),
      ],
      device: {
        policies: [],
        automap: [{ ...SERVER, policies: [], rules: [`${SERVER.path}_ab_deployment_path_irule`] }],
        dataGroups: [{ path: `${SERVER.path}_ab_deployment_dg`, records: [{ key: HOST, pools }] }],
        ...device,
      },
    };
  }

  it.each([HOST, 'shop/cart', '10.2.1.5'])(
    'passes %s if a backend has no endpoints or no weight',
    (target) => {
      expect(trace(target, { ...buildSplit(20, EMPTY_CART), cartPods: [] }).ok).toBe(true);
      expect(trace(target, buildSplit(0, EMPTY_CART)).ok).toBe(true);
    },
  );

  it('fails if a backend with weight and ready pods has an empty pool', () => {
    expect(trace(HOST, buildSplit(20, EMPTY_CART)).ok).toBe(false);
  });

  it('fails if no other backend serves', () => {
    const split = buildSplit(20, { members: [], emptyPools: [WEB, CART] });
    expect(trace('shop/cart', { ...split, cartPods: [] }).ok).toBe(false);
  });

  it("does not count another cluster's pool as a fault", () => {
    const local = { ...WEB_MEMBER, pool: `${WEB}_shop_example_com_east` };
    const remote = { ...WEB_MEMBER, pool: `${WEB}_shop_example_com_west`, address: '10.244.1.77' };
    const shop = {
      ...buildSplit(50, { members: [local, remote] }, [local.pool, remote.pool]),
      resources: [buildFront({ pools: [WEB_BACKEND] })],
      cis: buildCis(UNCONFIGURED_DEVICE.hostname, [
        '--multi-cluster-mode=primary',
        '--local-cluster-name=east',
      ]),
    };
    expect(trace(HOST, shop)).toMatchObject({ ok: true, pools: [local.pool] });
  });
});
