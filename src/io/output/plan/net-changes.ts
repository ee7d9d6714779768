import type { Change, ChangeAction } from '../../../core/model/change.ts';
import { findRouteReplacements, type RouteReplacement } from './route-replacements.ts';

/** A change as the text plan shows it. Replacing a route takes several writes, which appear as one change with a `replacement`. */
export type NetChange = Change & { readonly replacement?: RouteReplacement };

/**
 * Computes the net effect of a plan. Objects that exist only while the plan runs are omitted, and
 * the writes that replace a route become one update.
 */
export function computeNetChanges(changes: readonly Change[]): readonly NetChange[] {
  const firstActions = new Map<string, ChangeAction>();
  const lastActions = new Map<string, ChangeAction>();
  for (const change of changes) {
    firstActions.getOrInsert(formatObjectKey(change), change.action);
    lastActions.set(formatObjectKey(change), change.action);
  }
  const isTransient = (change: Change) =>
    firstActions.get(formatObjectKey(change)) === 'create' &&
    lastActions.get(formatObjectKey(change)) === 'delete';
  const lasting = changes.filter((change) => !isTransient(change));
  const replacements = findRouteReplacements(lasting, changes.filter(isTransient));

  const oldRoutes = new Set<Change | null>(
    [...replacements.values()].map(({ deletion }) => deletion),
  );
  // An interrupted run can leave temporary routes behind, which the plan may update before it deletes them. Those writes are not listed separately.
  const leftoverIds = new Set(
    [...replacements.values()].flatMap(({ leftovers }) => leftovers.map(formatObjectKey)),
  );
  const originalValues = new Map(
    lasting
      .filter(({ action }) => action === 'update')
      .map((change) => [formatObjectKey(change), change.before]),
  );
  return lasting
    .filter((change) => !oldRoutes.has(change) && !leftoverIds.has(formatObjectKey(change)))
    .map((change): NetChange => {
      const replacement = replacements.get(change);
      if (replacement === undefined) return change;
      const leftovers = replacement.leftovers.map((route) => ({
        ...route,
        before: { ...route.before, ...(originalValues.get(formatObjectKey(route)) ?? {}) },
      }));
      return { ...change, action: 'update', replacement: { ...replacement, leftovers } };
    });
}

function formatObjectKey({ place: providerName, object }: Change): string {
  return `${providerName} ${object}`;
}
