/** Chooses the fix for FDB records and ARP entries that Container Ingress Services (CIS) should have written. */

import { CIS_START_WARNING, recommendCisStart } from '../../../../core/cis/advice.ts';
import { storesSubnetsInKubernetes } from '../../../../core/leases/leases.ts';
import {
  type Advice,
  advise,
  citeCommand,
  ifSiteFile,
  joinAdvice,
} from '../../../../core/model/advice.ts';
import { getObjectName } from '../../../../core/model/bigip/full-paths.ts';
import { canRunWatch, selectsCluster } from '../../../../core/site/site.ts';
import { suggestSiteEdit } from '../../../../core/site/snippets.ts';
import type { SubnetPath } from '../../../../core/traffic/paths/paths.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { explainMisreadAnnotations } from '../causes/misread-annotations.ts';
import { explainOutsideEndpoints } from '../causes/outside-endpoint.ts';
import { explainSkippedNodes } from '../causes/skipped-nodes.ts';
import type { CheckId } from '../check.ts';
import type { CheckContext, CheckContextWithLeases } from '../check-context.ts';
import type { CheckDetails } from '../findings.ts';
import {
  explainWhyPollIsNotEnough,
  mayNextPollWriteRecords,
  suggestWaitingForPoll,
} from './cis-poll.ts';
import { listUnannotatedNodesWithMembers, suggestCisRestart } from './cis-restart.ts';
import { describeContestedPartition, findContestedPartitionOnSite } from './cis-start.ts';

/**
 * Returns true if flannel uses etcd and flannel-bigip has no access to Kubernetes. It can then
 * neither verify nor update flannel's annotations on the Nodes.
 */
function areAnnotationsUnmanaged({ site, observed }: CheckContextWithLeases): boolean {
  const hasKubeconfig = selectsCluster(site.kubernetes);
  return !storesSubnetsInKubernetes(site) && !hasKubeconfig && observed.nodes.state !== 'read';
}

function suggestPodRoutes(bigipName: string, { site, isSiteDerived }: CheckContext): Advice {
  if (isSiteDerived || !canRunWatch(site)) return '';
  return advise`To avoid per-pod ARP entries, set podRoutes: true for ${bigipName} in the site file and run ${citeCommand('watch')}.`;
}

/** Suggests how to make CIS write missing FDB records or ARP entries. The result is empty if CIS does not manage the tunnel. */
export function suggestCisFix(
  id: CheckId,
  lostPaths: readonly SubnetPath[],
  traffic: Traffic,
  context: CheckContextWithLeases,
): Pick<CheckDetails, 'remediation' | 'advice'> {
  const { bigip, device } = traffic;
  if (bigip.mode !== 'vxlan' || !bigip.cis) return {};

  const { name } = bigip;
  const isNewTunnel = device.fdb.length === 0;
  const takeover = ifSiteFile(
    advise` If you do not use CIS, let flannel-bigip create them. ${suggestSiteEdit({ cis: false }, name)} Then run ${citeCommand('apply')}.`,
  );
  const alternative = isNewTunnel
    ? advise`CIS creates the FDB records once it runs for this BIG-IP. Some releases, such as 2.8.0 and later, wait until a Service is published.${takeover}`
    : suggestPodRoutes(name, context);

  const isWrittenByCis = id === 'bigip-fdb' || id === 'bigip-arp';
  if (isWrittenByCis && areAnnotationsUnmanaged(context)) {
    const nextStep = ifSiteFile(
      advise`The annotations are not managed because the site file has no kubeconfig. Set kubernetes.kubeconfig in the site file, then run ${citeCommand('apply')}.`,
      'To check them, run doctor again with --kubeconfig.',
    );
    const advice = advise`CIS writes FDB records and ARP entries from the flannel annotations of the Nodes, which were not read. ${nextStep}`;
    return { advice: isNewTunnel ? advise`${advice}\n${alternative}` : advice };
  }

  const skipped = id === 'bigip-fdb' ? explainSkippedNodes(lostPaths, traffic, context) : null;
  if (skipped?.otherPaths.length === 0) return { advice: skipped.advice };

  const repairablePaths = skipped?.otherPaths ?? lostPaths;
  const { remediation, advice } = suggestCisRepair(id, repairablePaths, traffic, context);
  const lines = [advice || [], alternative || [], skipped?.advice ?? []].flat();
  return { remediation, advice: joinAdvice(lines, '\n') };
}

/** A restart can interrupt all traffic, so it comes last. */
function suggestCisRepair(
  id: CheckId,
  lostPaths: readonly SubnetPath[],
  traffic: Traffic,
  context: CheckContext,
): Pick<CheckDetails, 'remediation' | 'advice'> {
  const { tunnel, fdb, arp } = traffic.device;
  const tunnelPath = tunnel?.path ?? '';
  const misreading = explainMisreadAnnotations(
    tunnelPath,
    listUnannotatedNodesWithMembers(traffic),
    context,
  );
  const mayBeLate = id === 'bigip-fdb' && mayNextPollWriteRecords(lostPaths, traffic, context);
  const reasonNotToWait = mayBeLate ? explainWhyPollIsNotEnough(lostPaths, traffic) : null;
  if (mayBeLate && misreading === null && reasonNotToWait === null)
    return suggestWaitingForPoll(traffic, context);

  const contestedPartition = findContestedPartitionOnSite(context);
  if (contestedPartition !== null)
    return { advice: describeContestedPartition(contestedPartition) };
  if (misreading !== null) return { advice: misreading };

  const hasCisWritten =
    fdb.length > 0 || arp.some(({ path }) => getObjectName(path).startsWith('k8s-'));
  const startAdvice = hasCisWritten ? null : recommendCisStart(tunnelPath, context);
  if (startAdvice !== null) return { advice: `${startAdvice}\n${CIS_START_WARNING}` };

  const outsideEndpoints = explainOutsideEndpoints(id, traffic);
  if (outsideEndpoints !== null) return { advice: outsideEndpoints };

  const restart = suggestCisRestart(traffic, context);
  if (reasonNotToWait === null) return restart;
  return { ...restart, advice: advise`${reasonNotToWait} ${restart.advice ?? ''}` };
}
