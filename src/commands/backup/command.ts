import { EXIT, usageError } from '../../core/model/errors.ts';
import { type BackupRetention, selectOutdatedBackups } from '../../core/plan/backup-retention.ts';
import { resolveEtcdAccess } from '../../engine/connect/providers.ts';
import { loadOptionalSite } from '../../engine/connect/site-file.ts';
import { defineCommand } from '../../io/command-line/define-command.ts';
import { parseAge } from '../../io/command-line/duration.ts';
import {
  DRY_RUN_OPTION,
  defineOutputOption,
  ETCD_OPTIONS,
  SITE_FILE_OPTION,
  WRITE_OPTIONS,
} from '../../io/command-line/options.ts';
import { deleteBackups, listBackups, resolveBackupFolder } from '../../io/files/backup.ts';
import { writeDocument } from '../../io/output/formats/json-yaml.ts';
import { canPrompt, type Runtime, writeLine } from '../../io/output/runtime.ts';
import { askConfirmation, reportDeclined } from '../../io/output/terminal/ask.ts';
import { detectStyle } from '../../io/output/terminal/style.ts';
import { pluralize } from '../../util/wording.ts';
import { COMMAND_DESCRIPTIONS } from '../descriptions.ts';
import { saveBackup } from './job.ts';
import { backupListToJson, formatBackupList, formatPruneSummary } from './output/backups.ts';

const BACKUP_DIR_OPTION = { 'backup-dir': WRITE_OPTIONS['backup-dir'] } as const;

const backupListCommand = defineCommand({
  usage: 'list',
  describe: 'List backups, including those that apply and remove created',
  options: { ...BACKUP_DIR_OPTION, ...defineOutputOption('table', 'json') },
  examples: [['flannel-bigip backup list', 'List all backups, oldest first']],
  async run(flags, { runtime }) {
    const folder = resolveBackupFolder(flags.backupDir, runtime.env, runtime.cwd);
    const backups = listBackups(folder);
    if (flags.output === 'json') {
      await writeDocument(runtime.stdout, 'json', backupListToJson(backups));
    } else {
      const style = detectStyle(runtime.stdout, runtime.env);
      writeLine(runtime.stdout, formatBackupList(backups, folder, style));
    }
    return EXIT.done;
  },
});

const backupPruneCommand = defineCommand({
  usage: 'prune',
  describe: 'Delete old backups',
  options: {
    keep: {
      type: 'string',
      describe:
        'NUMBER: Keep the backups of this many recent runs of watch, and of as many runs of other commands',
    },
    'older-than': {
      type: 'string',
      describe:
        'DURATION: Delete only backups older than this age, such as 30d. Units: s, m (minutes), h, d (default), w',
    },
    ...DRY_RUN_OPTION,
    ...BACKUP_DIR_OPTION,
    ...defineOutputOption('table', 'json'),
  },
  examples: [
    [
      'flannel-bigip backup prune --keep 20 --older-than 90d',
      'Delete backups after 90 days, but keep 20 runs of watch and 20 other runs',
    ],
  ],
  async run(flags, { runtime }) {
    const folder = resolveBackupFolder(flags.backupDir, runtime.env, runtime.cwd);
    const backups = listBackups(folder);
    const retention = parseRetention(flags.keep, flags.olderThan);
    const now = runtime.clock.now();
    const outdated = selectOutdatedBackups(backups, retention, now);

    // `3m` is easily meant as three months, and deleted backups cannot be recovered.
    const minutes = /^([\d.]+)m$/.exec(flags.olderThan ?? '')?.[1];
    if (minutes !== undefined && outdated.length > 0) {
      warnThatAgeIsInMinutes(Number(minutes), now, runtime);
      const isDeclined = !flags.dryRun && (await isDeletionDeclined(outdated.length, runtime));
      if (isDeclined) return reportDeclined('deleted', runtime);
    }
    if (!flags.dryRun) deleteBackups(outdated.map(({ file }) => file));

    if (flags.output === 'json')
      await writeDocument(runtime.stdout, 'json', backupListToJson(outdated));
    else writeLine(runtime.stdout, formatPruneSummary(outdated, backups, folder, flags.dryRun));
    return EXIT.done;
  },
});

function warnThatAgeIsInMinutes(minutes: number, now: Date, { stderr }: Runtime): void {
  const cutOff = new Date(now.getTime() - minutes * 60_000).toISOString();
  writeLine(
    stderr,
    `warning: In --older-than, m means minutes, not months. This selects backups created before ${cutOff}.`,
  );
}

/** Asks whether to delete the backups, and returns true if the user declines. Without a terminal, it returns false. */
async function isDeletionDeclined(backupCount: number, runtime: Runtime): Promise<boolean> {
  if (!canPrompt(runtime)) return false;
  const question = `Delete ${pluralize(backupCount, 'backup')}?`;
  return !(await askConfirmation(runtime, question, 'Pass --older-than in another unit.'));
}

/**
 * Parses the values of `--keep` and `--older-than`.
 *
 * @throws CliError (exit 64) if both are missing, or one is invalid
 */
function parseRetention(count: string | undefined, age: string | undefined): BackupRetention {
  if (count === undefined && age === undefined) {
    throw usageError(
      '`backup prune` requires a retention limit.',
      'Pass --keep NUMBER, --older-than DAYS, or both.',
    );
  }
  if (count !== undefined && !/^\d{1,6}$/.test(count)) {
    throw usageError(`--keep ${count} is not a valid number of runs.`);
  }
  return {
    keep: count === undefined ? 0 : Number(count),
    maxAgeMs: age === undefined ? null : parseAge(age, 'older-than', 'd'),
  };
}

export const backupCommand = defineCommand({
  usage: 'backup [to]',
  describe: COMMAND_DESCRIPTIONS.backup,
  arguments: { to: { type: 'string', describe: 'File to write, or - for standard output' } },
  options: {
    ...SITE_FILE_OPTION,
    force: { type: 'boolean', describe: 'Overwrite an existing file' },
    ...DRY_RUN_OPTION,
    ...BACKUP_DIR_OPTION,
    ...defineOutputOption('table', 'json'),
    ...ETCD_OPTIONS,
  },
  subcommands: [backupListCommand, backupPruneCommand],
  examples: [
    [
      'flannel-bigip backup before-upgrade.json',
      'Back up the network config and all leases to a file',
    ],
    ['flannel-bigip backup list', 'List backups, including those that apply and remove created'],
  ],
  async run(flags, { runtime }) {
    const loaded = await loadOptionalSite(flags, runtime);
    const access = await resolveEtcdAccess(flags, loaded, runtime, {
      readOtherStore: () => false,
      readTtls: true,
    });
    return saveBackup(flags.to, loaded?.site.name ?? null, access, flags, runtime);
  },
});
