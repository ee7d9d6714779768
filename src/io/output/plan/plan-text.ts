import {
  type Change,
  type ChangeAction,
  isInSync,
  type Plan,
  type ReachabilityCount,
} from '../../../core/model/change.ts';
import { type Coverage, isCoveragePartial } from '../../../core/model/coverage.ts';
import type { Finding } from '../../../core/model/finding.ts';
import { listRiskMessages } from '../../../core/model/risk.ts';
import {
  listActiveReadResults,
  listFailedProviders,
  type ObservedState,
} from '../../../core/model/state.ts';
import { groupBy } from '../../../util/group-by.ts';
import { formatShellOption } from '../../../util/shell-quote.ts';
import { capitalizeSentence, truncatedList, withFullStop } from '../../../util/wording.ts';
import { formatFixLines } from '../file-findings.ts';
import { type AdviceStyle, escapeUnprintable } from '../terminal/style.ts';
import { wrapLine } from '../terminal/width.ts';
import { formatProviderChanges } from './change-groups.ts';
import { formatChangeLines } from './change-lines.ts';
import { formatCoverageNote } from './coverage-note.ts';
import { computeNetChanges, type NetChange } from './net-changes.ts';
import { replacePlaceholdersForDisplay } from './pending-values.ts';
import { listDistinctReadErrors } from './read-errors.ts';
import { REPLACEMENT_KINDS } from './route-replacements.ts';

/** At most this many findings are printed for each rule. The rest are only counted. */
const MAX_FINDINGS_PER_RULE = 10;

const TEMPORARY_ROUTES_NOTE =
  'Temporary more-specific routes carry the traffic while a route is replaced, and are deleted afterwards.';

export interface PlanTextOptions {
  /** The site's name, or null if there is no site file. */
  readonly site: string | null;
  /** The value that `--confirm` requires if the plan has risks. */
  readonly confirmation: string;
  /** The value that the user has passed to `--confirm`. */
  readonly passedConfirmation?: string | undefined;
  /** The sentence that follows "No changes." if the live state is in sync. */
  readonly inSyncMessage?: string;
  /** The targets that were and were not compared. Absent if the command always compares all of its targets. */
  readonly coverage?: Coverage | undefined;
  /** If true, the printed plan includes the error of each system that could not be read. Otherwise that error appears only when the command exits. */
  readonly showsReadErrors?: boolean;
  /** Sentences that explain the changes. */
  readonly notes?: readonly string[];
  /** The command that carries out the plan. The default is `apply`. */
  readonly commandName?: string | undefined;
}

/** The read error or the changes of one provider. */
interface ProviderSection {
  readonly providerName: string;
  readonly lines: readonly string[];
}

/**
 * Formats a plan for the terminal: read errors, changes by provider, findings, risks and a summary.
 * Only the net effect is shown, without intermediate steps such as temporary routes.
 */
export function formatPlan(
  plan: Plan,
  observed: ObservedState,
  options: PlanTextOptions,
  style: AdviceStyle,
): string {
  const changes = computeNetChanges(plan.changes.map(replacePlaceholdersForDisplay));
  const sections = [
    ...(options.showsReadErrors ? buildReadErrorSections(observed, style) : []),
    ...buildChangeSections(changes, observed, style),
  ];
  const hasTitles = sections.some(({ providerName }) => providerName !== 'etcd');
  const sectionLines = sections.flatMap(({ providerName, lines }, index) => [
    ...(index > 0 ? [''] : []),
    ...(hasTitles ? [wrapLine(formatProviderTitle(providerName, observed), style, 2), ''] : []),
    ...lines,
  ]);

  const usesTemporaryRoutes = changes.some(({ replacement }) => replacement?.usesTemporaryRoutes);
  const bigipsToName = observed.bigips.size > 1 ? new Set(observed.bigips.keys()) : undefined;
  const explanations = [
    ...(usesTemporaryRoutes ? [TEMPORARY_ROUTES_NOTE] : []),
    ...(options.notes ?? []),
  ];
  const notes = [
    ...explanations.map((sentence) => wrapLine(`  ${sentence}`, style, 2)),
    ...formatFindingsAndRisks(plan, options, style, bigipsToName),
  ];

  const totals = summarizePlan({ ...plan, changes }, observed, options);
  // `no-way-back` normally reports a missing return path. `remove` reuses that rule id to report a return path that is left behind.
  const hasReturnPath =
    options.commandName === 'remove' || plan.findings.every(({ rule }) => rule !== 'no-way-back');
  const reachability = (plan.reach ?? []).filter(({ nodes }) => nodes > 0);
  const summary = [
    ...(totals === '' ? [] : [wrapLine(totals, style, 0)]),
    ...reachability.map((count) =>
      wrapLine(formatReachability(count, hasReturnPath, options), style, 2),
    ),
    ...listCoverageNotes(plan, observed, options).map((note) =>
      wrapLine(escapeUnprintable(note), style, 2),
    ),
  ];

  return [
    wrapLine(formatPlanHeading(observed, options), style, 2),
    '',
    ...sectionLines,
    ...(sectionLines.length > 0 && notes.length > 0 && hasTitles ? [''] : []),
    ...notes,
    ...(sectionLines.length + notes.length > 0 && summary.length > 0 ? [''] : []),
    ...summary,
  ].join('\n');
}

/** Names the omitted targets if the plan is empty, because it could then be mistaken for complete. */
function listCoverageNotes(
  plan: Plan,
  observed: ObservedState,
  { coverage }: PlanTextOptions,
): string[] {
  if (coverage === undefined || !isCoveragePartial(coverage)) return [];
  // After a failed read, the command ends with that error instead.
  if (listFailedProviders(observed).length > 0) return [];
  return isInSync(plan) ? [formatCoverageNote(coverage)] : [];
}

/** Formats the first line of a plan and of its confirmation prompt: the site's name and the address of etcd or the Kubernetes API server. */
export function formatPlanHeading(observed: ObservedState, { site }: PlanTextOptions): string {
  const [, leaseStore] =
    listActiveReadResults(observed).find(([name]) => name === 'etcd' || name === 'nodes') ?? [];
  const addresses = leaseStore ? [leaseStore.at] : [];
  return escapeUnprintable([site ?? [], addresses].flat().join(', '));
}

function formatProviderTitle(providerName: string, observed: ObservedState): string {
  // The plan's heading already shows the address of etcd.
  if (providerName === 'etcd') return providerName;
  const addresses = listActiveReadResults(observed)
    .filter(([name]) => name === providerName)
    .map(([, result]) => result.at);
  return [providerName, ...addresses].join(', ');
}

function buildReadErrorSections(observed: ObservedState, style: AdviceStyle): ProviderSection[] {
  const formatLine = (text: string) =>
    wrapLine(`  ${style.colour.red('x not read:')} ${escapeUnprintable(text)}`, style, 4);

  return listDistinctReadErrors(observed).flatMap(({ providerName, error, alsoAffected }) => {
    const lines = [formatLine(error.message), ...formatFixLines(error, 6, style)];
    const reference = formatLine(`Same error as for ${providerName}.`);
    return [
      { providerName, lines },
      ...alsoAffected.map((name) => ({ providerName: name, lines: [reference] })),
    ];
  });
}

function buildChangeSections(
  changes: readonly NetChange[],
  { etcd }: ObservedState,
  style: AdviceStyle,
): ProviderSection[] {
  const etcdPrefix = etcd.state === 'read' ? `${etcd.value.keys.snapshot.prefix}/` : '';
  const formatChange = (change: Change) => formatChangeLines(change, etcdPrefix, style);
  const providerByGroupText = new Map<string, string>();
  const changesByProvider = groupBy(changes, (change) => change.place);
  return [...changesByProvider].map(([providerName, providerChanges]) => ({
    providerName,
    lines: formatProviderChanges(providerChanges, providerByGroupText, style, formatChange),
  }));
}

function formatReachability(
  count: ReachabilityCount,
  hasReturnPath: boolean,
  { commandName = 'apply' }: PlanTextOptions,
): string {
  const { bigip, nodes, now: before, afterwards: after, verified, failoverState } = count;
  const current = `${before}/${nodes} ${nodes === 1 ? 'node' : 'nodes'}`;
  const projection = after === before ? '' : ` now, ${after}/${nodes} after ${commandName}`;
  // Clients only notice a loss of reachability on the active device, so show the failover state.
  const state = after < before && failoverState ? ` (${failoverState})` : '';
  // Say "reachable" only if health monitors have verified every counted node. Nodes that the plan adds a route for are not verified yet.
  const evidence = verified === before && after <= before ? 'reachable' : 'routed';
  const summary = hasReturnPath
    ? `${current} ${evidence}${projection}.`
    : `routes to ${current}${projection}. The return path is not configured (see the warning above).`;
  return escapeUnprintable(
    `${bigip}${state}: ${summary}${explainReachability(count, commandName)}`,
  );
}

/** Returns the sentences that follow a count of reachable nodes, each with a leading space. */
function explainReachability(count: ReachabilityCount, commandName: string): string {
  const { awaitsCis, lacksLease, unexplained, widerRoutes, routingProtocols, uncountedNodes } =
    count;
  const leaseNote = lacksLease
    ? " Nodes cannot reply without a lease that matches the BIG-IP's tunnel."
    : '';
  const causeNote = awaitsCis
    ? ' CIS has not created the FDB records for the nodes yet.'
    : describeUnexplainedNodes(commandName === 'remove' ? undefined : unexplained);
  const widerRouteNote = widerRoutes
    ? ` Traffic currently uses the existing ${widerRoutes.length === 1 ? 'route' : 'routes'} ${widerRoutes.join(', ')}.`
    : '';
  const protocolNote = routingProtocols
    ? ` Traffic currently uses routes from ${routingProtocols.join(' or ')}.`
    : '';
  const uncountedNote = uncountedNodes
    ? ` Not counted: ${truncatedList(uncountedNodes)} (these nodes are ignored, or have no pod subnet to route to).`
    : '';
  return `${leaseNote}${causeNote}${widerRouteNote}${protocolNote}${uncountedNote}`;
}

function describeUnexplainedNodes(unexplained: ReachabilityCount['unexplained']): string {
  if (unexplained === undefined) return '';
  const { nodes, missing } = unexplained;
  const subject = nodes.length === 1 ? 'The BIG-IP' : `For ${nodes[0]}, the BIG-IP`;
  return ` Not reachable: ${truncatedList(nodes)}. ${subject} is missing ${missing}.`;
}

/**
 * Formats findings and their fixes. Findings with the same rule and fix are grouped, so that the fix
 * is printed once.
 *
 * @param bigipsToName a finding about one of these BIG-IPs is prefixed with that BIG-IP's name
 */
export function formatFindingLines(
  findings: readonly Finding[],
  style: AdviceStyle,
  bigipsToName: ReadonlySet<string> = new Set(),
): string[] {
  const groups = groupBy(findings, ({ rule, severity, fix }) => `${severity} ${rule} ${fix}`);
  const messageCountByRule = new Map<string, number>();
  const lines = [...groups.values()].flatMap((group) => {
    const findingsByMessage = groupBy(group, ({ message }) => message);
    const messageLines = [...findingsByMessage.values()].flatMap((duplicates) => {
      const [finding] = duplicates as [Finding];
      const count = (messageCountByRule.get(finding.rule) ?? 0) + 1;
      messageCountByRule.set(finding.rule, count);
      if (count > MAX_FINDINGS_PER_RULE) return [];

      const providerNames = new Set(duplicates.flatMap(({ place }) => place ?? []));
      const bigipNames = [...providerNames].filter((name) => bigipsToName.has(name));
      return [formatFinding(finding, bigipNames, style)];
    });
    if (messageLines.length === 0) return [];
    return [...messageLines, ...formatFixLines(group[0] ?? {}, 6, style)];
  });

  const omissionNotes = [...messageCountByRule]
    .filter(([, count]) => count > MAX_FINDINGS_PER_RULE)
    .map(
      ([rule, count]) =>
        `  ... and ${count - MAX_FINDINGS_PER_RULE} more [${escapeUnprintable(rule)}]. Use -o json to see all.`,
    );
  return [...lines, ...omissionNotes];
}

/** Formats a finding, prefixed with those BIG-IP names that its message does not already mention. */
function formatFinding(
  { severity, message, rule }: Finding,
  bigipNames: readonly string[],
  style: AdviceStyle,
): string {
  const { colour } = style;
  const marker = severity === 'error' ? colour.red('x error:') : colour.yellow('! warning:');
  // Compare whole words, so that bigip-10 does not count as a mention of bigip-1.
  const words = message.split(/[\s,:;()]+|\.(?:\s|$)|'s\b/);
  const missingNames = bigipNames.filter((name) => !words.includes(name));
  const text = missingNames.length === 0 ? message : `${missingNames.join(', ')}: ${message}`;
  return wrapLine(
    `  ${marker} ${escapeUnprintable(text)} ${colour.dim(`[${escapeUnprintable(rule)}]`)}`,
    style,
    4,
  );
}

/** A warning that is also a risk is printed once, as a warning that requires confirmation. */
export function formatFindingsAndRisks(
  { changes, findings, risks }: Plan,
  { confirmation, passedConfirmation }: PlanTextOptions,
  style: AdviceStyle,
  bigipsToName: ReadonlySet<string> | undefined,
): string[] {
  const requirement =
    passedConfirmation === confirmation || changes.length === 0
      ? ''
      : ` Requires ${formatShellOption('confirm', confirmation)}.`;
  const riskMessages = listRiskMessages(risks);
  const markedFindings = findings.map((finding) =>
    riskMessages.includes(finding.message)
      ? { ...finding, message: `${finding.message}${requirement}` }
      : finding,
  );
  const riskLines = riskMessages
    .filter((risk) => !findings.some(({ message }) => message === risk))
    .map((risk) => escapeUnprintable(`${formatRiskSentence(risk)}${requirement}`))
    .map((text) => wrapLine(`  ${style.colour.red('x disruptive change:')} ${text}`, style, 4));
  return [...formatFindingLines(markedFindings, style, bigipsToName), ...riskLines];
}

/** Returns a risk as a complete sentence. In plans that earlier releases saved, risks are lower-case phrases. */
export function formatRiskSentence(risk: string): string {
  return risk.endsWith('.') ? risk : withFullStop(capitalizeSentence(risk));
}

/** Returns the summary line of a plan. It may be empty if an error already explains why there are no changes. */
function summarizePlan(
  plan: Plan,
  observed: ObservedState,
  { inSyncMessage, coverage }: PlanTextOptions,
): string {
  const { changes, findings } = plan;
  const leaseNote = describeUnchangedNodeLeases(plan);
  if (changes.length > 0) return summarizeChanges(plan);

  if (!isInSync(plan) || listFailedProviders(observed).length > 0) return leaseNote.trim();

  const leavesWrongRoutes = findings.some(({ rule }) => rule === 'routes-stay');
  if (leavesWrongRoutes) return `No changes can be applied. See the warnings above.${leaseNote}`;
  if (coverage && isCoveragePartial(coverage)) return `No changes.${leaseNote}`;
  return `No changes. ${inSyncMessage ?? 'The live state matches the site file.'}${leaseNote}`;
}

/** Returns the summary line of a plan that has changes. */
export function summarizeChanges(plan: Plan): string {
  return `Plan: ${formatChangeCounts(plan.changes)}.${describeUnchangedNodeLeases(plan)}`;
}

function describeUnchangedNodeLeases({ nodeCount, risks }: Plan): string {
  // Saying that the node leases are unchanged would suggest that the plan is safe, so omit it if the plan has risks.
  if (nodeCount === 0 || risks.length > 0) return '';
  return nodeCount === 1
    ? ' 1 node lease is unchanged.'
    : ` ${nodeCount} node leases are unchanged.`;
}

/** Counts the changes by operation, for example `1 to add, 0 to change, 0 to remove, 3 to adopt`. */
function formatChangeCounts(changes: readonly NetChange[]): string {
  const byOperation = groupBy(changes, ({ action, replacement }) => replacement?.kind ?? action);
  const count = (operation: ChangeAction | (typeof REPLACEMENT_KINDS)[number]) =>
    byOperation.get(operation)?.length ?? 0;
  const replacementKinds = REPLACEMENT_KINDS.filter((kind) => count(kind) > 0);
  return [
    `${count('create')} to add`,
    `${count('update')} to change`,
    `${count('delete')} to remove`,
    ...replacementKinds.map((kind) => `${count(kind)} to ${kind}`),
    ...(count('rewrite') > 0 ? [`${count('rewrite')} to rewrite`] : []),
  ].join(', ');
}
