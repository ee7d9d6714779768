/** Without monitors, nothing shows whether a wider route reaches the pods behind it. Only the site's other routes give a hint. */
import { isSameFamily, listPodAddresses } from '../world/addresses.ts';
import type { Entries } from '../world/forwarding.ts';
import type { Unit } from '../world/unit.ts';
import type { Actor } from './actor.ts';
import { listSiteRoutes } from './drift.ts';

/**
 * Returns whether the pool members of another subnet already use the site's route instead of the wider route, so that the wider
 * route is not how this cluster is reached. A route that this run of `watch` created is no such hint.
 *
 * @param startedAt the time at which this run began
 */
export function isWiderRouteBypassed(
  unit: Unit,
  watch: Actor,
  subnet: string,
  startedAt = watch.startedAt,
): boolean {
  const listSubnets = (entries: Entries = []) => listSiteRoutes(entries).map(({ match }) => match);
  const wasCreatedByOthers = (other: string) =>
    unit.revisions.some(
      ({ since, author, entries }, index) =>
        listSubnets(entries).includes(other) &&
        (since < startedAt
          ? (unit.revisions[index + 1]?.since ?? startedAt) >= startedAt
          : author !== watch && !listSubnets(unit.revisions[index - 1]?.entries).includes(other)),
    );
  return listSubnets(unit.entries).some(
    (other) =>
      other !== subnet &&
      isSameFamily(other, subnet) &&
      listPodAddresses(other).some((pod) => unit.monitors.members.has(pod)) &&
      wasCreatedByOthers(other),
  );
}
