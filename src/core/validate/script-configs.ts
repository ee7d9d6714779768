// Finds the network configs in a script or in other plain text. A value is an error only if it is certain. Anything else gets a doubt,
// which withdraws its errors, and which the report names.

import { parseJsonText } from '../../util/syntax/json.ts';
import { FLANNEL_PREFIX, isOtherProgramsConfig, PREFIX_PLACEHOLDER } from './config-keys.ts';
import { findNetworkConfigsInText, MAX_CONFIGS_IN_TEXT } from './configs-in-text.ts';
import {
  isScriptFile,
  isScriptOrTerraformFile,
  looksLikeNetworkConfig,
  mentionsNetworkConfigKeys,
} from './detect.ts';
import type { Doubt } from './doubts.ts';
import type { EtcdWrite, ScriptReading } from './shell/etcd-writes.ts';
import type { ShellWord } from './shell/words.ts';
import { chainExcerptMappings, type Excerpt, sliceExcerpt } from './source-map.ts';

/** Only `validate` supplies a reader, so that other commands do not load the shell parser. */
export type ScriptReader = (script: Excerpt) => ScriptReading;

export const UNREAD_SCRIPT: ScriptReading = {
  writes: [],
  otherConfigKeys: [],
  curlRequests: [],
  hereDocs: [],
  unparsed: null,
  isAltered: () => false,
};

interface ShellProblem {
  readonly message: string;
  readonly fix: string;
  /** True if no value of an unresolved variable could remove the problem. */
  readonly isIndependentOfValues?: true;
}

/** A text that is, or stands for, a network config. */
export interface ConfigText {
  readonly excerpt: Excerpt;
  /** The etcd key in front of the text. Configs that the shell parser finds have theirs in the script's writes instead. */
  readonly key?: string | undefined;
  readonly doubt?: Doubt | undefined;
  /** Set if the shell passes something other than the JSON that the author meant. */
  readonly shellProblem?: ShellProblem | undefined;
}

/** Matches JSON with one of flannel's keys, because other programs also have an etcd key named `config`, or the brace of split JSON. */
const FLANNEL_JSON = /^[\s‘’“”]*\{(?:$|.*?(?:Network|Subnet(?:Len|Min|Max)|Backend))/s;

/** Matches `$PREFIX/config` after `etcdctl` or `/v2/keys`, and a write such as `etcdctl set "$KEY"`. A template's `{{ }}` counts too. */
const VARIABLE_KEY =
  /(?:etcdctl|\/v2\/keys)(?:\\\r?\n|.){0,200}(?:[$}]\S{0,99}\/config(?![\w./-])|\s(?:set|put|mk|update) +["']?[${])/i;

/** Matches a placeholder of `printf`, or of its relatives in Terraform and Python. */
const FORMAT_PLACEHOLDER = /%(?:\(\w+\))?[sdvq]/;

/** Matches the start of a JSON object whose quotes the shell has removed, or has left escaped. */
const MISQUOTED_JSON = /^\s*\{\s*(?:\w|\\"|$)/;

/** Matches the start of a line up to a comment: unquoted characters, and quoted strings. */
const COMMENT_START =
  /^\s*(?:;|\/\/)|^(?:[^'"#\\]|(?<=\S)#|\\.|'[^']*'|"(?:[^"\\]|\\.)*")*(?<!\S)#/;
const MAX_COMMENT_PREFIX_LENGTH = 1000;

/** Matches the values of flannel's Helm chart. */
const HELM_VALUE = /\bpodCidr(?:v6)?\b/g;

/** Matches a config that Terraform encodes. The key must precede the `})` that ends the call. */
const ENCODED_CONFIG = /\bjsonencode\s*\((?:(?!\}\s*\))[\s\S]){0,500}?\b(?:IPv6)?Network"?\s*[=:]/g;

/** Matches a config in the syntax of Terraform or jq, in which keys need no quotes. */
const GENERATED_CONFIG =
  /(?<![\w$])["']?(?:IPv6)?Network["']?\s*[:=][\s\S]{0,500}?\b(?:Backend|SubnetLen|SubnetM(?:in|ax))["']?\s*[:=]/g;

/**
 * Finds the configs that commands write to etcd, as the shell passes them, and then any other config in the remaining text.
 *
 * @param fileName null if the text is a string inside a document
 */
export function findConfigTexts(
  source: Excerpt,
  fileName: string | null,
  reading: ScriptReading,
): ConfigText[] {
  // Another program may fill in `'$NAME'` if the script is a template, or lies inside a document.
  const isPlainScript =
    fileName !== null && !/\.(?:j2|jinja2?|\w*tpl|\w*tmpl|template|erb|in)\b/.test(fileName);
  const writtenConfigs = reading.writes
    .filter(({ leaseName }) => leaseName === null)
    .flatMap((write) => describeWrite(write, isPlainScript));

  // In Markdown, `#` starts a heading, or stands for root's prompt.
  const hasComments = !/\.(?:md|markdown|txt)$/i.test(fileName ?? '');
  const otherConfigs = [...reading.hereDocs, source].flatMap((text) =>
    findJsonObjects(text, reading, hasComments),
  );
  // Only the shell parser resolves a variable in the key, so its finding has to replace that of the search for JSON objects.
  const otherProgramsConfigs = reading.writes.flatMap(({ key, value }) =>
    value && isOtherProgramsConfig(key, value.text) ? [{ excerpt: value, key }] : [],
  );
  const configs = removeDuplicates([...writtenConfigs, ...otherProgramsConfigs, ...otherConfigs]);

  const { unparsed } = reading;
  const mayHideWrite =
    unparsed !== null &&
    (/etcdctl/.test(source.text) ||
      (configs.length > 0 && isScriptFile(fileName ?? '', source.text)));
  return [
    ...configs,
    ...(mayHideWrite ? [{ excerpt: unparsed, doubt: 'unparsed' as const }] : []),
    ...(fileName === null ? [] : findGeneratedConfigs(source, fileName, configs.length > 0)),
  ];
}

/** Lists the keys to which a file writes network configs. Returns none if a write may have been missed, or may not be for flannel. */
export function listConfigKeys(
  readings: readonly ScriptReading[],
  configs: readonly Pick<ConfigText, 'key' | 'doubt'>[],
  fileText: string,
): string[] {
  const otherKeys = readings.flatMap(({ otherConfigKeys }) => otherConfigKeys);
  if (!otherKeys.every((key) => FLANNEL_PREFIX.test(key.replace(/\/config$/, '')))) return [];

  const configWrites = readings
    .flatMap(({ writes }) => writes)
    .filter((write) => write.leaseName === null && isForFlannel(write));
  const scriptKeys = [...configWrites.map(({ key }) => key), ...otherKeys];
  if (scriptKeys.length > 0) return [...new Set(scriptKeys)];

  // The search for JSON objects can miss a write to the default key, and a variable or a placeholder may stand for that key.
  const hasVariableKey = VARIABLE_KEY.test(fileText.replaceAll(PREFIX_PLACEHOLDER, '$VARIABLE'));
  if (fileText.includes('coreos.com/network/config') || hasVariableKey) return [];
  const activeConfigs = configs.filter(({ doubt }) => doubt !== 'comment');
  return [...new Set(activeConfigs.flatMap(({ key }) => key ?? []))];
}

function isForFlannel(write: EtcdWrite): boolean {
  return FLANNEL_PREFIX.test(write.prefix) || describeWrite(write, false).length > 0;
}

/** Returns the value of a write of the key `config`. Returns none if that key belongs to another program. */
function describeWrite(write: EtcdWrite, isPlainScript: boolean): ConfigText[] {
  const { prefix, words, value } = write;
  if (value === undefined) {
    const [program] = words;
    const usesEtcd = words.some(({ text }) => /etcd|\/v2\/keys/i.test(text));
    const readsInput = words.at(-1)?.text.endsWith('/config');
    return program && usesEtcd && (readsInput || FLANNEL_PREFIX.test(prefix))
      ? [{ excerpt: program, doubt: 'unresolved' }]
      : [];
  }

  const lostValue =
    (isPlainScript ? reportUnexpandedVariable(value, write) : null) ??
    reportBrokenLine(value, words);
  if (lostValue !== null) return [lostValue];
  if (value.text.startsWith('$')) return [{ excerpt: value, doubt: 'unresolved' }];
  if (!FLANNEL_JSON.test(value.text) || isOtherProgramsJson(value, prefix)) return [];
  return [
    {
      excerpt: value,
      doubt: value.isUncertain ? 'variable' : undefined,
      shellProblem: explainMisquotedJson(value),
    },
  ];
}

function isOtherProgramsJson({ text }: ShellWord, prefix: string): boolean {
  const parsed = parseJsonText(text);
  return !FLANNEL_PREFIX.test(prefix) && parsed.ok && !looksLikeNetworkConfig(parsed.root, 'json');
}

function reportUnexpandedVariable(
  value: ShellWord,
  { prefix, words }: EtcdWrite,
): ConfigText | null {
  const { unexpandedValue } = value;
  if (
    unexpandedValue === undefined ||
    // After `NAME='${NAME}'`, the script is a template.
    unexpandedValue === value.text ||
    !(FLANNEL_JSON.test(unexpandedValue) || FLANNEL_PREFIX.test(prefix))
  )
    return null;
  // A program other than etcdctl may pass the word to another shell.
  const program = words.find(({ text }) => text !== 'sudo');
  if (!/(?:^|\/)etcdctl$/.test(program?.text ?? '')) return null;

  const message = `The shell does not expand a variable in single quotes, so etcdctl gets the text ${value.text}.`;
  return {
    excerpt: value,
    shellProblem: {
      message,
      fix: 'Put the variable in double quotes.',
      isIndependentOfValues: true,
    },
  };
}

function reportBrokenLine(value: ShellWord, words: readonly ShellWord[]): ConfigText | null {
  const precedingWords = words.slice(0, Math.max(words.indexOf(value), 0));
  const backslash = precedingWords.find((word) => word.isBrokenContinuation);
  if (backslash === undefined || !(value.text.startsWith('$') || FLANNEL_JSON.test(value.text)))
    return null;

  const message =
    'A space follows the backslash, so the command ends on this line, and etcdctl does not get the value.';
  return {
    excerpt: backslash,
    shellProblem: { message, fix: 'Remove the space after the backslash.' },
  };
}

function explainMisquotedJson({ text, isSplit }: ShellWord): ShellProblem | undefined {
  if (/^\s*[‘’“”]/.test(text)) {
    const message =
      'It is enclosed in typographic quotes, which the shell does not treat as quotes.';
    return {
      message,
      fix: `Replace them with straight single quotes: '{"Network": ...}'.`,
      isIndependentOfValues: true,
    };
  }
  if (parseJsonText(text).ok) return undefined;
  if (isSplit) {
    const fix = 'Put the JSON in single quotes, or the variable that holds it in double quotes.';
    return { message: 'The shell splits it into several arguments.', fix };
  }
  if (!MISQUOTED_JSON.test(text)) return undefined;
  const message = 'After the shell has processed the quotes, its keys are not in double quotes.';
  return {
    message,
    fix: `Put the JSON in single quotes, without backslashes: '{"Network": ...}'.`,
  };
}

function findJsonObjects(
  source: ShellWord,
  reading: ScriptReading,
  hasComments: boolean,
): ConfigText[] {
  const isCommentedOut = (offset: number) => hasComments && isInComment(source.text, offset);
  return findNetworkConfigsInText(source.text, isCommentedOut).flatMap(
    ({ excerpt: inner, key, isIdentifiedByContext, isInComment }, index) => {
      const excerpt = chainExcerptMappings(source, inner);
      if (index === MAX_CONFIGS_IN_TEXT) return { excerpt, doubt: 'too-many' };
      const parsed = parseJsonText(excerpt.text);
      const hasFlannelKeys = parsed.ok
        ? looksLikeNetworkConfig(parsed.root, 'json')
        : mentionsNetworkConfigKeys(excerpt.text);
      if (!isIdentifiedByContext && !hasFlannelKeys) return [];

      return { excerpt, key, doubt: isInComment ? 'comment' : findDoubt(inner, source, reading) };
    },
  );
}

/** @param json a JSON object whose positions refer to `source` */
function findDoubt(json: Excerpt, source: ShellWord, reading: ScriptReading): Doubt | undefined {
  if (FORMAT_PLACEHOLDER.test(json.text)) return 'placeholders';
  const span = json.span({ start: 0, end: json.text.length });
  const isMisquoted =
    reading !== UNREAD_SCRIPT && /[‘’“”]/.test(source.text.charAt(span.start - 1));
  if (isMisquoted || reading.isAltered(source.span(span))) return 'altered';
  return source.isUncertain ? 'variable' : undefined;
}

function isInComment(text: string, offset: number): boolean {
  const precedingText = text.slice(Math.max(offset - MAX_COMMENT_PREFIX_LENGTH, 0), offset);
  return COMMENT_START.test(precedingText.slice(precedingText.lastIndexOf('\n') + 1));
}

/** Keeps the first of the configs that start at the same brace. The span of a brace that is escaped starts with the backslash. */
function removeDuplicates(configs: readonly ConfigText[]): ConfigText[] {
  const knownOffsets = new Set<number>();
  return configs.filter(({ excerpt }) => {
    const offset = Math.max(excerpt.text.indexOf('{'), 0);
    const { start, end } = excerpt.span({ start: offset, end: offset + 1 });
    if (knownOffsets.has(start)) return false;
    knownOffsets.add(start).add(end - 1);
    return true;
  });
}

/** Finds the first place at which a script or Terraform file has Helm or another program build the config. */
function findGeneratedConfigs(
  source: Excerpt,
  fileName: string,
  hasOtherConfigs: boolean,
): ConfigText[] {
  const { text } = source;
  if (!isScriptOrTerraformFile(fileName, text)) return [];
  const findFirst = (pattern: RegExp, doubt: Doubt): ConfigText[] => {
    for (const { index } of text.matchAll(pattern)) {
      if (!isInComment(text, index))
        return [{ excerpt: sliceExcerpt(source, index, index + 1), doubt }];
    }
    return [];
  };
  return [
    ...(/flannel/i.test(text) ? findFirst(HELM_VALUE, 'helm-values') : []),
    ...[ENCODED_CONFIG, ...(hasOtherConfigs ? [] : [GENERATED_CONFIG])]
      .flatMap((pattern) => findFirst(pattern, 'generated'))
      .slice(0, 1),
  ];
}
