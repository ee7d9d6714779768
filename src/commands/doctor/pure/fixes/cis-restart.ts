/** Builds the fix that restarts Container Ingress Services (CIS), so that it computes a tunnel's FDB records and ARP entries again. */

import { CIS_START_WARNING, FIND_CIS_COMMAND } from '../../../../core/cis/advice.ts';
import { formatDeploymentName } from '../../../../core/cis/deployment.ts';
import { listCisDeploymentsUsingTunnel } from '../../../../core/cis/known-deployments.ts';
import { isAnnotatedForCis } from '../../../../core/cis/node-annotations.ts';
import { filterCisOfUnit } from '../../../../core/cis/partitions.ts';
import {
  adviseAnnotatingFirst,
  type CisRestart,
  describeRestartOutage,
  describeRestartPrice,
  explainHowToRestart,
  mayKeepStaleEntries,
  selectCostliestRelease,
} from '../../../../core/cis/restart.ts';
import { isCisArpEntry } from '../../../../core/model/bigip/device-state.ts';
import type { KubeNode } from '../../../../core/model/kube-node.ts';
import { listReadItems } from '../../../../core/model/reading.ts';
import { getKnownNodes } from '../../../../core/model/state.ts';
import { toCanonicalIP } from '../../../../core/traffic/pools/service-index.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { quoteShellWord } from '../../../../util/shell-quote.ts';
import { guardAgainstOutsideEndpoints } from '../causes/outside-endpoint.ts';
import type { CheckContext } from '../check-context.ts';
import { listStaleArpEntries } from '../checks/routes/stale-arp-entries.ts';
import type { CheckDetails } from '../findings.ts';
import { warnOfRejectedDeclaration } from './rejected-declaration.ts';

/** Narrows the CIS Deployments down to those of the BIG-IP's tunnel, and then to those of this unit of an HA pair. */
export function selectCisDeployments({ bigip, device }: Traffic, context: CheckContext) {
  const allDeployments = listReadItems(context.cisDeployments);
  const tunnelDeployments = listCisDeploymentsUsingTunnel(
    device.tunnel?.path ?? '',
    allDeployments,
  );
  const unitDeployments = filterCisOfUnit(tunnelDeployments, bigip, device);
  return { allDeployments, tunnelDeployments, unitDeployments };
}

export function nameCisToRestart({ bigip, device }: Traffic): string {
  return device.peers.length === 0 ? 'CIS' : `only the CIS of ${bigip.name}`;
}

/** The fix has commands only if the Deployment is known, and if no Node is known to need its annotations first. */
export function suggestCisRestart(
  traffic: Traffic,
  context: CheckContext,
): Pick<CheckDetails, 'remediation' | 'advice'> {
  const tunnel = traffic.device.tunnel?.path ?? '';
  const { allDeployments, tunnelDeployments, unitDeployments } = selectCisDeployments(
    traffic,
    context,
  );
  if (allDeployments.length > 0 && tunnelDeployments.length === 0) {
    return {
      advice: `Run CIS with --flannel-name=${quoteShellWord(tunnel)}. This BIG-IP needs that flag, but no CIS Deployment has it. To list the CIS Deployments, run:\n  ${FIND_CIS_COMMAND}\n${CIS_START_WARNING}`,
    };
  }

  const restart: CisRestart = {
    cisVersion: context.cisVersion ?? selectCostliestRelease(unitDeployments),
    unannotatedNodes: listUnannotatedNodesWithMembers(traffic),
  };
  const deletion = mayKeepStaleEntries(restart) ? adviseDeletingStaleEntries(traffic) : null;
  const lastSteps = deletion === null ? '' : `\n${deletion}`;
  const candidates = unitDeployments.length > 0 ? unitDeployments : tunnelDeployments;
  const declarationWarning = warnOfRejectedDeclaration(candidates, context.cisVersion);
  const instruction = `Restart ${nameCisToRestart(traffic)}.${declarationWarning}`;
  if (tunnelDeployments.length > 0 && unitDeployments.length === 0) {
    const names = tunnelDeployments.map(formatDeploymentName).join(', ');
    return {
      advice: `${instruction} These Deployments have the tunnel ${tunnel}, but none has a --bigip-url that is known to lead to this unit: ${names}. ${describeRestartPrice(restart)} ${CIS_START_WARNING}${lastSteps}`,
    };
  }
  const manualRestart = `${instruction} ${explainHowToRestart(restart)}${lastSteps}`;
  if (unitDeployments.length === 0)
    return { advice: guardAgainstOutsideEndpoints(manualRestart, traffic) };
  if (restart.unannotatedNodes.length > 0) return { advice: manualRestart };

  const commands = unitDeployments.map(
    ({ namespace = 'kube-system', name }) =>
      `kubectl -n ${quoteShellWord(namespace)} rollout restart deployment/${quoteShellWord(name)}`,
  );
  return {
    remediation: { commands, interrupts: describeRestartOutage(restart) ?? 'nothing' },
    advice: `${adviseAnnotatingFirst(restart)}${declarationWarning} ${CIS_START_WARNING}${lastSteps}`,
  };
}

/**
 * Returns null if CIS owns no stale entry. The deletions are never among a fix's commands, because they must wait for the new pod of CIS.
 * The old pod would restore the old MAC.
 */
function adviseDeletingStaleEntries(traffic: Traffic): string | null {
  const commands = listStaleArpEntries(traffic)
    .filter(({ entry }) => isCisArpEntry(entry))
    .map(({ entry }) => `\n  tmsh delete net arp ${quoteShellWord(entry.path)}`);
  if (commands.length === 0) return null;
  return `CIS up to 1.14.0, and 2.0.0 to 2.2.3, may keep an old MAC after a restart. If you have already restarted CIS, skip the restart. Once the new CIS pod runs, delete each of these entries that is still stale. CIS then recreates it.${commands.join('')}`;
}

/** Lists the names of the Nodes that keep CIS from writing any ARP entry, because they have a pool member but no annotations. */
export function listUnannotatedNodesWithMembers(traffic: Traffic): string[] {
  return listNodesWithMembers(traffic)
    .filter((node) => !isAnnotatedForCis(node))
    .map(({ name }) => name);
}

/** @param assumedNodes the lease names of nodes that count as having a pool member, although none may have been read */
export function listNodesWithMembers(
  { cluster, clusterMembers }: Traffic,
  assumedNodes: readonly string[] = [],
): KubeNode[] {
  const memberNodes = clusterMembers
    .filter(({ kind }) => kind === 'pod')
    .flatMap(({ node, address }) => [
      node,
      cluster.getEndpoints()?.findNodeOfPod(toCanonicalIP(address)),
    ]);
  const names = new Set([...memberNodes, ...assumedNodes]);
  return getKnownNodes(cluster.state.nodes).filter(({ name }) =>
    cluster.listNodeAliases(name).some((alias) => names.has(alias)),
  );
}
