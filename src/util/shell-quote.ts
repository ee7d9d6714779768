/**
 * Quotes a word for use in a shell command, if necessary. Invisible characters, which may not survive copying, are
 * written as escapes in `$'...'`. bash, zsh and ksh support that syntax.
 */
export function quoteShellWord(text: string): string {
  if (/^[\p{L}\p{N}_./:,@%+-][\p{L}\p{N}_./:,@%+=-]*$/u.test(text)) return text;
  if (!INVISIBLE_CHARACTER.test(text)) return `'${text.replaceAll("'", `'\\''`)}'`;
  return `$'${text.replace(/['\\]/g, '\\$&').replace(new RegExp(INVISIBLE_CHARACTER, 'gu'), toShellEscapeSequence)}'`;
}

/**
 * Formats `--flag value` for a shell command. Uses `--flag=value` if the value starts with a dash and would look
 * like another option.
 */
export function formatShellOption(flag: string, value: string): string {
  return `--${flag}${/^-./.test(value) ? '=' : ' '}${quoteShellWord(value)}`;
}

/** Quotes a file name that is a positional argument. A leading dash would make it look like a flag. */
export const formatFileArgument = (file: string) => quoteShellWord(file.replace(/^-(?=.)/, './-'));

/** Matches control characters, format characters, and any whitespace other than a plain space. */
const INVISIBLE_CHARACTER = /[\p{C}\p{Zl}\p{Zp}]|(?! )\p{Zs}/u;

/** Escapes a character for `$'...'`. Its bytes are written in octal, because a hexadecimal escape could absorb a following letter. */
function toShellEscapeSequence(char: string): string {
  const namedEscape = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }[char];
  const octalEscapes = [...Buffer.from(char)].map(
    (byte) => `\\${byte.toString(8).padStart(3, '0')}`,
  );
  return namedEscape ?? octalEscapes.join('');
}
