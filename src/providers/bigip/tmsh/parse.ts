/**
 * Parses `tmsh list` output that was copied from a terminal. The parser rejects any text that it
 * does not understand, because an overlooked object would be reported as missing on the BIG-IP.
 */
import { getObjectName } from '../../../core/model/bigip/full-paths.ts';
import { formatLimit } from '../../../util/input-limits.ts';
import { ownValue } from '../../../util/json-object.ts';
import { stripPasteMarkup } from '../../../util/pasted-text.ts';
import { escapeUnprintable } from '../../../util/printable.ts';
import { splitTerminalLines } from '../../../util/terminal-text.ts';
import { checkListingSize } from '../listing-limits.ts';
import {
  isTerminalNoise,
  parseTerminalCommandLine,
  type TerminalCommandLine,
  TMSH_MODULES_PATTERN,
} from './command.ts';
import { COMPLETION_HEADING, removeTabCompletions } from './completion.ts';
import {
  findScriptEnd,
  InvalidListingError,
  ListingLimitError,
  parseTmshBlock,
  parseTmshFields,
  type TmshFields,
} from './object.ts';

/** One object in the output of `tmsh list`. */
export interface ListedObject {
  /** The tmsh component, such as `net tunnels vxlan`. */
  readonly kind: string;
  /** The full path, such as `/Common/fl-vxlan`. */
  readonly path: string;
  /** Object names in `fields` are relative to this folder. */
  readonly folder: string;
  readonly fields: TmshFields;
}

/** The parsed output of one or more `tmsh list` commands. */
export interface TmshListing {
  readonly objects: readonly ListedObject[];
  /** The command lines that were pasted together with the output. */
  readonly commands: readonly TerminalCommandLine[];
  readonly lines: readonly string[];
}

export const EMPTY_LISTING: TmshListing = { objects: [], commands: [], lines: [] };

/**
 * The maximum length of an object's first line in tmsh output, and of a prompt with its command.
 */
const MAX_HEADER_LENGTH = 65_536;
const MAX_OBJECTS = 200_000;
const MAX_COMMANDS = 10_000;
const MAX_QUOTED_LENGTH = 80;

/** Matches `KIND NAME {`. The kind must start with a tmsh module, which excludes other text with braces. */
const OBJECT_HEADER = new RegExp(
  `^\\s*(?:${TMSH_MODULES_PATTERN}) (?:"[^"]*"|[^"{}])*\\{(?=\\s|$)`,
);
const SCRIPT_KINDS =
  /^(ltm rule|gtm rule|pem irule|cli script|sys icall script|sys application \S+) /;
const PAGER_PROMPT = /^(---\(less.*\)---|--More--.*|\(END\))$/;
const SHOW_HEADING = /^\w+(::\w+)+/;
const ERROR_LINE = /^(\w+ )*Error:|^[0-9a-f]{8}:\d+: |: command not found$/i;

/**
 * The kinds of BIG-IP object that flannel-bigip compares with the site file, each with the fields
 * that tmsh always prints.
 */
const REQUIRED_FIELDS: Readonly<Record<string, readonly string[]>> = {
  'net route': ['network'],
  'net self': ['address', 'vlan'],
  'net arp': ['ipAddress', 'macAddress'],
  'net tunnels vxlan': [],
  'net tunnels tunnel': ['profile'],
  'net fdb tunnel': [],
};

/**
 * The only `tmsh show` command whose output may appear in a listing. It is needed because `tmsh
 * list` omits a tunnel's MAC.
 */
const SHOW_TUNNEL_COMMAND: TerminalCommandLine = {
  host: null,
  folder: null,
  lists: [],
  text: 'show net tunnels tunnel',
};

/**
 * Parses the output of `tmsh list` in any of its formats. Prompts, tab completions and a login banner may surround it.
 *
 * @throws InvalidListingError if the text contains anything else
 */
export function parseTmshListing(text: string): TmshListing {
  if (/^\s*(\{|\[\s*[{\]])/.test(text)) {
    throw new InvalidListingError('it is JSON, probably from iControl REST');
  }
  checkListingSize(text);
  const lines = removeTabCompletions(splitTerminalLines(stripPasteMarkup(text)));
  rejectOutputTruncatedByPager(lines);

  const source = lines.filter((line) => !PAGER_PROMPT.test(line)).join('\n');
  const parser = new ListingParser();
  for (let offset = 0; offset < source.length;) {
    const newline = source.indexOf('\n', offset);
    const lineEnd = newline === -1 ? source.length : newline;
    const line = source.slice(offset, lineEnd);
    const [header] = OBJECT_HEADER.exec(line.slice(0, MAX_HEADER_LENGTH)) ?? [];
    if (header === undefined) {
      parser.parseLineBetweenObjects(line.trim());
      offset = lineEnd + 1;
    } else {
      offset = parser.parseObject(header, source, offset + header.length);
    }
  }
  return { ...parser.finish(), lines };
}

function rejectOutputTruncatedByPager(lines: readonly string[]): void {
  const nonEmptyLines = lines.filter((line) => line !== '');
  const unfinishedPrompt = nonEmptyLines.find((line, index) => {
    const next = nonEmptyLines[index + 1];
    const endsOutput = next === undefined || parseTerminalCommandLine(next) !== null;
    return endsOutput && PAGER_PROMPT.test(line) && !/END|100%/.test(line);
  });
  if (unfinishedPrompt !== undefined) {
    throw new InvalidListingError(`it is truncated at the pager prompt ${unfinishedPrompt}`);
  }
}

class ListingParser {
  /** The objects by kind and full path, each with the command that printed it. */
  readonly #objects = new Map<
    string,
    ListedObject & { readonly command: TerminalCommandLine | null }
  >();
  readonly #commands: TerminalCommandLine[] = [];
  /**
   * The first unrecognized line since the last command. If an object follows, the line is ignored
   * as part of a login banner.
   */
  #unrecognizedLine: string | null = null;
  #hasObjectSinceCommand = false;

  /** Parses the object whose body begins at `start`, and returns the offset after it. */
  parseObject(header: string, source: string, start: number): number {
    const kindAndName = header.trim().slice(0, -1).trim();
    try {
      if (SCRIPT_KINDS.test(`${kindAndName} `)) return findScriptEnd(source, start);

      const [, kind = '', name = ''] = /^(.*?) ?("[^"]*"|\S+)$/s.exec(kindAndName) ?? [];
      const { block, end } = parseTmshBlock(source, start);
      if (Object.keys(REQUIRED_FIELDS).some((knownKind) => kind.startsWith(`${knownKind} `))) {
        throw new InvalidListingError('the object name is split into several words');
      }

      const requiredFields = ownValue(REQUIRED_FIELDS, kind);
      const fields = parseTmshFields(block, requiredFields !== undefined);
      const missing = requiredFields?.find((field) => typeof fields[field] !== 'string');
      if (missing !== undefined)
        throw new InvalidListingError(`the property ${missing} is missing`);

      this.#addObject(kind, name.replaceAll('"', ''), fields);
      return end;
    } catch (error) {
      if (error instanceof InvalidListingError) {
        error.message = `in "${escapeUnprintable(kindAndName)}", ${error.message}`;
      }
      throw error;
    } finally {
      this.#hasObjectSinceCommand = true;
      this.#unrecognizedLine = null;
    }
  }

  parseLineBetweenObjects(line: string): void {
    if (line.length > MAX_HEADER_LENGTH) {
      this.#addUnrecognizedLine(line);
      return;
    }

    const isTunnelHeading = line.startsWith('Net::Tunnel');
    if (SHOW_HEADING.test(line) && !isTunnelHeading) {
      throw new InvalidListingError(`"${excerptLine(line)}" is output of \`tmsh show\``);
    }
    if (ERROR_LINE.test(line))
      throw new InvalidListingError(`it contains the error "${excerptLine(line)}"`);

    const command = isTunnelHeading ? SHOW_TUNNEL_COMMAND : parseTerminalCommandLine(line);
    if (command !== null) this.#addCommand(command);
    else if (!isTerminalNoise(line)) this.#addUnrecognizedLine(line);
  }

  finish(): Pick<TmshListing, 'objects' | 'commands'> {
    if (this.#unrecognizedLine !== null) throw unrecognizedLineError(this.#unrecognizedLine);

    const objects = [...this.#objects.values()];
    if (objects.length === 0 && this.#commands.every(({ lists }) => lists.length === 0)) {
      throw new InvalidListingError('it contains no tmsh objects');
    }
    return { objects, commands: this.#commands };
  }

  #addObject(kind: string, name: string, fields: TmshFields): void {
    const command = this.#commands.at(-1) ?? null;
    const folder = inferCurrentFolder(name, fields, command);
    const baseFolder = kind === 'sys folder' ? '/' : folder;
    const path = kind === 'sys db' ? name : resolveTmshPath(name, baseFolder);

    const key = `${kind} ${path}`;
    const earlier = this.#objects.get(key);
    if (
      earlier?.command === command &&
      kind in REQUIRED_FIELDS &&
      !haveCompatibleFields(earlier.fields, fields)
    ) {
      throw new InvalidListingError(
        'the properties differ from an earlier object with the same name',
      );
    }

    this.#objects.set(key, { kind, path, folder, fields, command });
    if (this.#objects.size > MAX_OBJECTS) {
      throw new ListingLimitError(`the listing has more than ${formatLimit(MAX_OBJECTS)} objects`);
    }
  }

  #addUnrecognizedLine(line: string): void {
    const isOutputOfOtherCommand = this.#commands.at(-1)?.lists.length === 0;
    if (isOutputOfOtherCommand) return;
    if (this.#hasObjectSinceCommand || /[{}]/.test(line)) throw unrecognizedLineError(line);
    // If no prompt follows a completion, it is unknown which command printed the next objects.
    if (this.#commands.length > 0 && COMPLETION_HEADING.test(line))
      throw unrecognizedLineError(line);
    this.#unrecognizedLine ??= line;
  }

  #addCommand(command: TerminalCommandLine): void {
    // Unrecognized text before the first prompt is accepted as a login banner.
    if (this.#unrecognizedLine !== null && this.#commands.length > 0) {
      throw unrecognizedLineError(this.#unrecognizedLine);
    }
    const otherHost = this.#commands.find(
      ({ host }) => host !== null && host !== command.host,
    )?.host;
    if (otherHost !== undefined && command.host !== null) {
      throw new InvalidListingError(
        `it mixes the output of two BIG-IPs, ${escapeUnprintable(`${otherHost} and ${command.host}`)}`,
      );
    }

    // If a `list` command is repeated, its new output replaces the earlier output.
    for (const [key, object] of this.#objects) {
      if (object.command !== null && isSameListCommand(object.command, command))
        this.#objects.delete(key);
    }

    this.#commands.push(command);
    if (this.#commands.length > MAX_COMMANDS) {
      throw new ListingLimitError(`it has more than ${formatLimit(MAX_COMMANDS)} prompts`);
    }
    this.#unrecognizedLine = null;
    this.#hasObjectSinceCommand = false;
  }
}

/**
 * Returns whether two `list` commands are the same. Equal text is not enough, because it is relative to tmsh's current
 * folder and module.
 */
function isSameListCommand(first: TerminalCommandLine, second: TerminalCommandLine): boolean {
  return (
    first.lists.length > 0 &&
    first.text === second.text &&
    (first.folder ?? '/Common') === (second.folder ?? '/Common') &&
    first.lists[0]?.target === second.lists[0]?.target
  );
}

function unrecognizedLineError(line: string): InvalidListingError {
  return new InvalidListingError(`the line "${excerptLine(line)}" is not recognized`);
}

function excerptLine(line: string): string {
  return escapeUnprintable(
    line.length > MAX_QUOTED_LENGTH
      ? `${line.slice(0, MAX_QUOTED_LENGTH)}...`
      : line.replace(/\.$/, ''),
  );
}

/** Returns whether two listings of an object agree on every field that both include. */
function haveCompatibleFields(first: TmshFields, second: TmshFields): boolean {
  return Object.entries(first).every(
    ([name, value]) => !(name in second) || JSON.stringify(value) === JSON.stringify(second[name]),
  );
}

/**
 * Infers tmsh's current folder, to which it prints names as relative paths. If no prompt shows the
 * folder, the folder is derived from the object's `partition` field, which tmsh omits only for Common.
 */
function inferCurrentFolder(
  name: string,
  { partition }: TmshFields,
  command: TerminalCommandLine | null,
): string {
  if (command !== null && command.folder !== null) return command.folder;
  if (name.startsWith('/')) return '/Common';

  const isRelativeToRoot =
    name !== getObjectName(name) && (!partition || name.startsWith(`${partition}/`));
  return isRelativeToRoot ? '/' : `/${partition ?? 'Common'}`;
}

/** Converts an object name that is relative to a tmsh folder into a full path. */
export function resolveTmshPath(name: string, folder: string): string {
  return name.startsWith('/') ? name : `${folder === '/' ? '' : folder}/${name}`;
}
