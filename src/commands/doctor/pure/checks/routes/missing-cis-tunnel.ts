// Without a site file, `doctor` checks a BIG-IP that has no tunnel as if it used static routes. If it has no routes to pods either, then
// nothing shows that the site has left VXLAN mode, and the `--flannel-name` of CIS names a tunnel that is missing.

import { formatDeploymentName, usesNodesAsMembers } from '../../../../../core/cis/deployment.ts';
import { resolveCisTunnelPath } from '../../../../../core/cis/known-deployments.ts';
import { doesCisTarget } from '../../../../../core/cis/partitions.ts';
import { STATE_VXLAN_ADVICE } from '../../../../../core/flannel/default-backend.ts';
import { isVxlan } from '../../../../../core/flannel/network-config.ts';
import { storesSubnetsInKubernetes } from '../../../../../core/leases/leases.ts';
import { type Advice, advise, citeCommand, onOwnLine } from '../../../../../core/model/advice.ts';
import { parseBigipSubnet } from '../../../../../core/model/bigip/addresses.ts';
import type { DeviceState } from '../../../../../core/model/bigip/device-state.ts';
import { getObjectName, getPartition } from '../../../../../core/model/bigip/full-paths.ts';
import type { CisDeployment } from '../../../../../core/model/cis.ts';
import { listReadItems } from '../../../../../core/model/reading.ts';
import { listRunningBackends } from '../../../../../core/plan/nodes/node-backend.ts';
import { scopeToSite } from '../../../../../core/site/route-domain.ts';
import { isPathMissing } from '../../../../../core/traffic/paths/paths.ts';
import { createUntestedCarrierLookup } from '../../../../../core/traffic/paths/untested-paths.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import { subnetContains } from '../../../../../util/net/address.ts';
import { quoteShellWord } from '../../../../../util/shell-quote.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { CheckContext } from '../../check-context.ts';
import type { CheckDetails, ProblemDetails } from '../../findings.ts';
import type { PathAnalysis } from '../../paths/path-analysis.ts';
import { findPathOwner } from '../../paths/path-owner.ts';
import { formatPathDestinations, listPathNodes } from '../../paths/pod-paths.ts';

interface MissingCisTunnel {
  readonly bigipName: string;
  readonly deployment: CisDeployment;
  /** The full path of the tunnel. */
  readonly path: string;
}

/** Lists the tunnels that CIS expects on the BIG-IPs of a derived site. The list is empty if any BIG-IP uses routes to pods. */
function listMissingCisTunnels(context: CheckContext): MissingCisTunnel[] {
  if (!context.isSiteDerived || !mayUseVxlanMode(context)) return [];

  const withoutTunnel = [...context.trafficByBigip.values()].filter(
    ({ bigip }) => bigip.mode === 'static-routes',
  );
  const missingTunnels = withoutTunnel.flatMap((traffic) =>
    listCisOfBigip(traffic, context).flatMap((deployment) => {
      const path = resolveCisTunnelPath(deployment);
      const isMissing = path !== null && isTunnelKnownMissing(path, traffic.device);
      const isNeeded = traffic.needsPodPaths || !usesNodesAsMembers(deployment);
      return isMissing && isNeeded ? [{ bigipName: traffic.bigip.name, deployment, path }] : [];
    }),
  );
  if (missingTunnels.length === 0) return [];
  return withoutTunnel.some((traffic) => mayUsePodRoutes(traffic, context)) ? [] : missingTunnels;
}

function mayUseVxlanMode({ site, observed }: CheckContext): boolean {
  const { config } = site.network;
  const nodeBackends = listRunningBackends(site, observed);
  const configAllowsVxlan = isVxlan(config) || config.usesDefaultBackend === true;
  const mayRunVxlan =
    nodeBackends.length === 0
      ? isVxlan(config)
      : configAllowsVxlan && nodeBackends.includes('vxlan');
  const isDualStackInKubernetes = config.ipv6 !== null && storesSubnetsInKubernetes(site);
  return site.cni === 'flannel' && mayRunVxlan && config.ipv4 !== null && !isDualStackInKubernetes;
}

/** If no `--bigip-url` is known to name the BIG-IP, any CIS that names none of the other BIG-IPs may manage it. */
function listCisOfBigip(traffic: Traffic, context: CheckContext): readonly CisDeployment[] {
  const deployments = listReadItems(context.cisDeployments);
  const targeting = deployments.filter((cis) => doesCisTarget(cis, traffic.bigip, traffic.device));
  if (targeting.length > 0) return targeting;

  const allBigips = [...context.trafficByBigip.values()];
  return deployments.filter(
    (cis) => !allBigips.some(({ bigip, device }) => doesCisTarget(cis, bigip, device)),
  );
}

function isTunnelKnownMissing(path: string, device: DeviceState): boolean {
  const { tunnel, otherTunnels, partitionAccess } = device;
  const partition = getPartition(path);
  const isVisible =
    !partitionAccess || partition === 'Common' || partitionAccess.partitions.includes(partition);
  return isVisible && ![tunnel, ...otherTunnels].some((existing) => existing?.path === path);
}

/** Returns whether a BIG-IP has a route to pods, even a wrong one, may have learned one, or is to get routes from CIS. */
function mayUsePodRoutes(traffic: Traffic, context: CheckContext): boolean {
  const { site } = context;
  const { bigip, device, paths } = traffic;
  const hasRouteIntoPodNetwork = scopeToSite(device, site, bigip.name).routes.some((route) => {
    const destination = parseBigipSubnet(route.network);
    return destination && site.network.pods.some((cidr) => subnetContains(cidr, destination));
  });
  if (hasRouteIntoPodNetwork || findPathOwner(traffic, context) !== 'flannel-bigip') return true;

  const findUntestedCarrier = createUntestedCarrierLookup(traffic);
  return paths.some((path) => !isPathMissing(path) || findUntestedCarrier(path) !== null);
}

/** Describes the pods that a BIG-IP cannot reach without the tunnel that CIS expects. Returns null unless that tunnel is missing. */
export function describePodsBehindMissingTunnel(
  bigipName: string,
  { missingPaths }: PathAnalysis,
  context: CheckContext,
): ProblemDetails | null {
  if (missingPaths.length === 0) return null;
  const missingTunnels = listMissingCisTunnels(context);
  const path = missingTunnels.find((tunnel) => tunnel.bigipName === bigipName)?.path;
  if (path === undefined) return null;

  return {
    message: `${bigipName} cannot reach the pods on ${formatPathDestinations(missingPaths)}. The tunnel ${path}, which CIS expects, is missing, and there are no routes to pods either.`,
    subjects: [bigipName],
    impact: [{ what: 'missing-paths', nodes: listPathNodes(missingPaths) }],
    advice: suggestCreatingTunnel(path, missingTunnels, context),
  };
}

/** Describes the `--flannel-name` of a CIS Deployment. Returns null unless its tunnel is among the missing ones. */
export function describeFlagOfMissingTunnel(
  deployment: CisDeployment,
  context: CheckContext,
): CheckDetails | null {
  const missingTunnels = listMissingCisTunnels(context);
  const tunnels = missingTunnels.filter((tunnel) => tunnel.deployment === deployment);
  if (tunnels[0] === undefined) return null;

  const bigipNames = truncatedList(tunnels.map(({ bigipName }) => bigipName));
  return {
    message: `The CIS Deployment ${formatDeploymentName(deployment)} runs with --flannel-name=${deployment.tunnel}, but that tunnel is missing on ${bigipNames}.`,
    subjects: [deployment.name],
    advice: suggestCreatingTunnel(tunnels[0].path, missingTunnels, context),
  };
}

/** Advises one `init` for all BIG-IPs that are missing the tunnel, because `init` could choose static routes for any that is left out. */
function suggestCreatingTunnel(
  path: string,
  missingTunnels: readonly MissingCisTunnel[],
  context: CheckContext,
): Advice {
  const tunnels = missingTunnels.filter((tunnel) => tunnel.path === path);
  const bigipNames = [...new Set(tunnels.map(({ bigipName }) => bigipName))];
  const flagValues = `--bigip ${bigipNames.length > 1 ? 'values' : 'value'} of ${bigipNames.join(', ')}`;
  const backendStep = context.site.network.config.usesDefaultBackend
    ? `A tunnel requires a network config that states vxlan. ${STATE_VXLAN_ADVICE}\n`
    : '';

  const partition = getPartition(path);
  const values = [
    'mode=vxlan',
    ...(partition === 'Common' ? [] : [`partition=${partition}`]),
    `tunnel=${getObjectName(path)}`,
  ];
  const suffix = `,${values.map(quoteShellWord).join(',')}`;
  return advise`${backendStep}To create the tunnel, append "${suffix}" to the ${flagValues} in this command, and run it:${onOwnLine(citeCommand('init'))}\nThen run ${citeCommand('apply')}. To use static routes instead, append ",mode=static-routes", and then run doctor without --bigip.`;
}
