/** Lists the Deployments of Container Ingress Services (CIS) that were found in the cluster. */

import type { CisDeployment } from '../model/cis.ts';

export interface KnownCis {
  /** The CIS version, such as `2.16.1`. Null if unknown. */
  readonly cisVersion: string | null;
  /** The CIS Deployments in the cluster. A string explains why they could not be read. */
  readonly cisCalls: readonly CisDeployment[] | string;
}

/** Lists the CIS Deployments whose `--flannel-name` is the tunnel with this full path. */
export function listCisDeploymentsUsingTunnel(
  tunnel: string,
  deployments: readonly CisDeployment[],
): readonly CisDeployment[] {
  return deployments.filter((cis) => cis.tunnel?.replace(/^(?!\/)/, '/Common/') === tunnel);
}

/** Returns an empty list if the CIS Deployments could not be read. */
export function listCisDeployments(cisCalls: KnownCis['cisCalls']): readonly CisDeployment[] {
  return typeof cisCalls === 'string' ? [] : cisCalls;
}

/** Returns whether a namespace whose Deployments were not read may have another CIS. */
export function mayHaveUnreadCis(deployments: readonly CisDeployment[]): boolean {
  return deployments.some(({ isFromPartialList }) => isFromPartialList);
}
