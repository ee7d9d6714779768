import { type Subnet, subnetContains } from '../../util/net/address.ts';
import { getLastSubnetBase, toAddressSet } from '../../util/net/cidr.ts';
import type { Lease } from '../flannel/lease.ts';
import type { AllocationRange } from '../flannel/network-config.ts';
import type { ObservedState } from '../model/state.ts';
import type { Site } from '../site/site.ts';
import { getObservedLeases, storesSubnetsInKubernetes } from './leases.ts';

/** The input for one chart of used and free subnets: a pod network with its allocation range, and its leases. */
export interface MappedNetwork {
  readonly range: AllocationRange;
  readonly leases: readonly Lease[];
}

/**
 * Lists the pod networks for which a chart of used and free subnets can be drawn.
 *
 * @param site null without a site file
 * @returns null if the leases were not read; an empty list if flannel rejects the network config
 */
export function listMappedNetworks(
  observed: ObservedState,
  site: Site | null,
): readonly MappedNetwork[] | null {
  const leases = getObservedLeases(observed, site);
  if (leases === null) return null;
  if (site !== null && storesSubnetsInKubernetes(site)) {
    return site.network.pods.map((network) => buildKubernetesChartInput(network, leases, site));
  }

  const config = observed.etcd.state === 'read' ? observed.etcd.value.keys.config : null;
  return [config?.ipv4, config?.ipv6].flatMap((range) => (range ? [{ range, leases }] : []));
}

/**
 * Builds the input of the subnet chart for a pod network that Kubernetes allocates from. The whole network is the allocation
 * range, and the subnet length is inferred from the nodes' subnets.
 */
function buildKubernetesChartInput(
  network: Subnet,
  allLeases: readonly Lease[],
  { network: { config, pods: podNetworks } }: Site,
): MappedNetwork {
  const { family } = network;
  const otherNetworks = podNetworks.filter((podNetwork) => podNetwork !== network);
  const isInOtherNetwork = (subnet: Subnet) =>
    otherNetworks.some((other) => subnetContains(other, subnet));
  const leases = allLeases.map((lease) => ({
    ...lease,
    subnets: lease.subnets.filter((subnet) => !isInOtherNetwork(subnet)),
  }));

  const leasedSubnets = allLeases
    .flatMap(({ subnets }) => subnets)
    .filter((subnet) => subnet.family === family);
  const sample =
    leasedSubnets.find((subnet) => subnetContains(network, subnet)) ?? leasedSubnets[0];
  const configuredRange = family === 4 ? config.ipv4 : config.ipv6;
  const subnetLen = Math.max(sample?.length ?? configuredRange?.subnetLen ?? 0, network.length);

  const subnetMin = toAddressSet(network).getFirst().getValue();
  const subnetMax = getLastSubnetBase(network, subnetLen);
  return { range: { family, network, subnetLen, subnetMin, subnetMax }, leases };
}
