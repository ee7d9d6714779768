import type { DeviceState } from '../../core/model/bigip/device-state.ts';
import { CliError, EXIT, usageError } from '../../core/model/errors.ts';
import { readManagementSection } from '../../core/site/read-management.ts';
import { resolveDeviceNames } from '../../core/site/route-domain.ts';
import {
  type BigIp,
  DEFAULT_DEVICE_NAMES,
  type DeviceNames,
  type ManagementEndpoint,
} from '../../core/site/site.ts';
import {
  type BigipFlags,
  canGetBigipCredentials,
  createBigipProviderFactory,
  NO_CREDENTIALS_REASON,
  skipForMissingCredentials,
  warnAboutInsecureTls,
} from '../../engine/connect/bigips.ts';
import { describeProvider, openForReading, type ProviderSlot } from '../../engine/providers.ts';
import { parseTimeout } from '../../io/command-line/duration.ts';
import { canPrompt, type Runtime } from '../../io/output/runtime.ts';
import { showWhileWaiting } from '../../io/output/terminal/progress.ts';
import { fetchServerCertificate } from '../../providers/bigip/connection.ts';
import { DeviceError } from '../../providers/bigip/errors.ts';
import { BigipProvider } from '../../providers/bigip/provider.ts';
import { formatShellOption } from '../../util/shell-quote.ts';
import { type InitOptions, parseBigipOption } from '../init/pure/options.ts';
import { describeUntrustedCertificate } from '../init/pure/untrusted-certificate.ts';
import { confirmCertificate } from '../init/wizard/confirm-certificate.ts';
import { BIGIP_CA_ADVICE } from './mistaken-flags.ts';

const UNTRUSTED_CERTIFICATE =
  "Cannot verify the BIG-IP's certificate, so no credentials were sent.";

interface UntrustedCertificate {
  readonly url: string;
  readonly fingerprint: string;
  /** The BIG-IP's value of `--bigip`, with the fingerprint added. */
  readonly pinnedFlagValue: string;
}

/** Connects to the BIG-IPs named by `doctor --bigip`. One login and one read serve both to generate a site file in memory, and to run the checks. */
export class ExistingBigips {
  readonly flags: BigipFlags & Pick<InitOptions, 'bigip'>;
  readonly runtime: Runtime;
  readonly #endpoints: readonly ManagementEndpoint[];
  readonly #createProvider: ReturnType<typeof createBigipProviderFactory>;
  /** The errors of the last `read`, by management URL. */
  readonly #errors = new Map<string, CliError>();
  /** The providers of the last `read`, by management URL. They stay logged in until `open` or `close` is called. */
  readonly #discoverers = new Map<string, BigipProvider>();
  readonly #removeExitHandler: () => void;

  /** @throws CliError (exit 64) if a flag has no valid management URL */
  constructor(flags: BigipFlags & Pick<InitOptions, 'bigip'>, runtime: Runtime) {
    this.flags = flags;
    this.runtime = runtime;
    this.#endpoints = (flags.bigip ?? []).map(parseEndpoint);
    this.#createProvider = createBigipProviderFactory(flags, runtime.cwd, runtime, {
      hasWarnedAboutInsecure: true,
    });
    this.#removeExitHandler = runtime.beforeExit(() => this.logOut());
  }

  /** True if a BIG-IP has rejected the credentials. The caller must then stop retrying, because that could lock the account. */
  get isLoginRefused(): boolean {
    return this.#errors
      .values()
      .some((error) => error instanceof DeviceError && error.kind === 'refused-login');
  }

  /** Reads the BIG-IPs in parallel, and returns those that could be read, by management URL. */
  async read(): Promise<ReadonlyMap<string, DeviceState>> {
    const devicesByUrl = new Map<string, DeviceState>();
    this.#errors.clear();
    await this.logOut();
    if (!canGetBigipCredentials(this.flags, this.runtime)) return devicesByUrl;

    const readDevice = async (management: ManagementEndpoint) => {
      const { url } = management;
      const provider = this.createProvider(url, DEFAULT_DEVICE_NAMES, management, false);
      this.#discoverers.set(url, provider);
      try {
        const describeWait = () => `Waiting for ${describeProvider(provider)}`;
        devicesByUrl.set(
          url,
          await showWhileWaiting(this.runtime, describeWait, provider.discover()),
        );
      } catch (error) {
        if (!(error instanceof CliError) || error.exit === EXIT.interrupted) throw error;
        this.#errors.set(url, error);
      }
    };
    const endpointsByUrl = new Map(this.#endpoints.map((endpoint) => [endpoint.url, endpoint]));
    await Promise.all([...endpointsByUrl.values()].map(readDevice));
    return devicesByUrl;
  }

  /** Creates a read-only client for a BIG-IP. If the last `read` of that BIG-IP failed, the client throws the same error without connecting. */
  open(bigip: BigIp): ProviderSlot<BigipProvider> {
    const { name, mode, management } = bigip;
    if (management === null) return { skipped: NO_CREDENTIALS_REASON };
    if (!canGetBigipCredentials(this.flags, this.runtime)) {
      return skipForMissingCredentials(management.url, this.runtime);
    }

    const provider = this.createProvider(
      name,
      resolveDeviceNames(bigip),
      management,
      mode === 'vxlan',
    );
    const error = this.#errors.get(management.url);
    if (error === undefined) {
      const discoverer = this.#discoverers.get(management.url);
      if (discoverer) provider.takeOver(discoverer);
      return openForReading(provider);
    }
    const failingAccess = { ...provider.access, getCredentials: () => Promise.reject(error) };
    return openForReading(new BigipProvider(failingAccess, management.url));
  }

  /** Logs out of the BIG-IPs that were read but never opened. */
  async close(): Promise<void> {
    await this.logOut();
    this.#removeExitHandler();
  }

  private async logOut(): Promise<void> {
    await Promise.all([...this.#discoverers.values()].map((provider) => provider.close()));
  }

  /** Creates a BIG-IP client that does not require the tunnel's MAC address, which only the Administrator role can read. */
  private createProvider(
    name: string,
    names: DeviceNames,
    management: ManagementEndpoint,
    needsTunnel: boolean,
  ): BigipProvider {
    return this.#createProvider({ name, names, management, needsMac: false, needsTunnel });
  }
}

/**
 * Ensures that every BIG-IP's certificate can be verified, before any credentials are sent. At a terminal, the user can accept an
 * untrusted certificate.
 *
 * @returns the values of `--bigip`, with the fingerprints of the accepted certificates added
 * @throws CliError (exit 64) if a certificate is neither trusted nor accepted
 */
export async function requireTrustedCertificates(
  flags: BigipFlags & Pick<InitOptions, 'bigip' | 'cacert'>,
  runtime: Runtime,
): Promise<string[]> {
  const flagValues = [...(flags.bigip ?? [])];
  const endpoints = flagValues.map((flagValue) => ({ ...parseEndpoint(flagValue), flagValue }));
  if (flags.insecure) {
    for (const { url } of endpoints) warnAboutInsecureTls('this BIG-IP', url, runtime);
    return flagValues;
  }

  const timeout = parseTimeout(flags.timeout);
  const certificates = await Promise.all(
    endpoints.map((endpoint) => findUntrustedCertificate(endpoint, timeout)),
  );
  const untrustedCertificates = certificates.filter((certificate) => certificate !== null);
  if (untrustedCertificates.length > 0 && !canPrompt(runtime)) {
    const caNote = flags.cacert ? [`--cacert applies only to etcd. ${BIGIP_CA_ADVICE}`] : [];
    const fixes = [...caNote, ...untrustedCertificates.map(explainPinning)];
    throw usageError(UNTRUSTED_CERTIFICATE, fixes.join('\n'));
  }

  for (const { url, fingerprint } of untrustedCertificates) {
    if (await confirmCertificate(url, fingerprint, { scope: 'this-run' }, runtime)) continue;
    throw usageError(
      UNTRUSTED_CERTIFICATE,
      'If a private CA has signed the certificate, pass --bigip URL,ca=FILE.',
    );
  }
  return flagValues.map((flagValue, index) => certificates[index]?.pinnedFlagValue ?? flagValue);
}

async function findUntrustedCertificate(
  endpoint: ManagementEndpoint & { readonly flagValue: string },
  timeout: number,
): Promise<UntrustedCertificate | null> {
  const { url, flagValue } = endpoint;
  if (endpoint.ca !== null || endpoint.fingerprint !== null) return null;
  const certificate = await fetchServerCertificate(url, timeout);
  if (certificate === null || certificate.isTrusted) return null;

  const { fingerprint } = certificate;
  return { url, fingerprint, pinnedFlagValue: `${flagValue},fingerprint=${fingerprint}` };
}

function explainPinning({ url, fingerprint, pinnedFlagValue }: UntrustedCertificate): string {
  const flag = formatShellOption('bigip', pinnedFlagValue);
  return `${describeUntrustedCertificate(url, fingerprint)}\nIf they match, pass:\n  ${flag}`;
}

function parseEndpoint(flagValue: string): ManagementEndpoint {
  const { management: url, ca, fingerprint } = Object.fromEntries(parseBigipOption(flagValue));
  const { management, findings } = readManagementSection({ url, ca, fingerprint }, '');
  const [finding] = findings;
  if (finding) throw usageError(`Invalid --bigip. ${finding.message}`, finding.fix);
  if (management !== null) return management;
  throw usageError(
    `--bigip ${flagValue} has no management URL.`,
    'Start the value with the URL, as in --bigip https://10.1.1.245.',
  );
}
