// Weighs what a BIG-IP's monitors, pings and counters say about a destination. The same rules serve one pod subnet and a whole node.

import { filterCompactly } from '../../../util/filter-compactly.ts';
import { groupBy } from '../../../util/group-by.ts';
import { formatAddress } from '../../../util/net/address.ts';
import { once } from '../../../util/once.ts';
import type { Lease } from '../../flannel/lease.ts';
import { ipv4Subnet, isNodeLease } from '../../flannel/lease.ts';
import { isVxlan } from '../../flannel/network-config.ts';
import { stripRouteDomainAndMask } from '../../model/bigip/addresses.ts';
import type { BigipPingResults } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import type { ClusterView } from '../cluster-view.ts';
import {
  formatMemberKey,
  hasAnsweredMonitor,
  haveSeveralAddresses,
  isMarkedDown,
  isMarkedUp,
  mayCarryTraffic,
} from '../member-state.ts';
import type { MonitorIndex, MonitorKind } from '../monitor-strength.ts';
import type { Member } from '../pools/pools.ts';

/** The kinds of evidence that prove a path, strongest first. */
export const PROOFS = ['clients', 'monitors', 'pings'] as const;

export interface Evidence {
  /** The strongest evidence that the destination responds. Null if there is none, or if lost pings outweigh the monitors. */
  readonly proof: (typeof PROOFS)[number] | null;
  /** `down` means that no member is up, and that the pods themselves do not explain it. Null if the monitors show neither. A monitor that needs no reply cannot show `up`. */
  readonly monitor: 'up' | 'down' | null;
  /** The members from which `monitor` was concluded. */
  readonly members: readonly Member[];
  /**
   * The result of the pings that got no reply. `lost`: similar pods reply elsewhere. `silent`: a network policy may block the pings.
   * `unconfirmed`: a member is up although no path to it is visible, and it does not reply. Null if no such ping matters.
   */
  readonly unansweredPing: 'lost' | 'silent' | 'unconfirmed' | null;
  /** Present if a ping got a reply, which is no proof because the route leads to no node of this cluster. */
  readonly caveat?: 'unknown-responder';
  /** Present if the only proof is monitors that stay up without a reply, and that nothing confirms or contradicts. */
  readonly weakMonitors?: readonly MonitorKind[];
}

/**
 * Why a weak monitor or a ping may mislead. `dropped`: the packets have no path. `unknown-host`: the next hop is not a node.
 * `unverified`: the packets follow the default route, and nothing shows whether they arrive.
 */
export type RouteDoubt = 'dropped' | 'unknown-host' | 'unverified';

/** Returns whether something responds at a destination's addresses, even if it may belong to another cluster. */
export function hasAnyResponse({ proof, caveat }: Evidence): boolean {
  return proof !== null || caveat === 'unknown-responder';
}

/**
 * A monitor needs about 16 seconds to mark a member as down. A member that is up although the configuration shows no path to it means
 * that there is another path, or that the path broke moments ago. A ping tells them apart.
 *
 * `broken`: the configuration drops the packets. `hidden`: they leave through a router or a learned route, which cannot be traced.
 */
export type MonitorDoubt = 'broken' | 'hidden';

/** Pings to the flannel interfaces of all nodes are compared with each other, like those to the pods of one Service. */
const FLANNEL_DEVICES = "flannel's devices";

export class EvidenceScale {
  readonly cluster: ClusterView;
  private readonly httpStatuses: ReadonlyMap<string, number>;
  private readonly monitors: MonitorIndex;
  readonly #answers: BigipPingResults['answers'];
  readonly #membersWithClients: ReadonlySet<string>;
  /** The pool and port of each pod member that is up. */
  readonly #getWorkingPorts: () => ReadonlySet<string>;
  readonly #isAnyMemberUp: boolean;
  readonly #hasAnyPodReplied: boolean;
  /** Only the members whose addresses were pinged are indexed. */
  readonly #membersByIP: ReadonlyMap<string, readonly Member[]>;
  /** The Services and pools of which some pod replies to pings. No network policy blocks pings to their other pods. */
  readonly #pingableGroups: ReadonlySet<string>;

  /**
   * @param podMembers the members whose monitors count, in all pools
   * @param httpStatuses the statuses with which members fail their monitors, by member key
   */
  constructor(
    cluster: ClusterView,
    podMembers: readonly Member[],
    pings: BigipPingResults | undefined,
    httpStatuses: ReadonlyMap<string, number>,
    monitors: MonitorIndex,
  ) {
    this.cluster = cluster;
    this.httpStatuses = httpStatuses;
    this.monitors = monitors;
    this.#answers = pings?.answers ?? {};
    this.#membersWithClients = new Set(pings?.activeMembers);
    this.#getWorkingPorts = once(
      () => new Set(podMembers.filter(hasAnsweredMonitor).map(formatPoolPort)),
    );
    this.#isAnyMemberUp = podMembers.some(hasAnsweredMonitor);

    const getIP = ({ address }: Member) => stripRouteDomainAndMask(address);
    const pingedIPs = new Set(Object.keys(this.#answers));
    const pingedMembers = pings ? podMembers.filter((member) => pingedIPs.has(getIP(member))) : [];
    this.#membersByIP = groupBy(pingedMembers, getIP);

    const groups = this.listPingedPodAddresses()
      .filter((ip) => this.#answers[ip])
      .flatMap((ip) => this.listGroups(ip));
    this.#hasAnyPodReplied = groups.some((group) => group !== FLANNEL_DEVICES);
    const doesAnyPodRespond = groups.length > 0 || this.#isAnyMemberUp;
    this.#pingableGroups = new Set(doesAnyPodRespond ? [...groups, FLANNEL_DEVICES] : []);
  }

  /** Lists the pinged addresses that belong to pods or to flannel's interfaces, as opposed to next hops. */
  listPingedPodAddresses(): string[] {
    const { cluster } = this;
    return Object.keys(this.#answers).filter((ip) => cluster.findLease(ip) ?? cluster.findPod(ip));
  }

  /** Returns whether an address has replied to a ping, or has exchanged packets with clients. */
  hasResponded(ip: string): boolean {
    return this.#answers[ip] === true || this.#membersWithClients.has(ip);
  }

  /**
   * @param members the members at the destination
   * @param pingedIPs the addresses at the destination that were pinged
   */
  weigh(
    members: readonly Member[],
    pingedIPs: readonly string[],
    doubt: MonitorDoubt | null,
    routeDoubt: RouteDoubt | null,
  ): Evidence {
    const evidence = this.weighReplies(members, pingedIPs, doubt);
    const { proof, monitor, unansweredPing } = evidence;
    if (proof === 'pings' && routeDoubt === 'unknown-host')
      return { ...evidence, proof: null, caveat: 'unknown-responder' };
    // An HTTP status does not outweigh a wrong route, because the monitor may test another address.
    const hasStatus = monitor !== 'up' && routeDoubt === null && this.hasPodSentHttpStatus(members);
    const statusEvidence = hasStatus ? this.weighHttpStatus(evidence, pingedIPs) : null;
    if (statusEvidence) return statusEvidence;
    if (monitor === 'down' && this.arePodsAtFault(evidence.members))
      return { ...evidence, monitor: null, members: [] };

    if (routeDoubt === 'unverified' && unansweredPing === 'silent')
      return { ...evidence, unansweredPing: 'unconfirmed' };

    const hasOtherEvidence =
      proof !== null || monitor !== null || unansweredPing === 'lost' || routeDoubt !== null;
    if (hasOtherEvidence || !members.some(isMarkedUp)) return evidence;
    const kinds = members.filter(isMarkedUp).map(({ monitorKind }) => monitorKind);
    return { ...evidence, proof: 'monitors', weakMonitors: [...new Set(kinds)] };
  }

  /**
   * An HTTP status outweighs silent neighbours, and pings that all pods ignore. If pods on other nodes reply, the status may be older
   * than a fault. Returns null if similar pods reply, so that the status does not count at all.
   */
  private weighHttpStatus(
    { proof, unansweredPing }: Evidence,
    pingedIPs: readonly string[],
  ): Evidence | null {
    // A flannel interface does not count, because it is expected to reply even if no other one was pinged.
    const silentPodIPs = pingedIPs.filter(
      (ip) => unansweredPing !== null && !this.isFlannelDevice(ip) && this.isPodExpectedAt(ip),
    );
    if (silentPodIPs.some((ip) => this.shouldReply(ip))) return null;

    // If only pods of other Services reply, a network policy is as likely as a fault, so the destination is neither verified nor down.
    return silentPodIPs.length > 0 && this.#hasAnyPodReplied
      ? { proof: null, monitor: null, members: [], unansweredPing: 'silent' }
      : { proof: proof ?? 'monitors', monitor: null, members: [], unansweredPing: null };
  }

  private hasPodSentHttpStatus(members: readonly Member[]): boolean {
    return (
      this.httpStatuses.size > 0 &&
      members.some(
        (member) => member.kind === 'pod' && this.httpStatuses.has(formatMemberKey(member)),
      )
    );
  }

  /**
   * Members that are down say nothing about their path if they reply to pings while other pods are up. But if several of them fail a
   * monitor that passes on other nodes, their node may drop everything except pings.
   */
  private arePodsAtFault(downMembers: readonly Member[]): boolean {
    const repliesToPings = ({ address }: Member) => this.#answers[stripRouteDomainAndMask(address)];
    const isUpElsewhere = (member: Member) => this.#getWorkingPorts().has(formatPoolPort(member));
    const isNodeSuspect = haveSeveralAddresses(downMembers) && downMembers.some(isUpElsewhere);
    return this.#isAnyMemberUp && downMembers.some(repliesToPings) && !isNodeSuspect;
  }

  private weighReplies(
    members: readonly Member[],
    pingedIPs: readonly string[],
    doubt: MonitorDoubt | null,
  ): Evidence {
    const monitors = this.weighMonitors(members);
    const conclude = (
      proof: Evidence['proof'],
      unansweredPing: Evidence['unansweredPing'] = null,
    ) => ({ proof, unansweredPing, ...monitors });
    const hasClients = (member: Member) =>
      mayCarryTraffic(member) &&
      this.#membersWithClients.has(stripRouteDomainAndMask(member.address));
    if (members.some(hasClients)) return conclude('clients');

    const hasPodReplied = pingedIPs.some((ip) => this.#answers[ip] && !this.isFlannelDevice(ip));
    if (monitors.monitor === 'up') {
      if (doubt === null || hasPodReplied) return conclude('monitors');
      const memberIPs = monitors.members.map(({ address }) => stripRouteDomainAndMask(address));
      const silentIPs = memberIPs.filter((ip) => this.#answers[ip] === false);
      if (silentIPs.length === 0) return conclude('monitors');
      const isLost = doubt === 'broken' || silentIPs.some((ip) => this.shouldReply(ip));
      return isLost ? conclude(null, 'lost') : conclude('monitors', 'unconfirmed');
    }
    if (hasPodReplied) return conclude('pings');

    const silentIPs = pingedIPs.filter(
      (ip) => this.#answers[ip] === false && this.isPodExpectedAt(ip),
    );
    if (silentIPs.length === 0) return conclude(null);
    return conclude(null, silentIPs.some((ip) => this.shouldReply(ip)) ? 'lost' : 'silent');
  }

  private weighMonitors(members: readonly Member[]): Pick<Evidence, 'monitor' | 'members'> {
    const upMembers = filterCompactly(members, hasAnsweredMonitor);
    if (upMembers.length > 0) return { monitor: 'up', members: upMembers };

    // A member that is down says nothing about the path if its pod probably does not exist, does not listen on the port, or is not tested.
    const downMembers = members.filter(
      (member) =>
        isMarkedDown(member) &&
        member.endpoint !== 'stale' &&
        !this.monitors.testsOnlyOtherAddresses(member) &&
        (member.endpoint !== 'wrong-port' || this.#getWorkingPorts().has(formatPoolPort(member))),
    );
    const isSettled = members.every(({ isChecking }) => !isChecking);
    return isSettled && downMembers.length > 0
      ? { monitor: 'down', members: downMembers }
      : { monitor: null, members: [] };
  }

  /** Neither a pod that is not ready nor a stale member is held against its node. */
  private isPodExpectedAt(ip: string): boolean {
    const isStale = this.#membersByIP.get(ip)?.some(({ endpoint }) => endpoint === 'stale');
    return !isStale && this.cluster.mayPodReply(ip);
  }

  /** A network policy may block pings, so a missing reply counts as a loss only if another pod of the same Service or pool replies. */
  private shouldReply(ip: string): boolean {
    return this.listGroups(ip).some((group) => this.#pingableGroups.has(group));
  }

  private listGroups(ip: string): readonly string[] {
    if (this.isFlannelDevice(ip)) return [FLANNEL_DEVICES];
    if (this.findInterfaces(ip)?.bridgeIP === ip) return [ip];
    const pools = (this.#membersByIP.get(ip) ?? []).map(({ pool }) => pool);
    const groups = [this.cluster.findPod(ip)?.service ?? [], pools].flat();
    return groups.length > 0 ? groups : ['pods without a Service'];
  }

  private isFlannelDevice(ip: string): boolean {
    return this.findInterfaces(ip)?.deviceIP === ip;
  }

  private findInterfaces(ip: string): FlannelInterfaces | undefined {
    const lease = this.cluster.findLease(ip);
    return lease && findFlannelInterfaces(lease, this.cluster.site);
  }
}

function formatPoolPort({ pool, port }: Member): string {
  return `${pool} ${port}`;
}

/** The IPv4 addresses of flannel's interfaces on a node. */
interface FlannelInterfaces {
  /** The address of the VXLAN device, which replies even if forwarding to pods is broken. */
  readonly deviceIP?: string;
  /** With host-gw, only the pod bridge has an address in the subnet. It is created with the first pod. */
  readonly bridgeIP?: string;
}

/** Finds none for a reservation (a lease that never expires) that matches no Node, because its owner may not be a node. */
export function findFlannelInterfaces(lease: Lease, { cni, network }: Site): FlannelInterfaces {
  const subnet = ipv4Subnet(lease);
  if (subnet === null || !isNodeLease(lease) || cni !== 'flannel') return {};
  if (isVxlan(network.config)) return { deviceIP: formatAddress(4, subnet.base) };
  return network.config.backendType === 'host-gw'
    ? { bridgeIP: formatAddress(4, subnet.base + 1n) }
    : {};
}
