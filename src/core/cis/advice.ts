/** Explains how to find or start Container Ingress Services (CIS). */

import { quoteShellWord } from '../../util/shell-quote.ts';
import { CIS_IMAGES } from '../model/cis.ts';
import type { KnownCis } from './known-deployments.ts';

export const FIND_CIS_COMMAND = `kubectl get deployments -A -o wide | grep -E '${CIS_IMAGES.join('|')}'`;

/** Follows the advice to start or restart CIS as a repair. */
export const CIS_START_WARNING =
  'When CIS starts, it replaces its whole partition, so make sure that no other cluster uses that partition.';

/** Without `--flannel-name`, the cccl driver of these releases waits forever for FDB and ARP data. */
export const CCCL_FLANNEL_NAME_WARNING =
  'CIS 2.13.1 or later with --agent=cccl must keep that flag, or it stops updating pools.';

/** Recommends starting CIS for a tunnel to which CIS has written nothing. Returns null if the cluster is known to have a CIS Deployment. */
export function recommendCisStart(tunnel: string, { cisDeployments }: KnownCis): string | null {
  const advice = `Start CIS with --flannel-name=${quoteShellWord(tunnel)} and --pool-member-type=cluster, and expose a Service through it.`;
  if (cisDeployments.state === 'read') return cisDeployments.value.length === 0 ? advice : null;
  return `${advice} If CIS is already running, check its arguments and its log. To find its Deployment, run:\n  ${FIND_CIS_COMMAND}`;
}
