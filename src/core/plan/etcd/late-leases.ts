// A write is guarded by its own key and by the network config, but not by the other leases. A lease that appears between the last read
// and the write can therefore conflict with it. Only the read after the write shows such a late lease.

import { addressToString } from '../../../util/net/address.ts';
import { keepsSubnetOnRestart } from '../../flannel/allocation.ts';
import { isNodeLease, leasePublicIPs, listLeaseMacs } from '../../flannel/lease.ts';
import type { NetworkConfig } from '../../flannel/network-config.ts';
import {
  buildUnreadKey,
  type DecodedSnapshot,
  decodeSnapshot,
  type StoredLease,
} from '../../flannel/snapshot.ts';
import { leasesOverlap } from '../../leases/conflicts.ts';
import { formatLeaseArgument } from '../../leases/rules.ts';
import { advise, citeCommand } from '../../model/advice.ts';
import { type Finding, liveError } from '../../model/finding.ts';
import type { ObservedState, WriteResult } from '../../model/state.ts';

/** Reports the leases that conflict with what a run has written, and that its plan had not seen. */
export function checkLateLeases(
  { etcd: before }: ObservedState,
  { etcd: after }: ObservedState,
  written: readonly WriteResult[],
): Finding[] {
  if (before.state !== 'read' || after.state !== 'read') return [];
  const { keys } = after.value;
  const writtenLeases = decodeWrittenLeases(written, keys);
  const knownLeases = new Set([...before.value.keys.leases, ...writtenLeases].map(identifyHolder));
  const lateLeases = keys.leases.filter((lease) => !knownLeases.has(identifyHolder(lease)));

  const newConfig = written.some(({ change }) => change.kind === 'config') ? keys.config : null;
  return lateLeases.flatMap((lease) => [
    ...(newConfig ? checkNodeKeepsSubnet(lease, newConfig) : []),
    ...writtenLeases.flatMap((writtenLease) => checkSharedValues(lease, writtenLease)),
  ]);
}

function decodeWrittenLeases(
  written: readonly WriteResult[],
  { snapshot }: DecodedSnapshot,
): readonly StoredLease[] {
  const leases = written
    .filter(({ change }) => change.kind === 'lease' && change.action !== 'delete')
    .map(({ change, after }) => buildUnreadKey(change.object, JSON.stringify(after)));
  return decodeSnapshot({ ...snapshot, config: null, leases }).leases;
}

/** A node that renews its lease, or reboots with a new MAC, keeps its key and its public IP. */
function identifyHolder(lease: StoredLease): string {
  return `${lease.name} (${leasePublicIPs(lease).map(addressToString).join(', ')})`;
}

function checkNodeKeepsSubnet(lease: StoredLease, config: NetworkConfig): Finding[] {
  if (!isNodeLease(lease) || lease.subnets.length === 0 || keepsSubnetOnRestart(lease, config))
    return [];
  const message = `A node got the lease ${identifyHolder(lease)} in the meantime, which is outside the new allocation range.`;
  const fix =
    'A restart of its flanneld would give that node another subnet, and cut off its pods. Roll back this run, and then choose a range that includes the node.';
  return [liveError('node-outside-config', lease.object, message, fix)];
}

function checkSharedValues(lease: StoredLease, writtenLease: StoredLease): Finding[] {
  const listIps = (source: StoredLease) => leasePublicIPs(source).map(addressToString);
  const sharedIp = listIps(lease).find((ip) => listIps(writtenLease).includes(ip));
  const sharedMac = listLeaseMacs(lease).find((mac) => listLeaseMacs(writtenLease).includes(mac));
  const conflicts = [
    ['subnets-overlap', leasesOverlap(lease, writtenLease) && 'subnet'],
    ['public-ip-shared', sharedIp && 'public IP'],
    ['vtep-mac-shared', sharedMac && `MAC, ${sharedMac},`],
  ] as const;
  const [rule, sharedValue] = conflicts.find(([, value]) => value) ?? [];
  if (rule === undefined) return [];

  const message = `Another client wrote the lease ${identifyHolder(lease)} in the meantime. It has the same ${sharedValue} as the BIG-IP's lease ${writtenLease.name}.`;
  const fix = isNodeLease(lease)
    ? "That lease has a TTL, so it is probably a node's. Roll back this run, and check the BIG-IP's values."
    : advise`Only one of them can work. Roll back this run, or delete the other lease with ${citeCommand('remove', formatLeaseArgument(lease))}.`;
  return [liveError(rule, lease.object, message, fix)];
}
