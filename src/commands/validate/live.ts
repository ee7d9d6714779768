// `validate` loads this file, and with it etcd's code, only for `--live`.

import { addRestoreAdviceForV2 } from '../../core/leases/etcd/lost-keys.ts';
import {
  describeMissingConfig,
  suggestParentPrefix,
} from '../../core/leases/etcd/other-prefixes.ts';
import { advise, citeCommand } from '../../core/model/advice.ts';
import { CliError, usageError } from '../../core/model/errors.ts';
import type { EtcdRead } from '../../core/model/state.ts';
import type { CheckedDocument } from '../../core/validate/document.ts';
import { isEtcdSettingOverridden } from '../../engine/connect/etcd-connection.ts';
import { type ConnectionFlags, resolveEtcdAccess } from '../../engine/connect/providers.ts';
import { NO_PROVIDERS, openForReading, withProviders } from '../../engine/providers.ts';
import { findDefaultSiteFile } from '../../io/files/site-file.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { EtcdProvider } from '../../providers/etcd/provider.ts';
import { formatShellOption } from '../../util/shell-quote.ts';
import type { Comparer, ValidateFilesOptions } from './jobs/files.ts';
import { checkWritesToDefaultPrefix } from './pure/live/check-prefix.ts';
import { buildCluster } from './pure/live/cluster.ts';
import { completeDocument, rejectDocument, reviseFindings } from './pure/live/compare-file.ts';
import { suggestAdd } from './pure/live/suggest-add.ts';

type LiveFlags = ConnectionFlags & Pick<ValidateFilesOptions, 'fix' | 'dryRun'>;

export function createComparer(flags: LiveFlags, runtime: Runtime): Comparer {
  return async (offline, fileName, rules) => {
    const { kind, configs = [], configKeys = [] } = offline;
    if (configs.some(({ source }) => source.kind === 'site')) {
      const file = formatShellOption('file', kind === 'site' ? fileName : 'SITE-FILE');
      const fix = advise`To compare it with the live state, run ${citeCommand('diff', file)}.`;
      throw usageError(`--live takes a network config, but ${fileName} describes a site.`, fix);
    }

    const isPrefixChosen = isEtcdSettingOverridden('prefix', flags, runtime);
    const prefixError = isPrefixChosen ? null : checkWritesToDefaultPrefix(configKeys);
    if (prefixError !== null) {
      const complete = (document: CheckedDocument) => rejectDocument(document, prefixError);
      return { compareWithLeases: reviseFindings, complete, forbidsFix: true };
    }

    const needsEtcd = flags.fix || configs.some(({ etcdNetwork }) => etcdNetwork);
    const { etcd, isDump } = needsEtcd ? await readEtcd(flags, runtime) : {};
    const cluster = etcd && buildCluster(etcd, rules, offline);
    // `add` cannot write to a dump, and does not run beside a site file. After a dry run, the file is not the one that was shown.
    const mayAdd = cluster && !isDump && !flags.dryRun && findDefaultSiteFile(runtime.cwd) === null;
    return {
      compareWithLeases: (findings, config) => reviseFindings(findings, config, cluster),
      complete: (document) => ({
        ...completeDocument(document, cluster),
        addCommand: mayAdd ? suggestAdd(document, fileName, cluster) : null,
      }),
    };
  };
}

/** @throws CliError (exit 1) if etcd cannot be read, or has no network config under the prefix */
async function readEtcd(
  flags: ConnectionFlags,
  runtime: Runtime,
): Promise<{ readonly etcd: EtcdRead; readonly isDump: boolean }> {
  const etcdAccess = await resolveEtcdAccess(flags, null, runtime, {
    // If both stores are empty, either one leads to the error about the missing config.
    apiIfEmpty: 'v3',
    readOtherStore: () => true,
    searchNetworks: ({ snapshot }) => snapshot.config === null,
  });
  const provider = new EtcdProvider(etcdAccess);
  const access = { ...NO_PROVIDERS, etcd: openForReading(provider) };
  const { etcd } = await withProviders(access, runtime, (providers) => providers.read());
  if (etcd.state !== 'read') throw etcd.why;
  const { keys, other, networks } = etcd.value;
  if (keys.snapshot.config !== null) return { etcd, isDump: provider.readOnly !== null };

  const { message, fix } = describeMissingConfig(etcd);
  const advice = other?.snapshot.config
    ? `The other store has one. Pass --etcd-api ${other.snapshot.api}.`
    : addRestoreAdviceForV2(`${fix}\nFor a new cluster, omit --live.`, keys.snapshot);
  const parentAdvice = suggestParentPrefix(keys.snapshot.prefix, networks);
  throw new CliError(message, { fix: parentAdvice ?? advice });
}
