/** Short histories in which flannel-bigip once violated an invariant, or would without one of its guards. Each title states what must happen. */

import { COMMAND_EXAMPLES } from './commands.ts';
import { HEALING_EXAMPLES } from './healing.ts';
import { LEFTOVER_EXAMPLES } from './leftovers.ts';
import { SHARED_BIGIP_EXAMPLES } from './shared-bigip.ts';
import { SITUATION_EXAMPLES } from './situations.ts';
import { WATCH_EXAMPLES } from './watch.ts';
import { WRONG_CLUSTER_EXAMPLES } from './wrong-cluster.ts';

export const EXAMPLES = {
  ...COMMAND_EXAMPLES,
  ...WATCH_EXAMPLES,
  ...HEALING_EXAMPLES,
  ...LEFTOVER_EXAMPLES,
  ...SHARED_BIGIP_EXAMPLES,
  ...SITUATION_EXAMPLES,
  ...WRONG_CLUSTER_EXAMPLES,
};
