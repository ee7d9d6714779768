import { expect, it } from 'vitest';
import { listCisPoolNames, listPoolNameForms } from '../../../../src/core/cis/pool-names.ts';
import type { KubeService } from '../../../../src/core/model/service.ts';

const SERVICES = [
  'shop/web',
  'shop-dev/web',
  'shop/web-ui',
  'edge/ingress-nginx',
  'shop/client-ssl',
  'routes/web',
].map(
  (name): KubeService => ({
    name,
    ports: [{ name: 'http-alt', protocol: 'TCP', port: 80, targetPort: 8080 }],
  }),
);

/** Lists the Services that generate the first known form of a pool's name. */
function findServices(poolName: string): string[] {
  const matches = listPoolNameForms(poolName).map((form) =>
    SERVICES.filter((service) => listCisPoolNames(service).includes(form)).map(({ name }) => name),
  );
  return matches.find((names) => names.length > 0) ?? [];
}

it.each([
  ['web_80_shop', 'shop/web'],
  ['web_8080_shop', 'shop/web'],
  ['web_http_alt_shop', 'shop/web'],
  ['web_ui_80_shop', 'shop/web-ui'],
  ['web_80_shop_www_example_com_cluster1', 'shop/web'],
  ['web_80_shop_dev', 'shop-dev/web'],
  ['web_80_shop_dev_www_example_com', 'shop-dev/web'],
  ['ingress_nginx_http_alt_edge_www_example_com', 'edge/ingress-nginx'],
  ['shop_web_80', 'shop/web'],
  ['ingress_shop_web-ui', 'shop/web-ui'],
  ['ingress_shop_web_ui', 'shop/web-ui'],
  ['ingress_shop_cssl', 'shop/client-ssl'],
  ['ingress_shop_store-front_web-ui_80', 'shop/web-ui'],
  ['ingress_shop_store_front_web_80', 'shop/web'],
  ['ingress_shop_dev_store_front_web_http_alt', 'shop-dev/web'],
  ['openshift_shop-dev_web', 'shop-dev/web'],
  ['openshift_shop_dev_web', 'shop-dev/web'],
  ['osrs_web', 'routes/web'],
  ['cfgmap_shop_store.vs_web-ui', 'shop/web-ui'],
])('the pool %s is named after the Service %s', (poolName, service) => {
  expect(findServices(poolName)).toEqual([service]);
});

it.each([
  'web',
  'shop_web',
  'web_81_shop',
  'web_80_shopping',
  'ingress_shop_web_api',
  'openshift_shop_web_api',
])('the pool %s is named after no Service', (poolName) => {
  expect(findServices(poolName)).toEqual([]);
});
