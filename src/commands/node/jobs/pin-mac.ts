import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { CliError, EXIT, type ExitCode } from '../../../core/model/errors.ts';
import type { PinNetwork } from '../../../core/plan/host/pin-network.ts';
import {
  decidePinStep,
  type FamilyName,
  formatFlannelDeviceName,
  guardCreation,
  type PinFacts,
  type PinFlags,
  type PinStep,
} from '../../../core/plan/host/pinned-device.ts';
import type { RunOptions } from '../../../engine/run.ts';
import { writeDocument } from '../../../io/output/formats/json-yaml.ts';
import { type Runtime, writeLine } from '../../../io/output/runtime.ts';
import { askConfirmation, reportDeclined } from '../../../io/output/terminal/ask.ts';
import { writeAdvice } from '../../../io/output/terminal/write-wrapped.ts';
import {
  createVxlanDevice,
  findInterfaceWithAddress,
  readHostAddresses,
  readInterfaceAddresses,
  readSoleFlannelVni,
  readVxlanDevice,
  setLinkMac,
  UNREADABLE,
} from '../../../providers/host/vxlan.ts';
import type { Clock } from '../../../util/clock.ts';
import { buildLocalMac } from '../../../util/net/mac.ts';
import { escapeUnprintable } from '../../../util/printable.ts';
import { type PinnedState, writePinnedState } from '../files/pinned-state.ts';
import {
  explainReplacedMacs,
  formatPinResults,
  listPinWarnings,
  type PinResult,
  pinResultsToJson,
} from '../output/pin.ts';

/** How often the underlay interface is checked while waiting for it to come up. */
const POLL_INTERVAL_MS = 200;

/** At boot, flanneld waits for the device, and etcd may be down. */
const ETCD_TIMEOUT_BEFORE_CREATION = '2s';

interface PinRequest {
  readonly flags: PinFlags;
  readonly stateFile: string;
  /** The VXLAN devices and MAC addresses that an earlier run of `node pin-mac` saved in the state file. */
  readonly storedState: PinnedState;
  readonly network: PinNetwork | null;
  /**
   * May connect to etcd, so it is called only for a new MAC in `--mac`.
   *
   * @param defaultTimeout replaces the default of `--timeout`
   */
  readLeasesWithMac(
    mac: string,
    defaultTimeout?: string,
  ): Promise<PinFacts['leasesWithRequestedMac']>;
  readonly vni: number | null;
  /** When to stop waiting for the underlay interface, as a value of `Clock.monotonicMs`. */
  readonly deadline: number;
}

/**
 * Keeps the MAC addresses of this host's flannel VXLAN devices stable across reboots. It saves them
 * in a state file, and creates or corrects the devices to match that file.
 */
export async function pinMacs(
  request: PinRequest,
  options: RunOptions,
  runtime: Runtime,
): Promise<ExitCode> {
  const { stateFile } = request;
  const results: PinResult[] = [];
  for (const family of ['ipv4', 'ipv6'] as const) {
    const result = await planVxlanDevice(family, request, runtime.clock);
    if (result !== null) results.push(await checkRequestedMac(result, request));
  }

  for (const { message } of listPinWarnings(results))
    writeLine(runtime.stderr, escapeUnprintable(`warning: ${message}`));

  const isDryRun = options.dryRun ?? false;
  const rejection = results.map(({ step }) => step).find((step) => step.do === 'refuse');
  if (!isDryRun && rejection === undefined) {
    const isConfirmed = options.yes || (await confirmMacChange(results, runtime));
    if (!isConfirmed) return reportDeclined('pinned', runtime);
    await saveStateAndChangeDevices(request, results);
  }

  if (options.output === 'table') writeLine(runtime.stdout, formatPinResults(results, isDryRun));
  else await writeDocument(runtime.stdout, 'json', pinResultsToJson(results, stateFile, isDryRun));
  if (rejection !== undefined) throw new CliError(rejection.why, { fix: rejection.fix });

  const stream = options.output === 'table' ? runtime.stdout : runtime.stderr;
  for (const explanation of explainReplacedMacs(results, path.dirname(stateFile))) {
    writeAdvice(stream, explanation, runtime);
  }
  return EXIT.done;
}

/**
 * Decides what to do with the flannel device of one address family, waiting for the underlay
 * interface if necessary. Returns null if the family needs no device.
 */
async function planVxlanDevice(
  family: FamilyName,
  request: PinRequest,
  clock: Clock,
): Promise<PinResult | null> {
  const { storedState, deadline } = request;
  const storedVni = storedState[family]?.vni ?? storedState.ipv4?.vni;
  const vni = request.vni ?? storedVni ?? (await readSoleFlannelVni()) ?? 1;
  const name = formatFlannelDeviceName(family, vni);

  for (;;) {
    const step = await readDeviceAndDecideStep(family, name, vni, request);
    if (step === null) return null;
    if (step.do !== 'wait') return { name, family, step };
    if (clock.monotonicMs() >= deadline) {
      return { name, family, step: choosePinStepAfterTimeout(name, step) };
    }
    await clock.sleep(POLL_INTERVAL_MS);
  }
}

/** Reads the device and its underlay interface once, and decides what to do with the device. */
async function readDeviceAndDecideStep(
  family: FamilyName,
  name: string,
  vni: number,
  { flags: requestedFlags, storedState, network, readLeasesWithMac }: PinRequest,
): Promise<PinStep | null> {
  const stored = storedState[family] ?? null;
  const current = await readVxlanDevice(name);
  if (family === 'ipv6' && stored === null && current === null) return null;

  // `--mac` and `--local` apply only to the IPv4 device.
  const flags = family === 'ipv4' ? requestedFlags : { ...requestedFlags, mac: null, local: null };
  const underlay = flags.interface ?? stored?.interface ?? null;
  const addressReading =
    current || underlay === null ? null : await readInterfaceAddresses(underlay, family);
  const interfaceReading =
    current || stored === null ? null : await findInterfaceWithAddress(stored.local);
  const addresses = nullIfUnreadable(addressReading);
  return decidePinStep({
    name,
    stored,
    current,
    addresses,
    interfaceWithSavedAddress: nullIfUnreadable(interfaceReading),
    hasUnreadableAddresses: addressReading === UNREADABLE || interfaceReading === UNREADABLE,
    randomMac: buildLocalMac(randomBytes(5)),
    vni,
    configured: network?.device ?? null,
    leaseMac: network?.findLeaseMac(family, addresses ?? []) ?? null,
    leasesWithRequestedMac: isNewMac(flags.mac, current?.mac)
      ? await readLeasesWithMac(flags.mac)
      : [],
    flags,
  });
}

/** Compares the leases with the MAC in `--mac` before a device is created. The saved MAC is exempt, so that later boots need no etcd. */
async function checkRequestedMac(
  result: PinResult,
  { flags, storedState, readLeasesWithMac }: PinRequest,
): Promise<PinResult> {
  const { name, family, step } = result;
  if (step.do !== 'create' || family !== 'ipv4') return result;
  if (flags.mac === null || flags.mac === storedState.ipv4?.mac) return result;

  const leasesWithRequestedMac = await readLeasesWithMac(flags.mac, ETCD_TIMEOUT_BEFORE_CREATION);
  const hostAddresses = (await readHostAddresses()) ?? [];
  const facts = { name, leasesWithRequestedMac, flags };
  return { ...result, step: guardCreation(step, facts, hostAddresses) };
}

function isNewMac(
  requestedMac: string | null,
  currentMac: string | undefined,
): requestedMac is string {
  return requestedMac !== null && currentMac !== undefined && requestedMac !== currentMac;
}

function nullIfUnreadable<T>(reading: T | typeof UNREADABLE): T | null {
  return reading === UNREADABLE ? null : reading;
}

/** Decides what `node pin-mac` does if the underlay interface or its address did not appear in time: use another address, or fail. */
function choosePinStepAfterTimeout(
  name: string,
  { what: awaitedResource, otherwise: fallbackStep }: Extract<PinStep, { do: 'wait' }>,
): PinResult['step'] {
  if (fallbackStep !== null) return fallbackStep;
  return {
    do: 'refuse',
    why: `Cannot create ${name}. Timed out waiting for ${awaitedResource}.`,
    fix: 'Check the interface, select another one with --interface, or increase --wait.',
  };
}

/**
 * Asks for confirmation if the MAC address of an existing device would change. That disconnects the
 * node until its lease has the new address.
 */
async function confirmMacChange(results: readonly PinResult[], runtime: Runtime): Promise<boolean> {
  const macChange = results.find(({ step }) => step.do === 'set-mac');
  if (macChange?.step.do !== 'set-mac') return true;

  const { name, step } = macChange;
  const question = `${name} has the MAC address ${step.from}. Other hosts will keep sending to that address until flanneld is restarted.\nChange the MAC address to ${step.device.mac}?`;
  return askConfirmation(runtime, question, 'Pass --yes to confirm.');
}

/**
 * Writes the state file, and then changes the devices. If the process is killed in between, the
 * next run can finish the work from the state file.
 */
async function saveStateAndChangeDevices(
  { stateFile, storedState }: PinRequest,
  results: readonly PinResult[],
): Promise<void> {
  const newState = { ...storedState };
  for (const { family, step } of results) {
    if ('device' in step) newState[family] = step.device;
  }
  if (JSON.stringify(newState) !== JSON.stringify(storedState)) {
    await writePinnedState(stateFile, newState);
  }

  for (const { name, step } of results) {
    if (step.do === 'create') await createVxlanDevice(name, step.device);
    if (step.do === 'set-mac') await setLinkMac(name, step.device.mac);
  }
}
