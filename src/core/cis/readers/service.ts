import type { CisResource } from '../../model/cis-resource.ts';
import type { KubeService } from '../../model/service.ts';
import { readInteger, readList, readPort, readText } from '../fields.ts';
import { EMPTY_RULE, type ResourceFields, type ResourceParts, readProtocol } from '../reader.ts';

/** Reads a Service of the type LoadBalancer that asks CIS for an address. */
export function readLoadBalancer({
  name,
  annotations,
  spec,
  status,
}: ResourceParts): ResourceFields | null {
  const address = readText(annotations, 'cis.f5.com/ip');
  const ipamLabel = readText(annotations, 'cis.f5.com/ipamLabel');
  if (readText(spec, 'type') !== 'LoadBalancer' || !(address || ipamLabel)) return null;

  return {
    hasF5Sign: true,
    address,
    ipamLabel,
    statusAddress: readText(readList(status, 'loadBalancer', 'ingress')[0], 'ip'),
    className: readText(spec, 'loadBalancerClass'),
    partition: readText(annotations, 'cis.f5.com/partition'),
    rules: readList(spec, 'ports').map((port) => ({
      ...EMPTY_RULE,
      port: readInteger(port, 'port') ?? null,
      protocol: readProtocol(port, 'protocol'),
      service: name,
      servicePort: readPort(port, 'port'),
    })),
  };
}

/** Reads a Service with AS3 labels. The labels name only a pool, and the rest is in a ConfigMap that is never read. */
export function readAs3Service({
  name,
  labelledPool,
  poolPriority,
}: KubeService): CisResource | null {
  if (labelledPool === undefined) return null;
  return {
    kind: 'Service',
    name,
    hasF5Sign: true,
    poolPath: labelledPool,
    poolPriority,
    partition: labelledPool.split('/')[1],
    rules: [{ ...EMPTY_RULE, service: name }],
  };
}
