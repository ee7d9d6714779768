import type { Lease } from '../../../../../core/flannel/lease.ts';
import type { DecodedSnapshot } from '../../../../../core/flannel/snapshot.ts';
import {
  formatReservationKey,
  hasReservationKey,
  isBigipLease,
} from '../../../../../core/leases/bigip-lease.ts';
import { advise } from '../../../../../core/model/advice.ts';
import type { Plan } from '../../../../../core/model/change.ts';
import { getObservedDevice } from '../../../../../core/model/state.ts';
import type { TunnelBigIp } from '../../../../../core/site/site.ts';
import { addressToString } from '../../../../../util/net/address.ts';
import type { CheckContext } from '../../check-context.ts';
import { BREAKS_ALL_PATHS, failureOf, MAY_BREAK_ALL_PATHS } from '../../findings.ts';
import { suggestApply } from '../../fixes/remediation.ts';
import { findCurrentOrDesiredIdleTunnel, reportMatchingBigipLease } from './unread-mac.ts';

/** Checks that each BIG-IP has a lease in etcd. No result is added for a BIG-IP whose lease was already reported as incorrect. */
export function checkBigipLeasesExist(
  { leases }: DecodedSnapshot,
  bigips: readonly TunnelBigIp[],
  plan: Plan,
  context: CheckContext,
): void {
  const { report } = context;
  for (const bigip of bigips) {
    const { name } = bigip;
    const lease = leases.find((candidate) => hasReservationKey(candidate, bigip));
    if (lease && !hasUnplannedDrift(lease, bigip, plan, context)) {
      const message = `${name}: lease ${formatReservationKey(bigip)} has the expected values and does not expire`;
      reportMatchingBigipLease('etcd-bigip-lease', [bigip], { message, subjects: [name] }, context);
      continue;
    }

    const idleTunnel = findCurrentOrDesiredIdleTunnel(bigip, context);
    const idleAdvice = idleTunnel && advise`${idleTunnel.cause} ${idleTunnel.fix}`;
    const supersededBy = [failureOf(['etcd-store', 'etcd-bigip-lease'], name)];
    if (lease) {
      report.problem('etcd-bigip-lease', {
        impact: MAY_BREAK_ALL_PATHS,
        supersededBy,
        message: `The lease of ${name} has another public IP than expected.`,
        subjects: [name],
        expected: addressToString(bigip.ipv4.publicIP),
        found: lease.stored.value,
        advice:
          idleAdvice ??
          `Run doctor again with access to ${name}, to read the tunnel's address and MAC.`,
      });
      continue;
    }

    const loginAdvice = `Make sure that \`apply\` can log in to ${name}, because it reads the tunnel's MAC from the device.`;
    report.problem('etcd-bigip-lease', {
      impact: BREAKS_ALL_PATHS,
      supersededBy,
      // All flannel versions route only the subnets that have a valid lease.
      message: `${name} has no flannel lease, so nodes cannot send traffic to it.`,
      subjects: [name],
      rule: 'bigip-lease-missing',
      ...(idleAdvice ? { advice: idleAdvice } : { advice: loginAdvice, ...suggestApply(plan) }),
    });
  }
}

/** The plan has no change for a lease with another IP if the tunnel's MAC is unknown. */
function hasUnplannedDrift(
  lease: Lease,
  bigip: TunnelBigIp,
  { changes }: Plan,
  context: CheckContext,
): boolean {
  const { name, ipv4 } = bigip;
  const hasUsableMac =
    getObservedDevice(context.observed, name)?.mac &&
    !findCurrentOrDesiredIdleTunnel(bigip, context);
  const isMacUnknown = ipv4.vtepMAC === null && !hasUsableMac;
  return (
    isMacUnknown && !isBigipLease(lease, bigip) && changes.every(({ about }) => about !== name)
  );
}
