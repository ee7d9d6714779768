import { type Advice, advise, citeCommand } from '../../../core/model/advice.ts';
import { CliError, EXIT, formatErrorWithFix } from '../../../core/model/errors.ts';
import { parseFingerprint, parseManagementUrl } from '../../../core/site/read-management.ts';
import { DEFAULT_DEVICE_NAMES } from '../../../core/site/site.ts';
import { describeProvider } from '../../../engine/providers.ts';
import { resolveUserPath } from '../../../io/files/home-folder.ts';
import {
  readBigipPasswordVariable,
  readPasswordFile,
  selectBigipPasswordFile,
} from '../../../io/files/password-file.ts';
import { canPrompt, type Runtime } from '../../../io/output/runtime.ts';
import { askChoice, askText, promptForPassword } from '../../../io/output/terminal/ask.ts';
import { showWhileWaiting } from '../../../io/output/terminal/progress.ts';
import { escapeUnprintable } from '../../../io/output/terminal/style.ts';
import { writeAdvice, writeWrapped } from '../../../io/output/terminal/write-wrapped.ts';
import type { DeviceAccess, ServerCertificate } from '../../../providers/bigip/connection.ts';
import {
  DeviceError,
  type DeviceErrorKind,
  explainDeviceConnectionError,
  suggestOtherPort,
} from '../../../providers/bigip/errors.ts';
import { BigipProvider } from '../../../providers/bigip/provider.ts';
import type { Answers, DiscoveredBigip } from '../pure/answers.ts';
import { type DeviceDetails, extractDeviceDetails } from '../pure/discovered-bigip.ts';
import type { InitOptions } from '../pure/options.ts';
import type { WizardProviders } from './context.ts';
import { GO_BACK } from './interview.ts';

/**
 * How to verify a BIG-IP's certificate: with a CA file (an absolute path), or by its expected
 * fingerprint.
 */
type TlsTrust = Pick<DeviceAccess, 'ca' | 'fingerprint'>;

const NO_DETAILS: DeviceDetails = {
  selfIps: null,
  tunnels: [],
  hostname: null,
  peers: [],
  sites: [],
};

/** The kinds of BIG-IP error that another user name or password may fix. */
const CREDENTIAL_FAILURES: readonly DeviceErrorKind[] = ['refused-login', 'role'];

/**
 * Warns that F5 Declarative Onboarding may delete the site's objects. Only `diff` can list those
 * objects, because the site file does not exist yet.
 */
const ONBOARDING_WARNING = advise`warning: F5 Declarative Onboarding is installed on this BIG-IP. Each declaration deletes the routes and tunnels that it does not list, unless they are in a separate folder. Run ${citeCommand('diff')} to see how to protect them.`;

/** Reads each BIG-IP whose management address has been entered, so that `init` can suggest its values. */
export class BigipDiscovery {
  readonly flags: InitOptions;
  readonly flagAnswers: Answers;
  readonly isInteractive: boolean;
  readonly siteFolder: string;
  readonly runtime: Runtime;
  readonly providers: WizardProviders;
  /**
   * Caches each BIG-IP by URL and fingerprint, because `init` recomputes all prompts after each
   * input.
   */
  readonly #results = new Map<string, Promise<DiscoveredBigip | null>>();
  readonly #timeout: number;
  /** The credentials are reused for the next BIG-IP, because the devices of an HA pair usually share them. An empty value is prompted for. */
  #credentials: { readonly user: string; readonly password: string } | null = null;

  constructor(
    flags: InitOptions,
    flagAnswers: Answers,
    isInteractive: boolean,
    siteFolder: string,
    runtime: Runtime,
    providers: WizardProviders,
  ) {
    this.flags = flags;
    this.flagAnswers = flagAnswers;
    this.isInteractive = isInteractive;
    this.siteFolder = siteFolder;
    this.runtime = runtime;
    this.providers = providers;
    this.#timeout = providers.bigipTimeout(flags);
  }

  /** Reads all BIG-IPs that have been entered so far, and returns the reachable ones by management URL. */
  async discover(answers: Answers): Promise<ReadonlyMap<string, DiscoveredBigip>> {
    const bigipsByUrl = new Map<string, DiscoveredBigip>();
    const targets = this.listBigipsToRead(answers);
    for (const { cacheKey, url, trust } of targets) {
      const result = this.#results.getOrInsertComputed(cacheKey, () =>
        this.discoverBigip(url, trust),
      );
      const bigip = await result;
      if (bigip !== null) bigipsByUrl.set(url, bigip);
    }

    // If the user went back and discarded a URL, forget its failed read, so that entering the URL again retries.
    for (const [cacheKey, result] of this.#results) {
      const isAbandoned = !targets.some((target) => target.cacheKey === cacheKey);
      if (isAbandoned && !(await result)?.selfIps) this.#results.delete(cacheKey);
    }
    return bigipsByUrl;
  }

  /** Returns a warning if a management address is unreachable. Returns null if it responds, or with `--offline`. */
  async findConnectionError(address: string): Promise<string | null> {
    const url = parseManagementUrl(address);
    if (url === null || this.flags.offline) return null;
    const certificate = await this.fetchCertificate(url);
    return 'problem' in certificate ? certificate.problem : null;
  }

  private listBigipsToRead(answers: Answers) {
    if (this.flags.offline) return [];
    // A non-interactive run trusts only fingerprints from flags, never the one that the server presented.
    const confirmedAnswers = this.isInteractive ? answers : this.flagAnswers;

    return [...answers].flatMap(([id, value]) => {
      const url = id.endsWith('.management') ? parseManagementUrl(value) : null;
      if (url === null) return [];
      const fingerprint = confirmedAnswers.get(id.replace(/management$/, 'fingerprint')) ?? '';
      const ca = this.flagAnswers.get(id.replace(/management$/, 'ca'));
      const trust: TlsTrust = {
        fingerprint: parseFingerprint(fingerprint),
        ca: ca === undefined ? null : resolveUserPath(this.siteFolder, ca, this.runtime.env),
      };
      return [{ cacheKey: `${url} ${fingerprint}`, url, trust }];
    });
  }

  private async fetchCertificate(
    url: string,
  ): Promise<ServerCertificate | { readonly problem: string }> {
    const { fetchServerCertificate } = await import('../../../providers/bigip/connection.ts');
    let problem = describeSilentUrl(url);
    const certificate = await fetchServerCertificate(url, this.#timeout, (cause) => {
      const error = explainDeviceConnectionError(url, cause);
      if (error.kind === 'tls-key-usage')
        problem = this.runtime.formatAdvice(formatErrorWithFix(error));
    });
    return certificate ?? { problem };
  }

  private async discoverBigip(url: string, trust: TlsTrust): Promise<DiscoveredBigip | null> {
    const { insecure = false } = this.flags;
    const certificate = await this.fetchCertificate(url);
    if ('problem' in certificate) {
      this.warnUnreadable(certificate.problem);
      return null;
    }
    if (insecure) this.providers.warnInsecure('this BIG-IP', url, this.runtime);

    // Credentials are not sent until the user has confirmed the fingerprint of an untrusted certificate.
    const isTrusted = certificate.isTrusted || trust.ca !== null || insecure;
    const needsConfirmation = !isTrusted && trust.fingerprint === null;
    const details = needsConfirmation ? null : await this.tryReadDetails(url, trust);
    return { fingerprint: isTrusted ? null : certificate.fingerprint, ...(details ?? NO_DETAILS) };
  }

  /** Reads a BIG-IP's addresses and tunnels. Returns null without a login or if the read fails, so that `init` prompts for them. */
  private async tryReadDetails(url: string, trust: TlsTrust): Promise<DeviceDetails | null> {
    const { flags, runtime, providers } = this;
    if (!providers.canGetBigipCredentials(flags, runtime)) {
      this.warnUnreadable(`To log in to ${url}, set BIGIP_USERNAME and BIGIP_PASSWORD.`);
      return null;
    }
    const knownUser = this.#credentials?.user ?? runtime.env['BIGIP_USERNAME'];
    const user = knownUser || (await this.promptForUser(url));
    if (user === '') return null;

    try {
      return await this.logInAndRead(user, url, trust);
    } catch (error) {
      if (!(error instanceof CliError) || error.exit === EXIT.interrupted) throw error;
      const isCredentialFailure =
        error instanceof DeviceError && CREDENTIAL_FAILURES.includes(error.kind);
      if (isCredentialFailure && canPrompt(this.runtime)) {
        const shouldRetry = await this.offerRetry(error, user);
        return shouldRetry ? this.tryReadDetails(url, trust) : null;
      }
      this.warnUnreadable(formatErrorWithFix(error));
      return null;
    }
  }

  private async logInAndRead(user: string, url: string, trust: TlsTrust): Promise<DeviceDetails> {
    const knownPassword = this.#credentials?.password ?? this.readConfiguredPassword();
    const password = knownPassword || (await this.promptForPassword(user, url));
    this.#credentials = { user, password };

    const details = await this.readDetails({ url, ...trust, user, password });
    this.providers.rememberBigipCredentials(this.runtime, url, { user, password });
    return details;
  }

  private readConfiguredPassword(): string {
    const { cwd, env } = this.runtime;
    const file = selectBigipPasswordFile(this.flags, env);
    return file ? readPasswordFile(file, cwd) : readBigipPasswordVariable(env);
  }

  /** Prompts for a BIG-IP user name. Returns '' if the user wants to enter the BIG-IP's settings manually. */
  private promptForUser(url: string): Promise<string> {
    const message = `User name for ${url} (Enter: do not log in):`;
    const check = async (input: string) =>
      input === GO_BACK ? 'To go back, press Enter, and type < at the next prompt.' : null;
    return askText(this.runtime, { message, check });
  }

  /** Prompts for a BIG-IP password. Empty input and `<` (go back) are never sent, because failed attempts can lock the account. */
  private async promptForPassword(user: string, url: string): Promise<string> {
    const password = await promptForPassword(this.runtime, user, url, 'BIGIP_PASSWORD', {
      canBeSkipped: true,
    });
    if (password !== '' && password !== GO_BACK) return password;
    throw new DeviceError('refused-login', 'No password was entered.');
  }

  /**
   * Asks how to continue after an authentication failure. This is a selection prompt, so that a user
   * who retypes the password does not enter it into a visible text prompt.
   *
   * @returns false if the user continues without reading this BIG-IP
   */
  private async offerRetry({ message }: CliError, user: string): Promise<boolean> {
    const { runtime } = this;
    writeWrapped(runtime.stderr, message, runtime.env);
    const choices = [
      { value: 'again', name: `Re-enter the password for ${escapeUnprintable(user)}` },
      { value: 'other', name: 'Log in as another user' },
      { value: 'without', name: "Enter this BIG-IP's settings manually, without logging in" },
    ] as const;
    const choice = await askChoice(runtime, 'How do you want to continue?', choices, 'again');

    this.#credentials = { user: choice === 'other' ? '' : user, password: '' };
    return choice !== 'without';
  }

  /** Reads a BIG-IP with a single authentication attempt, because repeated failures lock the account. */
  private async readDetails(
    target: TlsTrust & Pick<DeviceAccess, 'url' | 'user' | 'password'>,
  ): Promise<DeviceDetails> {
    const { url } = target;
    const { insecure = false } = this.flags;
    const fingerprint = insecure ? null : target.fingerprint;
    const { clock } = this.runtime;
    const access = { ...target, fingerprint, insecure, timeout: this.#timeout, clock };
    const provider = new BigipProvider(
      {
        name: url,
        names: DEFAULT_DEVICE_NAMES,
        needsMac: false,
        unsavedStateFile: null,
        clock,
        getCredentials: async () => access,
      },
      url,
    );

    try {
      const describeWait = () => `Waiting for ${describeProvider(provider)}`;
      const { device } = await showWhileWaiting(this.runtime, describeWait, provider.read());
      if (device.hasOnboarding) {
        writeAdvice(this.runtime.stderr, ONBOARDING_WARNING, this.runtime);
      }
      return extractDeviceDetails(device);
    } finally {
      await provider.close();
    }
  }

  private warnUnreadable(cause: Advice): void {
    const text = advise`warning: Cannot detect the addresses of this BIG-IP. ${cause}`;
    writeAdvice(this.runtime.stderr, text, this.runtime);
  }
}

function describeSilentUrl(url: string): string {
  return [`No BIG-IP responds at ${url}.`, ...suggestOtherPort(url)].join(' ');
}
