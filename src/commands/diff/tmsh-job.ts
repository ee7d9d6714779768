import { storesSubnetsInKubernetes } from '../../core/leases/leases.ts';
import { resolveSite } from '../../core/leases/resolve-site.ts';
import { type Advice, advise, renderAdviceIn } from '../../core/model/advice.ts';
import type { DeviceState } from '../../core/model/bigip/device-state.ts';
import { filterDeviceChanges, isInSync, type Plan } from '../../core/model/change.ts';
import { type CliError, EXIT, type ExitCode, usageError } from '../../core/model/errors.ts';
import type { ObservedBigip, ObservedState, ReadResult } from '../../core/model/state.ts';
import { planApply } from '../../core/plan/apply.ts';
import { adaptAdviceToTmsh } from '../../core/plan/bigip/tmsh-advice.ts';
import { buildTmshListCommand } from '../../core/plan/bigip/tmsh-list-command.ts';
import { assessCutOffs } from '../../core/plan/cut-off/lease-warnings.ts';
import { previewWrites } from '../../core/plan/gate/gate.ts';
import type { ApplyOptions, ProviderFilter } from '../../core/plan/options.ts';
import { discountNodesWithoutReturnPath } from '../../core/plan/tunnel-return-path.ts';
import { isUnallocatedSubnet } from '../../core/site/allocated-subnet.ts';
import { type BigIp, findVxlanBigip, routedBigips, type Site } from '../../core/site/site.ts';
import { suggestSelfIpEdit } from '../../core/site/snippets.ts';
import { summarizeReadFailures } from '../../engine/failures.ts';
import { showMissingAccessAsFailed } from '../../engine/missing-access.ts';
import type { ProviderAccess, ProviderSet } from '../../engine/providers.ts';
import { chooseDiffOutcome } from '../../engine/run.ts';
import { writeDocument } from '../../io/output/formats/json-yaml.ts';
import { runReportToJson } from '../../io/output/plan/plan-json.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import {
  type ListedBigip,
  readDeviceFromListing,
} from '../../providers/bigip/tmsh/listed-bigip.ts';
import {
  describeKindsAssumedEmpty,
  parseListingFromStdin,
} from '../../providers/bigip/tmsh/listing.ts';
import { EMPTY_LISTING, type TmshListing } from '../../providers/bigip/tmsh/parse.ts';
import { addressToString } from '../../util/net/address.ts';
import {
  suggestDetectedObjectNames,
  warnThatTmshCannotAdoptOnHaPairs,
  writeTmshScript,
} from './output/tmsh-script.ts';

/** The BIG-IPs that are read from the output of `tmsh list` instead of the REST API. */
interface ListedBigips {
  /** The site, with the names of the tunnel and its related objects as they appear in the output of `tmsh list`. */
  readonly site: Site;
  /** The BIG-IPs that are not contacted, because their state comes from the output of `tmsh list`. */
  readonly offlineBigips: readonly BigIp[];
  /** The state of each offline BIG-IP, keyed by name. */
  readonly devices: ReadonlyMap<string, ListedBigip>;
  /** The parsed output of `tmsh list`, or null if standard input was empty. */
  readonly listing: TmshListing | null;
  /** The `tmsh list` command that the user must run on the BIG-IP to get the input. */
  readonly listCommand: string;
}

interface TmshDiffRequest {
  /** Selects the BIG-IPs to compare. */
  readonly only: ProviderFilter;
  readonly planOptions: ApplyOptions;
  readonly output: 'table' | 'json' | 'yaml';
}

/**
 * Builds the state of offline BIG-IPs from the output of `tmsh list`. If that text is empty, the
 * BIG-IPs are assumed to have no objects.
 *
 * @throws CliError (exit 64) if the text is not empty and more than one BIG-IP is offline
 */
export async function parseBigipsFromTmshOutput(
  listingText: string,
  offlineBigips: readonly BigIp[],
  site: Site,
): Promise<ListedBigips> {
  const [firstBigip, secondBigip] = offlineBigips;
  const hasListing = firstBigip !== undefined && listingText.trim() !== '';
  if (hasListing && secondBigip !== undefined) {
    throw usageError(
      'Cannot tell which BIG-IP the tmsh output on standard input is from.',
      `Select the BIG-IP with --only, for example --only ${firstBigip.name}.`,
    );
  }

  const listCommand = firstBigip === undefined ? '' : buildTmshListCommand(firstBigip, site);
  const listing = hasListing ? parseListingFromStdin(listingText, listCommand) : null;
  const { config } = site.network;
  const devices = new Map<string, ListedBigip>();
  for (const bigip of offlineBigips) {
    devices.set(bigip.name, await readDeviceFromListing(listing ?? EMPTY_LISTING, bigip, config));
  }
  const hasListedPeer = devices.values().some(({ device }) => device.peers.length > 0);
  return {
    site: useObjectNamesFromTmsh(site, devices),
    offlineBigips,
    devices,
    listing,
    listCommand: hasListing ? buildTmshListCommand(firstBigip, site, hasListedPeer) : listCommand,
  };
}

/** Plans the changes to BIG-IPs, and prints them as tmsh commands or as a report. */
export async function showTmshDiff(
  { site, offlineBigips, devices, listing, listCommand }: ListedBigips,
  { only, planOptions, output }: TmshDiffRequest,
  providers: ProviderSet,
  runtime: Runtime,
): Promise<ExitCode> {
  const onlineState = await providers.read();
  const bigips = new Map(onlineState.bigips);
  for (const [name, { device }] of devices)
    bigips.set(name, buildReadResultFromTmshOutput(listing, device, name, site));
  const observed: ObservedState = { ...onlineState, bigips };

  const isPlanned: ProviderFilter = (name) =>
    only(name) || (name === 'nodes' && storesSubnetsInKubernetes(site));
  // The user pastes all commands for one BIG-IP before the next, so the changes cannot alternate between the units of an HA pair.
  // A listing may omit the self IP of the tunnel's local address, so that finding stays a warning.
  const options: ApplyOptions = {
    ...planOptions,
    writesPeersTogether: false,
    outageRules: ['gateway-unreachable'],
  };
  const applyPlan = planApply(site, observed, isPlanned, options);
  const plan = assessCutOffs(previewWrites(applyPlan, observed), observed, site);
  if (planOptions.adopt !== null) warnThatTmshCannotAdoptOnHaPairs(observed, runtime);

  // Without the output of `tmsh list`, the self IPs of an offline BIG-IP are unknown rather than missing.
  const hasUnknownSelfIps = (providerName: string | undefined) =>
    listing === null && offlineBigips.some(({ name }) => name === providerName);
  const findings = plan.findings.filter(
    ({ rule, place }) => rule !== 'local-address-no-self-ip' || !hasUnknownSelfIps(place),
  );
  // The commands for an empty BIG-IP are meant to be available without access to anything.
  const risks = plan.risks.filter(
    ({ id, place }) => id !== 'leases-unknown' || !hasUnknownSelfIps(place),
  );
  const shownPlan = { ...plan, findings, risks };
  if (output !== 'table') {
    const reportedPlan = discountNodesWithoutReturnPath(shownPlan, site, observed);
    return writePlanReport(output, site, observed, reportedPlan, providers.access, runtime);
  }

  const notes = new Map(
    offlineBigips.map((bigip) => [
      bigip.name,
      suggestDetectedObjectNames(bigip, devices.get(bigip.name)?.names),
    ]),
  );
  const [listedBigip] = offlineBigips;
  if (listedBigip !== undefined && listing !== null) {
    const changes = filterDeviceChanges(plan.changes, listedBigip.name);
    notes.get(listedBigip.name)?.push(...describeKindsAssumedEmpty(changes, listing, listCommand));
    notes
      .get(listedBigip.name)
      ?.push(...suggestListedSelfIp(listedBigip, plan, site, observed).map(runtime.formatAdvice));
  }
  const tmshFindings = findings.map((finding) =>
    adaptAdviceToTmsh(finding, !notes.has(finding.place ?? '')),
  );

  const readError = findLeaseReadError(observed);
  if (readError !== null) throw readError;
  const tmshPlan = { ...shownPlan, findings: tmshFindings };
  const exitCode = writeTmshScript(observed, tmshPlan, site.name, notes, runtime);

  const missingAccessError = summarizeReadFailures(observed, providers.access);
  if (missingAccessError !== null) throw missingAccessError;
  return exitCode;
}

/** `apply` does not see the listing, so a new Node gets the subnet of a listed self IP only if the site file names that self IP. */
function suggestListedSelfIp(
  { name }: BigIp,
  { changes }: Plan,
  site: Site,
  observed: ObservedState,
): Advice[] {
  const getsNode = changes.some(
    ({ kind, action, about }) => kind === 'node' && action === 'create' && about === name,
  );
  const bigip = findVxlanBigip(resolveSite(site, observed), name);
  if (
    !getsNode ||
    !bigip?.ipv4.selfIP ||
    bigip.entry.subnet ||
    isUnallocatedSubnet(bigip.ipv4.subnet)
  )
    return [];

  const selfIP = addressToString(bigip.ipv4.selfIP);
  if (selfIP === bigip.entry.selfIP) return [];
  return [
    advise`This output assumes that the new Node gets the subnet of the tunnel's self IP. ${suggestSelfIpEdit(bigip, selfIP)}`,
  ];
}

function useObjectNamesFromTmsh(site: Site, devices: ReadonlyMap<string, ListedBigip>): Site {
  const bigips = site.bigips.map((bigip) => {
    const names = bigip.mode === 'vxlan' ? devices.get(bigip.name)?.names : undefined;
    return names ? { ...bigip, names } : bigip;
  });
  return { ...site, bigips };
}

/**
 * Converts a BIG-IP's state from `tmsh list` to a read result. The other BIG-IPs in the site file are assumed to be the HA
 * peers. If there are none, the peers are those that the output shows.
 */
function buildReadResultFromTmshOutput(
  listing: TmshListing | null,
  device: DeviceState,
  name: string,
  site: Site,
): ReadResult<ObservedBigip> {
  const otherBigips = site.bigips.filter((bigip) => bigip.name !== name);
  const assumedPeers = otherBigips.map((bigip) => ({ hostname: bigip.name, failoverState: null }));
  const peers = assumedPeers.length > 0 ? assumedPeers : device.peers;
  const isStandalone = routedBigips(site).length === 1 && peers.length === 0;

  const source =
    listing === null ? 'assuming that nothing is set up there yet' : 'as tmsh list shows it';
  const value: ObservedBigip = {
    device: { ...device, peers },
    unsaved: null,
    isFromTmsh: true,
  };
  return { state: 'read', at: isStandalone ? `${source}, without a peer` : source, value };
}

/**
 * Prints the plan as JSON or YAML.
 *
 * @throws CliError after printing, if a provider could not be read
 */
async function writePlanReport(
  format: 'json' | 'yaml',
  { name }: Site,
  observed: ObservedState,
  plan: Plan,
  access: ProviderAccess,
  { stdout, formatAdvice }: Runtime,
): Promise<ExitCode> {
  const readError = findLeaseReadError(observed) ?? summarizeReadFailures(observed, access);
  const outcome = chooseDiffOutcome(plan, readError);
  const shownState = showMissingAccessAsFailed(observed, access);
  const report = { outcome, site: name, observed: shownState, plan, written: [], backups: [] };
  await writeDocument(stdout, format, renderAdviceIn(runReportToJson(report), formatAdvice));
  if (readError !== null) throw readError;
  return isInSync(plan) ? EXIT.done : EXIT.found;
}

/** Returns the read error of etcd or of the Nodes, or null. Routes cannot be planned without the pod subnets that they store. */
function findLeaseReadError({ etcd, nodes }: ObservedState): CliError | null {
  for (const result of [etcd, nodes]) {
    if (result.state === 'failed') return result.why;
  }
  return null;
}
