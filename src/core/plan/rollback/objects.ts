import { getObservedLeases } from '../../leases/leases.ts';
import { resolveSite } from '../../leases/resolve-site.ts';
import { listRecordedEntries, type RollbackRecord } from '../../model/backup.ts';
import { TUNNEL_CONFIGSYNC_VARIABLE } from '../../model/bigip/objects.ts';
import { isEtcdChange, mergePlans, type Plan } from '../../model/change.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import type { ObservedState } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import { planApply } from '../apply.ts';
import { blockActiveUnitsIfStandbyIsBlocked, findHaPeers } from '../bigip/ha-pair.ts';
import { buildDevicePlanInput, buildPlanFromSteps } from '../bigip/plan-device.ts';
import { simulateChanges } from '../bigip/simulate.ts';
import type { DeviceBackup } from './bigip/rollback.ts';
import { compareDeviceWithBackup, planDeviceRollback } from './bigip/rollback.ts';
import { checkRollbackForWrongCluster } from './bigip/wrong-cluster.ts';
import { simulateKeyChanges } from './etcd/run-rollback.ts';
import { planAnnotationRollback } from './node-rollback.ts';

/** Plans the rollback of the changes that earlier runs made on BIG-IPs and to the annotations of Nodes. */
export function planObjectRollback(
  records: readonly RollbackRecord[],
  declaredSite: Site,
  observed: ObservedState,
): Plan {
  const site = resolveSite(declaredSite, observed);
  const leases = getObservedLeases(observed, site);
  const backups = new Map<string, DeviceBackup>();
  for (const bigip of site.bigips) {
    const input = buildDevicePlanInput(observed, bigip, site, leases);
    const entries = listRecordedEntries(records, bigip.name);
    if (input !== null && entries.length > 0)
      backups.set(bigip.name, compareDeviceWithBackup(entries, input));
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
    ...checkRollbackForWrongCluster(input, safeSteps, observed),
    ...skippedSteps.map(createConfigsyncWarning),
  ]);
}

function createConfigsyncWarning(): Finding {
  const message = `${TUNNEL_CONFIGSYNC_VARIABLE} stays disabled, because the HA peer may still have a tunnel. Otherwise, ConfigSync would copy that tunnel to this unit or delete it from the peer.`;
  const fix = 'Restore the backups of both units of the HA pair in one command.';
  return liveWarning('configsync-carries-tunnels', TUNNEL_CONFIGSYNC_VARIABLE, message, fix);
}

/** Adds a warning if the next `apply` would revert the rollback, because the site file still declares the rolled-back state. */
export function warnIfStillDeclared(plan: Plan, site: Site, observed: ObservedState): Plan {
  if (plan.changes.length === 0 || !wouldApplyUndoRollback(plan, site, observed)) return plan;
  return { ...plan, findings: [...plan.findings, createStillInSiteFileWarning()] };
}

function wouldApplyUndoRollback({ changes }: Plan, site: Site, observed: ObservedState): boolean {
  if (changes.some(({ kind }) => kind === 'node')) return true;

  const deviceChanges = changes.filter((change) => change.kind === 'device');
  const bigipsAfter = [...observed.bigips].map(([name, result]): [string, typeof result] => {
    if (result.state !== 'read') return [name, result];
    const device = simulateChanges(
      result.value.device,
      deviceChanges.filter(({ place }) => place === name),
    );
    return [name, { ...result, value: { device, unsaved: null } }];
  });
  const { etcd } = observed;
  const keyChanges = changes.filter(isEtcdChange);
  const etcdAfter =
    etcd.state === 'read'
      ? { ...etcd, value: { ...etcd.value, keys: simulateKeyChanges(etcd.value.keys, keyChanges) } }
      : etcd;

  const observedAfter = { ...observed, etcd: etcdAfter, bigips: new Map(bigipsAfter) };
  const changedProviders = new Set(changes.map(({ place }) => place));
  const { changes: nextChanges } = planApply(site, observedAfter, (name) =>
    changedProviders.has(name),
  );
  return nextChanges.length > 0;
}

function createStillInSiteFileWarning(): Finding {
  const message =
    'The site file still declares the changes that are being rolled back. The next `apply`, or a running `watch`, will make them again.';
  const fix =
    'Before you roll back, stop `watch` or remove these changes from its site file. If `watch` runs as a systemd service, it reads /etc/flannel-bigip/site.yaml. If it runs from the Helm chart, set the value paused to true.';
  return liveWarning('still-declared', undefined, message, fix);
}
