import { describeRestartPrice, UNKNOWN_CIS } from '../../../core/cis/restart.ts';
import { type Advice, advise, citeCommand, onOwnLine } from '../../../core/model/advice.ts';
import { type Finding, liveWarning } from '../../../core/model/finding.ts';
import type { FamilyName, PinStep, VxlanDevice } from '../../../core/plan/host/pinned-device.ts';
import { DEFAULT_STATE_FOLDER } from '../../../core/plan/host/systemd-units.ts';
import { escapeUnprintable } from '../../../io/output/terminal/style.ts';
import { formatShellOption } from '../../../util/shell-quote.ts';

/** The action that `node pin-mac` planned or performed for one VXLAN device. */
export interface PinResult {
  readonly name: string;
  readonly family: FamilyName;
  readonly step: Exclude<PinStep, { do: 'wait' }>;
}

const CIS_RESTART_PRICE = describeRestartPrice(UNKNOWN_CIS);

/** What must follow a change of the MAC of an existing device. */
const NEW_MAC_STEPS =
  'Restart flanneld to update the lease. With leases in etcd, then update the Node with `systemctl start flannel-bigip-annotate`. Finally, restart CIS.';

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
      return `${name}: ${isDryRun ? 'Would change' : 'Changed'} the MAC address from ${step.from} to ${step.device.mac}. ${NEW_MAC_STEPS} ${CIS_RESTART_PRICE}`;
    case 'create': {
      const moveNote =
        step.movedFrom === null
          ? ''
          : ` The previous address ${step.movedFrom} no longer exists on ${step.device.interface}.`;
      return `${name}: ${isDryRun ? 'Would create' : 'Created'} the device (${describeDevice(step.device)}).${moveNote}`;
    }
    case 'refuse':
      // No `${name}:` prefix is needed, because this text already names the device.
      return step.why;
  }
}

export function listPinWarnings(results: readonly PinResult[]): Finding[] {
  return results.flatMap(({ name, step }) =>
    'warning' in step && step.warning ? liveWarning('vtep-mac-shared', name, step.warning) : [],
  );
}

/** A VXLAN device whose MAC is not the saved one. */
export interface MacMismatch {
  readonly name: string;
  readonly mac: string;
  readonly savedMac: string;
  readonly stateFolder: string;
}

/** Formats the warning of `node service status`. It suggests `--adopt`, which interrupts no traffic, and is safe on a clone. */
export function formatMacMismatch({ name, mac, savedMac, stateFolder }: MacMismatch): Advice {
  return advise`warning: ${name} has MAC ${mac}, but the pinned MAC is ${savedMac}. flanneld may have replaced the device, and CIS may need a restart to learn the new MAC. ${CIS_RESTART_PRICE}
To keep the current MAC and settings at the next boot, run:${citePinCommand(stateFolder, '--adopt')}`;
}

function citePinCommand(stateFolder: string, ...args: string[]): Advice {
  const stateFlags =
    stateFolder === DEFAULT_STATE_FOLDER ? [] : [formatShellOption('state-dir', stateFolder)];
  return onOwnLine(citeCommand('node pin-mac', ...args, ...stateFlags));
}

/** Explains why a device gets a random MAC instead of the saved one, and how to get the saved one back. */
export function explainReplacedMacs(results: readonly PinResult[], stateFolder: string): Advice[] {
  return results.flatMap(({ name, family, step }) => {
    if (step.do !== 'create' || step.replacedMac === undefined) return [];
    const { replacedMac, movedFrom } = step;
    // `--mac` applies only to the IPv4 device.
    const restoreCommands =
      family === 'ipv4'
        ? citePinCommand(stateFolder, '--force', '--mac', replacedMac)
        : advise`\n  ip link set dev ${name} address ${replacedMac}${citePinCommand(stateFolder, '--adopt')}`;
    return advise`${name} gets a new MAC address, because the pinned MAC ${replacedMac} belongs to ${movedFrom ?? ''}. This host may be a clone of the node with that address, and would otherwise receive that node's traffic.
CIS may need a restart to learn the new MAC. ${CIS_RESTART_PRICE}
If this host is not a clone, you can get the old MAC back. Run:${restoreCommands}\n${NEW_MAC_STEPS}`;
  });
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
  const errors = results.flatMap(({ step }) =>
    step.do === 'refuse' ? `${step.why} ${step.fix}` : [],
  );
  const isRejected = errors.length > 0;
  const changes = isRejected
    ? []
    : results.flatMap((result) => pinResultToJsonChanges(result, stateFile));
  return {
    outcome: isRejected ? 'refused' : getJsonOutcome(changes.length, isDryRun),
    site: null,
    places: [{ name: 'host', at: 'this host', error: isRejected ? errors.join('\n') : null }],
    changes: changes.map((change) => ({
      place: 'host',
      about: null,
      ...change,
      ttl: null,
      status: isDryRun ? 'pending' : 'done',
      error: null,
    })),
    problems: listPinWarnings(results).map((warning) => ({ place: 'host', fix: null, ...warning })),
    dangers: [],
    reach: [],
    backups: [],
    run: null,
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
    case 'create': {
      const { device, movedFrom, replacedMac = null } = step;
      return [
        { action: 'create', object: name, before: null, after: device, movedFrom, replacedMac },
      ];
    }
    case 'set-mac': {
      const before = { ...step.device, mac: step.from };
      return [{ action: 'update', object: name, before, after: step.device }];
    }
    default:
      return [];
  }
}
