import { expect, it } from 'vitest';
import { parseNodeList } from '../../../../src/providers/kubernetes/parse-node-list.ts';
import { parseKubeService } from '../../../../src/providers/kubernetes/services.ts';
import { serviceOf } from '../../../support/kubernetes/services.ts';

const TENANT_LABELS = { 'cis.f5.com/as3-tenant': 'shop', 'cis.f5.com/as3-app': 'front' };

it('a Service keeps its ports, load balancer addresses, traffic policy and AS3 pool', () => {
  const spec = {
    type: 'LoadBalancer',
    externalTrafficPolicy: 'Local',
    externalIPs: ['192.0.2.9', '192.0.2.8'],
    ports: [
      { name: 'dns', protocol: 'UDP', port: 53, targetPort: 'dns', nodePort: 30053 },
      { name: 'http', port: 80 },
    ],
  };
  const labels = { ...TENANT_LABELS, 'cis.f5.com/as3-pool': 'web_pool' };

  expect(parseKubeService(serviceOf('web', spec, { labels, loadBalancerIP: '192.0.2.8' }))).toEqual(
    {
      name: 'shop/web',
      ports: [spec.ports[0], { name: 'http', protocol: 'TCP', port: 80, targetPort: 80 }],
      loadBalancerIPs: ['192.0.2.8', '192.0.2.9'],
      isTrafficPolicyLocal: true,
      labelledPool: '/shop/front/web_pool',
    },
  );
});

it('a Service names no pool unless it has all three AS3 labels', () => {
  expect(parseKubeService(serviceOf('web', {}, { labels: TENANT_LABELS }))).toEqual({
    name: 'shop/web',
    ports: [{ name: '', protocol: 'TCP', port: 80, targetPort: 8080 }],
  });
});

it('a Node list yields its Services, except DNS aliases and those of other API groups', () => {
  const node = { kind: 'Node', metadata: { name: 'node-11' }, status: {} };
  const parse = (...items: object[]) =>
    parseNodeList(JSON.stringify({ kind: 'List', items: [node, ...items] }), 'nodes.json').services;
  const alias = serviceOf('alias', { type: 'ExternalName' });
  const knative = { ...serviceOf('function'), apiVersion: 'serving.knative.dev/v1' };

  expect(parse(serviceOf('web'), alias, knative)).toMatchObject([{ name: 'shop/web' }]);
  expect(parse()).toBeUndefined();
});
