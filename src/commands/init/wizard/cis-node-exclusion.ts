// With `--node-label-selector`, CIS ignores some Nodes. `init` excludes the same Nodes as `doctor --bigip`, so that `diff` and `watch` do not
// report them as unreachable.

import { createLeaseLookupByAddress } from '../../../core/leases/pod-placement.ts';
import { resolveSite } from '../../../core/leases/resolve-site.ts';
import type { CisDeployment } from '../../../core/model/cis.ts';
import { CliError, EXIT } from '../../../core/model/errors.ts';
import { createReading } from '../../../core/model/reading.ts';
import { NO_OPTIONAL_READINGS } from '../../../core/model/state.ts';
import {
  findNodesUnusedByCis,
  listCisNodeSelectors,
} from '../../../core/plan/nodes/cis-node-selector.ts';
import type { KubernetesProvider } from '../../../providers/kubernetes/provider.ts';
import { truncatedList } from '../../../util/wording.ts';
import type { DiscoveredCluster, InitFacts } from '../pure/answers.ts';
import type { NewSite } from '../pure/new-site.ts';
import { buildPlaceholderSite, listNodeLeases } from '../pure/node-addresses.ts';
import { validateDraft } from '../pure/site-draft.ts';

/**
 * Reads the CIS Deployments. If they have node selectors, it also reads the EndpointSlices and Services, which show whether a pool has
 * pods on other Nodes. Returns nothing without permission to list Deployments.
 */
export async function readCisUsage(
  provider: KubernetesProvider,
  nodes: DiscoveredCluster['nodes'],
): Promise<DiscoveredCluster['cisUsage']> {
  const cisDeployments = await provider.listCisDeployments().catch((error): CisDeployment[] => {
    if (!(error instanceof CliError) || error.exit === EXIT.interrupted) throw error;
    return [];
  });
  if (listCisNodeSelectors(cisDeployments).length === 0) return {};
  return { cisDeployments, ...(await provider.readServiceSlices(nodes)) };
}

/**
 * Returns the names of the Nodes that `excludeNodesUnusedByCis` will exclude, for the questions that come before the site is complete.
 * Any pool member in a Node's pod subnet counts as a use of that Node.
 */
export function predictNodesUnusedByCis(facts: InitFacts): ReadonlySet<string> {
  const { cluster, bigipsByUrl } = facts;
  const cisDeployments = cluster?.cisUsage?.cisDeployments ?? [];
  if (cluster === null || listCisNodeSelectors(cisDeployments).length === 0) return new Set();

  const skipped = { state: 'skipped', why: 'Not needed' } as const;
  const nodes = { state: 'read', at: 'Kubernetes', value: cluster.nodes } as const;
  const observed = {
    nodes,
    etcd: skipped,
    host: skipped,
    bigips: new Map(),
    ...NO_OPTIONAL_READINGS,
    ignoresPods: true,
  } as const;
  const site = buildPlaceholderSite(cluster);
  const { nodeNames = [] } =
    findNodesUnusedByCis({ site, observed, cisDeployments: createReading(cisDeployments) }) ?? {};

  const findLease = createLeaseLookupByAddress(listNodeLeases(facts));
  const members = [...bigipsByUrl.values()].flatMap(({ device }) => device?.members ?? []);
  const nodesWithMembers = new Set(members.map(({ address }) => findLease(address)?.name));
  return new Set(nodeNames.filter((name) => !nodesWithMembers.has(name)));
}

/** Sets `kubernetes.ignoreNodes` in a new site file, if CIS ignores some Nodes and no pool has a pod on them. */
export function excludeNodesUnusedByCis(
  newSite: NewSite,
  cluster: DiscoveredCluster | null,
): NewSite {
  const { cisDeployments = [] } = cluster?.cisUsage ?? {};
  const { draft, warnings } = newSite;
  const site = cisDeployments.length > 0 ? validateDraft(draft).parsedSite : null;
  if (site === null) return newSite;

  const observed = { ...newSite.observed, ...cluster?.cisUsage };
  const exclusion = findNodesUnusedByCis({
    site: resolveSite(site, observed),
    observed,
    cisDeployments: createReading(cisDeployments),
  });
  if (exclusion === null) return newSite;

  const { nodeNames, ignoreNodes } = exclusion;
  const selectors = listCisNodeSelectors(cisDeployments).join(' and ');
  const warning = `CIS ignores ${truncatedList(nodeNames)}, because it runs with --node-label-selector ${selectors}. The site file therefore sets kubernetes.ignoreNodes to "${ignoreNodes}". Remove that key if the BIG-IPs must reach the pods on these Nodes.`;
  return {
    ...newSite,
    draft: { ...draft, kubernetes: { ...draft.kubernetes, ignoreNodes } },
    warnings: [...warnings, warning],
  };
}
