import { getObservedDevice } from '../../../../../core/model/state.ts';
import type { TunnelBigIp } from '../../../../../core/site/site.ts';
import {
  describeIdleTunnel,
  hasIdleTunnel,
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
  { observed, isSiteDerived, trafficByBigip, report }: CheckContext,
): void {
  // The tunnel's MAC is not needed if the site file sets `vtepMAC`. A BIG-IP that was not read at all is reported by `bigip-reachable`.
  const lacksNeededMac = ({ name, ipv4 }: TunnelBigIp) => {
    const device = getObservedDevice(observed, name);
    if (device && hasIdleTunnel(device)) return true;
    return !device?.mac && (isSiteDerived || (ipv4.vtepMAC === null && Boolean(device?.tunnel)));
  };
  const unverified = bigips.filter(lacksNeededMac);
  if (unverified.length === 0) {
    report.pass(id, message, ...subjects);
    return;
  }

  const names = unverified.map(({ name }) => name).join(', ');
  const causes = unverified.map(
    ({ name }) =>
      describeIdleTunnel(name, getObservedDevice(observed, name))?.cause ??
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
