import type { Lease } from '../flannel/lease.ts';
import type { StoredLease } from '../flannel/snapshot.ts';
import type { RuleId } from '../model/finding.ts';
import type { Pod } from '../model/pod.ts';
import type { ObservedBigip } from '../model/state.ts';
import type { BigIp, Site } from '../site/site.ts';
import type { ClusterView } from '../traffic/cluster-view.ts';
import type { ForeignTunnel } from '../traffic/foreign-tunnels.ts';

/** Returns whether `--only` selects a provider: `etcd`, `nodes`, `host` or the name of a BIG-IP. */
export type ProviderFilter = (providerName: string) => boolean;

/** The options of the planner. None is optional, so that a caller cannot forget to pass one on. */
export interface ApplyOptions {
  /** Deletes objects that are not in the site file, and those that a BIG-IP used in its previous mode (VXLAN or static routes). */
  readonly prune: boolean;
  /** Writes leases even if they already have the desired value. */
  readonly rewrite: boolean;
  /** The leases that an interrupted run deleted. The plan rewrites the reservations that have one of their MACs. */
  readonly unfinishedDeletions: readonly StoredLease[];
  /** Recreates a tunnel that cannot be updated in place. */
  readonly replace: boolean;
  /** Turns off ConfigSync for tunnels. */
  readonly disableConfigsync: boolean;
  /** Saves the BIG-IP configuration even if this run changes nothing. */
  readonly save: boolean;
  /**
   * True if the run can alternate between the units of an HA pair, finishing each step on both before the next step. Routes can
   * be moved out of a BIG-IP folder that ConfigSync copies only in this way.
   */
  readonly writesPeersTogether: boolean;
  /**
   * Which existing routes to take over. `''` selects manually created routes, a site name selects the routes that were created
   * under that former name, and null selects none.
   */
  readonly adopt: string | null;
  /**
   * If flannel has allocated a BIG-IP's subnet to a node, overwrites the node's lease to get the
   * subnet back. Only `watch` sets this.
   */
  readonly reclaimLease: boolean;
  /** Checks that flannel does not keep its leases in Kubernetes. Only `add` turns this off, because it has its own check. */
  readonly checksLeaseStore: boolean;
  /** Adds the numbers of reachable nodes to the plan. Counting evaluates every pool, and no change or risk depends on the result. */
  readonly countsReachableNodes: boolean;
  /** Plans a tunnel even if its port or VNI is rejected. Only `doctor` sets this, because it reports the changes as drift. */
  readonly includesRejectedBackend: boolean;
  /** The rules whose findings fail the run if they show an outage. `doctor` and `watch` pass none, because they check traffic directly. */
  readonly outageRules: readonly OutageRule[];
  /** Lists the old IP or MAC in a BIG-IP's lease that gets a new one. `watch` does not, because it replaces nothing on a user's behalf. */
  readonly recordsReplacements: boolean;
  /** Keeps the lease of a selected BIG-IP without credentials. `doctor` does not, because the `apply` that it advises may have them. */
  readonly waitsForSkippedBigips: boolean;
}

/** The rules that can show that pods are unreachable although the plan omits no change. */
const OUTAGE_RULES = [
  'node-without-lease',
  'gateway-unreachable',
  'local-address-no-self-ip',
] as const satisfies readonly RuleId[];

type OutageRule = (typeof OUTAGE_RULES)[number];

/** The options with which `add`, `apply` and `diff` plan, unlike `doctor` and `watch`. */
export const USER_RUN_OPTIONS = {
  outageRules: OUTAGE_RULES,
  recordsReplacements: true,
  waitsForSkippedBigips: true,
} as const satisfies Partial<ApplyOptions>;

/** Everything that the plan for one BIG-IP depends on: its desired state, its observed state and the options. */
export interface DevicePlanInput<B extends BigIp = BigIp> extends ApplyOptions, ObservedBigip {
  readonly bigip: B;
  readonly site: Site;
  /** Null if the leases were not read. */
  readonly leases: readonly Lease[] | null;
  /** The cluster as the traffic model sees it. Its leases treat the reservation of a Node as a node's lease. */
  readonly cluster: ClusterView;
  /** Empty if the pods could not be read. Null in `watch`, which plans without pod IPs. */
  readonly pods: readonly Pod[] | null;
  /** True if routes may be moved to another BIG-IP folder, which requires that this run writes to every unit of the device group. */
  readonly canMoveRoutes: boolean;
  /** True if reading the leases failed, or if they are leftovers. The tunnel is then not recreated, because no node would learn its new MAC. */
  readonly isLeaseStoreUnusable?: boolean;
  /** True if the plan rejects the site file's port or VNI. The tunnel and its profile then stay as they are. */
  readonly isBackendRejected?: boolean;
  /** True if the read of the leases failed, is still pending or is outdated, so that `leases` cannot be trusted. */
  readonly areLeasesUnknown?: boolean;
  /** The ID of the connected cluster if it differs from the site's `clusterId`, and otherwise null. */
  readonly otherClusterId?: string | null;
}

/**
 * The input for planning a BIG-IP. Each BIG-IP is planned twice: once keeping and once deleting the
 * objects of its previous mode.
 */
export interface DevicePlanTask<B extends BigIp = BigIp> extends DevicePlanInput<B> {
  /** Whether the plan keeps (`stays`) or deletes (`goes`) the objects of the BIG-IP's previous mode. */
  readonly leftovers: 'stays' | 'goes';
  readonly foreignTunnels: readonly ForeignTunnel[];
}

/** The options that no flag has changed. */
export const DEFAULT_APPLY_OPTIONS: ApplyOptions = {
  prune: false,
  rewrite: false,
  unfinishedDeletions: [],
  replace: false,
  disableConfigsync: false,
  save: false,
  writesPeersTogether: true,
  adopt: null,
  reclaimLease: false,
  checksLeaseStore: true,
  countsReachableNodes: true,
  includesRejectedBackend: false,
  outageRules: [],
  recordsReplacements: false,
  waitsForSkippedBigips: false,
};
