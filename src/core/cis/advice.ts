/** Explains how to find, start or restart Container Ingress Services (CIS). */

import { quoteShellWord } from '../../util/shell-quote.ts';
import { CIS_IMAGES } from '../model/cis.ts';
import { listReadItems } from '../model/reading.ts';
import { type KnownCis, listCisDeploymentsUsingTunnel } from './known-deployments.ts';
import { getCisBehavior } from './releases.ts';

export const FIND_CIS_COMMAND = `kubectl get deployments -A -o wide | grep -E '${CIS_IMAGES.join('|')}'`;

/** Follows the advice to start or restart CIS as a repair. */
export const CIS_START_WARNING =
  'When CIS starts, it replaces its whole partition, so make sure that no other cluster uses that partition.';

/** Explains how to restart CIS when the name of its Deployment is unknown. It follows a sentence such as "Restart CIS.". */
export const RESTART_CIS_HINT = `Find the namespace and name of its Deployment with the first command, and use them in the second:\n  ${FIND_CIS_COMMAND}\n  kubectl -n NAMESPACE rollout restart deployment/NAME`;

/** Recommends starting CIS for a tunnel to which CIS has written nothing. Returns null if the cluster is known to have a CIS Deployment. */
export function recommendCisStart(tunnel: string, { cisDeployments }: KnownCis): string | null {
  const advice = `Start CIS with --flannel-name=${quoteShellWord(tunnel)} and --pool-member-type=cluster, and expose a Service through it.`;
  if (cisDeployments.state === 'read') return cisDeployments.value.length === 0 ? advice : null;
  return `${advice} If CIS is already running, check its arguments and its log. To find its Deployment, run:\n  ${FIND_CIS_COMMAND}`;
}

/**
 * Recommends restarting the CIS that manages a tunnel, so that it recomputes its FDB records and ARP entries. A
 * running CIS recomputes them only when pods start or stop, not when an annotation changes, and it restores entries
 * that were deleted manually.
 *
 * @returns commands if the Deployment is known, and otherwise advice on how to find it
 */
export function recommendCisRestart(tunnel: string, { cisVersion, cisDeployments }: KnownCis) {
  const deployments = listReadItems(cisDeployments);
  const tunnelDeployments = listCisDeploymentsUsingTunnel(tunnel, deployments);
  const [first] = tunnelDeployments;
  if (first === undefined) {
    const notFoundAdvice = `Run CIS with --flannel-name=${quoteShellWord(tunnel)}. This BIG-IP needs that flag, but no CIS Deployment has it. To list the CIS Deployments, run:\n  ${FIND_CIS_COMMAND}`;
    return { advice: deployments.length > 0 ? notFoundAdvice : `Restart CIS. ${RESTART_CIS_HINT}` };
  }
  const commands = tunnelDeployments.map(
    ({ namespace = 'kube-system', name }) =>
      `kubectl -n ${quoteShellWord(namespace)} rollout restart deployment/${quoteShellWord(name)}`,
  );
  const interrupts = getCisBehavior(cisVersion ?? first.version)?.restartsWithoutOutage
    ? 'nothing'
    : 'With CIS 2.7.0 and earlier, traffic from the BIG-IP to pods is interrupted for a few seconds.';
  return { remediation: { commands, interrupts } };
}
