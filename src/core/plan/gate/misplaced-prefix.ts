import { formatShellOption } from '../../../util/shell-quote.ts';
import { formatPrefixArgument, hasFlannelKeys } from '../../flannel/snapshot.ts';
import { adviseDeletingMisplacedKeys } from '../../leases/enclosing-network.ts';
import { findNestedNetwork } from '../../leases/nested-network.ts';
import { advise, ifSiteFile, joinAdvice } from '../../model/advice.ts';
import { EMPTY_PLAN, isEtcdChange, type Plan } from '../../model/change.ts';
import { type Finding, liveError, liveWarning } from '../../model/finding.ts';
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

/** Returns an error if no key may be written under the selected prefix, because another network would read it as a lease. */
export function checkPrefixAmongLeases(etcd: ObservedEtcd): Finding | null {
  const { keys, enclosingPrefix } = etcd;
  const { snapshot } = keys;
  // A network that already runs beside its neighbor must remain manageable.
  if (enclosingPrefix === undefined) return hasFlannelKeys(snapshot) ? null : checkNeighbor(etcd);

  const { prefix, config, leases } = snapshot;
  const rightPrefix = formatPrefixArgument(enclosingPrefix);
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

/** Reports that another network watches the selected prefix: as an error while the prefix is empty, and otherwise as a warning. */
function checkNeighbor({ keys: { snapshot }, neighborPrefix }: ObservedEtcd): Finding | null {
  if (neighborPrefix === undefined) return null;
  const network = `network under ${formatPrefixArgument(neighborPrefix)}`;
  const message = `In etcd's v3 store, the flannel ${network} reads the keys under ${snapshot.prefix} as its own leases. Writing or deleting a key there can stop all pod traffic of that network.`;
  const restartFix = `After this change, restart flanneld on every node of the ${network}.`;
  const prefixFix = `Choose a prefix that does not start with ${neighborPrefix}/subnets.`;
  const finding = hasFlannelKeys(snapshot)
    ? liveWarning(RULE, undefined, message, restartFix)
    : liveError(RULE, undefined, message, prefixFix);
  return { ...finding, place: 'etcd' };
}

/** Adds a warning to a plan that is allowed, but concerns the network of another prefix. */
export function warnAboutOtherNetwork(plan: Plan, { etcd }: ObservedState): Plan {
  if (etcd.state !== 'read') return plan;
  const neighborWarning = plan.changes.some(isEtcdChange) ? checkNeighbor(etcd.value) : null;
  const warning = neighborWarning ?? checkNestedNetwork(plan, etcd.value);
  if (warning === null || plan.findings.some(({ message }) => message === warning.message))
    return plan;
  return { ...plan, findings: [...plan.findings, warning] };
}

function checkNestedNetwork({ changes }: Plan, { keys, other }: ObservedEtcd): Finding | null {
  // The selected store of a migration is its target, which may be empty.
  const network = findNestedNetwork(hasFlannelKeys(keys.snapshot) ? keys : (other ?? keys));
  if (network === null) return null;
  const deletesConfig = changes.some(({ object }) => object === network.configKey);
  const message = deletesConfig
    ? `This plan deletes the config of the flannel network under ${network.prefix}, which has node leases. Without that config, flanneld cannot start on any node.`
    : network.message;
  return { ...liveWarning(RULE, undefined, message, network.fix), place: 'etcd' };
}
