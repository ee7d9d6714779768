// A monitor that fails with an HTTP status has had an answer, so the network carries its requests. The BIG-IP reports the status only
// in free text, such as "/Common/http: Response Code: 404 (Not Found)", and this file is the only place that interprets that text.
// The text lists the monitor's history (F5 bug 645197), so the status may also be that of a check that succeeded long ago.

import type { PoolMember } from '../model/bigip/objects.ts';
import type { DownReason } from '../model/state.ts';
import { formatMemberKey } from './member-state.ts';
import { type MonitorIndex, testsOtherAddress } from './monitor-strength.ts';

/** Semicolons separate the errors of one monitor, and the next monitor's errors start with its full path. */
const ENTRY_SEPARATOR = /;|(?<!;) (?=\/\S+: )/;

/** One entry of a reason, with or without the monitor's name and the status phrase. */
const STATUS_ENTRY = /^(?:[\w./-]+: )?Response Code: ([1-5]\d\d)(?: \([^()]*\))?\.?$/;

const NO_CONNECTION_ENTRY = /^(?:[\w./-]+: )?Unable to connect\.?$/;

/** Returns the HTTP status with which each member has answered its monitor, by member key. */
export function indexHttpStatuses(
  reasons: readonly DownReason[],
  members: readonly PoolMember[],
  monitors: MonitorIndex,
): ReadonlyMap<string, number> {
  if (reasons.length === 0) return new Map();
  const reasonsByKey = new Map(reasons.map((reason) => [formatMemberKey(reason), reason]));
  return new Map(
    members.flatMap((member) => {
      const key = formatMemberKey(member);
      const reason = reasonsByKey.get(key);
      if (reason?.cause !== 'member-monitor') return [];

      const status = parseHttpStatus(reason.text);
      const sourcePaths = selectSources(reason.text, monitors.listPaths(member));
      const sources = monitors.list(member).filter(({ path }) => sourcePaths.includes(path));
      const isFromOtherHost = sources.some((monitor) => testsOtherAddress(monitor, member));
      // A monitor without a receive string accepts every status, so it has failed for another reason.
      const lenientCount = sources.filter(({ needsReply }) => needsReply === false).length;
      const isOld = lenientCount > 0 && lenientCount === sourcePaths.length;
      return status === null || isFromOtherHost || isOld ? [] : [[key, status]];
    }),
  );
}

/** A reason that names no monitor may come from any of them. */
function selectSources(text: string, paths: readonly string[]): readonly string[] {
  const named = paths.filter((path) => text.includes(`${path}: `));
  return named.length > 0 ? named : paths;
}

/** Returns whether a failed connection is the only error in a reason. */
export function isConnectionFailure({ cause, text }: DownReason): boolean {
  return (
    cause === 'member-monitor' &&
    splitEntries(text).every((entry) => NO_CONNECTION_ENTRY.test(entry))
  );
}

function splitEntries(text: string): string[] {
  return text.split(ENTRY_SEPARATOR).map((entry) => entry.trim());
}

/** A status counts only if nothing else is listed. Of several statuses, the highest is the most likely to have failed the monitor. */
export function parseHttpStatus(text: string): number | null {
  const statuses = splitEntries(text).map((entry) => Number(STATUS_ENTRY.exec(entry)?.[1]));
  return statuses.some(Number.isNaN) ? null : Math.max(...statuses);
}
