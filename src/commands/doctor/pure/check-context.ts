import type { Lease } from '../../../core/flannel/lease.ts';
import type { Observations } from './check.ts';
import type { Report } from './findings.ts';
import type { SiteModel } from './site-model.ts';

/** The input of every check: the observations, the traffic model, and the report to which the check adds its findings. */
export interface CheckContext extends Observations, SiteModel {
  readonly report: Report;
  /** Null if the leases could not be read. */
  readonly leases: readonly Lease[] | null;
}

export interface CheckContextWithLeases extends CheckContext {
  readonly leases: readonly Lease[];
}
