/** Lists the Deployments of Container Ingress Services (CIS) that were found in the cluster. */

import type { CisDeployment } from '../model/cis.ts';
import type { RequestedReading } from '../model/reading.ts';

export interface KnownCis {
  /** The CIS version, such as `2.16.1`. Null if unknown. */
  readonly cisVersion: string | null;
  readonly cisDeployments: RequestedReading<readonly CisDeployment[]>;
}

/** Returns the full path of the tunnel in `--flannel-name`, or null if CIS runs without that flag. */
export function resolveCisTunnelPath({ tunnel }: CisDeployment): string | null {
  return tunnel?.replace(/^(?!\/)/, '/Common/') ?? null;
}

/** Lists the CIS Deployments whose `--flannel-name` is the tunnel with this full path. */
export function listCisDeploymentsUsingTunnel(
  tunnel: string,
  deployments: readonly CisDeployment[],
): readonly CisDeployment[] {
  return deployments.filter((cis) => resolveCisTunnelPath(cis) === tunnel);
}

/** Returns whether the CIS Deployments were read, and there are none. */
export function isCisAbsent(deployments: KnownCis['cisDeployments']): boolean {
  return deployments.state === 'read' && deployments.value.length === 0;
}

/** Returns whether a namespace whose Deployments were not read may have another CIS. */
export function mayHaveUnreadCis(deployments: readonly CisDeployment[]): boolean {
  return deployments.some(({ isFromPartialList }) => isFromPartialList);
}
