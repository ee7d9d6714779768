import type { DecodedSnapshot } from '../../flannel/snapshot.ts';
import { listLeases } from '../../list/lease-list.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import type { ObservedState } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import { writeDocument } from '../formats/json-yaml.ts';
import { type Runtime, writeLine } from '../runtime.ts';
import { detectStyle } from '../terminal/style.ts';
import { explainMissingMap, formatAddressMaps } from './address-map.ts';
import { formatLeaseList, leaseListToJson } from './leases.ts';

interface LeaseListOptions {
  readonly output: 'table' | 'wide' | 'map' | 'json' | 'yaml';
  readonly withTtls: boolean;
  /** The address from which the leases were read. */
  readonly location: string;
  /** The Nodes whose names are shown for the leases in etcd. */
  readonly nodesForNames: readonly KubeNode[];
}

/** Prints the leases in the requested format. */
export async function printLeaseList(
  observed: ObservedState,
  site: Site | null,
  { output, withTtls, location, nodesForNames }: LeaseListOptions,
  { stdout, env }: Runtime,
): Promise<void> {
  const { keys: etcdKeys, leases } = listLeases(observed, site, nodesForNames);
  if (output === 'json' || output === 'yaml') {
    await writeDocument(stdout, output, leaseListToJson(leases));
    return;
  }

  const style = detectStyle(stdout, env);
  if (output === 'map') {
    const maps = formatAddressMaps(observed, site, style);
    if (maps !== null) {
      writeLine(stdout, maps);
      return;
    }
    // There is no network to draw, so fall back to the table.
    writeLine(stdout, `${explainMissingMap(etcdKeys, location)}\n`);
  }

  const emptyMessage = explainEmptyList(etcdKeys, location);
  const tableOptions = {
    wide: output === 'wide',
    ttl: withTtls && etcdKeys !== null,
    emptyMessage,
  };
  writeLine(stdout, formatLeaseList(leases, tableOptions, style));
}

/** @param etcdKeys null if the pod subnets are stored in Kubernetes Nodes */
function explainEmptyList(etcdKeys: DecodedSnapshot | null, location: string): string {
  if (etcdKeys === null) return `No pod subnets found in ${location}`;
  const missing = etcdKeys.snapshot.config === null ? 'leases or network config' : 'leases';
  return `No ${missing} found in ${location}`;
}
