import type { NetworkConfig } from '../../../core/flannel/network-config.ts';
import { resolveRouteDomain } from '../../../core/leases/resolve-site.ts';
import type { DeviceState } from '../../../core/model/bigip/device-state.ts';
import { getObjectName } from '../../../core/model/bigip/full-paths.ts';
import { getTunnelAddress } from '../../../core/model/bigip/objects.ts';
import { CliError, EXIT } from '../../../core/model/errors.ts';
import {
  buildDesiredDevice,
  deriveNamesFromTunnel,
  describeUnmanageableTunnel,
  formatNameOverrides,
  hasSameKeyAndLocalAddress,
} from '../../../core/plan/bigip/desired.ts';
import { resolveDeviceNames } from '../../../core/site/route-domain.ts';
import { isReservedTunnelName } from '../../../core/site/rules/management.ts';
import type { BigIp, DeviceNames } from '../../../core/site/site.ts';
import { addReservedNameAdvice } from '../../../core/site/snippets.ts';
import { hasIdleTunnel } from '../../../core/traffic/routing/idle-tunnel.ts';
import { readDevice } from '../read-device.ts';
import { createListingClient } from './as-rest.ts';
import { EMPTY_LISTING, parseTmshListing, type TmshListing } from './parse.ts';
import { parseShowTunnelsOutput } from './show-tunnels.ts';

/** The state of a BIG-IP according to the output of `tmsh list`. */
export interface ListedBigip {
  readonly device: DeviceState;
  /** The names of the tunnel and its related objects. Any that the site file omits are taken from the tmsh output. */
  readonly names: DeviceNames;
}

/**
 * Reads a BIG-IP's state from the output of `tmsh list`. The site's tunnel is identified by its key
 * (VNI) and local address, so it may have any name.
 *
 * @throws CliError (exit 1) if several tunnels match
 */
export async function readDeviceFromListing(
  listing: TmshListing,
  bigip: BigIp,
  config: NetworkConfig,
): Promise<ListedBigip> {
  const readWithNames = async (names: DeviceNames): Promise<ListedBigip> => ({
    names,
    device: await readListingWithKnownNames(listing, names),
  });

  // If the site file names no route domain, the listed addresses may reveal it. The listing is then read again with that domain.
  const firstRead = await readWithNames(resolveDeviceNames(bigip));
  const resolvedBigip = resolveRouteDomain(bigip, firstRead.device);
  const names = resolveDeviceNames(resolvedBigip);
  const withSiteFileNames =
    names.routeDomain === firstRead.names.routeDomain ? firstRead : await readWithNames(names);
  if (resolvedBigip.mode !== 'vxlan') return withSiteFileNames;

  const { tunnel, otherTunnels } = withSiteFileNames.device;
  const desired = buildDesiredDevice(resolvedBigip, config).tunnel;
  const candidateNames = (tunnel ? [tunnel, ...otherTunnels] : otherTunnels)
    .filter((candidate) => hasSameKeyAndLocalAddress(candidate, desired))
    .flatMap((candidate) => deriveNamesFromTunnel(candidate) ?? [])
    .map((derivedNames) => ({ ...names, ...derivedNames }))
    .filter((mergedNames) => formatNameOverrides(bigip.names, mergedNames) === '');

  const matchesByPath = new Map<string, ListedBigip>();
  for (const candidate of await Promise.all(candidateNames.map(readWithNames))) {
    const { device } = candidate;
    // A tunnel without a VXLAN profile is of another type, such as GRE.
    if (device.tunnel && device.profile) matchesByPath.set(device.tunnel.path, candidate);
  }
  const [match = withSiteFileNames] = matchesByPath.values();
  if (matchesByPath.size <= 1) return match;

  const paths = [...matchesByPath.keys()].join(' and ');
  const fix = `Add the tunnel's name to ${bigip.name} in the site file:\n  management: { tunnel: NAME }`;
  const reservedName = matchesByPath.keys().map(getObjectName).find(isReservedTunnelName);
  throw new CliError(
    `Cannot tell which tunnel belongs to ${bigip.name}. ${paths} both have the key ${desired.key} and the local address ${desired.localAddress}.`,
    { fix: addReservedNameAdvice(fix, reservedName) },
  );
}

/**
 * Reads a BIG-IP's state from pasted tmsh output: the objects from `list`, the tunnel's MAC from
 * `show`, or both. It uses the tunnel in `names`, or else the only tunnel in the text, or else the only
 * one whose local address is `publicIP`.
 *
 * @returns null if the text contains no such tunnel
 * @throws InvalidListingError
 * @throws CliError (exit 3) if a site file cannot manage the tunnel
 */
export async function readDeviceFromPastedOutput(
  text: string,
  names: DeviceNames,
  publicIP?: string,
): Promise<DeviceState | null> {
  const shownTunnels = parseShowTunnelsOutput(text);
  // The output of `show` contains no braces.
  const parsed = text.includes('{') ? parseTmshListing(text) : EMPTY_LISTING;
  // Drop the raw lines. `readDevice` would take the first MAC in them, which may belong to another tunnel.
  const listing = { ...parsed, lines: [] };

  const withSiteFileNames = await readListingWithKnownNames(listing, names);
  const { otherTunnels } = withSiteFileNames;
  const candidates = otherTunnels.filter(
    (tunnel) => otherTunnels.length === 1 || getTunnelAddress(tunnel) === publicIP,
  );
  const soleOtherTunnel = candidates.length === 1 ? candidates[0] : undefined;
  const derivedNames =
    !withSiteFileNames.tunnel && soleOtherTunnel ? deriveNamesFromTunnel(soleOtherTunnel) : null;
  const device =
    derivedNames === null
      ? withSiteFileNames
      : await readListingWithKnownNames(listing, { ...names, ...derivedNames });

  const tunnelName = derivedNames?.tunnel ?? names.tunnel;
  const shownTunnel =
    shownTunnels.find(({ name }) => getObjectName(name ?? '') === tunnelName) ??
    (shownTunnels.length === 1 ? shownTunnels[0] : undefined);
  if (hasIdleTunnel(device)) return device;
  if (device.tunnel || shownTunnel) return { ...device, mac: shownTunnel?.mac ?? null };

  const obstacle = soleOtherTunnel && describeUnmanageableTunnel(soleOtherTunnel);
  if (!obstacle) return null;
  throw new CliError(obstacle, {
    exit: EXIT.invalid,
    fix: 'Set publicIP, vtepMAC and selfIP in the site file manually, and do not run the commands that `diff --tmsh` prints.',
  });
}

function readListingWithKnownNames(listing: TmshListing, names: DeviceNames): Promise<DeviceState> {
  return readDevice(createListingClient(listing, names.routeDomain), names, {
    needsMac: false,
    withPools: false,
  });
}
