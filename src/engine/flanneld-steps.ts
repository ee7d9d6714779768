import type { Advice } from '../core/model/advice.ts';
import {
  adviseOnRestarts,
  describeDockerRestart,
  hasCreatedConfig,
  START_OR_RESTART_FLANNELD,
} from '../core/plan/etcd/restart.ts';
import { listKnownNodeLeases } from '../core/plan/nodes/node-reservations.ts';
import type { RunReport } from '../io/output/plan/plan-json.ts';
import type { Job } from './job.ts';

const RESTART_EVERY_NODE = `Restart flanneld on every node, one node at a time. Until then, it can miss changes in etcd. ${describeDockerRestart('flanneld')}`;

/**
 * Lists what flanneld needs after the completed writes of a run, in order.
 *
 * @param hasOwnSteps true if the job prints further steps. If those follow a new network config, they say to start flanneld.
 */
export function listFlanneldSteps(
  job: Job,
  { observed, written }: Readonly<RunReport>,
  hasOwnSteps: boolean,
): Advice[] {
  const nodeLeases = listKnownNodeLeases(observed, job.getDesiredState?.());
  const restarts = adviseOnRestarts(observed, written, nodeLeases);
  if (!hasCreatedConfig(written) || job.isStoreUnused?.(observed)) return restarts;

  const { stepsAfterCreatingConfig: earlierSteps } = job;
  if (earlierSteps)
    return [...earlierSteps, ...(restarts.length > 0 ? restarts : [RESTART_EVERY_NODE])];
  return restarts.length > 0 || hasOwnSteps ? restarts : [START_OR_RESTART_FLANNELD];
}
