import type { ResourceRule } from '../../model/cis-resource.ts';
import { readField, readInteger, readList, readText, readTexts } from '../fields.ts';
import { applyToWebPorts, type ResourceFields, type ResourceParts, readHost } from '../reader.ts';
import { readCustomResource, readPoolBackends } from './custom-resource.ts';

export function readVirtualServer(parts: ResourceParts): ResourceFields {
  const { namespace, spec } = parts;
  const aliases = readTexts(spec, 'hostAliases').map((alias) => alias.toLowerCase());
  const hosts = [...new Set([readHost(spec), ...aliases])];

  const rules: Partial<ResourceRule>[] = readList(spec, 'pools').flatMap((pool) => {
    const path = readText(pool, 'path') ?? null;
    return readPoolBackends(pool, namespace).map((backend) => ({ ...backend, path }));
  });
  // The default pool can also be an existing pool of the BIG-IP, which has no Service.
  const defaultPool = readField(spec, 'defaultPool');
  if (defaultPool) {
    for (const backend of readPoolBackends(defaultPool, namespace))
      rules.push({ ...backend, isDefaultBackend: true });
  }

  const hostRules = hosts.flatMap((host) => rules.map((rule) => ({ ...rule, host })));
  return {
    ...readCustomResource(parts),
    additionalAddresses: readTexts(spec, 'additionalVirtualServerAddresses'),
    rules: applyToWebPorts(hostRules, {
      hasTls: readText(spec, 'tlsProfileName') !== undefined,
      allowsHttp: readText(spec, 'httpTraffic')?.toLowerCase() === 'allow',
      httpPort: readInteger(spec, 'virtualServerHTTPPort'),
      httpsPort: readInteger(spec, 'virtualServerHTTPSPort'),
    }),
  };
}
