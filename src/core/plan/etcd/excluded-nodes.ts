// A node that the network config excludes keeps its subnet only until its flanneld starts again.

import { pluralize, truncatedList } from '../../../util/wording.ts';
import { listMisfits } from '../../flannel/allocation.ts';
import { isReadableLease, type Lease } from '../../flannel/lease.ts';
import type { NetworkConfig } from '../../flannel/network-config.ts';
import { parseConfigForStore } from '../../flannel/snapshot.ts';
import { describeLease } from '../../leases/rules.ts';
import { type Advice, advise, citeCommand } from '../../model/advice.ts';
import type { ObservedState, WriteResult } from '../../model/state.ts';

const MAX_NAMED_NODES = 10;

function listExcludedNodes(nodes: readonly Lease[], config: NetworkConfig | null): string[] {
  return config ? listMisfits(nodes.filter(isReadableLease), config).map(describeLease) : [];
}

/** Names every node that a restart of flanneld with this config would cut off. Returns an empty string if there is none. */
export function warnOfExcludedNodes(nodes: readonly Lease[], config: NetworkConfig | null): string {
  const names = listExcludedNodes(nodes, config);
  if (names.length === 0) return '';
  return `The network config excludes ${pluralize(names.length, 'node')}: ${names.join(', ')}. Do not restart flanneld on such a node until the config includes it, or it is drained. A restart would cut off its pods.`;
}

/** Warns of the nodes that a completed write of the config excludes, for a run that advises no restart. Returns null if there is none. */
export function warnOfNodesOutsideWrittenConfig(
  { etcd }: ObservedState,
  results: readonly WriteResult[],
  nodeLeases: readonly Lease[],
): Advice | null {
  const changes = results.filter(({ status }) => status === 'done').map(({ change }) => change);
  const configText = changes.findLast((change) => change.kind === 'config')?.value;
  if (etcd.state !== 'read' || typeof configText !== 'string') return null;

  const changedKeys = new Set(changes.map(({ object }) => object));
  const unchangedNodes = nodeLeases.filter(({ object }) => !changedKeys.has(object));
  const config = parseConfigForStore(configText, etcd.value.keys.snapshot.api);
  const names = listExcludedNodes(unchangedNodes, config);
  if (names.length === 0) return null;

  const whereToSeeAll =
    names.length > MAX_NAMED_NODES
      ? advise` To see all of them, run ${citeCommand('list')}, and look for "no" under IN RANGE.`
      : '';
  return advise`warning: The network config excludes ${pluralize(names.length, 'node')}: ${truncatedList(names, MAX_NAMED_NODES)}.${whereToSeeAll} Such a node's next reboot or flanneld restart cuts off its pods. Before then, include the node in the range, or drain it.`;
}
