/**
 * Container Ingress Services (CIS) names a pool after its Service:
 *
 * - Custom resources, LoadBalancer Services, and Routes with `--controller-mode`: `SERVICE_PORT_NAMESPACE`. CIS 2.6 still used
 *   `NAMESPACE_SERVICE_PORT`. CIS may append a host, a node label, a cluster or a path.
 * - Other Routes: `openshift_NAMESPACE_SERVICE`.
 * - Ingresses: `ingress_NAMESPACE_INGRESS_SERVICE_PORT`. CIS 2.16 still used `ingress_NAMESPACE_SERVICE`.
 * - ConfigMaps of the cccl agent: `cfgmap_NAMESPACE_CONFIGMAP_SERVICE`.
 *
 * Both functions write a `*` for the part that the Service does not reveal, so that a pool's Service is found by lookups in an index.
 */

import type { ResourceRule } from '../model/cis-resource.ts';
import type { KubeService } from '../model/service.ts';

/** The pools whose names start with one of these words contain the name of an Ingress or a ConfigMap. */
const KINDS_WITH_RESOURCE_NAME = ['ingress', 'cfgmap'];

/** A name such as `SERVICE_PORT_NAMESPACE` has at least this many words. */
const MIN_WORDS_BEFORE_SUFFIX = 3;

/** Lists the names that CIS may give to the pools of a Service, without their partition and folder. */
export function listCisPoolNames({ name, ports }: KubeService): readonly string[] {
  const [namespace, service] = name.split('/');
  // Depending on the resource and the release, CIS uses the port's number, its name or its target port.
  const portIds = [
    ...new Set(ports.flatMap((port) => [port.port, port.targetPort, port.name])),
  ].filter((id) => id !== '');

  const customResourceNames = portIds
    .flatMap((id) => [`${service}_${id}_${namespace}`, `${namespace}_${service}_${id}`])
    .map((poolName) => poolName.replaceAll('-', '_'));
  const ingressNames = [
    `ingress_${namespace}_${service}`,
    ...portIds.map((id) => `ingress_${namespace}_*_${service}_${id}`),
  ];
  const routeName = `openshift_${namespace}_${service}`;

  return [
    ...new Set([
      ...customResourceNames.flatMap((poolName) => [poolName, `${poolName}_*`]),
      // The cccl agent uses these names as they are, and the AS3 agent rewrites them.
      ...ingressNames.flatMap((poolName) => [poolName, rewriteForAs3(poolName)]),
      routeName,
      rewriteForAs3(routeName).replaceAll('openshift_route', 'osr'),
      `cfgmap_${namespace}_*_${service}`,
    ]),
  ];
}

function rewriteForAs3(poolName: string): string {
  return poolName
    .replaceAll('-', '_')
    .replaceAll('client_ssl', 'cssl')
    .replaceAll('server_ssl', 'sssl');
}

/**
 * Lists the forms under which `listCisPoolNames` may know a pool: the name itself, and then the name with a `*` in place of some of its
 * words. The forms that keep most of the name come first.
 */
export function listPoolNameForms(poolName: string): readonly string[] {
  const words = poolName.split('_');
  const replaceWords = (start: number, end: number) =>
    words.toSpliced(start, end - start, '*').join('_');
  const forms: string[] = [];

  for (let start = MIN_WORDS_BEFORE_SUFFIX; start < words.length; start++) {
    forms.push(replaceWords(start, words.length));
  }

  // The name of the resource follows the kind and the namespace. The AS3 agent may have split any part into several words.
  if (KINDS_WITH_RESOURCE_NAME.includes(words[0] ?? '')) {
    for (let start = 2; start < words.length; start++) {
      for (let end = start + 1; end < words.length; end++) forms.push(replaceWords(start, end));
    }
  }
  return [poolName, ...forms.toSorted((a, b) => b.length - a.length)];
}

/** Lists the names that CIS may give to the pool of a resource's backend, even if the Service does not exist. */
export function listBackendPoolNames({ service, servicePort }: ResourceRule): readonly string[] {
  if (service === null) return [];
  const port = { name: `${servicePort}`, protocol: 'TCP', port: 0, targetPort: 0 } as const;
  return listCisPoolNames({ name: service, ports: [port] });
}
