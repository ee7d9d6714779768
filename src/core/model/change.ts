/** Plans and their changes. Both are stored in JSON output and saved plans, so property names must not change. */

import { MANAGED_ANNOTATIONS } from '../flannel/annotations.ts';
import type { FieldChange } from '../flannel/compare-config.ts';
import type { Attributes } from './bigip/attributes.ts';
import type { ResourceKind } from './bigip/kinds.ts';
import { addsTunnelToRouteDomainZero } from './bigip/route-domain-vlans.ts';
import type { Finding } from './finding.ts';
import type { Risk } from './risk.ts';

/** What a change does. `rewrite` writes an unchanged value again, for nodes whose flanneld missed the first event. */
export type ChangeAction = 'create' | 'update' | 'delete' | 'rewrite';

interface BaseChange {
  /** The provider's name: `etcd`, `nodes`, `host` or the name of a BIG-IP. */
  readonly place: string;
  readonly action: ChangeAction;
  /** Identifies the object: an etcd key, a full path on a BIG-IP, a Node's name, or a kernel entry in iproute2 syntax. */
  readonly object: string;
  /** The name of the BIG-IP for which the change is made. Null if the change concerns no particular BIG-IP. */
  readonly about: string | null;
  /** The object's decoded value, or its raw text if that cannot be decoded. Null if the object has no value. */
  readonly before: unknown;
  readonly after: unknown;
  /** The fields that differ between `before` and `after`. They are used only for display. */
  readonly fields: readonly FieldChange[];
  /** The seconds until the object expires. Null if it never expires. */
  readonly ttl: number | null;
  /**
   * The providers whose changes must be written first. This change is skipped if one of them fails, was not read, or
   * is blocked.
   */
  readonly needs?: readonly string[];
}

export interface EtcdChange extends BaseChange {
  readonly kind: 'config' | 'lease';
  /** The text to write. Null deletes the key. */
  readonly value: string | null;
  /** The key's current text. Null if the key does not exist yet. */
  readonly liveValue: string | null;
  /** The revision that the key must still have when it is written. Null if the key must not exist. */
  readonly revision: string | null;
  /** The revision that the network config must still have when the key is written. Null if there is no config. */
  readonly configRevision: string | null;
  /** Set if the change needs the MAC of a tunnel that does not exist yet. Holds the name of the BIG-IP that will get the tunnel. */
  readonly awaits?: string;
}

/** A change to a BIG-IP object. It is written only if the object still has the values in `before`. */
export interface DeviceChange extends BaseChange {
  readonly kind: 'device';
  readonly target: ResourceKind;
  readonly before: Attributes | null;
  readonly after: Attributes | null;
  /** True if the change's addresses are incomplete because Kubernetes has not allocated the BIG-IP's subnet yet. */
  readonly awaitsSubnet?: boolean;
}

/** A change to a Node's annotations, or the creation or deletion of the Node that represents a BIG-IP. */
export interface NodeChange extends BaseChange {
  readonly kind: 'node';
  readonly resourceVersion: string;
  /** The annotations that are replaced. Null if all annotations are new. */
  readonly before: Readonly<Record<string, string>> | null;
  /** The annotations to set. A null value removes the annotation. */
  readonly after: Readonly<Record<string, string | null>>;
  /** The pod subnet of a new Node. Null lets Kubernetes allocate one. */
  readonly podCIDR?: string | null;
  /** Set if the change needs the MAC of a tunnel that does not exist yet. Holds the name of the BIG-IP that will get the tunnel. */
  readonly awaits?: string;
}

/** Returns whether a change concerns a BIG-IP object of the specified kind. */
export function isDeviceChange(change: Change, target: ResourceKind): change is DeviceChange {
  return change.kind === 'device' && change.target === target;
}

export function isNotConfigSave(change: Change): boolean {
  return !isDeviceChange(change, 'saved-config');
}

/** Returns whether no rollback reverts a change. Backups omit such changes. */
export function isNeverRolledBack(change: Change): boolean {
  if (change.kind !== 'device') return false;
  return change.target === 'saved-config' || addsTunnelToRouteDomainZero(change);
}

export function isEtcdChange(change: Change): change is EtcdChange {
  return change.kind === 'config' || change.kind === 'lease';
}

/** Returns whether a change deletes the placeholder Node of a BIG-IP. */
export function isNodeDeletion({ kind, action }: Change): boolean {
  return kind === 'node' && action === 'delete';
}

/** Returns whether a change annotates a machine's Node that has none of flannel's annotations yet. */
export function addsFirstAnnotations({ kind, about, fields }: Change): boolean {
  const addedFields = fields.filter(({ before }) => before === undefined);
  return kind === 'node' && about === null && addedFields.length === MANAGED_ANNOTATIONS.length;
}

/** Returns a key that is equal for the same change in two plans. The key omits revisions and TTLs, which vary between reads. */
export function identifyWrite({ place, kind, action, object, before, after }: Change): string {
  return JSON.stringify([place, kind, action, object, before, after]);
}

export function filterDeviceChanges(changes: readonly Change[], bigipName: string): DeviceChange[] {
  return changes
    .filter((change) => change.kind === 'device')
    .filter(({ place }) => place === bigipName);
}

/** A change to a route, neighbour entry, FDB entry or address in this host's kernel. */
export interface HostChange extends BaseChange {
  readonly kind: 'host';
  /** The idempotent iproute2 command that makes the change, such as `ip route replace ...`. */
  readonly command: string;
}

export type Change = EtcdChange | DeviceChange | NodeChange | HostChange;

export interface Plan<C extends Change = Change> {
  /** The changes, in the order in which they are applied. */
  readonly changes: readonly C[];
  readonly findings: readonly Finding[];
  /** The ways in which the changes could disrupt traffic. JSON output and saved plans list the messages under `dangers`. */
  readonly risks: readonly Risk[];
  /** The number of node leases that the plan leaves unchanged. */
  readonly nodeCount: number;
  /** The number of nodes that each BIG-IP can reach. Absent if no BIG-IP was read. */
  readonly reach?: readonly ReachabilityCount[];
}

/** The number of nodes whose pods a BIG-IP can reach, according to its configuration. */
export interface ReachabilityCount {
  readonly bigip: string;
  readonly nodes: number;
  /** The number of nodes whose pods the BIG-IP can reach now. */
  readonly now: number;
  /** The number of nodes whose pods the BIG-IP can reach after the plan is applied. */
  readonly afterwards: number;
  /** The number of reachable nodes that have a healthy pool member in each of their subnets. Absent if it is 0. */
  readonly verified?: number;
  /** The number of nodes to which the BIG-IP has a path through its tunnel, before and after the plan. Absent if both are 0. */
  readonly viaTunnel?: { readonly now: number; readonly afterwards: number };
  /** True if `now` or `afterwards` omits the nodes behind the tunnel, because no lease tells them where to send replies. */
  readonly lacksLease?: true;
  /** The BIG-IP's failover state, such as `active` or `standby`. Null if unknown. */
  readonly failoverState?: string | null;
  /** True if the BIG-IP will reach the remaining nodes as soon as CIS writes their FDB records. */
  readonly awaitsCis?: boolean;
  /** The nodes that are unreachable both before and after the plan, for a reason that no finding gives. Absent if there are none. */
  readonly unexplained?: {
    readonly nodes: readonly string[];
    /** The first object that is missing for the first node, as a lower-case noun phrase. */
    readonly missing: string;
  };
  /**
   * The full paths of less specific routes, such as one for the whole pod network, that currently reach nodes. Absent if there are
   * none.
   */
  readonly widerRoutes?: readonly string[];
  /** The routing protocols, such as BGP, through which the BIG-IP now reaches healthy pool members. Absent if there are none. */
  readonly routingProtocols?: readonly string[];
  /** The Nodes that are ignored or need no route, and are therefore not included in `nodes`. Absent if there are none. */
  readonly uncountedNodes?: readonly string[];
}

export const EMPTY_PLAN: Plan = { changes: [], findings: [], risks: [], nodeCount: 0 };

/** Combines several plans into one and preserves their order. */
export function mergePlans(plans: readonly Plan[]): Plan {
  return {
    changes: plans.flatMap(({ changes }) => changes),
    findings: plans.flatMap(({ findings }) => findings),
    risks: plans.flatMap(({ risks }) => risks),
    nodeCount: Math.max(0, ...plans.map(({ nodeCount }) => nodeCount)),
    reach: plans.flatMap(({ reach = [] }) => reach),
  };
}

/**
 * Makes a change to a BIG-IP's lease or Node wait for the changes to the BIG-IP itself, so that the BIG-IP is configured before
 * nodes send traffic to it. This applies only to the BIG-IPs in `bigipNames`.
 */
export function addBigipDependency<C extends Change>(
  change: C,
  bigipNames: { has(name: string): boolean },
): C {
  const { about: bigipName } = change;
  if (bigipName === null || !bigipNames.has(bigipName)) return change;
  return { ...change, needs: [bigipName] };
}

/** Returns whether a plan has no changes and no errors. */
export function isInSync({ changes, findings }: Plan): boolean {
  return changes.length === 0 && findings.every(({ severity }) => severity !== 'error');
}

/** Consecutive changes of one provider. */
export interface ChangeGroup {
  readonly place: string;
  readonly changes: readonly Change[];
}

/** Groups consecutive changes by provider. The order is preserved, so a provider can have several groups. */
export function groupChangesByProvider(changes: readonly Change[]): readonly ChangeGroup[] {
  const groups: { readonly place: string; readonly changes: Change[] }[] = [];
  for (const change of changes) {
    const lastGroup = groups.at(-1);
    if (lastGroup?.place === change.place) lastGroup.changes.push(change);
    else groups.push({ place: change.place, changes: [change] });
  }
  return groups;
}
