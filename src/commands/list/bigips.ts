import { CliError, EXIT, type ExitCode } from '../../core/model/errors.ts';
import { buildTmshListCommand } from '../../core/plan/bigip/tmsh-list-command.ts';
import { resolveDeviceNames } from '../../core/site/route-domain.ts';
import type { BigIp, Site } from '../../core/site/site.ts';
import {
  type BigipFlags,
  createBigipProviderFactory,
  createNoManagementUrlError,
  hasBigipCredentials,
  requireBigipCredentials,
  requireValidBigipNames,
} from '../../engine/connect/bigips.ts';
import { type LoadedSite, loadSite, type SiteFlags } from '../../engine/connect/site-file.ts';
import { openForReading, type ProviderAccess } from '../../engine/providers.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { showBigipObjects } from './jobs/bigips.ts';

/** Runs `list BIGIP..`, which shows the network objects on the named BIG-IPs. */
export async function runListBigips(
  requestedNames: readonly string[],
  flags: BigipFlags & SiteFlags & { readonly output: 'table' | 'json' | 'yaml' },
  runtime: Runtime,
): Promise<ExitCode> {
  const { site, folder } = await loadSite(flags, runtime);
  const createProvider = createBigipProviderFactory(flags, folder, runtime);
  const bigips = selectBigips(requestedNames, site).map((bigip) => {
    const { name, mode, management } = bigip;
    if (management === null) {
      const listCommand = buildTmshListCommand(bigip, site);
      throw createNoManagementUrlError(name, `run this command on the BIG-IP:\n  ${listCommand}`);
    }
    const provider = createProvider({
      name,
      names: resolveDeviceNames(bigip),
      management,
      needsMac: false,
    });
    return { name, mode, provider };
  });

  requireBigipCredentials(flags, runtime);
  return showBigipObjects(bigips, flags.output, runtime);
}

/**
 * Creates clients for the BIG-IPs in static-routes mode, so that `list` can show the state of each node's route. That
 * information is optional, so the result is empty if no credentials are set.
 */
export function openStaticRouteBigips(
  flags: BigipFlags,
  { site, folder }: LoadedSite,
  runtime: Runtime,
): ProviderAccess['bigips'] {
  if (!hasBigipCredentials(flags, runtime)) return new Map();

  const createProvider = createBigipProviderFactory(flags, folder, runtime);
  const slots = site.bigips.flatMap((bigip) => {
    const { name, mode, management } = bigip;
    if (mode !== 'static-routes' || management === null) return [];
    const names = resolveDeviceNames(bigip);
    const provider = createProvider({
      name,
      names,
      management,
      needsMac: false,
      needsTunnel: false,
    });
    return [[name, openForReading(provider)] as const];
  });
  return new Map(slots);
}

/**
 * Selects BIG-IPs by name. The word `bigip` selects all of them.
 *
 * @throws CliError for an unknown name (exit 64), or if the site has no BIG-IPs (exit 3)
 */
function selectBigips(requestedNames: readonly string[], site: Site): readonly BigIp[] {
  const bigips = site.bigips;
  const knownNames = bigips.map(({ name }) => name);
  requireValidBigipNames(
    requestedNames.filter((word) => word !== 'bigip'),
    knownNames,
  );
  if (bigips.length === 0) {
    throw new CliError('The site file has no BIG-IPs.', {
      exit: EXIT.invalid,
      fix: 'Add a BIG-IP under bigips in the site file.',
    });
  }
  return requestedNames.includes('bigip')
    ? bigips
    : bigips.filter(({ name }) => requestedNames.includes(name));
}
