// Words the conflicts that `foreign-tunnel-risks.ts` finds, and their fixes.

import { docsPageUrl } from '../../../../util/project.ts';
import { truncatedList } from '../../../../util/wording.ts';
import { getLeaseProviderName, storesSubnetsInKubernetes } from '../../../leases/leases.ts';
import {
  type Advice,
  advise,
  asSiteEdit,
  ifAvailable,
  ifSiteFile,
  joinAdvice,
  nameCommand,
} from '../../../model/advice.ts';
import { isAddressInSubnet, parseRouteDomain } from '../../../model/bigip/addresses.ts';
import type { Finding, RuleId } from '../../../model/finding.ts';
import {
  type ForeignTunnel,
  listMembersAt,
  type TunnelDestination,
} from '../../../traffic/foreign-tunnels.ts';
import { isMarkedUp } from '../../../traffic/member-state.ts';
import { listOwnedRoutes } from '../../../traffic/site-objects.ts';
import type { DevicePlanInput } from '../../options.ts';
import { buildDesiredDevice, hasSameKeyAndLocalAddress } from '../desired.ts';
import type { TunnelConflict } from './tunnel-conflict.ts';

/** The usual fixes of these rules delete or replace objects of the site's tunnel. */
const RULES_ABOUT_SITE_TUNNEL: readonly RuleId[] = [
  'fdb-not-ours',
  'object-differs',
  'self-ip-undeclared',
  'tunnel-in-use',
];

const IF_TAKEN_OVER =
  "If this cluster came first, and another cluster's CIS has replaced its entries, stop that CIS. Then restart this cluster's CIS.";

export function describeConflict(conflict: TunnelConflict, input: DevicePlanInput): string {
  const { tunnel, destinations } = conflict;
  return `${describeOwner(tunnel, input.bigip.name)} ${describeMembers(destinations)} ${describeEffect(conflict, input)}`;
}

function describeOwner({ path, records }: ForeignTunnel, bigipName: string): string {
  const evidence =
    records === null
      ? 'none of its ARP entries has the MAC of a node of this cluster'
      : 'none of its ARP entries and FDB records points to a node of this cluster';
  return `Another cluster may use the tunnel ${path} on ${bigipName}, because ${evidence}.`;
}

/** The text names pools instead of members, so that `watch` does not log it again whenever a pod restarts. */
function describeMembers(destinations: readonly TunnelDestination[]): string {
  const members = listMembersAt(destinations);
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
        ? "If this cluster's CIS starts with the same tunnel, it replaces the tunnel's FDB records and ARP entries, and cuts off those members."
        : 'If this site uses the same tunnel, it can cut off those members.';
    case 'same-partition':
      return "If this cluster's CIS starts with a tunnel in the same partition, it deletes the other tunnel's ARP entries, and cuts off those members.";
    case 'overlap':
      return networks.length > 0
        ? `Routing ${truncatedList(networks)} to this cluster would cut off those members.`
        : "A self IP on this site's tunnel would send the traffic for those members to this cluster.";
    case 'deletion':
      return 'The plan deletes objects that those members need.';
  }
}

/** The first cluster sees the same after a second one has taken its tunnel, and so does a run that reads a wrong cluster. */
export function adviseOnConflict(conflict: TunnelConflict, input: DevicePlanInput): Advice {
  const { bigip, site } = input;
  const { cause, destinations } = conflict;
  const source = storesSubnetsInKubernetes(site) ? 'kubeconfig selects' : 'etcd endpoints select';
  const isAboutSiteFile = cause === 'same-tunnel' || cause === 'same-partition';
  const mayBeTakenOver = isAboutSiteFile && bigip.mode === 'vxlan' && bigip.cis;
  const lines = [
    cause === 'deletion' ? adviseOnKeepingTunnel(input) : adviseOnSecondCluster(conflict, input),
    ...(cause === 'overlap' ? adviseOnOtherRoutes(input) : []),
    `If the tunnel is this cluster's, check that the ${source} the right cluster.`,
    ...(mayBeTakenOver ? [IF_TAKEN_OVER] : []),
  ];

  const members = listMembersAt(destinations);
  if (members.some(isMarkedUp)) return joinAdvice(lines, '\n');
  // Without the pools, only the entries can show that the tunnel is unused.
  const leftovers = members.length > 0 ? 'pool members' : 'ARP entries';
  const fix = `If the other cluster no longer exists, remove its ${leftovers}.`;
  return joinAdvice([...lines, fix], '\n');
}

/** `apply` writes a plan as a whole, so one overlapping node would keep it from repairing a running site. */
function adviseOnOtherRoutes({ device, site }: DevicePlanInput): Advice[] {
  if (listOwnedRoutes(device, site).length === 0) return [];
  const byWatch = `Meanwhile, ${nameCommand('watch')} repairs the site's other routes.`;
  if (!storesSubnetsInKubernetes(site)) return [byWatch];
  return [
    `${byWatch} So does ${nameCommand('apply')}, if kubernetes.ignoreNodes excludes the overlapping Nodes.`,
  ];
}

function adviseOnKeepingTunnel({ prune, site }: DevicePlanInput): Advice {
  if (prune) return 'To keep the tunnel, omit --prune.';
  return ifAvailable(
    '--only',
    `To keep the tunnel, and change only the BIG-IP's lease, add --only ${getLeaseProviderName(site)}.`,
    'Do not confirm the plan while another cluster uses the tunnel.',
  );
}

/** Says what a second cluster needs. The advice names all keys at once, so that the next plan does not fail for another one. */
function adviseOnSecondCluster(
  { cause, tunnel }: TunnelConflict,
  { bigip, site, device }: DevicePlanInput,
): Advice {
  const page = bigip.mode === 'vxlan' ? 'reference/vxlan.md' : 'guides/static-routes.md';
  const guide = `The manual has the details:\n  ${docsPageUrl(`${page}#several-clusters-on-one-big-ip`)}`;
  if (cause === 'overlap' || bigip.mode !== 'vxlan') {
    const edit = asSiteEdit('Set management.routeDomain in the site file. ');
    return advise`Clusters with overlapping pod subnets need separate route domains. ${ifSiteFile(edit)}${guide}`;
  }

  const desired = buildDesiredDevice(bigip, site.network.config);
  const existing = [device.tunnel, ...device.otherTunnels].find(
    (other) => other?.path === tunnel.path,
  );
  const needsOtherAddress = existing && hasSameKeyAndLocalAddress(existing, desired.tunnel);
  const needsRouteDomain = tunnel.destinations.some(
    ({ address }) =>
      parseRouteDomain(address) === desired.names.routeDomain &&
      isAddressInSubnet(address, desired.network),
  );
  const needsSelfIp = needsRouteDomain || needsOtherAddress;
  const steps = [
    needsRouteDomain && 'Create a route domain, and set management.routeDomain to it.',
    needsSelfIp && 'Create another self IP that reaches the nodes, and set publicIP to it.',
    bigip.cis ? describeNewPartition(needsRouteDomain) : 'Set management.tunnel to a new name.',
  ].filter((step) => typeof step === 'string');
  const need = `A second cluster needs its own tunnel${bigip.cis ? ', in its own partition' : ''}.`;
  const overlap = needsRouteDomain
    ? ' The pod networks overlap, so it also needs its own route domain.'
    : '';
  const edits = asSiteEdit(steps.map((step) => `\n- ${step}`).join(''));
  return advise`${need}${overlap}${ifSiteFile(edits)}\n${guide}`;
}

/** CIS writes its FDB records for the default route domain of the tunnel's partition. */
function describeNewPartition(needsRouteDomain: boolean): string {
  const setting = needsRouteDomain ? ' with that route domain as its default' : '';
  return `Create a partition${setting}, and set management.partition to it.`;
}

/** Removes the advice and the tmsh commands that would delete or replace objects of a foreign tunnel with the site's name. */
export function omitAdviceOnForeignTunnel(
  findings: readonly Finding[],
  conflicts: readonly TunnelConflict[],
): readonly Finding[] {
  const conflict = conflicts.find(({ tunnel }) => tunnel.hasSiteName);
  if (conflict === undefined) return findings;

  const fix = `Do not change ${conflict.tunnel.path}, because another cluster may use it. See the warning [other-cluster] for what to do instead.`;
  return findings.map((finding) => {
    if (!RULES_ABOUT_SITE_TUNNEL.includes(finding.rule)) return finding;
    const { byHand: _, ...withoutSteps } = finding;
    return { ...withoutSteps, fix };
  });
}
