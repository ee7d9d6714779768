/** Escapes control characters in untrusted text, so that it cannot move the terminal's cursor or hide output. */
export function escapeUnprintable(text: string): string {
  return PRINTABLE_ASCII_PATTERN.test(text) ? text : text.replace(UNPRINTABLE, toUnicodeEscape);
}

/** Escapes control characters in untrusted text for display in a terminal, but preserves line breaks. */
export function escapeUnprintableLines(text: string): string {
  const isPlainAscii = !/[^\n\x20-\x7e]/.test(text);
  return isPlainAscii ? text : text.split('\n').map(escapeUnprintable).join('\n');
}

/** Matches text that consists only of printable ASCII characters, which is the common case. */
export const PRINTABLE_ASCII_PATTERN = /^[\x20-\x7e]*$/;

const UNPRINTABLE =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: these are escaped
  /[\u0000-\u001f\u007f-\u009f\u202a-\u202e\u2066-\u2069]/g;

function toUnicodeEscape(char: string): string {
  return `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
