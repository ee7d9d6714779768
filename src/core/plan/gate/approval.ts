import { formatPrefixArgument } from '../../flannel/snapshot.ts';

/** How the writes of a plan were approved, which determines the risks that the safety gate accepts. */
export type Approval =
  /** `--confirm`, or the site's name typed at a prompt. It accepts every risk. */
  | { readonly level: 'confirm' }
  /** `--yes`, or a yes at a prompt. It accepts a plan without risks. */
  | { readonly level: 'yes' }
  | UnattendedApproval;

/** The approval under which `watch` writes. It accepts only the risks in `exceptions.ts`. */
export interface UnattendedApproval {
  readonly level: 'unattended';
  /** What `watch` has seen happen to pod subnets. Some facts let it write despite a risk (see `exceptions.ts`). */
  readonly facts?: readonly SubnetFact[];
  /** The pod subnets whose node is gone and whose routes may now be deleted. If this is set, only those deletions are written. */
  readonly subnetsToPrune?: ReadonlySet<string>;
}

type SubnetFactKind =
  /** The subnet's Node has changed its IP or MAC address while `watch` was running, and the route still leads to the old one. */
  | 'node-readdressed'
  /** The subnet has moved from one Ready Node to another, and its route still leads to the former Node. */
  | 'moved-between-ready-nodes'
  /** The subnet appeared after `watch` first read all nodes, or the site has had a route to it before. */
  | 'new-or-routed-earlier'
  /** `watch` has seen the site's route to the subnet. */
  | 'routed-earlier'
  /** The subnet appeared after startup and has no known pool member. Every subnet that existed at startup has had the site's route. */
  | 'new-on-routed-bigip'
  /** The subnet appeared in an event, had no members when the pools were last readable, and only the default route can cover it. */
  | 'new-and-unused'
  /** An event has shown the subnet's node leaving. The route still leads to that node, and no pool member is in the subnet. */
  | 'left-without-members'
  /** A wider route covers the subnet, and another subnet under that route has both pool members and the site's route. */
  | 'beside-routed-subnet';

/** An event that `watch` has observed for a pod subnet, such as its node changing IP. The current state alone does not show it. */
export interface SubnetFact {
  readonly kind: SubnetFactKind;
  /** The name of the BIG-IP to whose routes the fact applies. */
  readonly place: string;
  /** The pod subnet in CIDR notation, without a route domain. */
  readonly subnet: string;
}

/** Returns the value that `--confirm` requires: the site's name, or the etcd prefix without a site file. */
export function getConfirmationValue(siteName: string | null, etcdPrefix: string): string {
  return siteName ?? formatPrefixArgument(etcdPrefix);
}
