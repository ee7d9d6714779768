import { createHash } from 'node:crypto';
import {
  type DecodedSnapshot,
  formatEtcdPrefix,
  hasFlannelKeys,
} from '../../core/flannel/snapshot.ts';
import { EMPTY_PLAN, type EtcdChange, isInSync } from '../../core/model/change.ts';
import { CliError, EXIT, type ExitCode } from '../../core/model/errors.ts';
import { unwrapReadResult } from '../../core/model/state.ts';
import {
  assessCutover,
  getNameInMigrationRecord,
  planMigration,
  planStoreRetirement,
} from '../../core/plan/etcd/migrate.ts';
import { addOtherClusterRisks } from '../../core/plan/other-cluster.ts';
import type { Site } from '../../core/site/site.ts';
import type { Job } from '../../engine/job.ts';
import type { JobContext } from '../../engine/job-context.ts';
import { executeJob, type RunOptions } from '../../engine/run.ts';
import { withEtcd } from '../../engine/with-etcd.ts';
import { writeDocument } from '../../io/output/formats/json-yaml.ts';
import { type Runtime, writeLine } from '../../io/output/runtime.ts';
import { detectAdviceStyle } from '../../io/output/terminal/style.ts';
import { writeWrapped } from '../../io/output/terminal/write-wrapped.ts';
import type { EtcdProviderOptions } from '../../providers/etcd/provider.ts';
import { MigrationRecord } from './files/migration-record.ts';
import { cutoverToJson, ETCD_3_6_UPGRADE_NOTE, formatCutover } from './output/cutover.ts';

type Store = 'v2' | 'v3';

export interface MigrationDirection {
  readonly from: Store;
  readonly to: Store;
}

/**
 * Copies flannel's keys between etcd's v2 and v3 stores. Each copied key is recorded in a local
 * file, so that a later run can update its own copies without overwriting keys that flanneld wrote.
 */
export async function copyKeysBetweenStores(
  direction: MigrationDirection,
  site: Site | null,
  access: EtcdProviderOptions,
  { options, runtime }: JobContext,
): Promise<ExitCode> {
  const { to } = direction;
  let record: MigrationRecord | undefined;
  let latestPlan = EMPTY_PLAN;
  const job: Job = {
    siteName: site?.name ?? null,
    summaryVerb: 'Copied',
    commandName: 'migrate',
    noChangesMessage: `etcd's ${to} store already has every flannel key that can be copied.`,
    plan(observed) {
      const { keys, ttls, other: otherStore, otherTtls } = unwrapReadResult(observed.etcd);
      record ??= openMigrationRecord(keys, direction, runtime);
      latestPlan = planMigration({
        source: requireSourceKeys(otherStore, direction, access),
        target: keys,
        sourceTtls: otherTtls,
        targetTtls: ttls,
        written: record.read(),
      });
      return addOtherClusterRisks(latestPlan, site, observed);
    },
    // A starting flanneld writes its lease again, so no node reads a store that has only untouched copies.
    isStoreUnused({ etcd }) {
      const copiedRevisions = record?.read() ?? {};
      const { leases } = unwrapReadResult(etcd).keys;
      return leases.every(({ name, stored }) => copiedRevisions[name] === stored.revision);
    },
    onChangeWritten({ change, revision = '' }) {
      record?.add(getNameInMigrationRecord(change as EtcdChange), revision);
    },
  };

  const migratedRevisions = () => record?.read() ?? {};
  const exitCode = await withEtcd({ ...access, api: to, migratedRevisions }, runtime, (providers) =>
    executeJob(job, providers, options),
  );

  if (exitCode !== EXIT.done || isInSync(latestPlan)) return exitCode;
  if (options.dryRun) return EXIT.found;
  throw new CliError('Some keys were not copied.', {
    fix: 'Fix the errors above, then run the same command again.',
  });
}

/**
 * Opens the local file that lists the keys copied by earlier runs of `migrate`. There is one file
 * for each etcd cluster, prefix and direction.
 */
function openMigrationRecord(
  { snapshot }: DecodedSnapshot,
  { from, to }: MigrationDirection,
  { env }: Runtime,
) {
  const prefixHash = createHash('sha256').update(snapshot.prefix).digest('hex').slice(0, 12);
  return new MigrationRecord(env, `${snapshot.clusterId ?? 'unknown'}-${prefixHash}-${from}-${to}`);
}

/** Removes flannel's keys from an etcd store that no node uses any more. */
export function retireEtcdStore(
  store: Store,
  site: Site | null,
  access: EtcdProviderOptions,
  options: RunOptions,
  runtime: Runtime,
): Promise<ExitCode> {
  const job: Job = {
    siteName: site?.name ?? null,
    summaryVerb: 'Removed',
    commandName: 'migrate',
    noChangesMessage: `etcd's ${store} store has no flannel keys.`,
    isStoreUnused: () => true,
    plan(observed) {
      const { keys, other: otherStore } = unwrapReadResult(observed.etcd);
      const plan = planStoreRetirement(keys, assertBothEtcdStoresRead(otherStore));
      return addOtherClusterRisks(plan, site, observed);
    },
  };

  return withEtcd({ ...access, api: store }, runtime, (providers, etcd) => {
    const finish = async () => {
      if (options.dryRun) return EXIT.done;
      await etcd.removeFolders();
      if (store === 'v2' && options.output === 'table') {
        writeWrapped(runtime.stdout, ETCD_3_6_UPGRADE_NOTE, runtime.env);
      }
      return EXIT.done;
    };
    return executeJob({ ...job, finish }, providers, options);
  });
}

/** Prints the steps for switching flanneld to the new etcd store (v2 or v3), node by node. */
export async function showCutover(
  direction: MigrationDirection,
  access: EtcdProviderOptions,
  format: 'table' | 'json',
  { runtime }: Pick<JobContext, 'runtime'>,
): Promise<ExitCode> {
  const etcd = await withEtcd({ ...access, api: direction.to }, runtime, async (providers) =>
    unwrapReadResult((await providers.read()).etcd),
  );
  const cutover = assessCutover(
    {
      api: direction.from,
      live: requireSourceKeys(etcd.other, direction, access),
      ttls: etcd.otherTtls,
    },
    { api: direction.to, live: etcd.keys, ttls: etcd.ttls },
    openMigrationRecord(etcd.keys, direction, runtime).read(),
  );

  if (format === 'json') {
    await writeDocument(runtime.stdout, 'json', cutoverToJson(cutover));
  } else {
    writeLine(runtime.stdout, formatCutover(cutover, detectAdviceStyle(runtime.stdout, runtime)));
  }
  return EXIT.done;
}

/**
 * Returns flannel's keys in the etcd store (v2 or v3) that `migrate` copies from.
 *
 * @throws CliError (exit 1) if that store has no such keys, for example because the prefix is misspelled
 */
function requireSourceKeys(
  otherStore: DecodedSnapshot | null,
  { from }: MigrationDirection,
  { connection }: EtcdProviderOptions,
): DecodedSnapshot {
  const source = assertBothEtcdStoresRead(otherStore);
  if (hasFlannelKeys(source.snapshot)) return source;
  const prefix = formatEtcdPrefix(source.snapshot.prefix);
  const message = `etcd at ${connection.endpoints.join(', ')} has no flannel keys under ${prefix} in its ${from} store.`;
  throw new CliError(message, { fix: 'Check --prefix and --from.' });
}

/** Asserts that both of etcd's stores (v2 and v3) were read. The provider option `readOtherStore: 'always'` guarantees that. */
function assertBothEtcdStoresRead(otherStore: DecodedSnapshot | null): DecodedSnapshot {
  if (otherStore === null) throw new Error('only one store was read');
  return otherStore;
}
