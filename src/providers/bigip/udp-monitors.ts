// A UDP monitor without a receive string is assumed to fail only on an ICMP error, so it can stay up while nothing replies.

import { getObjectName } from '../../core/model/bigip/full-paths.ts';
import type { DeviceReader } from './client.ts';
import { getStringField } from './objects.ts';
import type { RestObject } from './reply.ts';
import { UDP_MONITORS_URL } from './urls.ts';

/** Matches the common built-in monitors, which cannot be modified. */
const BUILT_IN_MONITOR = /^\/Common\/(udp|tcp|tcp_half_open|http|https|gateway_icmp)$/;

const MONITOR_TYPES = ['udp', 'tcp', 'http', 'https', 'icmp'];

/** Lists the monitors in the rule of a pool or member, such as `/Common/a and /Common/b` or `min 1 of { /Common/a /Common/b }`. */
export function listMonitors(poolOrMember: RestObject): readonly string[] {
  return getStringField(poolOrMember, 'monitor').match(/\/[^\s{}]+/g) ?? [];
}

/** Selects the UDP monitors that expect no reply. If the monitors cannot be read, their names decide. */
export async function selectUdpMonitors(
  client: DeviceReader,
  monitors: readonly string[],
): Promise<ReadonlySet<string>> {
  const hasCustomMonitor = monitors.some((path) => !BUILT_IN_MONITOR.test(path));
  const definitions = hasCustomMonitor ? await client.listIfAvailable(UDP_MONITORS_URL) : null;
  // A complete list contains at least the built-in UDP monitor.
  if (!definitions?.length) return new Set(monitors.filter(hasUdpName));

  return new Set(
    definitions
      .filter((monitor) => ['', 'none'].includes(getStringField(monitor, 'recv')))
      .map((monitor) => getStringField(monitor, 'fullPath')),
  );
}

/** The last type in a name counts, because the name may start with that of a Service, such as `udp-echo`. */
function hasUdpName(path: string): boolean {
  const words = getObjectName(path)
    .toLowerCase()
    .split(/[^a-z]+/);
  return words.findLast((word) => MONITOR_TYPES.includes(word)) === 'udp';
}
