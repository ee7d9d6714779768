import { getLeaseProviderName, getObservedLeases } from '../../leases/leases.ts';
import { resolveSite } from '../../leases/resolve-site.ts';
import { listRecordedEntries, type RollbackRecord } from '../../model/backup.ts';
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
import { checkKeptTunnels } from './kept-tunnels.ts';
import { planAnnotationRollback } from './node-rollback.ts';
import { recordReplacedAddresses } from './replaced-lists.ts';
import { addTunnelDependencies } from './tunnel-dependencies.ts';
import { alignLeasesWithTunnelMacs } from './tunnel-macs.ts';

/**
 * Plans the rollback of the changes that earlier runs made on BIG-IPs and to the annotations of Nodes.
 *
 * @param assumesInterruption true if an earlier attempt counts as interrupted. Otherwise, only unsaved changes on a BIG-IP show that.
 */
export function planObjectRollback(
  records: readonly RollbackRecord[],
  declaredSite: Site | null,
  observed: ObservedState,
  assumesInterruption = false,
): Plan {
  const annotationPlan = planAnnotationRollback(records, declaredSite, observed);
  if (declaredSite === null) return annotationPlan;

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
    const isUnfinished = isRunUnfinished || input.unsaved !== null || assumesInterruption;
    backups.set(bigip.name, compareDeviceWithBackup(entries, input, isUnfinished));
  }

  const devicesPlan = mergePlans(
    [...backups.values()].map((backup) => planBigipRollback(backup, backups, observed)),
  );
  return mergePlans([
    annotationPlan,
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

  // If ConfigSync for tunnels were turned on again, it would delete or copy a tunnel that is not rolled back.
  const changesConfigsync = steps.some(({ target }) => target === 'db');
  const configsyncWarning = changesConfigsync
    ? checkForRemainingTunnels(includesAllPeers ? [backup, ...peerBackups] : null)
    : null;
  const safeSteps = configsyncWarning ? steps.filter(({ target }) => target !== 'db') : steps;
  return buildPlanFromSteps(input, safeSteps, [
    ...findings,
    ...checkRollbackForWrongCluster(input, safeSteps),
    ...(configsyncWarning ? [configsyncWarning] : []),
  ]);
}

/**
 * Warns that ConfigSync for tunnels stays off if a unit of the HA pair may keep its tunnel. Returns null if none does.
 *
 * @param units null if a unit is not rolled back in this run
 */
function checkForRemainingTunnels(units: readonly DeviceBackup[] | null): Finding | null {
  const warn = (reason: string, fix: string) => {
    const message = `${TUNNEL_CONFIGSYNC_VARIABLE} stays disabled, because ${reason}`;
    return liveWarning('configsync-carries-tunnels', TUNNEL_CONFIGSYNC_VARIABLE, message, fix);
  };
  if (units === null) {
    return warn(
      'the HA peer may still have a tunnel. Otherwise, ConfigSync would copy that tunnel to this unit or delete it from the peer.',
      'Restore the backups of both units of the HA pair in one command.',
    );
  }

  const unitWithTunnel = units.find(({ objects }) =>
    objects.modifiedObjects.some(({ target }) => target === 'tunnel'),
  );
  if (unitWithTunnel === undefined) return null;
  return warn(
    `${unitWithTunnel.input.bigip.name} keeps its tunnel. ConfigSync would copy that tunnel to the other unit, or delete it.`,
    'If that tunnel is unused, delete it, and run this command again.',
  );
}

/**
 * Makes each lease wait for the rollback of its tunnel, and gives it the tunnel's MAC, because a recreated tunnel has a new MAC. It also
 * lists the addresses that the plan replaces.
 *
 * @throws CliError if the plan creates a tunnel whose lease could not be read, because nodes would keep sending to the old MAC
 */
export function makeLeasesFollowTunnels(
  plan: Plan,
  records: readonly RollbackRecord[],
  site: Site | null,
  observed: ObservedState,
): Plan {
  const leaseResult = observed[getLeaseProviderName(site)];
  if (leaseResult.state === 'failed' && includesTunnelCreation(plan)) throw leaseResult.why;
  const alignedPlan = alignLeasesWithTunnelMacs(plan, records, site, observed);
  const listedPlan = recordReplacedAddresses(alignedPlan, observed);
  const orderedPlan = addTunnelDependencies(listedPlan, records, site, observed);
  const errors = checkKeptTunnels(orderedPlan, records, observed);
  return { ...orderedPlan, findings: [...orderedPlan.findings, ...errors] };
}
