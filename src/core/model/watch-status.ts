import type { RiskId } from './risk.ts';

/** The names under which `watch` and its status page report the objects that it reconciles. */
export const CONDITION_KEYS = {
  entries: 'unreadable entries',
  emptyPrefix: 'empty etcd prefix',
  otherStore: 'other etcd store',
  restoredEtcd: 'restored etcd',
  lease: (bigip: string) => `the lease of ${bigip}`,
  routes: (bigip: string) => `the routes of ${bigip}`,
  oldRoutes: (bigip: string) => `old routes of ${bigip}`,
  cisRoutes: (bigip: string) => `the CIS routes of ${bigip}`,
  withheld: (bigip: string) => `the withheld routes of ${bigip}`,
  undone: (bigip: string) => `writes to ${bigip}`,
} as const;

/** A problem that `watch` currently reports, because it prevents the live state from matching the site file. */
export interface ActiveCondition {
  /** The subject of the problem, such as the name of a BIG-IP. */
  readonly about: string;
  /** The message as it is logged. It often ends with the fix. */
  readonly message: string;
  /** The message without the fix. Set only if `message` includes a fix. */
  readonly brief?: string | undefined;
  /** Tells the user how to fix the problem. A more specific fix from a `doctor` check takes precedence. */
  readonly fix?: string | undefined;
  readonly since: Date;
  /** True if the problem does not make `watch` unready: all pods are still reachable, or another controller must fix it. */
  readonly isHarmless?: boolean;
  /** Describes the changes that `watch` does not write because they could disrupt traffic. */
  readonly withheld?: {
    /**
     * The id of the risk, or `other-mode-left` for routes that remain from the BIG-IP's previous mode. Only `apply --prune`
     * deletes those.
     */
    readonly risk: RiskId | 'other-mode-left';
    readonly place: string;
    /** The affected pod subnets. If there are none, the names of the objects that would change. */
    readonly objects: readonly string[];
  };
}

/** Changes that `watch` has written to one provider at the same time, and for the same cause. */
export interface RestoredObjects {
  /** The provider's name: `etcd`, `nodes` or the name of a BIG-IP. */
  readonly place: string;
  /** The log messages of the first few changes. */
  readonly messages: readonly string[];
  /** The objects of all the changes. */
  readonly objects: readonly string[];
  readonly at: Date;
}
