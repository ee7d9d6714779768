import type { Change } from '../../../core/model/change.ts';

/** Why `watch` makes a change. The ids are the values of `cause` in the log, so they must not be renamed. */
export type Cause =
  | { readonly id: 'new-node' | 'new-subnet' }
  /** Another client deleted or changed the object, or a reboot did. */
  | { readonly id: 'deleted' | 'changed' }
  /** The object was missing or wrong when `watch` first read it, after startup or a reload. */
  | { readonly id: 'missing-at-startup' | 'wrong-at-startup' }
  /** `lease-changed` is for leases in etcd, which do not show whether a new IP address belongs to the same machine. */
  | { readonly id: 'address-changed' | 'mac-changed' | 'lease-changed'; readonly from: string }
  | { readonly id: 'subnet-moved'; readonly from: string }
  | { readonly id: 'tunnel-mac-changed' }
  /** No node needs the object. */
  | { readonly id: 'stale' }
  /** The route leads to a part of a node's pod subnet. */
  | { readonly id: 'overlap' };

/** What a change of `watch` is for. */
export interface Explanation {
  readonly change: Change;
  /** Null if `watch` has seen nothing that explains the change. */
  readonly cause: Cause | null;
  /** The name of the Node that the object serves or, if the object is stale, that it served last. */
  readonly node?: string | undefined;
  /** The pod subnet that the object serves. For a route, this is the destination. */
  readonly subnet?: string | undefined;
  /** True if a route leads to only a part of the node's pod subnet. */
  readonly isPartOfSubnet?: boolean;
}

/** Returns the MAC of an FDB record, whose `object` consists of the tunnel's path and that MAC. */
export function getFdbRecordMac({ object }: Change): string {
  return object.slice(object.lastIndexOf(' ') + 1);
}

/** Returns one value of a change's `before` or `after` as text, or null if there is no such value. */
export function getText(values: unknown, name: string): string | null {
  const value = (values as Readonly<Record<string, unknown>> | null)?.[name];
  return typeof value === 'string' ? value : null;
}
