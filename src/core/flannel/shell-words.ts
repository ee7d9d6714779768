/** Longer lines are ignored, because a very long word overflows the stack of the regular expression engine. */
const MAX_LINE_LENGTH = 100_000;

const SINGLE_QUOTED = "'([^']*)'";
const DOUBLE_QUOTED = String.raw`"([^"\\]*(?:\\.[^"\\]*)*)"`;
const WORD = new RegExp(String.raw`(?:[^\s'"\\]+|\\.|${SINGLE_QUOTED}|${DOUBLE_QUOTED})+`, 'g');
const QUOTED_OR_ESCAPED = new RegExp(String.raw`${SINGLE_QUOTED}|${DOUBLE_QUOTED}|\\(.)`, 'g');

/**
 * Splits a line into words as a shell or systemd does. Removes quotes and a trailing comment, and does not expand
 * variables.
 */
export function splitShellWords(text: string): string[] {
  const words = text.length > MAX_LINE_LENGTH ? [] : (text.match(WORD) ?? []);
  const commentIndex = words.findIndex((word) => word.startsWith('#'));
  return words.slice(0, commentIndex < 0 ? words.length : commentIndex).map(unquoteWord);
}

function unquoteWord(word: string): string {
  return word.replace(
    QUOTED_OR_ESCAPED,
    (_, singleQuoted?: string, doubleQuoted?: string, escaped?: string) =>
      // Inside double quotes, a backslash escapes only a quote, a backslash, a dollar sign or a backtick.
      singleQuoted ?? doubleQuoted?.replace(/\\(["\\$`])/g, '$1') ?? escaped ?? '',
  );
}

/** Expands `$NAME`, `${NAME}` and the Kubernetes form `$(NAME)`. References to unknown variables are left unchanged. */
export function expandVariables(text: string, variables: ReadonlyMap<string, string>): string {
  return text.replace(
    /\$(?:\{(\w+)\}|\((\w+)\)|(\w+))/g,
    (reference, braced, parenthesized, bare) =>
      variables.get(braced ?? parenthesized ?? bare) ?? reference,
  );
}
