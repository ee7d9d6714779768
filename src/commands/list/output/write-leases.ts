import { describeConfigLimit } from '../../../core/flannel/exceeded-limits.ts';
import { type DecodedSnapshot, hasFlannelKeys } from '../../../core/flannel/snapshot.ts';
import { RESTORE_EMPTY_ETCD } from '../../../core/leases/etcd/lost-keys.ts';
import { suggestParentPrefix, suggestPrefixes } from '../../../core/leases/etcd/other-prefixes.ts';
import {
  type Advice,
  advise,
  citeCommand,
  ifSiteFile,
  nameCommand,
  onOwnLine,
  renderAdviceIn,
} from '../../../core/model/advice.ts';
import type { KubeNode } from '../../../core/model/kube-node.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import { routedBigips, type Site } from '../../../core/site/site.ts';
import { writeDocument } from '../../../io/output/formats/json-yaml.ts';
import { describeReadError, mergeReadFailures } from '../../../io/output/plan/read-errors.ts';
import { type Runtime, writeLine } from '../../../io/output/runtime.ts';
import { detectAdviceStyle } from '../../../io/output/terminal/style.ts';
import { writeAdvice } from '../../../io/output/terminal/write-wrapped.ts';
import { escapeUnprintable } from '../../../util/printable.ts';
import { type ListedLease, listLeases } from '../pure/lease-list.ts';
import type { RoutedLease } from '../pure/node-routes.ts';
import { explainMissingMap, formatAddressMaps } from './address-map.ts';
import { formatLeaseList, leaseListToJson } from './leases.ts';

export interface LeaseListView {
  readonly output: 'table' | 'wide' | 'map' | 'json' | 'yaml';
  readonly withTtls: boolean;
}

interface LeaseListOptions extends LeaseListView {
  /** The address from which the leases were read. */
  readonly location: string;
  /** The Nodes whose names are shown for the leases in etcd. */
  readonly nodesForNames: readonly KubeNode[];
}

/** etcd's flags would make `init` use etcd. */
const INIT_WITHOUT_ETCD = { ...citeCommand('init'), omitsEtcdFlags: true } as const;

/** A line of advice for an etcd without flannel's keys. A site file already says where the leases are. */
export const LEASES_IN_KUBERNETES_HINT = ifSiteFile(
  '',
  advise`flannel may keep its leases in Kubernetes (--kube-subnet-mgr), as it does in most clusters. To list those, first create a site file with ${INIT_WITHOUT_ETCD}.\n`,
);

export async function printLeaseList(
  observed: ObservedState,
  site: Site | null,
  { output, withTtls, location, nodesForNames }: LeaseListOptions,
  runtime: Runtime,
): Promise<void> {
  const { stdout, stderr, formatAdvice } = runtime;
  const { keys: etcdKeys, leases: rows } = listLeases(observed, site, nodesForNames);
  const leases = await addStaticRouteStates(rows, observed, site);
  for (const warning of explainUnknownRoutes(observed))
    writeLine(stderr, escapeUnprintable(warning));
  const emptyListWarning = suggestOtherStore(observed) ?? explainMissingLeases(observed);
  const etcdWarning = emptyListWarning ?? warnOfOtherPrefixes(observed);
  if (etcdWarning !== null) writeAdvice(stderr, etcdWarning, runtime);

  if (output === 'json' || output === 'yaml') {
    await writeDocument(stdout, output, renderAdviceIn(leaseListToJson(leases), formatAdvice));
    return;
  }

  const style = detectAdviceStyle(stdout, runtime);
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

  const isEtcdEmpty =
    etcdKeys !== null && !hasFlannelKeys(etcdKeys.snapshot) && emptyListWarning === null;
  // The advice is printed only on a terminal, because scripts count the lines of the output.
  if (isEtcdEmpty && style.width !== null) {
    const start = citeCommand(site === null ? 'add' : 'apply');
    const advice = advise`\n${LEASES_IN_KUBERNETES_HINT}To start a new network, run ${start}. If the network exists already, check --prefix.\n${RESTORE_EMPTY_ETCD}`;
    writeAdvice(stdout, advice, runtime);
  }
}

/** Names etcd's other store (v2 or v3) if it has flannel's keys. `list` reads that store only if the selected one has none. */
function suggestOtherStore({ etcd }: ObservedState): Advice | null {
  if (etcd.state !== 'read') return null;
  const { keys, other } = etcd.value;
  if (other === null || !hasFlannelKeys(other.snapshot)) return null;

  const { api } = other.snapshot;
  const list = { ...citeCommand('list'), overrides: { etcdApi: api } };
  return advise`warning: etcd's ${keys.snapshot.api} store is selected, but only its ${api} store has flannel's keys under this prefix. To list the leases there, run:${onOwnLine(list)}`;
}

function warnOfOtherPrefixes({ etcd }: ObservedState): Advice | null {
  const advice = etcd.state === 'read' ? suggestPrefixes(etcd.value.networks) : null;
  return advice && `warning: ${advice}`;
}

/** Names the prefix or the network config if either explains why etcd has no leases. */
function explainMissingLeases({ etcd }: ObservedState): Advice | null {
  if (etcd.state !== 'read' || etcd.value.keys.leases.length > 0) return null;
  const { snapshot, config } = etcd.value.keys;
  if (snapshot.config === null) {
    const prefixAdvice = suggestParentPrefix(snapshot.prefix, etcd.value.networks);
    return prefixAdvice && `warning: The prefix is probably wrong. ${prefixAdvice}`;
  }
  if (config !== null) return null;

  const key = escapeUnprintable(snapshot.config.key);
  const limit = describeConfigLimit(snapshot);
  if (limit !== null) return `warning: ${key} was not checked. ${limit}`;
  if (snapshot.config.value.trim() === '')
    return `warning: The network config in ${key} is empty, so flanneld cannot start.`;
  return `warning: The network config in ${key} is invalid, so flanneld cannot start. To see why, pipe its value to ${nameCommand('validate', '-')}.`;
}

/** Adds the next hop and state of each lease's static route. The planner is imported only if the site has such routes, because it slows down startup. */
async function addStaticRouteStates(
  rows: readonly ListedLease[],
  observed: ObservedState,
  site: Site | null,
): Promise<readonly RoutedLease[]> {
  if (site === null || routedBigips(site).length === 0) return rows;
  const { addRoutesToRows } = await import('../pure/node-routes.ts');
  return addRoutesToRows(rows, observed, site);
}

function explainUnknownRoutes({ bigips }: ObservedState): string[] {
  const failures = [...bigips].flatMap(([providerName, result]) =>
    result.state === 'failed' ? [{ providerName, location: result.at, error: result.why }] : [],
  );
  return mergeReadFailures(failures).map(
    (readError) => `warning: The route states are unknown. ${describeReadError(readError)}`,
  );
}

/** @param etcdKeys null if the pod subnets are stored in Kubernetes Nodes */
function explainEmptyList(etcdKeys: DecodedSnapshot | null, location: string): string {
  if (etcdKeys === null) return `No pod subnets found in ${location}`;
  const missing = etcdKeys.snapshot.config === null ? 'leases or network config' : 'leases';
  return `No ${missing} found in ${location}`;
}
