// Nodes send their replies to a BIG-IP according to its lease. These warnings say whom a finished plan may cut off, whichever command
// made the plan. A real move looks like a typo, so each warning that predicts a loss is also a risk, which the user must confirm.

import { groupBy } from '../../../util/group-by.ts';
import { formatShellOption } from '../../../util/shell-quote.ts';
import { isNodeLease, type Lease } from '../../flannel/lease.ts';
import {
  filterPodLeases,
  findBigipForLease,
  hasBigipPublicIP,
  isBigipLease,
} from '../../leases/bigip-lease.ts';
import { advise, citeCommand } from '../../model/advice.ts';
import type { Change, Plan } from '../../model/change.ts';
import type { Finding } from '../../model/finding.ts';
import type { Risk } from '../../model/risk.ts';
import { getRuleTraits } from '../../model/rule-traits.ts';
import { getKnownEtcdLeases, type ObservedState } from '../../model/state.ts';
import type { BigIp } from '../../site/site.ts';
import { routedBigips, type Site } from '../../site/site.ts';
import type { IdleTunnel } from '../../traffic/routing/idle-tunnel.ts';
import { findPlannedIdleTunnel } from '../bigip/vxlan/planned-idle-tunnel.ts';
import { checkGbpChange } from '../etcd/restart.ts';
import type { WriteDecision } from '../gate/gate.ts';
import { agreesWithBigip, findReplacedTranslation } from './bigip-evidence.ts';
import { describeLosses } from './describe-loss.ts';
import { listLeaseWrites } from './lease-writes.ts';
import { findLosses, type Loss } from './lost-packets.ts';
import { checkSelfIpMoves } from './self-ip-moves.ts';
import type { PossibleTranslation } from './translated-ip.ts';
import { checkTunnelInterruptions, predictsLossAfterReplacement } from './tunnel-interruptions.ts';

/** Lists the warnings that the confirmation prompt repeats. */
export function listPromptWarnings(findings: readonly Finding[]): string[] {
  return findings
    .filter(({ rule }) => getRuleTraits(rule).isRepeatedInPrompt)
    .map(({ message }) => message);
}

/**
 * Returns the plan of a decision, with the warnings about its approved changes, and a risk for each warning that predicts a loss.
 *
 * @param isDeletedByName selects the changes that delete what the user has named. Only the loss of those objects is no risk.
 */
export function assessCutOffs(
  decision: WriteDecision,
  observed: ObservedState,
  site: Site | null,
  isDeletedByName: (change: Change) => boolean = () => false,
): Plan {
  const { plan, changes } = decision;
  if (changes.length === 0) return plan;

  const findings = [...listCutOffWarnings(decision, observed, site), ...plan.findings];
  const namedObjects = new Set(changes.filter(isDeletedByName).map(({ object }) => object));
  const lossRisks = findings.flatMap((finding): Risk[] => {
    const { rule, place = '', object = '', message } = finding;
    const { isRisk } = getRuleTraits(rule);
    const isRequested = isRisk === 'unless-deleted-by-name' && namedObjects.has(object);
    const predictsLoss =
      isRisk !== 'never' || predictsLossAfterReplacement(finding, changes, observed);
    if (!predictsLoss || isRequested) return [];
    return [{ id: 'loss-predicted', place, objects: [object], message }];
  });
  return { ...plan, findings, risks: [...plan.risks, ...lossRisks] };
}

/** Returns the `--confirm` flag for advice that leads to a plan, if the plan predicts a loss. */
export function listConfirmationFlags({ risks }: Plan, confirmation: string): string[] {
  const predictsLoss = risks.some(({ id }) => id === 'loss-predicted');
  return predictsLoss ? [formatShellOption('confirm', confirmation)] : [];
}

/** Warns about each lease that would lose its packets, an interrupted tunnel, and a change of `GBP`, unless the plan already does. */
export function listCutOffWarnings(
  { plan, changes }: WriteDecision,
  observed: ObservedState,
  site: Site | null,
): Finding[] {
  if (!changes.some(mayNeedWarning)) return [];

  const writtenObjects = new Set(changes.map(({ object }) => object));
  // The planners assess a write to a node's own lease, but not what a write to another lease does to the node.
  const isJudged = (lease: Lease) =>
    isReservedOrBigipLease(lease, site) || !writtenObjects.has(lease.object);
  const warnings = [
    ...listLostLeases({ ...plan, changes }, observed, site, isJudged).map((lost) =>
      suggestPruning(lost, plan.findings, site),
    ),
    ...checkSelfIpMoves(changes, observed, site),
    ...checkTunnelInterruptions(changes, observed, plan.risks),
    ...(hasPodLeases(observed, site) ? checkGbpChange(changes, observed) : []),
  ];
  // A saved plan has the warnings of the run that saved it.
  const isStored = ({ rule, object }: Finding) =>
    plan.findings.some((finding) => finding.rule === rule && finding.object === object);
  return warnings.filter((warning) => !isStored(warning));
}

function mayNeedWarning(change: Change): boolean {
  if (change.kind === 'device') return ['tunnel', 'profile', 'self-ip'].includes(change.target);
  return change.kind !== 'host';
}

function hasPodLeases({ etcd }: ObservedState, site: Site | null): boolean {
  const leases = getKnownEtcdLeases(etcd);
  return filterPodLeases(leases, site ?? { bigips: [] }).length > 0;
}

function isReservedOrBigipLease(lease: Lease, site: Site | null): boolean {
  return !isNodeLease(lease) || (site?.bigips ?? []).some((bigip) => isBigipLease(lease, bigip));
}

interface LostLease {
  readonly warning: Finding;
  readonly losses: readonly Loss[];
}

/** An undeclared reservation with the MAC of a BIG-IP's new lease may be the lease that the BIG-IP had before it moved. */
function suggestPruning(
  { warning, losses: [loss] }: LostLease,
  findings: readonly Finding[],
  site: Site | null,
): Finding {
  const isUndeclared = findings.some(
    ({ rule, object }) => rule === 'undeclared-reservation' && object === warning.object,
  );
  if (!isUndeclared || !loss?.after || loss.after.mac !== loss.before.mac) return warning;
  if (findBigipForLease(loss.after.lease, site?.bigips ?? []) === undefined) return warning;

  const fix = advise`${warning.fix ?? ''} If one BIG-IP has moved from the lease ${loss.before.lease.name} to ${loss.after.lease.name}, instead run ${citeCommand('apply', '--prune')} to delete the former lease and write the new one. If other site files share this network, that command deletes their reservations too, which cuts off their BIG-IPs.`;
  return { ...warning, fix };
}

/** Warns about each lease without TTL that would lose its packets through changes that the gate has approved, unless a risk names the loss. */
export function checkLostPackets(
  plan: Pick<Plan, 'changes' | 'risks'>,
  observed: ObservedState,
  site: Site | null,
): Finding[] {
  const isJudged = (lease: Lease) => isReservedOrBigipLease(lease, site);
  return listLostLeases(plan, observed, site, isJudged).map(({ warning }) => warning);
}

function listLostLeases(
  { changes, risks }: Pick<Plan, 'changes' | 'risks'>,
  observed: ObservedState,
  site: Site | null,
  isJudged: (lease: Lease) => boolean,
): LostLease[] {
  const leaseWrites = listLeaseWrites(changes, observed, site);
  if (leaseWrites === null || leaseWrites.writes.length === 0) return [];

  const bigips = site?.bigips ?? [];
  const allLosses = findLosses(leaseWrites, isJudged).filter(
    (loss) => !bigips.some((bigip) => agreesWithBigip(loss, bigip, changes, observed)),
  );

  return [...groupBy(allLosses, ({ before }) => before.lease)].flatMap(([lease, losses]) => {
    const holder = findHolder(lease, bigips);
    const idleTunnel = holder ? findPlannedIdleTunnel(holder.name, changes, observed) : null;
    const [translation] = losses.flatMap((loss) =>
      bigips.flatMap((bigip) => findReplacedTranslation(loss, bigip, observed) ?? []),
    );
    const description = mentionIdleTunnel(describeLosses(lease, losses, bigips), idleTunnel);
    const warning = translation ? mentionTranslation(description, translation) : description;
    // No risk says that a new MAC needs checking, or that the current IP may be translated.
    const addsNothing = warning.rule !== 'vtep-mac-unverified' && translation === undefined;
    const isNamed = addsNothing && risks.some((risk) => namesLoss(risk, lease, site));
    return isNamed ? [] : [{ warning: { ...warning, place: leaseWrites.place }, losses }];
  });
}

/** If the site file has another IP than the lease, the key or the Node's name shows whose lease it is. */
function findHolder(lease: Lease, bigips: readonly BigIp[]): BigIp | undefined {
  return (
    bigips.find((bigip) => hasBigipPublicIP(lease, [bigip])) ??
    findBigipForLease(lease, bigips) ??
    bigips.find(({ name }) => name === lease.object)
  );
}

/** The usual fix compares the new MAC with the BIG-IP's tunnel, which would mislead if that tunnel is idle. */
function mentionIdleTunnel(warning: Finding, idleTunnel: IdleTunnel | null): Finding {
  if (idleTunnel === null || warning.rule !== 'vtep-mac-unverified') return warning;
  return { ...warning, message: `${warning.message} ${idleTunnel.cause}`, fix: idleTunnel.fix };
}

function mentionTranslation(
  warning: Finding,
  { cause, fix, isWorking }: PossibleTranslation,
): Finding {
  return {
    ...warning,
    message: `${warning.message} ${cause}`,
    fix,
    ...(isWorking && { blamesSiteFile: true }),
  };
}

function namesLoss({ id, objects, message }: Risk, lease: Lease, site: Site | null): boolean {
  // A saved plan stores only the messages of its risks.
  if (id === 'saved-with-plan') return message.includes(lease.name);
  if (id === 'routes-unknown') return hasBigipPublicIP(lease, site ? routedBigips(site) : []);
  // The risk of recreating a Node names only the gap until the new Node exists.
  return id !== 'bigip-node-recreated' && objects.includes(lease.object);
}
