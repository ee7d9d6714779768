import type { Lease } from '../../flannel/lease.ts';
import { createLeaseLookupByAddress } from '../../leases/pod-placement.ts';
import { type DeviceState, scopeToRouteDomain } from '../../model/bigip/device-state.ts';
import { clearHostBits } from '../../net/address.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import type { BigIp } from '../../site/site.ts';
import type { Reachability } from './reachability.ts';

type MonitorResult = 'up' | 'down';

/** Maps each pod subnet to `up` if any pool member in it is up, or to `down` if all its monitored members are down. */
export function summarizeMonitors(
  traces: readonly Reachability[],
  device: DeviceState,
  bigip: BigIp,
): ReadonlyMap<Reachability, MonitorResult> {
  const results = new Map<Reachability, MonitorResult>();
  if (device.members.length === 0) return results;

  const findSubnet = createLeaseLookupByAddress<Pick<Lease, 'subnets'> & { trace: Reachability }>(
    traces.map((trace) => ({ trace, subnets: [clearHostBits(trace.subnet)] })),
  );
  const { members } = scopeToRouteDomain(device, resolveDeviceNames(bigip).routeDomain);
  for (const { address, monitored } of members) {
    if (monitored === null) continue;
    const trace = findSubnet(address)?.trace;
    if (trace && results.get(trace) !== 'up') results.set(trace, monitored);
  }
  return results;
}
