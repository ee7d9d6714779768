import {
  describeConfigLimit,
  describeLimitExceededByValue,
} from '../../../../../core/flannel/exceeded-limits.ts';
import { isNodeLease } from '../../../../../core/flannel/lease.ts';
import {
  configKey,
  type DecodedSnapshot,
  hasFlannelKeys,
  type StoredLease,
} from '../../../../../core/flannel/snapshot.ts';
import { RELEASES_THAT_DROP_ROUTES } from '../../../../../core/flannel/unreadable-entry.ts';
import { filterPodLeases, findBigipForLease } from '../../../../../core/leases/bigip-lease.ts';
import { RESTORE_LOST_KEYS } from '../../../../../core/leases/etcd/lost-keys.ts';
import {
  findNestedNetwork,
  mayBeNestedConfig,
} from '../../../../../core/leases/etcd/nested-network.ts';
import { formatLeaseArgument } from '../../../../../core/leases/rules.ts';
import {
  affectsBigips,
  findBigipInAllocationRange,
} from '../../../../../core/leases/unmanaged-config.ts';
import { advise, asSiteEdit, citeCommand, joinAdvice } from '../../../../../core/model/advice.ts';
import type { EtcdChange, Plan } from '../../../../../core/model/change.ts';
import type { Finding, RuleId } from '../../../../../core/model/finding.ts';
import { findLink } from '../../../../../core/model/host.ts';
import { listSiteEdits } from '../../../../../core/model/risk.ts';
import { getRuleTraits } from '../../../../../core/model/rule-traits.ts';
import { getObservedDevice, type ObservedEtcd } from '../../../../../core/model/state.ts';
import { planApply } from '../../../../../core/plan/apply.ts';
import { needsRestart } from '../../../../../core/plan/etcd/restart.ts';
import { formatFlannelDeviceName } from '../../../../../core/plan/host/pinned-device.ts';
import { checkNodesRunVxlan } from '../../../../../core/plan/nodes/node-backend.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../../../../core/plan/options.ts';
import { managesNetworkConfig, type Site, vxlanBigips } from '../../../../../core/site/site.ts';
import { type Group, groupBy } from '../../../../../util/group-by.ts';
import { pluralize } from '../../../../../util/wording.ts';
import type { CheckId, Remediation } from '../../check.ts';
import type { CheckContext } from '../../check-context.ts';
import type { CheckDetails, Report } from '../../findings.ts';
import {
  BREAKS_ALL_PATHS,
  BREAKS_LATER,
  BREAKS_NOTHING,
  failureOf,
  MAY_BREAK_ALL_PATHS,
  type ProblemDetails,
} from '../../findings.ts';
import {
  addCutOffs,
  appendFlanneldRestart,
  formatExpectedAndFound,
  predictCutOffs,
  selectNodesForRestart,
  suggestApply,
} from '../../fixes/remediation.ts';
import { hasVerifiedTunnel } from '../../paths/path-analysis.ts';
import { reachesEveryNode } from '../../paths/pod-paths.ts';
import type { UnmatchedNodes } from '../../unmatched-nodes.ts';
import { describeSelfIpOutsideLease } from '../bigip/existing-self-ips.ts';
import {
  compareWithExistingTunnel,
  KEEP_TUNNEL_FIX,
  mayTunnelCarryTraffic,
  skipUncomparedLease,
} from '../bigip/pending-tunnel.ts';
import { checkBigipLeasesExist } from './bigip-leases.ts';
import { reportEmptyPrefix, reportNestedNetwork, reportNoNodeLeases } from './etcd-prefix.ts';
import { checkEtcdV2AndV3Stores } from './etcd-stores.ts';
import { checkRangeExhaustion } from './range-exhaustion.ts';
import { findTakenBigipSubnets, reportTakenBigipSubnets } from './taken-subnet.ts';

/** Checks flannel's network config and leases in etcd against the site file and flannel's own constraints. */
export function checkEtcd(
  plan: Plan,
  { keys, other: otherStore, networks }: ObservedEtcd,
  unmatched: UnmatchedNodes,
  context: CheckContext,
): void {
  const { site, observed, report } = context;
  checkEtcdV2AndV3Stores(keys, otherStore, plan, context);
  if (!hasFlannelKeys(keys.snapshot) && !hasLeasesOfSite(otherStore, site)) {
    const etcdDescription = observed.etcd.state === 'read' ? observed.etcd.at : '';
    reportEmptyPrefix(keys, etcdDescription, otherStore !== null, networks, context);
    return;
  }
  const nested = findNestedNetwork(keys);
  if (nested !== null) {
    reportNestedNetwork(nested, context);
    return;
  }

  const changes = plan.changes as readonly EtcdChange[];
  const taken = findTakenBigipSubnets(keys.leases, site);
  const configChange = changes.find(({ kind }) => kind === 'config');
  if (taken.bigips.length > 0) reportTakenBigipSubnets(taken, configChange, context);
  else if (configChange) reportConfigDrift(configChange, keys, plan, context);
  for (const change of changes) {
    if (change.kind === 'lease') reportLeaseDrift(change, plan, context);
  }
  checkRangeExhaustion(keys, unmatched, context);

  const reportedKeys = new Set([...changes, ...taken.nodes].map(({ object }) => object));
  const findings = plan.findings
    .filter(
      ({ rule, object }) =>
        getRuleTraits(rule).topic !== 'side-effect' && !reportedKeys.has(object ?? ''),
    )
    .filter((finding) => !context.isSiteDerived || !isAboutOtherBigip(finding));
  const findingsByRule = groupBy(findings, ({ rule }) => rule);
  const podLeases = filterPodLeases(keys.leases, site);
  // `apply --prune` deletes leases that never expire. Do not suggest it if nodes use such leases too.
  const hasNodeReservations = podLeases.some((lease) => !isNodeLease(lease));
  const pruneFix = hasNodeReservations
    ? undefined
    : suggestPrune(new Set(findingsByRule.keys()), context);
  for (const ruleFindings of findingsByRule.values()) {
    reportRuleViolations(ruleFindings, keys, pruneFix, report);
  }
  if (podLeases.length === 0) reportNoNodeLeases(keys, networks, report);

  const leaseCount = keys.leases.length;
  const isConfigInSiteFile = !context.isSiteDerived && managesNetworkConfig(site);
  report.pass(
    'etcd-config',
    `The network config ${isConfigInSiteFile ? 'matches the site file' : 'is valid'}`,
  );
  report.pass('etcd-range', 'Subnets are available for new nodes');
  report.pass('etcd-leases', `${pluralize(leaseCount, 'lease')}, no problems found`);
  const unaffectedBigips = vxlanBigips(site).filter((bigip) => !taken.bigips.includes(bigip));
  checkBigipLeasesExist(keys, unaffectedBigips, plan, context);
}

/** Without a site file, `doctor` knows only the BIG-IPs that the user has named. */
function isAboutOtherBigip({ rule, severity }: Finding): boolean {
  return rule === 'undeclared-reservation' && severity !== 'error';
}

function hasLeasesOfSite(store: DecodedSnapshot | null, { bigips }: Site): boolean {
  return (
    store?.leases.some((lease) => isNodeLease(lease) || findBigipForLease(lease, bigips)) ?? false
  );
}

/** Returns whether the local flanneld has already started with a VNI from etcd that differs from the site file. */
function hasStartedWithWrongVni({ config }: DecodedSnapshot, context: CheckContext): boolean {
  const { host } = context.observed;
  if (host.state !== 'read' || config === null) return false;
  const { vni } = config.vxlan;
  const differs = vni !== context.site.network.config.vxlan.vni;
  return differs && findLink(host.value, formatFlannelDeviceName('ipv4', vni)) !== undefined;
}

function reportConfigDrift(
  change: EtcdChange,
  keys: DecodedSnapshot,
  plan: Plan,
  context: CheckContext,
): void {
  const { report } = context;
  const { fields, liveValue } = change;
  const currentBackend = fields.find(({ field }) => field === 'Backend.Type')?.before;
  const runsOtherBackend = currentBackend !== undefined && currentBackend !== 'vxlan';
  const [siteEdit] = listSiteEdits(plan.risks);
  if (siteEdit !== undefined && runsOtherBackend) {
    report.problem('etcd-config', {
      message: `The nodes use flannel's ${currentBackend} backend, but the site file specifies a different backend.`,
      ...formatExpectedAndFound(fields),
      advice: asSiteEdit(siteEdit),
      impact: MAY_BREAK_ALL_PATHS,
    });
    return;
  }

  const applyFix = suggestApply(plan);
  const fix =
    applyFix.remediation && hasStartedWithWrongVni(keys, context)
      ? { remediation: appendFlanneldRestart(applyFix.remediation) }
      : applyFix;
  if (liveValue === null) {
    const message = 'etcd has no flannel network config, so flanneld cannot start.';
    // `apply` would write the config without the lost leases, whose nodes could then take new subnets.
    const missingConfigFix = keys.snapshot.api === 'v2' ? { advice: RESTORE_LOST_KEYS } : fix;
    report.problem('etcd-config', { message, ...missingConfigFix, impact: MAY_BREAK_ALL_PATHS });
    return;
  }

  const restartAdvice = needsRestart(change, keys, keys.leases.filter(isNodeLease))
    ? ' Whichever config you keep, restart each flanneld that started with the other one. Skip any node that the kept config excludes.'
    : '';
  // A running flanneld keeps its subnet, and the settings with which it started.
  const impact = hasStartedWithWrongVni(keys, context) ? MAY_BREAK_ALL_PATHS : BREAKS_LATER;
  report.problem('etcd-config', {
    impact: isConfigDriftHarmless(fields, keys, context) ? BREAKS_NOTHING : impact,
    message:
      keys.config === null
        ? (describeConfigLimit(keys.snapshot) ??
          'The network config in etcd is invalid, so flanneld cannot start.')
        : 'The network config in etcd does not match the site file. Each flanneld will use the config in etcd when it next starts.',
    ...formatExpectedAndFound(fields),
    ...fix,
    ...(fix.remediation && {
      advice: advise`${siteEdit ?? 'If the config in etcd is correct, update the site file instead.'}${restartAdvice}`,
    }),
  });
}

/**
 * Returns whether the BIG-IPs work with the network config in etcd, although it differs from the site file. Static routes tolerate any
 * backend with the same network. A tunnel tolerates only a different SubnetMin or SubnetMax that still excludes the BIG-IP's subnet.
 */
function isConfigDriftHarmless(
  fields: EtcdChange['fields'],
  { config }: DecodedSnapshot,
  { site, trafficByBigip }: CheckContext,
): boolean {
  const doesEveryPathWork = site.bigips.every(({ name }) => {
    const traffic = trafficByBigip.get(name);
    return traffic !== undefined && reachesEveryNode(traffic);
  });
  if (config === null || site.bigips.length === 0 || !doesEveryPathWork) return false;

  const isAnyBigipAffected = fields.some((field) => affectsBigips(field, site));
  return !isAnyBigipAffected && findBigipInAllocationRange(site, config) === undefined;
}

function reportLeaseDrift(planned: EtcdChange, plan: Plan, context: CheckContext): void {
  const { report } = context;
  const name = planned.about ?? '';
  const updatesForNewTunnel = planned.awaits !== undefined && planned.action !== 'create';
  const changes = updatesForNewTunnel ? compareWithExistingTunnel(name, context) : [planned];
  if (changes === null) skipUncomparedLease('etcd-bigip-lease', name, context);
  const change = changes?.[0];
  if (change?.kind !== 'lease') return;

  const { awaits, action, object, value, liveValue } = change;
  // Some invalid leases stop flanneld from processing changes until it restarts.
  const restartScope = plan.findings.find(
    (finding) => finding.object === object && finding.restarts,
  )?.restarts;
  const applyFix = suggestApply(plan);
  const { remediation } = applyFix;
  const fix =
    restartScope && remediation
      ? { remediation: appendFlanneldRestart(remediation, selectNodesForRestart(restartScope)) }
      : applyFix;

  const straySelfIp = action === 'create' ? describeSelfIpOutsideLease(name, context) : null;
  const details = {
    ...describeLeaseDrift(change, name, context),
    subjects: [name],
    expected: awaits === undefined ? (value ?? undefined) : undefined,
    found: liveValue ?? 'no such key',
    ...fix,
    ...(updatesForNewTunnel && adaptToExistingTunnel(name, context)),
    ...(straySelfIp && {
      message: straySelfIp.message,
      advice: joinAdvice([applyFix.advice ?? [], straySelfIp.advice].flat(), '\n'),
    }),
  };
  const causedBy = action === 'create' ? [failureOf(['etcd-store'], name)] : [];
  report.problem('etcd-bigip-lease', { causedBy, ...details });
}

function adaptToExistingTunnel(name: string, context: CheckContext): Partial<ProblemDetails> {
  // Traffic through the tunnel outweighs a lease that differs from it.
  if (hasVerifiedTunnel(context.trafficByBigip.get(name)))
    return { ...KEEP_TUNNEL_FIX, impact: BREAKS_NOTHING };
  if (mayTunnelCarryTraffic(name, context)) return KEEP_TUNNEL_FIX;
  // Replacing the broken tunnel corrects the lease too.
  return { impact: BREAKS_NOTHING, causedBy: [failureOf(['bigip-tunnel'])] };
}

function describeLeaseDrift(
  { action, before, fields }: EtcdChange,
  name: string,
  { observed }: CheckContext,
): ProblemDetails {
  if (action === 'create') {
    const message = `${name} has no flannel lease, so nodes cannot send traffic to it.`;
    return { message, rule: 'bigip-lease-missing', impact: BREAKS_ALL_PATHS };
  }
  if (typeof before === 'string') {
    const exceededLimit = describeLimitExceededByValue(`The lease of ${name}`, before);
    return {
      message: exceededLimit ?? `flannel cannot parse the lease of ${name}.`,
      rule: 'value-unreadable',
      impact: MAY_BREAK_ALL_PATHS,
    };
  }
  if (fields.every(({ field }) => field === 'expires')) {
    const message = `The lease of ${name} has a TTL and will expire, because no flanneld renews it.`;
    return { message, rule: 'lease-expires', impact: BREAKS_LATER };
  }
  const isDeviceRead = getObservedDevice(observed, name) !== null;
  const source = isDeviceRead ? "the BIG-IP's tunnel settings" : 'the site file';
  return {
    message: `The lease of ${name} does not match ${source}.`,
    impact: MAY_BREAK_ALL_PATHS,
  };
}

/** Suggests `apply --prune` for non-expiring leases that belong to no BIG-IP in the site file. Returns undefined if it would delete no lease. */
function suggestPrune(
  violatedRules: ReadonlySet<RuleId>,
  context: CheckContext,
): Remediation | undefined {
  const { site, observed } = context;
  if (!violatedRules.has('undeclared-reservation')) return undefined;

  const plan = planApply(site, observed, () => true, { ...DEFAULT_APPLY_OPTIONS, prune: true });
  const deletesLease = plan.changes.some(
    ({ kind, action }) => kind === 'lease' && action === 'delete',
  );
  if (!deletesLease) return undefined;

  const { remediation } = suggestApply(plan, '--prune');
  if (!remediation) return undefined;

  const pausesTraffic = plan.risks.length === 0 && violatedRules.has('vtep-mac-shared');
  const interrupts = pausesTraffic
    ? 'Traffic from the nodes to the BIG-IP stops for one or two seconds.'
    : remediation.interrupts;
  return addCutOffs({ ...remediation, interrupts }, predictCutOffs(plan, context));
}

/** These releases drop all their routes when a malformed lease key is created in etcd v3, and again when the key is deleted. */
const UNREADABLE_KEY_REMOVAL_IMPACT = `With ${RELEASES_THAT_DROP_ROUTES}, traffic between nodes and to the BIG-IP stops from the first command until the second one finishes.`;

/**
 * Suggests removing leases that break flanneld, followed by a restart of flanneld.
 *
 * @returns null if a node still renews one of the leases, or if a removal and a restart are not the whole fix
 */
function suggestLeaseRemovalAndFlanneldRestart(
  { rule, restarts: restartScope }: Finding,
  leases: readonly StoredLease[],
  keys: DecodedSnapshot,
): Remediation | null {
  if (restartScope === undefined || leases.some(isNodeLease)) return null;
  // The finding's own advice says that the BIG-IP may need a new lease.
  if (rule === 'prefix-among-leases') return null;
  if (leases.some((lease) => mayBeNestedConfig(lease, keys))) return null;

  const command = citeCommand('remove', ...leases.map(formatLeaseArgument));
  const dropsRoutes = rule === 'key-unreadable' && keys.snapshot.api === 'v3';
  const interrupts = dropsRoutes ? UNREADABLE_KEY_REMOVAL_IMPACT : 'nothing';
  return appendFlanneldRestart(
    { commands: [command], interrupts },
    selectNodesForRestart(restartScope),
  );
}

/** The warning of each of these rules is omitted if the check fails, because that failure reports the same problem. */
const SUPERSEDING_CHECKS: Partial<Record<RuleId, CheckId>> = {
  'range-nearly-exhausted': 'etcd-range',
  'range-includes-bigip': 'site-file',
};

/** Reports all findings of one rule as a single check result with a single fix. */
function reportRuleViolations(
  findings: Group<Finding>,
  keys: DecodedSnapshot,
  pruneFix: Remediation | undefined,
  report: Report,
): void {
  const [firstFinding] = findings;
  const { rule, message } = firstFinding;
  const { topic } = getRuleTraits(rule);

  const reportedKeys = new Set(findings.map(({ object }) => object));
  const leases = keys.leases.filter(({ stored }) => reportedKeys.has(stored.key));
  const removalFix = suggestLeaseRemovalAndFlanneldRestart(firstFinding, leases, keys);
  const isFixedByPruning = rule === 'undeclared-reservation' || topic === 'lease-conflict';
  let fix: Partial<CheckDetails> = {};
  if (removalFix) {
    fix = { remediation: removalFix, advice: undefined };
  } else if (isFixedByPruning && pruneFix) {
    fix = {
      remediation: pruneFix,
      advice:
        'If a BIG-IP still uses the lease, add that BIG-IP to bigips in the site file instead.',
    };
  }

  const supersedingCheck = SUPERSEDING_CHECKS[rule];
  const countSuffix =
    findings.length > 1
      ? ` Found ${pluralize(findings.length - 1, 'more problem')} of this kind.`
      : '';
  report.planFinding(selectCheckForEtcdFinding(firstFinding, keys), firstFinding, {
    message: `${message}${countSuffix}`,
    impact: topic === 'allocation-range' ? BREAKS_LATER : MAY_BREAK_ALL_PATHS,
    supersededBy: supersedingCheck ? [failureOf([supersedingCheck])] : [],
    subjects: leases.map(({ name }) => name),
    found: leases.length === 1 ? leases[0]?.stored.value : undefined,
    ...fix,
  });
}

function selectCheckForEtcdFinding(
  { rule, object }: Finding,
  { snapshot }: DecodedSnapshot,
): CheckId {
  if (getRuleTraits(rule).topic === 'allocation-range') return 'etcd-range';
  return object === configKey(snapshot.prefix) ? 'etcd-config' : 'etcd-leases';
}

/** Reports the BIG-IPs in VXLAN mode whose nodes use another backend. */
export function checkNodeBackends({ site, observed, report }: CheckContext): void {
  for (const bigip of vxlanBigips(site)) {
    const error = checkNodesRunVxlan(bigip, site, observed);
    const details = { subjects: [bigip.name], impact: MAY_BREAK_ALL_PATHS };
    if (error) report.planFinding('etcd-leases', error, details);
  }
}
