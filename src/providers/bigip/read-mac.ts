import { type Advice, advise, citeCommand } from '../../core/model/advice.ts';
import type { DeviceState } from '../../core/model/bigip/device-state.ts';
import { parseMac } from '../../util/net/mac.ts';
import { quoteShellWord } from '../../util/shell-quote.ts';
import type { DeviceReader } from './client.ts';
import { DeviceError, ignoreDeviceRejection, isDeviceRejection } from './errors.ts';
import { BASH_URL, objectUrl, tunnelStatsUrl } from './urls.ts';

/** A new tunnel gets its MAC address only after a short delay, so the address is read up to this many times. */
const MAX_POLLS = 30;
const POLL_INTERVAL_MS = 100;

/** Matches a full path without shell metacharacters. */
const SHELL_SAFE_PATH = /^\/[A-Za-z0-9._-]+\/[A-Za-z0-9._-]+$/;

/** Every BIG-IP has this tunnel by default. */
const BUILT_IN_TUNNEL = '/Common/http-tunnel';

/** This `sys db` variable disables the shell for all users. */
const DISABLE_BASH_VARIABLE = 'systemauth.disablebash';

/**
 * Reads a tunnel's MAC by running tmsh in the BIG-IP's shell. If shell access is denied, it falls
 * back to the tunnel's statistics, which may include the MAC.
 *
 * @param tunnel the full path of the tunnel
 * @returns the MAC in lower case with colons, or null if the tunnel has none after a few seconds
 * @throws DeviceError if the user may not use the shell, or the BIG-IP has none (appliance mode)
 */
export async function readTunnelMac(client: DeviceReader, tunnel: string): Promise<string | null> {
  if (!SHELL_SAFE_PATH.test(tunnel))
    throw new Error(
      `Cannot read the MAC of the tunnel ${tunnel}, because its name contains shell metacharacters.`,
    );

  const manualCommand = buildShowCommand(tunnel);
  for (let poll = 0; poll < MAX_POLLS; poll++) {
    if (poll > 0) await client.sleep(POLL_INTERVAL_MS);
    const mac = await readMacOnce(client, tunnel, manualCommand);
    if (mac !== null) return mac;
  }
  return null;
}

/**
 * Checks, before a tunnel is created, that its MAC will be readable. It does so by reading the MAC
 * of a built-in tunnel.
 *
 * @returns `noMac` with the reason and a fix if the MAC will not be readable
 */
export async function checkMacIsReadable(
  client: DeviceReader,
  tunnel: string,
): Promise<Pick<DeviceState, 'noMac'>> {
  const createTunnelFirst = advise`run ${citeCommand('apply', '--only', 'bigip')} to create the tunnel. Then `;
  try {
    await readMacOnce(client, BUILT_IN_TUNNEL, buildShowCommand(tunnel), createTunnelFirst);
    return {};
  } catch (error) {
    if (!isDeviceRejection(error)) throw error;
    const { message, fix = '' } = error;
    return { noMac: { message, fix } };
  }
}

function buildShowCommand(tunnel: string): string {
  return `show net tunnels tunnel ${quoteShellWord(tunnel.replace(/^\/Common\//, ''))} all-properties`;
}

/**
 * Reads the MAC from tmsh or, failing that, from the tunnel's statistics.
 *
 * @param manualCommand the tmsh command that the error tells the user to run instead
 * @param prerequisite what the user must do before running that command
 */
async function readMacOnce(
  client: DeviceReader,
  tunnel: string,
  manualCommand: string,
  prerequisite: Advice = '',
): Promise<string | null> {
  try {
    const reply = await runReadOnlyTmsh(client, buildShowCommand(tunnel));
    const [, mac = ''] = /^\s*MAC Address\s+(\S+)/im.exec(String(reply?.['commandResult'])) ?? [];
    return parseMac(mac);
  } catch (error) {
    if (!isDeviceRejection(error)) throw error;

    const stats = await client.get(tunnelStatsUrl(tunnel)).catch(ignoreDeviceRejection);
    const [mac] = /(?<=")[\da-f]{2}(:[\da-f]{2}){5}(?=")/i.exec(JSON.stringify(stats)) ?? [];
    if (mac !== undefined) return parseMac(mac);

    const settingUrl = objectUrl('db', DISABLE_BASH_VARIABLE);
    const setting = await client.get(settingUrl).catch(ignoreDeviceRejection);
    const isShellDisabled = setting?.['value'] === 'true';
    const reason = isShellDisabled
      ? ` The sys db variable ${DISABLE_BASH_VARIABLE} is true, which disables the shell even for Administrators.`
      : '';
    const accessFix = isShellDisabled
      ? `Set ${DISABLE_BASH_VARIABLE} to false.`
      : 'Use an account with the Administrator role.';
    throw new DeviceError(
      error.kind,
      `Cannot read the tunnel's MAC address. ${error.message}${reason}`,
      {
        fix: advise`${accessFix} Alternatively, ${prerequisite}set vtepMAC in the site file to the MAC address that this tmsh command shows:\n  ${manualCommand}`,
        cause: error,
      },
    );
  }
}

/** Runs a tmsh command that changes nothing, and can therefore be retried if the reply is lost. */
async function runReadOnlyTmsh(client: DeviceReader, command: string) {
  const body = { command: 'run', utilCmdArgs: `-c 'tmsh -c "${command}"'` };
  for (let retries = 0; ; retries++) {
    try {
      return await client.write('POST', BASH_URL, body);
    } catch (error) {
      const isReplyLost = error instanceof DeviceError && error.kind === 'lost';
      if (!isReplyLost || retries === 2) throw error;
    }
  }
}
