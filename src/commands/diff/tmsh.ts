import { type ExitCode, usageError } from '../../core/model/errors.ts';
import type { ApplyOptions, ProviderFilter } from '../../core/plan/options.ts';
import { type ConnectionFlags, openSiteProviders } from '../../engine/connect/providers.ts';
import type { LoadedSite } from '../../engine/connect/site-file.ts';
import { addClusterChecks, withProviders } from '../../engine/providers.ts';
import { parseDuration } from '../../io/command-line/duration.ts';
import { readTextInput } from '../../io/files/text-file.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { suggestPipingConfiguration } from './output/tmsh-script.ts';
import { parseBigipsFromTmshOutput, showTmshDiff } from './tmsh-job.ts';

/**
 * Runs `diff --tmsh`, which prints the changes to each BIG-IP, and their rollback, as tmsh
 * commands.
 *
 * A BIG-IP without `management` is read from `tmsh list` output on standard input. If there is no
 * such input, the BIG-IP is assumed to have no objects yet.
 */
export async function runTmshDiff(
  flags: ConnectionFlags & {
    readonly file: string | undefined;
    readonly output: 'table' | 'json' | 'yaml';
  },
  loaded: LoadedSite,
  only: ProviderFilter,
  planOptions: ApplyOptions,
  runtime: Runtime,
): Promise<ExitCode> {
  const bigips = loaded.site.bigips;
  const offlineBigips = bigips.filter(({ name, management }) => management === null && only(name));

  const isStdinInUse = flags.file === '-' || loaded.site.kubernetes.nodeList === '-';
  const acceptsListing = offlineBigips.length > 0 && !isStdinInUse;
  const readsStdin = acceptsListing && !runtime.stdin.isTTY;
  const listingText = readsStdin ? await readListingFromStdin(runtime, flags.timeout) : '';
  const listed = await parseBigipsFromTmshOutput(listingText, offlineBigips, loaded.site);

  const isSelectedBigip: ProviderFilter = (providerName) =>
    bigips.some(({ name }) => name === providerName) && only(providerName);
  const siteAccess = await openSiteProviders(flags, loaded, isSelectedBigip, runtime, {
    looksForBgp: true,
  });
  const access = addClusterChecks(siteAccess, loaded.site);

  const request = { only: isSelectedBigip, planOptions, output: flags.output };
  const exitCode = await withProviders(access, runtime, (providers) =>
    showTmshDiff(listed, request, providers, runtime),
  );
  if (acceptsListing && listed.listing === null)
    suggestPipingConfiguration(offlineBigips, loaded.site, runtime);
  return exitCode;
}

const LISTING_INPUT = { what: 'the output of tmsh list', maxBytes: 64 * 1024 * 1024 };

/**
 * Reads `tmsh list` output from standard input. A timeout is needed because standard input may stay
 * open without data. The default timeout is long, since `ssh` may first prompt for a password.
 */
async function readListingFromStdin(runtime: Runtime, timeout = '1m'): Promise<string> {
  const timeoutError = usageError(
    'Timed out waiting for the output of `tmsh list` on standard input.',
    'Pipe that output into this command, or add `</dev/null` to assume an unconfigured BIG-IP.',
  );
  const cancelTimer = runtime.clock.startTimer(parseDuration(timeout, 'timeout'), () =>
    runtime.stdin.destroy(timeoutError),
  );
  try {
    return await readTextInput('-', runtime, LISTING_INPUT);
  } finally {
    cancelTimer();
  }
}
