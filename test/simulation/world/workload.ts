/** The pods of the cluster's one Service: which of them are pool members, and what its EndpointSlices list. */
import { sliceOf } from '../../support/kubernetes/slices.ts';
import type { SiteOptions } from '../histories/history.ts';
import { formatPodSubnet, isIpv6, listPodAddresses } from './addresses.ts';
import type { Cluster, NodeRecord } from './cluster.ts';
import type { View } from './lease-source.ts';

export const POD_PORT = 80;
export const NODE_PORT = 30080;

export class Workload {
  private readonly options: SiteOptions;
  private readonly cluster: Cluster;
  private readonly getTime: () => number;
  /** While the pods restart, they keep their addresses and stay in the pool, but fail their monitors. */
  restartEndsAt = 0;

  constructor(options: SiteOptions, cluster: Cluster, getTime: () => number) {
    this.options = options;
    this.cluster = cluster;
    this.getTime = getTime;
  }

  get isRestarting(): boolean {
    return this.getTime() < this.restartEndsAt;
  }

  listMembers(): string[] {
    const { members, pooledPods = 'all', poolFollowsPods } = this.options;
    if (members === 'none') return [];
    const subnets = poolFollowsPods
      ? this.#listOccupiedNodes().flatMap((record) => record.subnets)
      : this.cluster.subnets;
    const pods = subnets
      .filter((subnet) => pooledPods === 'all' || !isIpv6(subnet))
      .flatMap(listPodAddresses);
    return pooledPods === 'one' ? pods.slice(0, 1) : pods;
  }

  /** Lists the pod IPs in a subnet. The other cluster has its pods at other addresses, apart from those that it shares. */
  listPods(subnet: string, source: View['source']): string[] {
    const addresses = listPodAddresses(subnet);
    const sharedPodIps = this.options.otherCluster?.sharedPodIps;
    if (source !== 'other-cluster' || sharedPodIps === 'all') return addresses;

    const sharedAddress = sharedPodIps === 'one' ? listPodAddresses(formatPodSubnet(0))[0] : null;
    return addresses.map((address) =>
      address === sharedAddress ? address : address.replace(/0$/, '7'),
    );
  }

  getPodPort(source: View['source']): number {
    return source === 'other-cluster' ? (this.options.otherCluster?.podPort ?? POD_PORT) : POD_PORT;
  }

  buildService({ source }: View): object {
    const port = { protocol: 'TCP', port: POD_PORT, targetPort: this.getPodPort(source) };
    const spec = this.options.nodePorts
      ? { type: 'NodePort', ports: [{ ...port, nodePort: NODE_PORT }] }
      : { type: 'ClusterIP', ports: [port] };
    return { metadata: { name: 'web', namespace: 'shop' }, spec };
  }

  /** Builds one EndpointSlice for each address family. */
  buildSlices({ source, records }: View): object[] {
    const nodes = source === 'truth' ? this.#listOccupiedNodes() : (records ?? []);
    const pods = nodes.flatMap(({ name, subnets, isReady }) =>
      subnets.flatMap((subnet) =>
        this.listPods(subnet, source).map((address) => ({
          address,
          name,
          ready:
            source === 'truth' ? !this.isRestarting && !!this.cluster.findHost(subnet) : isReady,
        })),
      ),
    );
    return ['IPv4', 'IPv6'].flatMap((addressType) => {
      const ownPods = pods.filter(({ address }) => isIpv6(address) === (addressType === 'IPv6'));
      if (ownPods.length === 0) return [];
      const slice = sliceOf('web', Object.fromEntries(ownPods.map((p) => [p.address, p.name])));
      const readyAddresses = new Set(
        ownPods.filter(({ ready }) => ready).map(({ address }) => address),
      );
      const endpoints = slice.endpoints.map((endpoint) => ({
        ...endpoint,
        conditions: { ready: endpoint.addresses.some((address) => readyAddresses.has(address)) },
      }));
      return { ...slice, addressType, ports: [{ port: this.getPodPort(source) }], endpoints };
    });
  }

  /** Lists the nodes that have pods. The pods of a node that has crashed exist until it leaves or rejoins. */
  #listOccupiedNodes(): NodeRecord[] {
    return this.cluster.machines
      .filter(
        ({ isRunning, isRegistered, isLeftover }) => isRunning || (isRegistered && !isLeftover),
      )
      .map(({ record }) => record);
  }
}
