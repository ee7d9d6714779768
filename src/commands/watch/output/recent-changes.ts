import type { RestoredObjects } from '../../../core/model/watch-status.ts';
import { ownValue } from '../../../util/json-object.ts';
import { pluralize, truncatedList } from '../../../util/wording.ts';
import { htmlElement, type Markup, plainElement } from '../../doctor/output/html/element.ts';
import { renderSection } from '../../doctor/output/html/layout.ts';
import { renderNote } from '../../doctor/output/html/prose.ts';
import { formatElapsed, formatTime } from './times.ts';

const LOCATIONS = { etcd: 'in etcd', nodes: 'in Kubernetes' };

/** Renders the section of the status page that lists the latest writes of `watch`. Returns null if there are none. */
export function renderRecentChanges(changes: readonly RestoredObjects[], now: Date): Markup | null {
  if (changes.length === 0) return null;
  const items = changes.map((change) => renderRecentChange(change, now));
  return renderSection('Recent changes', htmlElement('ul', { class: 'news' }, items));
}

function renderRecentChange({ place, messages, objects, at }: RestoredObjects, now: Date): Markup {
  const omittedCount = objects.length - messages.length;
  const sentences = [
    ...messages,
    ...(omittedCount > 0 ? [`Made ${pluralize(omittedCount, 'similar change')}`] : []),
  ];
  const location = ownValue(LOCATIONS, place) ?? `on ${place}`;
  const details = `${formatTime(at, now)}, ${formatElapsed(at, now)} ago, ${location}: ${truncatedList(objects, 2)}`;
  return plainElement(
    'li',
    sentences.map((sentence) => plainElement('p', `${sentence}.`)),
    renderNote(details),
  );
}
