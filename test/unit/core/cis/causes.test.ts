import { expect, test } from 'vitest';
import { CauseFinder, preventsPublication } from '../../../../src/core/cis/causes.ts';
import { listPublications } from '../../../../src/core/cis/publications.ts';
import {
  buildCis,
  buildCluster,
  buildIngress,
  buildVirtualServer,
  CRD_MODE,
  type KubeObject,
  listCauseIds,
  WEB_POOL,
  WEB_SERVICE,
} from './cluster.ts';

const findCauses = (...objects: KubeObject[]) =>
  listCauseIds(buildCluster([WEB_SERVICE, ...objects]));
const CIS = buildCis([CRD_MODE]);

test.each([
  [[CRD_MODE, '--namespace=$(NAMESPACE)']],
  [[CRD_MODE, '--namespace-label=team=a']],
  [[CRD_MODE, '--custom-resource-label', '$(LABEL)']],
  [['--custom-resource-mode=$(MODE)']],
  [['-c', 'k8s-bigip-ctlr --namespace=other $EXTRA_ARGS']],
])('does not call a resource unwatched if %j leaves that open', (args) => {
  expect(findCauses(buildCis(args), buildVirtualServer())).toEqual([]);
});

test('does not call a resource unwatched if CIS is not visible, or comes from an old bundle', () => {
  const cluster = buildCluster([CIS, WEB_SERVICE, buildVirtualServer({}, { labels: {} })]);
  const deployments = cluster.deployments.map(({ settings: _, ...cis }) => cis);
  expect(listCauseIds(cluster)).toEqual(['not-watched']);
  expect(listCauseIds({ ...cluster, deployments })).toEqual([]);
  expect(listCauseIds({ ...cluster, deployments: [] })).toEqual([]);
});

test('does not call a class or Service missing if it was not read', () => {
  const {
    resources: { resources },
    deployments,
  } = buildCluster([buildCis([]), buildIngress('a', { ingressClassName: 'f5' })]);
  expect(
    listCauseIds({ resources: { resources, unread: [] }, deployments, services: null }),
  ).toEqual([]);
});

test.each([
  ['b', []],
  ['c', ['not-watched']],
])('applies --namespace-label to a namespace of team %s', (team, expected) => {
  const objects = [
    buildCis([CRD_MODE, '--namespace-label=team in (a, b)']),
    WEB_SERVICE,
    buildVirtualServer(),
  ];
  expect(listCauseIds(buildCluster(objects, { namespaceLabels: { shop: { team } } }))).toEqual(
    expected,
  );
});

test.each([
  ['2.2.0', 'cis-unavailable'],
  ['2.5.0', 'cis-unavailable'],
  ['latest', 'cis-unavailable'],
  ['2.13.1', 'not-watched'],
])('explains an Ingress without a class under a stopped CIS %s as %s', (version, cause) => {
  expect(findCauses(buildCis([], { version, availableReplicas: 0 }), buildIngress('a'))).toEqual([
    cause,
  ]);
});

test('needs only one available instance that watches the resource', () => {
  const stopped = buildCis([CRD_MODE], { name: 'stopped', availableReplicas: 0 });
  expect(findCauses(stopped, CIS, buildVirtualServer())).toEqual([]);
  expect(findCauses(stopped, buildCis([]), buildVirtualServer())).toEqual(['cis-unavailable']);
});

test('reports a Service in an unwatched namespace', () => {
  const resource = buildVirtualServer(
    { pools: [{ ...WEB_POOL, serviceNamespace: 'shop' }] },
    { namespace: 'edge' },
  );
  expect(findCauses(buildCis([CRD_MODE, '--namespace=edge']), resource)).toEqual([
    'service-not-watched',
  ]);
  expect(
    findCauses(buildCis([CRD_MODE, '--namespace', 'shop', '--namespace=edge']), resource),
  ).toEqual([]);
});

test('does not call a Service missing if another cluster may have it', () => {
  const resource = buildVirtualServer({ pools: [{ ...WEB_POOL, service: 'remote' }] });
  expect(findCauses(buildCis([CRD_MODE, '--multi-cluster-mode=primary']), resource)).toEqual([]);
});

test.each([
  ['another path', { pools: [{ ...WEB_POOL, path: '/b' }] }, []],
  ['another port', { host: 'b.test', virtualServerHTTPPort: 81 }, []],
  ['another route domain', { host: 'b.test', virtualServerAddress: '192.0.2.1%2' }, []],
  ['the same path', {}, ['conflict']],
  ['another host', { host: 'b.test' }, ['conflict']],
])('tells sharing from a conflict for a second VirtualServer with %s', (_, spec, expected) => {
  expect(
    findCauses(CIS, buildVirtualServer(), buildVirtualServer(spec, { name: 'second' })),
  ).toEqual(expected);
});

test('reports a host that two namespaces share without a host group', () => {
  const second = buildVirtualServer(
    { pools: [{ ...WEB_POOL, path: '/b', serviceNamespace: 'shop' }] },
    { namespace: 'edge' },
  );
  expect(findCauses(CIS, buildVirtualServer(), second)).toEqual(['conflict']);
});

test('lets Ingresses share an address', () => {
  const annotations = { 'kubernetes.io/ingress.class': 'f5' };
  expect(
    findCauses(
      buildCis(['--default-ingress-ip=192.0.2.1']),
      buildIngress('a', {}, annotations),
      buildIngress('b', {}, annotations),
    ),
  ).toEqual([]);
});

test('finds no conflict with a resource that is unwatched, or meant for another BIG-IP', () => {
  const objects = [
    buildCis([CRD_MODE, '--bigip-url=a']),
    buildVirtualServer(),
    buildVirtualServer({ host: 'b.test' }, { name: 'second', labels: { site: 'b' } }),
  ];
  const buildSecondCis = (host: string) =>
    buildCis([CRD_MODE, '--custom-resource-label=site=b', `--bigip-url=${host}`], {
      name: 'second',
    });
  expect(findCauses(...objects)).toEqual(['not-watched']);
  expect(findCauses(...objects, buildSecondCis('b'))).toEqual([]);
  expect(findCauses(...objects, buildSecondCis('a'))).toEqual(['conflict']);
});

test.each([
  ['a missing label', [buildVirtualServer({}, { labels: {} })], true],
  ['a missing address', [buildVirtualServer({ virtualServerAddress: undefined })], true],
  [
    'two addresses for one host',
    [
      buildVirtualServer(),
      buildVirtualServer({ virtualServerAddress: '198.51.100.99' }, { name: 'second' }),
    ],
    true,
  ],
  [
    'a missing Service, which leaves an empty pool',
    [buildVirtualServer({ pools: [{ ...WEB_POOL, service: 'gone' }] })],
    false,
  ],
])('says whether %s certainly prevents publication', (_, resources, isCertain) => {
  const cluster = buildCluster([CIS, WEB_SERVICE, ...resources]);
  const publications = listPublications(cluster);
  const finder = new CauseFinder(cluster, publications);

  const results = publications.flatMap((publication) => {
    const cause = finder.findWithoutBigip(publication);
    return cause ? [preventsPublication(cause, publication)] : [];
  });
  expect(new Set(results)).toEqual(new Set([isCertain]));
});
