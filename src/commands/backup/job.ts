import { existsSync } from 'node:fs';
import path from 'node:path';
import { CliError, EXIT, type ExitCode } from '../../core/model/errors.ts';
import { unwrapReadResult } from '../../core/model/state.ts';
import type { RunOptions } from '../../engine/run.ts';
import { withEtcd } from '../../engine/with-etcd.ts';
import {
  assignRunId,
  backupPath,
  resolveBackupFolder,
  writeBackup,
} from '../../io/files/backup.ts';
import { createEtcdBackup } from '../../io/files/backup-document.ts';
import { writePrivateJson } from '../../io/files/private-file.ts';
import { writeDocument } from '../../io/output/formats/json-yaml.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { writeWrapped } from '../../io/output/terminal/write-wrapped.ts';
import type { EtcdProviderOptions } from '../../providers/etcd/provider.ts';
import { backupToJson, formatBackupResult } from './output/backups.ts';

/**
 * Saves flannel's etcd keys as a backup.
 *
 * @param file the file to write, `-` for standard output, or undefined for the backup folder
 */
export function saveBackup(
  file: string | undefined,
  siteName: string | null,
  access: EtcdProviderOptions,
  options: RunOptions & { readonly force: boolean | undefined },
  runtime: Runtime,
): Promise<ExitCode> {
  return withEtcd(access, runtime, async (providers) => {
    const observed = await providers.read();
    const { keys, ttls } = unwrapReadResult(observed.etcd);
    const location = observed.etcd.state === 'read' ? observed.etcd.at : '';
    const document = {
      ...createEtcdBackup(keys.snapshot, location, runtime.clock.now(), ttls),
      origin: assignRunId({ site: siteName, command: 'backup' }),
    };
    if (file === '-') {
      await writeDocument(runtime.stdout, 'json', document);
      return EXIT.done;
    }

    const target =
      file === undefined
        ? backupPath(
            resolveBackupFolder(options.backupDir, runtime.env, runtime.cwd),
            document.createdAt,
          )
        : resolveTargetFile(file, options.force, runtime);
    if (!options.dryRun && file === undefined) {
      await writeBackup(target, document);
    } else if (!options.dryRun) {
      await writePrivateJson(target, document, 'Specify a writable file.');
    }

    if (options.output === 'json') {
      await writeDocument(runtime.stdout, 'json', backupToJson(target, document));
    } else {
      const text = formatBackupResult(file ?? target, document, options.dryRun);
      writeWrapped(runtime.stdout, text, runtime.env);
    }
    return EXIT.done;
  });
}

/**
 * Resolves the path of the backup file.
 *
 * @throws CliError if the file exists and `force` is not set
 */
function resolveTargetFile(name: string, force: boolean | undefined, { cwd }: Runtime): string {
  const file = path.resolve(cwd, name);
  if (force || !existsSync(file)) return file;
  throw new CliError(`${name} already exists.`, {
    fix: 'Choose another name, or pass --force to overwrite the file.',
  });
}
