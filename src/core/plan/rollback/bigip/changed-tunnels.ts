import {
  listRecordedEntries,
  type RollbackEntry,
  type RollbackRecord,
} from '../../../model/backup.ts';
import type { Attributes } from '../../../model/bigip/attributes.ts';
import { getTunnelAddress } from '../../../model/bigip/objects.ts';
import { filterDeviceChanges, type Plan } from '../../../model/change.ts';
import { getObservedDevice, type ObservedState } from '../../../model/state.ts';
import { findVxlanBigip, type Site } from '../../../site/site.ts';
import { hasIdleTunnel } from '../../../traffic/routing/idle-tunnel.ts';
import { inferResourceKind } from './rollback.ts';

/** Lists the BIG-IPs on which the recorded runs created or deleted a tunnel. */
export function listBigipsWithTunnelChange(records: readonly RollbackRecord[]): string[] {
  return records
    .filter(({ objects }) => objects.some((entry) => inferResourceKind(entry) === 'tunnel'))
    .map(({ place }) => place);
}

/** Lists the current MACs of those tunnels. A lease with such a MAC differs from the backup because of the rollback itself. */
export function listMacsOfChangedTunnels(
  records: readonly RollbackRecord[],
  site: Site | null,
  observed: ObservedState,
): string[] {
  return listBigipsWithTunnelChange(records).flatMap(
    (name) => findCurrentTunnelMac(name, site, observed) ?? [],
  );
}

/** Returns the MAC of a BIG-IP's tunnel, or the site file's `vtepMAC` if the account cannot read that MAC. An idle tunnel has neither. */
export function findCurrentTunnelMac(
  name: string,
  site: Site | null,
  observed: ObservedState,
): string | null {
  const device = getObservedDevice(observed, name);
  if (!device?.tunnel || hasIdleTunnel(device)) return null;
  const bigip = site && findVxlanBigip(site, name);
  return device.mac ?? bigip?.ipv4.vtepMAC ?? null;
}

/** Lists the local addresses of the tunnels that the recorded runs created on a BIG-IP. */
export function listWrittenTunnelAddresses(
  records: readonly RollbackRecord[],
  bigipName: string,
): string[] {
  return listTunnelEntries(records, bigipName).flatMap(({ after }) => readAddress(after) ?? []);
}

/** Returns the local address that a BIG-IP's tunnel had before the recorded runs. Null if there was no tunnel, or no run changed it. */
export function findOriginalTunnelAddress(
  records: readonly RollbackRecord[],
  bigipName: string,
): string | null {
  return readAddress(listTunnelEntries(records, bigipName)[0]?.before);
}

/** Returns whether a plan leaves a BIG-IP's tunnel at another address than before the runs, because it was modified after them. */
export function keepsMovedTunnel(
  bigipName: string,
  { changes }: Plan,
  records: readonly RollbackRecord[],
  observed: ObservedState,
): boolean {
  const originalAddress = findOriginalTunnelAddress(records, bigipName);
  const tunnel = getObservedDevice(observed, bigipName)?.tunnel;
  if (originalAddress === null || !tunnel) return false;

  const isReverted = filterDeviceChanges(changes, bigipName).some(
    ({ target }) => target === 'tunnel',
  );
  return !isReverted && getTunnelAddress(tunnel) !== originalAddress;
}

/** Lists the recorded changes of a BIG-IP's tunnel, oldest first. */
export function listTunnelEntries(
  records: readonly RollbackRecord[],
  bigipName: string,
): RollbackEntry[] {
  return listRecordedEntries(records, bigipName).filter(
    (entry) => inferResourceKind(entry) === 'tunnel',
  );
}

function readAddress(recordedTunnel: unknown): string | null {
  const localAddress = (recordedTunnel as Attributes | null | undefined)?.['localAddress'];
  return typeof localAddress === 'string' ? getTunnelAddress({ localAddress }) : null;
}
