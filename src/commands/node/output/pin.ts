import type { FamilyName, PinStep, VxlanDevice } from '../../../core/plan/host/pinned-device.ts';
import { buildLegacyPinFields } from '../../../io/output/plan/legacy-json.ts';
import { escapeUnprintable } from '../../../io/output/terminal/style.ts';

/** The action that `node pin-mac` planned or performed for one VXLAN device. */
export interface PinResult {
  readonly name: string;
  readonly family: FamilyName;
  readonly step: Exclude<PinStep, { do: 'wait' }>;
}

/** Formats the text output of `node pin-mac`, with a line for each VXLAN device. */
export function formatPinResults(results: readonly PinResult[], isDryRun: boolean): string {
  return results.map((result) => escapeUnprintable(describeResult(result, isDryRun))).join('\n');
}

function describeResult({ name, step }: PinResult, isDryRun: boolean): string {
  switch (step.do) {
    case 'nothing':
      return `${name}: Already has the pinned MAC address ${step.device.mac}.`;
    case 'remember':
      return `${name}: ${isDryRun ? 'Would pin' : 'Pinned'} the current settings (${describeDevice(step.device)}).`;
    case 'set-mac':
      return `${name}: ${isDryRun ? 'Would change' : 'Changed'} the MAC address from ${step.from} to ${step.device.mac}. Restart flanneld to update the lease and the Node annotation.`;
    case 'create': {
      const moveNote =
        step.movedFrom === null ? '' : ` The previous address ${step.movedFrom} no longer exists.`;
      return `${name}: ${isDryRun ? 'Would create' : 'Created'} the device (${describeDevice(step.device)}).${moveNote}`;
    }
    case 'refuse':
      // No `${name}:` prefix is needed, because this text already names the device.
      return step.why;
  }
}

function describeDevice({ mac, vni, local, interface: underlay, port }: VxlanDevice): string {
  return `MAC ${mac}, VNI ${vni}, ${local} on ${underlay}, port ${port}`;
}

/** Builds the JSON output of `node pin-mac`, in the format shared by all commands that make changes. */
export function pinResultsToJson(
  results: readonly PinResult[],
  stateFile: string,
  isDryRun: boolean,
): unknown {
  const rejection = results.map(({ step }) => step).find((step) => step.do === 'refuse');
  const changes = rejection
    ? []
    : results.flatMap((result) => pinResultToJsonChanges(result, stateFile));
  return {
    outcome: rejection ? 'refused' : getJsonOutcome(changes.length, isDryRun),
    site: null,
    places: [{ name: 'host', at: 'this host', error: rejection?.why ?? null }],
    changes: changes.map((change) => ({
      place: 'host',
      about: null,
      ...change,
      ttl: null,
      status: isDryRun ? 'pending' : 'done',
      error: null,
    })),
    problems: [],
    dangers: [],
    backups: [],
    ...buildLegacyPinFields(results, stateFile, isDryRun),
  };
}

function getJsonOutcome(changeCount: number, isDryRun: boolean): string {
  if (changeCount === 0) return 'in-sync';
  return isDryRun ? 'dry-run' : 'applied';
}

function pinResultToJsonChanges({ name, step }: PinResult, stateFile: string): object[] {
  switch (step.do) {
    case 'remember':
      return [{ action: 'update', object: stateFile, before: null, after: step.device }];
    case 'create':
      return [{ action: 'create', object: name, before: null, after: step.device }];
    case 'set-mac': {
      const before = { ...step.device, mac: step.from };
      return [{ action: 'update', object: name, before, after: step.device }];
    }
    default:
      return [];
  }
}
