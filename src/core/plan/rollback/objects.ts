import { getLeaseProviderName, getObservedLeases } from '../../leases/leases.ts';
import { resolveSite } from '../../leases/resolve-site.ts';
import { listRecordedEntries, type RollbackRecord } from '../../model/backup.ts';
import { listTunnelSelfIps } from '../../model/bigip/device-state.ts';
import { TUNNEL_CONFIGSYNC_VARIABLE } from '../../model/bigip/objects.ts';
import { mergePlans, type Plan } from '../../model/change.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import type { ObservedState } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import { blockActiveUnitsIfStandbyIsBlocked, findHaPeers } from '../bigip/ha-pair.ts';
import { buildDevicePlanInput, buildPlanFromSteps } from '../bigip/plan-device.ts';
import { includesTunnelCreation } from '../bigip/vxlan/tunnel-bigip.ts';
import type { DeviceBackup } from './bigip/rollback.ts';
import { compareDeviceWithBackup, planDeviceRollback } from './bigip/rollback.ts';
import { checkRollbackForWrongCluster } from './bigip/wrong-cluster.ts';
import { planAnnotationRollback } from './node-rollback.ts';
import { recordReplacedAddresses } from './replaced-lists.ts';
import { alignLeasesWithTunnelMacs } from './tunnel-macs.ts';

/**
 * Plans the rollback of the changes that earlier runs made on BIG-IPs and to the annotations of Nodes.
 *
 * @param interruptedProviders the providers on which an earlier attempt at this rollback may have stopped halfway
 */
export function planObjectRollback(
  records: readonly RollbackRecord[],
  declaredSite: Site | null,
  observed: ObservedState,
  interruptedProviders: readonly string[] = [],
): Plan {
  if (declaredSite === null) return planAnnotationRollback(records, observed);
  const site = resolveSite(declaredSite, observed);
  const leases = getObservedLeases(observed, site);
  const backups = new Map<string, DeviceBackup>();
  for (const bigip of site.bigips) {
    const input = buildDevicePlanInput(observed, bigip, site, leases);
    const entries = listRecordedEntries(records, bigip.name);
    if (input === null || entries.length === 0) continue;

    const isRunUnfinished = records.some(
      ({ place, origin }) => place === bigip.name && Boolean(origin?.pending?.length),
    );
    // A self IP on the tunnel shows that the interrupted rollback has not deleted it, or that a later run has repaired the tunnel.
    const isRollbackUnfinished =
      interruptedProviders.includes(bigip.name) && listTunnelSelfIps(input.device).length === 0;
    const isUnfinished = isRunUnfinished || isRollbackUnfinished;
    backups.set(bigip.name, compareDeviceWithBackup(entries, input, isUnfinished));
  }

  const devicesPlan = mergePlans(
    [...backups.values()].map((backup) => planBigipRollback(backup, backups, observed)),
  );
  return mergePlans([
    planAnnotationRollback(records, observed),
    // The units of an HA pair are rolled back together. For example, enabling ConfigSync for tunnels again is safe only if both
    // units are rolled back.
    blockActiveUnitsIfStandbyIsBlocked(devicesPlan, observed),
  ]);
}

function planBigipRollback(
  backup: DeviceBackup,
  backupsByName: ReadonlyMap<string, DeviceBackup>,
  observed: ObservedState,
): Plan {
  const { input } = backup;
  const peerNames = findHaPeers(input.bigip.name, observed);
  const peerBackups = peerNames?.flatMap((name) => backupsByName.get(name) ?? []) ?? [];
  const includesAllPeers = peerBackups.length === peerNames?.length;
  const { steps, findings } = planDeviceRollback(backup, includesAllPeers ? peerBackups : null);

  // If ConfigSync for tunnels were turned on again, it would delete or copy the tunnel of a peer that is not rolled back.
  const skippedSteps = includesAllPeers ? [] : steps.filter(({ target }) => target === 'db');
  const safeSteps = steps.filter((step) => !skippedSteps.includes(step));
  return buildPlanFromSteps(input, safeSteps, [
    ...findings,
    ...checkRollbackForWrongCluster(input, safeSteps),
    ...skippedSteps.map(createConfigsyncWarning),
  ]);
}

function createConfigsyncWarning(): Finding {
  const message = `${TUNNEL_CONFIGSYNC_VARIABLE} stays disabled, because the HA peer may still have a tunnel. Otherwise, ConfigSync would copy that tunnel to this unit or delete it from the peer.`;
  const fix = 'Restore the backups of both units of the HA pair in one command.';
  return liveWarning('configsync-carries-tunnels', TUNNEL_CONFIGSYNC_VARIABLE, message, fix);
}

/**
 * Gives each lease the MAC of its rolled-back tunnel, because a recreated tunnel has a new MAC. It then lists the addresses that the
 * plan replaces.
 *
 * @throws CliError if the plan creates a tunnel whose lease could not be read, because nodes would keep sending to the old MAC
 */
export function alignLeasesWithRestoredTunnels(
  plan: Plan,
  records: readonly RollbackRecord[],
  site: Site | null,
  observed: ObservedState,
): Plan {
  const leaseResult = observed[getLeaseProviderName(site)];
  if (leaseResult.state === 'failed' && includesTunnelCreation(plan)) throw leaseResult.why;
  const alignedPlan = alignLeasesWithTunnelMacs(plan, records, site, observed);
  return recordReplacedAddresses(alignedPlan, observed);
}
