import { formatShellOption } from '../../../util/shell-quote.ts';
import { hasFlannelKeys } from '../../flannel/snapshot.ts';
import { adviseDeletingMisplacedKeys } from '../../leases/enclosing-network.ts';
import { advise, ifSiteFile } from '../../model/advice.ts';
import { EMPTY_PLAN, isEtcdChange, type Plan } from '../../model/change.ts';
import { type Finding, liveError } from '../../model/finding.ts';
import type { ObservedEtcd, ObservedState } from '../../model/state.ts';

/**
 * Replaces a plan with an error if it would create or change a key among the leases of another network. The plan's changes to BIG-IPs
 * and Nodes are dropped too, because they were derived from the wrong keys. A plan that deletes keys there remains.
 */
export function refuseWritesAmongLeases(plan: Plan, { etcd }: ObservedState): Plan {
  const error = etcd.state === 'read' ? checkPrefixAmongLeases(etcd.value) : null;
  if (error === null) return plan;

  const keyChanges = plan.changes.filter(isEtcdChange);
  const hasDeletion = keyChanges.some(({ value }) => value === null);
  // The rewrite that follows a deletion only repairs FDB entries, and must not prevent a clean-up.
  const changes = hasDeletion
    ? plan.changes.filter((change) => !isEtcdChange(change) || change.action !== 'rewrite')
    : plan.changes;
  const writesKey = changes.filter(isEtcdChange).some(({ value }) => value !== null);
  return writesKey ? { ...EMPTY_PLAN, findings: [error] } : { ...plan, changes };
}

/** Returns an error if the selected prefix lies among the leases of another network, or null. */
export function checkPrefixAmongLeases({ keys, enclosingPrefix }: ObservedEtcd): Finding | null {
  if (enclosingPrefix === undefined) return null;
  const { snapshot } = keys;
  const { prefix, api, config, leases } = snapshot;
  const rightPrefix = enclosingPrefix || '/';
  const message = `The prefix ${prefix} lies among the leases of the flannel network under ${rightPrefix}. A key there can cut nodes off the pod network.`;

  const prefixFix = advise`flannel appends /subnets to the prefix itself, so ${ifSiteFile('correct etcd.prefix in the site file, or ')}pass:\n  ${formatShellOption('prefix', rightPrefix)}`;
  const storedKeys = config === null ? leases : [config, ...leases];
  const fix = hasFlannelKeys(snapshot)
    ? advise`${prefixFix}\nDelete the keys under ${prefix}, unless a flanneld uses that prefix. ${adviseDeletingMisplacedKeys(storedKeys, enclosingPrefix, api)}`
    : prefixFix;
  return { ...liveError('prefix-among-leases', undefined, message, fix), place: 'etcd' };
}
