import type { RestoredObjects } from '../../../model/watch-status.ts';
import { truncatedList } from '../../../util/wording.ts';
import { htmlElement, type Markup, plainElement } from './element.ts';
import { renderSection } from './layout.ts';
import { renderNote } from './prose.ts';
import { formatElapsed, formatTime } from './times.ts';

/** Renders the section of the status page that lists the latest writes of `watch`. Returns null if there are none. */
export function renderRecentChanges(changes: readonly RestoredObjects[], now: Date): Markup | null {
  if (changes.length === 0) return null;
  const items = changes.map((change) => renderRecentChange(change, now));
  return renderSection('Recent changes', htmlElement('ul', { class: 'news' }, items));
}

function renderRecentChange(
  { about: subject, objects, at: time }: RestoredObjects,
  now: Date,
): Markup {
  const details = `${formatTime(time, now)}, ${formatElapsed(time, now)} ago: ${truncatedList(objects, 2)}`;
  return plainElement('li', plainElement('p', `Reconciled ${subject}`), renderNote(details));
}
