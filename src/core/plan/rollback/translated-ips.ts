// Behind NAT, the nodes reach a restored tunnel at an IP that is no self IP. A mistyped IP is no self IP either, so a rollback keeps such an
// IP only if both the site file and the restored lease have it.

import { addressToString } from '../../../util/net/address.ts';
import { PUBLIC_IP, readMacLikeCis } from '../../flannel/annotations.ts';
import { listLeaseMacs } from '../../flannel/lease.ts';
import { findBigipForLease } from '../../leases/bigip-lease.ts';
import {
  type AddressHistory,
  readLeaseHistory,
  readNodeHistory,
} from '../../leases/replaced-addresses.ts';
import { asSiteEdit } from '../../model/advice.ts';
import { listRecordedEntries, type RollbackRecord, sortBackupsByAge } from '../../model/backup.ts';
import { stripRouteDomainAndMask } from '../../model/bigip/addresses.ts';
import { isEtcdChange, type Plan } from '../../model/change.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import { getKnownNodes, getObservedDevice, type ObservedState } from '../../model/state.ts';
import { findBigipNode } from '../../site/allocated-subnet.ts';
import type { TunnelBigIp } from '../../site/site.ts';
import { formatLeasePublicIP } from '../nodes/match-nodes.ts';
import { listWrittenTunnelAddresses } from './bigip/changed-tunnels.ts';
import { simulateKeyChanges } from './etcd/run-rollback.ts';

interface Rollback {
  readonly plan: Plan;
  readonly records: readonly RollbackRecord[];
  readonly observed: ObservedState;
}

/** A BIG-IP's lease or Node, as the rollback would leave it without regard to the tunnel. */
interface RestoredLease {
  readonly place: 'etcd' | 'nodes';
  readonly object: string;
  readonly publicIP: string | null;
  readonly mac: string | undefined;
  /** The addresses that the lease has and lists before the rollback. */
  readonly history: AddressHistory;
}

/**
 * Chooses the IP at which the nodes reach a restored tunnel.
 *
 * @returns also a warning, which is a risk, if the restored lease has an IP that may be translated, but is not in the site file
 */
export function choosePublicIP(
  bigip: TunnelBigIp,
  tunnelAddress: string,
  rollback: Rollback,
): { readonly publicIP: string; readonly warning?: Finding } {
  const lease = findRestoredLease(bigip, rollback);
  const selfIps = getObservedDevice(rollback.observed, bigip.name)?.selfIps ?? [];
  const ownAddresses = [
    tunnelAddress,
    ...selfIps.map(({ address }) => stripRouteDomainAndMask(address)),
  ];
  if (!lease?.publicIP || ownAddresses.includes(lease.publicIP)) return { publicIP: tunnelAddress };
  if (hasLeftTunnelAddress(lease, tunnelAddress, rollback)) return { publicIP: tunnelAddress };
  if (returnsToOtherDevice(lease, bigip, rollback)) return { publicIP: tunnelAddress };
  if (lease.publicIP === addressToString(bigip.ipv4.publicIP)) return { publicIP: lease.publicIP };

  const warning = warnOfUndeclaredIP(bigip, lease, tunnelAddress, rollback.plan);
  return { publicIP: tunnelAddress, warning };
}

function findRestoredLease(
  bigip: TunnelBigIp,
  { plan, observed }: Rollback,
): RestoredLease | undefined {
  if (observed.etcd.state !== 'read') {
    const node = findBigipNode(bigip, getKnownNodes(observed.nodes));
    return node && describeRestoredNode(node, plan);
  }

  const store = observed.etcd.value.keys;
  const { leases } = simulateKeyChanges(store, plan.changes.filter(isEtcdChange));
  const lease = leases.find((candidate) => findBigipForLease(candidate, [bigip]));
  if (lease === undefined) return undefined;

  const liveLease = store.leases.find(({ object }) => object === lease.object);
  return {
    place: 'etcd',
    object: lease.object,
    publicIP: formatLeasePublicIP(lease),
    mac: listLeaseMacs(lease)[0],
    history: readLeaseHistory(liveLease?.stored.value),
  };
}

export function describeRestoredNode(node: KubeNode, { changes }: Plan): RestoredLease {
  const change = changes
    .filter((other) => other.kind === 'node')
    .find(({ object }) => object === node.name);
  const annotations = { ...node.annotations, ...change?.after };
  return {
    place: 'nodes',
    object: node.name,
    publicIP: annotations[PUBLIC_IP] ?? null,
    mac: readMacLikeCis(annotations) ?? undefined,
    history: readNodeHistory(node.annotations),
  };
}

/** If a Node's backup is not restored, only the Node's list shows that it had the tunnel's address before. */
function hasLeftTunnelAddress(
  { place, object: nodeName, history }: RestoredLease,
  tunnelAddress: string,
  { records }: Rollback,
): boolean {
  const hasBackup = listRecordedEntries(records, 'nodes').some(({ object }) => object === nodeName);
  return place === 'nodes' && !hasBackup && history.replaced.includes(tunnelAddress);
}

/**
 * Returns whether the restored lease belongs to a device that this BIG-IP has replaced. Such a lease has a MAC that this BIG-IP's tunnel
 * does not have, and did not have before the runs. The runs also moved the lease from its restored IP to that tunnel's address.
 */
function returnsToOtherDevice(
  { publicIP, mac, history }: RestoredLease,
  { name }: TunnelBigIp,
  { records, observed }: Rollback,
): boolean {
  const [oldestRecord] = sortBackupsByAge(records.filter(({ place }) => place === name));
  if (mac === undefined || oldestRecord?.tunnelMAC === undefined) return false;
  const ownMacs = [oldestRecord.tunnelMAC, getObservedDevice(observed, name)?.mac];
  if (ownMacs.includes(mac)) return false;

  const usedAddresses = [...history.current, ...history.replaced];
  return listWrittenTunnelAddresses(records, name).some(
    (address) => address !== publicIP && usedAddresses.includes(address),
  );
}

function warnOfUndeclaredIP(
  { name }: TunnelBigIp,
  { place, object, publicIP }: RestoredLease,
  tunnelAddress: string,
  { changes }: Plan,
): Finding {
  const isRestored = changes.some((change) => change.object === object);
  const sending = isRestored ? `sent to ${publicIP} before the run` : `send to ${publicIP}`;
  const message = `${name} may no longer reach any pod after the rollback. Its restored tunnel has the address ${tunnelAddress}, but the nodes ${sending}.`;
  const fix = asSiteEdit(
    `If ${publicIP} leads to the tunnel through NAT, first set publicIP to ${publicIP} in the site file. The rollback then keeps that IP, and writes the restored tunnel's MAC.`,
  );
  return { ...liveWarning('lease-redirected', object, message, fix), place };
}
