import { CIS_START_WARNING } from '../../../../core/cis/advice.ts';
import { listCisDeploymentsUsingTunnel } from '../../../../core/cis/known-deployments.ts';
import { isMacMisreadByOldCis } from '../../../../core/cis/node-annotations.ts';
import { getCisBehavior } from '../../../../core/cis/releases.ts';
import { describeRestartPrice } from '../../../../core/cis/restart.ts';
import { storesSubnetsInKubernetes } from '../../../../core/leases/leases.ts';
import { type Advice, advise, citeCommand } from '../../../../core/model/advice.ts';
import { listReadItems } from '../../../../core/model/reading.ts';
import { getKnownNodes } from '../../../../core/model/state.ts';
import { truncatedList } from '../../../../util/wording.ts';
import type { CheckContext } from '../check-context.ts';
import { warnOfRejectedDeclaration } from '../fixes/rejected-declaration.ts';

/**
 * Explains a tunnel's missing FDB records or ARP entries with a release of CIS that misreads the Nodes' annotations. Returns null if that
 * is not the cause. An image's tag may be wrong, so this is never a failure of its own.
 */
export function explainMisreadAnnotations(
  tunnelPath: string,
  unannotatedNodes: readonly string[],
  { site, observed, cisVersion, cisDeployments }: CheckContext,
): Advice | null {
  const deployments = listCisDeploymentsUsingTunnel(tunnelPath, listReadItems(cisDeployments));
  const versions = deployments.map(({ version }) => cisVersion ?? version);
  const [version] = versions;
  if (!version || !versions.every((other) => getCisBehavior(other)?.parsesMacByQuotes)) return null;

  const names = getKnownNodes(observed.nodes)
    .filter(isMacMisreadByOldCis)
    .map(({ name }) => name);
  if (names.length === 0) return null;

  // With leases in Kubernetes, flanneld owns the annotations.
  const alternative = storesSubnetsInKubernetes(site)
    ? ''
    : advise` Alternatively, run ${citeCommand('apply', '--only nodes')} to rewrite the annotations, and then restart CIS.`;
  const price = describeRestartPrice({ cisVersion: version, unannotatedNodes });
  const declarationWarning = warnOfRejectedDeclaration(deployments, cisVersion);
  return advise`The Deployment runs CIS ${version}, which misreads the VTEP MAC if the VNI comes first in flannel's annotation, as on ${truncatedList(names)}. A restart alone does not help. Upgrade CIS to 2.2.2 or later.${alternative}\n${price}${declarationWarning} ${CIS_START_WARNING}`;
}
