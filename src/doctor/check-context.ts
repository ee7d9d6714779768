import type { Lease } from '../flannel/lease.ts';
import type { Observations } from './check.ts';
import type { Report } from './findings.ts';
import type { PublicationResult } from './publications/results.ts';
import type { SiteTraffic } from './site-traffic.ts';

/** The input of every check: the observations, the traffic model, and the report to which the check adds its findings. */
export interface CheckContext extends Observations {
  readonly report: Report;
  /** Null if the leases could not be read. */
  readonly leases: readonly Lease[] | null;
  readonly trafficByBigip: SiteTraffic;
  readonly publications: readonly PublicationResult[];
}

export interface CheckContextWithLeases extends CheckContext {
  readonly leases: readonly Lease[];
}
