import type { Assumption } from './assumption.ts';
import { LIFECYCLE_ASSUMPTIONS } from './lifecycle.ts';
import { LTM_ASSUMPTIONS } from './ltm-assumptions.ts';
import { PAGING_ASSUMPTION, TOTAL_ITEMS_ASSUMPTION } from './paging-assumption.ts';
import { POOL_ASSUMPTIONS } from './pool-assumptions.ts';
import { MANUAL_ASSUMPTIONS, REST_ASSUMPTIONS } from './rest-assumptions.ts';
import { ROLE_ASSUMPTIONS } from './role-assumptions.ts';
import { SAVE_ASSUMPTION } from './save-assumption.ts';
import { TUNNEL_ASSUMPTIONS } from './tunnel-assumptions.ts';

/** All assumptions in the order of a run. The lifecycle tests come first, because their results matter most. */
export const ASSUMPTIONS: readonly Assumption[] = [
  ...LIFECYCLE_ASSUMPTIONS,
  ...REST_ASSUMPTIONS,
  PAGING_ASSUMPTION,
  TOTAL_ITEMS_ASSUMPTION,
  ...LTM_ASSUMPTIONS,
  ...POOL_ASSUMPTIONS,
  ...TUNNEL_ASSUMPTIONS,
  ...ROLE_ASSUMPTIONS,
  SAVE_ASSUMPTION,
  ...MANUAL_ASSUMPTIONS,
];
