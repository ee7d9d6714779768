import { expect, it } from 'vitest';
import { OutdatedLeases } from '../../../../../src/commands/watch/leases/outdated-leases.ts';
import { decodeSnapshot, type Snapshot } from '../../../../../src/core/flannel/snapshot.ts';
import { buildSnapshot, node } from '../../../snapshots.ts';

const EMPTY: Snapshot = { ...buildSnapshot().snapshot, clusterId: '1' };

/** Builds a state of etcd with one node's lease. `mac` is the last digit of the MAC. */
function withLease(mac: string, revision: number, subnet = 21): Snapshot {
  const value = { BackendData: { VtepMAC: `0a:00:00:00:00:0${mac}` } };
  const lease = { ...node(21, value, `10.244.${subnet}.0-24`), revision: String(revision) };
  return { ...EMPTY, leases: [lease] };
}

function isOutdatedAfter(states: readonly Snapshot[]): boolean {
  const outdatedLeases = new OutdatedLeases();
  const keySets = states.map((state) => outdatedLeases.update(decodeSnapshot(state)));
  return keySets.at(-1)?.size === 1;
}

const [OLD, NEW] = [withLease('a', 5), withLease('b', 10)];
const inOtherCluster = (state: Snapshot): Snapshot => ({ ...state, clusterId: '2' });

it.each([
  ['a reboot', [OLD, NEW, OLD]],
  ['a reboot, and is read again', [OLD, NEW, OLD, OLD]],
  ['a renewal and a reboot', [OLD, withLease('a', 7), NEW, OLD]],
  ['a reboot, from before watch first saw it', [withLease('a', 7), NEW, OLD]],
  ['a reboot since an earlier restore', [withLease('a', 7), OLD, withLease('b', 6), OLD]],
  ['two reboots', [OLD, NEW, withLease('c', 12), NEW]],
  ['its expiry, and a reboot into another subnet', [OLD, EMPTY, withLease('b', 10, 22), OLD]],
  ['a reboot, in a cluster with a new ID', [OLD, NEW, inOtherCluster(OLD)]],
  ['a first restore and a restart of flanneld', [OLD, NEW, OLD, withLease('b', 6), OLD]],
])('a lease that returns after %s is outdated', (_, states) => {
  expect(isOutdatedAfter(states)).toBe(true);
});

it.each([
  ['returns after a renewal', [OLD, withLease('a', 7), OLD]],
  ['returns after its deletion', [OLD, EMPTY, OLD]],
  ['returns after an older snapshot was restored', [NEW, OLD, NEW]],
  ['returns after a visit to another cluster', [OLD, inOtherCluster(NEW), OLD]],
  ['has a new MAC at a lower revision', [OLD, NEW, withLease('c', 6)]],
  ['has a new MAC at a known revision', [OLD, NEW, withLease('c', 5)]],
  ['is written again with an earlier MAC', [OLD, NEW, OLD, withLease('a', 6)]],
  ['is written again soon after a restore', [withLease('a', 7), NEW, OLD, withLease('a', 6)]],
  ['is in the v2 store', [OLD, NEW, OLD].map((state) => ({ ...state, api: 'v2' as const }))],
])('a lease that %s is not outdated', (_, states) => {
  expect(isOutdatedAfter(states)).toBe(false);
});
