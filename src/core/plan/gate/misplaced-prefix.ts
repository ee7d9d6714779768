import { formatShellOption } from '../../../util/shell-quote.ts';
import { formatPrefixArgument, hasFlannelKeys } from '../../flannel/snapshot.ts';
import { adviseDeletingMisplacedKeys } from '../../leases/etcd/enclosing-network.ts';
import { findNestedNetwork, type NestedNetwork } from '../../leases/etcd/nested-network.ts';
import { advise, ifSiteFile, joinAdvice } from '../../model/advice.ts';
import { EMPTY_PLAN, isEtcdChange, isNotConfigSave, type Plan } from '../../model/change.ts';
import { type Finding, liveError, liveWarning } from '../../model/finding.ts';
import type { Risk } from '../../model/risk.ts';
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

/**
 * Replaces a plan with an error if the nodes use a prefix in the selected prefix's `subnets` folder, so that the changes were derived
 * from the wrong keys. A plan that only deletes keys is allowed, because those keys may be misplaced after all.
 */
export function refuseWritesAboveNetwork(plan: Plan, { etcd }: ObservedState): Plan {
  const network = etcd.state === 'read' ? findNetworkBelowPrefix(etcd.value) : null;
  if (network === null) return plan;

  const changes = plan.changes.filter(isNotConfigSave);
  if (changes.every((change) => isEtcdChange(change) && change.value === null)) return plan;
  const error = liveError(RULE, undefined, network.message, network.fix);
  return { ...EMPTY_PLAN, findings: [{ ...error, place: 'etcd' }] };
}

/** The selected store of a migration is its target, which may be empty. */
function findNetworkBelowPrefix({ keys, other }: ObservedEtcd): NestedNetwork | null {
  return findNestedNetwork(hasFlannelKeys(keys.snapshot) ? keys : (other ?? keys));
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

/** Adds a warning to a plan that is allowed, but concerns the network of another prefix. A change in etcd is then a risk. */
export function warnAboutOtherNetwork(plan: Plan, { etcd }: ObservedState): Plan {
  if (etcd.state !== 'read') return plan;
  const changesEtcd = plan.changes.some(isEtcdChange);
  const neighborWarning = changesEtcd ? checkNeighbor(etcd.value) : null;
  const warning = neighborWarning ?? checkNestedNetwork(plan, etcd.value);
  if (warning === null) return plan;

  // The plan may have the message already, from the planner or from an earlier pass through the gate.
  const { message } = warning;
  const isWarned = plan.findings.some((finding) => finding.message === message);
  const isRiskKnown = plan.risks.some(
    (risk) => risk.id === 'other-prefix' && risk.message === message,
  );
  const risk: Risk = { id: 'other-prefix', place: 'etcd', objects: [], message };
  return {
    ...plan,
    findings: isWarned ? plan.findings : [...plan.findings, warning],
    risks: changesEtcd && !isRiskKnown ? [...plan.risks, risk] : plan.risks,
  };
}

function checkNestedNetwork({ changes }: Plan, etcd: ObservedEtcd): Finding | null {
  const network = findNetworkBelowPrefix(etcd);
  if (network === null) return null;
  const deletesConfig = changes.some(({ object }) => object === network.configKey);
  const message = deletesConfig
    ? `This plan deletes the config of the flannel network under ${network.prefix}, which has node leases. Without that config, flanneld cannot start on any node.`
    : network.message;
  return { ...liveWarning(RULE, undefined, message, network.fix), place: 'etcd' };
}
