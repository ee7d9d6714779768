import type { CisResource, ResourceRule } from '../../model/cis-resource.ts';
import type { KubeService } from '../../model/service.ts';
import { readLabels } from '../fields.ts';
import { EMPTY_RULE, type ResourceFields, type ResourceParts, readHost } from '../reader.ts';
import { readCustomResource } from './custom-resource.ts';

/** CIS uses this port of NGINX only for its monitor. */
const READINESS_PORT = 8081;

export function readIngressLink(parts: ResourceParts): ResourceFields {
  const serviceSelector = readLabels(parts.spec, 'selector', 'matchLabels');
  return {
    ...readCustomResource(parts),
    ...(Object.keys(serviceSelector).length > 0 ? { serviceSelector } : {}),
    rules: [{ ...EMPTY_RULE, host: readHost(parts.spec) }],
  };
}

export function listSelectedServices(
  { serviceSelector = {} }: CisResource,
  namespaceServices: readonly KubeService[],
): KubeService[] {
  const requirements = Object.entries(serviceSelector);
  return namespaceServices.filter(({ labels }) =>
    requirements.every(([key, value]) => labels?.[key] === value),
  );
}

/** Returns one rule for each port of the selected Service. Unless exactly one Service matches, the rules name no Service. */
export function listIngressLinkRules(
  resource: CisResource,
  namespaceServices: readonly KubeService[],
): readonly ResourceRule[] {
  const [service, ...otherServices] = listSelectedServices(resource, namespaceServices);
  if (service === undefined || otherServices.length > 0) return resource.rules;

  const ports = new Set(service.ports.map(({ port }) => port));
  ports.delete(READINESS_PORT);
  return resource.rules.flatMap((rule) =>
    [...ports].map(
      (port): ResourceRule => ({
        ...rule,
        port,
        protocol: 'tcp',
        service: service.name,
        servicePort: port,
      }),
    ),
  );
}
