import type { Span } from '../../util/syntax/ast.ts';
import { createExcerpt, type Excerpt } from './source-map.ts';

/** A JSON object that may be a network config, found in text that is neither JSON nor YAML. */
export interface ConfigInText {
  readonly excerpt: Excerpt;
  /** True if the preceding text, such as an `etcdctl put` command, shows that flannel will read the object. */
  readonly isIdentifiedByContext: boolean;
  /** The etcd key in front of the object, as the text has it. It is empty if the object may be written to an unknown key. */
  readonly key: string | undefined;
  readonly isInComment: boolean;
}

/** The search ends after one object more than this, because each needs several kilobytes for its syntax tree and findings. */
export const MAX_CONFIGS_IN_TEXT = 5000;

/** Matches the start of a JSON object up to its first key. Its quotes and line breaks may be escaped with backslashes. */
const OBJECT_START =
  /\{(?:[ \t\r\n]|\\\r?\n|\\[nrt](?=(?:\\[nrt]|[ ]){0,50}\\")){0,200}(?:(?<slashes>\\*)"(?<key>\w*)|\})/g;

const ESCAPED_BLANKS: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' };

const NETWORK_CONFIG_KEY = /^(?:Network|Subnet(?:Len|Min|Max)|Backend|EnableIPv[46]|IPv6\w+)$/;

/** Matches text that introduces a config: an etcdctl write to `.../config`, or a `net-conf.json=` literal for Kustomize or kubectl. */
const CONFIG_INTRODUCTION =
  /(?:\b(?:set|put|mk|update)\b[^\n{]*\/config\\?["']?(?:\s|\\\r?\n)+|net-conf\.json=)(?<quote>\\?["'])?\s*$/;

/** Matches the key at the end of an etcdctl write. A key that is only partly in quotes keeps its quote, and so counts as unknown. */
const WRITTEN_KEY =
  /etcdctl.*\s(?:set|put|mk|update)\s(?:.*\s)?(\\?["']|)(?<key>\S+\/config)\1[\s\\"']*$/i;

/**
 * How many characters before a JSON object are searched for a command that writes it, such as
 * `etcdctl put`.
 */
const MAX_INTRODUCTION_LENGTH = 400;

/** Matches consecutive blanks and comments, in the styles of JavaScript and the shell, from the start of a text. */
const LEADING_COMMENTS = /\s+|(?:\/\/|#).*|\/\*[\s\S]*?\*\//gy;

/** Returns whether only comments precede a network config. Such a text is the config itself, not a script that contains one. */
export function startsWithNetworkConfig(text: string): boolean {
  const [firstObject] = text.replace(LEADING_COMMENTS, '').matchAll(OBJECT_START);
  return firstObject?.index === 0 && NETWORK_CONFIG_KEY.test(firstObject.groups?.['key'] ?? '');
}

/** Finds possible network configs in a shell script, a systemd unit or any other plain text. */
export function findNetworkConfigsInText(
  text: string,
  isCommentedOut: (offset: number) => boolean,
): ConfigInText[] {
  const mayHaveIntroduction = /\/config\b|net-conf\.json=/.test(text);
  const configs: ConfigInText[] = [];
  let scannedUpTo = 0;
  for (const { index: start, groups = {} } of text.matchAll(OBJECT_START)) {
    if (configs.length > MAX_CONFIGS_IN_TEXT) break;
    if (start < scannedUpTo) continue;
    const precedingText = mayHaveIntroduction
      ? text.slice(Math.max(scannedUpTo, start - MAX_INTRODUCTION_LENGTH), start)
      : '';
    const introduction = CONFIG_INTRODUCTION.exec(precedingText);
    const { slashes: backslashes = '', key: firstKey = '' } = groups;
    if (introduction === null && !NETWORK_CONFIG_KEY.test(firstKey)) continue;

    const isInComment = isCommentedOut(start);
    // An object in a comment must not swallow the code on the next lines.
    const limit = isInComment ? findArgumentEnd(text, start) : text.length;
    const objectEnd = findObjectEnd(text.slice(0, limit), start, backslashes);
    // After an unterminated object, the start of the next one cannot be determined.
    scannedUpTo = objectEnd ?? limit;
    const end =
      objectEnd ?? Math.min(limit, findArgumentEnd(text, start, introduction?.groups?.['quote']));

    const excerpt = decodeJson(text, { start, end }, backslashes !== '');
    const key = findWrittenKey(precedingText);
    configs.push({ excerpt, key, isIdentifiedByContext: introduction !== null, isInComment });
  }
  return configs;
}

/** A config in quotes is passed to some command, even if its key is unknown. One without quotes or a key is taken for sample output. */
function findWrittenKey(precedingText: string): ConfigInText['key'] {
  const key = WRITTEN_KEY.exec(precedingText.replace(/\\\r?\n/g, ' '))?.groups?.['key'];
  return key ?? (/["']$/.test(precedingText) ? '' : undefined);
}

/** @param isEscaped true if the JSON is in a double-quoted string of the shell or of a language such as Terraform */
function decodeJson(text: string, { start, end }: Span, isEscaped: boolean): Excerpt {
  const json = text.slice(start, end).replace(/\\\r?\n/g, '');
  if (!isEscaped) return createExcerpt(json, { start, end }, 'raw', text);

  const value = json.replace(
    /\\(["\\$`nrt])/g,
    (_, character: string) => ESCAPED_BLANKS[character] ?? character,
  );
  // The span of a double-quoted string includes one character at each end for its quotes.
  return /\\[nrt]/.test(json)
    ? createExcerpt(value, { start: start - 1, end: end + 1 }, 'double', text)
    : createExcerpt(value, { start, end }, 'shell', text);
}

/** Returns the offset after the object's closing brace, or null if a brace or a quote is not closed. */
function findObjectEnd(text: string, start: number, backslashes: string): number | null {
  const quote = `${backslashes}"`;
  let depth = 0;
  for (let offset = start; offset < text.length; offset++) {
    if (text[offset] === '{') depth += 1;
    if (text[offset] === '}' && --depth === 0) return offset + 1;
    if (!text.startsWith(quote, offset)) continue;

    const closingQuote = text.indexOf(quote, offset + quote.length);
    if (closingQuote < 0) return null;
    offset = closingQuote + quote.length - 1;
  }
  return null;
}

/** Returns the offset of the shell argument's closing quote, or of the end of the line if the argument is unquoted. */
function findArgumentEnd(text: string, start: number, terminator = '\n'): number {
  const end = text.indexOf(terminator, start);
  return end < 0 ? text.length : end;
}
