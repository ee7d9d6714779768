import path from 'node:path';
import { advise, citeCommand } from '../../../core/model/advice.ts';
import type { DeviceState } from '../../../core/model/bigip/device-state.ts';
import { CliError, EXIT, usageError } from '../../../core/model/errors.ts';
import { type ObservedState, unwrapReadResult } from '../../../core/model/state.ts';
import { readManagementSection } from '../../../core/site/read-management.ts';
import {
  DEFAULT_DEVICE_NAMES,
  type DeviceNames,
  MAC_FROM_DEVICE,
  type ManagementEndpoint,
} from '../../../core/site/site.ts';
import { describeIdleTunnel } from '../../../core/traffic/routing/idle-tunnel.ts';
import { checkDocument } from '../../../core/validate/document.ts';
import { readTextInput } from '../../../io/files/text-file.ts';
import { formatFileFinding } from '../../../io/output/file-findings.ts';
import { type Runtime, writeLine } from '../../../io/output/runtime.ts';
import { detectAdviceStyle } from '../../../io/output/terminal/style.ts';
import { readDeviceFromPastedOutput } from '../../../providers/bigip/tmsh/listed-bigip.ts';
import { InvalidListingError } from '../../../providers/bigip/tmsh/object.ts';
import { formatShellOption, quoteShellWord } from '../../../util/shell-quote.ts';
import { findStringValue, type SourceNode, toPlainValue } from '../../../util/syntax/ast.ts';
import { withFullStop } from '../../../util/wording.ts';
import {
  computeFieldUpdates,
  FILLABLE_KEYS,
  FINGERPRINT_KEY,
  type FieldUpdate,
  parseBigipEntries,
} from '../pure/fill.ts';

/** The functions through which `init fill` validates BIG-IP names and reads BIG-IPs. */
export interface FillProviders {
  /** Throws a usage error if one of `names` is not in `validNames`. */
  requireValidBigipNames(
    names: readonly string[],
    validNames: readonly string[],
    wording: { kind: string },
  ): void;
  /** Creates the error for a BIG-IP that has no management URL. */
  createNoManagementUrlError(name: string, alternative: string): CliError;
  /**
   * Asks the user about a BIG-IP's certificate, if neither a CA nor a stored fingerprint can verify it. Returns the
   * fingerprint that the user accepted, otherwise null.
   */
  askAboutCertificate(management: ManagementEndpoint): Promise<string | null>;
  /** Reads BIG-IPs through iControl REST. The paths of CA files are relative to `siteFolder`. */
  readBigips(
    bigips: readonly { name: string; names: DeviceNames; management: ManagementEndpoint }[],
    siteFolder: string,
  ): Promise<ObservedState>;
}

/** An entry of the site file's `bigips` list, which may still be incomplete. */
interface BigipEntry {
  readonly name: string;
  readonly index: number;
  readonly node: SourceNode;
}

export interface BigipFillResult extends BigipEntry {
  /** The updates that make the entry match the device. */
  readonly fills: readonly FieldUpdate[];
  /** The error that occurred while reading the device, if any. */
  readonly error: CliError | null;
}

/**
 * The keys that `init fill` allows to be missing from the site file. Validation reports a missing `vtepMAC` as
 * `management/url` if the BIG-IP has no URL either.
 */
const TOLERATED_MISSING_KEYS = [...FILLABLE_KEYS, 'management/url'];

/**
 * Reads the BIG-IPs, or a file with tmsh output, and computes the updates for their site file entries.
 *
 * @param text the contents of the site file
 * @param bigipNames the BIG-IPs to read; an empty list selects all that are in VXLAN mode
 * @throws CliError with exit status 3 if the site file has errors that `init fill` cannot fix, or 64
 *   if a name is unknown
 */
export async function readFieldUpdates(
  text: string,
  file: string,
  bigipNames: readonly string[],
  tmshFile: string | undefined,
  runtime: Runtime,
  providers: FillProviders,
): Promise<readonly BigipFillResult[]> {
  const entries = selectEntries(
    parseBigipEntriesToFill(text, file, runtime),
    bigipNames,
    providers,
  );
  if (tmshFile !== undefined) return [await readFromTmshFile(entries, tmshFile, runtime)];
  return readFromDevices(entries, path.dirname(path.resolve(runtime.cwd, file)), providers);
}

/** Returns the BIG-IP entries of a site file, and throws if the file has errors other than missing keys that `init fill` can add. */
function parseBigipEntriesToFill(
  text: string,
  file: string,
  runtime: Runtime,
): readonly SourceNode[] {
  const { findings, lines } = checkDocument(text, file);
  const errors = findings.filter(({ severity, rule, missingKey }) => {
    const isFillable =
      rule === 'missing-key' && TOLERATED_MISSING_KEYS.some((key) => key === missingKey);
    return severity === 'error' && !isFillable;
  });
  const nodes = parseBigipEntries(text, file);
  if (nodes !== null && errors.length === 0) return nodes;

  const style = detectAdviceStyle(runtime.stderr, runtime);
  for (const error of errors)
    writeLine(runtime.stderr, formatFileFinding(file, error, lines, style));
  throw new CliError(`${file} is invalid. Nothing was changed.`, { exit: EXIT.invalid });
}

function selectEntries(
  nodes: readonly SourceNode[],
  bigipNames: readonly string[],
  providers: FillProviders,
): readonly BigipEntry[] {
  const tunnelEntries = nodes
    .map((node, index) => ({ name: findStringValue(node, 'name') ?? '', index, node }))
    .filter(({ node }) => findStringValue(node, 'mode') !== 'static-routes');
  const validNames = tunnelEntries.map(({ name }) => name);
  providers.requireValidBigipNames(bigipNames, validNames, { kind: ' in VXLAN mode' });
  if (tunnelEntries.length === 0) {
    throw new CliError('The site file has no BIG-IP in VXLAN mode.', {
      exit: EXIT.invalid,
      fix: 'Add a BIG-IP under bigips, with the keys name, subnet and management.',
    });
  }

  if (bigipNames.length === 0) return tunnelEntries;
  return tunnelEntries.filter(({ name }) => bigipNames.includes(name));
}

function readEntryManagement({ node }: BigipEntry) {
  const { management: section } = toPlainValue(node) as { readonly management?: unknown };
  const { management, names } = readManagementSection(section, '');
  return { management, names: { ...DEFAULT_DEVICE_NAMES, ...names } };
}

async function readFromDevices(
  entries: readonly BigipEntry[],
  siteFolder: string,
  providers: FillProviders,
): Promise<BigipFillResult[]> {
  const acceptedFingerprints = await askAboutCertificates(entries, providers);
  const managedBigips = entries.flatMap((entry) => {
    const { management, names } = readEntryManagement(entry);
    if (management === null) return [];
    const fingerprint = acceptedFingerprints.get(entry) ?? management.fingerprint;
    return [{ name: entry.name, names, management: { ...management, fingerprint } }];
  });
  const observed = await providers.readBigips(managedBigips, siteFolder);

  return entries.map((entry) => {
    // An accepted fingerprint is stored even if the read fails, because `apply` needs it too.
    const fingerprint = acceptedFingerprints.get(entry);
    const fingerprintUpdates: FieldUpdate[] = fingerprint
      ? [{ key: FINGERPRINT_KEY, before: null, after: fingerprint }]
      : [];
    try {
      const result = observed.bigips.get(entry.name);
      if (result === undefined) {
        throw providers.createNoManagementUrlError(entry.name, 'use --tmsh-output.');
      }
      const { device } = unwrapReadResult(result);
      assertTunnelExists(device, entry);
      const fills = [...computeFieldUpdates(entry.node, device, 'account'), ...fingerprintUpdates];
      return { ...entry, fills, error: checkMacWasRead(device, entry) };
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      return { ...entry, fills: fingerprintUpdates, error };
    }
  });
}

/** Asks about one BIG-IP at a time, so that each prompt follows the fingerprint that it refers to. */
async function askAboutCertificates(
  entries: readonly BigipEntry[],
  providers: FillProviders,
): Promise<ReadonlyMap<BigipEntry, string>> {
  const acceptedFingerprints = new Map<BigipEntry, string>();
  for (const entry of entries) {
    const { management } = readEntryManagement(entry);
    const fingerprint = management && (await providers.askAboutCertificate(management));
    if (fingerprint !== null) acceptedFingerprints.set(entry, fingerprint);
  }
  return acceptedFingerprints;
}

function assertTunnelExists(device: DeviceState, entry: BigipEntry): void {
  if (device.tunnel !== null) return;
  const { partition, tunnel } = readEntryManagement(entry).names;
  throw new CliError(`The tunnel /${partition}/${tunnel} does not exist yet.`, {
    fix: advise`Run ${citeCommand('apply')} to create it. If the tunnel has another name, set management.tunnel in the site file.`,
  });
}

/** Returns an error if the entry needs a MAC, and the tunnel is idle. */
function checkMacWasRead(device: DeviceState, { name, node }: BigipEntry): CliError | null {
  const idleTunnel = describeIdleTunnel(name, device);
  if (idleTunnel === null || findStringValue(node, 'vtepMAC') === MAC_FROM_DEVICE) return null;
  return new CliError(`The tunnel's MAC was not read. ${idleTunnel.cause}`, {
    fix: `Point management.url of ${name} at the active unit, and run the command again.`,
  });
}

async function readFromTmshFile(
  entries: readonly BigipEntry[],
  tmshFile: string,
  runtime: Runtime,
): Promise<BigipFillResult> {
  const [entry] = entries;
  if (entry === undefined || entries.length > 1) {
    throw usageError(
      '--tmsh-output applies to a single BIG-IP, but several are selected.',
      advise`Name the BIG-IP, as in ${citeCommand('init fill', entry?.name ?? 'NAME', formatShellOption('tmsh-output', tmshFile))}.`,
    );
  }

  const { names } = readEntryManagement(entry);
  const createInputError = (cause: string) =>
    new CliError(`${tmshFile === '-' ? 'Standard input' : tmshFile} ${cause}`, {
      exit: EXIT.invalid,
      fix: `Run these commands on the BIG-IP, and pass their complete output:\n  tmsh -q list net tunnels tunnel; tmsh -q list net self; tmsh -q show net tunnels tunnel ${quoteShellWord(names.tunnel)} all-properties`,
    });
  try {
    const text = await readTextInput(tmshFile, runtime);
    const publicIP = findStringValue(entry.node, 'publicIP') ?? undefined;
    const device = await readDeviceFromPastedOutput(text, names, publicIP);
    if (device === null) throw createInputError(`does not contain the tunnel ${names.tunnel}.`);
    const fills = computeFieldUpdates(entry.node, device, 'listing');
    return { ...entry, fills, error: checkMacWasRead(device, entry) };
  } catch (error) {
    if (!(error instanceof InvalidListingError)) throw error;
    throw createInputError(`is not valid tmsh output: ${withFullStop(error.message)}`);
  }
}
