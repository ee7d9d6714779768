// Works out the HTTP request that a curl command sends. One argument with an unknown effect makes the whole request unknown.

import type { ShellWord } from './words.ts';

export interface CurlRequest {
  /** The word `curl` in the command. */
  readonly program: ShellWord;
  readonly method: string;
  readonly url: string;
  readonly headers: readonly string[];
  /** The values of `-d` and its variants. */
  readonly data: readonly string[];
  /** The values of `-F` and its variants, which curl sends as a multipart form. */
  readonly formParts: readonly string[];
}

interface CurlOption {
  readonly name: string;
  readonly value: string;
}

/** Matches options without a value that change neither the method nor the body. */
const NEUTRAL_FLAGS =
  /^(?:-[sSLfkvig46]+|--(?:silent|show-error|location|fail|insecure|verbose|include|globoff))$/;

/** Matches a short option after any neutral flags, and its attached value, as in `-sXPUT`. */
const SHORT_OPTION = /^-[sSLfkvig46]*(\w)(.+)?$/s;

/** The known options that take a value. The neutral ones change neither the method nor the body. */
const OPTIONS = {
  url: /^--url$/,
  method: /^(?:-X|--request)$/,
  header: /^(?:-H|--header)$/,
  data: /^(?:-d|--data(?:-ascii|-binary|-raw|-urlencode)?)$/,
  form: /^(?:-F|--form(?:-string)?)$/,
  neutral:
    /^(?:-[Eumow]|--(?:cacert|cert|key|user|max-time|connect-timeout|retry|retry-delay|noproxy|output|write-out))$/,
};

/** Matches a function, an alias or a file through which a script may add options to every curl command. */
export const CURL_CUSTOMIZATION = /\bcurl[ \t]*\(\)|\b(?:function|alias)[ \t]+curl\b|\.curlrc\b/;

/** Returns null if the command is not curl, or if its request is not certain. The texts may contain placeholders such as `$NAME`. */
export function readCurlRequest(words: readonly ShellWord[]): CurlRequest | null {
  const program = words.find(({ text }) => /(?:^|\/)curl$/.test(text));
  if (!program || words.some(({ isSplit, isUncertain }) => isSplit || isUncertain)) return null;

  const options = readOptions(words.slice(words.indexOf(program) + 1));
  const isKnown = ({ name }: CurlOption) =>
    Object.values(OPTIONS).some((pattern) => pattern.test(name));
  const listValues = (pattern: RegExp) =>
    options.filter(({ name }) => pattern.test(name)).map(({ value }) => value);
  // An unresolved variable, which may hold options, counts as another URL.
  const [url, ...otherUrls] = listValues(OPTIONS.url);
  if (url === undefined || otherUrls.length > 0 || !options.every(isKnown)) return null;

  const data = listValues(OPTIONS.data);
  const formParts = listValues(OPTIONS.form);
  // curl rejects this combination, and sends nothing.
  if (data.length > 0 && formParts.length > 0) return null;

  const hasBody = data.length + formParts.length > 0;
  const method = listValues(OPTIONS.method).at(-1) ?? (hasBody ? 'POST' : 'GET');
  return { program, method, url, headers: listValues(OPTIONS.header), data, formParts };
}

/** Pairs each option with its value, and drops the neutral flags. Any other argument becomes the value of `--url`. */
function readOptions(args: readonly ShellWord[]): CurlOption[] {
  const options: CurlOption[] = [];
  const remainingArgs = args.values();
  for (const { text } of remainingArgs) {
    if (!text.startsWith('-')) {
      options.push({ name: '--url', value: text });
    } else if (!NEUTRAL_FLAGS.test(text)) {
      const [, letter, attachedValue] = SHORT_OPTION.exec(text) ?? [];
      const value = attachedValue ?? remainingArgs.next().value?.text ?? '';
      options.push({ name: letter === undefined ? text : `-${letter}`, value });
    }
  }
  return options;
}
