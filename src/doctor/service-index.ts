/** Finds the Service that a pool belongs to from the addresses of its members. Pool names differ between CIS modes and releases. */
import { toPlainAddress } from '../model/bigip/addresses.ts';
import type { ServiceSlice } from '../model/pod.ts';
import type { ObservedState } from '../model/state.ts';
import { addressToString, parseAddress } from '../net/address.ts';

/**
 * The pods that one pool would contain: those that serve one port of a Service in one address family. The ports of a
 * Service can have different pods, because a pod that lacks a named target port does not serve that port.
 */
interface Backend {
  readonly service: string;
  readonly ready: Set<string>;
}

/** The entry of one pod in one EndpointSlice. */
interface Endpoint {
  readonly isReady: boolean;
  /** Empty if the ports are unknown. */
  readonly targetPorts: readonly number[];
}

/** Indexes the cluster's EndpointSlices. Returns null unless all of them were read. */
export function indexServices({ nodes, serviceSlices }: ObservedState): ServiceIndex | null {
  const areSlicesRead = nodes.state === 'read' && typeof serviceSlices === 'object';
  return areSlicesRead ? new ServiceIndex(serviceSlices) : null;
}

/** Converts an address in BIG-IP notation to the canonical form that EndpointSlices use. */
export function toCanonicalIP(bigipAddress: string): string {
  const address = parseAddress(toPlainAddress(bigipAddress));
  return address === null ? bigipAddress : addressToString(address);
}

/** An index of EndpointSlices by pod IP. All addresses are in canonical form, without a route domain. */
export class ServiceIndex {
  readonly #backendsByAddress = new Map<string, Set<Backend>>();
  readonly #endpointsByAddress = new Map<string, Endpoint[]>();

  constructor(slices: readonly ServiceSlice[]) {
    const backendsByKey = new Map<string, Backend>();
    for (const { service, ports, targetPorts = [], ready, notReady } of slices) {
      this.addEndpoint({ isReady: true, targetPorts }, ready);
      this.addEndpoint({ isReady: false, targetPorts }, notReady);

      const addresses = [...ready, ...notReady];
      // All addresses in a slice have the same family.
      const family = addresses[0]?.includes(':') ? 'ipv6' : 'ipv4';
      for (const port of ports.length > 0 ? ports : ['']) {
        const key = `${service} ${port} ${family}`;
        const backend = backendsByKey.get(key) ?? { service, ready: new Set() };
        backendsByKey.set(key, backend);
        for (const address of ready) backend.ready.add(address);
        this.addBackend(backend, addresses);
      }
    }
  }

  private addEndpoint(endpoint: Endpoint, addresses: readonly string[]): void {
    for (const address of addresses) {
      const endpoints = this.#endpointsByAddress.get(address) ?? [];
      endpoints.push(endpoint);
      this.#endpointsByAddress.set(address, endpoints);
    }
  }

  private addBackend(backend: Backend, addresses: readonly string[]): void {
    for (const address of addresses) {
      const backends = this.#backendsByAddress.get(address) ?? new Set();
      this.#backendsByAddress.set(address, backends.add(backend));
    }
  }

  /** Returns whether a pod of any Service has the address, whether or not the pod is ready. */
  hasPod(address: string): boolean {
    return this.#backendsByAddress.has(address);
  }

  /**
   * Returns whether the pod with an address is ready, or null if no Service has such a pod. If a terminating pod and a ready
   * pod share the address, the ready pod counts.
   *
   * @param port selects among the host-network pods of a node, which all have the node's address
   */
  isPodReady(address: string, port?: number): boolean | null {
    const endpoints = (this.#endpointsByAddress.get(address) ?? []).filter(
      ({ targetPorts }) => port === undefined || targetPorts.includes(port),
    );
    return endpoints.length === 0 ? null : endpoints.some(({ isReady }) => isReady);
  }

  /** Lists the ports on which Services send traffic to a pod. The list is empty if they are unknown. */
  listTargetPorts(address: string): readonly number[] {
    const endpoints = this.#endpointsByAddress.get(address) ?? [];
    const ports = new Set(endpoints.flatMap(({ targetPorts }) => targetPorts));
    return [...ports].sort((a, b) => a - b);
  }

  /** Returns whether the target ports of a pod are known, and `port` is not among them. */
  isWrongPort(address: string, port: number | undefined): boolean {
    const targetPorts = this.listTargetPorts(address);
    return port !== undefined && targetPorts.length > 0 && !targetPorts.includes(port);
  }

  /**
   * Finds the backend that has most of the addresses. Several Services can select the same pods, so a tie goes to the
   * backend with the fewest other ready pods.
   */
  findBestMatch(addresses: ReadonlySet<string>): Backend | undefined {
    const scores = new Map<Backend, { shared: number; missing: number }>();
    for (const address of addresses) {
      for (const backend of this.#backendsByAddress.get(address) ?? []) {
        const score = scores.get(backend) ?? { shared: 0, missing: backend.ready.size };
        score.shared++;
        if (backend.ready.has(address)) score.missing--;
        scores.set(backend, score);
      }
    }
    const [best] = [...scores].sort(([, a], [, b]) => b.shared - a.shared || a.missing - b.missing);
    return best?.[0];
  }
}
