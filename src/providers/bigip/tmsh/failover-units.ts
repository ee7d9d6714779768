/**
 * Finds the HA peers of a BIG-IP in tmsh output or in a configuration file. A user may paste the device groups without the
 * devices, or the reverse, so either is enough.
 */
import { UNIDENTIFIED_PEER } from '../../../core/model/bigip/device-state.ts';
import { getObjectName } from '../../../core/model/bigip/full-paths.ts';
import { getStringField } from '../objects.ts';
import type { RestObject } from '../reply.ts';
import type { ListedObject, TmshListing } from './parse.ts';

/** The properties of each `cm device`, by its name. */
type Devices = ReadonlyMap<string, RestObject>;

/** Returns the BIG-IP and its failover peers as iControl REST lists them, or nothing if the listing shows no peer. */
export function listFailoverUnits(listing: TmshListing): RestObject[] {
  const devices: Devices = new Map(
    listObjects(listing, 'cm device').map(({ path, fields }) => [getObjectName(path), fields]),
  );
  const groups = listFailoverGroups(listing, devices);
  const selfName = findOwnName(listing, devices, groups.flat());

  const peerNames = new Set(groups.flatMap((members) => listPeerNames(members, selfName)));
  if (peerNames.size === 0) return [];

  const describeUnit = (name: string) => ({ ...devices.get(name), name });
  return [
    { ...describeUnit(selfName ?? ''), selfDevice: 'true' },
    ...[...peerNames].map(describeUnit),
  ];
}

function listObjects({ objects }: TmshListing, kind: string): ListedObject[] {
  return objects.filter((object) => object.kind === kind);
}

/** Returns the members of each sync-failover group. A group has no members here if the listing does not reveal them. */
function listFailoverGroups(listing: TmshListing, devices: Devices): string[][] {
  const groups = listObjects(listing, 'cm device-group');
  const deviceNames = [...devices.keys()];
  // As with iControl REST, all devices count as peers if the groups are unknown.
  if (groups.length === 0) return deviceNames.length > 1 ? [deviceNames] : [];

  // tmsh omits the default type, `sync-only`, which is also the type of `device_trust_group`.
  const failoverGroups = groups.filter(
    ({ fields }) => fields['type'] === 'sync-failover' && fields['devices'] !== 'none',
  );
  // `list cm device-group type` prints no members.
  return failoverGroups.map(({ fields: { devices: members } }) =>
    Array.isArray(members)
      ? members.filter((member) => typeof member === 'string').map(getObjectName)
      : deviceNames,
  );
}

/** Returns the device name of the BIG-IP that printed the listing, or null if the listing does not reveal it. */
function findOwnName(
  listing: TmshListing,
  devices: Devices,
  members: readonly string[],
): string | null {
  const [markedName] =
    devices.entries().find(([, fields]) => fields['selfDevice'] === 'true') ?? [];
  if (markedName !== undefined) return markedName;

  const settings = listObjects(listing, 'sys').find(
    ({ path }) => getObjectName(path) === 'global-settings',
  );
  const ownHostname =
    getStringField(settings?.fields ?? {}, 'hostname') ||
    listing.commands.find(({ host }) => host !== null)?.host;
  if (!ownHostname) return null;

  // A prompt shows only the first label of the hostname.
  const matches = [...new Set(members)].filter((name) => {
    const hostname = getStringField(devices.get(name) ?? {}, 'hostname') || name;
    return `${hostname}.`.startsWith(`${ownHostname}.`);
  });
  return matches.length === 1 ? (matches[0] ?? null) : null;
}

function listPeerNames(members: readonly string[], selfName: string | null): string[] {
  if (members.length === 1) return [];
  if (members.length === 0 || selfName === null) return [UNIDENTIFIED_PEER];
  return members.includes(selfName) ? members.filter((name) => name !== selfName) : [];
}
