// Finds the network configs and leases that a script writes to etcd, with etcdctl or with curl.

import type { Span } from '../../../util/syntax/ast.ts';
import { type Excerpt, sliceExcerpt } from '../source-map.ts';
import { createAlterationTest } from './altered-text.ts';
import { listShellCommands, type ShellCommand } from './commands.ts';
import { CURL_CUSTOMIZATION, type CurlRequest, readCurlRequest } from './curl-request.ts';
import { parseScript } from './parse-script.ts';
import type { ShellWord } from './words.ts';

export interface EtcdWrite {
  /** The key as the command has it. It is a placeholder if the script may change a variable in it. */
  readonly key: string;
  /** flannel's etcd prefix, without a leading slash. It may contain placeholders. */
  readonly prefix: string;
  /** The name of the key under `subnets/`, or null if the key is the network config. */
  readonly leaseName: string | null;
  /** The words of the command. */
  readonly words: readonly ShellWord[];
  /** Undefined if the value is unknown, as when it comes from a file. */
  readonly value: ShellWord | undefined;
  /** True if the command sets a TTL, or has an unresolved argument that may set one. */
  readonly mayExpire: boolean;
}

/** What the shell parser has found in a script. */
export interface ScriptReading {
  readonly writes: readonly EtcdWrite[];
  /** The keys to which commands that are not among `writes` may write a config. */
  readonly otherConfigKeys: readonly string[];
  /** The requests of the curl commands whose arguments are all understood. */
  readonly curlRequests: readonly CurlRequest[];
  /** The here-documents, with their variables expanded. */
  readonly hereDocs: readonly ShellWord[];
  /** The start of the text that the parser gave up on, or null. */
  readonly unparsed: Excerpt | null;
  /** Returns whether the script may alter the text at this position in the file before it uses it. */
  isAltered(span: Span): boolean;
}

const FLANNEL_KEY = /^(?<prefix>.*)\/(?:config|subnets\/(?<leaseName>[^/]+))$/;
const ETCDCTL_WRITE = /^(?:set|put|mk|update)$/;
const MAX_JOINED_WORDS = 100;
const CURL_URL = /\/v2\/keys(?<key>\/[^?]*)/;

/** Matches the key of an etcdctl write, which follows the verb and its options. */
const KEY_AFTER_VERB = / (?:set|put|mk|update) (?:-- |--prev-kv |-[\w-]+[= ]\S+ )*(?<key>\S+)/;
/** Matches keys such as `/a/config`, `$KEY`, `$PREFIX/$NAME` and `/a/network/$1`, but not `/status/$HOST`. */
const POSSIBLE_CONFIG_KEY = /\/config(?:\?|$)|(?:^\/?(?:\$[^/]*\/)*|network\/)(?:\$|\{\{)[^/]*$/;

/** Matches the TTL among the joined arguments of etcdctl or curl. For etcdctl, 0 means that the key does not expire. */
const TTL_ARGUMENT = /(?:^|\s)--?(?:ttl|lease)[= ](?!0(?:\s|$))|--ignore-lease|[\s?&]ttl=[^\s&]/;

/** Reads a shell script, systemd unit or Dockerfile, and finds its writes of flannel's keys. */
export function readScript(file: Excerpt): ScriptReading {
  const script = parseScript(file);
  const { commands, hereDocs } = listShellCommands(script);
  const writes: EtcdWrite[] = [];
  const otherConfigKeys: string[] = [];
  for (const command of joinBrokenLines(commands)) {
    if (isOnlyPrinted(command)) continue;
    const write = readEtcdctlWrite(command) ?? readCurlWrite(command);
    if (write !== null) writes.push(command.mayEvaluate ? { ...write, value: undefined } : write);
    else for (const key of listPossibleConfigKeys(command)) otherConfigKeys.push(key);
  }
  const curlRequests = (CURL_CUSTOMIZATION.test(file.text) ? [] : commands)
    .filter((command) => !isOnlyPrinted(command) && !command.mayEvaluate)
    .flatMap(({ words }) => readCurlRequest(words) ?? []);
  const unparsed =
    script.unparsed && sliceExcerpt(script.source, script.unparsed.start, script.unparsed.end);
  const isAltered = createAlterationTest(script);
  return { writes, otherConfigKeys, curlRequests, hereDocs, unparsed, isAltered };
}

function listPossibleConfigKeys({ words }: ShellCommand): string[] {
  const unquotedWords = words.map(({ text }) => text.replace(/['"]/g, ''));
  const keys = listWrittenKeys(unquotedWords).filter((key) => POSSIBLE_CONFIG_KEY.test(key));
  return keys.map((key) => replaceKeyIfUncertain(key, words));
}

/** Returns a placeholder if the script may change a variable in the key. */
function replaceKeyIfUncertain(key: string, words: readonly ShellWord[]): string {
  const mayChange = words.some(({ text, isUncertain }) => isUncertain && text.includes(key));
  return mayChange ? '$UNKNOWN' : key;
}

/**
 * Lists the texts that may be the key of a write. It misses a key that is piped into `etcdctl txn`, and the base64 key of a request to
 * `/v3/kv/put`. The manual therefore tells users to pass `--prefix`.
 */
function listWrittenKeys(words: readonly string[]): readonly string[] {
  const line = words.join(' ');
  const isHttpWrite = /etcd|curl|http/i.test(line) && / value[=@]/.test(line);
  if (isHttpWrite) return line.match(/(?<=\/v2\/keys)\S+/g) ?? words;

  // A quoted command, as in `retry "etcdctl set ..."`, may be only a message. It counts only if it has the default key.
  if (!words.some((word) => ETCDCTL_WRITE.test(word)))
    return line.match(/(?<= (?:set|put|mk|update) )\/coreos\.com\/network\/config/g) ?? [];

  const key = KEY_AFTER_VERB.exec(line)?.groups?.['key'];
  return key !== undefined && /etcd|Network:/i.test(line) ? [key] : [];
}

function isOnlyPrinted({ words }: ShellCommand): boolean {
  return /^(?:echo|printf)$/.test(words[0]?.text ?? '');
}

/** Joins an etcdctl command with the line that was meant to continue it, so that the write is recognized, and can be reported. */
function joinBrokenLines(commands: readonly ShellCommand[]): ShellCommand[] {
  const joined: ShellCommand[] = [];
  for (const command of commands) {
    const words = joined.at(-1)?.words ?? [];
    const isBroken =
      words.at(-1)?.isBrokenContinuation &&
      words.length < MAX_JOINED_WORDS &&
      words.some(({ text }) => /etcdctl/i.test(text));
    if (isBroken) joined.pop();
    joined.push(isBroken ? { ...command, words: [...words, ...command.words] } : command);
  }
  return joined;
}

/** The name of the program is not required, because scripts often call etcdctl through a variable or a function. */
function readEtcdctlWrite({ words, input }: ShellCommand): EtcdWrite | null {
  const verbIndex = words.findIndex(({ text }) => ETCDCTL_WRITE.test(text));
  if (verbIndex < 0) return null;
  const args = words.slice(verbIndex + 1);
  const keyIndex = args.findIndex(({ text }) => FLANNEL_KEY.test(text));
  const key = args[keyIndex];
  if (key === undefined) return null;

  const candidates = [...args.slice(keyIndex + 1), ...(input ? [input] : [])];
  const value =
    candidates.find(({ text }) => /^[\s‘’“”]*\{/.test(text)) ??
    candidates.find(({ text }) => text.startsWith('$'));
  const hasUnresolvedOption = args.some(
    (word) => word !== key && word !== value && word.text.startsWith('$'),
  );
  return createWrite(key.text, words, value, hasUnresolvedOption || setsTtl(args));
}

function readCurlWrite({ words }: ShellCommand): EtcdWrite | null {
  const key = words.map(({ text }) => CURL_URL.exec(text)?.groups?.['key']).find(Boolean);
  const field = words.find(({ text }) => /^value=\s*[{$@]/.test(text));
  if (key === undefined || field === undefined) return null;

  const nextField = field.text.search(/&\w+=/);
  const end = nextField < 0 ? field.text.length : nextField;
  const value = { ...field, ...sliceExcerpt(field, 'value='.length, end) };
  return createWrite(key, words, value.text.startsWith('@') ? undefined : value, setsTtl(words));
}

function setsTtl(words: readonly ShellWord[]): boolean {
  return TTL_ARGUMENT.test(words.map(({ text }) => text).join(' '));
}

function createWrite(
  key: string,
  words: readonly ShellWord[],
  value: ShellWord | undefined,
  mayExpire: boolean,
): EtcdWrite | null {
  const { prefix, leaseName = null } = FLANNEL_KEY.exec(key)?.groups ?? {};
  if (prefix === undefined) return null;
  return {
    key: replaceKeyIfUncertain(key, words),
    prefix: prefix.trim().split('/').filter(Boolean).join('/'),
    leaseName,
    words,
    value,
    mayExpire,
  };
}
