import { readField, readInteger } from '../fields.ts';
import {
  EMPTY_RULE,
  type ResourceFields,
  type ResourceParts,
  readHost,
  readProtocol,
} from '../reader.ts';
import { readCustomResource, readPoolBackends } from './custom-resource.ts';

export function readTransportServer(parts: ResourceParts): ResourceFields {
  const { namespace, spec } = parts;
  const rules = readPoolBackends(readField(spec, 'pool'), namespace).map((backend) => ({
    ...EMPTY_RULE,
    ...backend,
    port: readInteger(spec, 'virtualServerPort') ?? null,
    protocol: readProtocol(spec, 'type'),
    host: readHost(spec),
  }));
  return { ...readCustomResource(parts), rules };
}
