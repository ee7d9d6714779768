/** Finds the environment variables and arguments with which flanneld is started, in any kind of file that starts it. */

import { toPlainValue } from '../../util/syntax/ast.ts';
import { parseYamlDocuments } from '../../util/syntax/yaml.ts';
import { expandVariables, splitShellWords } from './shell-words.ts';

/** The environment variables and arguments with which a program such as flanneld is started. */
export interface ProcessInvocation {
  readonly variables: ReadonlyMap<string, string>;
  /** The words of flanneld's command line. Further arguments may be in the values of `variables`. */
  readonly words: readonly string[];
}

const SYSTEMD_UNIT_PATTERN = /^[ \t]*(\[(Unit|Service|Install)\]|ExecStart[ \t]*=)/m;
const MANIFEST_PATTERN = /^[ \t]*(-[ \t]|[{[]|"?[\w-]+"?:([ \t]|$))/m;

/**
 * Extracts flanneld's environment variables and arguments from a systemd unit with its drop-ins, a Kubernetes
 * manifest, or a file of variables or arguments.
 *
 * @param environmentFileText the content of the environment files that a systemd unit refers to
 */
export function readFlanneldInvocation(
  text: string,
  environmentFileText: string,
): ProcessInvocation {
  if (isSystemdUnit(text)) return readUnitInvocation(text, environmentFileText);
  const fromManifest = MANIFEST_PATTERN.test(text) ? readManifestInvocation(text) : null;
  return fromManifest ?? readShellLines(text);
}

/** Returns whether a text is a systemd unit or a drop-in. */
export function isSystemdUnit(text: string): boolean {
  return SYSTEMD_UNIT_PATTERN.test(text);
}

/** Returns whether a text that is no systemd unit is a shell script, and not only a file of variables or arguments. */
export function isStartScript(text: string): boolean {
  return (
    text.startsWith('#!') || readShellLines(text).words.some((word) => /^[^-]*flanneld/.test(word))
  );
}

/** Returns the variables that an environment file assigns. */
export function readEnvironmentVariables(text: string): ReadonlyMap<string, string> {
  return readShellLines(text).variables;
}

/** Matches one line of an environment file. A quoted `NAME="..."` assignment counts as one line even if it contains line breaks. */
const LOGICAL_LINE = /^[ \t]*(?:export[ \t]+)?\w+=(?:"[^"]*"|'[^']*')[ \t]*$|^.+/gm;

const ASSIGNMENT = /^[ \t]*(?:export[ \t]+)?([A-Za-z_]\w*)=(.*)$/s;

/** Matches a line that starts with a flag, as in MicroK8s argument files, or a script line that runs flanneld under any name, such as `flanneld-amd64`. */
const ARGUMENT_LINE = /^[ \t]*-|^[^#]*\bflanneld[\w.-]*\s/;

/** The variable `SNAP_DATA`, which MicroK8s uses in its argument files without defining it there. */
const MICROK8S_VARIABLES = new Map([['SNAP_DATA', '/var/snap/microk8s/current']]);

/**
 * Parses `NAME=VALUE` lines and argument lines. The last assignment wins, and a trailing backslash continues a
 * line.
 */
function readShellLines(text: string): ProcessInvocation {
  const variables = new Map<string, string>();
  const words: string[] = [];
  for (const line of text.replace(/\\[ \t]*\n/g, '').match(LOGICAL_LINE) ?? []) {
    const [, name, value = ''] = ASSIGNMENT.exec(line) ?? [];
    if (name !== undefined) variables.set(name, splitShellWords(value).join(' '));
    else if (ARGUMENT_LINE.test(line)) words.push(...splitShellWords(line));
  }

  const knownVariables = new Map([...MICROK8S_VARIABLES, ...variables]);
  return { variables, words: words.map((word) => expandVariables(word, knownVariables)) };
}

interface UnitAssignment {
  readonly name: string;
  readonly value: string;
  /** The line on which the assignment starts, counted from 1. */
  readonly line: number;
}

/** Lists the `NAME=VALUE` lines of a systemd unit in order. A trailing backslash continues a line. */
export function listUnitAssignments(text: string): UnitAssignment[] {
  const logicalLines: { parts: string[]; line: number }[] = [];
  let isContinued = false;
  for (const [index, lineText] of text.split(/\r?\n/).entries()) {
    // systemd skips comment lines even in the middle of a continued line.
    if (/^[ \t]*[#;]/.test(lineText)) continue;
    if (!isContinued) logicalLines.push({ parts: [], line: index + 1 });
    const part = lineText.trimEnd();
    isContinued = part.endsWith('\\');
    logicalLines.at(-1)?.parts.push(isContinued ? part.slice(0, -1) : part);
  }

  return logicalLines.flatMap(({ parts, line }) => {
    const [, name, value = ''] = /^[ \t]*(\w+)[ \t]*=(.*)/.exec(parts.join(' ')) ?? [];
    return name === undefined ? [] : [{ name, value: value.trim(), line }];
  });
}

/**
 * Parses a systemd unit. Returns the values of each setting in order. As in systemd, an empty assignment clears the
 * earlier values.
 */
function parseUnitSettings(text: string): ReadonlyMap<string, readonly string[]> {
  const settings = new Map<string, string[]>();
  for (const { name, value } of listUnitAssignments(text)) {
    settings.set(name, value === '' ? [] : [...(settings.get(name) ?? []), value]);
  }
  return settings;
}

/** Lists the paths in the `EnvironmentFile=` settings of a systemd unit. Returns none if the text is not a unit. */
export function listUnitEnvironmentFiles(text: string): string[] {
  if (!isSystemdUnit(text)) return [];
  const fileSettings = parseUnitSettings(text).get('EnvironmentFile') ?? [];
  return fileSettings.flatMap(splitShellWords).map((file) => file.replace(/^-/, ''));
}

/** Returns the `WorkingDirectory=` of a systemd unit, or `/` if the setting is missing or is not an absolute path. */
export function findUnitWorkingDirectory(text: string): string {
  const folder = parseUnitSettings(text).get('WorkingDirectory')?.at(-1)?.replace(/^-/, '');
  return folder?.startsWith('/') ? folder : '/';
}

/** Extracts the variables and the expanded command line of any systemd service. */
export function readUnitInvocation(text: string, environmentFileText: string): ProcessInvocation {
  const settings = parseUnitSettings(text);
  const assignments = (settings.get('Environment') ?? []).flatMap(splitShellWords);
  const inlineVariables = assignments.flatMap((assignment) => {
    const [, name, value = ''] = /^(\w+)=(.*)$/s.exec(assignment) ?? [];
    return name === undefined ? [] : [[name, value] as const];
  });
  const variables = new Map([...inlineVariables, ...readEnvironmentVariables(environmentFileText)]);

  const commandWords = (settings.get('ExecStart') ?? []).flatMap(splitShellWords);
  const words = commandWords.flatMap((word) => {
    const expandedWord = expandVariables(word, variables);
    // systemd splits the value of a variable into words if the variable is written without braces.
    return /^\$\w+$/.test(word) ? splitShellWords(expandedWord) : [expandedWord];
  });
  return { variables, words };
}

/** Returns the program that a systemd service runs, or undefined if it starts nothing. */
export function findUnitProgram({ words }: ProcessInvocation): string | undefined {
  // systemd reads these characters before a path as options.
  return words[0]?.replace(/^[-@:+!]+/, '');
}

/** Returns the value of a flag in lists of arguments. If the flag is repeated, the last value wins, as in Go. */
export function findLastFlagValue(
  argumentLists: readonly (readonly string[])[],
  flag: string,
): string | undefined {
  const values = argumentLists.flatMap((words) =>
    words.map((word, index) => {
      const match = /^--?([\w-]+)(?:=(.*))?$/s.exec(word);
      if (match?.[1] !== flag) return undefined;
      const nextWord = words[index + 1];
      return match[2] ?? (nextWord?.startsWith('-') ? undefined : nextWord);
    }),
  );
  return values.findLast((value) => value !== undefined);
}

/** A container spec in a manifest, or a fragment of one. */
interface Container {
  readonly image?: unknown;
  readonly command?: unknown;
  readonly args?: unknown;
  readonly env?: unknown;
}

/** Merges the variables and arguments of the flannel containers in a manifest. Returns null if it has no containers. */
function readManifestInvocation(text: string): ProcessInvocation | null {
  const containers = parseManifestDocuments(text).flatMap((document) =>
    isStringArray(document) ? [{ args: document }] : findContainers(document),
  );
  if (containers.length === 0) return null;

  const starts = containers.map(readContainerInvocation).filter((start) => start !== null);
  return {
    variables: new Map(starts.flatMap(({ variables }) => [...variables])),
    words: starts.flatMap(({ words }) => words),
  };
}

function parseManifestDocuments(text: string): unknown[] {
  const parsed = parseYamlDocuments(text);
  return parsed.ok ? parsed.roots.map(toPlainValue) : [];
}

/**
 * Extracts the environment variables and arguments of a container spec. Returns null if the container does not run
 * flannel. A spec without image and command is assumed to be flannel's.
 */
function readContainerInvocation({
  image,
  command,
  args,
  env,
}: Container): ProcessInvocation | null {
  const commandLine = [command, args].filter(isStringArray).flat();
  const isFragment = image === undefined && command === undefined;
  if (!isFragment && !/flannel/.test([image, ...commandLine].join(' '))) return null;

  const literalEnv = (Array.isArray(env) ? env : []).filter(
    (entry) => typeof entry?.value === 'string',
  );
  const variables = new Map(literalEnv.map(({ name, value }) => [String(name), String(value)]));
  return { variables, words: commandLine.map((word) => expandVariables(word, variables)) };
}

function isStringArray(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string');
}

function findContainers(value: unknown): Container[] {
  if (typeof value !== 'object' || value === null) return [];
  const isContainer = ['args', 'command', 'env'].some((name) =>
    Array.isArray(value[name as never]),
  );
  return isContainer ? [value] : Object.values(value).flatMap(findContainers);
}
