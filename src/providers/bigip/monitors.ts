// Finds the monitors that prove less than a connection does. A UDP monitor without a receive string is assumed to fail only on an ICMP
// error, so it can stay up while nothing replies. An ICMP monitor does not test the member's port.

import { getObjectName } from '../../core/model/bigip/full-paths.ts';
import type { PoolMember } from '../../core/model/bigip/objects.ts';
import type { DeviceReader } from './client.ts';
import { getStringField } from './objects.ts';
import type { RestObject } from './reply.ts';
import { ICMP_MONITORS_URL, UDP_MONITORS_URL } from './urls.ts';

/** Matches the common built-in monitors, which cannot be modified. */
const BUILT_IN_MONITOR = /^\/Common\/(udp|tcp|tcp_half_open|http|https|gateway_icmp)$/;

const MONITOR_TYPES = ['udp', 'tcp', 'http', 'https', 'icmp'];

/** The full paths of the monitors of each weak kind. */
export interface WeakMonitors {
  readonly udp: ReadonlySet<string>;
  readonly icmp: ReadonlySet<string>;
}

/** Finds the weak monitors of some pools and members. If the monitors cannot be read, their names decide. */
export async function readWeakMonitors(
  client: DeviceReader,
  poolsAndMembers: readonly RestObject[],
): Promise<WeakMonitors> {
  const monitors = [...new Set(poolsAndMembers.flatMap(listMonitors))];
  const hasCustomMonitor = monitors.some((path) => !BUILT_IN_MONITOR.test(path));

  const selectMonitors = async (type: string, url: string) => {
    const definitions = hasCustomMonitor ? await client.listIfAvailable(url) : null;
    // A complete list contains at least the built-in monitor of its type.
    if (!definitions?.length) return new Set(monitors.filter((path) => guessType(path) === type));
    return new Set(
      definitions
        .filter((monitor) => ['', 'none'].includes(getStringField(monitor, 'recv')))
        .map((monitor) => getStringField(monitor, 'fullPath')),
    );
  };
  const [udp, icmp] = await Promise.all([
    selectMonitors('udp', UDP_MONITORS_URL),
    selectMonitors('icmp', ICMP_MONITORS_URL),
  ]);
  return { udp, icmp };
}

/** Says whether the monitor rule of a pool or member is weak. */
export function classifyMonitorRule(
  poolOrMember: RestObject,
  { udp, icmp }: WeakMonitors,
): Pick<PoolMember, 'hasUdpMonitor' | 'hasIcmpMonitor'> {
  const monitors = listMonitors(poolOrMember);
  if (monitors.length === 0) return {};
  if (monitors.every((monitor) => udp.has(monitor))) return { hasUdpMonitor: true };

  const [, minimum] = /^\s*min (\d+) of/.exec(getStringField(poolOrMember, 'monitor')) ?? [];
  const requiredCount = minimum === undefined ? monitors.length : Number(minimum);
  const icmpCount = monitors.filter((monitor) => icmp.has(monitor)).length;
  return icmpCount >= requiredCount ? { hasIcmpMonitor: true } : {};
}

/** Lists the monitors in the rule of a pool or member, such as `/Common/a and /Common/b` or `min 1 of { /Common/a /Common/b }`. */
function listMonitors(poolOrMember: RestObject): readonly string[] {
  return getStringField(poolOrMember, 'monitor').match(/\/[^\s{}]+/g) ?? [];
}

/** The last type in a name counts, because the name may start with that of a Service, such as `udp-echo`. */
function guessType(path: string): string | undefined {
  const words = getObjectName(path)
    .toLowerCase()
    .split(/[^a-z]+/);
  return words.findLast((word) => MONITOR_TYPES.includes(word));
}
