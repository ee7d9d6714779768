import type { Assumption } from './assumption.ts';
import { LIFECYCLE_ASSUMPTIONS } from './lifecycle.ts';
import { LTM_ASSUMPTIONS } from './ltm-assumptions.ts';
import { PAGING_ASSUMPTION } from './paging-assumption.ts';
import { MANUAL_ASSUMPTIONS, REST_ASSUMPTIONS } from './rest-assumptions.ts';
import { ROLE_ASSUMPTIONS } from './role-assumptions.ts';
import { SAVE_ASSUMPTION } from './save-assumption.ts';
import { TUNNEL_ASSUMPTIONS } from './tunnel-assumptions.ts';

/** All assumptions in the order of a run. The lifecycle tests come first, because their results matter most. */
export const ASSUMPTIONS: readonly Assumption[] = [
  ...LIFECYCLE_ASSUMPTIONS,
  ...REST_ASSUMPTIONS,
  PAGING_ASSUMPTION,
  ...LTM_ASSUMPTIONS,
  ...TUNNEL_ASSUMPTIONS,
  ...ROLE_ASSUMPTIONS,
  SAVE_ASSUMPTION,
  ...MANUAL_ASSUMPTIONS,
];
