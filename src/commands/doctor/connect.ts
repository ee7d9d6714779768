import { FLANNELD_UNIT_NAMES } from '../../core/flannel/flanneld-unit.ts';
import {
  type Advice,
  advise,
  citeCommand,
  type FlagOverrides,
  onOwnLine,
} from '../../core/model/advice.ts';
import { CliError, EXIT } from '../../core/model/errors.ts';
import type { ProviderFilter } from '../../core/plan/options.ts';
import type { Site } from '../../core/site/site.ts';
import { canGetBigipCredentials, skipForMissingCredentials } from '../../engine/connect/bigips.ts';
import { isEtcdSettingOverridden } from '../../engine/connect/etcd-connection.ts';
import {
  inheritFlanneldEtcdSettings,
  omitOverriddenSettings,
} from '../../engine/connect/local-flanneld.ts';
import { openNodesAsLeaseSource } from '../../engine/connect/nodes.ts';
import {
  type ConnectionFlags,
  openSiteProviders,
  parseProviderFilter,
} from '../../engine/connect/providers.ts';
import {
  loadPlaceholderSite,
  type SiteFlags,
  type SiteWithFindings,
  throwMissingSiteFile,
} from '../../engine/connect/site-file.ts';
import {
  addClusterChecks,
  NO_PROVIDERS,
  openForReading,
  withProviders,
} from '../../engine/providers.ts';
import type { CommandContext } from '../../io/command-line/define-command.ts';
import { findLocalFlanneld } from '../../io/files/flanneld-environment.ts';
import { isWatchPausedInPod } from '../../io/files/pause-file.ts';
import { suggestServiceSiteFile } from '../../io/files/site-file.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { readFlanneldUnit } from '../../providers/host/processes.ts';
import type { ProbeContext } from './probes/context.ts';
import {
  DOCTOR_SELECTORS,
  expandAbbreviatedCheckIds,
  isSiteFileOptional,
  selectsOnlyCisChecks,
  selectsOnlyEtcdAndNodes,
} from './pure/check-selection.ts';

const FORMS_WITHOUT_SITE_FILE: readonly Advice[] = [
  advise`To check a BIG-IP and its cluster without a site file, run:${onOwnLine(citeCommand('doctor', '--bigip https://BIGIP-ADDRESS'))}`,
  advise`To check Container Ingress Services (CIS) and its resources with only a kubeconfig, run:${onOwnLine(citeCommand('doctor', '--only cis'))}`,
];

/**
 * Creates the context for `doctor` from the loaded site file. If `--only` selects only checks of this host, or only etcd and the Nodes,
 * the site file is optional, because the etcd settings can be taken from flags or from this host's flanneld.
 *
 * @throws CliError (exit 3) if there is no site file, and the checks cannot run without one
 */
export async function openProbeContext(
  flags: ConnectionFlags & SiteFlags,
  loaded: SiteWithFindings | null,
  context: CommandContext,
): Promise<ProbeContext> {
  if (isSiteFileOptional(flags.only)) return openHostProbeContext(flags, loaded, context);

  if (loaded !== null) return createProbeContext(flags, loaded, context);
  if (selectsOnlyEtcdAndNodes(flags.only)) return openHostProbeContext(flags, null, context);

  const { runtime } = context;
  const alternatives = FORMS_WITHOUT_SITE_FILE.map(runtime.formatAdvice);
  throwMissingSiteFile(runtime, alternatives, await offerLeaseChecks(flags, runtime));
}

/** Offers `doctor --only etcd,nodes` if a flag, a variable or this host's flanneld names an etcd. */
async function offerLeaseChecks(
  flags: ConnectionFlags,
  runtime: Runtime,
): Promise<Advice | undefined> {
  if (!isEtcdNamed(flags, runtime) && (await findFallbackUnit()) === undefined) return undefined;
  const kubeconfigFlags = flags.kubeconfig ? [] : ['--kubeconfig FILE'];
  const command = citeCommand('doctor', '--only etcd,nodes', ...kubeconfigFlags);
  return runtime.formatAdvice(
    advise`To check flannel's leases and the Nodes without a site file, run:${onOwnLine(command)}`,
  );
}

/** Returns whether a flag, a variable, `flanneld.service` or flanneld's environment file names an etcd. */
function isEtcdNamed(flags: ConnectionFlags, runtime: Runtime): boolean {
  return isEtcdSettingOverridden('endpoints', flags, runtime) || findLocalFlanneld() !== null;
}

/** Finds a unit of another name, such as `flannel.service`. Only `doctor` takes its etcd, and only if nothing else names one. */
async function findFallbackUnit(): Promise<string | undefined> {
  const unit = await readFlanneldUnit();
  return unit?.usesEtcd ? unit.name : undefined;
}

/** Converts a unit's etcd settings to flags, because the commands that `doctor` suggests do not read that unit. */
function convertUnitToFlags(
  unitName: string,
  flags: ConnectionFlags,
  runtime: Runtime,
): FlagOverrides {
  const settings = findLocalFlanneld(unitName)?.settings ?? {};
  const { ca, password: _, ...others } = omitOverriddenSettings(settings, {}, flags, runtime);
  return ca === undefined ? others : { cacert: ca, ...others };
}

/**
 * Creates the context for a command that needs etcd, but no BIG-IP.
 *
 * @throws CliError (exit 3) if neither a site file, a flag nor this host's flanneld names an etcd
 */
export async function openHostProbeContext(
  flags: ConnectionFlags & SiteFlags,
  loaded: SiteWithFindings | null,
  context: CommandContext,
): Promise<ProbeContext> {
  const { runtime } = context;
  const needsFallbackUnit = !loaded && !isEtcdNamed(flags, runtime);
  const unitName = needsFallbackUnit ? await findFallbackUnit() : undefined;
  if (needsFallbackUnit && unitName === undefined) {
    throw new CliError(
      `No site file was found in ${runtime.cwd}. flanneld's etcd settings are unknown. This host has no readable systemd unit ${FLANNELD_UNIT_NAMES.join(' or ')}, or that unit does not use etcd.`,
      {
        exit: EXIT.invalid,
        fix:
          suggestServiceSiteFile() ??
          'Pass --endpoints or --file. For TLS, add --cacert, --cert and --key. On a node that has the unit, run the command as root instead. If flannel stores its leases in Kubernetes, copy the site file to this host, and pass --kubeconfig.',
      },
    );
  }

  const flanneldRuntime = inheritFlanneldEtcdSettings(
    flags,
    loaded?.site ?? null,
    runtime,
    unitName,
  );
  const siteFile = loaded ?? {
    ...(await loadPlaceholderSite('etcd', flags, runtime)),
    findings: [],
  };
  return {
    ...createProbeContext(flags, siteFile, { ...context, runtime: flanneldRuntime ?? runtime }),
    ...(unitName && { etcdFlags: convertUnitToFlags(unitName, flags, runtime) }),
  };
}

/** Creates the functions through which `doctor` connects to and reads the etcd, Nodes and BIG-IPs of a site. */
export function createProbeContext(
  flags: ConnectionFlags,
  loaded: SiteWithFindings,
  { runtime }: CommandContext,
): ProbeContext {
  const { site, findings } = loaded;
  return {
    runtime,
    site,
    hasSiteFile: loaded.file !== '',
    findings,
    isWatchPaused: () => isWatchPausedInPod(loaded.folder, runtime.env['XDG_STATE_HOME']),
    selectChecks: (only) => parseCheckFilter(only, site),
    readNodes() {
      const nodes = openForReading(openNodesAsLeaseSource(flags, loaded, runtime));
      return withProviders({ ...NO_PROVIDERS, nodes }, runtime, (providers) => providers.read());
    },
    async openProviders(only, filter, reads) {
      // The checks of CIS are pointless without the cluster, so a missing kubeconfig is an error, as with `--only nodes`.
      const selection = { ...flags, only: selectsOnlyCisChecks(only) ? `${only},nodes` : only };
      const opened = await openSiteProviders(selection, loaded, filter, runtime, reads);
      const access = addClusterChecks(opened, site);
      if (canGetBigipCredentials(flags, runtime)) return access;

      const bigips = [...access.bigips].map(
        ([name, slot]) =>
          [
            name,
            slot.provider ? skipForMissingCredentials(slot.provider.at, runtime) : slot,
          ] as const,
      );
      return { ...access, bigips: new Map(bigips) };
    },
  };
}

/** Parses the value of `doctor --only`. Throws a usage error for an unknown name. */
export function parseCheckFilter(only: string | undefined, site: Site): ProviderFilter {
  return parseProviderFilter(expandAbbreviatedCheckIds(only, site), site.bigips, DOCTOR_SELECTORS);
}
