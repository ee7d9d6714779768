/** Risks are the ways in which a plan could disrupt traffic. The safety gate (`core/plan/gate/`) decides which of them may be taken. */

import type { PoolMember } from './bigip/objects.ts';

/** Identifies a kind of risk. The log of `watch` contains these ids, so they must not change. */
export type RiskId =
  // On a BIG-IP:
  | 'pods-unreachable'
  | 'members-redirected'
  | 'most-routes-redirected'
  | 'route-in-use'
  | 'most-routes-deleted'
  | 'most-fdb-records-deleted'
  | 'former-site-routes-deleted'
  | 'foreign-routes-adopted'
  | 'other-cluster'
  | 'cluster-id-differs'
  | 'wider-route-in-use'
  | 'wider-route-unmonitored'
  | 'dynamic-route-overridden'
  | 'unknown-path-in-use'
  | 'first-routes-override-protocol'
  | 'foreign-members-diverted'
  | 'mixed-pool-diverted'
  | 'unready-node-in-use'
  | 'tunnel-settings-in-use'
  | 'tunnel-mask-diverts-members'
  // In etcd and on Nodes:
  | 'node-subnets-change'
  | 'tunnel-settings-change'
  | 'other-prefix'
  | 'keys-lost'
  | 'reservation-pruned'
  | 'foreign-lease-changed'
  | 'invalid-key-deleted'
  | 'node-lease-deleted'
  | 'lease-reclaimed'
  | 'flanneld-mac-replaced'
  | 'bigip-node-recreated'
  | 'bigip-node-readdressed'
  | 'first-pod-cidr-ipv6'
  | 'address-unconfirmed'
  // A warning of the plan predicts lost traffic, and has the same message:
  | 'loss-predicted'
  // A read failed or is missing, so a disruption cannot be ruled out:
  | 'pools-unknown'
  | 'leases-unknown'
  | 'routes-unknown'
  | 'peer-unknown'
  // A risk that was loaded from a saved plan, which does not store the original id:
  | 'saved-with-plan';

export interface Risk {
  readonly id: RiskId;
  /** The provider's name: `etcd`, `nodes` or the name of a BIG-IP. */
  readonly place: string;
  /**
   * The objects at risk, in the format of `Change.object`. On a BIG-IP, a pod subnet in CIDR notation stands for all routes, ARP
   * entries and FDB records that lead to that subnet. An empty list stands for every object of the provider.
   */
  readonly objects: readonly string[];
  /** Describes the possible disruption in complete sentences. It is only displayed, and never compared. */
  readonly message: string;
  /** Says how to edit the site file instead, if the observed state may be right and the site file wrong. */
  readonly siteEdit?: string | undefined;
  /** True if only deleting the objects is risky. A route that overlaps them may still be created or updated. */
  readonly appliesOnlyToDeletion?: true;
  /** True if the risk exists only until `watch` has tried to read the pools. */
  readonly awaitsPoolRead?: true;
  /** Why a wrong source of the leases, or a foreign pool member, has not been ruled out. Absent if no evidence can end the risk. */
  readonly suspicion?: Suspicion;
}

/** The reason to distrust leases that contradict many of a BIG-IP's routes, or the entries of a tunnel. */
export interface Suspicion {
  readonly reason: /** The pools or the EndpointSlices have not been read. */
    | 'not-read'
    /** Pool members are up or unmonitored behind the routes that the leases contradict. */
    | 'members-in-use'
    /** Pool members are up or unmonitored behind a tunnel that points to none of the nodes. */
    | 'foreign-tunnel'
    /** The cluster lists pods, but none of them is a pool member. */
    | 'other-pods'
    /** A pool in use has members behind the routes that the leases contradict, but none of the cluster's pods. */
    | 'pools-without-pods'
    /** No Node has a lease in etcd, and the routes that the leases contradict lead to Ready Nodes. */
    | 'other-nodes'
    /** The cluster's ID differs from the site's `clusterId`. */
    | 'other-cluster-id'
    /** No route matches a Node, and no pool member is down for lack of a path. */
    | 'nothing-to-repair';
  /** The pool members that are in use behind the routes or entries that the leases contradict. */
  readonly members: readonly PoolMember[];
  /** The full paths of the pools for `pools-without-pods`. */
  readonly pools?: readonly string[];
}

/** Lists the distinct messages of risks, for display and for the field `dangers` in JSON output and saved plans. */
export function listRiskMessages(risks: readonly Risk[]): string[] {
  return [...new Set(risks.map(({ message }) => message))];
}

/** Lists the distinct edits of the site file that would avoid the risks. */
export function listSiteEdits(risks: readonly Risk[]): string[] {
  return [...new Set(risks.flatMap(({ siteEdit }) => siteEdit ?? []))];
}

/** Converts the messages in a saved plan's `dangers` into risks. Their provider and objects are empty, because plans do not store them. */
export function toSavedRisks(messages: readonly string[]): Risk[] {
  return messages.map((message) => ({ id: 'saved-with-plan', place: '', objects: [], message }));
}

/** Returns whether one of `knownRisks` has the same id and provider as the given risk, and includes all of its objects. */
export function isRiskCoveredBy(
  { id, place, objects }: Risk,
  knownRisks: readonly Risk[],
): boolean {
  return knownRisks.some((known) => {
    if (known.id !== id || known.place !== place) return false;
    if (known.objects.length === 0) return true;
    const knownObjects = new Set(known.objects);
    return objects.length > 0 && objects.every((object) => knownObjects.has(object));
  });
}
