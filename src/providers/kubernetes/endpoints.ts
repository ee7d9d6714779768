// Kubernetes before 1.21 does not serve EndpointSlices in discovery.k8s.io/v1. Its Endpoints are converted to that form, so that no other
// code has to know them.

import type { V1EndpointAddress, V1Endpoints } from '@kubernetes/client-node';
import type { KubeService } from '../../core/model/service.ts';
import { groupBy } from '../../util/group-by.ts';
import {
  BUILT_IN_CONTROLLER,
  CONTROLLER_LABEL,
  type EndpointSlice,
  SERVICE_NAME_LABEL,
} from './endpoint-slices.ts';

export const ENDPOINTS_PATH = '/api/v1/endpoints';

/**
 * Returns one slice for each subset and address family. The slices are custom if the Service has no selector.
 *
 * @param services the Services by `NAMESPACE/NAME`. Kubernetes ignores Endpoints without a Service, such as the locks of leader election.
 */
export function convertToSlices(
  { metadata, subsets }: V1Endpoints,
  services: ReadonlyMap<string, KubeService>,
): EndpointSlice[] {
  const { namespace = 'default', name = '' } = metadata ?? {};
  const service = services.get(`${namespace}/${name}`);
  if (service === undefined) return [];

  const labels = {
    [SERVICE_NAME_LABEL]: name,
    ...(service.selector !== undefined && { [CONTROLLER_LABEL]: BUILT_IN_CONTROLLER }),
  };
  return (subsets ?? []).flatMap(({ addresses, notReadyAddresses, ports = [] }) => {
    const allEndpoints = [
      ...(addresses ?? []).map((address) => convertAddress(address, true)),
      ...(notReadyAddresses ?? []).map((address) => convertAddress(address, false)),
    ];
    const endpointsByFamily = groupBy(allEndpoints, ({ addresses: [ip] }) => ip?.includes(':'));
    return [...endpointsByFamily.values()].map((endpoints) => ({
      metadata: { namespace, labels },
      ports,
      endpoints,
      omitsTerminating: true,
    }));
  });
}

function convertAddress(
  { ip, nodeName, targetRef }: V1EndpointAddress,
  ready: boolean,
): NonNullable<EndpointSlice['endpoints']>[number] {
  return {
    addresses: [ip],
    conditions: { ready },
    ...(nodeName && { nodeName }),
    ...(targetRef && { targetRef }),
  };
}
