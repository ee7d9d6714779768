import { truncatedList } from '../../../../util/wording.ts';
import { type Finding, liveWarning, type RuleId } from '../../../model/finding.ts';
import { getRuleTraits } from '../../../model/rule-traits.ts';
import type { NetworkRollback, RollbackObstacle } from './routes.ts';

/** Returns whether a finding means that a rollback leaves an object different from its original state. */
export function isIncompleteRollbackFinding({ rule }: Finding): boolean {
  return getRuleTraits(rule).leavesRollbackIncomplete;
}

/** Lists the paths of the routes that are not rolled back because they were changed after the backup. */
export function listChangedRoutePaths(rollbacks: readonly NetworkRollback[]): string[] {
  return rollbacks
    .filter(({ obstacle }) => obstacle === 'changed')
    .flatMap(({ desired }) => [...desired.whole, ...desired.parts])
    .map(({ path }) => path);
}

/** Warns about networks whose routes cannot be fully rolled back. Routes that were changed after the backup are reported separately. */
export function reportIncompleteRouteRollbacks(
  rollbacks: readonly NetworkRollback[],
  bigipName: string,
): Finding[] {
  const report = (
    rule: RuleId,
    affected: readonly NetworkRollback[],
    describe: (networks: string) => string,
    fix?: string,
  ) => {
    const networks = affected.map(({ history }) => history.network);
    if (networks.length === 0) return [];
    return [liveWarning(rule, networks[0], describe(truncatedList(networks)), fix)];
  };
  const blockedBy = (cause: RollbackObstacle) =>
    rollbacks.filter(({ obstacle }) => obstacle === cause);
  const withTemporaryRoutes = rollbacks.filter(
    ({ obstacle, desired }) => obstacle === undefined && desired.parts.length > 0,
  );

  return [
    ...report(
      'routes-stay',
      blockedBy('peer'),
      (networks) =>
        `The routes to ${networks} are not rolled back on ${bigipName}. This run does not roll them back on the HA peer, and rolling back only one unit would break ConfigSync.`,
      'Restore the backups of both units in one command. If you already did, first resolve any other warning that names these routes.',
    ),
    ...report(
      'rollback-incomplete',
      blockedBy('node-moved'),
      (networks) =>
        `The restored routes to ${networks} keep their current gateways, because the node IPs changed after the backup.`,
      'If one of these routes belongs to another cluster, look up its original gateway in the backup file, and set that gateway manually.',
    ),
    ...report(
      'rollback-incomplete',
      blockedBy('no-next-hop'),
      (networks) =>
        `The routes to ${networks} are not rolled back. The original routes had no gateway, and the backup does not record their pool or blackhole setting.`,
      'Recreate the original routes manually.',
    ),
    ...report(
      'rollback-incomplete',
      withTemporaryRoutes,
      (networks) =>
        `The rollback keeps the more-specific routes within ${networks}, because they already existed when the backup was made.`,
      'If an interrupted run left these routes behind, restore its backup together with this one, in one command.',
    ),
  ];
}
