import { DEFAULT_ETCD_PREFIX } from '../../core/flannel/lease-key.ts';
import type { EtcdApi } from '../../core/flannel/snapshot.ts';
import { type Advice, advise, ifAvailable } from '../../core/model/advice.ts';
import { CliError, EXIT, usageError } from '../../core/model/errors.ts';
import type { EtcdSettings } from '../../core/site/site.ts';
import type { ParsedFlags } from '../../io/command-line/define-command.ts';
import { parseDuration, parseTimeout } from '../../io/command-line/duration.ts';
import {
  ETCD_ENVIRONMENT_VARIABLES,
  type ETCD_OPTIONS,
  type GLOBAL_OPTIONS,
} from '../../io/command-line/options.ts';
import { expandHome, resolveUserPath } from '../../io/files/home-folder.ts';
import { readPasswordFile } from '../../io/files/password-file.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { promptForPassword } from '../../io/output/terminal/ask.ts';
import type { EtcdConnection, HttpProxy } from '../../providers/etcd/connection.ts';
import { normalizePrefix } from '../../providers/host/flanneld-prefix.ts';
import { findEnvironmentProxy } from '../../util/net/proxy-env.ts';
import { PROXY_URL_FIX, parseProxyUrl } from '../../util/net/proxy-url.ts';
import { maskPasswordInAddress } from '../../util/redact.ts';
import { SharedCredentials } from './shared-credentials.ts';

export const DEFAULT_ETCD_ENDPOINT = 'http://127.0.0.1:2379';

/** The values of the etcd flags. Each is optional, because some commands accept only a subset. */
export type EtcdFlags = Partial<ParsedFlags<typeof ETCD_OPTIONS & typeof GLOBAL_OPTIONS>> & {
  /** Not a flag: the etcd password that was already read, kept because a prompt or a pipe provides it only once. */
  readonly knownEtcdPassword?: string | undefined;
};

/** The value of a connection setting and where it came from, which `--verbose` prints. */
interface SettingOrigin {
  readonly option: string;
  readonly value: string;
  readonly from: string;
}

export interface ResolvedEtcdConnection {
  readonly connection: EtcdConnection;
  /**
   * Prompts for the password again after etcd rejected it, and returns the updated connection.
   * Rethrows `error` if the password was not entered at a prompt, or no attempts remain.
   */
  retryLogin(error: CliError): Promise<EtcdConnection>;
  readonly api: EtcdApi;
  /** The flag or site file key that selected `api`, for use in messages. */
  readonly apiSource: string;
  /** A warning that an environment variable overrides the etcd endpoints in the site file. Null if none does. */
  readonly notice: string | null;
  readonly origins: readonly SettingOrigin[];
}

/**
 * The etcd settings of a site file or of flanneld. Relative paths are resolved against `folder`.
 */
export interface DeclaredEtcdSettings {
  readonly etcd: EtcdSettings;
  readonly folder: string;
  /**
   * The path of the flanneld configuration file that supplied the etcd settings. Absent if a site file supplied them.
   */
  readonly from?: string;
}

interface ResolvedSetting {
  readonly value: string;
  readonly from: string;
  /** The folder against which a relative path in `value` is resolved. */
  readonly baseFolder: string;
}

/**
 * Resolves the etcd connection. Each setting comes from a flag, the environment, the site file or a
 * default, in that order of precedence.
 *
 * @param options.offline if true, no password is read or prompted for
 * @throws CliError (exit 64) if settings conflict, or the password is missing
 */
export async function resolveEtcdConnection(
  flags: EtcdFlags,
  runtime: Runtime,
  site: DeclaredEtcdSettings | null,
  options: { readonly offline?: boolean } = {},
): Promise<ResolvedEtcdConnection> {
  const origins: SettingOrigin[] = [];
  const resolveSetting = (
    flag: EtcdSettingName,
    declared: string | undefined,
  ): ResolvedSetting | undefined => {
    const setting = lookUpEtcdSetting(flag, declared, flags, runtime, site);
    if (setting) {
      const value = flag === 'user' ? setting.value.replace(/:.*/s, ':(set)') : setting.value;
      origins.push({ option: flag, value, from: setting.from });
    }
    return setting;
  };
  const resolvePath = (flag: EtcdSettingName, declared: string | undefined): string | undefined => {
    const setting = resolveSetting(flag, declared);
    return setting && resolveUserPath(setting.baseFolder, setting.value, runtime.env);
  };

  const etcd = site?.etcd ?? {};
  const endpoints = resolveSetting('endpoints', etcd.endpoints?.join(','));
  const tls = {
    ca: resolvePath('cacert', etcd.ca),
    cert: resolvePath('cert', etcd.cert),
    key: resolvePath('key', etcd.key),
  };
  const hasTlsFiles = Object.values(tls).some((file) => file !== undefined);

  const user = resolveSetting('user', etcd.user);
  const passwordFile = lookUpPasswordFile(user, flags, runtime, site);
  if (passwordFile) {
    origins.push({ option: 'password-file', value: passwordFile.value, from: passwordFile.from });
  }

  const endpointUrls = parseEndpoints(endpoints, runtime, hasTlsFiles);
  const isFile = endpointUrls.some((endpoint) => endpoint.startsWith('file:'));
  const api = resolveSetting('etcd-api', etcd.api);
  const needsNoPassword = user === undefined || isFile || options.offline;
  const sharedCredentials = needsNoPassword
    ? null
    : createSharedCredentials(user, passwordFile, flags.knownEtcdPassword, runtime);

  const connection = {
    endpoints: endpointUrls,
    ...(endpoints === undefined ? { defaultEndpointHint: formatEndpointHint(site) } : {}),
    prefix: normalizePrefix(resolveSetting('prefix', etcd.prefix)?.value ?? DEFAULT_ETCD_PREFIX),
    timeout: parseTimeout(flags.timeout),
    settle: parseDuration(flags.settle ?? '500ms', 'settle'),
    tls,
    credentials: sharedCredentials && (await sharedCredentials.get()),
    passwordFile:
      passwordFile && resolveUserPath(passwordFile.baseFolder, passwordFile.value, runtime.env),
    proxy: flags.useEnvProxy && !isFile ? resolveProxy(endpointUrls, runtime, origins) : null,
    clock: runtime.clock,
    transport: runtime.transport,
  };

  let currentCredentials = connection.credentials;
  return {
    connection,
    async retryLogin(error) {
      if (sharedCredentials === null || currentCredentials === null) throw error;
      currentCredentials = await sharedCredentials.getAfterRejection(currentCredentials, error);
      return { ...connection, credentials: currentCredentials };
    },
    api: (api?.value ?? 'auto') as EtcdApi,
    apiSource: api?.from === '--etcd-api' ? '--etcd-api' : 'etcd.api in the site file',
    notice: describeEndpointOverride(endpoints, endpointUrls, site, hasTlsFiles, runtime.env),
    origins,
  };
}

/** Returns a phrase that completes the sentence "To use another endpoint, ...". */
function formatEndpointHint(site: DeclaredEtcdSettings | null): Advice {
  return site === null
    ? advise`pass --endpoints${ifAvailable('--file', ', or select a site file with --file')}`
    : 'pass --endpoints, or set etcd.endpoints in the site file';
}

/** Returns whether a flag or an environment variable sets the given etcd connection setting. */
export function isEtcdSettingOverridden(
  flag: EtcdSettingName,
  flags: EtcdFlags,
  runtime: Runtime,
): boolean {
  return lookUpEtcdSetting(flag, undefined, flags, runtime, null) !== undefined;
}

/** An etcd flag whose value can also come from the environment or the site file. */
type EtcdSettingName = keyof typeof ETCD_ENVIRONMENT_VARIABLES;

/** Matches the start of a Jinja, Go or ERB tag, and a handwritten placeholder such as `<etcd>`. */
const TEMPLATE_PLACEHOLDER = /\{[{%]|<[%\w]/;

function lookUpEtcdSetting(
  flag: EtcdSettingName,
  valueInFile: string | undefined,
  flags: EtcdFlags,
  runtime: Runtime,
  site: DeclaredEtcdSettings | null,
): ResolvedSetting | undefined {
  const flagValue = flag === 'etcd-api' ? flags.etcdApi : flags[flag];
  if (flagValue) return { value: flagValue, from: `--${flag}`, baseFolder: runtime.cwd };
  for (const from of ETCD_ENVIRONMENT_VARIABLES[flag]) {
    const value = runtime.env[from];
    if (value) return { value, from, baseFolder: runtime.cwd };
  }
  if (!valueInFile) return undefined;
  if (site?.from !== undefined && TEMPLATE_PLACEHOLDER.test(valueInFile)) {
    throw new CliError(
      `${site.from} has a template placeholder instead of a value for --${flag}.`,
      {
        exit: EXIT.invalid,
        fix: `Use the file from a node, in which the placeholders are filled in, or pass --${flag}.`,
      },
    );
  }
  return {
    value: valueInFile,
    from: site?.from ?? 'site file',
    baseFolder: site?.folder ?? runtime.cwd,
  };
}

/** Finds the etcd password file. `etcd.passwordFile` in the site file is ignored if the environment sets a password or another user. */
function lookUpPasswordFile(
  user: ResolvedSetting | undefined,
  { passwordFile }: EtcdFlags,
  runtime: Runtime,
  site: DeclaredEtcdSettings | null,
): ResolvedSetting | undefined {
  if (passwordFile !== undefined) {
    if (user === undefined)
      throw usageError('--password-file requires an etcd user name.', 'Pass --user.');
    return { value: passwordFile, from: '--password-file', baseFolder: runtime.cwd };
  }
  if (user === undefined || site?.etcd.passwordFile === undefined) return undefined;

  const isOtherUser = site.etcd.user !== undefined && site.etcd.user !== user.value;
  if (isOtherUser || findEnvironmentPassword(user.value, runtime) !== undefined) return undefined;
  return { value: site.etcd.passwordFile, from: 'site file', baseFolder: site.folder };
}

/** @param user the user setting, which may have the form `name:password` */
function findEnvironmentPassword(user: string, { env }: Runtime): string | undefined {
  const [, ...passwordParts] = user.split(':');
  if (passwordParts.length > 0) return passwordParts.join(':');
  return env['ETCDCTL_PASSWORD'] || env['FLANNELD_ETCD_PASSWORD'] || undefined;
}

function parseEndpoints(
  setting: ResolvedSetting | undefined,
  { cwd, env }: Runtime,
  hasTlsFiles: boolean,
): string[] {
  const endpointUrls = (setting?.value ?? DEFAULT_ETCD_ENDPOINT)
    .split(',')
    .map((text) => text.trim())
    .filter((text) => text !== '')
    .map((text) => normalizeEndpoint(text, setting?.baseFolder ?? cwd, hasTlsFiles, env));
  if (endpointUrls.length === 0)
    throw usageError(
      'The list of etcd endpoints is empty.',
      'Pass at least one URL to --endpoints.',
    );
  if (endpointUrls.length > 1 && endpointUrls.some((endpoint) => endpoint.startsWith('file:'))) {
    throw usageError(
      'A file:PATH endpoint cannot be combined with other etcd endpoints.',
      'Specify either one file or a list of URLs.',
    );
  }
  return endpointUrls;
}

function normalizeEndpoint(
  text: string,
  baseFolder: string,
  hasTlsFiles: boolean,
  env: Runtime['env'],
): string {
  if (text.startsWith('file:')) {
    return `file:${resolveUserPath(baseFolder, text.slice('file:'.length), env)}`;
  }

  // As in etcdctl, the scheme defaults to https if any TLS file is set.
  const withScheme = text.includes('://') ? text : `${hasTlsFiles ? 'https' : 'http'}://${text}`;
  const url = URL.canParse(withScheme) ? new URL(withScheme) : null;
  const redacted = maskPasswordInAddress(text);
  if (url?.username || url?.password) {
    throw usageError(
      `The etcd endpoint ${redacted} must not contain a user name or password.`,
      'Use --user and --password-file instead.',
    );
  }
  if (!url || !/^https?:$/.test(url.protocol) || !['', '/'].includes(url.pathname)) {
    throw usageError(
      `The endpoint ${redacted} is not a valid etcd client URL.`,
      'Use a URL such as https://10.1.10.151:2379.',
    );
  }

  // `URL` omits the port if it is the default for the scheme, so an explicit 80 or 443 is read from
  // the text.
  const port = url.port || (/:(\d+)\/?$/.exec(withScheme)?.[1] ?? '2379');
  return `${url.protocol}//${url.hostname}:${port}`;
}

/**
 * Finds the HTTP proxy that the environment sets for the endpoints, and records it in `origins`.
 * Returns null if there is none.
 *
 * @throws CliError (exit 64) if the proxy is not an http:// URL, or differs between endpoints
 */
function resolveProxy(
  endpoints: readonly string[],
  { env }: Runtime,
  origins: SettingOrigin[],
): HttpProxy | null {
  const findProxy = (endpoint: string) => findEnvironmentProxy(endpoint, env, true);
  const [url, secondUrl] = new Set(endpoints.flatMap((endpoint) => findProxy(endpoint) ?? []));
  if (url === undefined) return null;

  const parsed = parseProxyUrl(url);
  if (parsed === null)
    throw usageError('The proxy in the environment is not a valid URL.', PROXY_URL_FIX);
  if (parsed.protocol !== 'http:' || secondUrl !== undefined) {
    const message =
      secondUrl === undefined
        ? 'The proxy in the environment is not an http:// URL.'
        : 'The environment sets different proxies for the etcd endpoints.';
    throw usageError(
      message,
      'Set https_proxy and http_proxy to the same http:// URL, or omit --use-env-proxy.',
    );
  }

  origins.push({ option: 'proxy', value: `http://${parsed.host}`, from: 'environment' });
  return { url, except: endpoints.filter((endpoint) => findProxy(endpoint) === null) };
}

/** Returns a warning if an environment variable selects other endpoints than the site file. */
function describeEndpointOverride(
  setting: ResolvedSetting | undefined,
  endpointUrls: readonly string[],
  site: DeclaredEtcdSettings | null,
  hasTlsFiles: boolean,
  env: Runtime['env'],
): string | null {
  const declared = site?.etcd.endpoints;
  if (!declared || !setting || !/^(ETCDCTL|FLANNELD?)_/.test(setting.from)) return null;
  const declaredEndpoints = declared.map((endpoint) =>
    normalizeEndpoint(endpoint, site.folder, hasTlsFiles, env),
  );
  if (endpointUrls.toSorted().join() === declaredEndpoints.toSorted().join()) return null;
  return `${setting.from} overrides the etcd endpoints in ${site.from ?? 'the site file'} (${declared.join(',')}).`;
}

function createSharedCredentials(
  { value, from }: ResolvedSetting,
  passwordFile: ResolvedSetting | undefined,
  knownPassword: string | undefined,
  runtime: Runtime,
): SharedCredentials<{ user: string; password: string }> {
  const [user = '', ...passwordParts] = value.split(':');
  if (passwordParts.length > 0 && from === '--user') {
    throw usageError(
      '--user must not contain the password, because it would be visible in the process list.',
      'Pass --password-file, set ETCDCTL_USER=name:password, or enter the password at the prompt.',
    );
  }

  const configuredPassword =
    knownPassword ??
    (passwordFile === undefined
      ? findEnvironmentPassword(value, runtime)
      : readPasswordFile(expandHome(passwordFile.value, runtime.env), passwordFile.baseFolder));

  const alternatives = '--password-file or ETCDCTL_PASSWORD';
  const load = async () => ({
    user,
    password: configuredPassword ?? (await promptForPassword(runtime, user, 'etcd', alternatives)),
  });
  return new SharedCredentials(load, configuredPassword === undefined, runtime);
}
