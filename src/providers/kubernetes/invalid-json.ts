// Explains why `JSON.parse` rejected a node list. The errors of `JSON.parse` differ between runtimes, so they are not used.

import { findFirstJsonError } from '../../util/syntax/json.ts';

/**
 * Describes the syntax error in a saved Node list as a phrase that follows the file name, such as "is truncated".
 *
 * @param pasted the user's input, which may have a command line or markup around the JSON
 */
export function describeInvalidJson(json: string, pasted: string): string {
  const error = findFirstJsonError(json);
  if (error === null) return 'is not valid JSON';

  const isErrorAtEnd = error.offset + error.length >= json.trimEnd().length;
  if (isErrorAtEnd && hasUnclosedValue(json)) return 'is truncated';

  // The search fails if email quoting or HTML entities were removed from the JSON. Lines are then counted within the
  // JSON.
  const jsonStart = pasted.indexOf(json);
  return jsonStart < 0
    ? `is not valid JSON at line ${findLineNumber(json, error.offset)}, counted from the start of the JSON`
    : `is not valid JSON at line ${findLineNumber(pasted, jsonStart + error.offset)}`;
}

function hasUnclosedValue(json: string): boolean {
  let depth = 0;
  let isInString = false;
  for (const [token] of json.matchAll(/\\.|["[{\]}]/g)) {
    if (token === '"') isInString = !isInString;
    else if (!isInString) depth += /[[{]/.test(token) ? 1 : -1;
  }
  return isInString || depth > 0;
}

function findLineNumber(text: string, offset: number): number {
  let line = 1;
  for (let end = text.indexOf('\n'); end >= 0 && end < offset; end = text.indexOf('\n', end + 1)) {
    line++;
  }
  return line;
}
