/** The Prometheus metrics that `watch --listen` exposes. */
import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import type { Change } from '../model/change.ts';

export type WatchMetrics = ReturnType<typeof createWatchMetrics>;

/** Creates the metrics for one run of `watch`, in a registry of their own. */
export function createWatchMetrics() {
  const registry = new Registry();
  const metricOptions = <const L extends string>(
    name: string,
    help: string,
    ...labelNames: L[]
  ) => ({ name: `flannel_bigip_${name}`, help, labelNames, registers: [registry] });

  return {
    registry,
    ready: new Gauge(
      metricOptions('ready', 'Whether watch is ready (1) or not (0), as reported by /readyz.'),
    ),
    annotatedNodes: new Counter(
      metricOptions('nodes_annotated_total', 'Number of writes to Kubernetes Nodes.'),
    ),
    restoredLeases: new Counter(
      metricOptions(
        'leases_restored_total',
        'Number of times that the subnet lease of a BIG-IP was restored.',
        'bigip',
      ),
    ),
    bigipWrites: new Counter(
      metricOptions(
        'fdb_writes_total',
        'Number of writes to routes, FDB records and ARP entries on a BIG-IP.',
        'bigip',
      ),
    ),
    dryRunChanges: new Counter(
      metricOptions(
        'dry_run_changes_total',
        'Number of changes that were skipped because of --dry-run.',
        'place',
      ),
    ),
    connected: new Gauge(
      metricOptions(
        'connected',
        'Whether etcd, the Kubernetes API or a BIG-IP is reachable (1) or not (0).',
        'source',
      ),
    ),
    credentialsRejected: new Gauge(
      metricOptions(
        'login_refused',
        'Whether the BIG-IP rejects the credentials (1) or not (0).',
        'bigip',
      ),
    ),
    unreachableNodes: new Gauge(
      metricOptions(
        'nodes_not_reached',
        'Number of nodes whose pods the BIG-IP cannot reach.',
        'bigip',
      ),
    ),
    staleRoutes: new Gauge(
      metricOptions(
        'stale_routes',
        "Number of the site's routes on the BIG-IP whose pod subnet belongs to no node.",
        'bigip',
      ),
    ),
    annotationFailures: new Counter(
      metricOptions('annotate_failures_total', 'Number of failed writes of Node annotations.'),
    ),
    staleArpEntries: new Counter(
      metricOptions(
        'stale_arp_total',
        'Number of times that a Ready Node changed its VTEP MAC, which leaves stale ARP entries until Container Ingress Services (CIS) restarts.',
      ),
    ),
    unrestoredLeases: new Gauge(
      metricOptions(
        'leases_left',
        'Number of BIG-IP leases that differ from the site file and cannot be restored automatically.',
      ),
    ),
    nodes: new Gauge(metricOptions('nodes', 'Number of Kubernetes Nodes.')),
    findings: new Gauge(
      metricOptions(
        'problems',
        'Number of current errors and warnings about Nodes and their pod subnets, by rule.',
        'rule',
      ),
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
export function countAppliedChange(
  metrics: WatchMetrics,
  { kind, about: bigipName }: Change,
): void {
  if (kind === 'node') metrics.annotatedNodes.inc();
  else if (kind === 'lease') metrics.restoredLeases.inc({ bigip: bigipName ?? '' });
  else metrics.bigipWrites.inc({ bigip: bigipName ?? '' });
}
