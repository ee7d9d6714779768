import { type Advice, advise, citeCommand } from '../../core/model/advice.ts';
import { usageError } from '../../core/model/errors.ts';
import { createJobContext } from '../../engine/connect/create-job-context.ts';
import { resolveEtcdAccess } from '../../engine/connect/providers.ts';
import { loadOptionalSite } from '../../engine/connect/site-file.ts';
import { defineCommand, type ParsedFlags } from '../../io/command-line/define-command.ts';
import {
  defineOutputOption,
  describeWithEtcdVariables,
  ETCD_OPTIONS,
  SITE_FILE_OPTION,
  WRITE_OPTIONS,
} from '../../io/command-line/options.ts';
import { COMMAND_DESCRIPTIONS } from '../descriptions.ts';
import {
  copyKeysBetweenStores,
  type MigrationDirection,
  retireEtcdStore,
  showCutover,
} from './job.ts';

const storeOption = { type: 'string', choices: ['v2', 'v3'] } as const;
// `migrate` uses both etcd APIs, so it does not accept `--etcd-api`.
const { 'etcd-api': _, ...MIGRATION_ETCD_OPTIONS } = ETCD_OPTIONS;

const OPTIONS = {
  ...SITE_FILE_OPTION,
  from: { ...storeOption, describe: 'v2|v3: etcd store that flannel uses now' },
  to: { ...storeOption, describe: 'v2|v3: etcd store that flannel will use' },
  cutover: { type: 'boolean', describe: 'Show the steps to upgrade flanneld, node by node' },
  retire: {
    ...storeOption,
    describe: "v2|v3: Delete flannel's keys from this store after all nodes have stopped using it",
  },
  ...WRITE_OPTIONS,
  ...defineOutputOption('table', 'json'),
  ...MIGRATION_ETCD_OPTIONS,
  endpoints: {
    ...ETCD_OPTIONS.endpoints,
    describe: describeWithEtcdVariables('endpoints', 'URLS: Comma-separated client URLs'),
  },
} as const;

type MigrateFlags = ParsedFlags<typeof OPTIONS>;

export const migrateCommand = defineCommand({
  usage: 'migrate',
  describe: COMMAND_DESCRIPTIONS.migrate,
  options: OPTIONS,
  examples: [
    [
      'flannel-bigip migrate --from v2 --to v3',
      'Copy the keys before upgrading to flannel v0.18 or later',
    ],
    [
      'flannel-bigip migrate --from v2 --to v3 --dry-run',
      'Compare the stores (exit code 2 if they differ)',
    ],
    ['flannel-bigip migrate --from v2 --to v3 --cutover', 'Show the upgrade steps, node by node'],
    [
      'flannel-bigip migrate --retire v2',
      'Delete the v2 keys (wait one day after upgrading the last node)',
    ],
  ],
  async run(flags, context) {
    const direction = parseDirection(flags);
    const { runtime } = context;
    const loaded = await loadOptionalSite(flags, runtime);
    const etcdAccess = await resolveEtcdAccess(flags, loaded, runtime, {
      readOtherStore: 'always',
      readTtls: true,
    });
    const access = { ...etcdAccess, v2UnavailableFix: buildFixForMissingV2Api(direction) };
    if (access.connection.endpoints.some((endpoint) => endpoint.startsWith('file:'))) {
      throw usageError(
        'migrate requires a live etcd, because a file has no separate v2 and v3 stores.',
        'Pass the etcd client URLs to --endpoints.',
      );
    }

    const site = loaded?.site ?? null;
    if (flags.retire !== undefined) {
      return retireEtcdStore(flags.retire, site, access, flags, runtime);
    }
    if (flags.cutover) return showCutover(direction, access, flags.output, context);
    return copyKeysBetweenStores(direction, site, access, createJobContext(flags, context.runtime));
  },
});

/**
 * Returns the source and target stores. For `--retire`, both are the retired store.
 *
 * @throws CliError (exit 64) if the flags conflict or are incomplete
 */
function parseDirection({
  from,
  to,
  retire,
  cutover: isCutover,
}: MigrateFlags): MigrationDirection {
  if (retire !== undefined) {
    if (from === undefined && to === undefined && !isCutover) return { from: retire, to: retire };
    throw usageError('--retire cannot be used with --from, --to or --cutover.');
  }
  if (from !== undefined && to !== undefined && from !== to) return { from, to };
  throw usageError(
    'migrate requires a source store and a different target store.',
    'Pass --from v2 --to v3, or --from v3 --to v2.',
  );
}

/** Builds the fix to suggest if etcd does not serve the v2 API, which `migrate` always needs. */
function buildFixForMissingV2Api({ from, to }: MigrationDirection): Advice {
  const enableV2 = 'Start etcd (3.5 or older) with --enable-v2.';
  if (from === 'v3') return `${enableV2} etcd 3.6 and later have no v2 store.`;
  if (to === 'v2') return `${enableV2} etcd 3.6 and later have no v2 store to retire.`;

  const restoreFlags = ['--etcd-api', 'v3', '--other-cluster', '--include-nodes'];
  const restore = citeCommand('restore', 'FILE', ...restoreFlags);
  return advise`${enableV2} etcd 3.6 and later have no v2 store. With those versions, restore a backup of the v2 store with ${restore}. Omit --include-nodes if a node has rebooted or joined since the backup, because an old MAC cuts off its pods.`;
}
