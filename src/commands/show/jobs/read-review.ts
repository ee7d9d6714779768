import { existsSync } from 'node:fs';
import path from 'node:path';
import { advise, citeCommand, nameCommand } from '../../../core/model/advice.ts';
import type { StoredBackup } from '../../../core/model/backup.ts';
import { CliError, EXIT } from '../../../core/model/errors.ts';
import {
  createUnknownRunError,
  formatFolderFlags,
  listBackupsInFolders,
  listSearchedFolders,
  locateBackupFile,
  RUN_ID,
  suggestWholeRunId,
  WORDS_FOR_NEWEST_RUN,
} from '../../../engine/backup-search.ts';
import { parseSavedPlan } from '../../../engine/saved-plans/plan-file.ts';
import { invalidBackupError, parseBackupFile } from '../../../io/files/backup-document.ts';
import { parseStoredJson } from '../../../io/files/stored-json.ts';
import { BACKUP_OR_PLAN_FILE, NotTextError, readTextInput } from '../../../io/files/text-file.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { isObject } from '../../../util/json-object.ts';
import { isWellFormedRecord } from '../pure/object-backup.ts';
import type { Review } from '../pure/review.ts';
import { type BackupFile, reviewBackups } from '../pure/review-backups.ts';
import { reviewSavedPlan } from './review-plan.ts';

const PLAN_KINDS: readonly unknown[] = ['Plan', 'SitePlan'];
/** The last two kinds are those of release 0.1. */
const BACKUP_KINDS: readonly unknown[] = [
  'Backup',
  'ReplacedObjects',
  'DeviceObjects',
  'NodeAnnotations',
];

/**
 * Reads the run, backup or saved plan that the user has named. As in `restore`, a name is the ID of a run only if no file has that name.
 *
 * @throws CliError (exit 3) if the name selects nothing, or another kind of file
 */
export async function readReview(
  name: string,
  backupDir: string | undefined,
  runtime: Runtime,
): Promise<Review> {
  const folders = listSearchedFolders(backupDir, runtime);
  const file = locateBackupFile(name, folders, runtime);
  if (existsSync(path.resolve(runtime.cwd, file))) return reviewFile(file, runtime);
  if (RUN_ID.test(name)) return reviewRun(name, folders);

  const list = citeCommand('backup list', ...formatFolderFlags(backupDir));
  const fix = WORDS_FOR_NEWEST_RUN.includes(name)
    ? advise`Find the run's ID with ${list}, which shows the newest run last.`
    : suggestWholeRunId(name, folders, backupDir);
  if (fix === null) return reviewFile(file, runtime);
  throw new CliError(`${name} is neither a file nor the whole ID of a run.`, {
    exit: EXIT.invalid,
    fix,
  });
}

function reviewRun(runId: string, folders: readonly string[]): Review {
  const stored = listBackupsInFolders(folders);
  const isOfRun = (candidate: StoredBackup | undefined) => candidate?.backup?.origin?.run === runId;
  const [first, ...others] = stored
    .filter(isOfRun)
    .flatMap(({ file, backup }) => (backup ? requireWellFormed({ file, backup }) : []));
  if (first === undefined) throw createUnknownRunError(runId, folders);

  // The files are sorted by time, so those of one run are normally next to each other.
  const unreadableNotes = stored
    .filter(
      ({ backup }, index) =>
        backup === null && [stored[index - 1], stored[index + 1]].some(isOfRun),
    )
    .map(
      ({ file }) =>
        `${file} cannot be read. If it belongs to this run, its changes are missing here.`,
    );
  const review = reviewBackups('run', [first, ...others]);
  return { ...review, notes: [...review.notes, ...unreadableNotes] };
}

async function reviewFile(file: string, runtime: Runtime): Promise<Review> {
  const text = await readTextInput(file, runtime, BACKUP_OR_PLAN_FILE).catch((error: unknown) => {
    // JSON in another encoding keeps the advice to save it as UTF-8.
    const isBinary = error instanceof NotTextError && !error.legible.trimStart().startsWith('{');
    throw isBinary ? createOtherFileError(file, 'the file is not text') : error;
  });
  const document = parseStoredJson(text, file, (reason) => createOtherFileError(file, reason));
  const kind = isObject(document) ? document['kind'] : undefined;

  if (PLAN_KINDS.includes(kind)) return reviewSavedPlan(parseSavedPlan(text, file), file);
  if (!BACKUP_KINDS.includes(kind))
    throw createOtherFileError(file, 'it is another kind of JSON document');
  return reviewBackups('backup', [
    requireWellFormed({ file, backup: parseBackupFile(text, file) }),
  ]);
}

function requireWellFormed(backupFile: BackupFile): BackupFile {
  const { file, backup } = backupFile;
  if (backup.kind === 'Backup' || isWellFormedRecord(backup)) return backupFile;
  throw invalidBackupError(file, 'its content is corrupt, or from a later release');
}

function createOtherFileError(file: string, reason: string): CliError {
  const name = file === '-' ? 'Standard input' : file;
  return new CliError(`${name} is neither a backup nor a saved plan: ${reason}.`, {
    exit: EXIT.invalid,
    fix: advise`Pass a run or file from ${citeCommand('backup list')}, or a file that ${nameCommand('backup')} or ${nameCommand('diff', '--save')} wrote.`,
  });
}
