import type { ObservedState } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';

/** What shows, besides etcd, who holds a lease, and which addresses the holder has. */
export interface LeaseHolderEvidence {
  readonly site?: Site | null;
  readonly nodes?: ObservedState['nodes'];
  readonly bigips?: ObservedState['bigips'];
}
