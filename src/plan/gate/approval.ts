/** Who has approved the writes, and how far that approval goes. */
export type Approval =
  /** `--confirm`, or the site's name typed at a prompt. It accepts every risk. */
  | { readonly level: 'confirm' }
  /** `--yes`, or a yes at a prompt. It accepts a plan without risks. */
  | { readonly level: 'yes' }
  | UnattendedApproval;

/** The approval under which `watch` writes. It accepts only the risks in `exceptions.ts`. */
export interface UnattendedApproval {
  readonly level: 'unattended';
  /** What `watch` has seen happen to pod subnets. The exceptions depend on it. */
  readonly facts?: readonly SubnetFact[];
  /** The subnets whose stale routes are due for deletion. If this is set, nothing else is written. */
  readonly subnetsToPrune?: ReadonlySet<string>;
}

type SubnetFactKind =
  /** The route leads to an IP or MAC address that the subnet's Node had until a watch event changed it. */
  | 'node-readdressed'
  /** The route leads to a Ready Node, and the subnet now belongs to another Ready Node. */
  | 'moved-between-ready-nodes'
  /** The subnet appeared after the first complete read, or had the site's route earlier. */
  | 'new-or-routed-earlier';

/** Something that `watch` knows about a pod subnet from its history, and that a single read cannot show. */
export interface SubnetFact {
  readonly kind: SubnetFactKind;
  /** The name of the BIG-IP. */
  readonly place: string;
  /** The subnet in plain CIDR notation. */
  readonly subnet: string;
}
