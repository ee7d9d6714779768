/**
 * A monitor needs about 16 seconds to mark a member as down. A member that is up although the configuration shows no path to it
 * therefore means one of two things: there is another path, or the path broke moments ago. A ping tells them apart.
 */
import type { DeviceState } from '../../model/bigip/device-state.ts';
import { buildDesiredDevice } from '../../plan/bigip/desired.ts';
import { isReached, type Reachability } from '../../plan/bigip/reachability.ts';
import { planVtep } from '../../plan/bigip/vxlan/vtep.ts';
import { isUnallocatedSubnet } from '../../site/allocated-subnet.ts';
import type { BigIp, Site } from '../../site/site.ts';

/**
 * The reason to doubt a monitor that marks a member as up. `broken`: the BIG-IP's configuration drops packets to the member. `hidden`: the
 * packets leave through a router or a learned route, which flannel-bigip cannot trace.
 */
export type PathDoubt = 'broken' | 'hidden';

/** Creates a function that says why a member that is up may be unreachable. It returns null if the configuration explains the path. */
export function createMonitorDoubtFinder(
  bigip: BigIp,
  device: DeviceState,
  site: Site,
): (trace: Reachability) => PathDoubt | null {
  const blackholes = new Set(
    device.routes.filter((route) => route.blackhole).map(({ path }) => path),
  );
  const isTunnelBroken = hasWrongTunnelSettings(bigip, device, site);

  return (trace) => {
    const { widerRoute, routingProtocols, missing, viaObjects } = trace;
    if (widerRoute || routingProtocols) return 'hidden';
    if (isReached(trace)) return isTunnelBroken && trace.usesTunnel ? 'broken' : null;

    const hasNextHop = viaObjects.some((path) => !blackholes.has(path));
    return missing?.target === 'route' && hasNextHop ? 'hidden' : 'broken';
  };
}

function hasWrongTunnelSettings(bigip: BigIp, device: DeviceState, site: Site): boolean {
  if (bigip.mode !== 'vxlan' || isUnallocatedSubnet(bigip.ipv4.subnet)) return false;
  const { steps } = planVtep(buildDesiredDevice(bigip, site.network.config), device);
  return steps.length > 0;
}
