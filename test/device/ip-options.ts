/**
 * Creating a VXLAN tunnel can switch on the device-wide setting `accept-ip-options`. F5 Declarative Onboarding 1.36 resets it after each
 * tunnel, and so does the suite.
 */
import { getStringField } from '../../src/providers/bigip/objects.ts';
import { TRAFFIC_CONTROL_URL } from '../../src/providers/bigip/urls.ts';
import type { CleanupStep } from './cleanup.ts';
import type { SuiteClient } from './client.ts';

export const IP_OPTIONS_SETTING = 'ltm global-settings traffic-control accept-ip-options';

/** Returns `enabled` or `disabled`, or an empty string if the BIG-IP does not report the setting. */
export async function readAcceptIpOptions(client: SuiteClient): Promise<string> {
  return getStringField((await client.get(TRAFFIC_CONTROL_URL)) ?? {}, 'acceptIpOptions');
}

export function buildIpOptionsResetStep(acceptIpOptions: string): CleanupStep {
  return {
    method: 'PATCH',
    url: TRAFFIC_CONTROL_URL,
    body: { acceptIpOptions },
    object: IP_OPTIONS_SETTING,
    tmsh: `modify ${IP_OPTIONS_SETTING} ${acceptIpOptions}`,
  };
}
