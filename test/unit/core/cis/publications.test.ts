import { expect, test } from 'vitest';
import { listPublications } from '../../../../src/core/cis/publications.ts';
import { LISTED_KINDS, readCisResource } from '../../../../src/core/cis/registry.ts';
import {
  buildCis,
  buildCluster,
  buildIngress,
  buildVirtualServer,
  CRD_MODE,
  type KubeObject,
  WEB_POOL,
  WEB_SERVICE,
} from './cluster.ts';

const publish = (...objects: KubeObject[]) =>
  listPublications(buildCluster([WEB_SERVICE, ...objects]));
const CIS = buildCis([CRD_MODE]);

test.each(LISTED_KINDS)('reads a $kind whose fields have unexpected types', ({ kind }) => {
  for (const odd of [null, 7, 'text', [null, [], 7], {}]) {
    const spec = { pools: odd, pool: odd, rules: odd, tls: odd, to: odd, host: odd, selector: odd };
    expect(readCisResource(kind, odd)).toBeNull();
    expect(
      readCisResource(kind, {
        metadata: { name: 'odd', labels: odd, annotations: odd },
        spec,
        status: odd,
      })?.name,
    ).toBe('default/odd');
  }
});

test('ignores the VirtualServers of NGINX', () => {
  expect(publish({ ...buildVirtualServer(), apiVersion: 'k8s.nginx.org/v1' })).toEqual([]);
});

test('keeps neither the key nor the annotations of a Route', () => {
  const route = readCisResource('Route', {
    metadata: { name: 'a', annotations: { copy: 'PRIVATE' } },
    spec: { tls: { termination: 'edge', key: 'PRIVATE' } },
  });
  expect(route?.rules).toMatchObject([{ port: 443 }]);
  expect(JSON.stringify(route)).not.toContain('PRIVATE');
});

test.each([
  ['allow', [443, 80]],
  ['redirect', [443]],
])('publishes httpTraffic %s on the ports %j', (httpTraffic, ports) => {
  expect(
    publish(CIS, buildVirtualServer({ tlsProfileName: 'tls', httpTraffic })).map(
      ({ port }) => port,
    ),
  ).toEqual(ports);
});

test('publishes each address in canonical form, with its route domain', () => {
  expect(
    publish(
      buildCis([CRD_MODE, '--default-route-domain=3']),
      buildVirtualServer({ additionalVirtualServerAddresses: ['2001:DB8:0::1%5'] }),
    ),
  ).toMatchObject([
    { address: '192.0.2.1', routeDomain: 3 },
    { address: '2001:db8::1', routeDomain: 5 },
  ]);
});

test('takes an IPAM address from the status', () => {
  const cis = buildCis([CRD_MODE, '--ipam']);
  const resource = buildVirtualServer({ virtualServerAddress: null, ipamLabel: 'lab' });
  expect(publish(cis, resource)).toMatchObject([{ address: null, isAddressHidden: true }]);
  expect(
    publish(cis, { ...resource, status: { vsAddress: '192.0.2.9', status: 'Ok' } }),
  ).toMatchObject([{ address: '192.0.2.9' }]);
});

test('takes a missing address from the host group', () => {
  const publications = publish(
    CIS,
    buildVirtualServer({ hostGroup: 'retail' }),
    buildVirtualServer({ hostGroup: 'retail', virtualServerAddress: null }, { name: 'second' }),
  );
  expect(publications[1]?.address).toBe('192.0.2.1');
});

test('publishes each Service of an A/B split with its weight', () => {
  const pools = [{ ...WEB_POOL, alternateBackends: [{ service: 'next', weight: 0 }] }];
  expect(publish(CIS, buildVirtualServer({ pools }))).toMatchObject([
    { service: 'shop/web', weight: 100 },
    { service: 'shop/next', servicePort: 80, weight: 0 },
  ]);
});

test('shares a publication among the instances that agree on its address', () => {
  const instances = [1, 1, 2].map((octet, index) =>
    buildCis(['--ingress-class=edge', `--default-ingress-ip=192.0.2.${octet}`], {
      name: `cis-${index}`,
    }),
  );
  const publications = publish(
    ...instances,
    buildIngress('a', {}, { 'kubernetes.io/ingress.class': 'edge' }),
  );
  expect(publications.map(({ address, watchers }) => [address, watchers.length])).toEqual([
    ['192.0.2.1', 2],
    ['192.0.2.2', 1],
  ]);
});

test('does not attribute an Ingress without a sign of F5 to a CIS whose class is unknown', () => {
  expect(
    publish(
      buildCis(['--ingress-class=$(CLASS)']),
      buildIngress('a', { ingressClassName: 'nginx' }, {}),
    ),
  ).toMatchObject([{ watchers: [], resource: { hasF5Sign: false } }]);
});
