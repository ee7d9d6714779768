// Behind NAT, the nodes reach a restored tunnel at an IP that is no self IP. A mistyped IP is no self IP either, so a rollback keeps such an
// IP only if both the site file and the restored lease have it.

import { addressToString } from '../../../util/net/address.ts';
import { PUBLIC_IP } from '../../flannel/annotations.ts';
import { findBigipForLease } from '../../leases/bigip-lease.ts';
import { readNodeHistory } from '../../leases/replaced-addresses.ts';
import { asSiteEdit } from '../../model/advice.ts';
import { listRecordedEntries, type RollbackRecord } from '../../model/backup.ts';
import { stripRouteDomainAndMask } from '../../model/bigip/addresses.ts';
import { isEtcdChange, type Plan } from '../../model/change.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import { getKnownNodes, getObservedDevice, type ObservedState } from '../../model/state.ts';
import { findBigipNode } from '../../site/allocated-subnet.ts';
import type { TunnelBigIp } from '../../site/site.ts';
import { formatLeasePublicIP } from '../nodes/match-nodes.ts';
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
    return node && { place: 'nodes', object: node.name, publicIP: getRestoredIP(node, plan) };
  }

  const { leases } = simulateKeyChanges(
    observed.etcd.value.keys,
    plan.changes.filter(isEtcdChange),
  );
  const lease = leases.find((candidate) => findBigipForLease(candidate, [bigip]));
  return lease && { place: 'etcd', object: lease.object, publicIP: formatLeasePublicIP(lease) };
}

export function getRestoredIP(node: KubeNode, { changes }: Plan): string | null {
  const change = changes
    .filter((other) => other.kind === 'node')
    .find(({ object }) => object === node.name);
  return { ...node.annotations, ...change?.after }[PUBLIC_IP] ?? null;
}

/** If a Node's backup is not restored, only the Node's list shows that it had the tunnel's address before. */
function hasLeftTunnelAddress(
  { object: nodeName }: RestoredLease,
  tunnelAddress: string,
  { records, observed }: Rollback,
): boolean {
  const hasBackup = listRecordedEntries(records, 'nodes').some(({ object }) => object === nodeName);
  const node = getKnownNodes(observed.nodes).find(({ name }) => name === nodeName);
  return !hasBackup && readNodeHistory(node?.annotations ?? null).replaced.includes(tunnelAddress);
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
