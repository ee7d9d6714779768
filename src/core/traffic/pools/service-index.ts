/** Finds the Service that a pool belongs to from the addresses of its members. Pool names differ between CIS modes and releases. */

import { groupBy } from '../../../util/group-by.ts';
import { addressToString, parseAddress } from '../../../util/net/address.ts';
import { stripRouteDomainAndMask } from '../../model/bigip/addresses.ts';
import type { ServiceSlice } from '../../model/pod.ts';

/**
 * The pods that one pool would contain: those that serve one port of a Service in one address family. The ports of a
 * Service can have different pods, because a pod that lacks a named target port does not serve that port.
 */
interface ServicePort {
  readonly service: string;
  readonly ready: Set<string>;
  readonly targetPorts: readonly number[];
}

export interface ServicePod {
  readonly ip: string;
  readonly isReady: boolean;
  /** Undefined in support bundles up to 0.7. */
  readonly isTerminating: boolean | undefined;
  /** Undefined in support bundles up to 0.6. */
  readonly node: string | undefined;
}

/** The readiness and ports that one EndpointSlice lists for a pod. */
interface Endpoint {
  readonly isReady: boolean;
  readonly service: string;
  readonly servicePorts: readonly ServicePort[];
  readonly nodeByIP: ServiceSlice['nodeByIP'];
  /** The ports on which the Service sends traffic to the pod. Empty if they are unknown. */
  readonly targetPorts: readonly number[];
}

/** Converts an address in BIG-IP notation to the canonical form that EndpointSlices use. */
export function toCanonicalIP(bigipAddress: string): string {
  // An IPv4 address has only one valid notation.
  const isIpv6OrHasSuffix = /[:%/]/.test(bigipAddress);
  if (!isIpv6OrHasSuffix) return bigipAddress;

  const address = parseAddress(stripRouteDomainAndMask(bigipAddress));
  return address === null ? bigipAddress : addressToString(address);
}

/** An index of EndpointSlices by pod IP. All addresses are in canonical form, without a route domain. */
export class ServiceIndex {
  /** True if an address that no slice lists may still belong to a terminating pod. */
  readonly omitsTerminatingPods: boolean;
  readonly #endpointsByAddress = new Map<string, Endpoint[]>();
  readonly #slicesByService: ReadonlyMap<string, readonly ServiceSlice[]>;
  readonly #addressesWithoutPod: ReadonlySet<string>;

  constructor(slices: readonly ServiceSlice[]) {
    this.omitsTerminatingPods = slices.some(({ omitsTerminating }) => omitsTerminating);
    this.#addressesWithoutPod = new Set(
      slices.flatMap(({ withoutPod = [] }) => withoutPod.map(toCanonicalIP)),
    );
    this.#slicesByService = groupBy(slices, ({ service }) => service);
    const servicePortsByKey = new Map<string, ServicePort>();
    for (const { service, ports, targetPorts = [], ready, notReady, nodeByIP } of slices) {
      // All addresses in a slice have the same family.
      const family = (ready[0] ?? notReady[0])?.includes(':') ? 'ipv6' : 'ipv4';
      const servicePorts = [...new Set(ports.length > 0 ? ports : [''])].map((port) => {
        const key = `${service} ${port} ${family}`;
        const servicePort = servicePortsByKey.getOrInsertComputed(key, () => ({
          service,
          targetPorts,
          ready: new Set(),
        }));
        for (const address of ready) servicePort.ready.add(address);
        return servicePort;
      });

      this.addEndpoint({ isReady: true, service, servicePorts, targetPorts, nodeByIP }, ready);
      this.addEndpoint({ isReady: false, service, servicePorts, targetPorts, nodeByIP }, notReady);
    }
  }

  private addEndpoint(endpoint: Endpoint, addresses: readonly string[]): void {
    for (const address of addresses) {
      // Unlike `push` on an empty array, a literal reserves no spare room, which would add up over thousands of pods.
      const endpoints = this.#endpointsByAddress.get(address);
      if (endpoints) endpoints.push(endpoint);
      else this.#endpointsByAddress.set(address, [endpoint]);
    }
  }

  private listServicePorts(address: string): Iterable<ServicePort> {
    const endpoints = this.#endpointsByAddress.get(address) ?? [];
    if (endpoints.length <= 1) return endpoints[0]?.servicePorts ?? [];
    return new Set(endpoints.flatMap(({ servicePorts }) => servicePorts));
  }

  /** Lists the pods of one or more Services. A dual-stack pod counts once. */
  listPods(...services: readonly string[]): readonly ServicePod[] {
    const slices = services.flatMap((service) => this.#slicesByService.get(service) ?? []);
    const pods = slices.flatMap(({ ready, notReady, nodeByIP, terminating }) => [
      ...notReady.map((ip) => ({
        ip,
        isReady: false,
        isTerminating: terminating?.includes(ip),
        node: nodeByIP?.[ip],
      })),
      ...ready.map((ip) => ({ ip, isReady: true, isTerminating: false, node: nodeByIP?.[ip] })),
    ]);
    const distinctPods = [...new Map(pods.map((pod) => [pod.ip, pod])).values()];
    const ipv4Pods = distinctPods.filter(({ ip }) => !ip.includes(':'));
    return ipv4Pods.length > 0 ? ipv4Pods : distinctPods;
  }

  /** Lists the Services that select the pod with an address. */
  listServicesOfPod(address: string): readonly string[] {
    return (this.#endpointsByAddress.get(address) ?? []).map(({ service }) => service);
  }

  /** Returns whether a pod of any Service has the address, whether or not the pod is ready. */
  hasPod(address: string): boolean {
    return this.#endpointsByAddress.has(address);
  }

  /** Returns whether a Service lists an address without a reference to a Pod. Such an endpoint may lie outside the cluster. */
  hasEndpointWithoutPod(address: string): boolean {
    return this.#addressesWithoutPod.has(address);
  }

  isEndpointWithoutPodOf(services: readonly string[], address: string): boolean {
    if (!this.hasEndpointWithoutPod(address)) return false;
    const slices = services.flatMap((service) => this.#slicesByService.get(service) ?? []);
    return slices.some(({ withoutPod }) => withoutPod?.map(toCanonicalIP).includes(address));
  }

  /** Returns whether `listPods` covers all endpoints of some Services. Otherwise, they can serve clients without a ready pod. */
  areAllEndpointsPods(...services: readonly string[]): boolean {
    const slices = services.flatMap((service) => this.#slicesByService.get(service) ?? []);
    return slices.every(({ withoutPod }) => withoutPod === undefined);
  }

  /**
   * Returns whether the pod with an address is ready, or null if no Service has such a pod. If a terminating pod and a ready
   * pod share the address, the ready pod counts.
   *
   * @param port selects among the host-network pods of a node, which all have the node's address
   */
  isPodReady(address: string, port?: number): boolean | null {
    const onAnyPort = this.#endpointsByAddress.get(address) ?? [];
    const endpoints =
      port === undefined
        ? onAnyPort
        : onAnyPort.filter(({ targetPorts }) => targetPorts.includes(port));
    return endpoints.length === 0 ? null : endpoints.some(({ isReady }) => isReady);
  }

  /** Returns the name of the Node that runs the pod with an address. A ready pod counts before one that is terminating. */
  findNodeOfPod(address: string): string | undefined {
    const endpoints = this.#endpointsByAddress.get(address) ?? [];
    const endpoint = endpoints.find(({ isReady }) => isReady) ?? endpoints[0];
    return endpoint?.nodeByIP?.[address];
  }

  /** Lists the Services that send traffic to an address and port, such as those of a host-network pod. */
  listServicesByTarget(address: string, port: number): string[] {
    const endpoints = this.#endpointsByAddress.get(address) ?? [];
    return endpoints
      .filter(({ targetPorts }) => targetPorts.includes(port))
      .map(({ service }) => service);
  }

  /** Lists the ports on which Services send traffic to a pod. The list is empty if they are unknown. */
  listTargetPorts(address: string): readonly number[] {
    const endpoints = this.#endpointsByAddress.get(address) ?? [];
    const ports = new Set(endpoints.flatMap(({ targetPorts }) => targetPorts));
    return [...ports].sort((a, b) => a - b);
  }

  /** Returns whether the target ports of a pod are known, and `port` is not among them. */
  isWrongPort(address: string, port: number | undefined): boolean {
    if (port === undefined) return false;
    const endpoints = this.#endpointsByAddress.get(address) ?? [];
    const arePortsKnown = endpoints.some(({ targetPorts }) => targetPorts.length > 0);
    return arePortsKnown && !endpoints.some(({ targetPorts }) => targetPorts.includes(port));
  }

  /**
   * Finds the Service port whose pods include the most of a pool's addresses. Several Services can select the same pods, so a tie goes to
   * the one that targets the members' port, and then to the one with the fewest ready pods outside the pool.
   */
  findBestMatchingServicePort(
    addresses: ReadonlySet<string>,
    memberPort = 0,
  ): ServicePort | undefined {
    const scores = new Map<ServicePort, { shared: number; missing: number }>();
    for (const address of addresses) {
      for (const servicePort of this.listServicePorts(address)) {
        const score = scores.getOrInsert(servicePort, {
          shared: 0,
          missing: servicePort.ready.size,
        });
        score.shared++;
        if (servicePort.ready.has(address)) score.missing--;
      }
    }
    const rankPort = ({ targetPorts }: ServicePort) => (targetPorts.includes(memberPort) ? 0 : 1);
    const [best] = [...scores].sort(
      ([first, a], [second, b]) =>
        b.shared - a.shared || rankPort(first) - rankPort(second) || a.missing - b.missing,
    );
    return best?.[0];
  }
}
