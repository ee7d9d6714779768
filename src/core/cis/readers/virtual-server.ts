import type { ResourceRule } from '../../model/cis-resource.ts';
import { readField, readInteger, readList, readText, readTexts } from '../fields.ts';
import { applyToWebPorts, type ResourceFields, type ResourceParts, readHost } from '../reader.ts';
import { readCustomResource, readPoolBackends } from './custom-resource.ts';

export function readVirtualServer(parts: ResourceParts): ResourceFields {
  const { namespace, spec } = parts;
  const aliases = readTexts(spec, 'hostAliases').map((alias) => alias.toLowerCase());
  const hosts = [...new Set([readHost(spec), ...aliases])];

  const rules: Partial<ResourceRule>[] = readList(spec, 'pools').flatMap((pool) => {
    const declaredPath = readText(pool, 'path') ?? null;
    // With `rewriteAppRoot`, the root path only redirects, and its pool serves the target of the redirect.
    const path = declaredPath === '/' ? (readText(spec, 'rewriteAppRoot') ?? '/') : declaredPath;
    return readPoolBackends(pool, namespace).map((backend) => ({ ...backend, path }));
  });
  // The default pool can also be an existing pool of the BIG-IP, which does not belong to the cluster.
  const defaultPool = readField(spec, 'defaultPool');
  if (defaultPool && readText(defaultPool, 'reference') !== 'bigip') {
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
