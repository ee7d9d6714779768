import { formatShellOption } from '../../../util/shell-quote.ts';
import { hasFlannelKeys } from '../../flannel/snapshot.ts';
import {
  adviseDeletingMisplacedKeys,
  formatEnclosingPrefix,
} from '../../leases/enclosing-network.ts';
import { advise, ifSiteFile, joinAdvice } from '../../model/advice.ts';
import { EMPTY_PLAN, isEtcdChange, type Plan } from '../../model/change.ts';
import { type Finding, liveError } from '../../model/finding.ts';
import type { ObservedEtcd, ObservedState } from '../../model/state.ts';

const RULE = 'prefix-among-leases';

const RESTART_AFTER_DELETION =
  'After this change, restart flanneld on every node of that network. Until then, the nodes may have no routes to the deleted subnets.';

/**
 * Replaces a plan with an error if it would create or change a key among the leases of another network. The plan's changes to BIG-IPs
 * and Nodes are dropped too, because they were derived from the wrong keys. Any other plan for such a prefix gets a warning.
 */
export function refuseWritesAmongLeases(plan: Plan, { etcd }: ObservedState): Plan {
  const error = etcd.state === 'read' ? checkPrefixAmongLeases(etcd.value) : null;
  if (error === null) return plan;

  const hasDeletion = plan.changes.filter(isEtcdChange).some(({ value }) => value === null);
  // The rewrite that follows a deletion only repairs FDB entries, and must not prevent a clean-up.
  const changes = hasDeletion
    ? plan.changes.filter((change) => !isEtcdChange(change) || change.action !== 'rewrite')
    : plan.changes;
  const writesKey = changes.filter(isEtcdChange).some(({ value }) => value !== null);
  if (writesKey) return { ...EMPTY_PLAN, findings: [error] };

  // The engine passes a plan through the gate more than once.
  if (plan.findings.some(({ rule, object }) => rule === RULE && object === undefined))
    return { ...plan, changes };
  const warning = { ...error, ...(hasDeletion && { fix: RESTART_AFTER_DELETION }) };
  return { ...plan, changes, findings: [...plan.findings, { ...warning, severity: 'warning' }] };
}

/** Returns an error if the selected prefix lies among the leases of another network, or null. */
export function checkPrefixAmongLeases({ keys, enclosingPrefix }: ObservedEtcd): Finding | null {
  if (enclosingPrefix === undefined) return null;
  const { snapshot } = keys;
  const { prefix, config, leases } = snapshot;
  const rightPrefix = formatEnclosingPrefix(enclosingPrefix);
  const message = `The prefix ${prefix} is in the folder that holds the leases of the flannel network under ${rightPrefix}. A key there can cut nodes off the pod network.`;

  const prefixFix = advise`flannel appends /subnets to the prefix itself, so ${ifSiteFile('correct etcd.prefix in the site file, or ')}pass:\n  ${formatShellOption('prefix', rightPrefix)}`;
  const storedKeys = config === null ? leases : [config, ...leases];
  const cleanUp = adviseDeletingMisplacedKeys(storedKeys, enclosingPrefix, snapshot);
  const fix = hasFlannelKeys(snapshot)
    ? joinAdvice(
        [prefixFix, advise`First delete the keys that are already there. ${cleanUp}`],
        '\n',
      )
    : prefixFix;
  return { ...liveError(RULE, undefined, message, fix), place: 'etcd' };
}
