import type { Change } from '../../../core/model/change.ts';
import { formatProviderChanges } from '../../../io/output/plan/change-groups.ts';
import { formatChangeLines } from '../../../io/output/plan/change-lines.ts';
import { computeNetChanges, type NetChange } from '../../../io/output/plan/net-changes.ts';
import { formatFindingsAndRisks, summarizeChanges } from '../../../io/output/plan/plan-text.ts';
import {
  type AdviceStyle,
  escapeUnprintable,
  type Style,
} from '../../../io/output/terminal/style.ts';
import { wrapLine } from '../../../io/output/terminal/width.ts';
import { groupBy } from '../../../util/group-by.ts';
import type { BackupReview, PlanReview, Review, StoredValue } from '../pure/review.ts';
import { formatValueLines, summarizeStoredKeys } from './stored-values.ts';

/** The lines between two empty lines. An empty paragraph is not printed. */
type Paragraph = readonly string[];

export function formatReview(review: Review, style: AdviceStyle): string {
  const body =
    review.kind === 'plan' ? formatSavedPlan(review, style) : formatBackups(review, style);
  const notes = review.notes.map((note) =>
    wrapLine(`${style.colour.yellow('! warning:')} ${escapeUnprintable(note)}`, style, 2),
  );
  return [formatSentence(describeOrigin(review), style), ...body, notes]
    .filter((paragraph) => paragraph.length > 0)
    .map((paragraph) => paragraph.join('\n'))
    .join('\n\n');
}

/** Returns the first line, such as `Run 9f3c21ab (apply), site-a, 2026-12-23T04:17:56.099Z`. */
function describeOrigin(review: Review): string {
  const parts = [nameReview(review), review.site ?? [], review.createdAt];
  return parts.flat().join(', ');
}

function nameReview(review: Review): string {
  if (review.kind === 'plan') return 'Saved plan';
  if (review.origin === null) return 'Backup';

  const { run, command, undoes = [] } = review.origin;
  const commandLine = [command, ...undoes].join(' ');
  return `${review.kind === 'run' ? 'Run' : 'Backup of run'} ${run} (${commandLine})`;
}

function formatSavedPlan(review: PlanReview, style: AdviceStyle): Paragraph[] {
  const { plan, site, confirmation, targets } = review;
  const changes = computeNetChanges(plan.changes);
  const bigipNames = targets
    .map(({ name }) => name)
    .filter((name) => name !== 'etcd' && name !== 'nodes');
  const bigipsToName = bigipNames.length > 1 ? new Set(bigipNames) : undefined;
  const findings = formatFindingsAndRisks(plan, { site, confirmation }, style, bigipsToName);
  const summary =
    changes.length > 0 ? summarizeChanges({ ...plan, changes }) : 'The plan has no changes.';
  return [...formatChanges(changes, review, style), findings, formatSentence(summary, style)];
}

function formatBackups(review: BackupReview, style: Style): Paragraph[] {
  const hasWrites = review.writes.length > 0 || review.isFinished !== null;
  return [...formatValues(review, style), ...(hasWrites ? formatWrites(review, style) : [])];
}

function formatValues(review: BackupReview, style: Style): Paragraph[] {
  const { targets, values, kind, isFinished } = review;
  const valuesByProvider = groupBy(values, ({ place }) => place);
  const formatSection = (name: string, providerValues: readonly StoredValue[]): Paragraph[] => [
    formatTitle(name, review, style),
    providerValues.flatMap((value) => formatValueLines(value, getKeyPrefix(review), style)),
    name === 'etcd' ? formatSentence(summarizeStoredKeys(providerValues), style) : [],
  ];
  // The backup of an empty etcd has no values, which is worth a section.
  const listsKeys = kind === 'backup' || isFinished === null;
  return targets.flatMap(({ name }) => {
    const providerValues = valuesByProvider.get(name) ?? [];
    const hasSection = providerValues.length > 0 || (name === 'etcd' && listsKeys);
    return hasSection ? formatSection(name, providerValues) : [];
  });
}

function formatWrites(review: BackupReview, style: Style): Paragraph[] {
  const { kind, writes, isFinished, otherPendingWrites, origin } = review;
  const done = writes.filter(({ isDone }) => isDone).map(({ change }) => change);
  const uncertain = writes.filter(({ isDone }) => !isDone).map(({ change }) => change);
  const introduce = (changes: readonly unknown[], sentence: string) =>
    changes.length > 0 ? formatSentence(sentence, style) : [];

  if (isFinished) {
    const changes = computeNetChanges(done);
    const caveat = origin?.incomplete ? ' The rollback was incomplete.' : '';
    return [
      kind === 'backup' ? introduce(changes, 'The run then made these changes:') : [],
      ...formatChanges(changes, review, style),
      formatSentence(`${countDoneChanges(changes)}.${caveat}`, style),
    ];
  }

  // Each write is listed, because an object that should have existed only during the run, such as a temporary route, may remain.
  return [
    introduce(done, 'The run made these changes:'),
    ...formatChanges(done, review, style),
    introduce(uncertain, 'These changes were planned, and may or may not have been made:'),
    ...formatChanges(uncertain, review, style),
    introduce(
      otherPendingWrites,
      'The run also planned these writes, whose results and values are not recorded here:',
    ),
    otherPendingWrites.map((name) => `  ${escapeUnprintable(name)}`),
    isFinished === false
      ? formatSentence(
          'The run has not finished. It failed, was interrupted, or is still running.',
          style,
        )
      : [],
  ];
}

function countDoneChanges(changes: readonly Change[]): string {
  const count = (action: Change['action']) =>
    changes.filter((change) => change.action === action).length;
  const rewrites = count('rewrite') > 0 ? `, ${count('rewrite')} rewritten` : '';
  return `Changes: ${count('create')} added, ${count('update')} changed, ${count('delete')} removed${rewrites}`;
}

/** Formats changes as a plan does, under the title of each provider. */
function formatChanges(changes: readonly NetChange[], review: Review, style: Style): Paragraph[] {
  const formatChange = (change: Change) => formatChangeLines(change, getKeyPrefix(review), style);
  const providerByGroupText = new Map<string, string>();
  return [...groupBy(changes, ({ place }) => place)].flatMap(([name, providerChanges]) => [
    formatTitle(name, review, style),
    formatProviderChanges(providerChanges, providerByGroupText, style, formatChange),
  ]);
}

function formatTitle(providerName: string, { targets }: Review, style: Style): Paragraph {
  const address = targets.find(({ name }) => name === providerName)?.at ?? [];
  // The description of an etcd store, such as `etcd v3 at URL`, already names the provider.
  const isNamed = typeof address === 'string' && address.startsWith(`${providerName} `);
  return formatSentence([isNamed ? [] : providerName, address].flat().join(', '), style);
}

function getKeyPrefix({ etcdPrefix }: Review): string {
  return etcdPrefix === null ? '' : `${etcdPrefix}/`;
}

function formatSentence(text: string, style: Style): Paragraph {
  return [wrapLine(escapeUnprintable(text), style, 2)];
}
