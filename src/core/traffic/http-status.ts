// A monitor that fails with an HTTP status has had an answer, so the network carries its requests. The BIG-IP reports the status only
// in free text, such as "/Common/http: Response Code: 404 (Not Found)", and this file is the only place that interprets that text.

import type { DownReason } from '../model/state.ts';
import { formatMemberKey } from './member-state.ts';

/** Semicolons separate the errors of one monitor, and the path of another monitor starts its errors. */
const ENTRY_SEPARATOR = /;|(?<!;) (?=\/\S+: )/;

/** One entry of a reason, with or without the monitor's name and the status phrase. */
const STATUS_ENTRY = /^(?:[\w./-]+: )?Response Code: ([1-5]\d\d)(?: \([^()]*\))?\.?$/;

/** Returns the HTTP status of each member whose reason has one, by member key. */
export function indexHttpStatuses(
  reasons: readonly DownReason[] = [],
): ReadonlyMap<string, number> {
  return new Map(
    reasons.flatMap((reason) => {
      const status = reason.cause === 'member-monitor' ? parseHttpStatus(reason.text) : null;
      return status === null ? [] : [[formatMemberKey(reason), status]];
    }),
  );
}

/**
 * A reason lists the monitor's history (F5 bug 645197), so a status counts only if nothing else is listed. Of several statuses, the
 * highest is the most likely to have failed the monitor.
 */
function parseHttpStatus(text: string): number | null {
  const entries = text.split(ENTRY_SEPARATOR).map((entry) => entry.trim());
  const statuses = entries.map((entry) => Number(STATUS_ENTRY.exec(entry)?.[1]));
  return statuses.some(Number.isNaN) ? null : Math.max(...statuses);
}
