/**
 * The observed state, and the `Provider` interface through which it is read and changed. Support bundles store what
 * the providers have read, so those property names must not change.
 */

import type { BackupDocument } from '../../generated/documents.ts';
import type { LeftoverUnit } from '../flannel/flanneld-unit.ts';
import type { ReadableLease } from '../flannel/lease.ts';
import type { DecodedSnapshot, StoreApi, StoredLease } from '../flannel/snapshot.ts';
import type { RollbackRecord } from './backup.ts';
import type { Attributes } from './bigip/attributes.ts';
import type { DeviceState } from './bigip/device-state.ts';
import type { FdbRecord, Named, PoolMember, SelfIp, StaticRoute } from './bigip/objects.ts';
import type { Change } from './change.ts';
import type { CisDeployment } from './cis.ts';
import type { CliError } from './errors.ts';
import type { Finding } from './finding.ts';
import type { HostState, PacketDrops } from './host.ts';
import type { TlsFault } from './key-store.ts';
import type { KubeNode } from './kube-node.ts';
import type { ExternalGateways, IngressPolicies, Pod, ServiceSlice } from './pod.ts';
import { type MissingReading, NOT_REQUESTED, type Reading } from './reading.ts';
import type { KubeService } from './service.ts';
import type { WebRoutes } from './web-route.ts';

/** The result of reading one provider. `at` and `address` are copied from the `Provider`. */
export type ReadResult<T> =
  | {
      readonly state: 'read';
      readonly at: string;
      readonly address?: string | undefined;
      readonly value: T;
      /** Set if `--only` excludes the provider. Its state was read to plan the other providers, but it gets no changes itself. */
      readonly role?: 'look';
      /** True if `watch` has lost its connection to the system since the value was read. */
      readonly isOutdated?: true;
      /** True if the value follows from the previous one by changes that were seen over an unbroken connection. Only `follow` sets this. */
      readonly isFromEvent?: true;
      /** True if the revision of etcd's v3 store fell just before this value was read. Only `follow` sets this. */
      readonly isRewound?: true;
    }
  /** The system was unreachable, denied access, or requires credentials. */
  | { readonly state: 'failed'; readonly at: string; readonly why: CliError }
  /** `watch` has started its first read, which has neither succeeded nor failed yet. */
  | { readonly state: 'pending'; readonly why: string }
  /** The site file does not configure access to the system, or the user excluded it. */
  | {
      readonly state: 'skipped';
      readonly why: string;
      /** True if a read failed without failing the command: `--only` excludes the system, or this host's iproute2 is too old for `doctor`. */
      readonly hasFailed?: true;
    };

/** Returns whether a system's state is unknown because its read failed, is still pending, or is outdated. */
export function isStateUnknown(result: ReadResult<unknown> | undefined): boolean {
  if (result === undefined) return false;
  if (result.state === 'read') return result.isOutdated === true;
  return result.state !== 'skipped' || result.hasFailed === true;
}

/** Marks the value of a successful read as possibly outdated. */
export function markOutdated<T>(result: ReadResult<T>): ReadResult<T> {
  return result.state === 'read' ? { ...result, isOutdated: true } : result;
}

/** Returns the observed state of a BIG-IP, or null if the BIG-IP was not read. */
export function getObservedDevice(
  { bigips }: Pick<ObservedState, 'bigips'>,
  bigipName: string,
): DeviceState | null {
  const result = bigips.get(bigipName);
  return result?.state === 'read' ? result.value.device : null;
}

/**
 * Returns the value of a successful read.
 *
 * @throws CliError if the read failed
 */
export function unwrapReadResult<T>(result: ReadResult<T>): T {
  if (result.state === 'read') return result.value;
  throw result.state === 'failed' ? result.why : new Error(`not read: ${result.why}`);
}

/** The parts of a cluster that a command reads only if it needs them, and can do without. */
export interface OptionalReadings {
  /** The DaemonSets whose pods would stay pending on a Node without a kubelet. */
  readonly daemonSets: Reading<readonly string[]>;
  /** The network config in flannel's ConfigMap, as text. The value is null if no readable ConfigMap has it. */
  readonly flannelConfig: Reading<string | null>;
  /** The range from which Kubernetes allocates pod subnets (`--cluster-cidr`). The value is null if no readable object has it. */
  readonly clusterCidr: Reading<string | null>;
  /** The pods that back Services, or a sample of them. */
  readonly pods: Reading<readonly Pod[]>;
  /** All EndpointSlices with pods. */
  readonly serviceSlices: Reading<readonly ServiceSlice[]>;
  /** All Services. They are read whenever `serviceSlices` are. */
  readonly services: Reading<readonly KubeService[]>;
  /** The external gateways of OVN-Kubernetes. */
  readonly waysOut: Reading<ExternalGateways>;
  /** Has an entry for each namespace whose NetworkPolicies were read. Only `doctor` reads them, for pods that do not respond. */
  readonly ingressPolicies: Reading<readonly IngressPolicies[]>;
  /** The Ingresses and HTTPRoutes. Only `doctor trace` and `doctor bundle` read them. */
  readonly webRoutes: Reading<WebRoutes>;
}

export const NO_OPTIONAL_READINGS: OptionalReadings = {
  daemonSets: NOT_REQUESTED,
  flannelConfig: NOT_REQUESTED,
  clusterCidr: NOT_REQUESTED,
  pods: NOT_REQUESTED,
  serviceSlices: NOT_REQUESTED,
  services: NOT_REQUESTED,
  waysOut: NOT_REQUESTED,
  ingressPolicies: NOT_REQUESTED,
  webRoutes: NOT_REQUESTED,
};

/** The state of all providers at one point in time. */
export interface ObservedState extends OptionalReadings {
  readonly etcd: ReadResult<ObservedEtcd>;
  /** The BIG-IPs, by their names in the site file. */
  readonly bigips: ReadonlyMap<string, ReadResult<ObservedBigip>>;
  readonly nodes: ReadResult<readonly KubeNode[]>;
  readonly host: ReadResult<HostState>;
  /** The pods that back Services, but whose Node object does not exist. `pods` omits them. Only `doctor` uses them. */
  readonly orphanedPods?: readonly Pod[];
  /** The pods on different nodes that have the same IP in Docker's default network. `pods` omits them. Only `doctor` uses them. */
  readonly duplicateIpPods?: readonly Pod[];
  /** The cluster's CIS Deployments. Absent if they are unknown. */
  readonly cisDeployments?: readonly CisDeployment[];
  /** The kubeconfig's context through which the Nodes were read. Only `doctor` records it. */
  readonly kubeContext?: string;
  /** This host's unit for flanneld, if no fix may start it. Only `doctor` records it, even if it does not check the host. */
  readonly leftoverUnit?: LeftoverUnit;
  /** Present if the leases in etcd count as unknown, because this DaemonSet runs every node's flanneld with `--kube-subnet-mgr`. */
  readonly leftoverLeases?: { readonly daemonSet: string } | undefined;
  /** The leases whose Nodes have a newer MAC from etcd's other store. That store is compared only if a lease would replace a Node's MAC. */
  readonly supersededLeases?: readonly SupersededLease[];
  /** The UID of the Service `default/kubernetes`. Absent if it was not requested or could not be read. */
  readonly kubernetesClusterId?: string;
  /** A warning that the cluster may use an unsupported CNI plugin. Absent if nothing suggests that. */
  readonly clusterWarning?: Finding;
  /** True if plans must not depend on pod IPs, as in `watch`. They then leave in place the objects that `apply` chose by pod IPs. */
  readonly ignoresPods?: true;
  /** Present exactly if `watch` has observed this state. */
  readonly watchHistory?: WatchHistory;
  /** The `doctor` checks that cannot run because their data is missing, as in an old support bundle. */
  readonly unread?: readonly string[] | undefined;
}

/** One revision of a node's lease in the selected store of etcd. The node's lease in the other store has another MAC, and expires later. */
export interface SupersededLease {
  readonly key: string;
  readonly revision: string;
  /** The MAC of the lease in the other store, which the Node has too. */
  readonly newerMac: string;
}

/** What `watch` remembers of earlier states. Each part is passed only to the plans that need it. */
interface WatchHistory {
  /** The last known lease of each BIG-IP, by the BIG-IP's name. */
  readonly lastLeases?: ReadonlyMap<string, ReadableLease>;
  /** How the leases have changed while `watch` was connected. */
  readonly leaseEvents?: LeaseEvents;
  /** The etcd keys of the nodes' leases that are back at an old revision, with a MAC that `watch` has seen replaced. */
  readonly outdatedLeaseKeys?: ReadonlySet<string>;
  /** The pool members that have been down for too long to be restarting, by BIG-IP, as from `formatMemberKey`. */
  readonly longDownMembers?: ReadonlyMap<string, ReadonlySet<string>>;
}

export function addWatchHistory(observed: ObservedState, history: WatchHistory): ObservedState {
  return { ...observed, watchHistory: { ...observed.watchHistory, ...history } };
}

export function isObservedByWatch({ watchHistory }: Pick<ObservedState, 'watchHistory'>): boolean {
  return watchHistory !== undefined;
}

/** The changes of the leases that `watch` has seen as events, as opposed to finding them in a list. Subnets are in CIDR notation. */
export interface LeaseEvents {
  /** The IP and MAC addresses that each pod subnet had before its node changed its address, left or was replaced. */
  readonly formerAddresses: ReadonlyMap<string, ReadonlySet<string>>;
  /** The pod subnets that an event has leased for the first time. */
  readonly newSubnets: ReadonlySet<string>;
}

type AttemptedRead = Extract<ReadResult<unknown>, { state: 'read' | 'failed' }>;

/** Lists the read results by provider name, except for providers that were skipped, are pending, or were read only for reference. */
export function listActiveReadResults(
  observed: ObservedState,
): [providerName: string, result: AttemptedRead][] {
  const results: [string, ReadResult<unknown>][] = [
    ['etcd', observed.etcd],
    ...observed.bigips,
    ['nodes', observed.nodes],
    ['host', observed.host],
  ];
  return results.filter((entry): entry is [string, AttemptedRead] => {
    const [, result] = entry;
    return result.state === 'read' ? result.role === undefined : result.state === 'failed';
  });
}

/** Returns the names of the providers that could not be read. */
export function listFailedProviders(observed: ObservedState): string[] {
  return listActiveReadResults(observed).flatMap(([name, { state }]) =>
    state === 'failed' ? [name] : [],
  );
}

export interface ObservedEtcd {
  readonly keys: DecodedSnapshot;
  /** flannel's keys in etcd's other store (v2 or v3). Null if that store was not read or does not exist. */
  readonly other: DecodedSnapshot | null;
  /** The remaining TTL of each lease in seconds, by etcd key. Filled only if TTLs were requested and `keys` does not include them. */
  readonly ttls: ReadonlyMap<string, number>;
  readonly otherTtls: ReadonlyMap<string, number>;
  /** All network configs under any prefix. Filled only if a search was requested. */
  readonly networks: readonly NetworkConfigLocation[];
  /** The key of a DaemonSet that runs flanneld with `--kube-subnet-mgr`. Set only if a search was requested, and found one. */
  readonly kubeSubnetManagerKey?: string;
  /** The prefix of another flannel network, if the selected prefix lies among that network's leases. */
  readonly enclosingPrefix?: string | undefined;
  /** The prefix of another flannel network whose flanneld watches the selected prefix, although it lies outside its `subnets/`. */
  readonly neighborPrefix?: string | undefined;
  readonly tlsFaults?: readonly TlsFault[] | undefined;
}

/** An etcd key that contains a network config. flanneld reads the key only if it ends with `/config`. */
export interface NetworkConfigLocation {
  readonly api: StoreApi;
  readonly key: string;
}

export interface ObservedBigip {
  readonly device: DeviceState;
  /** Explains why it is unknown whether F5's Declarative Onboarding is installed. Absent if that is known, or was not checked. */
  readonly onboardingUnknownBecause?: string;
  /**
   * Absent if all pools were read. Otherwise, `device.members` is empty, or has only the members of the partitions that the account can
   * see. The state is `not-requested` only in `watch`, which reads the pools separately. `why` is a sentence.
   */
  readonly unreadPools?: MissingReading;
  /** True if the device was parsed from pasted tmsh output, which has no pools. */
  readonly isFromTmsh?: true;
  /** An earlier run that changed the BIG-IP without saving its configuration. Null if there is none. */
  readonly unsaved: UnsavedRun | null;
}

/** A command that changed a BIG-IP, and was interrupted before it saved the BIG-IP's configuration. */
export interface UnsavedRun {
  /** The time at which the run started, in ISO 8601 format. */
  readonly begun: string;
  /** The FDB records of a tunnel that the run deleted. They must be added to the tunnel that replaces it. */
  readonly records: readonly FdbRecord[];
  /** The self IPs of a tunnel that the run deleted, whose port lockdown must be kept. Absent if there are none. */
  readonly selfIps?: readonly SelfIp[];
}

export type MemberKey = Pick<PoolMember, 'pool' | 'address' | 'port'>;

/** A member that was sent client packets, and sent none back. */
export interface OneWayMember extends MemberKey {
  /** Present if the member has replied in the past, and got no new connection. Absent in support bundles up to 0.9. */
  readonly hasOnlyOldConnections?: true;
}

export interface DownReason extends MemberKey {
  /** `node-monitor`: the monitor of the member's LTM node has marked the whole address as down. */
  readonly cause: 'node-monitor' | 'member-monitor';
  /** The BIG-IP's text, such as the last error of the monitor. It comes from the device, so treat it as untrusted. */
  readonly text: string;
}

/** The results of pings that were sent from a BIG-IP, and of the statistics that were read with them. */
export interface BigipPingResults {
  /** Whether each pinged address replied. */
  readonly answers: Readonly<Record<string, boolean>>;
  /**
   * The addresses of pool members that exchanged packets with clients while `doctor` ran. Absent in support bundles of release
   * 0.4.0. Their `connections` field is no substitute, because it also counts old traffic.
   */
  readonly activeMembers?: readonly string[];
  /**
   * The members to which an active unit sent client packets while `doctor` ran, without receiving any from them. Absent if there are
   * none, and in support bundles up to 0.6.
   */
  readonly oneWayMembers?: readonly OneWayMember[];
  /** The pools in which some member sent packets to clients while `doctor` ran. Absent if there are none, and in support bundles up to 0.7. */
  readonly replyingPools?: readonly string[];
  /** The BIG-IP's own explanations for a sample of the members that are down. Absent in support bundles up to 0.6. */
  readonly downReasons?: readonly DownReason[];
  /**
   * The pings to members that are down. They only order the possible causes, and are no evidence for the verdict. Absent if none was
   * needed, and in support bundles up to 0.9.
   */
  readonly downMemberPings?: Pick<BigipPingResults, 'answers' | 'failure'>;
  /** The number of pools whose counters the limit on requests left unread. Absent if there are none, and in support bundles up to 0.8. */
  readonly unsampledPoolCount?: number;
  /** A sentence that names the denied request for statistics. Absent if none was denied. */
  readonly statisticsDenial?: string;
  /** The firewall rules that may have dropped pings to a pod on this host. Null if no ping was lost. */
  readonly drops: PacketDrops | null;
  /** Explains why the BIG-IP could not run ping. Null if ping ran. */
  readonly failure: string | null;
}

/** Reads and writes the objects of one system: etcd, a BIG-IP, the cluster's Nodes, or this host. */
export interface Provider<T = unknown> {
  /** The provider's name: `etcd`, `nodes`, `host` or the name of a BIG-IP. */
  readonly name: string;
  /**
   * Describes the system, e.g. `etcd v3 at https://10.1.10.151:2379, prefix /coreos.com/network`.
   * Backups store this text and `restore` compares it, so its format must not change.
   */
  readonly at: string;
  /** The address of etcd without the prefix, or the URL of the API server, which saved plans store to identify the cluster. */
  readonly address?: string;
  /** Names the system in progress messages. The default is `at`. */
  readonly label?: string;
  /** Explains why the provider cannot write. Null or absent if it can. The value is known after `read`. */
  readonly readOnly?: string | null;
  /** Says what the system is doing while the provider waits, e.g. `busy with AS3`. Null or absent if unknown. */
  readonly task?: string | null;
  /**
   * Connects if necessary, and reads the system's current state.
   *
   * @throws CliError if the system cannot be read
   */
  read(): Promise<T>;
  /**
   * Yields the current state, and then the new state after each change, until the signal is aborted. Transient
   * failures are yielded as failed results. Absent if the system cannot be watched.
   *
   * @throws CliError if a failure is permanent
   */
  follow?(signal: AbortSignal): AsyncGenerator<ReadResult<T>, void>;
  /**
   * Builds a backup before the first of the provider's changes is written. Absent if the provider needs no backup.
   *
   * @returns the content of the backup file, or null if nothing is replaced
   * @throws CliError if no backup can be made, in which case nothing must be written
   */
  backUp?(
    changes: readonly Change[],
    observed: ObservedState,
    createdAt: Date,
  ): Promise<BackupDocument | RollbackRecord | null>;
  /**
   * Writes each change, provided that its object has not changed since it was read. Stops early if a change fails
   * that others depend on, or between two writes if the signal is aborted. The provider controls pacing and
   * concurrency.
   */
  write(changes: readonly Change[], signal: AbortSignal): AsyncIterable<WriteResult>;
  /**
   * Reads the MAC of a BIG-IP's tunnel after the tunnel was created.
   *
   * @throws CliError if the request fails
   */
  readTunnelMac?(): Promise<string | null>;
  /**
   * Checks that routes still exist on a BIG-IP, with the same gateways.
   *
   * @throws CliError if one of them does not, or if the request fails
   */
  verifyRoutes?(routes: readonly Named<StaticRoute>[]): Promise<void>;
  /** Closes open connections. Absent if the provider has none. */
  close?(): Promise<void>;
}

export interface WriteResult {
  readonly change: Change;
  /**
   * The outcome of the write. `moved` means that another client changed the object or the leases first, so nothing was
   * written. `unknown` means that the response was lost.
   */
  readonly status: 'done' | 'moved' | 'failed' | 'unknown';
  readonly error?: CliError;
  /** True if a write that needs several requests has failed after the first one took effect. Its error says what was written. */
  readonly isPartial?: true | undefined;
  /** Says how a successful write differs from the planned change. */
  readonly warning?: string;
  /** The key's new revision in etcd. */
  readonly revision?: string;
  /** The value that was written, if the plan could not know all of it, such as the MAC of a new tunnel. */
  readonly after?: unknown;
  /** A route, ARP entry, FDB record or folder as the BIG-IP has returned it. Null after a deletion, and absent if the reply did not show it. */
  readonly stored?: Attributes | null;
  /** The object's actual name, if the plan could not know it in advance. */
  readonly object?: string;
  /** The IPv4 podCIDR that Kubernetes allocated to a new Node. */
  readonly podCIDR?: string | null;
}

/** Returns the Nodes in `ObservedState.nodes`, or an empty list if they were not read. */
export function getKnownNodes(nodes: ObservedState['nodes']): readonly KubeNode[] {
  return nodes.state === 'read' ? nodes.value : [];
}

/** Returns the leases in `ObservedState.etcd`, or an empty list if they were not read. Leftovers of a move to Kubernetes are included. */
export function getKnownEtcdLeases(etcd: ObservedState['etcd']): readonly StoredLease[] {
  return etcd.state === 'read' ? etcd.value.keys.leases : [];
}

/** A successful read of etcd, with the address that messages name. */
export type EtcdRead = Extract<ObservedState['etcd'], { state: 'read' }>;
