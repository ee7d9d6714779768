import { citeCommand } from '../../core/model/advice.ts';
import { type ExitCode, usageError } from '../../core/model/errors.ts';
import type { ConnectionFlags } from '../../engine/connect/providers.ts';
import { withProviders } from '../../engine/providers.ts';
import type { RunOptions } from '../../engine/run.ts';
import { findDefaultSiteFile } from '../../io/files/site-file.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { prepareAddProviders } from '../add/connect.ts';
import { formatAddArguments, type LeaseFlags, readAddRequest } from '../add/options.ts';
import { requireCompleteRequest } from '../add/pure/request.ts';
import { diffLease } from './lease-job.ts';

/** Runs `diff` with the arguments of `add` instead of a site file. */
export async function runLeaseDiff(
  flags: LeaseFlags & ConnectionFlags & Pick<RunOptions, 'output'>,
  runtime: Runtime,
): Promise<ExitCode> {
  const siteFile = findDefaultSiteFile(runtime.cwd);
  if (siteFile !== null) {
    throw usageError(
      `This folder has the site file ${siteFile}, so diff does not accept the arguments of add.`,
      'Omit them to compare that file, or run the command in another folder.',
    );
  }

  const request = requireCompleteRequest(await readAddRequest(flags, runtime), 'diff');
  const addCommand = citeCommand('add', ...formatAddArguments(flags));
  const openProviders = await prepareAddProviders(request, flags, runtime);
  // Two empty stores are drift, not a failed read. The plan is for v2, because restoring a snapshot of etcd empties that store.
  return withProviders(openProviders('v2'), runtime, (providers) =>
    diffLease(request, addCommand, providers, flags),
  );
}
