// A second cluster can take the pods of the first in three ways: its site file names the first one's tunnel, its CIS shares that
// tunnel's partition, or its plan routes or deletes what those pods need. `traffic/foreign-tunnels.ts` finds such a tunnel.

import { docsPageUrl } from '../../../../util/project.ts';
import { truncatedList } from '../../../../util/wording.ts';
import { storesSubnetsInKubernetes } from '../../../leases/leases.ts';
import { type Advice, advise, asSiteEdit, ifAvailable, ifSiteFile } from '../../../model/advice.ts';
import { stripRouteDomain } from '../../../model/bigip/addresses.ts';
import { type DeviceState, listCisArpEntries } from '../../../model/bigip/device-state.ts';
import { type Finding, liveWarning, type RuleId } from '../../../model/finding.ts';
import type { Risk, Suspicion } from '../../../model/risk.ts';
import { areEndpointsPending } from '../../../traffic/cluster-view.ts';
import {
  type ForeignTunnel,
  findForeignTunnels,
  getEgressInterface,
  type TunnelUser,
} from '../../../traffic/foreign-tunnels.ts';
import { isMarkedUp } from '../../../traffic/member-state.ts';
import { toCanonicalIP } from '../../../traffic/pools/service-index.ts';
import { getResolver, type ResolvedAddress } from '../../../traffic/routing/resolver.ts';
import { listOwnedRoutes } from '../../../traffic/site-objects.ts';
import type { DevicePlanInput } from '../../options.ts';
import { connectAwaitedNetwork } from './awaited-subnet.ts';

/** How a site would cut off the users of a foreign tunnel. */
export interface TunnelConflict {
  readonly tunnel: ForeignTunnel;
  readonly cause: 'same-tunnel' | 'same-partition' | 'overlap' | 'deletion';
  readonly users: readonly TunnelUser[];
  /** For an overlap, the networks of the planned routes or self IPs that would get the users' traffic. */
  readonly networks: readonly string[];
}

/** The usual fixes of these rules delete or replace objects of the site's tunnel. */
const RULES_ABOUT_SITE_TUNNEL: readonly RuleId[] = [
  'fdb-not-ours',
  'object-differs',
  'self-ip-undeclared',
  'tunnel-in-use',
];

/** Returns whether a finding is about a foreign tunnel. The other findings of its rule concern all routes, and name no object. */
export function isAboutForeignTunnel({ rule, object }: Finding): boolean {
  return rule === 'other-cluster' && object !== undefined;
}

/** Finds the foreign tunnels of the BIG-IP that is being planned. The output of `tmsh list` has no pools. */
export function findForeignTunnelsForPlan(input: DevicePlanInput): readonly ForeignTunnel[] {
  const arePoolsKnown = input.unreadPools === undefined && !input.isFromTmsh;
  return findForeignTunnels(input.device, input.cluster, arePoolsKnown);
}

/** Finds the conflicts that follow from the site file alone. They exist even if the plan changes nothing on the BIG-IP. */
export function findConflictsWithSiteFile(
  { bigip, device }: DevicePlanInput,
  foreignTunnels: readonly ForeignTunnel[],
): TunnelConflict[] {
  if (bigip.mode !== 'vxlan') return [];

  return foreignTunnels.flatMap((tunnel): TunnelConflict[] => {
    // CIS deletes every entry in its tunnel's partition whose name starts with `k8s`, in any route domain (its `f5-cccl` library).
    const entriesThatCisDeletes = new Set(bigip.cis ? listCisArpEntries(device) : []);
    const users = tunnel.hasSiteName
      ? tunnel.users
      : tunnel.users.filter(({ entry }) => entry !== null && entriesThatCisDeletes.has(entry));
    const cause = tunnel.hasSiteName ? 'same-tunnel' : 'same-partition';
    return users.length > 0 ? [{ tunnel, cause, users, networks: [] }] : [];
  });
}

/** Finds the conflicts that a plan causes, by following each user's packets before and after the plan. */
export function findConflictsWithPlan(
  { site, device: before }: DevicePlanInput,
  foreignTunnels: readonly ForeignTunnel[],
  plannedDevice: DeviceState,
): TunnelConflict[] {
  if (plannedDevice === before || foreignTunnels.length === 0) return [];
  const resolverBefore = getResolver(before);
  const resolverAfter = getResolver(connectAwaitedNetwork(plannedDevice, site));
  const existingPaths = new Set([...before.routes, ...before.selfIps].map(({ path }) => path));

  return foreignTunnels.flatMap((tunnel): TunnelConflict[] => {
    const users = tunnel.users.filter(
      ({ address }) =>
        !isSamePath(resolverBefore.resolveAddress(address), resolverAfter.resolveAddress(address)),
    );
    if (users.length === 0) return [];

    const newEntries = users
      .flatMap(({ address }) => resolverAfter.resolveAddress(address)?.entry ?? [])
      .filter(({ object }) => !existingPaths.has(object.path));
    const networks = newEntries.flatMap((entry) =>
      entry.kind === 'route' ? stripRouteDomain(entry.object.network) : [],
    );
    const cause = newEntries.length > 0 ? 'overlap' : 'deletion';
    return [{ tunnel, cause, users, networks: [...new Set(networks)] }];
  });
}

function isSamePath(before: ResolvedAddress | null, after: ResolvedAddress | null): boolean {
  return (
    getEgressInterface(before) === getEgressInterface(after) &&
    before?.target === after?.target &&
    before?.arpEntry?.macAddress === after?.arpEntry?.macAddress
  );
}

/** Reports a conflict as a risk, and as a warning with the same message, because only a warning carries advice. */
export function reportTunnelConflict(
  conflict: TunnelConflict,
  input: DevicePlanInput,
): { readonly risk: Risk; readonly finding: Finding } {
  const { bigip, site, device, cluster } = input;
  const { tunnel, cause, users, networks } = conflict;
  const message = `${describeOwner(tunnel, bigip.name)} ${describeUsers(users)} ${describeEffect(conflict, input)}`;

  // A site that is already running must not lose its repairs because one new node overlaps.
  const isLimitedToRoutes = cause === 'overlap' && listOwnedRoutes(device, site).length > 0;
  const objects = isLimitedToRoutes ? networks : [];
  const suspicion = buildSuspicion(users, input);
  const nodes = users.flatMap(
    ({ address }) => cluster.findLease(toCanonicalIP(address))?.name ?? [],
  );
  return {
    risk: { id: 'other-cluster', place: bigip.name, objects, message, suspicion },
    finding: {
      ...liveWarning('other-cluster', tunnel.path, message, adviseOnConflict(conflict, input)),
      place: bigip.name,
      blamesSiteFile: true,
      ...(cause === 'overlap' && { nodes: [...new Set(nodes)] }),
    },
  };
}

/** Removes the advice and the tmsh commands that would delete or replace objects of a foreign tunnel with the site's name. */
export function omitAdviceOnForeignTunnel(
  findings: readonly Finding[],
  conflicts: readonly TunnelConflict[],
): readonly Finding[] {
  const conflict = conflicts.find(({ tunnel }) => tunnel.hasSiteName);
  if (conflict === undefined) return findings;

  const fix = `Do not change ${conflict.tunnel.path}, because another cluster may use it. Follow the warning other-cluster instead.`;
  return findings.map((finding) => {
    if (!RULES_ABOUT_SITE_TUNNEL.includes(finding.rule)) return finding;
    const { byHand: _, ...withoutSteps } = finding;
    return { ...withoutSteps, fix };
  });
}

function buildSuspicion(users: readonly TunnelUser[], { cluster }: DevicePlanInput): Suspicion {
  const members = users.flatMap(({ member }) => member ?? []);
  const mayBeOwnPods = !members.some(isMarkedUp) && areEndpointsPending(cluster.state);
  const needsRead = members.length === 0 || mayBeOwnPods;
  return needsRead ? { reason: 'not-read', members: [] } : { reason: 'tunnel-in-use', members };
}

function describeOwner({ path, hasSiteName }: ForeignTunnel, bigipName: string): string {
  const evidence = hasSiteName
    ? 'none of its ARP entries and FDB records leads to a node of this cluster'
    : 'none of its ARP entries has the MAC of a node of this cluster';
  return `Another cluster may use the tunnel ${path} on ${bigipName}, because ${evidence}.`;
}

/** The text names pools instead of members, so that `watch` does not log it again whenever a pod restarts. */
function describeUsers(users: readonly TunnelUser[]): string {
  const members = users.flatMap(({ member }) => member ?? []);
  if (members.length === 0) return 'The pools were not read, so pool members may depend on it.';

  const upMembers = members.filter(isMarkedUp);
  const shownMembers = upMembers.length > 0 ? upMembers : members;
  const pools = truncatedList([...new Set(shownMembers.map(({ pool }) => pool))].toSorted());
  return upMembers.length > 0
    ? `Members of ${pools} are up through that tunnel.`
    : `Members of ${pools} have no monitor result, and may depend on that tunnel.`;
}

function describeEffect({ cause, networks }: TunnelConflict, { bigip }: DevicePlanInput): string {
  switch (cause) {
    case 'same-tunnel':
      return bigip.mode === 'vxlan' && bigip.cis
        ? "If this cluster's CIS starts with the same tunnel, it replaces the entries and cuts off those members."
        : 'If this site uses the same tunnel, it can cut off those members.';
    case 'same-partition':
      return "If this cluster's CIS starts with a tunnel in the same partition, it deletes the entries and cuts off those members.";
    case 'overlap':
      return networks.length > 0
        ? `Routing ${truncatedList(networks)} to this cluster would cut off those members.`
        : "The self IP of this site's tunnel would attract the traffic of those members, and cut them off.";
    case 'deletion':
      return 'The plan deletes objects that those members need.';
  }
}

function adviseOnConflict(conflict: TunnelConflict, input: DevicePlanInput): Advice {
  const source = storesSubnetsInKubernetes(input.site) ? 'kubeconfig' : 'etcd endpoints';
  const ifWrongSource = `If the tunnel should be this cluster's, check the ${source}.`;
  // Without the pools, only the entries can show that the tunnel is unused.
  const isEndedByPools = conflict.users.some(({ member }) => member !== null);
  const ifRetired = `If the other cluster no longer exists, remove its ${isEndedByPools ? 'pool members' : 'ARP entries'}.`;
  return advise`${describeSecondCluster(conflict, input)}\n${ifWrongSource} ${ifRetired}`;
}

/** Says what a second cluster needs. */
function describeSecondCluster({ cause }: TunnelConflict, input: DevicePlanInput): Advice {
  const { bigip, prune } = input;
  if (cause === 'deletion') {
    const excludeBigip = `To keep the tunnel, leave ${bigip.name} out of this run with --only.`;
    const decline = 'Do not confirm the plan while another cluster uses the tunnel.';
    return prune
      ? 'To keep the tunnel, omit --prune.'
      : ifAvailable('--only', excludeBigip, decline);
  }

  const usesCis = bigip.mode === 'vxlan' && bigip.cis;
  const [place, key] = usesCis
    ? ['in its own partition', 'partition']
    : ['with its own name', 'tunnel'];
  const need =
    cause === 'overlap'
      ? 'Clusters with overlapping pod subnets need separate route domains.'
      : `A second cluster needs a tunnel ${place}, and with its own VNI or local address. If the pod networks overlap, it also needs its own route domain.`;
  const edit = `Set management.${cause === 'overlap' ? 'routeDomain' : key} in the site file.`;
  const page = bigip.mode === 'vxlan' ? 'reference/vxlan.md' : 'guides/static-routes.md';
  const guide = docsPageUrl(`${page}#several-clusters-on-one-big-ip`);
  return advise`${need} ${ifSiteFile(asSiteEdit(`${edit} `))}Follow these steps:\n  ${guide}`;
}
