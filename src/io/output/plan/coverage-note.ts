import type { Coverage } from '../../../core/model/coverage.ts';
import { groupBy } from '../../../util/group-by.ts';
import { formatProviderList } from './read-errors.ts';

/** Says which targets a command has compared, and why it omitted the others. */
export function formatCoverageNote({ compared, excluded, skipped }: Coverage): string {
  const skipSentences = [...groupBy(skipped, ({ reason }) => reason)].map(([reason, group]) => {
    const targets = formatProviderList(group.map(({ target }) => target));
    // A name in capitals, such as BIG-IP, keeps its first letter.
    const clause = reason.replace(/^[A-Z](?![A-Z])/, (letter) => letter.toLowerCase());
    return `Skipped ${targets}, because ${clause}.`;
  });
  return [
    ...(compared.length > 0 ? [`Compared only ${formatProviderList(compared)}.`] : []),
    ...(excluded.length > 0 ? [`--only excludes ${formatProviderList(excluded)}.`] : []),
    ...skipSentences,
  ].join(' ');
}
