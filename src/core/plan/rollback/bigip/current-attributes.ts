import type { Attributes } from '../../../model/bigip/attributes.ts';
import type { DeviceState } from '../../../model/bigip/device-state.ts';
import type { ResourceKind } from '../../../model/bigip/kinds.ts';
import { type Named, TUNNEL_CONFIGSYNC_VARIABLE } from '../../../model/bigip/objects.ts';
import { buildVlanEntryPath } from '../../../model/bigip/route-domain-vlans.ts';
import { getObjectAttributes } from '../../bigip/step.ts';

type PathAndAttributes = readonly [path: string, attributes: Attributes];

const OBJECT_FINDERS: Readonly<
  Record<ResourceKind, (device: DeviceState) => readonly PathAndAttributes[]>
> = {
  db: ({ configsync }) => [
    [TUNNEL_CONFIGSYNC_VARIABLE, { value: configsync ? 'enable' : 'disable' }],
  ],
  profile: ({ tunnelProfile, profile }) => toPathAttributePairs([tunnelProfile, profile]),
  tunnel: ({ tunnel, otherTunnels }) => toPathAttributePairs([tunnel, ...otherTunnels]),
  'route-domain-vlan': ({ routeDomainVlans = [] }) =>
    routeDomainVlans.flatMap(({ path, id, vlans }) =>
      vlans.map((vlan): PathAndAttributes => [buildVlanEntryPath(path, vlan), { id }]),
    ),
  'self-ip': ({ selfIps }) => toPathAttributePairs(selfIps),
  fdb: ({ tunnel, fdb }) => (tunnel === null ? [] : [[tunnel.path, { records: fdb }]]),
  'fdb-record': ({ tunnel, fdb }) =>
    fdb.map(({ mac, ...record }) => [`${tunnel?.path} ${mac}`, record]),
  'arp-entry': ({ arp }) => toPathAttributePairs(arp),
  // Routes are rolled back by network instead of by path. See route-history.ts.
  route: () => [],
  folder: ({ folders }) => toPathAttributePairs(folders),
  'saved-config': () => [],
};

/** Returns a function that looks up the current attributes of an object, or null if the object does not exist. */
export function createAttributeLookup(
  device: DeviceState,
): (reference: { readonly target: ResourceKind; readonly object: string }) => Attributes | null {
  const attributesById = new Map(
    Object.entries(OBJECT_FINDERS).flatMap(([kind, findObjects]) =>
      findObjects(device).map(([path, attributes]) => [`${kind} ${path}`, attributes] as const),
    ),
  );
  return ({ target, object }) => {
    // The FDB of a missing tunnel counts as empty.
    const whenMissing = target === 'fdb' ? { records: [] } : null;
    return attributesById.get(`${target} ${object}`) ?? whenMissing;
  };
}

function toPathAttributePairs(objects: readonly (Named<object> | null)[]): PathAndAttributes[] {
  return objects
    .filter((object) => object !== null)
    .map((object) => [object.path, getObjectAttributes(object)]);
}
