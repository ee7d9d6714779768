import { getObservedDevice } from '../../../../../core/model/state.ts';
import { buildDesiredDevice } from '../../../../../core/plan/bigip/desired.ts';
import type { TunnelBigIp } from '../../../../../core/site/site.ts';
import {
  describeIdleTunnel,
  type IdleTunnel,
} from '../../../../../core/traffic/routing/idle-tunnel.ts';
import { describeMacComparison } from '../../causes/tunnel-faults.ts';
import type { CheckId } from '../../check.ts';
import type { CheckContext } from '../../check-context.ts';
import type { CheckDetails } from '../../findings.ts';

/** Reports that the lease or Node object of some BIG-IPs is correct. That is inconclusive if the MAC of a tunnel was not read. */
export function reportMatchingBigipLease(
  id: CheckId,
  bigips: readonly TunnelBigIp[],
  { message, subjects = [] }: CheckDetails,
  context: CheckContext,
): void {
  const { observed, isSiteDerived, trafficByBigip, report } = context;
  // The tunnel's MAC is not needed if the site file sets `vtepMAC`. A BIG-IP that was not read at all is reported by `bigip-reachable`.
  const lacksNeededMac = (bigip: TunnelBigIp) => {
    if (findCurrentOrDesiredIdleTunnel(bigip, context)) return true;
    const { name, ipv4 } = bigip;
    const device = getObservedDevice(observed, name);
    return !device?.mac && (isSiteDerived || (ipv4.vtepMAC === null && Boolean(device?.tunnel)));
  };
  const unverified = bigips.filter(lacksNeededMac);
  if (unverified.length === 0) {
    report.pass(id, message, ...subjects);
    return;
  }

  const names = unverified.map(({ name }) => name).join(', ');
  const causes = unverified.map(
    (bigip) =>
      findCurrentOrDesiredIdleTunnel(bigip, context)?.cause ??
      "Reading a tunnel's MAC requires the Administrator role.",
  );
  const comparisons = unverified
    .flatMap(({ name }) => trafficByBigip.get(name) ?? [])
    .filter(({ device }) => device.tunnel !== null)
    .map((traffic) => ` ${describeMacComparison(traffic)}`);
  report.inconclusive(id, {
    message: `A flannel lease exists for ${names}, but its MAC was not compared with the MAC of the BIG-IP's tunnel. ${[...new Set(causes)].join(' ')}${comparisons.join('')}`,
    subjects,
    isDefault: true,
  });
}

/** Describes a BIG-IP's tunnel if it is idle, or if `apply` would create an idle one. Neither tunnel gives the lease a MAC. */
export function findCurrentOrDesiredIdleTunnel(
  bigip: TunnelBigIp,
  { site, observed }: CheckContext,
): IdleTunnel | null {
  const device = getObservedDevice(observed, bigip.name);
  if (device === null) return null;

  const { tunnel } = buildDesiredDevice(bigip, site.network.config);
  return (
    describeIdleTunnel(bigip.name, device) ?? describeIdleTunnel(bigip.name, { ...device, tunnel })
  );
}
