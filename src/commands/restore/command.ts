import { selectRollbackProviders } from '../../core/plan/restore.ts';
import type { Site } from '../../core/site/site.ts';
import { createNoManagementUrlError, requireValidBigipNames } from '../../engine/connect/bigips.ts';
import { openSiteProviders, resolveEtcdAccess } from '../../engine/connect/providers.ts';
import { createAdviceFlagAppender } from '../../engine/connect/qualify-advice.ts';
import { loadOptionalSite, loadSite } from '../../engine/connect/site-file.ts';
import { defineCommand } from '../../io/command-line/define-command.ts';
import {
  CONNECTION_OPTIONS,
  defineOutputOption,
  SITE_FILE_OPTION,
  WRITE_OPTIONS,
} from '../../io/command-line/options.ts';
import { COMMAND_DESCRIPTIONS } from '../descriptions.ts';
import { restoreEtcd, rollBackSite } from './job.ts';
import { readRestoreFiles } from './restore-files.ts';

export const restoreCommand = defineCommand({
  usage: 'restore <backup> [more..]',
  describe: COMMAND_DESCRIPTIONS.restore,
  arguments: {
    backup: {
      type: 'string',
      demandOption: true,
      describe: 'Backup file, or a name from backup list',
    },
    more: {
      type: 'string',
      array: true,
      describe: 'Additional backup files from the same apply',
    },
  },
  options: {
    ...SITE_FILE_OPTION,
    ...WRITE_OPTIONS,
    'include-nodes': {
      type: 'boolean',
      describe: 'Also restore missing node leases, with a TTL of one day',
    },
    'other-cluster': {
      type: 'boolean',
      describe: 'Allow a backup from a different site, cluster, etcd store, key prefix or BIG-IP',
    },
    save: {
      type: 'boolean',
      describe: 'Save the configuration of each BIG-IP, even if nothing is left to roll back',
    },
    ...defineOutputOption('table', 'json'),
    ...CONNECTION_OPTIONS,
  },
  examples: [
    [
      'flannel-bigip restore before-upgrade.json',
      'Show the changes, ask for confirmation, and restore the backup',
    ],
    ['flannel-bigip restore before-upgrade.json --dry-run', 'Preview the changes'],
  ],
  async run(flags, { runtime, formatCommand }) {
    const names = [flags.backup, ...(flags.more ?? [])];
    const { backup, objects } = await readRestoreFiles(names, flags.backupDir, runtime);
    const { includeNodes = false, otherCluster = false, save = false } = flags;
    const request = { backup, objects, includeNodes, otherCluster, save };

    const qualifyAdvice = createAdviceFlagAppender(flags, { formatCommand });
    const context = { runtime, options: flags, formatCommand, qualifyAdvice };

    if (objects.length === 0) {
      const loaded = await loadOptionalSite(flags, runtime);
      const access = await resolveEtcdAccess(flags, loaded, runtime, { apiIfEmpty: backup?.api });
      return restoreEtcd(request, loaded?.site ?? null, access, context);
    }

    const loaded = await loadSite(flags, runtime);
    const { providers, byFile } = selectRollbackProviders(request, loaded.site);
    requireManagementUrls(providers, loaded.site);
    const isSelected = (providerName: string) => providers.has(providerName);
    const overrides = providers.has('nodes') ? ({ nodesRole: 'write' } as const) : {};
    const access = await openSiteProviders(flags, loaded, isSelected, runtime, {
      ...overrides,
      mayRestoreTunnel: true,
    });
    return rollBackSite(request, loaded.site, { ...access, selectedByBackupFile: byFile }, context);
  },
});

/**
 * Checks that every BIG-IP to be rolled back is in the site file and has a management URL.
 *
 * @throws CliError if a BIG-IP is not in the site file, or has no management URL
 */
function requireManagementUrls(providerNames: ReadonlySet<string>, { bigips }: Site): void {
  const names = bigips.map(({ name }) => name);
  const bigipNames = [...providerNames].filter((name) => name !== 'nodes' && name !== 'etcd');
  requireValidBigipNames(bigipNames, names, {
    otherwise: 'Use --file to select the site file that contains this BIG-IP.',
  });
  const unmanagedBigip = bigips.find(
    ({ name, management }) => providerNames.has(name) && management === null,
  );
  if (unmanagedBigip) {
    throw createNoManagementUrlError(
      unmanagedBigip.name,
      'roll back manually, using the values in the backup file.',
    );
  }
}
