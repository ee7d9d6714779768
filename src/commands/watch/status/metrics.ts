/** The Prometheus metrics that `watch --listen` exposes. */
import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import { type Change, isDeviceChange } from '../../../core/model/change.ts';
import { escapeUnprintable } from '../../../util/printable.ts';

const POOL_FAILURE_LABELS = ['bigip', 'pool', 'service', 'problem', 'state'] as const;

export type WatchMetrics = ReturnType<typeof createWatchMetrics>;

/**
 * Returns the metrics in Prometheus's text format, which has escapes only for a backslash, a quote and a line feed. Any other
 * control character in a label becomes text such as `\u001b`, as in the log. The backslash of that text must be escaped too.
 */
export async function renderMetrics(registry: Registry): Promise<string> {
  const text = await registry.metrics();
  return text.replace(/[^\n\x20-\x7e]+/g, (characters) =>
    escapeUnprintable(characters).replaceAll('\\', '\\\\'),
  );
}

/** Creates the metrics for one run of `watch`, in a registry of their own. */
export function createWatchMetrics() {
  const registry = new Registry();
  const metricOptions = <const L extends string>(
    name: string,
    help: string,
    ...labelNames: L[]
  ) => ({ name: `flannel_bigip_${name}`, help, labelNames, registers: [registry] });
  const createGauge = <const L extends string>(name: string, help: string, ...labelNames: L[]) =>
    new Gauge(metricOptions(name, help, ...labelNames));
  const createCounter = <const L extends string>(name: string, help: string, ...labelNames: L[]) =>
    new Counter(metricOptions(name, help, ...labelNames));

  return {
    registry,
    ready: createGauge('ready', 'Whether watch is ready (1) or not (0), as reported by /readyz.'),
    isPaused: createGauge(
      'paused',
      'Whether the --pause file exists and the last write has finished (1) or not (0).',
    ),
    annotatedNodes: createCounter('nodes_annotated_total', 'Number of writes to Kubernetes Nodes.'),
    restoredLeases: createCounter(
      'leases_restored_total',
      'Number of times that the subnet lease of a BIG-IP was restored.',
      'bigip',
    ),
    bigipWrites: createCounter(
      'fdb_writes_total',
      'Number of writes to a BIG-IP: routes, FDB records, ARP entries and saves of its configuration.',
      'bigip',
    ),
    routeWrites: createCounter(
      'routes_written_total',
      'Number of routes that were created, updated or deleted on a BIG-IP.',
      'bigip',
    ),
    withheldChanges: createGauge(
      'withheld_changes',
      'Number of changes to a BIG-IP that are withheld because they could disrupt traffic.',
      'bigip',
    ),
    isPruningBlocked: createGauge(
      'pruning_blocked',
      'Whether the deletion of stale routes by --prune-after is blocked (1) or not (0).',
      'bigip',
    ),
    dryRunChanges: createCounter(
      'dry_run_changes_total',
      'Number of changes that were skipped because of --dry-run.',
      'place',
    ),
    connected: createGauge(
      'connected',
      'Whether etcd, the Kubernetes API or a BIG-IP is reachable (1) or not (0).',
      'source',
    ),
    hasOtherClusterId: createGauge(
      'cluster_id_differs',
      "Whether the cluster's ID differs from clusterId in the site file (1) or not (0).",
    ),
    credentialsRejected: createGauge(
      'login_refused',
      'Whether the BIG-IP rejects the credentials (1) or not (0).',
      'bigip',
    ),
    unreachableNodes: createGauge(
      'nodes_not_reached',
      'Number of nodes to whose pods the BIG-IP has no correct route, FDB record or ARP entry. The metric does not show whether packets arrive.',
      'bigip',
    ),
    staleRoutes: createGauge(
      'stale_routes',
      "Number of the site's routes on the BIG-IP whose pod subnet belongs to no node.",
      'bigip',
    ),
    lastPoolRead: createGauge(
      'pools_last_read_timestamp_seconds',
      "Unix time of the last successful read of the BIG-IP's pools, or 0 if there was none.",
      'bigip',
    ),
    /** These gauges describe the latest read of each BIG-IP's pools. A BIG-IP has no series if its last successful read is too old. */
    pools: {
      members: createGauge(
        'pool_members',
        "Number of a pool's members in this cluster, by the state of their health monitor.",
        'bigip',
        'pool',
        'state',
      ),
      staleMembers: createGauge(
        'pool_stale_members',
        "Number of a pool's member addresses that belong to no pod of a Service.",
        'bigip',
        'pool',
      ),
      missingMembers: createGauge(
        'pool_missing_members',
        "Number of ready pods of a pool's Service that are missing from the pool.",
        'bigip',
        'pool',
      ),
      isPoolDown: createGauge(
        'pool_down',
        'Whether two consecutive reads found all members of a pool down (1) or not (0). It is 0 if the pool is down because its pods are not ready.',
        'bigip',
        'pool',
      ),
      downNodes: createGauge(
        'nodes_down',
        'Number of nodes on which two consecutive reads found all monitored pool members down.',
        'bigip',
      ),
      downNodeMembers: createGauge(
        'node_down_members',
        'Number of pool members that are down on a node whose monitored members are all down. Pods that are not ready do not count.',
        'bigip',
        'node',
      ),
      isRetired: createGauge(
        'pool_retired',
        'Is 1 for a pool that no Service and no virtual server uses.',
        'bigip',
        'pool',
      ),
      selectsNotReadyNode: createGauge(
        'pool_selects_not_ready_node',
        'Is 1 while the BIG-IP still selects members of a pool that are on a NotReady node.',
        'bigip',
        'pool',
      ),
      areHidden: createGauge(
        'pools_hidden',
        "Is 1 while the account cannot see the partitions with this cluster's pools.",
        'bigip',
      ),
      nodeOutage: createGauge(
        'node_outage',
        'The same number as node_down_members, with a state that says whether the node loses traffic.',
        'bigip',
        'node',
        'state',
      ),
      isUnserved: createGauge(
        'pool_unserved',
        'Is 1 while two consecutive reads found that a pool in use serves no client.',
        ...POOL_FAILURE_LABELS,
      ),
      lostMembers: createGauge(
        'pool_lost_members',
        'Number of members that lost traffic in two consecutive reads, in a pool that still serves clients.',
        ...POOL_FAILURE_LABELS,
      ),
    },
    /** These gauges describe the latest diagnosis. */
    risks: {
      isCheckFailed: createGauge(
        'check_failed',
        'Is 1 while a failed check of doctor puts traffic at risk, or shows a loss where the pools are unknown.',
        'bigip',
        'check',
        'state',
      ),
      isCisUnavailable: createGauge(
        'cis_unavailable',
        'Is 1 while a CIS Deployment has no available replica, and no other one manages its partition.',
        'deployment',
      ),
      unreachableNodeCount: createGauge(
        'ready_nodes_unreachable',
        'Number of Ready nodes to whose pods the BIG-IP needs a path, but has none.',
        'bigip',
      ),
      isNodeUnreachable: createGauge(
        'node_unreachable',
        'Is 1 for up to ten of the nodes that ready_nodes_unreachable counts.',
        'bigip',
        'node',
        'role',
      ),
    },
    annotationFailures: createCounter(
      'annotate_failures_total',
      'Number of failed writes of Node annotations.',
    ),
    staleArpEntries: createCounter(
      'stale_arp_total',
      'Number of times that a Ready Node changed its VTEP MAC, which leaves stale ARP entries until Container Ingress Services (CIS) restarts.',
    ),
    unrestoredLeases: createGauge(
      'leases_left',
      'Number of BIG-IP leases that differ from the site file and cannot be restored automatically.',
    ),
    nodes: createGauge('nodes', 'Number of Kubernetes Nodes.'),
    findings: createGauge(
      'problems',
      'Number of current errors and warnings about Nodes and their pod subnets, by rule.',
      'rule',
    ),
    annotationDelay: new Histogram({
      ...metricOptions(
        'lease_to_annotation_seconds',
        'Time in seconds from the change of a subnet lease to the update of its Node annotations.',
      ),
      buckets: [0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30],
    }),
  };
}

/** Increments the metric that corresponds to a change that `watch` has written. */
export function countAppliedChange(metrics: WatchMetrics, change: Change): void {
  const labels = { bigip: change.about ?? '' };
  if (change.kind === 'node') metrics.annotatedNodes.inc();
  else if (change.kind === 'lease') metrics.restoredLeases.inc(labels);
  else metrics.bigipWrites.inc(labels);
  if (isDeviceChange(change, 'route')) metrics.routeWrites.inc(labels);
}
