import { groupBy } from '../../util/group-by.ts';
import { truncatedList } from '../../util/wording.ts';
import type { ManagedAnnotation } from '../flannel/annotations.ts';
import { getObservedLeases } from '../leases/leases.ts';
import { resolveSite } from '../leases/resolve-site.ts';
import { advise, citeCommand } from '../model/advice.ts';
import type { RollbackEntry, RollbackRecord } from '../model/backup.ts';
import { TUNNEL_CONFIGSYNC_VARIABLE } from '../model/bigip/objects.ts';
import { EMPTY_PLAN, mergePlans, type Plan } from '../model/change.ts';
import { type Finding, liveWarning } from '../model/finding.ts';
import type { ObservedState } from '../model/state.ts';
import { MAC_FROM_DEVICE, type Site } from '../site/site.ts';
import { planApply } from './apply.ts';
import { blockActiveUnitsIfStandbyIsBlocked, findHaPeers } from './bigip/ha-pair.ts';
import { buildDevicePlanInput, buildPlanFromSteps } from './bigip/plan-device.ts';
import type { DeviceBackup } from './bigip/rollback/rollback.ts';
import { compareDeviceWithBackup, planDeviceRollback } from './bigip/rollback/rollback.ts';
import { checkRollbackForWrongCluster } from './bigip/rollback/wrong-cluster.ts';
import { simulateChanges } from './bigip/simulate.ts';
import { buildNodeChange } from './nodes/annotations.ts';

/** Plans the rollback of the changes that earlier runs made on BIG-IPs and Nodes. */
export function planObjectRollback(
  records: readonly RollbackRecord[],
  declaredSite: Site,
  observed: ObservedState,
): Plan {
  const oldestFirst = records.toSorted((a, b) => (a.createdAt < b.createdAt ? -1 : 1));
  const recordsByProvider = groupBy(oldestFirst, ({ place }) => place);
  const listEntries = (providerName: string) =>
    (recordsByProvider.get(providerName) ?? []).flatMap(({ objects }) => objects);

  const site = resolveSite(declaredSite, observed);
  const leases = getObservedLeases(observed, site);
  const backups = new Map<string, DeviceBackup>();
  for (const bigip of site.bigips) {
    const input = buildDevicePlanInput(observed, bigip, site, leases);
    const entries = listEntries(bigip.name);
    if (input !== null && entries.length > 0)
      backups.set(bigip.name, compareDeviceWithBackup(entries, input));
  }

  const devicesPlan = mergePlans(
    [...backups.values()].map((backup) => planBigipRollback(backup, backups, observed)),
  );
  const plan = mergePlans([
    planNodesRollback(listEntries('nodes'), observed),
    // The units of an HA pair are rolled back together. For example, enabling ConfigSync for tunnels again is safe only if both
    // units are rolled back.
    blockActiveUnitsIfStandbyIsBlocked(devicesPlan, observed),
  ]);

  if (!wouldApplyUndoRollback(plan, declaredSite, observed)) return plan;
  return mergePlans([plan, { ...EMPTY_PLAN, findings: [createStillInSiteFileWarning()] }]);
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

/** Returns whether the next `apply` would revert the rollback, because the site file still declares the rolled-back state. */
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
  const observedAfter = { ...observed, bigips: new Map(bigipsAfter) };
  const changedProviders = new Set(changes.map(({ place }) => place));
  return planApply(site, observedAfter, (name) => changedProviders.has(name)).changes.length > 0;
}

function createStillInSiteFileWarning(): Finding {
  const message =
    'The site file still declares the changes that are being rolled back. The next `apply`, or a running `watch`, will make them again.';
  const fix =
    'Before you roll back, stop `watch` or remove these changes from its site file. If `watch` runs as a systemd service, it reads /etc/flannel-bigip/site.yaml. If it runs from the Helm chart, set the value paused to true.';
  return liveWarning('still-declared', undefined, message, fix);
}

/** Restores the previous values of Node annotations. An annotation that was modified after the backup is left unchanged. */
function planNodesRollback(entries: readonly RollbackEntry[], { nodes }: ObservedState): Plan {
  const nodesByName = new Map(
    nodes.state === 'read' ? nodes.value.map((node) => [node.name, node]) : [],
  );
  const createdOrDeleted = new Set(
    entries.filter(({ target }) => target === 'node').map(({ object }) => object),
  );
  const modifiedNodes = new Set<string>();

  const changes = [...groupBy(entries, ({ object }) => object)].flatMap(([name, nodeEntries]) => {
    const node = nodesByName.get(name);
    if (node === undefined || createdOrDeleted.has(name)) return [];
    const originalValues = (nodeEntries[0]?.before ?? {}) as Readonly<Record<string, string>>;
    // Backups of earlier releases record only the previous annotation values, not the new ones.
    const writtenValues = nodeEntries.at(-1)?.after as
      | Readonly<Record<string, string | null>>
      | undefined;

    const reversals = Object.keys(writtenValues ?? originalValues).flatMap((annotation) => {
      const current = node.annotations[annotation] ?? null;
      const original = originalValues[annotation] ?? null;
      // The annotation with a new tunnel's MAC is skipped, because `alignLeasesWithTunnelMacs` later sets it to the MAC that the
      // tunnel has after the rollback.
      if (current === original || writtenValues?.[annotation]?.includes(`"${MAC_FROM_DEVICE}"`))
        return [];
      if (writtenValues === undefined || writtenValues[annotation] === current) {
        return [{ annotation: annotation as ManagedAnnotation, before: current, after: original }];
      }
      modifiedNodes.add(name);
      return [];
    });
    return reversals.length === 0 ? [] : [buildNodeChange(node, reversals)];
  });

  const findings = [...createdOrDeleted].map(createBigipNodeWarning);
  if (modifiedNodes.size > 0) findings.push(createModifiedAnnotationsWarning([...modifiedNodes]));
  return {
    ...EMPTY_PLAN,
    changes,
    findings: findings.map((finding) => ({ ...finding, place: 'nodes' })),
  };
}

/** Warns that the creation or deletion of a BIG-IP's Node is not rolled back. The Node has the same name as the BIG-IP. */
function createBigipNodeWarning(name: string): Finding {
  const message = `The placeholder Node ${name} was created or deleted after the backup. \`restore\` does not roll that back.`;
  const fix = advise`If the Node was created, run ${citeCommand('remove', name, '--only', 'nodes')}. If it was deleted, run ${citeCommand('apply')}.`;
  return liveWarning('object-differs', name, message, fix);
}

function createModifiedAnnotationsWarning(nodeNames: readonly string[]): Finding {
  const message = `Annotations on ${truncatedList(nodeNames)} were modified after the backup, and are not rolled back.`;
  return liveWarning('object-differs', nodeNames[0], message);
}
