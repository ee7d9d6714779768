import { storesSubnetsInKubernetes } from '../../core/leases/leases.ts';
import { type Advice, advise } from '../../core/model/advice.ts';
import { CliError, EXIT, type ExitCode, usageError } from '../../core/model/errors.ts';
import { citePipedTmshDiffs } from '../../core/plan/bigip/tmsh-list-command.ts';
import type { ProviderFilter } from '../../core/plan/options.ts';
import { resolveDeviceNames } from '../../core/site/route-domain.ts';
import {
  type BigIp,
  type ManagementEndpoint,
  type Site,
  vxlanBigips,
} from '../../core/site/site.ts';
import type { ParsedFlags } from '../../io/command-line/define-command.ts';
import { parseTimeout } from '../../io/command-line/duration.ts';
import type { BIGIP_OPTIONS, ETCD_OPTIONS } from '../../io/command-line/options.ts';
import { resolveUserPath } from '../../io/files/home-folder.ts';
import {
  readBigipPasswordVariable,
  readPasswordFile,
  selectBigipPasswordFile,
} from '../../io/files/password-file.ts';
import { unsavedMarkerPath } from '../../io/files/unsaved-device.ts';
import { canPrompt, type Runtime } from '../../io/output/runtime.ts';
import { askText, promptForPassword } from '../../io/output/terminal/ask.ts';
import { escapeUnprintable } from '../../io/output/terminal/style.ts';
import type { DeviceAccess } from '../../providers/bigip/connection.ts';
import { type BigipAccess, BigipProvider } from '../../providers/bigip/provider.ts';
import { didYouMean } from '../../util/suggest.ts';
import { EXCLUDED_PROVIDER, openForWriting, type ProviderSlot } from '../providers.ts';
import { SharedCredentials } from './shared-credentials.ts';
import type { LoadedSite } from './site-file.ts';

export type BigipFlags = Partial<
  ParsedFlags<typeof BIGIP_OPTIONS & Pick<typeof ETCD_OPTIONS, 'timeout'>>
>;

export interface BigipReadOptions {
  /** If set, reading a BIG-IP succeeds even if the account may not read the MAC address of its tunnel. */
  readonly isMacOptional?: boolean;
  /** Set by `restore`, whose backups may contain a tunnel even if the BIG-IP now uses static routes. */
  readonly mayRestoreTunnel?: boolean;
  /** Set by `apply`, `diff` and `restore`, whose plans ask for confirmation before a site's first static routes override BGP. */
  readonly looksForBgp?: true;
  /**
   * By default, a run skips a target for which it has no credentials or kubeconfig, does its other work, and fails. With `warn`, the run
   * can succeed without the target. With `fail-read`, such a BIG-IP counts as unreachable, which blocks the changes that depend on it.
   */
  readonly onMissingAccess?: 'warn' | 'fail-read';
}

/**
 * Creates a client for each BIG-IP that `--only` selects, and records why the other BIG-IPs are skipped.
 *
 * @returns for every BIG-IP of the site, by name, its client or the reason why it is skipped
 */
export function openSiteBigips(
  flags: BigipFlags & { readonly only?: string | undefined },
  { site, folder }: LoadedSite,
  only: ProviderFilter,
  runtime: Runtime,
  {
    isMacOptional = false,
    mayRestoreTunnel = false,
    looksForBgp,
    onMissingAccess,
  }: BigipReadOptions = {},
): ReadonlyMap<string, ProviderSlot<BigipProvider>> {
  const createProvider = createBigipProviderFactory(flags, folder, runtime);
  const maySkipBigips = flags.only === undefined && onMissingAccess !== 'fail-read';
  const skippedBigips =
    maySkipBigips && hasNoCredentialsAndCannotPrompt(flags, runtime)
      ? listBigipsSkippedWithoutCredentials(site).filter(({ name }) => only(name))
      : [];
  if (skippedBigips.length > 0 && onMissingAccess === 'warn') {
    const names = skippedBigips.map(({ name }) => name).join(', ');
    const warning = `warning: Skipping ${names} because ${NO_CREDENTIALS_REASON}.`;
    runtime.stderr.write(`${escapeUnprintable(warning)}\n`);
  }

  const getRoutedSite = ({ mode }: BigIp) =>
    looksForBgp && mode === 'static-routes' ? site : undefined;
  const openBigip = (bigip: BigIp): ProviderSlot<BigipProvider> => {
    const { name, management } = bigip;
    if (management === null) return { skipped: 'management.url is not set in the site file' };
    if (!only(name)) return EXCLUDED_PROVIDER;
    if (skippedBigips.includes(bigip)) {
      return onMissingAccess === 'warn'
        ? { skipped: NO_CREDENTIALS_REASON }
        : skipForMissingCredentials(management.url, runtime);
    }

    // The tunnel's MAC address is needed only to announce the BIG-IP to flannel, in an etcd lease or a placeholder Node.
    const writesLeaseOrNode = !isMacOptional && (only('etcd') || only('nodes'));
    const needsMac = writesLeaseOrNode && bigip.mode === 'vxlan' && bigip.ipv4.vtepMAC === null;
    const needsTunnel = bigip.mode === 'vxlan' || mayRestoreTunnel;
    const routedSite = getRoutedSite(bigip);
    const names = resolveDeviceNames(bigip);
    const podNetworks = site.network.pods;
    return openForWriting(
      createProvider({ name, names, management, needsMac, needsTunnel, routedSite, podNetworks }),
    );
  };
  return new Map(site.bigips.map((bigip) => [bigip.name, openBigip(bigip)]));
}

/** The reason to show when a BIG-IP is skipped for lack of credentials. Messages insert it after a colon or "because". */
export const NO_CREDENTIALS_REASON =
  'no BIG-IP credentials are set (BIGIP_USERNAME, BIGIP_PASSWORD)';

/** Skips a BIG-IP that the run was to cover. */
export function skipForMissingCredentials(url: string, runtime: Runtime): ProviderSlot<never> {
  const error = createMissingCredentialsError(runtime, EXIT.failed);
  return { skipped: NO_CREDENTIALS_REASON, missingAccess: { at: url, error } };
}

/** Returns true if no BIG-IP user name or password is configured, and prompting is impossible. */
function hasNoCredentialsAndCannotPrompt(flags: BigipFlags, runtime: Runtime): boolean {
  return !canPrompt(runtime) && !runtime.env['BIGIP_USERNAME'] && !hasBigipPassword(flags, runtime);
}

function hasBigipPassword(flags: BigipFlags, { env }: Runtime): boolean {
  return Boolean(selectBigipPasswordFile(flags, env) || env['BIGIP_PASSWORD']);
}

/**
 * Lists the BIG-IPs that a non-interactive run may skip if no credentials are set: those in VXLAN mode with a
 * lease in etcd. Such a lease can be written without logging in to the BIG-IP.
 */
function listBigipsSkippedWithoutCredentials(site: Site): readonly BigIp[] {
  return storesSubnetsInKubernetes(site)
    ? []
    : vxlanBigips(site).filter(({ management }) => management);
}

/**
 * The credentials that BIG-IPs have accepted, by management URL. They are kept only in memory. The outer key is the run's stdin stream,
 * because each command of a run has its own runtime.
 */
const acceptedCredentials = new WeakMap<Runtime['stdin'], Map<string, BigipCredentials>>();

/** Lets a later command of the same run log in to a BIG-IP without prompting again, as when `init` continues with `apply`. */
export function rememberBigipCredentials(
  runtime: Runtime,
  url: string,
  credentials: BigipCredentials,
): void {
  acceptedCredentials.getOrInsert(runtime.stdin, new Map()).set(url, credentials);
}

type ManagedBigip = Pick<
  BigipAccess,
  'name' | 'names' | 'needsMac' | 'needsTunnel' | 'routedSite' | 'podNetworks'
> & {
  readonly management: ManagementEndpoint;
};

/**
 * Returns a function that creates BIG-IP providers. All of them share one set of credentials, so
 * the user is prompted only once.
 *
 * @param folder the site file's folder, against which relative CA paths are resolved
 * @param options.hasWarnedAboutInsecure true if the caller has already warned about `--insecure`
 */
export function createBigipProviderFactory(
  flags: BigipFlags,
  folder: string,
  runtime: Runtime,
  { hasWarnedAboutInsecure = false } = {},
): (bigip: ManagedBigip) => BigipProvider {
  const { insecure = false } = flags;
  const timeout = parseTimeout(flags.timeout);
  const sharedCredentials = createSharedCredentials(flags, runtime);

  return ({ name, names, needsMac, needsTunnel = true, routedSite, podNetworks, management }) => {
    const { url, ca, fingerprint } = management;
    if (insecure && !hasWarnedAboutInsecure) warnAboutInsecureTls(name, url, runtime);
    const server = {
      url,
      ca: ca === null ? null : resolveUserPath(folder, ca, runtime.env),
      fingerprint: insecure ? null : fingerprint,
      insecure,
      timeout,
      clock: runtime.clock,
      transport: runtime.transport,
    };

    let credentials: BigipCredentials;
    return new BigipProvider(
      {
        name,
        names,
        unsavedStateFile: unsavedMarkerPath(
          runtime.env,
          url,
          `/${names.partition}/${names.tunnel}`,
        ),
        needsMac,
        needsTunnel,
        routedSite,
        podNetworks,
        clock: runtime.clock,
        async getCredentials() {
          credentials =
            acceptedCredentials.get(runtime.stdin)?.get(url) ?? (await sharedCredentials.get());
          return { ...server, ...credentials };
        },
        async getCredentialsAfterRejection(error) {
          credentials = await sharedCredentials.getAfterRejection(credentials, error);
          return { ...server, ...credentials };
        },
      },
      url,
    );
  };
}

export function warnAboutInsecureTls(name: string, url: string, { stderr }: Runtime): void {
  const text = `warning: --insecure disables certificate verification for ${name}. Any server that responds at ${url} will receive the password.`;
  stderr.write(`${escapeUnprintable(text)}\n`);
}

export function hasBigipCredentials(flags: BigipFlags, runtime: Runtime): boolean {
  return Boolean(runtime.env['BIGIP_USERNAME']) && hasBigipPassword(flags, runtime);
}

/** Returns whether BIG-IP credentials are configured or can be prompted for. */
export function canGetBigipCredentials(flags: BigipFlags, runtime: Runtime): boolean {
  return canPrompt(runtime) || hasBigipCredentials(flags, runtime);
}

/**
 * Checks for credentials early, for commands that cannot do anything without a BIG-IP.
 *
 * @throws CliError (exit 64) if credentials are not configured and cannot be prompted for
 */
export function requireBigipCredentials(flags: BigipFlags, runtime: Runtime): void {
  if (!canGetBigipCredentials(flags, runtime))
    throw createMissingCredentialsError(runtime, EXIT.usage);
}

/**
 * Throws unless every BIG-IP name from the command line is in `validNames`.
 *
 * @param wording.kind words such as " in VXLAN mode" for the message, if only some of the site's BIG-IPs are valid
 * @param wording.otherwise the fix to suggest if the name does not look like a typo
 * @throws CliError (exit 64) for an unknown name
 */
export function requireValidBigipNames(
  requestedNames: readonly string[],
  validNames: readonly string[],
  {
    kind = '',
    otherwise = formatBigipNamesHint(validNames),
  }: { readonly kind?: string; readonly otherwise?: Advice } = {},
): void {
  const unknownName = requestedNames.find((word) => !validNames.includes(word));
  if (unknownName === undefined) return;
  throw usageError(
    `The site file has no BIG-IP named ${unknownName}${kind}.`,
    didYouMean(unknownName, validNames) ?? otherwise,
  );
}

function formatBigipNamesHint(names: readonly string[]): string {
  return names.length > 0
    ? `Use one of these names: ${names.join(', ')}.`
    : 'Add the BIG-IP under bigips in the site file.';
}

/**
 * Throws if `--only` names only BIG-IPs in VXLAN mode that have no management URL, because the command would then have
 * nothing to connect to.
 *
 * @throws CliError (exit 3)
 */
export function requireConnectableTarget(site: Site, only: ProviderFilter): void {
  const selectedBigips = site.bigips.filter(({ name }) => only(name));
  const [first] = selectedBigips;
  const areAllUnmanaged = selectedBigips.every(
    ({ mode, management }) => mode === 'vxlan' && !management,
  );
  if (first === undefined || !areAllUnmanaged || only('etcd') || only('nodes')) return;
  const alternative = advise`print the changes as tmsh commands:${citePipedTmshDiffs(selectedBigips, site)}`;
  throw createNoManagementUrlError(first.name, alternative);
}

/**
 * Creates the error for a BIG-IP that has no `management` in the site file.
 *
 * @param alternative what the user can do instead; it completes the sentence "Alternatively, ..."
 */
export function createNoManagementUrlError(name: string, alternative: Advice): CliError {
  return new CliError(`The site file has no management URL for ${name}.`, {
    exit: EXIT.invalid,
    fix: advise`Set management.url for ${name}. Alternatively, ${alternative}`,
  });
}

function createMissingCredentialsError(
  { env: { BIGIP_USERNAME } }: Runtime,
  exit: ExitCode,
): CliError {
  if (BIGIP_USERNAME) {
    return new CliError(`No password is set for the BIG-IP user ${BIGIP_USERNAME}.`, {
      exit,
      fix: 'Set BIGIP_PASSWORD or BIGIP_PASSWORD_FILE, or pass --bigip-password-file.',
    });
  }
  return new CliError('No BIG-IP credentials are set.', {
    exit,
    fix: 'Set BIGIP_USERNAME. For the password, set BIGIP_PASSWORD or BIGIP_PASSWORD_FILE, or pass --bigip-password-file.',
  });
}

function promptForBigipUser(runtime: Runtime): Promise<string> {
  const check = async (text: string) => (text === '' ? 'Enter a user name.' : null);
  return askText(runtime, { message: 'User name for BIG-IPs:', check });
}

type BigipCredentials = Pick<DeviceAccess, 'user' | 'password' | 'credentialsSource'>;

/**
 * Creates credentials that are loaded on first use from the environment, a file or a prompt.
 * Loading throws a `CliError` (exit 1) if a value is missing and prompting is impossible, or if the
 * password file is unreadable.
 */
function createSharedCredentials(
  flags: BigipFlags,
  runtime: Runtime,
): SharedCredentials<BigipCredentials> {
  const { BIGIP_USERNAME, BIGIP_PASSWORD } = runtime.env;
  const passwordFile = selectBigipPasswordFile(flags, runtime.env);
  const load = async (): Promise<BigipCredentials> => {
    if (!canGetBigipCredentials(flags, runtime)) {
      throw createMissingCredentialsError(runtime, EXIT.failed);
    }

    const user = BIGIP_USERNAME || (await promptForBigipUser(runtime));
    const credentialsSource = `BIGIP_USERNAME and ${passwordFile ?? 'BIGIP_PASSWORD'}`;
    if (passwordFile !== undefined) {
      return { user, password: readPasswordFile(passwordFile, runtime.cwd), credentialsSource };
    }
    if (BIGIP_PASSWORD) {
      return { user, password: readBigipPasswordVariable(runtime.env), credentialsSource };
    }
    const alternatives = '--bigip-password-file or BIGIP_PASSWORD';
    return { user, password: await promptForPassword(runtime, user, 'BIG-IPs', alternatives) };
  };
  return new SharedCredentials(load, passwordFile === undefined && !BIGIP_PASSWORD, runtime);
}
