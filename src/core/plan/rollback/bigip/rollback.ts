import { truncatedList } from '../../../../util/wording.ts';
import { filterPodLeases } from '../../../leases/bigip-lease.ts';
import type { RollbackEntry } from '../../../model/backup.ts';
import { parseRouteDomain } from '../../../model/bigip/addresses.ts';
import { isFdbRestore } from '../../../model/bigip/change-state.ts';
import { type DeviceState, listTunnelSelfIps } from '../../../model/bigip/device-state.ts';
import { getParentFolder } from '../../../model/bigip/full-paths.ts';
import {
  findKindByAttribute,
  RESOURCE_KINDS,
  type ResourceKind,
} from '../../../model/bigip/kinds.ts';
import type { FdbRecord } from '../../../model/bigip/objects.ts';
import { type Finding, liveWarning } from '../../../model/finding.ts';
import { resolveDeviceNames } from '../../../site/route-domain.ts';
import { collectLeasedNetworks } from '../../../traffic/site-objects.ts';
import { simulateChanges } from '../../bigip/simulate.ts';
import { type DeviceStep, toManualSteps } from '../../bigip/step.ts';
import { planAddingTunnelToRouteDomain } from '../../bigip/vxlan/route-domain.ts';
import { planFdbReplacement } from '../../bigip/vxlan/vtep.ts';
import type { DevicePlanInput } from '../../options.ts';
import { checkRoutesNeedingSelfIp, createTunnelInUseError } from './blocked-deletions.ts';
import { listChangedRoutePaths, reportIncompleteRouteRollbacks } from './findings.ts';
import {
  type ObjectRollback,
  planObjectReversals,
  type RecordedChange,
  type Reversal,
} from './object-reversals.ts';
import { type NetworkHistory, readRouteHistory } from './route-history.ts';
import {
  cancelRollbacksThatBreakConfigSync,
  type NetworkRollback,
  type PeerRollback,
  planNetworkRollbacks,
  planRouteRollbackSteps,
} from './routes.ts';

/** The backups of one BIG-IP, compared with its current state. */
export interface DeviceBackup extends PeerRollback {
  readonly input: DevicePlanInput;
  readonly objects: ObjectRollback;
  /** The paths of routes that the backed-up run updated, and that no longer exist. They cannot be rolled back. */
  readonly deletedPaths: readonly string[];
  readonly entriesOfUnknownKind: readonly RollbackEntry[];
}

interface RollbackSteps {
  readonly steps: readonly DeviceStep[];
  readonly findings: readonly Finding[];
}

/**
 * Compares the backup entries of one BIG-IP, oldest first, with its current state. The result is the input of `planDeviceRollback`.
 *
 * @param isUnfinished true if a backed-up run, or an earlier rollback of it, may have stopped before it had made all of its writes
 */
export function compareDeviceWithBackup(
  entries: readonly RollbackEntry[],
  input: DevicePlanInput,
  isUnfinished: boolean,
): DeviceBackup {
  const { bigip, site, device, leases } = input;
  const { changes, entriesOfUnknownKind } = readRecordedChanges(entries);
  const routeChanges = changes.filter(({ target }) => target === 'route');
  const objectChanges = changes.filter(({ target }) => target !== 'route');

  const podNetworks = collectLeasedNetworks(
    filterPodLeases(leases ?? [], site),
    resolveDeviceNames(bigip).routeDomain,
  );
  const { networks, deletedPaths } = readRouteHistory(routeChanges, device, podNetworks);
  const rollbacks = planNetworkRollbacks(networks, input);
  const objects = planObjectReversals(objectChanges, input, isUnfinished);
  return { input, device, rollbacks, objects, deletedPaths, entriesOfUnknownKind };
}

/**
 * Plans the rollback of one BIG-IP. Routes go straight to their original state. The changes of other objects are reverted
 * in reverse order. An object that was changed after the backup is left alone.
 *
 * @param peers null if a unit of the device group is not rolled back in this run
 */
export function planDeviceRollback(
  backup: DeviceBackup,
  peers: readonly PeerRollback[] | null,
): RollbackSteps {
  const { input } = backup;
  const rollbacks = cancelRollbacksThatBreakConfigSync(backup.rollbacks, peers);
  const { reversals, modifiedObjects, mayBeInterrupted } = backup.objects;

  const { steps, findings } = interleaveRouteAndObjectSteps(reversals, rollbacks, input);
  const modifiedPaths = [
    ...modifiedObjects.map(({ object }) => object),
    ...backup.deletedPaths,
    ...listChangedRoutePaths(rollbacks),
  ];
  return {
    steps,
    findings: [
      ...reportModifiedObjects(modifiedPaths, mayBeInterrupted),
      ...reportUnknownKinds(backup.entriesOfUnknownKind.map(({ object }) => object)),
      ...reportIncompleteRouteRollbacks(rollbacks, input.bigip.name),
      ...findings,
    ],
  };
}

/**
 * Merges the rollback steps of routes with those of other objects. Routes depend on self IPs and ARP entries, so every route
 * write that came after such an object's change is rolled back before that object is.
 */
function interleaveRouteAndObjectSteps(
  reversals: readonly Reversal[],
  rollbacks: readonly NetworkRollback[],
  input: DevicePlanInput,
): RollbackSteps {
  const { device, unsaved } = input;
  // If an interrupted run has emptied the FDB, its marker has the records.
  const initialRecords = device.fdb.length > 0 ? device.fdb : (unsaved?.records ?? []);
  const plans: RollbackSteps[] = [];
  const simulateStepsSoFar = () =>
    simulateChanges(device, toManualSteps(plans.flatMap(({ steps }) => steps)));
  const revert = ({ step }: Reversal) => {
    const dependsOnEarlierSteps =
      RESOURCE_KINDS[step.target].holdsOtherObjects || step.target === 'self-ip';
    const currentDevice = dependsOnEarlierSteps ? simulateStepsSoFar() : device;
    plans.push(adjustStepForObjectsNotInBackup(step, currentDevice, initialRecords));
  };

  const folders = reversals.filter(({ step }) => step.target === 'folder');
  const objects = omitEarlyFdbClearing(reversals).filter(({ step }) => step.target !== 'folder');
  const blocked = rollbacks.filter(({ obstacle }) => obstacle !== undefined);
  const unblocked = rollbacks.filter(({ obstacle }) => obstacle === undefined);
  const takeNetworksFrom = createNetworksWrittenSinceLookup(unblocked);
  const restoreRoutes = (position: number, extraRollbacks: readonly NetworkRollback[] = []) => {
    const histories = takeNetworksFrom(position);
    if (histories.length + extraRollbacks.length === 0) return;
    const current = { ...input, device: simulateStepsSoFar() };
    const networks = [...planNetworkRollbacks(histories, current, position), ...extraRollbacks];
    plans.push({ steps: planRouteRollbackSteps(networks, current), findings: [] });
  };

  folders.filter(({ step }) => step.action !== 'delete').forEach(revert);
  for (const reversal of objects) {
    restoreRoutes(reversal.position);
    revert(reversal);
  }
  restoreRoutes(0, blocked);
  folders.filter(({ step }) => step.action === 'delete').forEach(revert);

  return {
    steps: plans.flatMap(({ steps }) => steps),
    findings: plans.flatMap(({ findings }) => findings),
  };
}

/** Leaves emptying the FDB to the tunnel's deletion, so that the records survive if the BIG-IP refuses to delete the self IP. */
function omitEarlyFdbClearing(reversals: readonly Reversal[]): Reversal[] {
  const lastTunnelDeletion = reversals.findLastIndex(
    ({ step }) => step.target === 'tunnel' && step.action === 'delete',
  );
  return reversals.filter(
    ({ step }, index) => index > lastTunnelDeletion || step.target !== 'fdb' || isFdbRestore(step),
  );
}

/**
 * Creates a function that returns the networks whose routes were written at or after position `start` of the backup. Each write
 * is counted in only one call.
 */
function createNetworksWrittenSinceLookup(
  rollbacks: readonly NetworkRollback[],
): (start: number) => NetworkHistory[] {
  const queue = rollbacks
    .flatMap(({ history }) =>
      [...history.writes, ...history.temporaryWrites].map(({ position }) => ({
        position,
        history,
      })),
    )
    .toSorted((a, b) => a.position - b.position);
  return (start) => {
    const consumed = queue.splice(queue.findLastIndex(({ position }) => position < start) + 1);
    return [...new Set(consumed.map(({ history }) => history))];
  };
}

/**
 * Returns the kind of BIG-IP object in a backup entry. Older backups do not record the kind, so it is inferred from the attribute
 * names. Returns undefined if that fails.
 */
export function inferResourceKind({ target, before }: RollbackEntry): ResourceKind | undefined {
  const [inferredKind] = Object.keys(before ?? {}).flatMap(
    (attribute) => findKindByAttribute(attribute) ?? [],
  );
  return (target as ResourceKind | undefined) ?? inferredKind;
}

function readRecordedChanges(entries: readonly RollbackEntry[]) {
  const changes: RecordedChange[] = [];
  const entriesOfUnknownKind: RollbackEntry[] = [];
  for (const [position, entry] of entries.entries()) {
    const target = inferResourceKind(entry);
    if (target === undefined) entriesOfUnknownKind.push(entry);
    else if (target !== 'saved-config')
      changes.push({ ...(entry as RecordedChange), target, position });
  }
  return { changes, entriesOfUnknownKind };
}

/**
 * Extends, omits or blocks a rollback step because of objects that the backup does not record. For example, a folder is not deleted
 * if a route was added to it after the backup.
 *
 * @param device the state of the BIG-IP just before this step
 * @param initialRecords the tunnel's FDB records before the first step of the rollback
 */
function adjustStepForObjectsNotInBackup(
  step: DeviceStep,
  device: DeviceState,
  initialRecords: readonly FdbRecord[],
): RollbackSteps {
  const { target, path, before, after } = step;
  if (target === 'fdb') {
    const backedUpRecords = (after?.['records'] ?? []) as readonly FdbRecord[];
    // CIS may have added records since the backup, and the restored tunnel needs those too.
    const desired =
      backedUpRecords.length > 0 && initialRecords.length > 0 ? initialRecords : backedUpRecords;
    return { steps: planFdbReplacement(path, device.fdb, desired), findings: [] };
  }
  if (target === 'tunnel' && before !== null) {
    const findings = listTunnelSelfIps(device).map((selfIp) =>
      createTunnelInUseError(path, selfIp.path),
    );
    return { steps: [...planFdbReplacement(path, device.fdb, []), step], findings };
  }
  if (target === 'self-ip' && before === null && device.tunnel?.path === after?.['vlan']) {
    // A self IP needs its tunnel in the route domain's VLAN list, but backups of release 0.5 and earlier do not record that list.
    const routeDomain = parseRouteDomain(String(after?.['address']));
    const joinSteps = planAddingTunnelToRouteDomain(device, String(after?.['vlan']), routeDomain);
    return { steps: [...joinSteps, step], findings: [] };
  }

  if (target === 'self-ip' && after === null)
    return { steps: [step], findings: checkRoutesNeedingSelfIp(path, device) };

  const deletesFolder = target === 'folder' && after === null;
  const routeInFolder = deletesFolder
    ? device.routes.find((route) => getParentFolder(route.path) === path)
    : undefined;
  if (routeInFolder === undefined) return { steps: [step], findings: [] };
  const message = `The folder ${path} is not deleted, because it contains ${routeInFolder.path}.`;
  return { steps: [], findings: [liveWarning('object-differs', path, message)] };
}

/** @param mayBeInterrupted true if an interrupted rollback on another host may have deleted one of the objects */
function reportModifiedObjects(paths: readonly string[], mayBeInterrupted: boolean): Finding[] {
  if (paths.length === 0) return [];
  const message = `${truncatedList(paths)} changed after the backup, and will not be rolled back.`;
  const fix = mayBeInterrupted
    ? 'If a rollback was interrupted on another host, run this command again with --save.'
    : undefined;
  return [liveWarning('object-differs', paths[0], message, fix)];
}

function reportUnknownKinds(paths: readonly string[]): Finding[] {
  if (paths.length === 0) return [];
  const message = `${truncatedList(paths)} cannot be rolled back. The backup is from an earlier release and does not record the object type.`;
  return [liveWarning('object-differs', paths[0], message)];
}
