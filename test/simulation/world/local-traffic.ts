/** The pools and virtual servers of one BIG-IP: those of the site's cluster, and those of others who share the device. */
import { putMonitor, putPolicy, putVirtualServer } from '../../support/bigip/applications.ts';
import type { ObjectHandler } from '../../support/bigip/objects.ts';
import type { FakeClock } from '../../support/fake-clock.ts';
import type { SiteOptions } from '../histories/history.ts';
import {
  addRouteDomain,
  formatPodSubnet,
  getPodSubnet,
  isIpv6,
  listPodAddresses,
  OTHER_ROUTE_DOMAIN,
} from './addresses.ts';
import type { Cluster } from './cluster.ts';
import { type ForeignServer, reachesForeignServer } from './foreign-server.ts';
import { type Entries, findNextHop, leadsToNode, reachesPod } from './forwarding.ts';
import type { LeaseSource } from './lease-source.ts';
import { type Member, Monitors } from './monitors.ts';
import { NODE_PORT, POD_PORT, type Workload } from './workload.ts';

/** Everything that the pools of a BIG-IP can contain. */
export interface Servers {
  readonly cluster: Cluster;
  readonly workload: Workload;
  readonly leaseSource: LeaseSource;
  readonly foreignServer: ForeignServer | null;
}

const HTTP_MONITOR = '/Common/web_http';
const OLD_STATUS = `${HTTP_MONITOR}:  Response Code: 200 @2026/01/05 10:00:00.`;

interface Pool {
  readonly name: string;
  readonly port: number;
  readonly routeDomain: number;
  readonly isInUse: boolean;
  listMembers(): Iterable<Pick<Member, 'address' | 'state'>>;
}

export class LocalTraffic {
  private readonly options: SiteOptions;
  private readonly servers: Servers;
  private readonly objects: ObjectHandler;
  readonly podMonitors: Monitors;
  readonly foreignMonitors: Monitors;
  readonly #nodePortMonitors: Monitors;
  readonly otherClusterMonitors: Monitors;
  readonly #pools: readonly Pool[];
  #arePoolsOutdated = true;

  constructor(options: SiteOptions, clock: FakeClock, servers: Servers, objects: ObjectHandler) {
    this.options = options;
    this.servers = servers;
    this.objects = objects;
    const lacksMonitor = (address: string) =>
      options.hasUnmonitoredSubnet && getPodSubnet(address) === formatPodSubnet(0);
    const createMonitors = (areMonitored: boolean) =>
      new Monitors(
        clock,
        (address) => areMonitored && !lacksMonitor(address),
        () => this.invalidatePools(),
      );
    this.podMonitors = createMonitors(options.members === 'monitored');
    this.foreignMonitors = createMonitors(servers.foreignServer?.isMonitored ?? false);
    this.#nodePortMonitors = createMonitors(options.nodePorts === 'monitored');
    this.otherClusterMonitors = createMonitors(true);
    this.#pools = this.#listPools();
    if (options.hasInbandMonitor) putMonitor(objects, 'inband', '/Common/inband');
    if (options.oldStatusFrom)
      putMonitor(
        objects,
        'http',
        HTTP_MONITOR,
        options.oldStatusFrom === 'strict-monitor' ? { recv: '200' } : {},
      );
    if (options.poolSelection) this.#createVirtualServers();
  }

  /** Lets the monitors follow a change of the cluster or of the BIG-IP's entries. */
  probeMembers(entries: Entries): void {
    const { cluster, workload, foreignServer } = this.servers;
    const pods = workload.listMembers();
    this.podMonitors.retain(pods);
    for (const pod of pods)
      this.podMonitors.follow(pod, !workload.isRestarting && reachesPod(entries, pod, cluster));

    if (foreignServer) {
      const isReachable = reachesForeignServer(entries, foreignServer);
      this.foreignMonitors.follow(foreignServer.address, isReachable);
    }
    if (this.options.nodePorts) this.#probeNodePorts();
    if (this.options.otherCluster?.hasPool) this.#probeOtherCluster(entries);
  }

  invalidatePools(): void {
    this.#arePoolsOutdated = true;
  }

  /** Copies the members and their states into the simulator. That is slow, so it is done only before the pools are read. */
  updatePools(entries: Entries, isActive: boolean): void {
    const { hasClients, hasIcmpMonitors, hasInbandMonitor, oldStatusFrom } = this.options;
    if (!this.#arePoolsOutdated && !hasClients) return;
    this.#arePoolsOutdated = false;
    for (const { name, port, routeDomain, listMembers } of this.#pools) {
      const members = [...listMembers()].map((member) => ({
        address: addRouteDomain(member.address, routeDomain),
        port,
        state: member.state,
        ...(name === 'web' && oldStatusFrom && { downReason: OLD_STATUS }),
        ...(name === 'web' && this.#describeClientTraffic(member, entries, isActive)),
      }));
      const monitor = hasInbandMonitor
        ? '/Common/inband'
        : hasIcmpMonitors
          ? '/Common/gateway_icmp'
          : oldStatusFrom && HTTP_MONITOR;
      this.objects.put('ltm/pool', {
        name,
        members,
        ...(name === 'web' && monitor && { monitor }),
      });
    }
  }

  /** Returns what clients do to a pod's counters, and to its inband monitor. That monitor stays up while no client connects. */
  #describeClientTraffic(
    { address, state }: Pick<Member, 'address' | 'state'>,
    entries: Entries,
    isActive: boolean,
  ): object {
    const { hasClients, hasIdleResets, hasInbandMonitor } = this.options;
    const idleFields = {
      ...(hasInbandMonitor && { state: 'up' }),
      ...(hasIdleResets && { connections: 9, traffic: 'resets' }),
    };
    if (!hasClients || !isActive || state === 'down') return idleFields;
    if (reachesPod(entries, address, this.servers.cluster))
      return { ...idleFields, traffic: 'both' };
    return { ...idleFields, ...(hasInbandMonitor ? { state: 'down' } : { traffic: 'unanswered' }) };
  }

  /** Nodes are in the network of a self IP, so their ports respond whatever the routes to the pods are. */
  #probeNodePorts(): void {
    const { cluster, workload } = this.servers;
    const machines = cluster.machines.filter(
      ({ isRegistered, isLeftover }) => isRegistered && !isLeftover,
    );
    this.#nodePortMonitors.retain(machines.map(({ record }) => record.address));
    for (const { record, isRunning } of machines)
      this.#nodePortMonitors.follow(record.address, isRunning && !workload.isRestarting);
  }

  /** A pod of the other cluster responds only if its subnet is routed to that cluster's node. */
  #probeOtherCluster(entries: Entries): void {
    const { cluster, workload, leaseSource } = this.servers;
    const pods = leaseSource.otherClusterRecords.flatMap((node) =>
      node.subnets
        .flatMap((subnet) => workload.listPods(subnet, 'other-cluster'))
        .map((address) => ({ address, node })),
    );
    this.otherClusterMonitors.retain(pods.map(({ address }) => address));
    for (const { address, node } of pods) {
      // If both clusters have a node at one address, the BIG-IP reaches the site's node.
      const isShadowed = cluster.runningMachines.some(
        ({ record }) => record.address === node.address,
      );
      const isRouted = leadsToNode(findNextHop(entries, address), node);
      this.otherClusterMonitors.follow(address, isRouted && !isShadowed);
    }
  }

  #listPools(): Pool[] {
    const { members, nodePorts, hasOtherRouteDomain, routeDomain = 0 } = this.options;
    const { cluster, workload, foreignServer } = this.servers;
    const pools: Pool[] = [];
    const addPool = (name: string, port: number, monitors: Monitors, isInUse = true) =>
      pools.push({
        name,
        port,
        routeDomain,
        isInUse,
        listMembers: () => monitors.members.values(),
      });

    if (members !== 'none') addPool('web', POD_PORT, this.podMonitors);
    if (nodePorts) addPool('web-node-ports', NODE_PORT, this.#nodePortMonitors);
    if (foreignServer) addPool('billing', 8443, this.foreignMonitors, !foreignServer.isRetired);
    if (this.options.otherCluster?.hasPool)
      addPool('staging', workload.getPodPort('other-cluster'), this.otherClusterMonitors);
    if (hasOtherRouteDomain) {
      pools.push({
        name: 'other',
        port: POD_PORT,
        routeDomain: OTHER_ROUTE_DOMAIN,
        isInUse: true,
        listMembers: () =>
          cluster.subnets
            .filter((subnet) => !isIpv6(subnet))
            .flatMap(listPodAddresses)
            .map((address) => ({ address, state: 'up' })),
      });
    }
    return pools;
  }

  #createVirtualServers(): void {
    const { objects } = this;
    // This virtual server needs no pool, so the BIG-IP has one even if all pools are retired.
    putVirtualServer(objects, '/Common/redirect', { destination: '10.1.20.9:80' });
    for (const [index, { name, isInUse }] of this.#pools.entries()) {
      if (!isInUse) continue;
      // A pool, its policy and its virtual server have the same name.
      const path = `/Common/${name}`;
      const usesPolicy = this.options.poolSelection === 'policy';
      if (usesPolicy) putPolicy(objects, path, [path]);
      putVirtualServer(objects, path, {
        destination: `10.1.20.${10 + index}:443`,
        ...(usesPolicy ? { policies: [path] } : { pool: path }),
      });
    }
  }
}
