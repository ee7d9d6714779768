// A pool member that is up although no route matches it is reached through a path that the configuration does not show, usually BGP.
// A BIG-IP reports a routing protocol only if the route domain names it, and `net routing bgp` leaves that setting empty.

import { truncatedList } from '../../../util/wording.ts';
import { stripRouteDomain } from '../../model/bigip/addresses.ts';
import { listRoutingProtocols } from '../../model/bigip/device-state.ts';
import type { Risk } from '../../model/risk.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import { isMarkedUp } from '../../traffic/member-state.ts';
import { groupMembersByNetwork } from '../../traffic/members-by-subnet.ts';
import type { DevicePlanInput } from '../options.ts';
import { classifyNewRoutes, type RouteMove } from './route-moves.ts';

/** Reports new static routes to subnets in which pool members are up without one. */
export function assessUnknownPaths(input: DevicePlanInput, moves: readonly RouteMove[]): Risk[] {
  const { bigip, device, unreadPools } = input;
  const { routeDomain } = resolveDeviceNames(bigip);
  const { uncovered } = classifyNewRoutes(moves, device, routeDomain);
  if (uncovered.length === 0) return [];

  const place = bigip.name;
  const protocols = listRoutingProtocols(device, routeDomain);
  const isProtocolUnlikely = protocols?.length === 0;
  // If the pools cannot be read, a routing protocol that nothing indicates is no reason to leave nodes without a route.
  if (isProtocolUnlikely && unreadPools?.state === 'not-requested') {
    const objects = uncovered.map(stripRouteDomain);
    const message = `The pools of ${place} were not read yet, so it is unknown whether it already reaches ${truncatedList(objects)}.`;
    return [
      {
        id: 'unknown-path-in-use',
        place,
        objects,
        message,
        awaitsPoolRead: true,
      },
    ];
  }

  const networksInUse = groupMembersByNetwork(device.members.filter(isMarkedUp), uncovered);
  const objects = uncovered.filter((network) => networksInUse.has(network)).map(stripRouteDomain);
  if (objects.length === 0) return [];

  const finding = `Pool members in ${truncatedList(objects)} are up without a static route`;
  if (!isProtocolUnlikely) {
    const source = protocols ? protocols.join(' or ') : 'a routing protocol';
    const message = `${finding}, so ${place} probably reaches them through ${source}. The new static routes would override that path.`;
    return [{ id: 'dynamic-route-overridden', place, objects, message }];
  }

  // Members also stay up for about 16 seconds after their route was deleted. Only `watch` can know that, if it saw the route.
  const message = `${finding}, so ${place} may reach them through a routing protocol such as BGP. The new static routes would override that path.`;
  return [{ id: 'unknown-path-in-use', place, objects, message }];
}
