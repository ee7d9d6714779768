/** Reads the fields that the custom resources of CIS have in common. */

import { readInteger, readList, readPort, readText } from '../fields.ts';
import {
  type Backend,
  qualifyService,
  type ResourceFields,
  type ResourceParts,
  readWeight,
} from '../reader.ts';

export function readCustomResource({
  labels,
  spec,
  status,
}: ResourceParts): Omit<ResourceFields, 'rules'> {
  // Before 2.18.1, CIS reports no failures in the status.
  const state = readText(status, 'status')?.toUpperCase();
  const error = readText(status, 'error');
  const hasFailed = state === 'ERROR' || (state === 'PENDING' && error !== undefined);
  return {
    hasF5Sign: true,
    labels,
    address: readText(spec, 'virtualServerAddress'),
    ipamLabel: readText(spec, 'ipamLabel'),
    hostGroup: readText(spec, 'hostGroup'),
    partition: readText(spec, 'partition'),
    routeDomain: readInteger(spec, 'bigipRouteDomain') || undefined,
    statusAddress: readText(status, 'vsAddress'),
    statusError: hasFailed ? (error ?? '') : undefined,
  };
}

/** Lists the Services of a pool. A pool that names none yields one backend without a Service. */
export function readPoolBackends(pool: unknown, namespace: string): Backend[] {
  const clusterBackends = readList(pool, 'multiClusterServices');
  const backends =
    clusterBackends.length > 0 ? clusterBackends : [pool, ...readList(pool, 'alternateBackends')];

  const staticAddresses = readList(pool, 'staticPoolMembers').flatMap(
    (member) => readText(member, 'address') ?? [],
  );

  return backends.map((backend) => {
    const serviceNamespace =
      readText(backend, 'serviceNamespace') ?? readText(backend, 'namespace') ?? namespace;
    const cluster = readText(backend, 'clusterName');
    return {
      service: qualifyService(serviceNamespace, readText(backend, 'service')),
      servicePort: readPort(backend, 'servicePort') ?? readPort(pool, 'servicePort'),
      ...readWeight(backend, backends.length),
      ...(cluster === undefined ? {} : { cluster }),
      ...(staticAddresses.length > 0 && { staticAddresses }),
    };
  });
}
