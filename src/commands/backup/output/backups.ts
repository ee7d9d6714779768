import path from 'node:path';
import { type Backup, getBackupSourceId, type StoredBackup } from '../../../core/model/backup.ts';
import type { BackupDocument } from '../../../generated/documents.ts';
import type { Style } from '../../../io/output/terminal/style.ts';
import { formatTable } from '../../../io/output/terminal/table.ts';
import { wrapLine } from '../../../io/output/terminal/width.ts';
import { escapeUnprintable } from '../../../util/printable.ts';
import { pluralize } from '../../../util/wording.ts';

const HEADER = [
  'CREATED',
  'STORE',
  'CONFIG',
  'RESERVATIONS',
  'NODES',
  'FILE',
  'SITE',
  'COMMAND',
  'RUN',
];
const OPTIONAL_COLUMNS = ['CONFIG', 'RESERVATIONS', 'NODES'];

/** Formats the line that `backup` prints after saving etcd's keys to a file. */
export function formatBackupResult(file: string, backup: BackupDocument, isDryRun = false): string {
  const { config: hasConfig, reservations, nodes } = summarizeContents(backup);
  const contents = [
    hasConfig ? 'the network config' : 'no network config',
    pluralize(reservations, 'reservation'),
    pluralize(nodes, 'node lease'),
  ].join(', ');
  const verb = isDryRun ? 'Dry run: would save' : 'Saved';
  return escapeUnprintable(`${verb} ${contents} from ${backup.store} to ${file}`);
}

/** Builds the JSON summary of an etcd backup: when and where it was taken, and how many leases it holds. */
export function backupToJson(file: string, backup: BackupDocument): Record<string, unknown> {
  const { createdAt, store, api, prefix, clusterId, revision } = backup;
  return { file, createdAt, store, api, prefix, clusterId, revision, ...summarizeContents(backup) };
}

/** Counts what an etcd backup contains. The property names appear in JSON output, and must not change. */
function summarizeContents({ config, leases }: BackupDocument) {
  const nodes = leases.filter((lease) => lease.expires).length;
  return { config: config !== null, reservations: leases.length - nodes, nodes };
}

/** Builds the output of `backup list -o json`. An unreadable file has only `file` and `size`. */
export function backupListToJson(backups: readonly StoredBackup[]): unknown {
  return backups.map(({ file, size, backup }) => {
    if (backup === null) return { file, size };
    const origin = originToJson(backup);
    if (backup.kind === 'Backup') return { size, ...backupToJson(file, backup), ...origin };
    const { createdAt, place, at, objects } = backup;
    return { size, file, createdAt, place, at, objects: objects.length, ...origin };
  });
}

function originToJson({ origin }: Backup) {
  return { site: origin?.site ?? null, command: origin?.command ?? null, run: origin?.run ?? null };
}

/**
 * Formats the table of `backup list`. On a terminal, file names and times are shortened, and the
 * folder is shown below the table.
 */
export function formatBackupList(
  backups: readonly StoredBackup[],
  folder: string,
  style: Style,
): string {
  if (backups.length === 0)
    return wrapLine(escapeUnprintable(`No backups found in ${folder}`), style, 2);

  const isTerminal = style.width !== null;
  const rows = backups.map((stored) => [
    ...buildContentCells(stored, isTerminal),
    ...buildOriginCells(stored),
  ]);
  // `restore` needs RUN or FILE. The file name also shows the time and the system, so a narrow terminal omits those columns first.
  const hasOrigins = backups.some(({ backup }) => backup?.origin !== undefined);
  const priorities = hasOrigins
    ? { keys: ['FILE', 'RUN'], spare: [...OPTIONAL_COLUMNS, 'STORE', 'CREATED', 'SITE', 'COMMAND'] }
    : { keys: ['CREATED', 'FILE'], spare: OPTIONAL_COLUMNS };
  const table = formatTable(HEADER, rows, style, priorities);
  if (!isTerminal) return table;

  const footer = escapeUnprintable(`${pluralize(backups.length, 'backup')} in ${folder}`);
  return `${table}\n\n${wrapLine(footer, style, 2)}`;
}

function buildOriginCells({ backup }: StoredBackup): string[] {
  const { site, command, run } = backup?.origin ?? {};
  return [site ?? '-', command ?? '-', run ?? '-'];
}

function buildContentCells({ file, backup }: StoredBackup, isTerminal: boolean): string[] {
  const name = isTerminal ? path.basename(file) : file;
  if (backup === null) return ['-', 'Unreadable', '-', '-', '-', name];

  const time = isTerminal ? truncateToMinute(backup.createdAt) : backup.createdAt;
  if (backup.kind === 'ReplacedObjects') {
    return [time, getBackupSourceId(backup), '-', '-', '-', name];
  }
  const { config: hasConfig, reservations, nodes } = summarizeContents(backup);
  return [time, backup.store, hasConfig ? 'yes' : 'no', String(reservations), String(nodes), name];
}

/** Shortens `2026-11-28T13:16:22.123Z` to `2026-11-28 13:16Z`. */
function truncateToMinute(timestamp: string): string {
  return timestamp.replace(/^(\S{10})T(\d\d:\d\d):.*Z$/, '$1 $2Z');
}

/** Formats the last line of `backup prune`, which says how many backups were deleted. */
export function formatPruneSummary(
  prunedBackups: readonly StoredBackup[],
  allBackups: readonly StoredBackup[],
  folder: string,
  isDryRun = false,
): string {
  const verb = isDryRun ? 'Dry run: would delete' : 'Deleted';
  return escapeUnprintable(
    `${verb} ${prunedBackups.length} of ${pluralize(allBackups.length, 'backup')} in ${folder}`,
  );
}
