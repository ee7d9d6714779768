/** The pods of the cluster's one Service: which of them are pool members, and what its EndpointSlices list. */
import { sliceOf } from '../../support/kubernetes/slices.ts';
import type { SiteOptions } from '../histories/history.ts';
import { isIpv6, listPodAddresses } from './addresses.ts';
import type { Cluster, NodeRecord } from './cluster.ts';
import type { View } from './lease-source.ts';

export const POD_PORT = 80;
export const NODE_PORT = 30080;

export class Workload {
  /** While the pods restart, they keep their addresses and stay in the pool, but fail their monitors. */
  restartEndsAt = 0;

  constructor(
    private readonly options: SiteOptions,
    private readonly cluster: Cluster,
    private readonly getTime: () => number,
  ) {}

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

  buildService(): object {
    const port = { protocol: 'TCP', port: POD_PORT, targetPort: POD_PORT };
    const spec = this.options.nodePorts
      ? { type: 'NodePort', ports: [{ ...port, nodePort: NODE_PORT }] }
      : { type: 'ClusterIP', ports: [port] };
    return { metadata: { name: 'web', namespace: 'shop' }, spec };
  }

  /** Builds one EndpointSlice for each address family. Another cluster has its pods at other addresses of the same subnets. */
  buildSlices({ source, records }: View): object[] {
    const nodes = source === 'truth' ? this.#listOccupiedNodes() : (records ?? []);
    const pods = nodes.flatMap(({ name, subnets, isReady }) =>
      subnets.flatMap((subnet) =>
        listPodAddresses(subnet).map((address) => ({
          address: source === 'other-cluster' ? address.replace(/0$/, '7') : address,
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
      const endpoints = slice.endpoints.map((endpoint, index) => ({
        ...endpoint,
        conditions: { ready: ownPods[index]?.ready },
      }));
      return { ...slice, addressType, ports: [{ port: POD_PORT }], endpoints };
    });
  }

  /** Lists the nodes that have pods. The pods of a node that has crashed exist until it leaves. */
  #listOccupiedNodes(): NodeRecord[] {
    return this.cluster.machines
      .filter(({ isRunning, isRegistered }) => isRunning || isRegistered)
      .map(({ record }) => record);
  }
}
