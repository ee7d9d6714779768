// `init` derives the nodes' addresses with the same code as `diff`, so that its suggestions agree with the later plan.

import type { Lease } from '../../../core/flannel/lease.ts';
import { filterNodeLeases } from '../../../core/leases/bigip-lease.ts';
import { buildLeasesFromNodes } from '../../../core/leases/from-nodes.ts';
import { listLeaseNodeAddresses } from '../../../core/leases/node-addresses.ts';
import type { Site } from '../../../core/site/site.ts';
import { oncePerObject } from '../../../util/once-per-object.ts';
import type { DiscoveredCluster, InitFacts } from './answers.ts';
import { validateDraft } from './site-draft.ts';

/** A dummy cluster CIDR for building a temporary `Site` before the real CIDR is known. Deriving leases from Nodes does not use it. */
export const PLACEHOLDER_CIDR = '198.18.0.0/16';

/** Lists the leases of the running nodes, from Kubernetes or from etcd. */
export function listNodeLeases(facts: InitFacts): readonly Lease[] {
  return filterNodeLeases(listAllLeases(facts), []);
}

/** Lists the leases of the running nodes, and the permanent leases that reserve subnets for BIG-IPs. */
export function listAllLeases({ cluster, etcdState }: InitFacts): readonly Lease[] {
  return cluster ? buildClusterLeases(cluster) : (etcdState?.leases ?? []);
}

/**
 * Returns, for each running node, the IPv4 addresses from which the planner chooses the next hop:
 * the Node's InternalIPs and flannel's public IP. Nodes that have no IPv4 address, or that CIS does not use, are omitted.
 */
export function listNodeIpv4Addresses(facts: InitFacts): readonly (readonly bigint[])[] {
  return listNodeLeases(facts)
    .filter(({ name }) => !facts.nodesUnusedByCis?.has(name))
    .map((lease) => listLeaseNodeAddresses(lease, 4).map(({ value }) => value))
    .filter((addresses) => addresses.length > 0);
}

/** The questions are generated again after each answer, and several of them need the leases. */
const buildClusterLeases = oncePerObject((cluster: DiscoveredCluster): readonly Lease[] =>
  buildLeasesFromNodes(cluster.nodes, buildPlaceholderSite(cluster)),
);

/** Builds a site without BIG-IPs, for evaluating the Nodes before the questions have been answered. */
export function buildPlaceholderSite({ cni }: DiscoveredCluster): Site {
  const network = cni === 'flannel' ? { Network: PLACEHOLDER_CIDR } : [PLACEHOLDER_CIDR];
  const draft = { name: 'site', etcd: {}, kubernetes: {}, cni, network, bigips: [] };
  const { parsedSite: site } = validateDraft(draft);
  if (site === null) throw new Error(`Failed to build an empty site for ${cni}.`);
  return site;
}
