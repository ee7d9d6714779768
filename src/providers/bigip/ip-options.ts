// Creating a VXLAN tunnel can switch on `accept-ip-options` for the whole BIG-IP. F5 Declarative Onboarding 1.36 resets the setting
// after each tunnel for that reason. The reset only undoes a side effect of an approved change, so it is the one write that is not
// part of a plan, and does not pass the safety gate.

import type { DeviceChange } from '../../core/model/change.ts';
import type { WriteResult } from '../../core/model/state.ts';
import type { DeviceClient } from './client.ts';
import { ignoreDeviceError } from './errors.ts';
import { TRAFFIC_CONTROL_URL } from './urls.ts';

const RESET_COMMAND = 'tmsh modify ltm global-settings traffic-control accept-ip-options disabled';

/**
 * Runs `write`, and switches `accept-ip-options` off again if creating a tunnel has switched it on. That also happens after a failed
 * write, which the BIG-IP may have applied. The result has a warning if the setting may still be on.
 */
export async function keepIpOptionsOff(
  client: DeviceClient,
  { target, action, place, object }: DeviceChange,
  write: () => Promise<WriteResult>,
): Promise<WriteResult> {
  const createsTunnel = target === 'tunnel' && action === 'create';
  if (!createsTunnel) return write();

  const wasOff = await isKnownOff(client);
  const result = await write();
  if (!wasOff || (await switchOffIfOn(client))) return result;

  const warning = `Creating ${object} may have switched on accept-ip-options for all of ${place}, and flannel-bigip could not switch it off again. Run this command on the BIG-IP: ${RESET_COMMAND} && tmsh save sys config`;
  return { ...result, warning: result.warning ? `${result.warning} ${warning}` : warning };
}

/** Returns whether the setting is known to be off afterwards. */
async function switchOffIfOn(client: DeviceClient): Promise<boolean> {
  const settings = await client.get(TRAFFIC_CONTROL_URL).catch(ignoreDeviceError);
  const value = settings?.['acceptIpOptions'];
  if (value !== 'enabled') return value === 'disabled';

  await client
    .write('PATCH', TRAFFIC_CONTROL_URL, { acceptIpOptions: 'disabled' })
    .catch(ignoreDeviceError);
  // A write whose reply was lost may have succeeded.
  return isKnownOff(client);
}

/** The request is not repeated, so that a BIG-IP that does not show the setting delays no run. */
async function isKnownOff(client: DeviceClient): Promise<boolean> {
  const settings = await client
    .get(TRAFFIC_CONTROL_URL, { isOptional: true })
    .catch(ignoreDeviceError);
  return settings?.['acceptIpOptions'] === 'disabled';
}
