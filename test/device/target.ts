/** Decides from the environment whether the suite runs against a real BIG-IP, and against which. */
import path from 'node:path';
import { CliError } from '../../src/core/model/errors.ts';
import { parseFingerprint } from '../../src/core/site/read-management.ts';
import type { DeviceAccess } from '../../src/providers/bigip/connection.ts';
import type { Clock } from '../../src/util/clock.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

export interface Target {
  readonly access: DeviceAccess;
  /** The hostname that the BIG-IP must report before anything is written. */
  readonly hostname: string;
  readonly isSimulator: boolean;
}

export const OPT_IN_VARIABLE = 'BIGIP_TEST_HOSTNAME';
export const REQUEST_TIMEOUT_MS = 30_000;

/**
 * Returns the real BIG-IP to test, or null without the opt-in. A URL and credentials are not
 * enough, because they are often exported for other tools and may belong to a production device.
 *
 * @throws CliError if the opt-in is set, but the other variables are missing or invalid
 */
export function readRealTarget(env: Environment, clock: Clock): Target | null {
  const hostname = env[OPT_IN_VARIABLE];
  if (!hostname) return null;

  const requireVariable = (name: string): string => {
    const value = env[name];
    if (value) return value;
    throw new CliError(`${OPT_IN_VARIABLE} is set, but ${name} is not.`, {
      fix: `Set ${name}, or unset ${OPT_IN_VARIABLE} to run against the simulator.`,
    });
  };
  const access: DeviceAccess = {
    url: parseManagementUrl(requireVariable('BIGIP_URL')),
    user: requireVariable('BIGIP_USERNAME'),
    password: requireVariable('BIGIP_PASSWORD'),
    credentialsSource: 'BIGIP_USERNAME and BIGIP_PASSWORD',
    ...readTrustSettings(env),
    insecure: false,
    timeout: REQUEST_TIMEOUT_MS,
    clock,
  };
  return { access, hostname, isSimulator: false };
}

function parseManagementUrl(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url?.protocol === 'https:' && url.href === `${url.origin}/`) return url.origin;
  // The value is not quoted, because it may contain a password.
  throw new CliError('BIGIP_URL is not a management URL.', {
    fix: 'Use the form https://HOST or https://HOST:PORT, without credentials or a path.',
  });
}

function readTrustSettings(env: Environment): Pick<DeviceAccess, 'ca' | 'fingerprint'> {
  const { BIGIP_CA, BIGIP_FINGERPRINT, INIT_CWD = '.' } = env;
  if (BIGIP_CA && BIGIP_FINGERPRINT) {
    throw new CliError('BIGIP_CA and BIGIP_FINGERPRINT cannot both be set.', {
      fix: 'Unset one of them.',
    });
  }
  const fingerprint = BIGIP_FINGERPRINT ? parseFingerprint(BIGIP_FINGERPRINT) : null;
  if (BIGIP_FINGERPRINT && fingerprint === null) {
    throw new CliError('BIGIP_FINGERPRINT is not a SHA-256 certificate fingerprint.', {
      fix: 'Use the 32 hexadecimal octets that `openssl x509 -noout -fingerprint -sha256` prints.',
    });
  }
  // npm changes the working directory, and stores the user's in INIT_CWD.
  return { ca: BIGIP_CA ? path.resolve(INIT_CWD, BIGIP_CA) : null, fingerprint };
}
