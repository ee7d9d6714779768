import { filterCompactly } from '../../../util/filter-compactly.ts';
import { oncePerObject } from '../../../util/once-per-object.ts';
import { listCisPoolNames, listPoolNameForms } from '../../cis/pool-names.ts';
import { getObjectName } from '../../model/bigip/full-paths.ts';
import type { PoolMember } from '../../model/bigip/objects.ts';
import type { KubeService, KubeServicePort } from '../../model/service.ts';
import { type ServiceIndex, toCanonicalIP } from './service-index.ts';

/** The Service behind a pool, as `NAMESPACE/NAME`, and what ties the two together. */
export interface PoolService {
  readonly name: string;
  readonly foundBy: 'publication' | 'labels' | 'name' | 'members';
}

/** Finds the Service behind a pool. Labels and names also work for a pool that is empty, or holds only old addresses. */
export class ServiceDirectory {
  readonly #byName: ReadonlyMap<string, KubeService>;
  readonly #byLabelledPool: ServiceNamesByKey<string>;
  readonly #byCisPoolName: ServiceNamesByKey<string>;
  readonly #byNodePort: ServiceNamesByKey<number>;
  readonly #byLoadBalancerIP: ServiceNamesByKey<string>;
  readonly #endpoints: ServiceIndex | null;
  /** The results of `listPortsNamedByPool`, which is called for each member of a pool. */
  readonly #portsByPoolAndService = new Map<string, readonly KubeServicePort[]>();

  constructor(services: readonly KubeService[], endpoints: ServiceIndex | null) {
    this.#endpoints = endpoints;
    this.#byName = new Map(services.map((service) => [service.name, service]));
    this.#byLabelledPool = indexServiceNames(services, ({ labelledPool }) =>
      labelledPool ? [labelledPool] : [],
    );
    this.#byCisPoolName = indexByCisPoolName(services);
    this.#byNodePort = indexServiceNames(services, ({ ports }) =>
      ports.flatMap(({ nodePort }) => nodePort ?? []),
    );
    this.#byLoadBalancerIP = indexServiceNames(services, ({ loadBalancerIPs = [] }) =>
      loadBalancerIPs.map(toCanonicalIP),
    );
  }

  get(name: string): KubeService | undefined {
    return this.#byName.get(name);
  }

  /** Lists the ports of a Service that a pool's name may stand for. It is all of them unless CIS has put a port into the name. */
  listPortsNamedByPool(
    poolPath: string,
    { name, foundBy }: PoolService,
  ): readonly KubeServicePort[] {
    const service = this.get(name);
    if (service === undefined || foundBy !== 'name') return service?.ports ?? [];
    return this.#portsByPoolAndService.getOrInsertComputed(`${poolPath} ${name}`, () => {
      const forms = new Set(listPoolNameForms(getObjectName(poolPath)));
      return filterCompactly(service.ports, (port) =>
        listCisPoolNames({ ...service, ports: [port] }).some((form) => forms.has(form)),
      );
    });
  }

  /** Lists the Services whose AS3 labels name a pool. */
  listLabelledServices(poolPath: string): readonly string[] {
    return [...(this.#byLabelledPool.get(poolPath) ?? [])];
  }

  /** Of several Services with the same AS3 labels and priority group, CIS uses only one. The members show which. */
  isDisplaced(name: string, poolPath: string, members: readonly PoolMember[]): boolean {
    const rivals = this.listLabelledServices(poolPath).filter(
      (other) => this.get(other)?.poolPriority === this.get(name)?.poolPriority,
    );
    if (rivals.length < 2 || !rivals.includes(name)) return false;

    const hasMember = (service: string) =>
      members.some((member) => this.isMemberOf(service, member));
    return !hasMember(name) && rivals.some(hasMember);
  }

  /** Returns whether CIS would give a pool's name to the pool of some Service. */
  hasCisPoolName(poolPath: string): boolean {
    return listPoolNameForms(getObjectName(poolPath)).some((form) => this.#byCisPoolName.has(form));
  }

  isNodePort(port: number): boolean {
    return this.#byNodePort.has(port);
  }

  /** Recognizes a name such as `web.shop.svc.cluster.local`, whatever the cluster's domain. */
  isServiceDnsName(hostName: string): boolean {
    const [, name, namespace] = /([^.]+)\.([^.]+)\.svc(?:\.|$)/.exec(hostName.toLowerCase()) ?? [];
    return this.#byName.has(`${namespace}/${name}`);
  }

  isLoadBalancerIP(ip: string): boolean {
    return this.#byLoadBalancerIP.has(ip);
  }

  /** Lists every Service to which a pool's labels, name or members point. Several Services can share pods, and a name can fit several. */
  listPossibleServices(
    poolPath: string,
    members: readonly PoolMember[],
    isNodeAddress: (ip: string) => boolean,
  ): ReadonlySet<string> {
    const named = listPoolNameForms(getObjectName(poolPath)).flatMap((form) => [
      ...(this.#byCisPoolName.get(form) ?? []),
    ]);
    const servicesOfMembers = members.flatMap(({ address, port = 0 }) => {
      const ip = toCanonicalIP(address);
      if (!isNodeAddress(ip)) return this.#endpoints?.listServicesOfPod(ip) ?? [];
      return [
        ...(this.#byNodePort.get(port) ?? this.#endpoints?.listServicesByTarget(ip, port) ?? []),
      ];
    });
    return new Set([...this.listLabelledServices(poolPath), ...named, ...servicesOfMembers]);
  }

  /** @param isNodeAddress tells node ports and host ports apart from pod addresses */
  findServiceOfPool(
    poolPath: string,
    members: readonly PoolMember[],
    isNodeAddress: (ip: string) => boolean,
  ): PoolService | null {
    const labelled = pickOnlyName(this.#byLabelledPool.get(poolPath));
    if (labelled) return { name: labelled, foundBy: 'labels' };

    const named = this.findByPoolName(getObjectName(poolPath), members);
    if (named) return { name: named, foundBy: 'name' };

    const matched = this.findByMembers(members, isNodeAddress);
    return matched ? { name: matched, foundBy: 'members' } : null;
  }

  /**
   * CIS replaces several characters by `_`, so two Services can yield the same name. Such a name identifies neither. A name can also fit
   * several Services in different forms, as `web_80_shop_api_example_com` fits `shop/web` and `shop-api/web`. The members then decide.
   */
  private findByPoolName(poolName: string, members: readonly PoolMember[]): string | undefined {
    const candidates = listPoolNameForms(poolName)
      .filter((form) => this.#byCisPoolName.has(form))
      .map((form) => pickOnlyName(this.#byCisPoolName.get(form)));
    const hasMember = (service: string | undefined) =>
      service !== undefined && members.some((member) => this.isMemberOf(service, member));
    return candidates.find(hasMember) ?? candidates[0];
  }

  private isMemberOf(service: string, { address, port = 0 }: PoolMember): boolean {
    const podServices = this.#endpoints?.listServicesOfPod(toCanonicalIP(address)) ?? [];
    return podServices.includes(service) || this.#byNodePort.get(port)?.has(service) === true;
  }

  private findByMembers(
    members: readonly PoolMember[],
    isNodeAddress: (ip: string) => boolean,
  ): string | undefined {
    const targets = members.map(({ address, port = 0 }) => ({ ip: toCanonicalIP(address), port }));
    const pods = targets.filter(({ ip }) => !isNodeAddress(ip));
    const podIPs = new Set(pods.map(({ ip }) => ip));
    const podService = this.#endpoints?.findBestMatchingServicePort(podIPs, pods[0]?.port)?.service;
    if (podService) return podService;

    const services = targets.map(({ ip, port }) =>
      isNodeAddress(ip)
        ? (pickOnlyName(this.#byNodePort.get(port)) ??
          this.#endpoints?.listServicesByTarget(ip, port)[0])
        : this.findByLoadBalancer(ip, port),
    );
    return services.find((service) => service !== undefined);
  }

  /** Several Services can share a load balancer address, each with its own ports. */
  private findByLoadBalancer(ip: string, memberPort: number): string | undefined {
    const names = [...(this.#byLoadBalancerIP.get(ip) ?? [])];
    if (names.length === 1) return names[0];
    return names.find((name) => this.get(name)?.ports.some(({ port }) => port === memberPort));
  }
}

type ServiceNamesByKey<Key> = ReadonlyMap<Key, ReadonlySet<string>>;

/** Each Service has dozens of possible pool names, so all directories of the same Services share this index. */
const indexByCisPoolName = oncePerObject((services: readonly KubeService[]) =>
  indexServiceNames(services, listCisPoolNames),
);

function indexServiceNames<Key>(
  services: readonly KubeService[],
  listKeys: (service: KubeService) => readonly Key[],
): ServiceNamesByKey<Key> {
  const namesByKey = new Map<Key, ReadonlySet<string>>();
  for (const service of services) {
    // Most keys belong to a single Service, so they can share one set.
    const onlyThisName = new Set([service.name]);
    for (const key of listKeys(service)) {
      const otherNames = namesByKey.get(key);
      namesByKey.set(key, otherNames ? new Set(otherNames).add(service.name) : onlyThisName);
    }
  }
  return namesByKey;
}

function pickOnlyName(names: ReadonlySet<string> | undefined): string | undefined {
  return names?.size === 1 ? [...names][0] : undefined;
}
