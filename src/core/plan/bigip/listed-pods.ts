import { isAddressInSubnet } from '../../model/bigip/addresses.ts';
import type { PoolMember } from '../../model/bigip/objects.ts';
import { omitCustomSlices } from '../../model/pod.ts';
import { listReadItems } from '../../model/reading.ts';
import type { ObservedState } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import { areEndpointsPending } from '../../traffic/cluster-view.ts';
import { toCanonicalIP } from '../../traffic/pools/service-index.ts';

/** The ports of the pods behind Services, by pod IP. A pod's list is empty if its ports are unknown. */
export type ListedPods = ReadonlyMap<string, readonly number[]>;

/** Indexes the pods in the site's pod network. Returns `pending` if they were not read this time, and `unavailable` if they never can be. */
export function indexListedPods(
  observed: Pick<ObservedState, 'pods' | 'serviceSlices' | 'ignoresPods'>,
  site: Site,
): ListedPods | 'pending' | 'unavailable' {
  const { pods, serviceSlices } = observed;
  if (areEndpointsPending(observed)) return 'pending';
  const source = serviceSlices.state === 'not-requested' ? pods : serviceSlices;
  if (source.state !== 'read') return 'unavailable';

  const endpoints =
    serviceSlices.state === 'read'
      ? omitCustomSlices(serviceSlices.value).flatMap(({ ready, notReady, targetPorts = [] }) =>
          [...ready, ...notReady].map((ip) => ({ ip, targetPorts })),
        )
      : listReadItems(pods).map(({ ip }) => ({ ip, targetPorts: [] }));

  const portsByIP = new Map<string, readonly number[]>();
  for (const { ip, targetPorts } of endpoints) {
    if (!site.network.pods.some((network) => isAddressInSubnet(ip, network))) continue;
    portsByIP.set(ip, [...(portsByIP.get(ip) ?? []), ...targetPorts]);
  }
  return portsByIP;
}

export function matchesPodAddress({ address }: PoolMember, pods: ListedPods): boolean {
  return pods.has(toCanonicalIP(address));
}

/** The address is enough if the member accepts any port, or if the pod's ports are unknown. */
export function matchesPodAddressAndPort({ address, port }: PoolMember, pods: ListedPods): boolean {
  const podPorts = pods.get(toCanonicalIP(address));
  if (podPorts === undefined) return false;
  return port === undefined || podPorts.length === 0 || podPorts.includes(port);
}
