import { formatLimit, hasMoreMatchesThan, MIB } from '../../util/input-limits.ts';
import { ListingLimitError } from './tmsh/object.ts';

/**
 * Size limits for the output of `tmsh list`. For comparison, 20,000 routes take about 100,000 lines
 * and 220,000 words.
 */
const LIMITS = [
  { unit: 'blocks in braces', pattern: /\{/g, limit: 500_000 },
  { unit: 'lines', pattern: /\r\n?|\n/g, limit: 2_000_000 },
  // Only the first character of a word is matched, because `\S+` can overflow V8's stack on a huge word.
  { unit: 'words', pattern: /(?<!\S)\S/g, limit: 4_000_000 },
  { unit: 'tabs, control or non-ASCII characters', pattern: /[^ -~\r\n]/g, limit: 4_000_000 },
];

/**
 * The line length limit is high, because `tmsh list one-line` prints a whole FDB table or data group on one
 * line.
 */
const MAX_LINE_LENGTH = 16 * MIB;

/**
 * Rejects `tmsh list` output that would take too much time or memory to parse.
 *
 * @throws ListingLimitError
 */
export function checkListingSize(text: string): void {
  const exceeded = LIMITS.find(({ pattern, limit }) => hasMoreMatchesThan(text, pattern, limit));
  if (exceeded) {
    throw new ListingLimitError(`it has more than ${formatLimit(exceeded.limit)} ${exceeded.unit}`);
  }

  for (let start = 0; text.length - start > MAX_LINE_LENGTH;) {
    const lastBreak = text.lastIndexOf('\n', start + MAX_LINE_LENGTH);
    if (lastBreak < start) {
      throw new ListingLimitError(`it has a line longer than ${MAX_LINE_LENGTH / MIB} MiB`);
    }
    start = lastBreak + 1;
  }
}
