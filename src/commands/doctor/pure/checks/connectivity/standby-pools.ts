import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { CheckContext } from '../../check-context.ts';
import { BREAKS_LATER } from '../../findings.ts';
import { arePoolsKnown } from '../../impact.ts';
import { formatPools } from './pool-members.ts';

/** Reports the pools that clients use on an active unit, and that its standby peer does not have. CIS writes to only one unit. */
export function checkStandbyHasPools(standby: Traffic, context: CheckContext): void {
  const { trafficByBigip, observed, report } = context;
  const { name } = standby.bigip;
  if (standby.isActive || !arePoolsKnown(name, observed)) return;

  const peerHostnames = standby.device.peers.map(({ hostname }) => hostname);
  const activePeers = [...trafficByBigip.values()].filter(
    ({ isActive, device }) => isActive && peerHostnames.includes(device.hostname),
  );
  const standbyPools = new Set(standby.pools.map(({ path }) => path));
  const missingPools = activePeers
    .flatMap(({ ownPools }) => ownPools)
    .filter(
      ({ members, virtualServers }) =>
        members.length > 0 && virtualServers.some(({ isEnabled }) => isEnabled),
    )
    .map(({ path }) => path)
    .filter((path) => !standbyPools.has(path));
  if (missingPools.length === 0) return;

  const activeNames = truncatedList(activePeers.map(({ bigip }) => bigip.name));
  report.problem('bigip-pools', {
    message: `${name} is missing ${formatPools([...new Set(missingPools)])}, which clients use on ${activeNames}.`,
    subjects: [name],
    advice: `Check the ConfigSync status with \`tmsh show cm sync-status\`, and synchronize the device group from ${activeNames}.`,
    impact: BREAKS_LATER,
  });
}
