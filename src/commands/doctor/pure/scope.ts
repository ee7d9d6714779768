import type { DecodedSnapshot } from '../../../core/flannel/snapshot.ts';
import { filterPodLeases, hasReservationKey } from '../../../core/leases/bigip-lease.ts';
import { getObservedLeases } from '../../../core/leases/leases.ts';
import { UnknownIprouteOutputError } from '../../../core/model/host.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import { isHostFlannelNode } from '../../../core/plan/host/host-node.ts';
import { type BigIp, type Site, vxlanBigips } from '../../../core/site/site.ts';
import { findFlanneldUnitName, pointToFlanneldLog } from './fixes/flanneld-unit.ts';

/**
 * Disables the host checks of `doctor` if the local host is not a flannel node. Returns the
 * observed state, with the host marked as skipped in that case.
 *
 * @param isNodeAccordingToUser true if the user states that the host is a node
 */
export function skipHostUnlessNode(
  observed: ObservedState,
  site: Site,
  isNodeAccordingToUser: boolean,
): ObservedState {
  if (
    observed.host.state === 'skipped' ||
    isNodeAccordingToUser ||
    isHostFlannelNode(observed, site)
  ) {
    return observed;
  }
  return { ...observed, host: { state: 'skipped', why: explainSkippedHost(observed, site) } };
}

function explainSkippedHost(observed: ObservedState, site: Site): string {
  const { host } = observed;
  const isNotRunning = host.state === 'read' && typeof host.value.flanneld === 'string';
  const unitName = isNotRunning ? findFlanneldUnitName(host.value, site) : null;
  return unitName && getObservedLeases(observed, site) !== null
    ? `flanneld has no lease on this host. ${pointToFlanneldLog(unitName)}`
    : 'This host is not a flannel node (use --only host to check it anyway)';
}

/** Marks the host as skipped if its iproute2 is too old to show its state, because that is no fault of the host. */
export function skipHostWithUnknownOutput(observed: ObservedState): ObservedState {
  const { host } = observed;
  if (host.state !== 'failed') return observed;
  const errors = [host.why, host.why.cause];
  if (!errors.some((error) => error instanceof UnknownIprouteOutputError)) return observed;
  return { ...observed, host: { state: 'skipped', why: host.why.message, hasFailed: true } };
}

/** Returns true if etcd holds no flannel lease for any node, or none for one of the BIG-IPs. They may be in the other store, or under another prefix. */
export function areExpectedLeasesMissing({ leases }: DecodedSnapshot, site: Site): boolean {
  const hasNoLease = (bigip: BigIp) => !leases.some((lease) => hasReservationKey(lease, bigip));
  return filterPodLeases(leases, site).length === 0 || vxlanBigips(site).some(hasNoLease);
}
