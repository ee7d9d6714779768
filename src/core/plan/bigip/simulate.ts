import { applyAttributes } from '../../model/bigip/attributes.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import type { ResourceKind } from '../../model/bigip/kinds.ts';
import type { FdbRecord } from '../../model/bigip/objects.ts';
import { setTunnelInVlanList, splitVlanEntryPath } from '../../model/bigip/route-domain-vlans.ts';
import type { ManualStep } from '../../model/finding.ts';

/** The lists in `DeviceState` whose objects are identified by their full path. */
type ListName = 'selfIps' | 'routes' | 'folders' | 'arp';

/** A mutable copy of the parts of a `DeviceState` that changes can affect. */
interface DeviceDraft {
  readonly original: DeviceState;
  profile: DeviceState['profile'];
  tunnel: DeviceState['tunnel'];
  tunnelProfile: DeviceState['tunnelProfile'];
  configsync: DeviceState['configsync'];
  routeDomainVlans?: NonNullable<DeviceState['routeDomainVlans']>;
  fdbByMac: Map<string, FdbRecord>;
  /** The objects of each list by path. A list is copied when the first change affects it. */
  readonly changedLists: Map<ListName, Map<string, object>>;
}

type Simulator = (draft: DeviceDraft, change: ManualStep) => void;

const SIMULATORS: Readonly<Record<ResourceKind, Simulator>> = {
  db: (draft, { after }) => {
    draft.configsync = after?.['value'] === 'enable';
  },
  profile: (draft, change) => {
    draft.profile = applyChangeToObject(draft.profile, change);
  },
  tunnel: (draft, change) => {
    draft.tunnel = applyChangeToObject(draft.tunnel, change);
    draft.tunnelProfile = null;
    draft.fdbByMac = new Map();
    // A BIG-IP drops a deleted tunnel from its route domain.
    if (change.after === null) moveTunnelToRouteDomain(draft, change.object, null);
  },
  'route-domain-vlan': (draft, { object: path, after }) => {
    const { routeDomain, tunnel } = splitVlanEntryPath(path);
    moveTunnelToRouteDomain(draft, tunnel, after === null ? null : routeDomain);
  },
  'self-ip': createSimulatorForObjectList('selfIps'),
  fdb: (draft, { after }) => {
    draft.fdbByMac = indexByMac((after?.['records'] ?? []) as readonly FdbRecord[]);
  },
  'fdb-record': ({ fdbByMac }, { object: path, after }) => {
    const mac = path.split(' ')[1] ?? '';
    setOrDeleteMapEntry(
      fdbByMac,
      mac,
      after && ({ ...fdbByMac.get(mac), ...after, mac } as FdbRecord),
    );
  },
  'arp-entry': createSimulatorForObjectList('arp'),
  route: createSimulatorForObjectList('routes'),
  folder: createSimulatorForObjectList('folders'),
  'saved-config': () => {
    // Saving the configuration changes no object.
  },
};

/**
 * Returns the state that a BIG-IP would have after the changes. A plan may have tens of thousands of changes, so each list
 * is copied only once.
 */
export function simulateChanges(device: DeviceState, changes: readonly ManualStep[]): DeviceState {
  if (changes.length === 0) return device;
  const draft: DeviceDraft = {
    original: device,
    profile: device.profile,
    tunnel: device.tunnel,
    tunnelProfile: device.tunnelProfile,
    configsync: device.configsync,
    fdbByMac: indexByMac(device.fdb),
    changedLists: new Map(),
  };
  for (const change of changes) SIMULATORS[change.target](draft, change);

  const { original, fdbByMac, changedLists, ...singleValues } = draft;
  const lists = [...changedLists].map(([name, objects]) => [name, [...objects.values()]] as const);
  return {
    ...original,
    ...singleValues,
    fdb: [...fdbByMac.values()],
    ...Object.fromEntries(lists),
  };
}

function createSimulatorForObjectList(name: ListName): Simulator {
  return ({ original, changedLists }, change) => {
    const objectsByPath: Map<string, object> = changedLists.getOrInsertComputed(
      name,
      () => new Map(original[name].map((object) => [object.path, object])),
    );
    setOrDeleteMapEntry(
      objectsByPath,
      change.object,
      applyChangeToObject(objectsByPath.get(change.object), change),
    );
  };
}

/** Adds a tunnel to the VLAN list of one route domain, and removes it from all others. A null `routeDomainPath` only removes it. */
function moveTunnelToRouteDomain(
  draft: DeviceDraft,
  tunnelPath: string,
  routeDomainPath: string | null,
): void {
  const routeDomains = draft.routeDomainVlans ?? draft.original.routeDomainVlans;
  if (routeDomains === undefined) return;
  draft.routeDomainVlans = routeDomains.map((routeDomain) => ({
    ...routeDomain,
    vlans: setTunnelInVlanList(routeDomain.vlans, tunnelPath, routeDomain.path === routeDomainPath),
  }));
}

/** Returns the object with the change applied, or null if the change deletes it. */
function applyChangeToObject<T>(
  current: T | null | undefined,
  { object: path, after }: ManualStep,
): T | null {
  return after === null ? null : ({ ...applyAttributes(current ?? {}, after), path } as T);
}

function indexByMac(records: readonly FdbRecord[]): Map<string, FdbRecord> {
  return new Map(records.map((record) => [record.mac, record]));
}

/** Sets a key and moves it to the end of the map's order, or deletes the key if the value is null. */
function setOrDeleteMapEntry<T>(entries: Map<string, T>, key: string, value: T | null): void {
  entries.delete(key);
  if (value !== null) entries.set(key, value);
}
