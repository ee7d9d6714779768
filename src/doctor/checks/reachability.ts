import { isNodeLease, isReadableLease, type Lease } from '../../flannel/lease.ts';
import { filterPodLeases } from '../../leases/bigip-lease.ts';
import { storesSubnetsInKubernetes } from '../../leases/leases.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import type { ResourceKind } from '../../model/bigip/kinds.ts';
import type { Plan } from '../../model/change.ts';
import { findByFamily } from '../../net/address.ts';
import { isReached, type Reachability, traceReachability } from '../../plan/bigip/reachability.ts';
import { formatRouteWithNextHop } from '../../plan/bigip/wider-routes.ts';
import { recommendCisRestart } from '../../plan/nodes/cis.ts';
import type { BigIp } from '../../site/site.ts';
import { suggestSiteEdit } from '../../site/snippets.ts';
import { groupBy } from '../../util/group-by.ts';
import { truncatedList } from '../../util/wording.ts';
import type { CheckContextWithLeases, CheckDetails, CheckId } from '../check.ts';

/**
 * A failure of these checks explains missing entries on a BIG-IP. CIS derives FDB records and ARP
 * entries from the Nodes, and writes no ARP entry while any Node is missing its annotations.
 */
const MISSING_ENTRY_CAUSES = [
  'etcd-config',
  'linux-node',
  'nodes-lease',
  'nodes-annotations',
  'nodes-cis',
] as const;

/** Maps each kind of BIG-IP object to the check that reports its drift. Null selects the default check of the BIG-IP's mode. */
export const CHECK_ID_BY_RESOURCE_KIND: Readonly<Record<ResourceKind, CheckId | null>> = {
  db: null,
  profile: null,
  tunnel: null,
  'route-domain-vlan': 'bigip-self-ip',
  'self-ip': 'bigip-self-ip',
  fdb: 'bigip-fdb',
  'fdb-record': 'bigip-fdb',
  'arp-entry': 'bigip-arp',
  route: 'bigip-routes',
  folder: 'bigip-routes',
  'saved-config': null,
};

/**
 * Simulates a packet from the BIG-IP to each node, and reports the nodes that it would not reach. A
 * check that has already failed for this BIG-IP is not reported again.
 */
export function checkNodeReachability(
  bigip: BigIp,
  device: DeviceState,
  plan: Plan,
  context: CheckContextWithLeases,
): void {
  const { site, leases, results } = context;
  const { name } = bigip;
  const cause =
    results.findFailure(MISSING_ENTRY_CAUSES) ??
    results.findFailure(['bigip-tunnel', 'bigip-self-ip'], name);

  // A node without a readable lease is excluded, because flanneld has not started on it.
  const nodes = filterPodLeases(leases, site).filter(
    (lease) => isNodeLease(lease) && isReadableLease(lease),
  );
  const traces = traceReachability(nodes, device, bigip, site);
  const tracedNodes = new Set(traces.map(({ lease }) => lease));
  const nodesInOtherFamily = nodes.filter((lease) => !tracedNodes.has(lease));
  if (nodesInOtherFamily.length > 0) {
    results.fail('bigip-routes', describeMissingFamily(name, nodesInOtherFamily), cause);
  }

  reportWiderRoutes(name, traces, plan, context);

  const leftoverWarning = plan.findings.find(({ rule }) => rule === 'other-mode-left');
  const failedTraces = traces.filter((trace) => !isReached(trace));
  for (const [kind, failures] of groupBy(
    failedTraces,
    ({ missing }) => missing?.target ?? 'route',
  )) {
    const id = CHECK_ID_BY_RESOURCE_KIND[kind as ResourceKind] ?? 'bigip-routes';
    if (results.findFailure([id], name)) continue;

    const nodeNames = truncatedList([...new Set(failures.map(({ lease }) => lease.name))]);
    const scope = failures.every(({ reaches }) => reaches === 'some')
      ? 'some pods on'
      : 'the pods on';
    const fix = leftoverWarning
      ? { advice: leftoverWarning.fix?.toString() }
      : suggestCisFix(id, bigip, device, context);
    const [example, ...otherObjects] = new Set(failures.map(({ missing }) => missing?.text));
    const missingObjects =
      otherObjects.length > 0 ? `several objects, for example ${example}` : example;
    const details = {
      message: `${name} cannot reach ${scope} ${nodeNames}, because it is missing ${missingObjects}.`,
      subjects: [name],
      ...fix,
    };
    if (failures.every(({ missing }) => missing?.isNew)) results.warn(id, details);
    else results.fail(id, details, cause);
  }
}

/** Names the wider routes that carry traffic to pods, except those about which the plan already warns. */
function reportWiderRoutes(
  bigipName: string,
  traces: readonly Reachability[],
  { findings }: Plan,
  { results }: CheckContextWithLeases,
): void {
  const reportedPaths = new Set(
    findings.filter(({ rule }) => rule === 'wider-route').map(({ object }) => object),
  );
  for (const [route, routeTraces] of groupBy(traces, ({ widerRoute }) => widerRoute)) {
    if (route === undefined || reportedPaths.has(route.path)) continue;
    const nodeNames = truncatedList([...new Set(routeTraces.map(({ lease }) => lease.name))]);
    results.warn('bigip-routes', {
      rule: 'wider-route',
      message: `${bigipName} reaches the pods on ${nodeNames} through the existing route ${formatRouteWithNextHop(route)}, which flannel-bigip does not manage.`,
      subjects: [bigipName],
    });
  }
}

/** Describes nodes whose pods use only an address family in which the BIG-IP has no self IP. */
function describeMissingFamily(bigipName: string, nodes: readonly Lease[]): CheckDetails {
  const family = findByFamily(6, nodes[0]?.subnets ?? []) ? 'IPv6' : 'IPv4';
  const nodeNames = truncatedList(nodes.map(({ name }) => name));
  return {
    message: `${bigipName} cannot reach the pods on ${nodeNames}. The pods use ${family}, but the site file has no ${family} address for ${bigipName}.`,
    subjects: [bigipName],
    advice: `Add the BIG-IP's ${family} self IP in the node network to the site file.`,
  };
}

/**
 * Returns true if flannel uses etcd and flannel-bigip has no access to Kubernetes. It can then
 * neither verify nor update flannel's annotations on the Nodes.
 */
function areAnnotationsUnmanaged({ site, observed }: CheckContextWithLeases): boolean {
  const hasKubeconfig = site.kubernetes.kubeconfig !== undefined;
  return !storesSubnetsInKubernetes(site) && !hasKubeconfig && observed.nodes.state !== 'read';
}

/** Suggests how to make CIS write missing FDB records or ARP entries. The result is empty if CIS does not manage the tunnel. */
function suggestCisFix(
  id: CheckId,
  bigip: BigIp,
  device: DeviceState,
  context: CheckContextWithLeases,
): Pick<CheckDetails, 'remediation' | 'advice'> {
  if (bigip.mode !== 'vxlan' || !bigip.cis) return {};

  const { name } = bigip;
  const isNewTunnel = device.fdb.length === 0;
  const alternative = isNewTunnel
    ? `CIS creates FDB records only after it is running for this BIG-IP and exposes a Service. If you do not use CIS, let flannel-bigip create them. ${suggestSiteEdit({ cis: false }, name)} Then run \`${context.results.formatCommand('apply')}\`.`
    : `To avoid per-pod ARP entries, set podRoutes: true for ${name} in the site file and run \`flannel-bigip watch\`.`;

  const isWrittenByCis = id === 'bigip-fdb' || id === 'bigip-arp';
  if (isWrittenByCis && areAnnotationsUnmanaged(context)) {
    const advice = `The likely cause is stale or missing flannel annotations on the Nodes, from which CIS writes FDB records and ARP entries. The annotations are not managed because the site file has no kubeconfig. Set kubernetes.kubeconfig in the site file, then run \`${context.results.formatCommand('apply')}\`.`;
    return { advice: isNewTunnel ? `${advice}\n${alternative}` : advice };
  }

  const { remediation, advice } = recommendCisRestart(device.tunnel?.path ?? '', context);
  return { remediation, advice: [advice, alternative].filter(Boolean).join('\n') };
}
