/** Builds the traffic model of each BIG-IP for `doctor`, and answers the questions that concern all BIG-IPs of a site. */

import { dequal as isDeepEqual } from 'dequal';
import type { Lease } from '../../../core/flannel/lease.ts';
import type { DeviceState } from '../../../core/model/bigip/device-state.ts';
import {
  type BigipPingResults,
  getObservedDevice,
  type ObservedState,
} from '../../../core/model/state.ts';
import { buildDesiredDevice } from '../../../core/plan/bigip/desired.ts';
import { planVtep } from '../../../core/plan/bigip/vxlan/vtep.ts';
import { applyNewerMacs } from '../../../core/plan/nodes/superseded-leases.ts';
import { isUnallocatedSubnet } from '../../../core/site/allocated-subnet.ts';
import type { BigIp, Site } from '../../../core/site/site.ts';
import { ClusterView } from '../../../core/traffic/cluster-view.ts';
import { listPeerRouteFamilies } from '../../../core/traffic/paths/route-doubts.ts';
import type { Member } from '../../../core/traffic/pools/pools.ts';
import { Traffic } from '../../../core/traffic/traffic.ts';
import type { Observations } from './check.ts';
import { breaksPathsTo, type Impact } from './findings.ts';
import { listLeasesWithoutReadyNode, selectIdleLeaseNames } from './idle-leases.ts';
import { arePoolsKnown } from './impact.ts';
import { listDeclaredPublications } from './publications/results.ts';

/** The traffic model of each BIG-IP that was read, by BIG-IP name. */
export type SiteTraffic = ReadonlyMap<string, Traffic>;

interface TrafficInput
  extends Pick<
    Observations,
    | 'cisDeployments'
    | 'cisResources'
    | 'ignoredNames'
    | 'poolMemories'
    | 'requestedPodIPs'
    | 'trafficBeforePings'
  > {
  readonly site: Site;
  readonly observed: ObservedState;
  readonly pings?: ReadonlyMap<string, BigipPingResults>;
}

export function modelSiteTraffic(
  input: TrafficInput,
  leases: readonly Lease[] | null,
  areRoutesIrrelevant = false,
): SiteTraffic {
  const {
    site,
    observed,
    cisDeployments,
    cisResources,
    ignoredNames,
    requestedPodIPs = [],
  } = input;
  const deployments =
    cisDeployments.state === 'read' ? { cisDeployments: cisDeployments.value } : {};
  const currentLeases = applyNewerMacs(leases ?? [], observed, site);
  const cluster = new ClusterView(site, currentLeases, { ...deployments, ...observed });
  const publications = listDeclaredPublications({ observed, cisDeployments, cisResources });
  const leasesWithoutReadyNode = listLeasesWithoutReadyNode(cluster);
  return new Map(
    site.bigips.flatMap((bigip) => {
      const device = getObservedDevice(observed, bigip.name);
      if (device === null) return [];
      const options = {
        pings: input.pings?.get(bigip.name),
        ...input.poolMemories?.get(bigip.name),
        publications,
        ignoredNames,
        areRoutesIrrelevant,
        idleLeaseNames: arePoolsKnown(bigip.name, observed)
          ? selectIdleLeaseNames(
              leasesWithoutReadyNode,
              { bigip, device, cluster },
              requestedPodIPs,
            )
          : undefined,
        peerRouteFamilies: listPeerRouteFamilies(device, cluster, observed),
        hasWrongTunnelSettings: hasWrongTunnelSettings(bigip, device, site),
      };
      const earlierModel = input.trafficBeforePings?.get(bigip.name);
      const isReusable =
        earlierModel && differsOnlyInPings(earlierModel, { device, cluster, options });
      const reusedModel = isReusable ? earlierModel : undefined;
      return [[bigip.name, new Traffic(bigip, device, cluster, options, reusedModel)]];
    }),
  );
}

type ModelInput = Pick<Traffic, 'device' | 'cluster' | 'options'>;

/** The diagnosis can adjust its input after the pings, for example by ignoring the Nodes that CIS does not use. */
function differsOnlyInPings(first: ModelInput, second: ModelInput): boolean {
  const listInputs = ({ device, cluster, options }: ModelInput) => [
    device,
    cluster.site,
    cluster.allLeases,
    // The policies are read after the pings, and only explain their results.
    { ...cluster.state, ingressPolicies: undefined },
    { ...options, pings: undefined },
  ];
  return isDeepEqual(listInputs(first), listInputs(second));
}

function hasWrongTunnelSettings(bigip: BigIp, device: DeviceState, site: Site): boolean {
  if (bigip.mode !== 'vxlan' || isUnallocatedSubnet(bigip.ipv4.subnet)) return false;
  const { steps } = planVtep(buildDesiredDevice(bigip, site.network.config), device);
  return steps.length > 0;
}

/** Lists this cluster's pool members on all BIG-IPs that were read. */
export function listClusterMembers(trafficByBigip: SiteTraffic): readonly Member[] {
  return [...trafficByBigip.values()].flatMap(({ clusterMembers }) => clusterMembers);
}

/** Returns whether every BIG-IP that was read marks at least one pod on the node as up. */
export function hasHealthyPodMember(trafficByBigip: SiteTraffic, node: string): boolean {
  return (
    trafficByBigip.size > 0 && trafficByBigip.values().every((traffic) => traffic.hasPodUpOn(node))
  );
}

/** A problem with these nodes breaks the paths to those without a healthy pool member. If every node has one, it breaks them later. */
export function assessImpactOnNodes(trafficByBigip: SiteTraffic, nodes: readonly string[]): Impact {
  const lostNodes = nodes.filter((node) => !hasHealthyPodMember(trafficByBigip, node));
  return lostNodes.length > 0 ? breaksPathsTo(lostNodes) : [{ what: 'later', nodes }];
}

/** Returns the observed state with only this cluster's pool members, for code of the planner that takes every pod address for ours. */
export function omitForeignMembers(
  observed: ObservedState,
  trafficByBigip: SiteTraffic,
): ObservedState {
  const bigips = [...observed.bigips].map(([name, result]) => {
    const members = trafficByBigip.get(name)?.clusterMembers;
    if (result.state !== 'read' || members === undefined) return [name, result] as const;
    return [
      name,
      { ...result, value: { ...result.value, device: { ...result.value.device, members } } },
    ] as const;
  });
  return { ...observed, bigips: new Map(bigips) };
}
