import { formatDeploymentName, usesNodesAsMembers } from '../../../../../core/cis/deployment.ts';
import { listCisDeploymentsUsingTunnel } from '../../../../../core/cis/known-deployments.ts';
import { getCisBehavior } from '../../../../../core/cis/releases.ts';
import { CNI_DRIVERS, FALLBACK_CNI } from '../../../../../core/cni/registry.ts';
import { type Advice, advise, citeCommand } from '../../../../../core/model/advice.ts';
import type { CisDeployment } from '../../../../../core/model/cis.ts';
import { inferCniFromNodes } from '../../../../../core/model/kube-node.ts';
import { listReadItems } from '../../../../../core/model/reading.ts';
import type { TunnelBigIp } from '../../../../../core/site/site.ts';
import { findCniTunnel } from '../../../../../core/traffic/paths/untested-paths.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import { quoteShellWord } from '../../../../../util/shell-quote.ts';
import type { CheckContext } from '../../check-context.ts';
import { BREAKS_LATER, failureOf } from '../../findings.ts';
import { guardCisStartOnSite } from '../../fixes/cis-start.ts';
import { arePoolsKnown } from '../../impact.ts';
import type { PathAnalysis } from '../../paths/path-analysis.ts';
import { findPathOwner } from '../../paths/path-owner.ts';
import { describeFlagOfMissingTunnel } from './missing-cis-tunnel.ts';

/**
 * Checks the arguments of Container Ingress Services (CIS) in a site that uses only static routes.
 *
 * @param hasPendingBigipChanges true if `apply` must run before CIS stops maintaining its own routes or ARP entries
 */
export function checkCisArguments(hasPendingBigipChanges: boolean, context: CheckContext): void {
  const { cisDeployments, trafficByBigip, report } = context;
  if (trafficByBigip.size === 0) {
    report.skip('nodes-cis', {
      message: 'Not checked, because no BIG-IP was read',
      causedBy: [failureOf(['bigip-reachable'])],
    });
    return;
  }
  if (cisDeployments.state !== 'read') {
    report.skip('nodes-cis', `Cannot read the CIS arguments: ${cisDeployments.why}`);
    return;
  }

  const deployments = cisDeployments.value;
  const isMaintainedByCis = trafficByBigip
    .values()
    .some((traffic) => findPathOwner(traffic, context) === 'cis');
  // CIS needs --flannel-name for the FDB records of another CNI plugin's tunnel too.
  const needsTunnelFlag =
    context.isSiteDerived &&
    trafficByBigip.values().some((traffic) => mayUseCniTunnel(traffic, context));
  for (const observedDeployment of needsTunnelFlag ? [] : deployments) {
    // If CIS is the one that maintains the routes, --static-routing-mode is not a conflict.
    const deployment = isMaintainedByCis
      ? { ...observedDeployment, makesRoutes: false }
      : observedDeployment;
    const { name, tunnel, makesRoutes } = deployment;
    const label = `The CIS Deployment ${formatDeploymentName(deployment)}`;
    const advice = guardCisStartOnSite(
      suggestCisRestartWithNewArguments(deployment, hasPendingBigipChanges),
      context,
    );
    const details = { subjects: [name], advice };
    if (tunnel !== null) {
      const missingTunnel = describeFlagOfMissingTunnel(observedDeployment, context);
      report.warn(
        'nodes-cis',
        missingTunnel ?? { message: describeTunnelFlag(label, context), ...details },
      );
    } else if (doesCisAgentRequireTunnel(deployment)) {
      report.problem('nodes-cis', {
        message: `${label} runs with --agent=cccl. With that agent and no tunnel, CIS 2.13.1 and later stop updating pools.`,
        impact: BREAKS_LATER,
        ...details,
      });
    }
    if (makesRoutes) {
      report.warn('nodes-cis', {
        message: `${label} also manages static routes to pods (--static-routing-mode). A BIG-IP allows only one route for each subnet.`,
        ...details,
      });
    }
  }

  checkPoolMemberTypes(deployments, context);
}

/** Replies through the tunnel outweigh what is known about the CNI plugin. */
function mayUseCniTunnel(traffic: Traffic, context: CheckContext): boolean {
  if (findCniTunnel(traffic.paths, traffic) === null) return false;
  const hasReplies = traffic.paths.some(({ evidence }) => evidence.proof && !evidence.weakMonitors);
  return hasReplies || !rejectsBigipTunnel(context);
}

function describeTunnelFlag(label: string, context: CheckContext): string {
  return rejectsBigipTunnel(context)
    ? `${label} runs with --flannel-name, but the cluster's CNI plugin does not support a tunnel to a BIG-IP. The BIG-IP needs routes to the pods instead.`
    : `${label} still runs with --flannel-name, so it creates ARP entries for a tunnel. An ARP entry for a node's IP breaks the static route to that node.`;
}

/** The Nodes count too, because a plugin that uses their podCIDRs appears in the site as `pod-cidr`. */
function rejectsBigipTunnel({ site, observed: { nodes } }: CheckContext): boolean {
  const isUnnamed = site.cni === FALLBACK_CNI && nodes.state === 'read';
  return (
    CNI_DRIVERS[isUnnamed ? inferCniFromNodes(nodes.value) : site.cni].rejectsBigipTunnel === true
  );
}

/**
 * Warns if the tunnel's FDB records and ARP entries are correct, but no CIS Deployment updates them. It is not a failure, because CIS may
 * run outside the cluster.
 */
export function checkCisTunnelFlag(
  { name, cis }: TunnelBigIp,
  { device: { tunnel }, missingPaths }: PathAnalysis,
  context: CheckContext,
): void {
  const { report } = context;
  const deployments = listReadItems(context.cisDeployments);
  if (!cis || tunnel === null || missingPaths.length > 0 || deployments.length === 0) return;
  if (listCisDeploymentsUsingTunnel(tunnel.path, deployments).length > 0) return;

  report.warn('nodes-cis', {
    message: `No CIS Deployment runs with --flannel-name=${tunnel.path}, so nothing in the cluster updates the FDB records and ARP entries on ${name}.`,
    subjects: [name],
    advice: guardCisStartOnSite(
      `Run CIS with --flannel-name=${quoteShellWord(tunnel.path)}, unless a CIS outside the cluster already does.`,
      context,
    ),
  });
}

/** Warns if no CIS Deployment puts pod IPs into pools. One such Deployment is enough, because others may serve NodePort Services on purpose. */
function checkPoolMemberTypes(deployments: readonly CisDeployment[], context: CheckContext): void {
  const { report, isSiteDerived, trafficByBigip, observed } = context;
  const nodePortDeployments = deployments.filter(usesNodesAsMembers);
  if (nodePortDeployments.length < deployments.length) {
    const exceptions = nodePortDeployments.map(
      (cis) =>
        `. ${formatDeploymentName(cis)} needs no routes, because it runs ${describePoolMemberType(cis)}`,
    );
    report.pass(
      'nodes-cis',
      `CIS has no arguments that conflict with static routes${exceptions.join('')}`,
    );
    return;
  }

  // Without a site file, nothing says that the user wants routes to pods, so NodePort mode is not a problem.
  if (isSiteDerived && deployments.length > 0) {
    const mayHavePodMembers = trafficByBigip
      .entries()
      .some(([name, { needsPodPaths }]) => needsPodPaths || !arePoolsKnown(name, observed));
    report.pass(
      'nodes-cis',
      mayHavePodMembers
        ? 'CIS sends traffic to nodes instead of pods, but any pool that has pods as members needs routes to them'
        : 'CIS sends traffic to nodes instead of pods, so it needs no routes to pods',
    );
    return;
  }
  for (const deployment of nodePortDeployments) {
    report.warn('nodes-cis', {
      message: `The CIS Deployment ${formatDeploymentName(deployment)} runs ${describePoolMemberType(deployment)}. Its pools send traffic to nodes instead of pods. These pools need no routes to pods.`,
      subjects: [deployment.name],
      advice: guardCisStartOnSite(
        'To send traffic directly to pods, restart CIS with --pool-member-type=cluster after the routes exist. To keep sending traffic to nodes, change nothing.',
        context,
      ),
    });
  }
}

function describePoolMemberType({ poolMemberType }: CisDeployment): string {
  return poolMemberType === null
    ? 'without --pool-member-type, which defaults to nodeport'
    : `with --pool-member-type=${poolMemberType}`;
}

function doesCisAgentRequireTunnel({ agent, version }: CisDeployment): boolean {
  return agent === 'cccl' && getCisBehavior(version)?.waitsForTunnel !== false;
}

/** Suggests all argument changes in one CIS restart, because removing only `--flannel-name` stops the cccl agent from updating pools. */
function suggestCisRestartWithNewArguments(
  deployment: CisDeployment,
  hasPendingBigipChanges: boolean,
): Advice {
  const { tunnel, makesRoutes } = deployment;
  const flagsToRemove = [
    ...(tunnel === null ? [] : ['--flannel-name']),
    ...(makesRoutes ? ['--static-routing-mode'] : []),
  ];
  const argumentChanges = [
    ...(flagsToRemove.length > 0 ? [`without ${flagsToRemove.join(' and ')}`] : []),
    ...(doesCisAgentRequireTunnel(deployment) ? ['with --agent=as3'] : []),
  ];

  const mustApplyFirst = hasPendingBigipChanges && flagsToRemove.length > 0;
  const restartStep = mustApplyFirst
    ? advise`Run ${citeCommand('apply')} first. Then restart CIS`
    : 'Restart CIS';
  const cleanupStep = makesRoutes
    ? advise` Afterwards, run ${citeCommand('diff')} to see how to delete the routes that CIS created.`
    : '';
  return advise`${restartStep} ${argumentChanges.join(' and ')}.${cleanupStep}`;
}
