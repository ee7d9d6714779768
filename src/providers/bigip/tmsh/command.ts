import { SHELL_PROMPT_PATTERN } from '../../../util/pasted-text.ts';

/** A command line in a pasted terminal session. */
export interface TerminalCommandLine {
  /** The BIG-IP host name in the prompt, or null if the prompt has none. */
  readonly host: string | null;
  /** tmsh's current folder, to which object names are relative. Null if the line does not show it. */
  readonly folder: string | null;
  /** The `list` commands on the line. */
  readonly lists: readonly ListCommand[];
  readonly text: string;
}

/** The arguments of one `list` command, such as `list net route recursive`. */
interface ListCommand {
  /** The arguments without options, such as `net route`. Empty if the command lists everything. */
  readonly target: string;
  readonly isRecursive: boolean;
}

/** Matches the name of a tmsh module, which is the first word of every listed object. */
export const TMSH_MODULES_PATTERN =
  'analytics|api-protection|apm|asm|auth|cli|cm|dos|gtm|ilx|ltm|net|pem|saas|security|sys|util|vcmp|wam|wom';

const VALID_LIST_TARGET = new RegExp(`^((${TMSH_MODULES_PATTERN})( |$)|$)`);

/** Matches a line such as `root@(bigip1)(cfg-sync Standalone)(Active)(/Common)(tmos.net)# list route`. */
const TMSH_PROMPT =
  /^[^{}]*?(?:@\(([^()]*)\)[^{}]*?)?(?:\((\/[^()]*)\))?\(tmos\.?([^()]*)\)# ?(.*)$/;

const COMMAND_WITHOUT_PROMPT = /^((?:ssh .*)?tmsh .*|list .*)$/;

const LIST_COMMAND = /(?:^|[\s;'"])(?:list|show +running-config)\b([^;|'"&>]*)/g;

const LIST_OPTIONS = ['recursive', 'one-line', 'all-properties', 'non-default-properties'];

const SEPARATOR_LINE = /^[-=~*#`\s]*$/;
const TERMINAL_NOISE =
  /^(#TMSH-VERSION.*|Display all .* y(es)?|logout|exit|Connection to .* closed\.?|```.*)$/;

/** Returns whether a line of a terminal session is neither a command nor its output, such as a separator or `logout`. */
export function isTerminalNoise(line: string): boolean {
  return SEPARATOR_LINE.test(line) || TERMINAL_NOISE.test(line);
}

/** Parses a line with a tmsh prompt, a shell prompt or a bare tmsh command. Returns null for other lines. */
export function parseTerminalCommandLine(line: string): TerminalCommandLine | null {
  const tmshMatch = TMSH_PROMPT.exec(line);
  if (tmshMatch !== null) {
    const [, host = null, folder = null, module = '', text = ''] = tmshMatch;
    return { host, text, folder, lists: parseListCommands(text, module) };
  }

  const shellMatch = SHELL_PROMPT_PATTERN.exec(line) ?? COMMAND_WITHOUT_PROMPT.exec(line);
  if (shellMatch === null) return null;
  const [, text = ''] = shellMatch;
  const [, folder = null] = /\bcd +(\/[^\s;'"]*)/.exec(text) ?? [];
  return { host: null, text, folder, lists: parseListCommands(text, '') };
}

/** @param module tmsh's current module, such as `net.tunnels`, to which commands are relative */
function parseListCommands(text: string, module: string): ListCommand[] {
  const commands = [...text.matchAll(LIST_COMMAND)].map(([, args = '']) => {
    const words = `${module.replaceAll('.', ' ')} ${args}`.split(/[\s/]+/).filter(Boolean);
    return {
      target: words.filter((word) => !isListOption(word)).join(' '),
      isRecursive: words.some((word) => 'recursive'.startsWith(word)),
    };
  });
  return commands.filter(({ target }) => VALID_LIST_TARGET.test(target));
}

/** tmsh accepts any prefix of an option as an abbreviation. */
function isListOption(word: string): boolean {
  return LIST_OPTIONS.some((option) => option.startsWith(word));
}
