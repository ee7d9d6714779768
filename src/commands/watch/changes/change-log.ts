// Records the changes of `watch` in the log, in the metrics and on the status page.

import { type Change, identifyWrite, isDeviceChange } from '../../../core/model/change.ts';
import type { WriteResult } from '../../../core/model/state.ts';
import type { RestoredObjects } from '../../../core/model/watch-status.ts';
import { groupBy } from '../../../util/group-by.ts';
import type { WatchService } from '../service.ts';
import { countAppliedChange } from '../status/metrics.ts';
import type { ChangeExplainer } from './change-explainer.ts';
import { describeChange } from './describe-change.ts';
import type { Explanation } from './explanation.ts';

const MAX_RECENT_RESTORES = 6;

/** The status page describes this many changes of a group. A node in VXLAN mode needs three. */
const MAX_MESSAGES_IN_GROUP = 3;

export interface ChangeLogContext {
  readonly service: WatchService;
  readonly changeExplainer: ChangeExplainer;
}

/**
 * Records the writes that have succeeded.
 *
 * @param explanations explain the planned changes, as of the time before the first write
 * @param backups the file that holds the previous values of each provider
 */
export function logWrites(
  { service, changeExplainer }: ChangeLogContext,
  results: readonly WriteResult[],
  explanations: readonly Explanation[],
  backups: readonly { readonly place: string; readonly file: string }[],
): void {
  const explanationsByKey = groupBy(explanations, ({ change }) => identifyObjectAction(change));
  const written = results
    .filter(({ status }) => status === 'done')
    .map(({ change }) => ({
      cause: null,
      ...explanationsByKey.get(identifyObjectAction(change))?.[0],
      change,
    }));

  for (const explanation of written) {
    const { change } = explanation;
    const backup = backups.find(({ place }) => place === change.place)?.file;
    const isBigipNode = change.kind === 'node' && change.about !== null;
    const after = isBigipNode ? formatLogValue(change.after) : undefined;
    const fields = { ...buildLogFields(explanation), after, backup };
    service.conditions.log('info', describeChange(explanation, false), fields);
    countAppliedChange(service.metrics, change);
    changeExplainer.recordWrite(change);
  }

  const groups = summarizeForStatusPage(written, service.runtime.clock.now());
  service.recentRestores = [...groups, ...service.recentRestores].slice(0, MAX_RECENT_RESTORES);
}

/** Logs and counts the changes that a dry run would make, except those that the previous round already logged. */
export function logDryRun(
  { service, changeExplainer }: ChangeLogContext,
  taskKey: string,
  changes: readonly Change[],
): void {
  const changesByKey = new Map(changes.map((change) => [identifyWrite(change), change]));
  const newKeys = service.conditions.selectNew(`dry run of ${taskKey}`, [...changesByKey.keys()]);
  const newChanges = newKeys.flatMap((key) => changesByKey.get(key) ?? []);

  for (const explanation of changeExplainer.explain(newChanges)) {
    const { place, after } = explanation.change;
    const fields = { ...buildLogFields(explanation), after: formatLogValue(after) };
    service.conditions.log('info', describeChange(explanation, true), fields);
    service.metrics.dryRunChanges.inc({ place });
  }
}

function identifyObjectAction({ place, action, object }: Change): string {
  return `${place} ${action} ${object}`;
}

function buildLogFields({ change, node, cause }: Explanation) {
  const { place, action, object, before } = change;
  if (isDeviceChange(change, 'saved-config')) return { place };
  return { place, action, object, node, cause: cause?.id, before: formatLogValue(before) };
}

function formatLogValue(value: unknown): string | undefined {
  return value === null ? undefined : JSON.stringify(value);
}

/** Groups the changes of one write by provider and cause, newest first, so that a large write does not fill the status page. */
function summarizeForStatusPage(written: readonly Explanation[], at: Date): RestoredObjects[] {
  const groups = groupBy(
    written.filter(({ change }) => !isDeviceChange(change, 'saved-config')),
    ({ change, cause }) => `${change.place} ${cause?.id}`,
  );
  return [...groups.values()].toReversed().map((group) => ({
    place: group[0]?.change.place ?? '',
    messages: group.slice(0, MAX_MESSAGES_IN_GROUP).map((item) => describeChange(item, false)),
    objects: group.map(({ change }) => change.object),
    at,
  }));
}
