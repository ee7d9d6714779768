import { groupBy } from '../../../util/group-by.ts';
import type { ListedRoute, RoutedLease } from '../pure/node-routes.ts';

/** Formats the NEXT HOP column of `list`: the route's current next hop, or the expected one if the route is missing or was not read. */
export function formatNextHopCell(lease: RoutedLease): string {
  return formatRouteCell(lease, ({ state, nextHop, expectedNextHop }) =>
    state === 'missing' || state === 'unknown' ? expectedNextHop : nextHop,
  );
}

export function formatRouteStateCell(lease: RoutedLease): string {
  return formatRouteCell(lease, ({ state }) => state);
}

/** Formats a table cell about a node's routes, with one value for each address family. The BIG-IPs are named only if their values differ. */
function formatRouteCell(
  { routes = [] }: RoutedLease,
  selectValue: (route: ListedRoute) => string | null,
): string {
  const cells = [...groupBy(routes, ({ bigip }) => bigip)].map(([bigip, bigipRoutes]) => ({
    bigip,
    text: bigipRoutes.map((route) => selectValue(route) ?? '-').join(' '),
  }));
  const doBigipsAgree = cells.every(({ text }) => text === cells[0]?.text);
  if (doBigipsAgree) return cells[0]?.text ?? '-';
  return cells.map(({ bigip, text }) => `${bigip}: ${text}`).join(', ');
}
