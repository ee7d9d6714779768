import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { stripVTControlCharacters } from 'node:util';
import { cleanEnvironment } from '../etcd/server.ts';
import { waitUntil } from '../wait.ts';
import { TUNED_CLI_COMMAND } from './process.ts';

/** A command that runs in a pseudo-terminal, as it does for an interactive user. */
export interface Terminal {
  /**
   * Waits until a text appears on the screen, ignoring line wrapping. Returns the offset after it.
   *
   * @param after the offset to search from, as returned by an earlier call
   */
  waitForText(text: string, after?: number): Promise<number>;
  sendKeys(keys: string): void;
  /** Closes the terminal, as a dropped ssh session does. Writes to it fail afterwards. */
  close(): Promise<void>;
  /** Resolves on exit to the exit code and the output without control sequences. */
  ended: Promise<{ readonly code: number | null; readonly screen: string }>;
}

export interface TerminalOptions {
  readonly columns?: number;
  /** A folder to mount over /etc/default, for this process only. */
  readonly etcDefault?: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** Starts the CLI in a pseudo-terminal. */
export function openTerminal(
  args: readonly string[],
  cwd: string,
  options: TerminalOptions = {},
): Terminal {
  return openTerminalWithCommand([...TUNED_CLI_COMMAND, ...args], cwd, options);
}

/** Starts any command in a pseudo-terminal, using `script` from util-linux. */
export function openTerminalWithCommand(
  words: readonly string[],
  cwd: string,
  { columns = 100, etcDefault, env }: TerminalOptions = {},
): Terminal {
  const command = words.map((word) => `'${word}'`).join(' ');
  const script = ['script', '-qefc', `stty cols ${columns}; ${command}`, '/dev/null'];
  const mountScript = 'mount --bind "$1" /etc/default && shift && exec "$@"';
  const [program = '', ...programArgs] =
    etcDefault === undefined
      ? script
      : ['unshare', '-m', 'sh', '-c', mountScript, 'sh', etcDefault, ...script];
  const child = spawn(program, programArgs, {
    cwd,
    env: { ...cleanEnvironment(), TERM: 'xterm', XDG_STATE_HOME: `${cwd}/state`, ...env },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  let output = '';
  child.stdout.on('data', (chunk) => {
    output += chunk;
  });
  const screen = () => stripVTControlCharacters(output);
  return {
    async waitForText(expectedText, after = 0) {
      const compactText = stripWhitespace(expectedText);
      const findText = () => stripWhitespace(screen()).indexOf(compactText, after);
      await waitUntil(`the screen to show ${expectedText}`, () => findText() >= 0);
      return findText() + compactText.length;
    },
    sendKeys: (keys) => void child.stdin.write(keys),
    async close() {
      child.kill('SIGKILL');
      await once(child, 'exit');
    },
    ended: new Promise((resolve) => {
      child.once('close', (code) => resolve({ code, screen: screen() }));
    }),
  };
}

/** Removes all whitespace, because a narrow terminal can wrap a line anywhere. */
function stripWhitespace(text: string): string {
  return text.replace(/\s+/g, '');
}
