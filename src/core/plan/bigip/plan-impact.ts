import type { Lease } from '../../flannel/lease.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import type { Finding } from '../../model/finding.ts';
import type { Risk } from '../../model/risk.ts';
import type { BigIp, Site } from '../../site/site.ts';
import type { CoveredSubnet } from '../../traffic/paths/wider-routes.ts';
import type { Reachability } from '../../traffic/routing/reachability.ts';
import type { RouteMove } from './route-moves.ts';
import type { SourceEvidence } from './source-evidence.ts';

/** The state of a BIG-IP before and after a plan, with the context that is needed to assess the difference. */
export interface PlanImpact {
  readonly bigip: BigIp;
  readonly site: Site;
  /** The leases of the hosts that run pods. The leases of BIG-IPs are excluded. */
  readonly nodes: readonly Lease[];
  /** False if `nodes` is empty because the read of the leases failed or was skipped. */
  readonly wereLeasesRead: boolean;
  readonly before: DeviceState;
  readonly after: DeviceState;
  readonly findings: readonly Finding[];
  /** The pod subnets that the plan makes unreachable, in any address family. */
  readonly lost: readonly Reachability[];
  /** The pod subnets that a wider route, such as a /16 to a router, serves before the plan. See `takeovers.ts` for their risks. */
  readonly coveredSubnets?: readonly CoveredSubnet[];
  readonly moves: readonly RouteMove[];
  /** Absent for `remove` and a rollback, which do not follow the leases, and for tmsh output. The guards that count routes then always hold. */
  readonly evidence?: SourceEvidence | undefined;
}

/** A risk without the name of its BIG-IP, which `assessRisks` adds. */
export type BigipRisk = Omit<Risk, 'place'>;
