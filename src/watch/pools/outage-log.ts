/** Logs the nodes and pools that have gone down or recovered between two reads of a BIG-IP's pools. */

import { advise, citeCommand } from '../../model/advice.ts';
import { provesPath } from '../../traffic/member-state.ts';
import { groupBy } from '../../util/group-by.ts';
import { truncatedList } from '../../util/wording.ts';
import type { WatchLogger } from '../log.ts';
import { formatOutageKey, type Outage, type PoolStatus } from './pool-status.ts';

/** Logs new outages and recoveries. Each message names only a few nodes or pools, and the log field `nodes` or `pools` lists them all. */
export function logOutageChanges(
  log: WatchLogger,
  bigipName: string,
  previousOutages: readonly Outage[],
  status: PoolStatus,
): void {
  const previousIds = new Set(previousOutages.map(formatOutageKey));
  const newOutages = status.outages.filter((outage) => !previousIds.has(formatOutageKey(outage)));
  for (const [kind, outages] of groupBy(newOutages, ({ kind }) => kind)) {
    const { members, fields } = describeMembers(outages);
    const explanation =
      kind === 'unready-pool'
        ? { reason: 'Kubernetes reports that the pods are not ready.' }
        : { fix: advise`Run ${citeCommand('doctor')} to find the cause.` };
    const level = kind === 'unready-pool' ? 'warn' : 'error';
    const allFields = { source: bigipName, ...fields, ...explanation };
    log(level, `All monitored ${members} are down`, allFields);
  }

  // Compare by name only. An outage changes its kind when the readiness of the pods changes, but that is not a recovery.
  const downNames = new Set(status.outages.map(({ name }) => name));
  const upPools = status.pools
    .filter(({ clusterMembers }) => clusterMembers.some(provesPath))
    .map(({ path }) => path);
  const upNames = new Set([...status.upNodes, ...upPools]);
  const endedOutages = previousOutages.filter(({ name }) => !downNames.has(name));
  for (const sameKind of groupBy(endedOutages, ({ kind }) => kind === 'node').values()) {
    for (const [isUp, outages] of groupBy(sameKind, ({ name }) => upNames.has(name))) {
      const { members, fields } = describeMembers(outages);
      const message = isUp
        ? `Recovered: ${members} are up again`
        : `The ${members} are no longer reported as down`;
      const reason = isUp
        ? undefined
        : 'This is not a recovery, because no member is up. The members that were down have been removed, belong to pods that are not ready, or have no monitor result.';
      log('info', message, { source: bigipName, ...fields, reason });
    }
  }
}

/** Names the affected pool members for a log record. Pass either only node outages or only pool outages. */
function describeMembers(outages: readonly Outage[]) {
  const names = outages.map(({ name }) => name).toSorted();
  const list = truncatedList(names);
  return outages[0]?.kind === 'node'
    ? { members: `pool members on ${list}`, fields: { nodes: names.join() } }
    : { members: `members of ${list}`, fields: { pools: names.join() } };
}
