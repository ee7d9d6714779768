/**
 * Describes how releases of Container Ingress Services (CIS) differ. The facts come from the CIS source code. See
 * docs/flannel-vxlan.md.
 */

import { CIS_IMAGES, type CisDeployment } from '../model/cis.ts';
import { quoteShellWord } from '../util/shell-quote.ts';

type Version = readonly [major: number, minor: number, patch: number];

function parseCisVersion(text: string): Version | null {
  const match = /^v?(\d+)\.(\d+)(?:\.(\d+))?$/.exec(text);
  return match && [Number(match[1]), Number(match[2]), Number(match[3] ?? 0)];
}

interface CisBehavior {
  /** CIS finds the MAC in `backend-data` by splitting at quotes instead of parsing JSON (up to 1.14.0, and 2.0.0 to 2.2.1). */
  readonly parsesMacByQuotes: boolean;
  /** CIS ignores Nodes that have a NoExecute taint (1.9.1 to 2.14.0). */
  readonly ignoresTaintedNodes: boolean;
  /** CIS ignores Nodes that are not Ready (since 2.15.0). */
  readonly ignoresUnreadyNodes: boolean;
  /** With `--agent=cccl`, CIS writes nothing until it has computed a tunnel's FDB records (since 2.13.1). */
  readonly waitsForTunnel: boolean;
  /** Restarting CIS does not interrupt traffic (since 2.7.1). */
  readonly restartsWithoutOutage: boolean;
  /** CIS reads `ingressClassName` and IngressClasses (since 2.5.0). */
  readonly readsIngressClasses: boolean;
  /** An Ingress without a class always needs a default IngressClass (since 2.13.1). Earlier releases accept it through the v1beta1 API. */
  readonly needsIngressClass: boolean;
  /** CIS ignores a Service with another `loadBalancerClass` (since 2.18.0). */
  readonly readsLoadBalancerClass: boolean;
}

/** Returns the version-dependent behaviour of a CIS release, or null if the version is unknown or not a release number. */
export function getCisBehavior(version: string | null): CisBehavior | null {
  const release = parseCisVersion(version ?? '');
  if (release === null) return null;

  const isBefore = (...other: Version) => {
    const firstDifference = release.findIndex((part, index) => part !== other[index]);
    return firstDifference >= 0 && (release[firstDifference] ?? 0) < (other[firstDifference] ?? 0);
  };
  return {
    parsesMacByQuotes: isBefore(1, 14, 1) || (release[0] === 2 && isBefore(2, 2, 2)),
    ignoresTaintedNodes: !isBefore(1, 9, 1) && isBefore(2, 15, 0),
    ignoresUnreadyNodes: !isBefore(2, 15, 0),
    waitsForTunnel: !isBefore(2, 13, 1),
    restartsWithoutOutage: !isBefore(2, 7, 1),
    readsIngressClasses: !isBefore(2, 5, 0),
    needsIngressClass: !isBefore(2, 13, 1),
    readsLoadBalancerClass: !isBefore(2, 18, 0),
  };
}

export const FIND_CIS_COMMAND = `kubectl get deployments -A -o wide | grep -E '${CIS_IMAGES.join('|')}'`;

/** Explains how to restart CIS when the name of its Deployment is unknown. It follows a sentence such as "Restart CIS.". */
export const RESTART_CIS_HINT = `Find the namespace and name of its Deployment with the first command, and use them in the second:\n  ${FIND_CIS_COMMAND}\n  kubectl -n NAMESPACE rollout restart deployment/NAME`;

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

/** Recommends starting CIS for a tunnel to which CIS has written nothing. Returns null if the cluster is known to have a CIS Deployment. */
export function recommendCisStart(tunnel: string, { cisCalls }: KnownCis): string | null {
  const advice = `Start CIS with --flannel-name=${quoteShellWord(tunnel)} and --pool-member-type=cluster, and expose a Service through it.`;
  if (typeof cisCalls !== 'string') return cisCalls.length === 0 ? advice : null;
  return `${advice} If CIS is already running, check its arguments and its log. To find its Deployment, run:\n  ${FIND_CIS_COMMAND}`;
}

/**
 * Recommends restarting the CIS that manages a tunnel, so that it recomputes its FDB records and ARP entries. A
 * running CIS recomputes them only when pods start or stop, not when an annotation changes, and it restores entries
 * that were deleted manually.
 *
 * @returns commands if the Deployment is known, and otherwise advice on how to find it
 */
export function recommendCisRestart(tunnel: string, { cisVersion, cisCalls }: KnownCis) {
  const deployments = listCisDeployments(cisCalls);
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

/** Returns an empty list if the CIS Deployments could not be read. */
export function listCisDeployments(cisCalls: KnownCis['cisCalls']): readonly CisDeployment[] {
  return typeof cisCalls === 'string' ? [] : cisCalls;
}
