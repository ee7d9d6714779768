import { describePoolMembers } from './pool-members.ts';
import type { JsonFields } from './types.ts';

const PACKETS_PER_READ = 10;

const REASON_BY_MONITOR_STATUS: Readonly<Record<string, string>> = {
  unchecked: 'Pool member does not have service checking enabled',
  up: 'Pool member is available',
  down: 'Pool member has been marked down by a monitor',
  'address-down': 'Parent down',
  'user-down': 'Forced down',
};

/**
 * Returns the statistics of a pool's members in the format of iControl REST. `TestMember` in `applications.ts` describes the fields
 * with which a test controls them.
 *
 * @param time how often the pool's statistics were read
 */
export function memberStats(name: string, pool: JsonFields, time: number): object {
  const entries = describePoolMembers(pool).map((member) => {
    const { address, state, connections = 0, traffic, isNodeDown, downReason } = member;
    const busyTime = Math.min(time, Number(member['busyReads'] ?? time));
    const newPackets = traffic
      ? busyTime * Number(member['packetsPerRead'] ?? PACKETS_PER_READ)
      : 0;
    const newReplies = traffic === 'both' ? newPackets : 0;
    const newConnections = traffic && traffic !== 'resets' ? busyTime : 0;
    const monitorStatus = isNodeDown ? 'address-down' : String(state);
    const stats = {
      addr: { description: address },
      port: { value: Number(/[.:](\d+)$/.exec(String(member['name']))?.[1] ?? 0) },
      monitorStatus: { description: monitorStatus },
      'serverside.pktsIn': { value: 5 * Number(connections) + newPackets },
      'serverside.pktsOut': { value: 6 * Number(connections) + newReplies },
      'serverside.totConns': { value: Number(connections) + newConnections },
      'status.statusReason': {
        description: downReason ?? REASON_BY_MONITOR_STATUS[monitorStatus] ?? '',
      },
    };
    const url = `https://localhost/mgmt/tm/ltm/pool/${name}/members/~Common~${member['name']}/stats`;
    return [url, { nestedStats: { entries: stats } }];
  });
  return { entries: Object.fromEntries(entries) };
}
