// F5's own tools delete a network's static ARP entries before its self IP, and no recording shows whether a BIG-IP accepts the
// other order. Every plan therefore keeps the site's entries only while a self IP covers them, which is right on either kind of device.

import { truncatedList } from '../../../../util/wording.ts';
import { isInSelfIpNetwork } from '../../../model/bigip/addresses.ts';
import type { Attributes } from '../../../model/bigip/attributes.ts';
import type { DeviceState } from '../../../model/bigip/device-state.ts';
import type { ArpEntry, Named } from '../../../model/bigip/objects.ts';
import { type Finding, isBlocking, liveWarning } from '../../../model/finding.ts';
import type { Site } from '../../../site/site.ts';
import { isOwnedArpEntry } from '../../../traffic/site-objects.ts';
import { simulateChanges } from '../simulate.ts';
import {
  buildCreateStep,
  buildDeleteSteps,
  type DeviceStep,
  type StepPlan,
  toManualSteps,
} from '../step.ts';

type StepsAndFindings = Pick<StepPlan, 'steps' | 'findings'>;

/**
 * Deletes the site's ARP entries before their self IP, and creates them after it. Warns about the entries that stay in the network of
 * a deleted self IP, unless an error blocks the plan anyway.
 */
export function orderArpEntriesAroundSelfIps(
  { steps, findings }: StepsAndFindings,
  device: DeviceState,
  site: Site,
): StepsAndFindings {
  const selfIpSteps = steps.filter(({ target }) => target === 'self-ip');
  const deletions = selfIpSteps.filter(({ action }) => action === 'delete');

  let ordered = steps;
  for (const creation of selfIpSteps.filter(({ action }) => action === 'create'))
    ordered = createEntriesAfterSelfIp(ordered, creation, device);
  for (const deletion of deletions)
    ordered = deleteEntriesBeforeSelfIp(ordered, deletion, device, site);

  const warnings = findings.some(isBlocking)
    ? []
    : deletions.flatMap((deletion) => checkRemainingEntries(ordered, deletion, device));
  return { steps: ordered, findings: [...findings, ...warnings] };
}

/**
 * Postpones the creation of entries that no self IP covers yet. Up to release 0.11, `remove` deleted the self IP before the entries, so
 * the rollback of such a run would create the entries first.
 */
function createEntriesAfterSelfIp(
  steps: readonly DeviceStep[],
  creation: DeviceStep,
  device: DeviceState,
): DeviceStep[] {
  const { earlier, later, state } = splitAtStep(steps, creation, device);
  const isPremature = ({ target, action, after }: DeviceStep) => {
    if (target !== 'arp-entry' || action !== 'create') return false;
    const ipAddress = String(after?.['ipAddress']);
    const isCovered = state.selfIps.some(({ address }) => isInSelfIpNetwork(ipAddress, address));
    return !isCovered && coversAddress(creation.after, ipAddress);
  };
  const postponedPaths = new Set(earlier.filter(isPremature).map(({ path }) => path));
  const isPostponed = ({ target, path }: DeviceStep) =>
    target === 'arp-entry' && postponedPaths.has(path);

  return [
    ...earlier.filter((step) => !isPostponed(step)),
    creation,
    ...earlier.filter(isPostponed),
    ...later,
  ];
}

/** Deletes the site's entries just before a self IP. If the plan creates another self IP for them, they are recreated after it. */
function deleteEntriesBeforeSelfIp(
  steps: readonly DeviceStep[],
  deletion: DeviceStep,
  device: DeviceState,
  site: Site,
): DeviceStep[] {
  const { earlier, later, state } = splitAtStep(steps, deletion, device);
  const lastingSelfIps = state.selfIps.filter(
    ({ path }) => ![deletion, ...later].some((step) => isSelfIpDeletion(step, path)),
  );
  const gateways = new Set(state.routes.map(({ gateway }) => gateway));
  // An entry carries traffic while a route uses it or another self IP covers it, so its deletion would interrupt that traffic.
  const entries = listEntriesInNetwork(state, deletion).filter(
    (entry) =>
      isOwnedArpEntry(entry, site) &&
      !gateways.has(entry.ipAddress) &&
      !lastingSelfIps.some(({ address }) => isInSelfIpNetwork(entry.ipAddress, address)),
  );

  const laterEntrySteps = later.filter(({ target }) => target === 'arp-entry');
  const nextStepByPath = new Map(laterEntrySteps.toReversed().map((step) => [step.path, step]));
  const isObsolete = ({ path }: Named<ArpEntry>) => nextStepByPath.get(path)?.action === 'delete';
  const advancedDeletions = new Set(
    entries.filter(isObsolete).map(({ path }) => nextStepByPath.get(path)),
  );

  const creations = later.filter(
    ({ target, action }) => target === 'self-ip' && action === 'create',
  );
  const findNewSelfIp = ({ ipAddress }: ArpEntry) =>
    creations.find(({ after }) => coversAddress(after, ipAddress));
  const recreateEntries = (creation: DeviceStep) =>
    entries
      .filter((entry) => !isObsolete(entry) && findNewSelfIp(entry) === creation)
      .map((entry) => buildCreateStep('arp-entry', entry));

  // A later update needs its entry, so that entry stays unless it is recreated.
  const deletedEntries = entries.filter(
    (entry) => nextStepByPath.get(entry.path)?.action !== 'update' || findNewSelfIp(entry),
  );
  return [
    ...earlier,
    ...buildDeleteSteps('arp-entry', deletedEntries),
    deletion,
    ...later
      .filter((step) => !advancedDeletions.has(step))
      .flatMap((step) => (creations.includes(step) ? [step, ...recreateEntries(step)] : [step])),
  ];
}

function checkRemainingEntries(
  steps: readonly DeviceStep[],
  deletion: DeviceStep,
  device: DeviceState,
): Finding[] {
  const { state } = splitAtStep(steps, deletion, device);
  const paths = listEntriesInNetwork(state, deletion).map(({ path }) => path);
  if (paths.length === 0) return [];

  const message = `The BIG-IP may refuse to delete the self IP ${deletion.path}, because static ARP entries remain in its network: ${truncatedList(paths)}.`;
  const fix =
    'If it refuses, the run stops there. If earlier changes were written, roll them back with the command that the run prints.';
  return [liveWarning('self-ip-has-arp-entries', deletion.path, message, fix)];
}

/** Returns the steps before and after a step, and the state of the BIG-IP just before that step. */
function splitAtStep(steps: readonly DeviceStep[], step: DeviceStep, device: DeviceState) {
  const index = steps.indexOf(step);
  const earlier = steps.slice(0, index);
  const state = simulateChanges(device, toManualSteps(earlier));
  return { earlier, later: steps.slice(index + 1), state };
}

function listEntriesInNetwork({ arp }: DeviceState, { before }: DeviceStep): Named<ArpEntry>[] {
  return arp.filter(({ ipAddress }) => coversAddress(before, ipAddress));
}

function coversAddress(selfIp: Attributes | null, ipAddress: string): boolean {
  return isInSelfIpNetwork(ipAddress, String(selfIp?.['address']));
}

function isSelfIpDeletion({ target, action, path }: DeviceStep, selfIpPath: string): boolean {
  return target === 'self-ip' && action === 'delete' && path === selfIpPath;
}
